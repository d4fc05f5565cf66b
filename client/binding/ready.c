/* A client's ready list: the subscribed objects that have events, for one thread or event loop. */
#include <limits.h>
#include <sys/eventfd.h>

#include "client/binding/internal.h"

void
binding_ready_add(struct binding_object *object)
{
	struct binding_client *client = object->client;
	bool was_empty = STAILQ_EMPTY(&client->ready);

	if (!object->queue.is_subscribed || object->queue.is_ready || !client->object.is_in_table)
		return;
	object->queue.is_ready = true;
	binding_ref(object);
	STAILQ_INSERT_TAIL(&client->ready, object, queue.ready_link);
	if (was_empty && client->descriptor.fd >= 0)
		eventfd_write(client->descriptor.fd, 1);
	if (was_empty && client->ready_waiter_count > 0)
		binding_futex_wake(&client->ready_changes, INT_MAX);
}

/* Remove the first object and return its id, or 0.  The mutex is held, and released in between. */
static uint64_t
take_first(struct binding_client *client)
{
	struct binding_object *object = STAILQ_FIRST(&client->ready);
	eventfd_t count;
	uint64_t id;

	if (object == NULL)
		return 0;
	id = object->id;
	STAILQ_REMOVE_HEAD(&client->ready, queue.ready_link);
	object->queue.is_ready = false;
	if (STAILQ_EMPTY(&client->ready) && client->descriptor.fd >= 0)
		eventfd_read(client->descriptor.fd, &count);
	binding_mutex_unlock();
	binding_unref(object);
	binding_mutex_lock();
	return id;
}

void
binding_ready_fini(struct binding_client *client)
{
	binding_mutex_lock();
	while (take_first(client) != 0)
		continue;
	binding_futex_wake(&client->ready_changes, INT_MAX);
	binding_mutex_unlock();
	descriptor_close(&client->descriptor);
}

static int
subscribe(uint64_t id, bool only_final)
{
	struct binding_object *object;
	int error;

	binding_mutex_lock();
	error = binding_find(id, &object);
	if (error == SYNOD_OK) {
		struct binding_queue *queue = &object->queue;
		bool has_events =
			!TAILQ_EMPTY(&queue->events) || (queue->wants_refill && !object->is_ended);

		queue->is_subscribed = true;
		if (queue->is_finished || queue->is_woken || (has_events && !only_final))
			binding_ready_add(object);
		queue->is_woken = false;
	}
	binding_mutex_unlock();
	return error;
}

int
synod_binding_subscribe(uint64_t id)
{
	return subscribe(id, false);
}

int
synod_binding_subscribe_outcome(uint64_t id)
{
	return subscribe(id, true);
}

/* The mutex is held. */
static int
find_client(uint64_t id, struct binding_client **client)
{
	struct binding_object *object;
	int error = binding_find(id, &object);

	if (error != SYNOD_OK)
		return error;
	*client = object->client;
	return object->parent == NULL ? SYNOD_OK : SYNOD_BAD_ARGUMENT;
}

int
synod_binding_ready(uint64_t id, unsigned timeout_ms, uint64_t *ids, unsigned capacity)
{
	struct binding_client *client;
	unsigned count = 0;
	int error;

	binding_mutex_lock();
	error = find_client(id, &client);
	if (error != SYNOD_OK) {
		binding_mutex_unlock();
		return -error;
	}
	binding_ref(&client->object);
	if (timeout_ms > 0 && STAILQ_EMPTY(&client->ready)) {
		client->ready_waiter_count++;
		binding_futex_wait(&client->ready_changes, timeout_ms);
		client->ready_waiter_count--;
	}
	while (count < capacity && (ids[count] = take_first(client)) != 0)
		count++;
	binding_mutex_unlock();
	binding_unref(&client->object);
	return (int)count;
}

int
synod_binding_descriptor(uint64_t id)
{
	struct binding_client *client;
	int error, fd = -1;

	binding_mutex_lock();
	error = find_client(id, &client);
	if (error == SYNOD_OK && client->descriptor.fd < 0) {
		fd = eventfd(!STAILQ_EMPTY(&client->ready), EFD_CLOEXEC | EFD_NONBLOCK);
		if (fd >= 0) {
			descriptor_set(&client->descriptor, fd);
			descriptor_lend(&client->descriptor);
		}
	} else if (error == SYNOD_OK) {
		fd = client->descriptor.fd;
	}
	binding_mutex_unlock();
	if (error != SYNOD_OK)
		return -error;
	return fd >= 0 ? fd : -SYNOD_NO_MEMORY;
}
