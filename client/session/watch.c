/* One watch: its memory, and the queue of what is to be told. */
#include "client/session/watch.h"

#include <stdlib.h>
#include <string.h>

#include "client/internal/watch_listener.h"
#include "client/session/session.h"

struct synod_watch *
watch_new(struct session *session, const char *path, uint8_t scope,
          const struct synod_watch_options *options)
{
	struct synod_watch *watch = calloc(1, sizeof *watch);
	pthread_condattr_t monotonic;

	if (watch == NULL)
		return NULL;
	watch->path = strdup(path);
	/* Room for the longest request, so that none fails for want of memory. */
	if (watch->path == NULL || buffer_reserve(&watch->call.body, strlen(path) + 64) == NULL) {
		free(watch->path);
		free(watch);
		return NULL;
	}
	pthread_mutex_init(&watch->lock, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&watch->changed, &monotonic);
	pthread_condattr_destroy(&monotonic);
	STAILQ_INIT(&watch->queue);
	atomic_init(&watch->references, 1);
	watch->session = session;
	watch->open_item.kind = SESSION_ITEM_WATCH_OPEN;
	watch->close_item.kind = SESSION_ITEM_WATCH_CLOSE;
	watch->resume_item.kind = SESSION_ITEM_WATCH_RESUME;
	watch->scope = scope;
	watch->initial = options->initial;
	watch->with_data = options->with_data;
	watch->marks = options->marks;
	watch->from = options->from;
	watch->on_event = options->on_event;
	watch->context = options->context;
	watch->call.op = OP_WATCH;
	watch->allows_stale = options->allow_stale != 0;
	watch->call.deadline_us = UINT64_MAX;
	return watch;
}

void
watch_release(struct synod_watch *watch)
{
	struct delivery *delivery;

	if (atomic_fetch_sub(&watch->references, 1) > 1)
		return;
	while ((delivery = STAILQ_FIRST(&watch->queue)) != NULL) {
		STAILQ_REMOVE_HEAD(&watch->queue, link);
		atomic_fetch_sub(&watch->session->watches.queued, 1);
		delivery_free(delivery);
	}
	delivery_free(watch->current);
	free(watch->held);
	buffer_fini(&watch->call.body);
	pthread_cond_destroy(&watch->changed);
	pthread_mutex_destroy(&watch->lock);
	free(watch->path);
	free(watch);
}

bool
watch_shut(struct synod_watch *watch)
{
	bool was_open;

	pthread_mutex_lock(&watch->lock);
	was_open = !atomic_exchange(&watch->is_closed, true);
	pthread_cond_broadcast(&watch->changed);
	pthread_mutex_unlock(&watch->lock);
	return was_open;
}

/* ---- the queue ---- */

void
watch_set_listener(struct synod_watch *watch, void (*on_queued)(void *context), void *context)
{
	pthread_mutex_lock(&watch->lock);
	watch->on_queued = on_queued;
	watch->listener = context;
	pthread_mutex_unlock(&watch->lock);
}

bool
watch_enqueue(struct synod_watch *watch, struct delivery **delivery, bool may_pause)
{
	bool is_full;

	pthread_mutex_lock(&watch->lock);
	STAILQ_INSERT_TAIL(&watch->queue, *delivery, link);
	atomic_fetch_add(&watch->session->watches.queued, 1);
	watch->queue_size += (*delivery)->size + DELIVERY_OVERHEAD;
	is_full = may_pause && watch->queue_size > WATCH_QUEUE_SIZE_MAX;
	watch->is_queue_paused = is_full;
	pthread_cond_broadcast(&watch->changed);
	if (watch->on_queued != NULL)
		watch->on_queued(watch->listener);
	pthread_mutex_unlock(&watch->lock);
	*delivery = NULL;
	return is_full;
}
