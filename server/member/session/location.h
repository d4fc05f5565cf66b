/*
 * Records where the client of a session or lease runs.
 *
 * The member adds the client's address to the requests that open a session or a lease.  Attaching
 * is not logged, so if a session is attached from another host, the member follows up with a
 * SESSION_LOCATE.  It does so after a keepalive, and again after later ones until it succeeds: the
 * client never waits for it, and a reconnection from the same host costs no write.
 */
#ifndef SERVER_MEMBER_SESSION_LOCATION_H
#define SERVER_MEMBER_SESSION_LOCATION_H

#include "shared/protocol/protocol.h"

struct client;
struct member;
struct pending;

/* If REQUEST has a `client` argument, clean its name and set its address.  The new body is in
 * member->body. */
void location_stamp(struct member *member, const struct client *client, struct request *request);

void location_on_keepalive(struct member *member, struct client *client);

/* Call before PENDING is freed. */
void location_settle(const struct pending *pending);

#endif
