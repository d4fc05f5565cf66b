/*
 * The ports of a member that waits with an empty data directory (rejoining.h).
 *
 * The client port answers PRESENCE and sends other clients away.  The peer port only notes who
 * dials.
 */
#ifndef SERVER_MEMBER_STARTUP_WAITING_PORTS_H
#define SERVER_MEMBER_STARTUP_WAITING_PORTS_H

#include "server/member/startup/rejoining.h"

struct waiting_ports;

/* Open the ports that REJOINING's options name.  On failure, WHY (MEMBER_WHY_SIZE bytes) has the
 * reason.  Call waiting_ports_close() in either case. */
int waiting_ports_open(struct rejoining *rejoining, struct waiting_ports **result, char *why);

/* Blocks until the addresses are free again. */
void waiting_ports_close(struct waiting_ports *ports);

#endif
