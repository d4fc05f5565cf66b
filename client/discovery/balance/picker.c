/* The stripes of a picker: who picks locks one, who replaces the slate locks each. */
#include "client/discovery/balance/picker.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "shared/base/descriptor.h"

#define STRIPES         16
#define CACHE_LINE_SIZE 64

struct stripe {
	_Alignas(2 * CACHE_LINE_SIZE) pthread_mutex_t lock;
	atomic_bool is_awaited;    /* by an update, which holds the picker's turnstile */
	const struct slate *slate; /* NULL until its first pick, so that updates can skip it */
	struct chance chance;
	struct picker *picker;
	/* Picks that are not done, and one for the picker that is open. */
	atomic_size_t picks;
};

struct picker {
	struct stripe stripes[STRIPES];
	atomic_uint stripes_used; /* whose picks are not 0 */
	pthread_mutex_t turnstile;
	struct balance_options options;
	struct clock *clock;
	atomic_uint stripes_with_slate; /* a bit for each */
	_Atomic(struct slate *) slate;  /* what those have */
	struct slate *spare;
	bool is_spare_behind; /* an update ran out of memory */
	unsigned generation;  /* process_generation() of the process that created it */
	char *zone;
};

/* The picker to which this thread has reported a failure, until its next pick there, which is taken
 * for a retry.  It is only compared, because the picker may have been freed. */
static _Thread_local uintptr_t failed_picker;

/* ---- the clock ---- */

static uint64_t
coarse_now_us(struct clock *clock)
{
	struct timespec now;

	(void)clock;
	clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static uint64_t
coarse_wall_ms(struct clock *clock)
{
	(void)clock;
	return clock_wall_ms(clock_real());
}

static void
coarse_random(struct clock *clock, void *bytes, size_t size)
{
	(void)clock;
	clock_real()->ops->random(clock_real(), bytes, size);
}

struct clock *
picker_clock_coarse(void)
{
	static const struct clock_ops ops = {
		.now_us = coarse_now_us, .wall_ms = coarse_wall_ms, .random = coarse_random};
	static struct clock coarse = {&ops};

	return &coarse;
}

/* ---- the picker ---- */

static void
picker_free(struct picker *picker)
{
	if (failed_picker == (uintptr_t)picker)
		failed_picker = 0; /* or a simulation would depend on the reuse of addresses */
	for (unsigned i = 0; i < STRIPES; i++)
		pthread_mutex_destroy(&picker->stripes[i].lock);
	pthread_mutex_destroy(&picker->turnstile);
	slate_free(picker->slate);
	slate_free(picker->spare);
	tally_fini(&picker->options.tally);
	free(picker->zone);
	free(picker);
}

static void
stripe_release(struct stripe *stripe)
{
	struct picker *picker = stripe->picker;

	if (atomic_fetch_sub_explicit(&stripe->picks, 1, memory_order_acq_rel) > 1)
		return;
	if (atomic_fetch_sub_explicit(&picker->stripes_used, 1, memory_order_acq_rel) == 1)
		picker_free(picker);
}

static void
stripe_init(struct stripe *stripe, struct picker *picker, struct chance *seeds)
{
	pthread_mutex_init(&stripe->lock, NULL);
	stripe->picker = picker;
	stripe->chance.random = chance_next(seeds) | 1;
	stripe->chance.turns[0] = stripe->chance.turns[1] = chance_next(seeds) >> 32;
	atomic_init(&stripe->picks, 1);
}

struct picker *
picker_new(const struct balance_options *options, struct clock *clock)
{
	struct picker *picker;
	struct chance seeds = {.random = clock_random(clock) | 1};
	void *memory;

	if (posix_memalign(&memory, _Alignof(struct picker), sizeof *picker) != 0)
		return NULL;
	picker = memory;
	memset(picker, 0, sizeof *picker);
	pthread_mutex_init(&picker->turnstile, NULL);
	picker->options = *options;
	tally_init(&picker->options.tally);
	picker->clock = clock;
	picker->generation = process_generation();
	atomic_init(&picker->stripes_used, STRIPES);
	if (options->zone != NULL) {
		picker->zone = strdup(options->zone);
		picker->options.zone = picker->zone;
	}
	picker->slate = slate_new(&picker->options);
	picker->spare = slate_new(&picker->options);
	for (unsigned i = 0; i < STRIPES; i++)
		stripe_init(&picker->stripes[i], picker, &seeds);
	if (picker->slate == NULL || picker->spare == NULL ||
	    (options->zone != NULL && picker->zone == NULL)) {
		picker_free(picker);
		return NULL;
	}
	return picker;
}

void
picker_close(struct picker *picker)
{
	/* The last one frees the picker. */
	for (unsigned i = 0; i < STRIPES; i++)
		stripe_release(&picker->stripes[i]);
}

uint64_t
picker_now_ms(const struct picker *picker)
{
	return clock_now_ms(picker->clock);
}

size_t
picker_open_count(struct picker *picker)
{
	return tally_open_count(&picker->options.tally, picker_now_ms(picker));
}

bool
picker_is_inherited(const struct picker *picker)
{
	return picker->generation != process_generation();
}

/* ---- updates ---- */

/* Mutexes are not fair: a thread that picks in a loop would keep the update waiting for seconds,
 * and with it the thread that keeps the session alive.  So later picks wait at the turnstile. */
static void
lock_for_update(struct stripe *stripe)
{
	if (pthread_mutex_trylock(&stripe->lock) == 0)
		return;
	pthread_mutex_lock(&stripe->picker->turnstile);
	atomic_store(&stripe->is_awaited, true);
	pthread_mutex_lock(&stripe->lock);
	atomic_store(&stripe->is_awaited, false);
	pthread_mutex_unlock(&stripe->picker->turnstile);
}

/* Exchange the slates.  Afterwards no pick reads the new spare. */
static void
publish(struct picker *picker)
{
	struct slate *slate = picker->spare;
	unsigned stripes;

	/* A first pick sets its bit before it reads the slate, so one of the two sees the other. */
	picker->spare = atomic_exchange(&picker->slate, slate);
	stripes = atomic_load(&picker->stripes_with_slate);
	for (unsigned i = 0; i < STRIPES; i++) {
		if ((stripes & 1U << i) == 0)
			continue;
		lock_for_update(&picker->stripes[i]);
		picker->stripes[i].slate = slate;
		pthread_mutex_unlock(&picker->stripes[i].lock);
	}
}

int
picker_update(struct picker *picker, const struct slate_update *update)
{
	picker->is_spare_behind = true;
	if (!slate_apply(picker->spare, update))
		return SYNOD_NO_MEMORY;
	slate_update_tally(&picker->options, update);
	publish(picker);
	if (!slate_apply(picker->spare, update))
		return SYNOD_NO_MEMORY;
	picker->is_spare_behind = false;
	return SYNOD_OK;
}

int
picker_use_keys(struct picker *picker)
{
	if (picker->is_spare_behind || !slate_use_keys(picker->spare))
		return SYNOD_NO_MEMORY;
	publish(picker);
	return slate_use_keys(picker->spare) ? SYNOD_OK : SYNOD_NO_MEMORY;
}

/* ---- picks ---- */

static struct stripe *
stripe_of_thread(struct picker *picker)
{
	static atomic_uint threads;
	static _Thread_local unsigned number; /* from 1 */

	if (number == 0)
		number = atomic_fetch_add(&threads, 1) % STRIPES + 1;
	return &picker->stripes[number - 1];
}

static void
lock_for_pick(struct stripe *stripe)
{
	if (atomic_load_explicit(&stripe->is_awaited, memory_order_relaxed)) {
		pthread_mutex_lock(&stripe->picker->turnstile);
		pthread_mutex_unlock(&stripe->picker->turnstile);
	}
	pthread_mutex_lock(&stripe->lock);
}

int
picker_pick(struct picker *picker, const struct synod_pick_options *options,
            struct synod_pick *pick)
{
	struct stripe *stripe = stripe_of_thread(picker);
	uint64_t now_ms = clock_now_ms(picker->clock);
	bool is_retry = failed_picker == (uintptr_t)picker;
	struct synod_pick_options retry;
	struct target *target;
	int error;

	if (is_retry && (options == NULL || options->avoid == NULL)) {
		retry = options != NULL ? *options : (struct synod_pick_options){0};
		retry.avoid = "";
		options = &retry;
	}
	lock_for_pick(stripe);
	if (stripe->slate == NULL) {
		atomic_fetch_or(&picker->stripes_with_slate, 1U << (stripe - picker->stripes));
		stripe->slate = atomic_load(&picker->slate);
	}
	error = slate_pick(stripe->slate, options, &stripe->chance, now_ms, &target);
	pthread_mutex_unlock(&stripe->lock);
	if (error != SYNOD_OK) {
		*pick = (struct synod_pick){0};
		return error;
	}
	if (is_retry)
		failed_picker = 0;
	atomic_fetch_add_explicit(&stripe->picks, 1, memory_order_relaxed);
	*pick = (struct synod_pick){
		.instance = &target->record->instance,
		.slot = target,
		.origin = stripe,
		.begun_ms = now_ms,
	};
	return SYNOD_OK;
}

void
picker_done(struct synod_pick *pick, enum synod_outcome outcome)
{
	struct stripe *stripe = pick->origin;
	struct picker *picker = stripe->picker;

	if (picker_is_inherited(picker)) {
		*pick = (struct synod_pick){0};
		return;
	}
	if (outcome == SYNOD_FAILED)
		failed_picker = (uintptr_t)picker;
	target_done(pick->slot, &picker->options, outcome, pick->begun_ms,
	            clock_now_ms(picker->clock));
	*pick = (struct synod_pick){0};
	stripe_release(stripe);
}
