/* Opens the promise files, or creates them for a new, joining or restored member. */
#ifndef SERVER_MEMBER_STARTUP_IDENTITY_H
#define SERVER_MEMBER_STARTUP_IDENTITY_H

#include "server/member/startup/startup.h"

int startup_open_identity(struct member *member, struct opened *opened, char *why);

/* Make those checks of a start that only list files, so that a member may be running.  IDENTITY is
 * NULL if there are no promise files. */
int startup_check_files(const struct member_options *options, const struct identity *identity,
                        char *why);

/* Handle configured peers that differ from the current membership. */
int startup_reconcile_peers(struct member *member, struct opened *opened, char *why);

/* Update the promise files if the database has a newer membership. */
int startup_follow_configuration(struct member *member, const struct opened *opened, char *why);

#endif
