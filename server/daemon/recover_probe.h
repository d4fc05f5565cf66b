/* Looks for the other members when the survivor itself cannot be run. */
#ifndef SERVER_DAEMON_RECOVER_PROBE_H
#define SERVER_DAEMON_RECOVER_PROBE_H

#include "server/member/startup/recovery.h"

/* Count each member of IDENTITY as running if its stored peer address, or the one in OPTIONS,
 * accepts a connection. */
void recover_probe(const struct member_options *options, const struct identity *identity,
                   struct recovery_others *others);

#endif
