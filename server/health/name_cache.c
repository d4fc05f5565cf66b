/* Shares and caches the name lookups of probes. */
#include "server/health/name_cache.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/event_loop.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/hash_map.h"

#define FRESH_MS         5000
#define FRESH_FAILURE_MS 500
#define EVICTION_MS      600000

struct name_entry {
	struct hash_entry by_host;
	struct name_cache *cache;
	struct resolved_name result;
	uint64_t fresh_until_ms;
	LIST_HEAD(, name_request) requests;
	struct lookup *lookup;
	atomic_bool is_done; /* set by the lookup's thread */
	bool is_queued;
	TAILQ_ENTRY(name_entry) link; /* in `running` or `queued` */
	char host[];
};

struct name_cache {
	struct event_loop *loop;
	struct hash_map entries;
	TAILQ_HEAD(, name_entry) running, queued;
	atomic_bool has_results;
	uint64_t evict_ms;
};

struct name_cache *
name_cache_new(struct event_loop *loop)
{
	struct name_cache *cache = check_calloc(1, sizeof *cache);

	cache->loop = loop;
	TAILQ_INIT(&cache->running);
	TAILQ_INIT(&cache->queued);
	return cache;
}

void
name_cache_free(struct name_cache *cache)
{
	HASH_MAP_EACH (item, &cache->entries) {
		struct name_entry *entry = HASH_ITEM(item, struct name_entry, by_host);
		struct socket_addresses ignored;

		if (entry->lookup != NULL)
			lookup_end(entry->lookup, &ignored);
		free(entry);
	}
	hash_map_fini(&cache->entries);
	free(cache);
}

static struct name_entry *
entry_of(struct name_cache *cache, const char *host)
{
	uint64_t hash = hash_bytes(slice_of(host));
	size_t size = strlen(host) + 1;
	struct name_entry *entry;

	HASH_MAP_EACH_MATCH (item, &cache->entries, hash) {
		entry = HASH_ITEM(item, struct name_entry, by_host);
		if (strcmp(entry->host, host) == 0)
			return entry;
	}
	entry = check_calloc(1, sizeof *entry + size);
	entry->cache = cache;
	memcpy(entry->host, host, size);
	hash_map_insert(&cache->entries, &entry->by_host, hash);
	return entry;
}

static void
notify_requests(struct name_entry *entry)
{
	struct name_request *request;

	while ((request = LIST_FIRST(&entry->requests)) != NULL) {
		name_request_cancel(request);
		request->done(request, &entry->result);
	}
}

static void
store_result(struct name_entry *entry, const struct socket_addresses *addresses, const char *why)
{
	struct resolved_name *result = &entry->result;

	result->why = why != NULL ? why : LOOKUP_UNKNOWN;
	if (why == NULL || strcmp(why, LOOKUP_UNKNOWN) == 0)
		result->count = addresses->count;
	for (unsigned i = 0; i < addresses->count; i++) {
		const struct socket_address *address = &addresses->all[i];

		if (address->to.any.sa_family == AF_INET)
			result->addresses[i] = ip_address_from_v4(&address->to.v4.sin_addr);
		else
			memcpy(&result->addresses[i], &address->to.v6.sin6_addr,
			       sizeof result->addresses[i]);
	}
	entry->fresh_until_ms =
		entry->cache->loop->now_ms + (result->count > 0 ? FRESH_MS : FRESH_FAILURE_MS);
	notify_requests(entry);
}

static void
on_lookup_done(void *context)
{
	struct name_entry *entry = context;

	atomic_store(&entry->is_done, true);
	atomic_store(&entry->cache->has_results, true);
	event_loop_wake(entry->cache->loop);
}

/* Returns false if no thread is available. */
static bool
start_lookup(struct name_entry *entry)
{
	struct address address = {.port = "0"};
	struct socket_addresses addresses;

	snprintf(address.host, sizeof address.host, "%s", entry->host);
	if (lookup_at_once(&address, &addresses)) {
		store_result(entry, &addresses, NULL);
		return true;
	}
	atomic_store(&entry->is_done, false);
	if (lookup_start(&address, LOOKUP_FOR_MEMBER_CHECK, on_lookup_done, entry,
	                 &entry->lookup) != SYNOD_OK)
		return false;
	TAILQ_INSERT_TAIL(&entry->cache->running, entry, link);
	return true;
}

void
name_cache_resolve(struct name_cache *cache, const char *host, struct name_request *request)
{
	struct resolved_name numeric = {.count = 1};
	struct name_entry *entry;

	if (ip_address_parse(host, &numeric.addresses[0])) {
		request->done(request, &numeric);
		return;
	}
	entry = entry_of(cache, host);
	if (cache->loop->now_ms < entry->fresh_until_ms) {
		request->done(request, &entry->result);
		return;
	}
	request->entry = entry;
	LIST_INSERT_HEAD(&entry->requests, request, link);
	if (entry->lookup == NULL && !entry->is_queued && !start_lookup(entry)) {
		entry->is_queued = true;
		TAILQ_INSERT_TAIL(&cache->queued, entry, link);
	}
	if (entry->is_queued && entry->result.count > 0)
		notify_requests(entry);
}

void
name_request_cancel(struct name_request *request)
{
	if (request->entry != NULL)
		LIST_REMOVE(request, link);
	request->entry = NULL;
}

void
name_request_use_last(struct name_request *request)
{
	const struct resolved_name *result = &request->entry->result;

	if (result->count == 0)
		return;
	name_request_cancel(request);
	request->done(request, result);
}

static void
collect_results(struct name_cache *cache)
{
	for (struct name_entry *entry = TAILQ_FIRST(&cache->running), *next; entry != NULL;
	     entry = next) {
		struct socket_addresses addresses = {0};
		const char *why;

		next = TAILQ_NEXT(entry, link);
		if (!atomic_load(&entry->is_done))
			continue;
		TAILQ_REMOVE(&cache->running, entry, link);
		why = lookup_end(entry->lookup, &addresses);
		entry->lookup = NULL;
		store_result(entry, &addresses, why);
	}
}

static void
start_queued(struct name_cache *cache)
{
	struct name_entry *entry;

	while ((entry = TAILQ_FIRST(&cache->queued)) != NULL) {
		TAILQ_REMOVE(&cache->queued, entry, link);
		if (!start_lookup(entry)) {
			TAILQ_INSERT_HEAD(&cache->queued, entry, link);
			return;
		}
		entry->is_queued = false;
	}
}

static void
evict_unused(struct name_cache *cache)
{
	HASH_MAP_EACH (item, &cache->entries) {
		struct name_entry *entry = HASH_ITEM(item, struct name_entry, by_host);

		if (entry->lookup != NULL || entry->is_queued ||
		    entry->fresh_until_ms + EVICTION_MS > cache->loop->now_ms)
			continue;
		hash_map_remove(&cache->entries, item);
		free(entry);
	}
}

void
name_cache_turn(struct name_cache *cache)
{
	if (atomic_exchange(&cache->has_results, false) || TAILQ_EMPTY(&cache->running)) {
		collect_results(cache);
		start_queued(cache);
	}
	if (cache->loop->now_ms >= cache->evict_ms) {
		cache->evict_ms = cache->loop->now_ms + EVICTION_MS;
		evict_unused(cache);
	}
}
