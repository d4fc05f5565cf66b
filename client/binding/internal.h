/* What the table, the queues and the worker pools share.  Classes use binding.h. */
#ifndef CLIENT_BINDING_INTERNAL_H
#define CLIENT_BINDING_INTERNAL_H

#include "client/binding/binding.h"
#include "shared/base/descriptor.h"

STAILQ_HEAD(binding_objects, binding_object);

struct binding_client {
	struct binding_object object;
	struct binding_objects ready; /* each with a reference */
	atomic_uint ready_changes;    /* a futex */
	unsigned ready_waiter_count;
	struct descriptor descriptor;      /* an eventfd, created on demand */
	SLIST_HEAD(, binding_object) kept; /* ended with the client; each with a reference */
};

/* ---- the mutex, and waiting (mutex.c) ---- */

void binding_mutex_lock(void);
void binding_mutex_unlock(void);

/* Release the mutex, wait until binding_futex_wake(), a signal or the timeout, and lock it again.
 * Returns false after a signal or the timeout. */
bool binding_futex_wait(atomic_uint *futex, unsigned timeout_ms);
/* Call it after changing the awaited state under the mutex. */
void binding_futex_wake(atomic_uint *futex, int count);

/* ---- with the mutex held ---- */

/* Find an object, open or ended.  Returns SYNOD_OK, SYNOD_CLOSED or SYNOD_FORKED. */
int binding_find(uint64_t id, struct binding_object **object);

/* Wake the threads that wait for OBJECT, and put it on the ready list if it is subscribed. */
void binding_notify(struct binding_object *object);
void binding_ready_add(struct binding_object *object);

/* ---- without the mutex ---- */

void binding_queue_fini(struct binding_queue *queue);

/* Empty the ready list and close the descriptor of a client that was released. */
void binding_ready_fini(struct binding_client *client);

/* Closing has its own threads, so that it never waits behind slow queries. */
enum binding_pool {
	BINDING_POOL_JOBS,
	BINDING_POOL_CLOSING
};

/* Run TASK on a worker thread.  Returns SYNOD_OK, SYNOD_BUSY (too many jobs are waiting) or
 * SYNOD_NO_MEMORY (no thread can be started). */
int binding_pool_submit(enum binding_pool which, struct binding_task *task);

/* Queue a closing task for which no thread could be started. */
void binding_pool_defer(struct binding_task *task);

/* Run the deferred closing tasks in this thread, unless it is in a callback. */
void binding_pool_run_deferred(void);

#endif
