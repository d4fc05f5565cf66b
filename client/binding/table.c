/*
 * The table of objects, and their life cycle.
 *
 * References: the table has one, an object that is not closed has one on itself, and a child has
 * one on its parent.  Pins: a child that is not closed has one on its parent.
 */
#include <stdlib.h>
#include <string.h>

#include "client/binding/internal.h"

#define ID_BLOCK_BITS 48

static struct hash_map table;

unsigned
synod_binding_version(void)
{
	return BINDING_VERSION;
}

uint64_t
synod_binding_reserve(void)
{
	static atomic_uint blocks;

	return (uint64_t)(atomic_fetch_add(&blocks, 1) + 1) << ID_BLOCK_BITS;
}

/* ---- references ---- */

void
binding_ref(struct binding_object *object)
{
	atomic_fetch_add(&object->references, 1);
}

void
binding_unref(struct binding_object *object)
{
	while (object != NULL && atomic_fetch_sub(&object->references, 1) == 1) {
		struct binding_object *parent = object->parent;

		if (object->class->fini != NULL)
			object->class->fini(object);
		binding_queue_fini(&object->queue);
		free(object);
		object = parent;
	}
}

/* ---- finding and creating ---- */

int
binding_find(uint64_t id, struct binding_object **object)
{
	*object = HASH_ITEM(hash_map_find(&table, hash_integer(id)), struct binding_object, by_id);
	if (*object == NULL)
		return SYNOD_CLOSED;
	return (*object)->generation == process_generation() ? SYNOD_OK : SYNOD_FORKED;
}

/* The mutex is held. */
static int
pin(const struct binding_class *class, uint64_t id, struct binding_object **object)
{
	int error = binding_find(id, object);

	if (error != SYNOD_OK)
		return error;
	if (class != NULL && (*object)->class != class)
		return SYNOD_BAD_ARGUMENT;
	if ((*object)->is_ended)
		return SYNOD_CLOSED;
	(*object)->pins++;
	return SYNOD_OK;
}

/* The mutex is held. */
static int
attach(struct binding_object *object, uint64_t parent_id)
{
	const struct binding_class *class = object->class->parent;
	struct binding_object *parent;
	int error = pin(class != NULL ? class : &binding_client_class, parent_id, &parent);

	if (error != SYNOD_OK)
		return error;
	binding_ref(parent);
	object->parent = parent;
	object->client = parent->client;
	object->synod = parent->synod;
	LIST_INSERT_HEAD(&parent->children, object, sibling);
	return SYNOD_OK;
}

static int
insert(struct binding_object *object, uint64_t parent)
{
	uint64_t hash = hash_integer(object->id);
	int error = SYNOD_OK;

	binding_mutex_lock();
	if (hash_map_find(&table, hash) != NULL)
		error = SYNOD_BAD_ARGUMENT;
	else if (object->client == NULL)
		error = attach(object, parent);
	if (error == SYNOD_OK)
		hash_map_insert(&table, &object->by_id, hash);
	binding_mutex_unlock();
	return error;
}

/* RESULT points to a pointer to any structure that begins with the object. */
static int
hand_over(struct binding_object *object, int error, void *result)
{
	void *address = error == SYNOD_OK ? object : NULL;

	memcpy(result, &address, sizeof address);
	return error;
}

int
binding_new(const struct binding_class *class, uint64_t id, uint64_t parent, void *result)
{
	struct binding_object *object = calloc(1, class->size);
	int error;

	if (object == NULL)
		return hand_over(NULL, SYNOD_NO_MEMORY, result);
	object->class = class;
	object->id = id;
	object->generation = process_generation();
	object->pins = 1;
	object->is_in_table = true;
	atomic_init(&object->references, 2);
	TAILQ_INIT(&object->queue.events);
	if (class == &binding_client_class) {
		object->client = (struct binding_client *)object;
		object->client->descriptor = DESCRIPTOR_NONE;
		STAILQ_INIT(&object->client->ready);
	}
	error = insert(object, parent);
	if (error == SYNOD_OK)
		return hand_over(object, SYNOD_OK, result);
	free(object);
	return hand_over(NULL, error, result);
}

/* ---- pins and closing ---- */

int
binding_pin(const struct binding_class *class, uint64_t id, void *result)
{
	struct binding_object *object;
	int error;

	binding_mutex_lock();
	error = pin(class, id, &object);
	binding_mutex_unlock();
	return hand_over(object, error, result);
}

bool
binding_try_pin(struct binding_object *object)
{
	bool is_open;

	binding_mutex_lock();
	is_open = !object->is_ended;
	if (is_open)
		object->pins++;
	binding_mutex_unlock();
	return is_open;
}

static void
close_now(struct binding_object *object)
{
	if (object->class->close != NULL)
		object->class->close(object);
	if (object->parent != NULL)
		binding_unpin(object->parent);
	binding_unref(object);
}

static void
close_object(struct binding_object *object)
{
	const struct binding_class *class = object->class;

	if (class->close != NULL && (class->close_blocks || synod_in_callback())) {
		object->closing = (struct binding_task){.run = close_now, .object = object};
		if (binding_pool_submit(BINDING_POOL_CLOSING, &object->closing) == SYNOD_OK)
			return;
		/* Without a thread, the caller has to wait.  A callback cannot. */
		if (synod_in_callback()) {
			binding_pool_defer(&object->closing);
			return;
		}
	}
	close_now(object);
}

void
binding_unpin(struct binding_object *object)
{
	bool is_last;

	binding_mutex_lock();
	is_last = --object->pins == 0 && object->is_ended;
	binding_mutex_unlock();
	if (is_last)
		close_object(object);
}

/* ---- ending ---- */

/* The mutex is held.  Returns true if the caller now has the table's reference. */
static bool
remove_from_table(struct binding_object *object)
{
	if (!object->is_in_table)
		return false;
	object->is_in_table = false;
	hash_map_remove(&table, &object->by_id);
	if (table.count == 0)
		hash_map_fini(&table);
	return true;
}

/* The mutex is held.  Append OBJECT and its descendants to ENDED, pinned, children first. */
static void
mark_ended(struct binding_object *object, bool with_client, struct binding_objects *ended)
{
	object->is_ended = true;
	object->ends_with_client = with_client;
	object->pins++;
	while (!LIST_EMPTY(&object->children))
		mark_ended(LIST_FIRST(&object->children), with_client, ended);
	if (object->parent != NULL)
		LIST_REMOVE(object, sibling);
	if (object->parent != NULL && with_client) {
		binding_ref(object);
		SLIST_INSERT_HEAD(&object->client->kept, object, kept_link);
	}
	if (!object->class->has_outcome) {
		if (remove_from_table(object))
			atomic_fetch_sub(&object->references, 1); /* its own remains */
		binding_notify(object);
	}
	STAILQ_INSERT_TAIL(ended, object, ending_link);
}

void
binding_end(struct binding_object *object)
{
	struct binding_objects ended = STAILQ_HEAD_INITIALIZER(ended);

	binding_mutex_lock();
	if (!object->is_ended)
		mark_ended(object, object->parent == NULL, &ended);
	binding_mutex_unlock();
	while ((object = STAILQ_FIRST(&ended)) != NULL) {
		STAILQ_REMOVE_HEAD(&ended, ending_link);
		if (object->class->interrupt != NULL)
			object->class->interrupt(object);
		binding_unpin(object);
	}
}

bool
binding_ends_with_client(struct binding_object *object)
{
	bool ends_with_client;

	binding_mutex_lock();
	ends_with_client = object->ends_with_client;
	binding_mutex_unlock();
	return ends_with_client;
}

int
synod_binding_end(uint64_t id)
{
	struct binding_object *object;
	int error = binding_pin(NULL, id, &object);

	if (error != SYNOD_OK)
		return error;
	binding_end(object);
	binding_unpin(object);
	return SYNOD_OK;
}

void
synod_binding_release(uint64_t id)
{
	struct binding_object *object;
	bool is_found;

	binding_mutex_lock();
	is_found = binding_find(id, &object) == SYNOD_OK && remove_from_table(object);
	if (is_found && !object->queue.is_finished)
		binding_notify(object);
	binding_mutex_unlock();
	if (!is_found)
		return;
	if (object->parent == NULL)
		binding_ready_fini(object->client);
	binding_end(object);
	binding_unref(object);
}

int
synod_binding_cancel(uint64_t id)
{
	struct binding_object *object;
	int error = binding_pin(NULL, id, &object);

	if (error != SYNOD_OK)
		return error;
	if (object->class->interrupt != NULL)
		object->class->interrupt(object);
	binding_unpin(object);
	return SYNOD_OK;
}
