/* Opens and reopens the database, replacing it if it is corrupt or a snapshot is waiting. */
#ifndef SERVER_MEMBER_STARTUP_DATABASE_H
#define SERVER_MEMBER_STARTUP_DATABASE_H

#include "server/member/startup/startup.h"
#include "server/storage/backup/snapshot.h"

/* Finish installing a snapshot that was announced before the member last stopped. */
int startup_resume_snapshot(struct member *member, struct opened *opened, char *why);

int startup_open_database(struct member *member, struct opened *opened, char *why);

/* Remove the temporary database of a recovery, once it is closed. */
void startup_remove_extracted(const struct member_options *options);

/* The callbacks of struct executor_options.  CONTEXT is the member. */
int startup_reopen(void *context, struct namespace **namespace, struct database **database);
int startup_set_aside(void *context);
int startup_announce(void *context, const struct snapshot_facts *facts);
int startup_decide(void *context, const struct snapshot_facts *facts);

#endif
