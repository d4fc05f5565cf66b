/*
 * Tracks which connections of this member are bound to which session, to close those that a
 * SESSION_RESUME has fenced.
 *
 * Safety does not depend on this: the namespace refuses the writes of a fenced connection.  Closing
 * it stops its keepalives and its watches.
 */
#ifndef SERVER_MEMBER_SESSION_BINDINGS_H
#define SERVER_MEMBER_SESSION_BINDINGS_H

#include "server/namespace/session/resume.h"
#include "server/network/client/clients.h"
#include "shared/base/hash_map.h"

/* All zeros is an empty table.  It holds no memory once all connections are gone. */
struct bindings {
	struct hash_map by_connection, by_session;
};

/* CLIENT has asked to resume SESSION.  This member may apply a later SESSION_RESUME before it
 * receives the response. */
void bindings_expect(struct bindings *bindings, struct client *client, uint64_t session);

/* CLIENT was told that SEQ is the last write of SESSION.  Close it if it is already fenced. */
void bindings_bind(struct bindings *bindings, struct client *client, uint64_t session,
                   uint64_t seq);

/* SESSION was resumed: close the connections that POSITION fences. */
void bindings_fence(struct bindings *bindings, uint64_t session, struct session_position position);

void bindings_forget(struct bindings *bindings, const struct client *client);

#endif
