/*
 * The verifier: the actor that finds out whether passwords are right.
 *
 * That is made to be slow, so it has a thread of its own, and nobody else waits for it.  What was
 * right once is recognised at once as long as the stored hash is the same: only a keyed hash
 * of both is kept, in memory.  See guesses.h for who has to wait after wrong ones.
 */
#ifndef SERVER_AUTH_VERIFIER_H
#define SERVER_AUTH_VERIFIER_H

#include <stdatomic.h>

#include "server/auth/guesses.h"
#include "shared/base/actor.h"
#include "shared/base/clock.h"

#define VERIFIER_ITEM_DONE  0x600

#define PASSWORD_SIZE_MAX   1024 /* bytes */
#define STORED_SIZE_MAX     256
#define VERIFIER_SOURCE_MAX 128
#define VERIFIER_USER_MAX   64
/* So many may wait; beyond, BUSY. */
#define VERIFICATIONS_MAX 2048

struct verification {
	struct actor_item item;
	void *context;
	const atomic_bool *is_abandoned;  /* its client has gone; may be NULL */
	char source[VERIFIER_SOURCE_MAX]; /* where the password came from */
	char user[VERIFIER_USER_MAX + 1];
	char stored[STORED_SIZE_MAX +
	            1]; /* what crypto_pwhash_str() made of the right one; "":
	                   nobody has this name, which takes as long to find out */
	size_t password_size;
	char password[PASSWORD_SIZE_MAX];

	/* Afterwards. */
	bool is_right;
	uint64_t wait_ms; /* not 0: it was not looked at, and will not be before */
};

struct verifier;

/* Each verification comes back to MEMBER as a VERIFIER_ITEM_DONE. */
struct verifier *verifier_new(enum actor_mode mode, struct clock *clock, struct actor *member);

/* Takes VERIFICATION over until it comes back.  False: too many wait, and it is still the caller's.
 */
bool verifier_check(struct verifier *verifier, struct verification *verification);

/* Its password is nowhere any more. */
void verification_free(struct verification *verification);

bool verifier_run(struct verifier *verifier); /* manual mode */
bool verifier_is_busy(const struct verifier *verifier);
/* What waits comes back without having been looked at. */
void verifier_stop(struct verifier *verifier);
void verifier_free(struct verifier *verifier); /* accepts NULL */

#endif
