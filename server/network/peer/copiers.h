/*
 * Copiers: connections over which other members fetch this one's database.
 *
 * They come to the port of the members with a greeting of their own, so that pages
 * and heartbeats never wait for each other, and ask like clients: REQUEST, answered by
 * RESPONSE.  Who has written one piece asks for the next, so nothing gathers here.
 *
 * Bounds: one connection of each member, where the newest wins; a copier that says
 * nothing for COPIER_IDLE_MS has gone.  All functions run in the member's actor.
 */
#ifndef SERVER_NETWORK_PEER_COPIERS_H
#define SERVER_NETWORK_PEER_COPIERS_H

#include "shared/net/connection.h"

struct copiers;

#define COPIER_IDLE_MS 30000

/* A request, whose body is valid during the call.  Not SYNOD_OK: the connection is refused with
 * that error. */
typedef int copier_request(void *owner, struct connection *connection,
                           const struct request *request);

struct copiers *copiers_new(copier_request *on_request, void *owner);
/* Every connection has ended: copiers_close(). */
void copiers_free(struct copiers *copiers); /* accepts NULL */

/* CONNECTION of MEMBER has greeted; with the reference of who accepted it. */
void copiers_add(struct copiers *copiers, struct connection *connection, uint64_t member);

void copiers_tick(struct copiers *copiers, uint64_t now_ms);
void copiers_close(struct copiers *copiers);
bool copiers_is_closed(const struct copiers *copiers);

#endif
