/* The table of watches: hashed by path, by number and by connection. */
#include "server/watch/table.h"

#include <stdlib.h>
#include <string.h>

#include "server/watch/waiters.h"
#include "shared/base/check.h"
#include "shared/protocol/path.h"

/* FNV-1a: the hashes of all ancestors fall out of one pass over a path. */
#define HASH_START  UINT64_C(0xcbf29ce484222325)
#define HASH_FACTOR UINT64_C(0x100000001b3)

static uint64_t
hash_key(const uint8_t *bytes, size_t size)
{
	uint64_t hash = HASH_START;

	for (size_t i = 0; i < size; i++)
		hash = (hash ^ bytes[i]) * HASH_FACTOR;
	return hash;
}

/* The map uses the low bits, which FNV-1a mixes poorly. */
static uint64_t
fold(uint64_t hash)
{
	return hash ^ hash >> 29;
}

static uint64_t
hash_number(uint64_t connection, uint64_t number)
{
	return hash_integer(hash_integer(connection) + number);
}

/* ---- paths ---- */

/* No path begins with a zero. */
struct session_key {
	uint8_t bytes[1 + sizeof(uint64_t)];
};

static struct session_key
key_of_session(uint64_t session)
{
	struct session_key key = {{0}};

	memcpy(key.bytes + 1, &session, sizeof session);
	return key;
}

static struct spot *
find_spot(const struct watch_table *table, uint64_t hash, const uint8_t *key, size_t size)
{
	HASH_MAP_EACH_MATCH (entry, &table->spots, fold(hash)) {
		struct spot *spot = HASH_ITEM(entry, struct spot, by_key);

		if (spot->key_size == size && memcmp(spot->key, key, size) == 0)
			return spot;
	}
	return NULL;
}

struct spot *
watch_table_spot(const struct watch_table *table, struct slice path)
{
	return find_spot(table, hash_key(path.bytes, path.size), path.bytes, path.size);
}

static struct spot *
add_spot(struct watch_table *table, struct slice key)
{
	uint64_t hash = hash_key(key.bytes, key.size);
	struct spot *spot = find_spot(table, hash, key.bytes, key.size);

	if (spot)
		return spot;
	spot = check_calloc(1, sizeof *spot + key.size);
	spot->key_size = (uint16_t)key.size;
	memcpy(spot->key, key.bytes, key.size);
	hash_map_insert(&table->spots, &spot->by_key, fold(hash));
	return spot;
}

static void
drop_spot_if_empty(struct watch_table *table, struct spot *spot)
{
	if (spot->watch_count > 0)
		return;
	hash_map_remove(&table->spots, &spot->by_key);
	free(spot);
}

/* ---- numbers ---- */

struct watch *
watch_table_find(const struct watch_table *table, uint64_t connection, uint64_t number)
{
	HASH_MAP_EACH_MATCH (entry, &table->watches, hash_number(connection, number)) {
		struct watch *watch = HASH_ITEM(entry, struct watch, by_number);

		if (watch->number == number && watch->subscriber->id == connection)
			return watch;
	}
	return NULL;
}

/* ---- connections ---- */

struct subscriber *
watch_table_subscriber(const struct watch_table *table, uint64_t connection)
{
	return HASH_ITEM(hash_map_find(&table->subscribers, hash_integer(connection)),
	                 struct subscriber, by_id);
}

struct subscriber *
watch_table_add_subscriber(struct watch_table *table, struct connection *connection)
{
	struct subscriber *subscriber = watch_table_subscriber(table, connection->id);

	if (subscriber)
		return subscriber;
	subscriber = check_calloc(1, sizeof *subscriber);
	subscriber->connection = connection_retain(connection);
	subscriber->id = connection->id;
	subscriber->held_end = &subscriber->held;
	hash_map_insert(&table->subscribers, &subscriber->by_id, hash_integer(subscriber->id));
	subscriber->next = table->first;
	subscriber->link = &table->first;
	if (subscriber->next)
		subscriber->next->link = &subscriber->next;
	table->first = subscriber;
	return subscriber;
}

void
table_remove_subscriber(struct watch_table *table, struct subscriber *subscriber)
{
	CHECK(!subscriber->watches);
	CHECK(!subscriber->held);
	hash_map_remove(&table->subscribers, &subscriber->by_id);
	*subscriber->link = subscriber->next;
	if (subscriber->next)
		subscriber->next->link = subscriber->link;
	early_clear(subscriber);
	admission_release(subscriber->admission);
	identities_release(subscriber->identities);
	connection_release(subscriber->connection);
	free(subscriber);
}

/* ---- watches ---- */

void
watch_table_fini(struct watch_table *table)
{
	CHECK(table->watches.count == 0);
	CHECK(table->spots.count == 0);
	CHECK(table->subscribers.count == 0);
	deadlines_fini(&table->queue_checks);
	hash_map_fini(&table->spots);
	hash_map_fini(&table->watches);
	hash_map_fini(&table->subscribers);
}

static void
link_to_spot(struct watch *watch)
{
	unsigned list = watch->scope == WATCH_OWNED ? 0 : watch->scope - 1u;
	struct watch **first = &watch->spot->watches[list];

	watch->next = *first;
	watch->link = first;
	if (watch->next)
		watch->next->link = &watch->next;
	*first = watch;
}

static void
unlink_from_spot(struct watch *watch)
{
	*watch->link = watch->next;
	if (watch->next)
		watch->next->link = watch->link;
}

static void
link_watch(struct watch_table *table, struct watch *watch)
{
	if (watch->scope == WATCH_QUEUE)
		waiters_join(table, watch);
	else
		link_to_spot(watch);
	watch->next_of = watch->subscriber->watches;
	watch->link_of = &watch->subscriber->watches;
	if (watch->next_of)
		watch->next_of->link_of = &watch->next_of;
	watch->subscriber->watches = watch;
	hash_map_insert(&table->watches, &watch->by_number,
	                hash_number(watch->subscriber->id, watch->number));
}

struct watch *
watch_table_add(struct watch_table *table, struct subscriber *subscriber,
                const struct watch_request *request, uint64_t session)
{
	struct session_key key = key_of_session(session);
	struct watch *watch = check_calloc(1, sizeof *watch);

	watch->subscriber = subscriber;
	watch->number = request->watch;
	watch->scope = request->scope;
	watch->with_data = (request->flags & WATCH_WITH_DATA) != 0;
	watch->with_acl_changes = (request->flags & WATCH_WITH_ACL_CHANGES) != 0;
	watch->takes_early_state =
		(request->flags & WATCH_INITIAL) != 0 && (request->flags & WATCH_EARLY_STATE) != 0;
	watch->is_of_locks = (request->flags & WATCH_LOCKS) != 0;
	if (watch->is_of_locks)
		subscriber->lock_watch = watch;
	watch->first_hit = watch->last_hit = NO_HIT;
	watch->spot = add_spot(table, request->scope == WATCH_OWNED
	                                      ? (struct slice){key.bytes, sizeof key.bytes}
	                                      : request->path);
	link_watch(table, watch);
	watch->spot->watch_count++;
	subscriber->count++;
	return watch;
}

void
watch_table_remove(struct watch_table *table, struct watch *watch)
{
	CHECK(watch->queue == QUEUE_NONE);
	hash_map_remove(&table->watches, &watch->by_number);
	if (watch->scope == WATCH_QUEUE)
		waiters_leave(table, watch);
	else
		unlink_from_spot(watch);
	*watch->link_of = watch->next_of;
	if (watch->next_of)
		watch->next_of->link_of = watch->link_of;
	watch->spot->watch_count--;
	drop_spot_if_empty(table, watch->spot);
	watch->subscriber->count--;
	if (watch->is_of_locks)
		watch->subscriber->lock_watch = NULL;
	watch_miss_nothing(watch);
	spool_free(watch->spool);
	free(watch);
}

struct slice
watch_path(const struct watch *watch, uint64_t *session)
{
	if (watch->scope != WATCH_OWNED)
		return (struct slice){watch->spot->key, watch->spot->key_size};
	memcpy(session, watch->spot->key + 1, sizeof *session);
	return (struct slice){NULL, 0};
}

/* ---- matching ---- */

struct match {
	const struct watch_table *table;
	void (*each)(void *context, struct watch *watch);
	void *context;
};

static void
tell_list(const struct match *match, struct watch *watch)
{
	while (watch) {
		struct watch *next = watch->next;

		match->each(match->context, watch);
		watch = next;
	}
}

/* The ancestor of SIZE bytes, or the path itself: watches of SCOPE_MIN and wider are meant. */
static void
match_prefix(const struct match *match, uint64_t hash, struct slice path, size_t size,
             unsigned scope_min)
{
	const struct spot *spot = find_spot(match->table, hash, path.bytes, size);

	for (unsigned scope = scope_min; spot && scope <= WATCH_SUBTREE; scope++)
		tell_list(match, spot->watches[scope - 1]);
}

static void
match_path(const struct match *match, struct slice path)
{
	size_t parent_size = path_is_root(path) ? 0 : path_parent(path).size;
	uint64_t hash = HASH_START;

	for (size_t i = 0; i < path.size; i++) {
		if (i == 1 ||
		    (i > 1 && path.bytes[i] == '/')) /* the root's own slash is all of it */
			match_prefix(match, hash, path, i,
			             i == parent_size ? WATCH_CHILDREN : WATCH_SUBTREE);
		hash = (hash ^ path.bytes[i]) * HASH_FACTOR;
	}
	match_prefix(match, hash, path, path.size, WATCH_NODE);
}

static void
match_session(const struct match *match, uint64_t session, const struct change *change)
{
	struct session_key key = key_of_session(session);
	uint64_t hash = hash_key(key.bytes, sizeof key.bytes);
	const struct spot *spot = find_spot(match->table, hash, key.bytes, sizeof key.bytes);
	struct watch *next;

	for (struct watch *watch = spot ? spot->watches[0] : NULL; watch; watch = next) {
		next = watch->next;
		if (!watch->is_of_locks || change->kind == CHANGE_GRANTED ||
		    change->kind == CHANGE_DELETED)
			match->each(match->context, watch);
	}
}

void
watch_table_match(const struct watch_table *table, const struct change *change,
                  void (*each)(void *context, struct watch *watch), void *context)
{
	struct match match = {table, each, context};

	if (table->watches.count == 0)
		return;
	match_path(&match, change->path);
	if (change->owner != 0)
		match_session(&match, change->owner, change);
	if (change->previous_owner != 0 && change->previous_owner != change->owner)
		match_session(&match, change->previous_owner, change);
}
