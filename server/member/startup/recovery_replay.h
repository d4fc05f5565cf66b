/* Applies the end of the journal during a recovery, without the slots that the operator skips. */
#ifndef SERVER_MEMBER_STARTUP_RECOVERY_REPLAY_H
#define SERVER_MEMBER_STARTUP_RECOVERY_REPLAY_H

#include "server/member/startup/recovery.h"
#include "server/member/startup/startup.h"
#include "server/storage/backup/backup.h"

/* Fill in the crashes of RECOVERY, whose `applied` and `last` must be set. */
void recovery_find_crashes(const struct member_options *options, struct opened *opened,
                           struct recovery *recovery);

/* Write a backup to PATH that has the database and the journal up to slot LAST. */
int recovery_replay(const struct member_options *options, struct opened *opened, uint64_t last,
                    const char *path, struct backup_facts *facts, char *why);

#endif
