/* The table of path watches: hashed by path, by connection, and by both. */
#include "server/watch/path_table.h"

#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"

/* Dropped watches that are freed in one step: a connection may have a million. */
#define FREE_SLICE 10000

struct path_watches *
path_watches_new(struct flusher *flusher, struct buffer *ended)
{
	struct path_watches *watches = check_calloc(1, sizeof *watches);

	watches->flusher = flusher;
	watches->ended = ended;
	return watches;
}

struct path_watch_counts
path_watches_counts(const struct path_watches *watches)
{
	struct path_watch_counts counts = {.paths = watches->paths.count,
	                                   .watches = watches->count};

	for (const struct path_watcher *watcher = LIST_FIRST(&watches->connected); watcher != NULL;
	     watcher = LIST_NEXT(watcher, link))
		counts.connections += watcher->count > 0;
	return counts;
}

/* ---- paths ---- */

struct watched_path *
path_table_path(const struct path_watches *watches, struct slice path)
{
	HASH_MAP_EACH_MATCH (entry, &watches->paths, hash_bytes(path)) {
		struct watched_path *found = HASH_ITEM(entry, struct watched_path, by_path);

		if (slice_equal(watched_path_slice(found), path))
			return found;
	}
	return NULL;
}

static struct watched_path *
add_path(struct path_watches *watches, struct slice path)
{
	struct watched_path *added = path_table_path(watches, path);

	if (added != NULL)
		return added;
	added = check_calloc(1, sizeof *added + path.size);
	added->size = (uint32_t)path.size;
	memcpy(added->bytes, path.bytes, path.size);
	hash_map_insert(&watches->paths, &added->by_path, hash_bytes(path));
	return added;
}

static void
free_path_if_unused(struct path_watches *watches, struct watched_path *path)
{
	for (enum watch_mode mode = 0; mode < MODE_COUNT; mode++)
		if (!LIST_EMPTY(&path->watches[mode]))
			return;
	hash_map_remove(&watches->paths, &path->by_path);
	free(path);
}

/* ---- watches ---- */

static enum watch_mode
mode_of(uint8_t kind)
{
	switch (kind) {
	case PATH_WATCH_CHILDREN: return MODE_CHILDREN;
	case PATH_WATCH_PERSISTENT: return MODE_PERSISTENT;
	case PATH_WATCH_RECURSIVE: return MODE_RECURSIVE;
	default: return MODE_DATA;
	}
}

static uint64_t
hash_of_watch(const struct path_watcher *watcher, struct slice path, enum watch_mode mode)
{
	return hash_bytes(path) ^ hash_integer(watcher->id * MODE_COUNT + mode);
}

struct path_watch *
path_table_find(const struct path_watches *watches, const struct path_watcher *watcher,
                struct slice path, uint8_t kind)
{
	enum watch_mode mode = mode_of(kind);

	HASH_MAP_EACH_MATCH (entry, &watches->watches, hash_of_watch(watcher, path, mode)) {
		struct path_watch *watch = HASH_ITEM(entry, struct path_watch, by_key);

		if (watch->watcher == watcher && watch->mode == mode &&
		    slice_equal(watched_path_slice(watch->path), path))
			return watch;
	}
	return NULL;
}

bool
path_table_set(struct path_watches *watches, struct path_watcher *watcher, struct slice path,
               uint8_t kind)
{
	struct path_watch *watch = path_table_find(watches, watcher, path, kind);
	enum watch_mode mode = mode_of(kind);

	if (watch != NULL) {
		watch->kinds |= (uint8_t)PATH_WATCH_BIT(kind);
		return false;
	}
	watch = check_calloc(1, sizeof *watch);
	watch->watcher = watcher;
	watch->path = add_path(watches, path);
	watch->mode = (uint8_t)mode;
	watch->kinds = (uint8_t)PATH_WATCH_BIT(kind);
	LIST_INSERT_HEAD(&watch->path->watches[mode], watch, of_path);
	watches->recursive_count += mode == MODE_RECURSIVE;
	LIST_INSERT_HEAD(&watcher->watches, watch, of_watcher);
	hash_map_insert(&watches->watches, &watch->by_key, hash_of_watch(watcher, path, mode));
	watcher->count++;
	watches->count++;
	watcher->bytes += PATH_WATCH_OVERHEAD_BYTES + path.size;
	watches->bytes += PATH_WATCH_OVERHEAD_BYTES + path.size;
	return true;
}

static void
free_watch(struct path_watches *watches, struct path_watch *watch)
{
	watch->watcher->bytes -= PATH_WATCH_OVERHEAD_BYTES + watch->path->size;
	watches->bytes -= PATH_WATCH_OVERHEAD_BYTES + watch->path->size;
	hash_map_remove(&watches->watches, &watch->by_key);
	LIST_REMOVE(watch, of_watcher);
	LIST_REMOVE(watch, of_path);
	watches->recursive_count -= watch->mode == MODE_RECURSIVE;
	free_path_if_unused(watches, watch->path);
	free(watch);
}

void
path_table_remove(struct path_watches *watches, struct path_watch *watch)
{
	pack_u64(watches->ended, watch->watcher->id);
	CHECK(!watches->ended->failed);
	watch->watcher->count--;
	watches->count--;
	free_watch(watches, watch);
}

/* ---- watchers ---- */

struct path_watcher *
path_table_watcher(const struct path_watches *watches, uint64_t connection)
{
	return HASH_ITEM(hash_map_find(&watches->watchers, hash_integer(connection)),
	                 struct path_watcher, by_connection);
}

struct path_watcher *
path_table_add_watcher(struct path_watches *watches, const struct pending *pending)
{
	struct path_watcher *watcher = path_table_watcher(watches, pending->connection->id);
	struct slice user = pending_user(pending);

	if (watcher == NULL) {
		watcher = check_calloc(1, sizeof *watcher);
		watcher->connection = connection_retain(pending->connection);
		watcher->id = pending->connection->id;
		watcher->identities = identities_retain(pending->client->identities);
		hash_map_insert(&watches->watchers, &watcher->by_connection,
		                hash_integer(watcher->id));
		LIST_INSERT_HEAD(&watches->connected, watcher, link);
	}
	memcpy(watcher->user, user.bytes, user.size);
	watcher->user[user.size] = '\0';
	admission_release(watcher->admission);
	watcher->admission = admission_retain(pending->client->admission);
	return watcher;
}

static void
drop_watcher(struct path_watches *watches, struct path_watcher *watcher)
{
	CHECK(!watcher->has_output);
	hash_map_remove(&watches->watchers, &watcher->by_connection);
	LIST_REMOVE(watcher, link);
	LIST_INSERT_HEAD(&watches->dropped, watcher, link);
	watches->count -= watcher->count;
	watcher->is_closed = true;
	admission_release(watcher->admission);
	identities_release(watcher->identities);
	connection_release(watcher->connection);
	watcher->identities = NULL;
	watcher->admission = NULL;
	watcher->connection = NULL;
}

/* Free up to LIMIT watches of WATCHER.  Returns how many were freed. */
static size_t
free_watches_of(struct path_watches *watches, struct path_watcher *watcher, size_t limit)
{
	struct path_watch *watch = LIST_FIRST(&watcher->watches);
	size_t freed = 0;

	for (; watch != NULL && freed < limit; freed++) {
		struct path_watch *next = LIST_NEXT(watch, of_watcher);

		free_watch(watches, watch);
		watch = next;
	}
	return freed;
}

static void
free_dropped(struct path_watches *watches, size_t limit)
{
	struct path_watcher *watcher = LIST_FIRST(&watches->dropped);

	while (watcher != NULL) {
		struct path_watcher *next = LIST_NEXT(watcher, link);

		limit -= free_watches_of(watches, watcher, limit);
		if (!LIST_EMPTY(&watcher->watches))
			return;
		LIST_REMOVE(watcher, link);
		free(watcher);
		watcher = next;
	}
}

void
path_watches_forget(struct path_watches *watches, uint64_t connection)
{
	struct path_watcher *watcher = path_table_watcher(watches, connection);

	if (watcher == NULL)
		return;
	drop_watcher(watches, watcher);
	free_dropped(watches, FREE_SLICE);
}

void
path_watches_tick(struct path_watches *watches)
{
	free_dropped(watches, FREE_SLICE);
}

void
path_watches_drop_all(struct path_watches *watches)
{
	while (!LIST_EMPTY(&watches->connected))
		drop_watcher(watches, LIST_FIRST(&watches->connected));
	free_dropped(watches, SIZE_MAX);
	path_suspects_forget_all(watches);
}

void
path_watches_free(struct path_watches *watches)
{
	if (watches == NULL)
		return;
	path_watches_drop_all(watches);
	CHECK(watches->bytes == 0);
	hash_map_fini(&watches->paths);
	hash_map_fini(&watches->watches);
	hash_map_fini(&watches->watchers);
	buffer_fini(&watches->frame);
	free(watches);
}
