/*
 * Actors over one atomic counter and one atomic stack.
 *
 * `pending` counts the items posted and not yet handled.  Whoever raises it from
 * zero brings the actor to life: runs it (a strand) or wakes its thread.  The
 * runner takes the whole stack at once, reverses it into the order of posting,
 * and subtracts what it handled when it finds nothing more; if that makes zero it
 * has left the actor, and that subtraction was its last access to it.  So there
 * is no flag to hand over, no wake-up to lose, and actor_stop() that sees zero
 * may free at once.
 *
 * An item is counted before it is pushed, so the counter never runs behind the
 * stack; a runner that finds the count above what it took waits the few
 * instructions until the push has happened.
 *
 * A thread that gathers does not run the strands that it brings to life: it lists
 * them.  Nobody else can run a listed strand, since its counter is above zero, so
 * the list needs no lock.  The same holds for a claimed actor: its own thread runs
 * it only when `is_woken` says so.
 *
 * Only its own thread may take an actor's stop item, or that thread would never end.
 * So actor_stop() first forbids new claims and waits for the current one.
 */
#include "shared/base/actor.h"

#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>

#include "shared/base/check.h"
#include "shared/base/futex.h"
#include "shared/base/thread.h"

#define THREAD_NAME_MAX 15 /* of pthread_setname_np() */
#define STOP_POLL_NS    100000

/* About so many items are handled before on_idle has its turn, even if more keep coming. */
#define BATCH_MAX 256

/* A poster runs this many rounds of a strand that has a way to hand it over. */
#define POSTER_ROUNDS_MAX 4

struct actor {
	_Atomic(struct actor_item *) inbox; /* newest first */
	atomic_uint pending;
	atomic_uint is_woken; /* ACTOR_THREAD: its own thread is to run it */
	enum actor_mode mode;
	const struct actor_handler *handler;
	void *owner;
	const char *name;
	pthread_t thread;
	struct actor_item stop_item; /* ACTOR_THREAD: the last item ever */
	bool is_last_seen;           /* the thread's own */
	atomic_bool is_stopped;
	atomic_uint claims; /* threads that have claimed it, or are trying to */
	/* ACTOR_MANUAL: whoever posts is counted, since the actor may be run, and be over, before
	 * it has called `wake`. */
	void (*wake)(void *context);
	void *wake_context;
	atomic_uint posting;
	void (*hand_over)(void *context); /* ACTOR_STRAND; may be NULL */
	void *hand_over_context;
	struct actor *next; /* ACTOR_STRAND: among those that a thread has gathered */
};

static _Thread_local struct actor_gathering *gathering;
static _Thread_local struct actor_gathering *after_claimed; /* while a claimed actor runs */

static void
wake_thread(struct actor *actor)
{
	atomic_store(&actor->is_woken, 1);
	futex_wake(&actor->is_woken);
}

static struct actor_item *
take_all_in_order(struct actor *actor)
{
	struct actor_item *item =
		atomic_exchange_explicit(&actor->inbox, NULL, memory_order_acquire);
	struct actor_item *ordered = NULL;

	while (item != NULL) {
		struct actor_item *next = item->next;

		item->next = ordered;
		ordered = item;
		item = next;
	}
	return ordered;
}

static unsigned
handle_all(struct actor *actor, struct actor_item *item)
{
	unsigned count = 0;

	while (item != NULL) {
		struct actor_item *next = item->next; /* the handler may free or post it again */

		if (item == &actor->stop_item)
			actor->is_last_seen = true;
		else
			actor->handler->on_item(actor->owner, item);
		item = next;
		count++;
	}
	return count;
}

/*
 * One round: what is there, about BATCH_MAX items at most.  The caller raised
 * `pending` from zero, or is the actor's own thread.  As long as something is
 * counted that was not handled, nobody else can raise it from zero, so the runner
 * stays the only one.  False: everything has been handled, and the actor was left.
 */
static bool
run_round(struct actor *actor)
{
	struct actor_item *item;
	unsigned handled = 0;

	while (handled < BATCH_MAX && (item = take_all_in_order(actor)) != NULL)
		handled += handle_all(actor, item);
	if (handled == 0) { /* counted, and about to be pushed by a thread that was preempted */
		sched_yield();
		return true;
	}
	if (actor->handler->on_idle != NULL)
		actor->handler->on_idle(actor->owner);
	return atomic_fetch_sub(&actor->pending, handled) != handled;
}

static void
run(struct actor *actor)
{
	for (unsigned rounds = 1; run_round(actor); rounds++) {
		if (actor->hand_over != NULL && rounds == POSTER_ROUNDS_MAX) {
			actor->hand_over(actor->hand_over_context);
			return;
		}
	}
}

static void *
thread_main(void *argument)
{
	struct actor *actor = argument;

	while (!actor->is_last_seen) {
		if (atomic_exchange(&actor->is_woken, 0) == 0)
			futex_wait(&actor->is_woken, 0);
		else
			run(actor);
	}
	return NULL;
}

/* Signals are for the main thread: it alone knows what they mean. */
static int
start_thread(struct actor *actor)
{
	sigset_t all, before;
	char name[THREAD_NAME_MAX + 1] = {0};
	int error;

	for (unsigned i = 0; i < THREAD_NAME_MAX && actor->name[i] != '\0'; i++)
		name[i] = actor->name[i];
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = thread_create(&actor->thread, thread_main, actor);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (error == 0)
		pthread_setname_np(actor->thread, name);
	return error;
}

struct actor *
actor_new(const char *name, enum actor_mode mode, const struct actor_handler *handler, void *owner)
{
	struct actor *actor = calloc(1, sizeof *actor);

	CHECK(handler->on_item != NULL);
	if (actor == NULL)
		return NULL;
	actor->name = name;
	actor->mode = mode;
	actor->handler = handler;
	actor->owner = owner;
	if (mode == ACTOR_THREAD && start_thread(actor) != 0) {
		free(actor);
		return NULL;
	}
	return actor;
}

/* Returns how many items were pending before. */
static unsigned
push(struct actor *actor, struct actor_item *item)
{
	unsigned before = atomic_fetch_add(&actor->pending, 1);
	struct actor_item *newest = atomic_load_explicit(&actor->inbox, memory_order_relaxed);

	do
		item->next = newest;
	while (!atomic_compare_exchange_weak_explicit(&actor->inbox, &newest, item,
	                                              memory_order_release, memory_order_relaxed));
	return before;
}

static void
list(struct actor_gathering *strands, struct actor *actor)
{
	actor->next = NULL;
	if (strands->first == NULL)
		strands->first = actor;
	else
		strands->last->next = actor;
	strands->last = actor;
}

void
actor_gather(struct actor_gathering *strands)
{
	gathering = strands;
}

bool
actor_run_gathered(struct actor_gathering *strands)
{
	struct actor *actor = strands->first;

	strands->first = NULL;
	while (actor != NULL) {
		struct actor *next = actor->next;

		if (run_round(actor))
			list(strands, actor);
		actor = next;
	}
	return strands->first != NULL;
}

static void
post_and_wake(struct actor *actor, struct actor_item *item)
{
	atomic_fetch_add(&actor->posting, 1);
	if (push(actor, item) == 0 && actor->wake != NULL)
		actor->wake(actor->wake_context);
	atomic_fetch_sub(&actor->posting, 1);
}

void
actor_post(struct actor *actor, struct actor_item *item)
{
	enum actor_mode mode = actor->mode;
	unsigned before;

	if (mode == ACTOR_MANUAL) {
		post_and_wake(actor, item);
		return;
	}
	before = push(actor, item);
	if (before > 0)
		return;
	if (mode == ACTOR_THREAD)
		wake_thread(actor);
	else if (gathering != NULL)
		list(gathering, actor);
	else
		run(actor);
}

/* The claiming thread's last access: actor_stop() may be waiting for it. */
static void
end_claim(struct actor *actor)
{
	atomic_fetch_sub(&actor->claims, 1);
}

void
actor_offer(struct actor *actor, struct actor_item *item)
{
	if (actor->mode != ACTOR_THREAD || gathering == NULL || !gathering->may_claim ||
	    gathering->claimed != NULL) {
		actor_post(actor, item);
		return;
	}
	atomic_fetch_add(&actor->claims, 1);
	if (atomic_load(&actor->is_stopped))
		actor_post(actor, item);
	else if (push(actor, item) == 0)
		gathering->claimed = actor;
	if (gathering->claimed == NULL)
		end_claim(actor);
}

void
actor_release_claim(struct actor_gathering *strands)
{
	if (strands->claimed == NULL)
		return;
	wake_thread(strands->claimed);
	end_claim(strands->claimed);
	strands->claimed = NULL;
}

/* While a handler may block, this thread holds no strand and no other claim. */
void
actor_run_claimed(struct actor *actor)
{
	struct actor_gathering strands = {.may_claim = true};

	CHECK(gathering == NULL);
	for (; actor != NULL; actor = strands.claimed) {
		after_claimed = &strands;
		strands.claimed = NULL;
		if (run_round(actor))
			wake_thread(actor);
		end_claim(actor);
		after_claimed = NULL;
		gathering = &strands;
		while (actor_run_gathered(&strands))
			actor_release_claim(&strands);
		gathering = NULL;
	}
}

void
actor_post_last(struct actor *actor, struct actor_item *item)
{
	if (actor->mode != ACTOR_STRAND || after_claimed == NULL)
		actor_post(actor, item);
	else if (push(actor, item) == 0)
		list(after_claimed, actor);
}

bool
actor_enqueue(struct actor *actor, struct actor_item *item)
{
	if (actor->mode == ACTOR_STRAND && gathering == NULL)
		return push(actor, item) == 0;
	actor_post(actor, item);
	return false;
}

void
actor_resume(struct actor *actor)
{
	CHECK(actor->mode == ACTOR_STRAND);

	if (gathering != NULL)
		list(gathering, actor);
	else
		run(actor);
}

void
actor_set_hand_over(struct actor *actor, void (*hand_over)(void *context), void *context)
{
	CHECK(actor->mode == ACTOR_STRAND);

	actor->hand_over = hand_over;
	actor->hand_over_context = context;
}

bool
actor_run_batch(struct actor *actor)
{
	CHECK(actor->mode == ACTOR_MANUAL);
	return atomic_load(&actor->pending) > 0 && run_round(actor);
}

void
actor_set_wake(struct actor *actor, void (*wake)(void *context), void *context)
{
	CHECK(actor->mode == ACTOR_MANUAL);

	actor->wake = wake;
	actor->wake_context = context;
}

bool
actor_run(struct actor *actor)
{
	CHECK(actor->mode == ACTOR_MANUAL);

	if (atomic_load(&actor->pending) == 0)
		return false;
	run(actor);
	return true;
}

unsigned
actor_backlog(const struct actor *actor)
{
	return atomic_load_explicit(&actor->pending, memory_order_relaxed);
}

void
actor_stop(struct actor *actor)
{
	struct timespec pause = {0, STOP_POLL_NS};

	if (atomic_exchange(&actor->is_stopped, true))
		return;
	if (actor->mode == ACTOR_THREAD) {
		while (atomic_load(&actor->claims) > 0)
			nanosleep(&pause, NULL);
		actor_post(actor, &actor->stop_item);
		CHECK(pthread_join(actor->thread, NULL) == 0);
		return;
	}
	if (actor->mode == ACTOR_MANUAL)
		actor_run(actor);
	/* A strand is about to be left by the thread that runs it, a manual one by who posted. */
	while (atomic_load(&actor->pending) > 0 || atomic_load(&actor->posting) > 0)
		nanosleep(&pause, NULL);
}

void
actor_free(struct actor *actor)
{
	if (actor == NULL)
		return;
	actor_stop(actor);
	free(actor);
}
