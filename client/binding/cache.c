/* Tree caches and their snapshots. */
#include "client/binding/cache.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "client/binding/call.h"
#include "client/binding/encode.h"
#include "client/recipes/cache_difference.h"
#include "shared/protocol/path.h"

struct bound_cache {
	struct binding_object object;
	struct synod_cache *cache;
	unsigned events;
	pthread_mutex_t mutex;        /* guards the rest, and orders the updates */
	struct cache_tree posted;     /* the state after the last update in the queue */
	struct synod_snapshot latest; /* the state after the last update of the cache */
	bool is_behind;               /* the two differ */
	bool is_initial;              /* of the next update to be posted */
};

struct bound_snapshot {
	struct binding_object object;
	struct synod_snapshot *snapshot;
};

/* ---- encoding ---- */

static void
put_cached(struct buffer *out, const struct synod_cache_node *node)
{
	const uint64_t numbers[] = {node->created, node->modified, node->version, node->owner};
	size_t path_size = strlen(node->path);

	buffer_append(out, numbers, sizeof numbers);
	binding_put_u32(out, (uint32_t)path_size);
	binding_put_u32(out, node->data != NULL ? (uint32_t)node->size : UINT32_MAX);
	buffer_append(out, node->path, path_size);
	if (node->data != NULL)
		buffer_append(out, node->data, node->size);
}

static void
put_status(struct buffer *out, const struct synod_cache_status *status)
{
	const uint64_t numbers[] = {status->stale_ms, status->revision, status->nodes,
	                            status->bytes};

	binding_put_bool(out, status->is_loaded);
	binding_put_bool(out, status->is_stale);
	buffer_append(out, numbers, sizeof numbers);
	binding_put_u32(out, (uint32_t)status->error);
	binding_put_text(out, status->message);
}

/* ---- events ---- */

/* The mutex is held.  Post CHANGES, which lead from `posted` to `latest`. */
static void
post_update(struct bound_cache *bound, const struct synod_cache_change *changes, size_t count)
{
	struct buffer payload = BUFFER_EMPTY;

	binding_put_u64(&payload, bound->latest.revision);
	binding_put_bool(&payload, bound->is_initial);
	binding_put_u32(&payload, (uint32_t)count);
	for (size_t i = 0; i < count; i++) {
		binding_put_u32(&payload, changes[i].kind);
		if (changes[i].before != NULL)
			put_cached(&payload, changes[i].before);
		if (changes[i].after != NULL)
			put_cached(&payload, changes[i].after);
	}
	bound->is_behind = binding_post(&bound->object, BINDING_CACHE_UPDATE, &payload) != SYNOD_OK;
	if (bound->is_behind)
		return;
	bound->is_initial = false;
	cache_tree_clear(&bound->posted);
	bound->posted = cache_tree_copy(&bound->latest.tree);
}

static void
on_change(void *context, struct synod_cache *cache, const struct synod_cache_update *update)
{
	struct bound_cache *bound = context;

	(void)cache;
	pthread_mutex_lock(&bound->mutex);
	cache_tree_clear(&bound->latest.tree);
	bound->latest.tree = cache_tree_copy(&update->snapshot->tree);
	bound->latest.revision = update->revision;
	bound->is_initial |= update->is_initial;
	bound->is_behind |= binding_is_full(&bound->object);
	if (!bound->is_behind)
		post_update(bound, update->changes, update->change_count);
	if (bound->is_behind)
		binding_request_refill(&bound->object);
	pthread_mutex_unlock(&bound->mutex);
}

/* The consumer has emptied the queue: post what it has missed as one update. */
static void
refill(struct binding_object *object)
{
	struct bound_cache *bound = (struct bound_cache *)object;
	struct cache_difference difference = {0};

	pthread_mutex_lock(&bound->mutex);
	if (bound->is_behind &&
	    cache_difference_find(&difference, &bound->posted, &bound->latest.tree, NULL))
		post_update(bound, difference.changes, difference.count);
	if (bound->is_behind)
		binding_finish(object, SYNOD_NO_MEMORY, NULL, NULL);
	pthread_mutex_unlock(&bound->mutex);
	free(difference.changes);
}

static void
drop_trees(struct bound_cache *bound)
{
	cache_tree_clear(&bound->posted);
	cache_tree_clear(&bound->latest.tree);
	bound->is_behind = false;
}

static void
on_status(void *context, struct synod_cache *cache, const struct synod_cache_status *status)
{
	struct bound_cache *bound = context;
	struct buffer payload = BUFFER_EMPTY;

	(void)cache;
	pthread_mutex_lock(&bound->mutex);
	if (!status->is_loaded)
		drop_trees(bound);
	if ((bound->events & 1u << BINDING_CACHE_STATUS) != 0) {
		put_status(&payload, status);
		binding_post_state(&bound->object, BINDING_CACHE_STATUS, &payload);
	}
	pthread_mutex_unlock(&bound->mutex);
}

/* ---- caches ---- */

static void
close_cache(struct binding_object *object)
{
	synod_cache_close(((struct bound_cache *)object)->cache);
}

static void
fini_cache(struct binding_object *object)
{
	struct bound_cache *bound = (struct bound_cache *)object;

	drop_trees(bound);
	pthread_mutex_destroy(&bound->mutex);
}

static const struct binding_class cache_class = {
	.size = sizeof(struct bound_cache),
	.close = close_cache,
	.fini = fini_cache,
	.refill = refill,
};

int
synod_binding_cache(uint64_t id, uint64_t client, const char *trace, const char *path,
                    uint64_t bytes_max, bool allow_stale, unsigned events)
{
	struct synod_cache_options options = {
		.on_status = on_status, .bytes_max = bytes_max, .allow_stale = allow_stale};
	struct bound_cache *bound;
	int error = binding_new(&cache_class, id, client, &bound);

	(void)trace;
	if (error != SYNOD_OK)
		return error;
	pthread_mutex_init(&bound->mutex, NULL);
	bound->events = events;
	options.context = bound;
	if ((events & 1u << BINDING_CACHE_UPDATE) != 0)
		options.on_change = on_change;
	error = synod_cache_open(bound->object.synod, path, &options, &bound->cache);
	binding_unpin(&bound->object);
	return error;
}

int
synod_binding_cache_wait(uint64_t id, uint64_t client, const char *trace, uint64_t cache,
                         uint64_t revision, unsigned timeout_ms)
{
	struct synod_call how = {.timeout_ms = timeout_ms};
	struct binding_call *call;
	struct bound_cache *bound;
	int error = binding_pin(&cache_class, cache, &bound);

	if (error != SYNOD_OK)
		return error;
	error = binding_call_begin(id, client, trace, &how, &call);
	if (error == SYNOD_OK)
		error = binding_call_end(call, synod_cache_wait(bound->cache, revision, &how));
	binding_unpin(&bound->object);
	return error;
}

int64_t
synod_binding_cache_status(uint64_t id, void *buffer, size_t capacity)
{
	struct buffer payload = BUFFER_EMPTY;
	struct synod_cache_status status;
	struct bound_cache *bound;
	int error = binding_pin(&cache_class, id, &bound);

	if (error != SYNOD_OK)
		return -error;
	synod_cache_status(bound->cache, &status);
	binding_unpin(&bound->object);
	put_status(&payload, &status);
	return binding_copy_out(&payload, buffer, capacity);
}

/* ---- snapshots ---- */

static void
fini_snapshot(struct binding_object *object)
{
	synod_snapshot_free(((struct bound_snapshot *)object)->snapshot);
}

static const struct binding_class snapshot_class = {
	.size = sizeof(struct bound_snapshot),
	.fini = fini_snapshot,
};

static int
take_snapshot(uint64_t cache, struct synod_snapshot **snapshot)
{
	struct bound_cache *bound;
	int error = binding_pin(&cache_class, cache, &bound);

	if (error != SYNOD_OK)
		return error;
	error = synod_cache_snapshot(bound->cache, snapshot);
	binding_unpin(&bound->object);
	return error;
}

int
synod_binding_cache_snapshot(uint64_t id, uint64_t client, const char *trace, uint64_t cache)
{
	struct bound_snapshot *bound;
	int error = binding_new(&snapshot_class, id, client, &bound);

	(void)trace;
	if (error != SYNOD_OK)
		return error;
	error = take_snapshot(cache, &bound->snapshot);
	binding_unpin(&bound->object);
	return error;
}

static void
put_found(struct buffer *out, const struct synod_snapshot *snapshot, unsigned query,
          const char *path)
{
	const struct synod_cache_node *node = synod_snapshot_get(snapshot, path);
	const struct synod_cache_node start = {.path = path};

	binding_put_u64(out, snapshot->revision);
	binding_put_u64(out, snapshot->tree.count);
	if (node != NULL)
		put_cached(out, node);
	if (query == BINDING_CACHE_CHILDREN) {
		for (node = NULL; (node = synod_snapshot_next_child(snapshot, path, node)) != NULL;)
			put_cached(out, node);
	} else if (query == BINDING_CACHE_SUBTREE) {
		for (node = &start; (node = synod_snapshot_next(snapshot, node)) != NULL &&
		                    path_is_within(slice_of(node->path), slice_of(path));)
			put_cached(out, node);
	}
}

int64_t
synod_binding_cache_read(uint64_t id, unsigned query, const char *path, void *buffer,
                         size_t capacity)
{
	struct buffer payload = BUFFER_EMPTY;
	struct synod_snapshot *snapshot = NULL;
	struct bound_snapshot *bound;
	int error = path_check(slice_of(path), NULL);

	if (error == SYNOD_OK)
		error = binding_pin(&snapshot_class, id, &bound);
	if (error == SYNOD_OK) {
		put_found(&payload, bound->snapshot, query, path);
		binding_unpin(&bound->object);
	} else if (error == SYNOD_BAD_ARGUMENT) { /* it is of another class */
		error = take_snapshot(id, &snapshot);
		if (error == SYNOD_OK)
			put_found(&payload, snapshot, query, path);
		synod_snapshot_free(snapshot);
	}
	return error == SYNOD_OK ? binding_copy_out(&payload, buffer, capacity) : -error;
}
