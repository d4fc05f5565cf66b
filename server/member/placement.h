/*
 * The placement policy: which member each client should use.
 *
 * A client that can move reports its site and whether it mostly writes.  Its member then sends it
 * MOVE if the first of these rules that applies names another member:
 *
 *   1. A client belongs in its site, if a member there has room.
 *   2. A writer belongs at the leader, unless that would take it out of its site.
 *   3. The other clients are spread evenly over the members of one site.  A member that has too
 *      many gives up half of its excess in each round, so that outdated reports cause no
 *      oscillation.
 *
 * A move never makes an earlier rule point back.  MOVE goes to single clients at a limited rate, so
 * neither an election nor a returning member causes a burst of connections.  It is only a hint: a
 * client that stays gets it again after a pause that doubles.
 */
#ifndef SERVER_MEMBER_PLACEMENT_H
#define SERVER_MEMBER_PLACEMENT_H

#include "server/network/client/clients.h"

struct member;

#define PLACEMENT_SLACK        4    /* a difference of so many clients is not evened out */
#define PLACEMENT_RATE         100  /* hints per second for rules 1 and 3 */
#define PLACEMENT_WRITERS_RATE 1000 /* for writers */

struct placement *placement_new(void);
void placement_free(struct placement *placement);

/* Take the profile from BODY, a PING of CLIENT, if it has one.  OWNER is the member. */
void placement_on_ping(void *owner, struct client *client, struct slice body);

void placement_forget(struct placement *placement, const struct client *client);

void placement_tick(struct member *member);

/*
 * The member is stopping or has retired (fitness.h): tell more of its clients to move to any member
 * that has room.  Returns
 * false once there is nothing to wait for: all have left, no member has room, or none has left
 * during a whole round.
 */
bool placement_send_away(struct member *member);

#endif
