/* Rebuilds the held part of the change history from the journal. */
#ifndef SERVER_MEMBER_STARTUP_HISTORY_H
#define SERVER_MEMBER_STARTUP_HISTORY_H

#include "server/member/startup/startup.h"

/* Return how much history a member with these OPTIONS may hold. */
size_t startup_hold_bytes(const struct member_options *options);

/* After a failure of the database, WHY (MEMBER_WHY_SIZE bytes) has the reason. */
int startup_rebuild_history(struct opened *opened, char *why);

#endif
