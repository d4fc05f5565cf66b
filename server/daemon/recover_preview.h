/* The preview of a recovery, which changes no file of the member. */
#ifndef SERVER_DAEMON_RECOVER_PREVIEW_H
#define SERVER_DAEMON_RECOVER_PREVIEW_H

#include "server/member/startup/recovery.h"

/*
 * Do what recovery_look() does, on a temporary copy of the member's files: opening them may
 * truncate the journal, checkpoint the WAL or install a snapshot.  The copy is in $TMPDIR or
 * /var/tmp or, without space there, in a subdirectory of the data directory.
 */
int recover_preview(const struct member_options *options, struct recovery *recovery, char *why);

#endif
