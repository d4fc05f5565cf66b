/*
 * Leaving out the nodes that a cache cannot follow.
 *
 * A state or a listing has every node that the user may read, but a watch reports changes only
 * where the user also has the watch permission.  Any other node would stay in the cache as it was
 * loaded, so the permissions of all loaded nodes are checked before they are published.  If the
 * permissions change later, the watch delivers a new state.
 *
 * The check sees a later revision than the state.  In between, a node that could only be read may
 * have become unreadable, which does not affect the watch; any other change causes a new state.
 */
#include <stdlib.h>
#include <string.h>

#include "client/recipes/cache.h"
#include "shared/protocol/kv_key.h"

#define BATCH_MAX 512
#define NEEDED    (SYNOD_MAY_READ | SYNOD_MAY_WATCH)

struct access_check {
	struct synod_cache *cache;
	uint64_t attempt;
	uint64_t revision;                   /* of the copy */
	struct cache_tree loaded;            /* a copy of the draft */
	const struct synod_cache_node *next; /* the first unchecked node of the copy; NULL: none */
	size_t limit;
	struct synod_operation operations[BATCH_MAX];
};

static void on_checked(void *context, const struct synod_result *result);

static void
check_free(struct access_check *check)
{
	cache_tree_clear(&check->loaded);
	cache_unrefer(check->cache);
	free(check);
}

/* The nodes of a Consul key have the permissions of the key's path, which is a suffix of theirs. */
static struct synod_operation
ask_about(const char *path)
{
	struct slice node = kv_services_node(slice_of(path));

	return (struct synod_operation){
		.op = SYNOD_OP_ACCESS,
		.path = (const char *)(node.size > 0 ? node : kv_governing_path(slice_of(path)))
	                        .bytes};
}

static int
request_batch(struct access_check *check)
{
	const struct synod_read_options options = {
		.call = {.done = on_checked, .context = check},
		/* Without a quorum, the session holds back all other kinds of reads. */
		.consistency =
			check->cache->options.allow_stale != 0 ? SYNOD_LOCAL : SYNOD_LINEARIZABLE,
	};
	struct synod_transaction transaction = {.then_operations = check->operations};

	for (const struct synod_cache_node *node = check->next;
	     node != NULL && transaction.then_count < check->limit;
	     node = cache_tree_next(&check->loaded, node))
		check->operations[transaction.then_count++] = ask_about(node->path);
	return synod_read_txn(check->cache->synod, &transaction, &options, NULL);
}

static int
read_permissions(struct access_check *check, const struct synod_result *result)
{
	struct synod_cache *cache = check->cache;

	if (result->revision < check->revision)
		return SYNOD_RETRY; /* from another member, which lags */
	/* After a reconnection, this read can overtake the watch and its new state. */
	if (cache->options.allow_stale != 0 && result->revision > cache->feed.checked_revision)
		cache->feed.checked_revision = result->revision;
	for (size_t i = 0; i < result->result_count && check->next != NULL; i++) {
		const struct synod_result *access = &result->results[i];
		const char *path = check->next->path;
		bool administers_all = (access->permissions & SYNOD_MAY_ADMINISTER) != 0 &&
		                       strcmp(path, cache->path) == 0;

		if (access->error != SYNOD_OK)
			return access->error;
		if ((access->permissions & NEEDED) != NEEDED &&
		    !cache_tree_remove(&cache->feed.draft, path))
			return SYNOD_NO_MEMORY;
		check->next = administers_all ? NULL : cache_tree_next(&check->loaded, check->next);
	}
	return result->result_count > 0 ? SYNOD_OK : SYNOD_BAD_MESSAGE;
}

static int
read_batch(struct access_check *check, const struct synod_result *result)
{
	if (result->error == SYNOD_OK)
		return read_permissions(check, result);
	if (result->error != SYNOD_TOO_LARGE || check->limit <= 1)
		return result->error;
	check->limit /= 2; /* many rules apply */
	return SYNOD_OK;
}

/* Returns whether another batch was requested. */
static bool
advance(struct access_check *check, const struct synod_result *result)
{
	struct synod_cache *cache = check->cache;
	int error = read_batch(check, result);

	if (error == SYNOD_OK && check->next == NULL) {
		cache_feed_on_checked(cache);
		return false;
	}
	if (error == SYNOD_OK)
		error = request_batch(check);
	if (error != SYNOD_OK)
		cache_feed_fail(cache, error, error == result->error ? result->message : NULL);
	return error == SYNOD_OK;
}

static void
on_checked(void *context, const struct synod_result *result)
{
	struct access_check *check = context;

	if (cache_is_closed(check->cache) || check->attempt != check->cache->feed.attempt ||
	    !advance(check, result))
		check_free(check);
}

int
cache_access_check(struct synod_cache *cache)
{
	struct access_check *check;
	int error;

	if (cache->feed.draft.count == 0)
		return SYNOD_OK;
	check = malloc(sizeof *check);
	if (check == NULL)
		return SYNOD_NO_MEMORY;
	monitor_refer(&cache->monitor);
	check->cache = cache;
	check->attempt = cache->feed.attempt;
	check->revision = cache->feed.read_revision;
	check->loaded = cache_tree_copy(&cache->feed.draft);
	check->next = cache_tree_next(&check->loaded, NULL);
	check->limit = BATCH_MAX;
	error = request_batch(check);
	if (error == SYNOD_OK)
		cache->feed.reads++;
	else
		check_free(check);
	return error;
}
