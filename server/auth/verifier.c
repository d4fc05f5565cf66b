/* Passwords against their hashes, on a thread that has the time. */
#include "server/auth/verifier.h"

#include <sodium.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "shared/base/check.h"

#define PROOF_SIZE   32
#define PROOF_PLACES 4096 /* a power of two */

/* Whoever may write hashes has no member spend more on one. */
#define MEMORY_MAX_KIB (256u << 10)
#define ROUNDS_MAX     10

/* Of no password, and as dear as those of `synod user`. */
static const char nobody[crypto_pwhash_STRBYTES] =
	"$argon2id$v=19$m=65536,t=2,p=1$buyC5qRFd7l4VE0Nazxrmg"
	"$k8r3F9iaIE5TR+QTl1AiBEWrEpuv923dy92mvGONQTY";

struct verifier {
	struct actor *actor;
	struct clock *clock;
	struct actor *member;
	struct guesses *guesses; /* from the first one on, as what follows */
	atomic_uint waiting;
	atomic_bool is_stopping;
	uint8_t key[crypto_generichash_KEYBYTES];
	uint8_t (*proofs)[PROOF_SIZE]; /* of what was right */
};

/* ---- what was right before ---- */

static void
prove(const struct verifier *verifier, const struct verification *verification,
      uint8_t proof[PROOF_SIZE])
{
	crypto_generichash_state state;

	crypto_generichash_init(&state, verifier->key, sizeof verifier->key, PROOF_SIZE);
	crypto_generichash_update(&state, (const uint8_t *)verification->stored,
	                          sizeof verification->stored);
	crypto_generichash_update(&state, (const uint8_t *)verification->password,
	                          verification->password_size);
	crypto_generichash_final(&state, proof, PROOF_SIZE);
}

static uint8_t *
place_of(struct verifier *verifier, const uint8_t proof[PROOF_SIZE])
{
	return verifier->proofs[(proof[0] | proof[1] << 8) & (PROOF_PLACES - 1)];
}

/* ---- checking ---- */

static bool
is_affordable(const char *stored)
{
	unsigned memory, rounds;

	return sscanf(stored, "$argon2id$v=19$m=%u,t=%u,", &memory, &rounds) == 2 &&
	       memory <= MEMORY_MAX_KIB && rounds <= ROUNDS_MAX;
}

static bool
is_right(const struct verification *verification)
{
	const char *stored = verification->stored;
	bool is_usable = stored[0] != '\0' && is_affordable(stored);

	if (stored[0] != '\0' && !is_usable)
		log_warning("the password of %s is not stored as a supported hash: set it again "
		            "with `synod user passwd`",
		            verification->user);
	return crypto_pwhash_str_verify(is_usable ? stored : nobody, verification->password,
	                                verification->password_size) == 0 &&
	       is_usable;
}

/* Most members of most ensembles never see a password. */
static void
prepare(struct verifier *verifier)
{
	verifier->guesses = guesses_new(clock_random(verifier->clock));
	verifier->clock->ops->random(verifier->clock, verifier->key, sizeof verifier->key);
	verifier->proofs = check_calloc(PROOF_PLACES, PROOF_SIZE);
}

static void
check(struct verifier *verifier, struct verification *verification)
{
	struct slice user = slice_of(verification->user);
	uint64_t now_ms = clock_now_ms(verifier->clock);
	uint8_t proof[PROOF_SIZE], *place;

	if (!verifier->guesses)
		prepare(verifier);
	prove(verifier, verification, proof);
	place = place_of(verifier, proof);
	if (verification->stored[0] != '\0' && sodium_memcmp(place, proof, PROOF_SIZE) == 0) {
		verification->is_right = true;
		return;
	}
	verification->wait_ms =
		guesses_wait_ms(verifier->guesses, verification->source, user, now_ms);
	if (verification->wait_ms > 0)
		return;
	verification->is_right = is_right(verification);
	guesses_note(verifier->guesses, verification->source, user, verification->is_right, now_ms);
	if (verification->is_right)
		memcpy(place, proof, PROOF_SIZE);
}

static void
on_item(void *owner, struct actor_item *item)
{
	struct verifier *verifier = owner;
	struct verification *verification = (struct verification *)item;

	if (verifier->is_stopping ||
	    (verification->is_abandoned != NULL && *verification->is_abandoned))
		verification->wait_ms = 1;
	else
		check(verifier, verification);
	verifier->waiting--;
	item->kind = VERIFIER_ITEM_DONE;
	actor_post(verifier->member, item);
}

/* ---- from outside ---- */

struct verifier *
verifier_new(enum actor_mode mode, struct clock *clock, struct actor *member)
{
	static const struct actor_handler handler = {on_item, NULL};
	struct verifier *verifier = check_calloc(1, sizeof *verifier);

	verifier->clock = clock;
	verifier->member = member;
	verifier->actor = actor_new("passwords", mode, &handler, verifier);
	CHECK(verifier->actor);
	return verifier;
}

bool
verifier_check(struct verifier *verifier, struct verification *verification)
{
	if (verifier->waiting >= VERIFICATIONS_MAX)
		return false;
	verifier->waiting++;
	verification->item.kind = 0;
	actor_post(verifier->actor, &verification->item);
	return true;
}

void
verification_free(struct verification *verification)
{
	sodium_memzero(verification, sizeof *verification);
	free(verification);
}

bool
verifier_run(struct verifier *verifier)
{
	return actor_run(verifier->actor);
}

bool
verifier_is_busy(const struct verifier *verifier)
{
	return verifier->waiting > 0;
}

void
verifier_stop(struct verifier *verifier)
{
	verifier->is_stopping = true;
	actor_stop(verifier->actor);
}

void
verifier_free(struct verifier *verifier)
{
	if (!verifier)
		return;
	actor_free(verifier->actor);
	guesses_free(verifier->guesses);
	free(verifier->proofs);
	free(verifier);
}
