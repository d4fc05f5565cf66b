/*
 * A running tally of the circuit breakers of one resolver, so that neither a pick nor a status call
 * visits every instance.
 *
 * It is updated under its mutex when an instance changes, and when the outcome of a call changes a
 * breaker.  Picks read the weights without the mutex.
 */
#ifndef CLIENT_DISCOVERY_TALLY_H
#define CLIENT_DISCOVERY_TALLY_H

#include <pthread.h>
#include <stdatomic.h>

#include "client/discovery/balance/ordered.h"

struct health;

/* How an instance counts. */
struct tally_role {
	uint32_t weight; /* 0: it cannot be picked */
	bool is_present;
	bool is_remote; /* in another zone than the resolver */
	bool is_suspect;
};

/* The tally's part of a struct health, under the tally's mutex.  It begins as zero. */
struct tally_entry {
	struct tally_role role;
	uint32_t closed_weight; /* what it adds to the tally's closed_weights */
	uint64_t open_until_ms; /* 0: NODE is in no set */
	struct ordered_node node;
};

struct tally {
	/* Of the instances with a closed breaker, by is_remote and is_suspect. */
	atomic_uint_fast64_t closed_weights[2][2];
	pthread_mutex_t mutex;
	struct ordered_node *opened; /* retained; the last to end its open period comes first */
};

void tally_init(struct tally *tally);
void tally_fini(struct tally *tally);

/* The instance of HEALTH has a new ROLE. */
void tally_set_role(struct tally *tally, struct health *health, struct tally_role role);

/* The breaker of HEALTH has changed. */
void tally_refresh(struct tally *tally, struct health *health);

/* Return how many present instances have an open breaker at NOW_MS. */
size_t tally_open_count(struct tally *tally, uint64_t now_ms);

static inline uint64_t
tally_closed_weight(const struct tally *tally, bool is_remote, bool with_suspects)
{
	const atomic_uint_fast64_t *weights = tally->closed_weights[is_remote];

	return atomic_load_explicit(&weights[0], memory_order_relaxed) +
	       (with_suspects ? atomic_load_explicit(&weights[1], memory_order_relaxed) : 0);
}

#endif
