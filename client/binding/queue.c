/* The event queue of an object: posting, waiting and fetching. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "client/binding/internal.h"

struct binding_event {
	TAILQ_ENTRY(binding_event) link;
	uint32_t kind;
	int32_t message_size; /* -1: none */
	size_t size;
	uint8_t bytes[]; /* the message, then the payload */
};

/* What precedes the bytes of an event in the consumer's buffer. */
struct header {
	uint32_t kind;
	uint32_t error;
	uint32_t dropped;
	int32_t message_size;
};

/* Returns NULL if memory has run out, now or while PAYLOAD was encoded. */
static struct binding_event *
event_new(uint32_t kind, const char *message, struct buffer *payload)
{
	struct buffer none = BUFFER_EMPTY;
	size_t message_size = message != NULL ? strlen(message) : 0;
	struct binding_event *event = NULL;

	if (payload == NULL)
		payload = &none;
	if (!payload->failed)
		event = malloc(sizeof *event + message_size + payload->size);
	if (event != NULL) {
		event->kind = kind;
		event->message_size = message != NULL ? (int32_t)message_size : -1;
		event->size = message_size + payload->size;
		if (message_size > 0)
			memcpy(event->bytes, message, message_size);
		if (payload->size > 0)
			memcpy(event->bytes + message_size, payload->bytes, payload->size);
	}
	buffer_fini(payload);
	return event;
}

void
binding_queue_fini(struct binding_queue *queue)
{
	struct binding_event *event = TAILQ_FIRST(&queue->events);

	while (event != NULL) {
		struct binding_event *next = TAILQ_NEXT(event, link);

		free(event);
		event = next;
	}
	free(queue->final);
}

/* ---- with the mutex held ---- */

static bool
is_full(const struct binding_object *object)
{
	size_t limit = object->class->queue_bytes_max;

	return object->queue.size_bytes >= (limit != 0 ? limit : BINDING_QUEUE_BYTES_DEFAULT);
}

static void
unlink_event(struct binding_queue *queue, struct binding_event *event)
{
	TAILQ_REMOVE(&queue->events, event, link);
	queue->size_bytes -= sizeof *event + event->size;
}

static void
remove_latest(struct binding_queue *queue, uint32_t kind)
{
	struct binding_event *event = TAILQ_LAST(&queue->events, binding_events);

	while (event != NULL && event->kind != kind)
		event = TAILQ_PREV(event, binding_events, link);
	if (event != NULL)
		unlink_event(queue, event);
	free(event);
}

void
binding_notify(struct binding_object *object)
{
	binding_ready_add(object);
	if (object->queue.waiter_count > 0)
		binding_futex_wake(&object->queue.changes, INT_MAX);
}

/* Like binding_notify(), and unlock first, so that the woken thread does not block on the mutex. */
static void
notify_and_unlock(struct binding_object *object)
{
	bool has_waiters = object->queue.waiter_count > 0;

	binding_ready_add(object);
	binding_mutex_unlock();
	if (has_waiters)
		binding_futex_wake(&object->queue.changes, INT_MAX);
}

/* ---- producing ---- */

void
binding_count_dropped(struct binding_object *object)
{
	binding_mutex_lock();
	if (object->queue.dropped < UINT32_MAX)
		object->queue.dropped++;
	binding_mutex_unlock();
}

static int
post(struct binding_object *object, struct binding_event *event, bool replaces)
{
	struct binding_queue *queue = &object->queue;
	int error = event != NULL ? SYNOD_OK : SYNOD_NO_MEMORY;

	binding_mutex_lock();
	if (queue->is_finished || !object->is_in_table)
		error = SYNOD_CLOSED;
	else if (!replaces && is_full(object))
		error = SYNOD_LIMIT;
	if (error != SYNOD_OK) {
		binding_mutex_unlock();
		if (error != SYNOD_CLOSED)
			binding_count_dropped(object);
		free(event);
		return error;
	}
	if (replaces)
		remove_latest(queue, event->kind);
	TAILQ_INSERT_TAIL(&queue->events, event, link);
	queue->size_bytes += sizeof *event + event->size;
	notify_and_unlock(object);
	return SYNOD_OK;
}

int
binding_post(struct binding_object *object, uint32_t kind, struct buffer *payload)
{
	return post(object, event_new(kind, NULL, payload), false);
}

int
binding_post_latest(struct binding_object *object, uint32_t kind, struct buffer *payload)
{
	return post(object, event_new(kind, NULL, payload), true);
}

int
binding_post_state(struct binding_object *object, uint32_t kind, struct buffer *payload)
{
	return post(object, event_new(kind, NULL, payload), binding_is_full(object));
}

void
binding_finish(struct binding_object *object, int error, const char *message,
               struct buffer *payload)
{
	struct binding_queue *queue = &object->queue;
	bool is_empty = message == NULL && payload == NULL;
	struct binding_event *event = is_empty ? NULL : event_new(BINDING_FINAL, message, payload);

	if (event == NULL && !is_empty && error == SYNOD_OK)
		error = SYNOD_NO_MEMORY;
	binding_mutex_lock();
	if (queue->is_finished) {
		binding_mutex_unlock();
		free(event);
		return;
	}
	queue->is_finished = true;
	queue->final = event;
	queue->final_error = error;
	notify_and_unlock(object);
}

bool
binding_is_finished(struct binding_object *object)
{
	bool is_finished;

	binding_mutex_lock();
	is_finished = object->queue.is_finished;
	binding_mutex_unlock();
	return is_finished;
}

size_t
binding_queued_bytes(struct binding_object *object)
{
	size_t size_bytes;

	binding_mutex_lock();
	size_bytes = object->queue.size_bytes;
	binding_mutex_unlock();
	return size_bytes;
}

bool
binding_is_full(struct binding_object *object)
{
	bool result;

	binding_mutex_lock();
	result = is_full(object);
	binding_mutex_unlock();
	return result;
}

void
binding_request_refill(struct binding_object *object)
{
	binding_mutex_lock();
	object->queue.wants_refill = true;
	notify_and_unlock(object);
}

int64_t
binding_copy_out(struct buffer *payload, void *buffer, size_t capacity)
{
	int64_t size = payload->failed ? -SYNOD_NO_MEMORY : (int64_t)payload->size;

	if (size > 0 && payload->size <= capacity)
		memcpy(buffer, payload->bytes, payload->size);
	buffer_fini(payload);
	return size;
}

/* ---- consuming ---- */

/* The mutex is held, except during the class's refill(). */
static void
refill(struct binding_object *object)
{
	struct binding_queue *queue = &object->queue;

	if (!queue->wants_refill || queue->is_refilling || queue->is_finished || object->is_ended ||
	    !TAILQ_EMPTY(&queue->events))
		return;
	queue->wants_refill = false;
	queue->is_refilling = true;
	object->pins++;
	binding_mutex_unlock();
	object->class->refill(object);
	binding_unpin(object);
	binding_mutex_lock();
	queue->is_refilling = false;
	if (queue->wants_refill)
		binding_notify(object);
}

static bool
has_event(const struct binding_object *object, bool only_final)
{
	return object->queue.is_finished || (!only_final && !TAILQ_EMPTY(&object->queue.events));
}

/* Wait at most once.  The mutex is held, except during the wait. */
static void
await_event(struct binding_object *object, bool only_final, unsigned timeout_ms)
{
	struct binding_queue *queue = &object->queue;

	if (!only_final)
		refill(object);
	if (timeout_ms == 0 || has_event(object, only_final) || !object->is_in_table)
		return;
	if (!queue->is_woken &&
	    (only_final || !queue->wants_refill || queue->is_refilling || object->is_ended)) {
		queue->waiter_count++;
		binding_futex_wait(&queue->changes, timeout_ms);
		queue->waiter_count--;
	}
	queue->is_woken = false;
	if (!only_final)
		refill(object);
}

/* Copy the first event, or the final one.  The mutex is held, and released before the copy. */
static int64_t
take_and_unlock(struct binding_queue *queue, bool only_final, uint8_t *buffer, size_t capacity)
{
	struct binding_event *queued = only_final ? NULL : TAILQ_FIRST(&queue->events);
	const struct binding_event *event = queued != NULL ? queued : queue->final;
	const struct header header = {
		.kind = queued != NULL ? queued->kind : BINDING_FINAL,
		.error = queued != NULL ? SYNOD_OK : (uint32_t)queue->final_error,
		.dropped = only_final ? 0 : queue->dropped,
		.message_size = event != NULL ? event->message_size : -1,
	};
	size_t size = sizeof header + (event != NULL ? event->size : 0);

	if (size <= capacity) {
		queue->dropped -= header.dropped;
		if (queued != NULL)
			unlink_event(queue, queued);
	}
	binding_mutex_unlock();
	if (size > capacity)
		return (int64_t)size;
	memcpy(buffer, &header, sizeof header);
	if (event != NULL)
		memcpy(buffer + sizeof header, event->bytes, event->size);
	free(queued);
	return (int64_t)size;
}

static int64_t
fetch(uint64_t id, bool only_final, unsigned timeout_ms, void *buffer, size_t capacity)
{
	struct binding_object *object;
	int64_t size;
	int error;

	binding_mutex_lock();
	error = binding_find(id, &object);
	if (error != SYNOD_OK) {
		binding_mutex_unlock();
		return -error;
	}
	binding_ref(object);
	await_event(object, only_final, timeout_ms);
	if (object->is_in_table && has_event(object, only_final)) {
		size = take_and_unlock(&object->queue, only_final, buffer, capacity);
	} else {
		size = object->is_in_table ? 0 : -SYNOD_CLOSED;
		binding_mutex_unlock();
	}
	binding_unref(object);
	return size;
}

int64_t
synod_binding_next(uint64_t id, unsigned timeout_ms, void *buffer, size_t capacity)
{
	return fetch(id, false, timeout_ms, buffer, capacity);
}

int64_t
synod_binding_outcome(uint64_t id, unsigned timeout_ms, void *buffer, size_t capacity)
{
	int64_t size = fetch(id, true, timeout_ms, buffer, capacity);

	if (size == 0 && timeout_ms > 0) /* a closing client may depend on a deferred task */
		binding_pool_run_deferred();
	return size;
}

void
synod_binding_wake(uint64_t id)
{
	struct binding_object *object;

	binding_mutex_lock();
	if (binding_find(id, &object) == SYNOD_OK) {
		object->queue.is_woken = true;
		binding_notify(object);
	}
	binding_mutex_unlock();
}
