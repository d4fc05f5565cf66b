/*
 * Reads the revoked certificates (shared/protocol/revocation.h) from the namespace, and passes them
 * to the TLS layer: at the start, and in every slot that changes them, before any client is told of
 * it.
 */
#ifndef SERVER_AUTH_REVOCATIONS_H
#define SERVER_AUTH_REVOCATIONS_H

#include "server/namespace/namespace.h"
#include "shared/protocol/revocation.h"

/* A failed read is repeated after this long.  So is a good one, since a recursive delete of a
 * large subtree is not noticed at once. */
#define REVOCATIONS_LOOK_MS 1000

/* Receives the whole list, prepared for revocations_cover(), whenever it has changed. */
typedef void revocations_handler(void *context, const struct revocation *revocations, size_t count);

struct revocations {
	uint64_t looked_ms;
	uint64_t logins_changed; /* of the namespace, at that time */
	uint64_t applied;        /* the same; a database that is being rebuilt is older */
	uint64_t seen; /* the revision in which there was last another one; 0: never yet */
};

/* In the actor of NAMESPACE.  Costs next to nothing while no credentials change. */
void revocations_look(struct revocations *revocations, struct namespace *namespace, uint64_t now_ms,
                      revocations_handler *tell, void *context);

#endif
