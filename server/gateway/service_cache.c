/* The service cache: the names of all services, and a resolver for each one in use. */
#include "server/gateway/service_cache.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/queue.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/hash_map.h"
#include "shared/net/naming.h"

#define SERVICES          "/services"
#define IDLE_MS           600000
#define LOOKUP_TIMEOUT_MS 5000 /* for the first state of the watch or resolver */
#define RETRY_MS          1000 /* between attempts to open the watch on the names */
#define ENTRIES_MAX       8000 /* below the number of watches that a handle may have */
#define UNVERIFIED_MAX    256  /* pending lookups of names that may not exist or be permitted */
#define NAME_SIZE         64
#define WHY_SIZE          512

struct service {
	struct hash_entry by_name;
	struct entry *entry; /* NULL: it has not been looked up recently */
	uint64_t state;      /* the last state of the watch on the names that listed it */
	char name[];
};

/* A resolver.  It is the context of its callback, so it outlives its service until it is closed. */
struct entry {
	TAILQ_ENTRY(entry) link;
	struct service_cache *cache;
	struct service *service; /* NULL: retired */
	struct synod_resolver *resolver;
	uint64_t used_ms;
	bool is_unverified;
};

TAILQ_HEAD(entry_list, entry);

struct service_lookup {
	struct service_lookup *next;
	service_lookup_done *done; /* NULL: cancelled */
	void *context;
	uint64_t since_ms;
	char name[];
};

struct service_cache {
	struct synod *synod;
	struct synod_watch *watch; /* of the services' names */
	bool has_all_names;
	bool is_in_state; /* more of the initial state follows */
	bool is_direct;   /* the watch has failed: services are looked up by their exact names */
	bool is_closing;
	uint64_t state; /* counts the states of the watch */
	uint64_t retry_ms;
	struct hash_map services;  /* by their names in lower case */
	struct entry_list entries; /* the least recently used first */
	struct entry_list retired; /* to be closed by the next callback or tick */
	size_t entry_count, unverified_count;
	struct service_lookup *lookups; /* pending */
	uint64_t now_ms;
};

struct service_cache *
service_cache_new(void)
{
	struct service_cache *cache = check_calloc(1, sizeof *cache);

	TAILQ_INIT(&cache->entries);
	TAILQ_INIT(&cache->retired);
	return cache;
}

/* ---- the names ---- */

static uint64_t
hash_name(const char *name)
{
	uint8_t lower[NAME_SIZE];
	size_t size = 0;

	for (; size < sizeof lower && name[size] != '\0'; size++)
		lower[size] = (uint8_t)tolower((unsigned char)name[size]);
	return hash_bytes((struct slice){lower, size});
}

/* Return the service NAME.  Unless IS_EXACT, fall back to the first in byte order that differs only
 * in letter case. */
static struct service *
find(struct service_cache *cache, const char *name, bool is_exact)
{
	struct service *best = NULL;

	HASH_MAP_EACH_MATCH (match, &cache->services, hash_name(name)) {
		struct service *service = HASH_ITEM(match, struct service, by_name);

		if (strcmp(service->name, name) == 0)
			return service;
		if (!is_exact && strcasecmp(service->name, name) == 0 &&
		    (best == NULL || strcmp(service->name, best->name) < 0))
			best = service;
	}
	return best;
}

static struct service *
add(struct service_cache *cache, const char *name)
{
	struct service *service = find(cache, name, true);
	size_t size = strlen(name) + 1;

	if (service == NULL) {
		service = check_calloc(1, sizeof *service + size);
		memcpy(service->name, name, size);
		hash_map_insert(&cache->services, &service->by_name, hash_name(name));
	}
	return service;
}

static void
set_verified(struct entry *entry)
{
	entry->cache->unverified_count -= entry->is_unverified;
	entry->is_unverified = false;
}

/* Take ENTRY out of use.  Closing its resolver here could run callbacks that change the cache. */
static void
retire(struct entry *entry)
{
	struct service_cache *cache = entry->cache;

	set_verified(entry);
	entry->service->entry = NULL;
	entry->service = NULL;
	TAILQ_REMOVE(&cache->entries, entry, link);
	TAILQ_INSERT_TAIL(&cache->retired, entry, link);
	cache->entry_count--;
}

static void
drop(struct service_cache *cache, struct service *service)
{
	if (service == NULL)
		return;
	hash_map_remove(&cache->services, &service->by_name);
	if (service->entry != NULL)
		retire(service->entry);
	free(service);
}

/* Retire ENTRY.  In direct mode a name is kept only as long as its resolver. */
static void
evict(struct entry *entry)
{
	if (entry->cache->is_direct)
		drop(entry->cache, entry->service);
	else
		retire(entry);
}

/* Drop the names that the current state did not list; in direct mode those without a resolver. */
static void
sweep(struct service_cache *cache)
{
	HASH_MAP_EACH (at, &cache->services) {
		struct service *service = HASH_ITEM(at, struct service, by_name);

		if (cache->is_direct ? service->entry == NULL : service->state != cache->state)
			drop(cache, service);
	}
}

/* Return the name of the service at PATH, or NULL. */
static const char *
name_in(const char *path)
{
	size_t size = strlen(SERVICES);

	if (strncmp(path, SERVICES, size) != 0 || path[size] != '/')
		return NULL;
	return naming_check_name(path + size + 1) == NULL ? path + size + 1 : NULL;
}

static void complete_lookups(struct service_cache *cache);

static void
apply_state(struct service_cache *cache, const struct synod_event *event)
{
	if (!cache->is_in_state)
		cache->state++;
	cache->is_in_state = event->more;
	cache->has_all_names = !event->more;
	cache->is_direct = false;
	for (size_t i = 0; i < event->node_count; i++)
		if (name_in(event->nodes[i].path) != NULL)
			add(cache, name_in(event->nodes[i].path))->state = cache->state;
	if (!event->more)
		sweep(cache);
}

static void
enter_direct_mode(struct service_cache *cache)
{
	cache->has_all_names = cache->is_in_state = false;
	cache->is_direct = true;
	cache->retry_ms = cache->now_ms + RETRY_MS;
	sweep(cache);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct service_cache *cache = context;

	if (event->kind == SYNOD_EVENT_STATE) {
		apply_state(cache, event);
	} else if (event->kind == SYNOD_EVENT_END) {
		cache->watch = NULL;
		synod_watch_close(watch);
		enter_direct_mode(cache);
	}
	for (size_t i = 0; event->kind == SYNOD_EVENT_CHANGES && i < event->change_count; i++) {
		const struct synod_change *change = &event->changes[i];
		const char *name = name_in(change->path);

		if (name != NULL && change->kind == SYNOD_CREATED)
			add(cache, name);
		if (name != NULL && change->kind == SYNOD_DELETED)
			drop(cache, find(cache, name, true));
	}
	complete_lookups(cache);
}

static void
watch_names(struct service_cache *cache)
{
	struct synod_watch_options options = {
		.scope = SYNOD_WATCH_CHILDREN,
		.initial = true,
		.allow_stale = true,
		.on_event = on_event,
		.context = cache,
	};

	if (cache->watch == NULL && cache->now_ms >= cache->retry_ms &&
	    synod_watch_open(cache->synod, SERVICES, &options, &cache->watch) != SYNOD_OK)
		enter_direct_mode(cache);
}

/* ---- resolvers ---- */

/* Outside a callback, this runs the handle's other callbacks, which may call it again. */
static void
close_retired(struct service_cache *cache)
{
	struct entry *entry;

	while ((entry = TAILQ_FIRST(&cache->retired)) != NULL) {
		TAILQ_REMOVE(&cache->retired, entry, link);
		synod_resolver_close(entry->resolver);
		free(entry);
	}
}

/* Return SYNOD_OK if RESOLVER is following its service, SYNOD_RETRY before that, or its error. */
static int
state_of(struct synod_resolver *resolver)
{
	struct synod_resolver_status status;

	synod_resolver_status(resolver, &status);
	if (status.error != SYNOD_OK)
		return status.error;
	return status.revision != 0 ? SYNOD_OK : SYNOD_RETRY;
}

/* A resolver that has failed is closed, so the next lookup finds out whether the cause is gone. */
static void
on_change(void *context, struct synod_resolver *resolver)
{
	struct entry *entry = context;
	int state = state_of(resolver);

	if (state != SYNOD_RETRY)
		set_verified(entry);
	complete_lookups(entry->cache);
	if (state != SYNOD_OK && state != SYNOD_RETRY && entry->service != NULL)
		evict(entry);
	/* Here closing runs no callbacks, and it keeps pace with the resolvers that are opened. */
	close_retired(entry->cache);
}

static int
open_entry(struct service_cache *cache, const char *name, struct entry **result)
{
	struct synod_resolver_options options = {.on_change = on_change, .allow_stale = true};
	struct entry *entry;
	int error;

	if (cache->is_direct && cache->unverified_count >= UNVERIFIED_MAX)
		return SYNOD_BUSY;
	entry = check_calloc(1, sizeof *entry);
	options.context = entry;
	error = synod_resolver_open(cache->synod, name, &options, &entry->resolver);
	if (error != SYNOD_OK) {
		free(entry);
		return error;
	}
	entry->cache = cache;
	entry->service = add(cache, name);
	entry->service->entry = entry;
	entry->is_unverified = cache->is_direct;
	cache->unverified_count += entry->is_unverified;
	TAILQ_INSERT_TAIL(&cache->entries, entry, link);
	if (++cache->entry_count > ENTRIES_MAX)
		evict(TAILQ_FIRST(&cache->entries));
	*result = entry;
	return SYNOD_OK;
}

/* ---- lookups ---- */

/* Find or open the entry for NAME.  SYNOD_RETRY: not known yet. */
static int
find_entry(struct service_cache *cache, const char *name, struct entry **result)
{
	struct service *service = find(cache, name, cache->is_direct);
	int error = SYNOD_OK;

	*result = service != NULL ? service->entry : NULL;
	if (cache->is_closing)
		return SYNOD_CLOSED;
	if (naming_check_name(name) != NULL)
		return SYNOD_NOT_FOUND;
	if (service == NULL && !cache->is_direct)
		return cache->has_all_names ? SYNOD_NOT_FOUND : SYNOD_RETRY;
	if (*result == NULL)
		error = open_entry(cache, service != NULL ? service->name : name, result);
	if (error != SYNOD_OK)
		return error == SYNOD_BAD_PATH ? SYNOD_NOT_FOUND : error;
	(*result)->used_ms = cache->now_ms;
	TAILQ_REMOVE(&cache->entries, *result, link);
	TAILQ_INSERT_TAIL(&cache->entries, *result, link);
	return state_of((*result)->resolver);
}

/* DONE gets copies, because it may call service_cache_lookup(), which may drop the service. */
static void
report(service_lookup_done *done, void *context, int error, const char *name,
       const struct entry *entry)
{
	char stored[NAME_SIZE], why[WHY_SIZE] = "";

	if (entry != NULL) {
		snprintf(stored, sizeof stored, "%s", entry->service->name);
		if (error != SYNOD_OK)
			synod_resolver_problem(entry->resolver, why, sizeof why);
	}
	done(context, error, why[0] != '\0' ? why : NULL, entry != NULL ? stored : name,
	     error == SYNOD_OK && entry != NULL ? entry->resolver : NULL);
}

/* Answer the lookups that can be answered now.  The list is detached first, because their
 * callbacks may add to it. */
static void
complete_lookups(struct service_cache *cache)
{
	struct service_lookup *rest = cache->lookups;

	cache->lookups = NULL;
	while (rest != NULL) {
		struct service_lookup *lookup = rest;
		struct entry *entry = NULL;
		int error = SYNOD_CANCELLED;

		rest = lookup->next;
		if (lookup->done != NULL)
			error = find_entry(cache, lookup->name, &entry);
		if (error == SYNOD_RETRY && cache->now_ms > lookup->since_ms + LOOKUP_TIMEOUT_MS)
			error = SYNOD_NO_QUORUM;
		if (error == SYNOD_RETRY) {
			lookup->next = cache->lookups;
			cache->lookups = lookup;
			continue;
		}
		if (lookup->done != NULL)
			report(lookup->done, lookup->context, error, lookup->name, entry);
		free(lookup);
	}
}

struct service_lookup *
service_cache_lookup(struct service_cache *cache, struct synod *synod, const char *name,
                     uint64_t now_ms, service_lookup_done *done, void *context)
{
	struct entry *entry = NULL;
	struct service_lookup *lookup;
	int error = cache->is_closing ? SYNOD_CLOSED : SYNOD_NO_MEMORY;

	cache->now_ms = now_ms;
	if (synod != NULL && !cache->is_closing) {
		cache->synod = synod;
		watch_names(cache);
		error = find_entry(cache, name, &entry);
	}
	if (error != SYNOD_RETRY) {
		report(done, context, error, name, entry);
		return NULL;
	}
	lookup = check_calloc(1, sizeof *lookup + strlen(name) + 1);
	*lookup = (struct service_lookup){cache->lookups, done, context, now_ms};
	memcpy(lookup->name, name, strlen(name) + 1);
	cache->lookups = lookup;
	return lookup;
}

size_t
service_cache_size(struct service_cache *cache, const char *name)
{
	const struct service *service = find(cache, name, cache->is_direct);
	struct synod_resolver_status status;

	if (service == NULL || service->entry == NULL)
		return SIZE_MAX;
	synod_resolver_status(service->entry->resolver, &status);
	return status.revision != 0 ? status.instances : SIZE_MAX;
}

void
service_lookup_cancel(struct service_lookup *lookup)
{
	lookup->done = NULL;
}

void
service_cache_tick(struct service_cache *cache, uint64_t now_ms)
{
	struct entry *oldest;

	cache->now_ms = now_ms;
	complete_lookups(cache);
	while ((oldest = TAILQ_FIRST(&cache->entries)) != NULL &&
	       now_ms >= oldest->used_ms + IDLE_MS) {
		evict(oldest);
		CHECK(TAILQ_FIRST(&cache->entries) != oldest);
	}
	close_retired(cache);
}

void
service_cache_free(struct service_cache *cache)
{
	if (cache == NULL)
		return;
	cache->is_closing = true;
	complete_lookups(cache);
	synod_watch_close(cache->watch);
	HASH_MAP_EACH (at, &cache->services) {
		drop(cache, HASH_ITEM(at, struct service, by_name));
	}
	hash_map_fini(&cache->services);
	close_retired(cache);
	free(cache);
}

/* ---- selecting instances ---- */

size_t
instances_select(struct synod_instances *instances, size_t count, instance_test *test,
                 const void *argument)
{
	const struct synod_instance **rows = (const struct synod_instance **)instances->instances;
	size_t selected = 0;

	/* Each row holds one reference to its record, so rows are swapped and never overwritten. */
	for (size_t i = 0; i < count; i++) {
		const struct synod_instance *instance = rows[i];

		if (!test(instance, argument))
			continue;
		rows[i] = rows[selected];
		rows[selected++] = instance;
	}
	return selected;
}

static bool
is_not_suspect(const struct synod_instance *instance, const void *argument)
{
	(void)argument;
	return !instance->is_suspect;
}

size_t
instances_select_usable(struct synod_resolver *resolver, struct synod_instances *instances,
                        size_t count)
{
	struct synod_resolver_status status;
	size_t selected;

	synod_resolver_status(resolver, &status);
	if (status.brake_holds)
		return count;
	selected = instances_select(instances, count, is_not_suspect, NULL);
	return selected > 0 ? selected : count;
}

int
instances_get_usable(struct synod_resolver *resolver, const struct synod_filter *filter,
                     struct synod_instances **instances, size_t *count)
{
	int error = synod_resolver_list(resolver, filter, instances);

	if (error == SYNOD_OK)
		*count = instances_select_usable(resolver, *instances, (*instances)->count);
	return error;
}
