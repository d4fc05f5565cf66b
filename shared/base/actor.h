/*
 * Actors: single-threaded inside, joined by inboxes, no other locks.
 *
 * An actor handles the items of its inbox one after the other, in the order in
 * which they were posted.  Items are intrusive (no allocation to post) and
 * belong to the actor from actor_post() until its handler returns them.
 *
 * How an actor runs is chosen when it is made:
 *   ACTOR_STRAND  whoever posts to an idle actor runs it until its inbox is
 *                 empty.  Measured twice as fast as waking a thread; for actors
 *                 that never block (the member).
 *   ACTOR_THREAD  a thread of its own sleeps until something is posted; for
 *                 actors that block (journal, namespace, snapshot).
 *   ACTOR_MANUAL  runs only when actor_run() is called: the simulator, tests, and
 *                 applications with a loop of their own.
 */
#ifndef SHARED_ACTOR_H
#define SHARED_ACTOR_H

#include <stdbool.h>

struct actor;

struct actor_item {
	struct actor_item *next; /* the actor's, while posted */
	unsigned kind;           /* the owner's */
};

enum actor_mode {
	ACTOR_STRAND,
	ACTOR_THREAD,
	ACTOR_MANUAL,
};

struct actor_handler {
	/* One item.  The item is the handler's from here on. */
	void (*on_item)(void *owner, struct actor_item *item);
	/* The inbox is empty for now, or a good many items came in a row: flush what was gathered.
	 * May be NULL. */
	void (*on_idle)(void *owner);
};

/* NAME (static) names the thread.  NULL only when memory or the system's threads run out. */
struct actor *actor_new(const char *name, enum actor_mode mode, const struct actor_handler *handler,
                        void *owner);

/* From any thread, also from inside a handler, the actor's own too: there it only enqueues.  A
 * poster to a strand may find itself running it: it holds no lock that a handler takes, and
 * touches nothing afterwards that a handler may free. */
void actor_post(struct actor *actor, struct actor_item *item);

/*
 * As actor_post(), but a strand is not run by this thread.  True: it was idle, and is
 * run by whoever calls actor_resume(), once, which the caller must see to.
 */
bool actor_enqueue(struct actor *actor, struct actor_item *item);
void actor_resume(struct actor *actor);

/*
 * Limit how long a poster runs a strand that other threads keep busy, because the poster has work
 * of its own.  After a few rounds it calls HAND_OVER, which must have a gathering thread call
 * actor_resume() once.  Set it before anything is posted.
 */
void actor_set_hand_over(struct actor *actor, void (*hand_over)(void *context), void *context);

/*
 * Gathering, for the thread of a loop: the strands that it wakes while it goes
 * through what has happened wait in a list, so that each runs once for all of it.
 *
 * actor_gather: from now on on this thread; NULL: no longer.
 * actor_run_gathered: one round of each; true if some have more to do.  They stay
 * listed, and only this function runs them: it must be called again.
 */
struct actor_gathering {
	struct actor *first, *last;
	bool may_claim;        /* see actor_offer() */
	struct actor *claimed; /* an ACTOR_THREAD that waits for this thread */
};
void actor_gather(struct actor_gathering *strands);
bool actor_run_gathered(struct actor_gathering *strands);

/*
 * Claiming: a gathering thread that is about to sleep runs an ACTOR_THREAD itself, which saves
 * waking that actor's thread.  The actor is still run by one thread at a time.
 *
 * actor_offer: as actor_post().  If the actor is idle and this thread gathers with `may_claim` and
 * has no claim yet, the actor becomes `claimed`.  The thread must soon call one of these two:
 * actor_release_claim: wake the actor's own thread after all.
 * actor_run_claimed: run ACTOR, taken from `claimed`, and what follows from it.  This may block, so
 * the thread must have stopped gathering and have no other duty.
 */
void actor_offer(struct actor *actor, struct actor_item *item);
void actor_release_claim(struct actor_gathering *strands);
void actor_run_claimed(struct actor *actor);

/* As actor_post(), for an on_idle() that returns right afterwards.  In actor_run_claimed(), a
 * strand then runs after the handler instead of inside it, and may claim the next actor. */
void actor_post_last(struct actor *actor, struct actor_item *item);

/* ACTOR_MANUAL: handle everything posted; true if there was something.  One thread at a time. */
bool actor_run(struct actor *actor);

/* ACTOR_MANUAL: handle one batch.  If it returns true, items remain and WAKE is not called for
 * them: call it again. */
bool actor_run_batch(struct actor *actor);

/* ACTOR_MANUAL: WAKE is called by whoever posts to an idle actor, which it must not run.  Before
 * anything is posted. */
void actor_set_wake(struct actor *actor, void (*wake)(void *context), void *context);

/* Items posted and not yet handled, about. */
unsigned actor_backlog(const struct actor *actor);

/* Wait until the inbox is empty and no handler runs; nothing may be posted afterwards.  A thread
 * is joined.  ACTOR_MANUAL: runs what is left.  Not from a handler. */
void actor_stop(struct actor *actor);

/* Stops it first, if that has not been done.  NULL is accepted. */
void actor_free(struct actor *actor);

#endif
