/* Ending things from outside. */
#include "client/base/cancel.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "shared/base/descriptor.h"
#include "shared/base/error.h"

struct cancel {
	pthread_mutex_t lock;
	LIST_HEAD(cancel_links, cancel_link) links;
	unsigned references; /* the owner's and each link's */
	unsigned generation; /* process_generation() of the process that made it */
	atomic_bool is_called;
};

static _Thread_local struct {
	struct cancel *cancel;
	unsigned generation;
} own;

struct cancel *
cancel_new(void)
{
	struct cancel *cancel = calloc(1, sizeof *cancel);

	if (cancel == NULL)
		return NULL;
	pthread_mutex_init(&cancel->lock, NULL);
	LIST_INIT(&cancel->links);
	cancel->references = 1;
	cancel->generation = process_generation();
	return cancel;
}

/* Another thread of the parent may have held the lock when the process was forked. */
static bool
is_of_parent(const struct cancel *cancel)
{
	return cancel->generation != process_generation();
}

/* The lock is held, and given up. */
static void
unrefer(struct cancel *cancel)
{
	bool is_last = --cancel->references == 0;

	pthread_mutex_unlock(&cancel->lock);
	if (!is_last)
		return;
	pthread_mutex_destroy(&cancel->lock);
	free(cancel);
}

void
cancel_free(struct cancel *cancel)
{
	if (cancel == NULL || is_of_parent(cancel))
		return;
	pthread_mutex_lock(&cancel->lock);
	unrefer(cancel);
}

void
cancel_call(struct cancel *cancel)
{
	struct cancel_link *link;

	if (cancel == NULL || is_of_parent(cancel))
		return;
	pthread_mutex_lock(&cancel->lock);
	if (!atomic_exchange(&cancel->is_called, true)) {
		LIST_FOREACH(link, &cancel->links, entry)
		{
			link->wake(link->context);
		}
	}
	pthread_mutex_unlock(&cancel->lock);
}

bool
cancel_was_called(const struct cancel *cancel)
{
	return cancel != NULL && atomic_load(&cancel->is_called);
}

int
cancel_join(struct cancel_link *link, struct cancel *cancel)
{
	bool is_called;

	link->cancel = NULL;
	if (cancel == NULL)
		return SYNOD_OK;
	if (is_of_parent(cancel))
		return SYNOD_FORKED;
	pthread_mutex_lock(&cancel->lock);
	is_called = atomic_load(&cancel->is_called);
	if (!is_called) {
		link->cancel = cancel;
		LIST_INSERT_HEAD(&cancel->links, link, entry);
		cancel->references++;
	}
	pthread_mutex_unlock(&cancel->lock);
	return is_called ? SYNOD_CANCELLED : SYNOD_OK;
}

void
cancel_part(struct cancel_link *link)
{
	struct cancel *cancel = link->cancel;

	if (cancel == NULL || is_of_parent(cancel))
		return;
	link->cancel = NULL;
	pthread_mutex_lock(&cancel->lock);
	LIST_REMOVE(link, entry);
	unrefer(cancel);
}

bool
cancel_is_called(const struct cancel_link *link)
{
	return cancel_was_called(link->cancel);
}

/* ---- of a thread ---- */

struct cancel *
cancel_of_thread(void)
{
	return own.generation == process_generation() ? own.cancel : NULL;
}

struct cancel *
cancel_use(struct cancel *cancel)
{
	struct cancel *before = cancel_of_thread();

	own.cancel = cancel;
	own.generation = process_generation();
	return before;
}
