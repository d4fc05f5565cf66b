/*
 * Cancels: what ends the waiting of threads and the calls of a program from outside.
 *
 * A cancel is called once and stays called.  Whatever can be ended joins one, with a
 * function that wakes it, and parts from it when it is over.  Functions that take no
 * cancel find that of their thread, as in GLib's g_cancellable_push_current().
 *
 * Lock order: a wake function runs under the cancel's lock, so nobody joins or parts
 * while holding a lock that such a function takes.
 */
#ifndef SHARED_CANCEL_H
#define SHARED_CANCEL_H

#include <stdbool.h>
#include <sys/queue.h>

struct cancel;

struct cancel_link {
	LIST_ENTRY(cancel_link) entry;
	struct cancel *cancel; /* NULL: it has joined none */
	/* It may be over now: see cancel_is_called().  From any thread, also one that is inside
	 * cancel_call(), and never after cancel_part(). */
	void (*wake)(void *context);
	void *context;
};

/* NULL when memory ran out. */
struct cancel *cancel_new(void);
/* Any thread.  What has joined stays joined, and can no longer be ended.  NULL is accepted. */
void cancel_free(struct cancel *cancel);

/* Any thread, any number of times.  Without effect in a child of the process that made it. */
void cancel_call(struct cancel *cancel);
bool cancel_was_called(const struct cancel *cancel);

/* LINK, with its function and context, joins CANCEL; NULL: none.  SYNOD_OK, or SYNOD_CANCELLED:
 * it was called before, and LINK has not joined. */
int cancel_join(struct cancel_link *link, struct cancel *cancel);
/* Nothing is called through LINK any more.  May be repeated. */
void cancel_part(struct cancel_link *link);
/* Of a link that has joined: must it end? */
bool cancel_is_called(const struct cancel_link *link);

/* This thread's cancel; NULL: none. */
struct cancel *cancel_of_thread(void);
/* Another one from now on, or NULL.  Returns the one before. */
struct cancel *cancel_use(struct cancel *cancel);

#endif
