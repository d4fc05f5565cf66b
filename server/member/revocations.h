/*
 * Revocations: certificates that the ensemble believes no more.
 *
 * They are ordinary nodes, /synod/revoked/FINGERPRINT, which `synod cert revoke`
 * writes; FINGERPRINT is the SHA-256 of the certificate, in hexadecimal.  Each member
 * looks about once a second whether there are others, and tells those who judge
 * certificates.
 */
#ifndef SERVER_MEMBER_REVOCATIONS_H
#define SERVER_MEMBER_REVOCATIONS_H

#include "server/namespace/namespace.h"
#include "shared/revocation.h"

#define REVOCATIONS_LOOK_MS 1000

/* Receives the whole list whenever it has changed. */
typedef void revocations_handler(void *context, const uint8_t (*fingerprints)[REVOCATION_SIZE],
                                 size_t count);

struct revocations {
	uint64_t looked_ms;
	uint64_t seen; /* the revision in which there was last another one; 0: never yet */
};

/* In the actor of NAMESPACE.  TELL gets all of them when they are not those of before. */
void revocations_look(struct revocations *revocations, struct namespace *namespace, uint64_t now_ms,
                      void (*tell)(void *context, const uint8_t (*fingerprints)[REVOCATION_SIZE],
                                   size_t count),
                      void *context);

#endif
