/* The indexes of queues: loading them, following changes, and finding the first free item. */
#include "server/namespace/recipes/queue_index.h"

#include <stdlib.h>
#include <string.h>

#include "server/namespace/access/access.h"
#include "server/namespace/deferred/sorted_set.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

#define QUEUES_MAX 4096

/* Rows that are loaded at a time, and new items beyond which an index stops growing. */
#define PAGE_ROWS  64

#define PLACE_SIZE 8

struct item {
	bool has[ITEM_NODES];
	uint64_t places[ITEM_NODES]; /* revisions; 0: the front */
	size_t number_size;
	uint8_t key[]; /* its place, with the most significant byte first, and then its number */
};

struct queue {
	struct hash_entry by_path;
	struct buffer path;
	struct sorted_set items;    /* all, by number */
	struct sorted_set fresh;    /* never claimed, by number */
	struct sorted_set returned; /* claimed before, by place */
	size_t fresh_count, twin_count;
	struct buffer last; /* the index has the children up to this name */
	bool is_complete;   /* no item follows */
};

/* ---- items ---- */

static struct slice
number_of(const void *pointer)
{
	const struct item *item = pointer;

	return (struct slice){item->key + PLACE_SIZE, item->number_size};
}

static struct slice
key_of(const void *pointer)
{
	const struct item *item = pointer;

	return (struct slice){item->key, PLACE_SIZE + item->number_size};
}

/* Return the node that decides the place of ITEM, or ITEM_NODES if it has none. */
static enum item_node
leading_node(const struct item *item)
{
	if (item->has[ITEM_CLAIM])
		return ITEM_CLAIM;
	if (item->has[ITEM_DATA])
		return ITEM_DATA;
	if (item->has[ITEM_COUNT])
		return ITEM_COUNT;
	return item->has[ITEM_NEW] ? ITEM_NEW : ITEM_NODES;
}

static uint64_t
place_of(const struct item *item)
{
	return item->places[leading_node(item)];
}

static void
unlink_item(struct queue *queue, const struct item *item)
{
	enum item_node node = leading_node(item);

	queue->twin_count -= item->has[ITEM_DATA] && item->has[ITEM_NEW];
	queue->fresh_count -= node == ITEM_NEW;
	if (node != ITEM_CLAIM)
		sorted_set_remove(node == ITEM_NEW ? &queue->fresh : &queue->returned, item);
}

static void
link_item(struct queue *queue, struct item *item)
{
	enum item_node node = leading_node(item);

	queue->twin_count += item->has[ITEM_DATA] && item->has[ITEM_NEW];
	queue->fresh_count += node == ITEM_NEW;
	for (unsigned i = 0; i < PLACE_SIZE; i++)
		item->key[i] = (uint8_t)(place_of(item) >> (8 * (PLACE_SIZE - 1 - i)));
	if (node != ITEM_CLAIM)
		sorted_set_insert(node == ITEM_NEW ? &queue->fresh : &queue->returned, item);
}

/* Record NODE of the item with NUMBER.  STAT is NULL if it does not exist. */
static void
record_node(struct queue *queue, enum item_node node, struct slice number,
            const struct node_stat *stat)
{
	struct item *item = sorted_set_at(&queue->items, sorted_set_seek(&queue->items, number));

	if (item != NULL && slice_equal(number_of(item), number)) {
		unlink_item(queue, item);
	} else {
		item = check_calloc(1, sizeof *item + PLACE_SIZE + number.size);
		item->number_size = number.size;
		memcpy(item->key + PLACE_SIZE, number.bytes, number.size);
		sorted_set_insert(&queue->items, item);
	}
	item->has[node] = stat != NULL;
	if (stat != NULL && node == ITEM_NEW)
		item->places[node] = stat->created;
	else if (stat != NULL)
		item->places[node] = stat->sequence > 0 ? stat->children_modified : 0;
	if (leading_node(item) != ITEM_NODES) {
		link_item(queue, item);
		return;
	}
	sorted_set_remove(&queue->items, item);
	free(item);
}

/* ---- the table of queues ---- */

static void
set_text(struct buffer *buffer, struct slice text)
{
	buffer_clear(buffer);
	buffer_append(buffer, text.bytes, text.size);
	CHECK(!buffer->failed);
}

static struct queue *
find_queue(const struct hash_map *queues, struct slice path)
{
	HASH_MAP_EACH_MATCH (entry, queues, hash_bytes(path)) {
		struct queue *queue = HASH_ITEM(entry, struct queue, by_path);

		if (slice_equal(buffer_slice(&queue->path), path))
			return queue;
	}
	return NULL;
}

static struct queue *
add_queue(struct hash_map *queues, struct slice path)
{
	struct queue *queue = check_calloc(1, sizeof *queue);

	if (queues->count == QUEUES_MAX)
		queue_index_forget(queues, slice_of("/"));
	queue->items.key_of = number_of;
	queue->fresh.key_of = number_of;
	queue->returned.key_of = key_of;
	set_text(&queue->path, path);
	set_text(&queue->last, slice_of("item+"));
	hash_map_insert(queues, &queue->by_path, hash_bytes(path));
	return queue;
}

static void
queue_free(struct queue *queue)
{
	struct sorted_position at = {0};

	for (void *item; (item = sorted_set_at(&queue->items, at)) != NULL;
	     at = sorted_set_next(&queue->items, at))
		free(item);
	sorted_set_fini(&queue->items);
	sorted_set_fini(&queue->fresh);
	sorted_set_fini(&queue->returned);
	buffer_fini(&queue->path);
	buffer_fini(&queue->last);
	free(queue);
}

void
queue_index_forget(struct hash_map *queues, struct slice path)
{
	HASH_MAP_EACH (entry, queues) {
		struct queue *queue = HASH_ITEM(entry, struct queue, by_path);

		if (!path_is_within(buffer_slice(&queue->path), path))
			continue;
		hash_map_remove(queues, entry);
		queue_free(queue);
	}
	if (queues->count == 0)
		hash_map_fini(queues);
}

void
queue_index_on_change(struct hash_map *queues, const struct node *changed)
{
	struct slice name, number;
	enum item_node node;
	struct queue *queue;

	if (queues->count == 0)
		return;
	if (!changed->exists && (queue = find_queue(queues, node_path(changed))) != NULL) {
		hash_map_remove(queues, &queue->by_path);
		queue_free(queue);
	}
	name = path_name(node_path(changed));
	if (!item_parse_name(name, &node, &number))
		return;
	queue = find_queue(queues, path_parent(node_path(changed)));
	if (queue == NULL)
		return;
	if (slice_compare(name, buffer_slice(&queue->last)) > 0) {
		queue->is_complete &= queue->fresh_count < PAGE_ROWS;
		if (!queue->is_complete)
			return;
		set_text(&queue->last, name);
	}
	record_node(queue, node, number, changed->exists ? &changed->stat : NULL);
}

/* ---- loading ---- */

static void
load_row(struct queue *queue, sqlite3_stmt *row)
{
	struct slice name = column_text(row, 0), number, data;
	struct node_stat stat;
	enum item_node node;

	if (item_parse_name(name, &node, &number)) {
		node_of_row(row, 1, &stat, &data);
		record_node(queue, node, number, &stat);
	} else if (slice_compare(name, slice_of(item_prefix(ITEM_NEW))) > 0) {
		queue->is_complete = true;
		return;
	}
	set_text(&queue->last, name);
}

static int
load_page(struct namespace *namespace, struct queue *queue)
{
	struct slice path = buffer_slice(&queue->path);
	uint64_t horizon = cuts_horizon(namespace, path);
	enum statement which = horizon != 0 ? STATEMENT_CHILDREN_OF_ERA : STATEMENT_CHILDREN;
	sqlite3_stmt *statement;
	int error = nodes_write_back_children(namespace, path);

	if (error != SYNOD_OK)
		return error;
	statement = statement_of(namespace, which);
	set_text(&namespace->name, buffer_slice(&queue->last)); /* SQLite does not copy it */
	bind_text(statement, 1, path);
	bind_text(statement, 2, buffer_slice(&namespace->name));
	if (horizon != 0)
		bind_u64(statement, 3, horizon);
	statement_omit_values(statement, true);
	for (unsigned i = 0; i < PAGE_ROWS && !queue->is_complete; i++) {
		bool has_row;

		error = statement_step(namespace, which, &has_row);
		if (error != SYNOD_OK)
			return error;
		if (has_row)
			load_row(queue, statement);
		else
			queue->is_complete = true;
	}
	statement_reset(namespace, which);
	return SYNOD_OK;
}

/* ---- finding ---- */

/* The result is valid until the namespace is used again. */
static struct slice
stored_path(struct namespace *namespace, const struct queue *queue, const struct item *item)
{
	struct slice path = item_path(&namespace->name, buffer_slice(&queue->path),
	                              item->has[ITEM_DATA] ? ITEM_DATA : ITEM_NEW, number_of(item));

	CHECK(!namespace->name.failed);
	return path;
}

/* Only a rule on an item can hide it, and the meter has charged for the rules below the queue. */
static const struct item *
first_readable(struct namespace *namespace, const struct queue *queue, const struct sorted_set *set)
{
	struct sorted_position at = {0};
	const struct item *item;

	for (; (item = sorted_set_at(set, at)) != NULL; at = sorted_set_next(set, at)) {
		if (access_permits(namespace, ACCESS_READ, stored_path(namespace, queue, item)))
			break;
	}
	return item;
}

int
queue_index_find(struct namespace *namespace, struct slice path, struct queue_front *front)
{
	struct queue *queue = find_queue(&namespace->queues, path);
	const struct item *first, *returned;

	if (queue == NULL)
		queue = add_queue(&namespace->queues, path);
	for (;;) {
		int error;

		first = first_readable(namespace, queue, &queue->fresh);
		if (queue->is_complete || first != NULL)
			break;
		error = load_page(namespace, queue);
		if (error != SYNOD_OK)
			return error;
	}
	returned = first_readable(namespace, queue, &queue->returned);
	if (returned != NULL && (first == NULL || place_of(returned) <= place_of(first)))
		first = returned;
	front->has_item = first != NULL;
	front->has_twins = first == NULL && queue->twin_count > 0;
	if (first != NULL) {
		front->has_data = first->has[ITEM_DATA];
		front->has_count = first->has[ITEM_COUNT];
		set_text(&front->number, number_of(first));
	}
	return SYNOD_OK;
}

/* ---- counting ---- */

static void
count_in(struct namespace *namespace, const struct queue *queue, const struct sorted_set *set,
         const struct slice *user, size_t limit, struct queue_count *result)
{
	struct sorted_position at = {0};
	const struct item *item;

	for (; result->count < limit && (item = sorted_set_at(set, at)) != NULL;
	     at = sorted_set_next(set, at)) {
		if (user != NULL && !namespace_permits(namespace, *user, ACCESS_READ | ACCESS_WATCH,
		                                       stored_path(namespace, queue, item)))
			continue;
		if (result->count++ == 0)
			result->first = hash_bytes(key_of(item));
	}
}

int
queue_index_count(struct namespace *namespace, struct slice path, const struct slice *user,
                  size_t limit, struct queue_count *result)
{
	struct queue *queue = find_queue(&namespace->queues, path);

	if (queue == NULL)
		queue = add_queue(&namespace->queues, path);
	for (;;) {
		int error;

		*result = (struct queue_count){0};
		count_in(namespace, queue, &queue->returned, user, limit, result);
		count_in(namespace, queue, &queue->fresh, user, limit, result);
		if (queue->is_complete || result->count == limit)
			return SYNOD_OK;
		error = load_page(namespace, queue);
		if (error != SYNOD_OK)
			return error;
	}
}
