/* `synodd --recover`: what is said and asked before a new ensemble is made of what is left. */
#ifndef SERVER_DAEMON_RECOVER_H
#define SERVER_DAEMON_RECOVER_H

#include "server/config/config.h"
#include "server/member/member.h"

/* It talks to people at a terminal and not through the log, also where it only looks. */
void recover_prepare(struct config *config);

/* With the options of a start, transports included.  The exit status of the process. */
int recover(const struct config *config, const struct member_options *options);

#endif
