/*
 * Balancing: which instance gets the next call.
 *
 * A target is an instance as one resolver knows it: its record, and what the
 * resolver has seen of it.  What it has seen (struct health) outlives changes of
 * the record.  A slate is a set of targets with whatever its rule needs to pick
 * quickly: picking neither blocks nor allocates.  It is updated in place, in amortized
 * time that is constant in the number of targets and logarithmic in that of zones.
 *
 * Time and chance come from the caller, so that every rule can be tested.
 *
 * Passing over.  A target whose breaker does not admit or whose bulkhead is full is
 * passed over: the rule is asked again, a few times; then all are gone through once,
 * from a random place.  One that is to be avoided is taken when no other can be.
 *
 * Retries.  A pick with `avoid` also avoids each target whose latest call has failed within
 * the breaker's window.  If that leaves none, it takes the one whose failure is the oldest.
 * Other picks avoid a target in proportion to its recent failures (avoidance.h) while its breaker
 * is closed, so that scattered failures do not concentrate the load.  Picks by key do not.
 *
 * Slow start.  The weight of a target grows linearly from a tenth to the whole within
 * slow_start_ms.  Rules that compare weights use the grown part (TWO_CHOICES,
 * LEAST_IN_USE); those that do not (ROUND_ROBIN, RANDOM, WEIGHTED) turn a young target
 * down with the probability of the missing part, a few times for one pick, and then
 * take what comes.  HASH has none: a key belongs where it belongs.
 *
 * Ties of TWO_CHOICES and LEAST_IN_USE are broken at random, in proportion to the
 * weights: so weights and slow starts count also while nothing is in use.
 *
 * Zones.  Each zone's callers are taken to make the same load, an even share: 1/Z of
 * the whole, where Z is the number of zones that have targets, and the own one.  The
 * own zone's capacity is its part of the weights of all targets whose breaker is
 * closed.  If that is an even share or more, every pick goes to the
 * own zone.  If it is less, capacity / even share of them go there, and the others, the
 * spill-over, to the zones that have more than an even share (to all other zones if none
 * has), all of them together: by the rule, whatever each has above its share.  When four
 * draws find nobody in the own zone who can take the call, the spill-over is asked, and
 * then any instance.  While no breaker of the own zone is closed, one pick in 64 tries it, so
 * that trial calls take place.
 *
 * SYNOD_HASH.  Multi-probe consistent hashing (B. Appleton and M. O'Reilly, 2015): each
 * target is one point of a ring; a key is hashed to 21 places, and of the points that
 * follow them, clockwise, the nearest is the key's (a distance counts less for a target
 * of more weight).  When a target comes or goes only its own keys move.  Loads are
 * bounded (V. Mirrokni, M. Thorup, M. Zadimoghaddam, "Consistent Hashing with Bounded
 * Loads", 2016): a target that has load_percent of its part, by weight, of the calls in
 * progress is passed over for the next nearest; when all 21 are, for the next clockwise
 * that is not.  Without a key, a random one.
 *
 * A pick takes the same time however many targets there are, with two exceptions.  LEAST_IN_USE
 * looks at every target if nearly all are in use.  A pick by key that spills over to more than four
 * zones steps over the targets of the remaining zones, which is slow if those are nearly all.
 */
#ifndef CLIENT_DISCOVERY_BALANCE_H
#define CLIENT_DISCOVERY_BALANCE_H

#include "client/discovery/balance/avoidance.h"
#include "client/discovery/balance/breaker.h"
#include "client/discovery/balance/tally.h"
#include "client/record/record.h"

/* What a resolver knows of the instance of one id, for as long as it is there. */
struct health {
	atomic_uint references;
	atomic_uint in_use; /* picks that are not done */
	uint64_t since_ms;  /* when it became usable: of the slow start */
	struct breaker breaker;
	atomic_uint_fast64_t avoid_until_ms; /* by retries; 0 after a success */
	struct avoidance avoidance;          /* by other picks */
	struct tally_entry tally;
};

struct health *health_new(uint64_t now_ms); /* NULL when memory ran out */
void health_retain(struct health *health);
void health_release(struct health *health); /* accepts NULL */

struct target {
	atomic_uint references;
	struct record *record;
	struct health *health;
	uint64_t key; /* XXH3 of the id */
};

/* Retains both. */
struct target *target_new(struct record *record, struct health *health);
void target_retain(struct target *target);
void target_release(struct target *target); /* accepts NULL */

struct balance_options {
	enum synod_balance balance;
	const char *zone;                     /* NULL: zones do not matter */
	struct synod_breaker_options breaker; /* completed */
	unsigned concurrent_max;
	unsigned load_percent; /* 0: 125 */
	unsigned slow_start_ms;
	/* Calls in progress, of SYNOD_HASH only: in the own zone, and elsewhere.  Begins as 0; a
	 * slate and target_done() count in it, so both get the very same options. */
	atomic_uint_fast64_t in_use[2];
	struct tally tally; /* shared in the same way, like the next */
	struct pick_counter picks;
};

struct slate;

/* The new state of one instance. */
struct slate_change {
	struct slate_change *next;
	struct health *health; /* identifies the instance */
	struct target *target; /* NULL: gone, malformed or excluded by the filter */
	/* 0: not a suspect.  Otherwise the suspect_epoch of the first update with this change. */
	uint32_t suspect_epoch;
	bool is_present;
};

struct slate_update {
	struct slate_change *changes;
	bool with_suspects; /* they can be picked */
	/* Not 0, and different each time that with_suspects becomes true.  The slow start of
	 * suspects from earlier epochs begins at that time, SUSPECTS_SINCE_MS. */
	uint32_t suspect_epoch;
	uint64_t suspects_since_ms;
};

/* Return an empty slate, or NULL when memory runs out.  OPTIONS must outlive it. */
struct slate *slate_new(struct balance_options *options);
void slate_free(struct slate *slate); /* accepts NULL */

/* Return the number of targets that can be picked. */
size_t slate_count(const struct slate *slate);

/*
 * Apply UPDATE, and retain its targets.  No pick may run meanwhile.  Returns false when memory runs
 * out; the slate is then unfit for picks until an update that repeats these instances succeeds.
 */
bool slate_apply(struct slate *slate, const struct slate_update *update);

/* Apply UPDATE to the tally, which all slates with OPTIONS share. */
void slate_update_tally(struct balance_options *options, const struct slate_update *update);

/* From now on, picks with a key use the ring whatever the rule, without a bound on the load.  No
 * pick may run meanwhile.  Returns false, and changes nothing, when memory runs out. */
bool slate_use_keys(struct slate *slate);

/* Of the thread that picks. */
struct chance {
	uint64_t random;   /* of a xorshift or the like; not 0 */
	uint64_t turns[2]; /* of the round robin: in the own zone, and in the spill-over */
};

/* xorshift64* (S. Vigna, 2016). */
static inline uint64_t
chance_next(struct chance *chance)
{
	uint64_t x = chance->random;

	x ^= x >> 12;
	x ^= x << 25;
	x ^= x >> 27;
	chance->random = x;
	return x * UINT64_C(0x2545F4914F6CDD1D);
}

/* One of COUNT from 32 random bits, without a division (D. Lemire, 2019). */
static inline size_t
scale(uint32_t random, size_t count)
{
	return (size_t)((uint64_t)random * count >> 32);
}

/*
 * Pick: *TARGET is in use (health->in_use) and retained.  OPTIONS may be NULL.  SYNOD_OK, NOT_FOUND
 * (an empty slate), BUSY (breakers, bulkheads).
 */
int slate_pick(const struct slate *slate, const struct synod_pick_options *options,
               struct chance *chance, uint64_t now_ms, struct target **target);

/* The opposite, of what was picked at BEGUN_MS: not in use any more, outcome told, released.
 * Returns whether the breaker changed. */
bool target_done(struct target *target, struct balance_options *options, enum synod_outcome outcome,
                 uint64_t begun_ms, uint64_t now_ms);

#endif
