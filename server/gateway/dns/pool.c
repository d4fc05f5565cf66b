/* Builds the pools, and keeps the recently used ones. */
#include "server/gateway/dns/pool.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "shared/base/array.h"

#define KEY_SIZE      (DNS_LABEL_MAX + DNS_NAME_MAX + 4)
#define POOL_OVERHEAD 1024 /* an estimate, with the key and the service's entry */

struct build {
	const struct dns_source *source;
	const struct dns_name *name;
	enum dns_pool_form form;
	struct dns_pool *pool;
	struct instance_query query;
};

/* ---- selecting instances ---- */

static bool
is_of_addresses(enum dns_pool_form form)
{
	return form == DNS_POOL_IPV4 || form == DNS_POOL_IPV6;
}

static void
add_target(const struct build *build, const struct catalog_instance *entry)
{
	const char *host = dns_host_of(build->source, build->name, entry);
	struct dns_pool *pool = build->pool;
	struct dns_ip ip = is_of_addresses(build->form)
	                           ? dns_ip_of(entry, host, build->form == DNS_POOL_IPV4 ? 4 : 16)
	                           : dns_ip_parse(host);

	/* An IPv6 address with a scope is no host name either. */
	if (is_of_addresses(build->form) && ip.size == 0 &&
	    (strchr(host, ':') != NULL || dns_ip_parse(host).size > 0))
		return;
	ARRAY_RESERVE(pool->targets, pool->capacity, pool->count + 1);
	pool->targets[pool->count++] = (struct dns_target){.entry = entry, .host = host, .ip = ip};
}

/* Consul's tags include those that a record cannot have. */
static bool
has_tag(const struct catalog_instance *entry, const char *tag)
{
	for (size_t i = 0; i < entry->consul_tag_count; i++)
		if (strcasecmp(entry->consul_tags[i], tag) == 0)
			return true;
	return false;
}

static bool
has_warning(const struct catalog_view *view, const struct catalog_instance *entry)
{
	const struct catalog_instance *node = catalog_node_record_of(view, entry);

	return entry->instance.health == SYNOD_WARNING ||
	       (node != NULL && node->instance.health == SYNOD_WARNING);
}

/* An instance's own name exists in any state. */
static bool
is_selected(const struct build *build, const struct catalog_instance *entry)
{
	const char *tag = build->name->key;

	return dns_can_use(entry) && (tag[0] == '\0' || has_tag(entry, tag)) &&
	       (build->form == DNS_POOL_IDS ||
	        (catalog_returns(build->source->view, build->pool->service, &build->query, entry) &&
	         !(build->source->only_passing && has_warning(build->source->view, entry))));
}

static bool
select_instance(void *context, const struct catalog_instance *entry)
{
	const struct build *build = context;

	build->pool->has_native |= entry->is_listed && !entry->is_consul;
	if (is_selected(build, entry) && dns_is_visible(build->source, entry))
		add_target(build, entry);
	return true;
}

/* A member's instance is in no service of the index, which therefore does not know its node. */
static bool
is_serving(const struct catalog_view *view, const struct catalog_member *member)
{
	return member->is_reachable &&
	       catalog_liveness(member->service, catalog_node_record_of(view, member->service)) !=
	               LIVENESS_FAILED;
}

static void
select_from_service(struct build *build)
{
	static const struct synod_filter usable;
	const struct catalog_members *members = build->pool->members;

	build->query = dns_query_of(build->source->view, build->pool->service, &usable);
	if (build->pool->service != NULL)
		catalog_each_instance(build->source->view, build->pool->service->name,
		                      select_instance, build);
	for (size_t i = 0; members != NULL && i < members->count; i++)
		if (is_serving(build->source->view, &members->rows[i]) ||
		    build->form == DNS_POOL_IDS)
			select_instance(build, members->rows[i].service);
	build->pool->exists = true;
}

/* ---- instance names ---- */

static const char *
id_of(const struct dns_target *target)
{
	return target->entry->instance.id;
}

static int
by_id(const void *a, const void *b)
{
	return catalog_compare_reversed(id_of(a), id_of(b));
}

static size_t
lower_bound(const struct dns_pool *ids, const char *id)
{
	size_t low = 0, high = ids->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (catalog_compare_reversed(id_of(&ids->targets[middle]), id) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Return true if an instance's name lies below LABELS, as that of 10.0.0.1-80 does below 0.1-80. */
static bool
has_names_below(const struct dns_pool *ids, const char *labels)
{
	char suffix[DNS_NAME_MAX + 2];
	size_t size = (size_t)snprintf(suffix, sizeof suffix, ".%s", labels);
	size_t at = lower_bound(ids, suffix);
	const char *id = at < ids->count ? id_of(&ids->targets[at]) : "";

	return labels[0] == '\0' ||
	       (strlen(id) >= size && strcasecmp(id + strlen(id) - size, suffix) == 0);
}

static void
select_by_id(struct dns_pools *pools, const struct build *build)
{
	const char *id = build->name->key;
	struct dns_name all = *build->name;
	const struct dns_pool *ids;

	all.key[0] = '\0';
	ids = dns_pool_get(pools, build->source, build->pool->service, &all, DNS_POOL_IDS);
	build->pool->has_native = ids->has_native;
	/* NXDOMAIN would deny the names below this one, too (RFC 8020). */
	build->pool->exists = has_names_below(ids, id);
	for (size_t i = lower_bound(ids, id);
	     i < ids->count && strcasecmp(id_of(&ids->targets[i]), id) == 0; i++) {
		build->pool->exists = true;
		add_target(build, ids->targets[i].entry);
	}
}

/* ---- building a pool ---- */

/* Host names come last. */
static int
by_host(const void *left, const void *right)
{
	const struct dns_target *a = left, *b = right;
	int order = memcmp(&b->ip, &a->ip, sizeof a->ip);

	return order != 0 || a->ip.size > 0 ? order : strcasecmp(a->host, b->host);
}

static int
by_endpoint(const void *left, const void *right)
{
	const struct dns_target *a = left, *b = right;
	int order = by_host(a, b);

	if (order == 0)
		order = (int)a->entry->instance.port - (int)b->entry->instance.port;
	return order != 0 ? order : b->weight - a->weight;
}

static void
remove_repeated_endpoints(struct dns_pool *pool)
{
	struct dns_target *last = pool->targets;

	for (size_t i = 1; i < pool->count; i++)
		if (by_host(last, &pool->targets[i]) != 0 ||
		    last->entry->instance.port != pool->targets[i].entry->instance.port)
			*++last = pool->targets[i];
	pool->count = (size_t)(last - pool->targets) + 1;
}

/* A weight of 0 means a very small chance (RFC 2782). */
static uint64_t
chance_of(const struct dns_target *target)
{
	return target->weight > 0 ? (uint64_t)target->weight << 16 : 1;
}

static void
weigh_instances(struct dns_pool *pool)
{
	for (size_t i = 0; i < pool->count; i++) {
		struct dns_target *target = &pool->targets[i];

		target->first =
			i > 0 && by_host(target - 1, target) == 0 ? target[-1].first : (uint32_t)i;
		shuffle_append(&pool->shuffle, chance_of(target));
	}
}

static void
weigh_addresses(struct dns_pool *pool)
{
	struct dns_target *targets = pool->targets;
	uint64_t weight = 0;

	for (size_t i = 0; i < pool->count && targets[i].ip.size == targets[0].ip.size; i++) {
		weight += chance_of(&targets[i]);
		if (i + 1 < pool->count && by_host(&targets[i], &targets[i + 1]) == 0)
			continue;
		targets[pool->shuffle.count] = targets[i];
		shuffle_append(&pool->shuffle, weight);
		weight = 0;
	}
	pool->count = pool->shuffle.count;
}

static void
fill(struct dns_pools *pools, struct build *build)
{
	struct dns_pool *pool = build->pool;

	if (build->name->kind == DNS_INSTANCE && build->form != DNS_POOL_IDS)
		select_by_id(pools, build);
	else
		select_from_service(build);
	if (pool->count == 0)
		return;
	for (size_t i = 0; i < pool->count; i++)
		pool->targets[i].weight = (uint16_t)dns_weight_of(
			build->source, pool->targets[i].entry, pool->has_native);
	qsort(pool->targets, pool->count, sizeof *pool->targets,
	      build->form == DNS_POOL_IDS ? by_id : by_endpoint);
	if (build->form == DNS_POOL_ENDPOINTS)
		remove_repeated_endpoints(pool);
	shuffle_init(&pool->shuffle, pool->count);
	if (is_of_addresses(build->form))
		weigh_addresses(pool);
	else
		weigh_instances(pool);
}

/* ---- the cache ---- */

static size_t
size_of(const struct dns_pool *pool)
{
	return POOL_OVERHEAD + pool->capacity * (sizeof *pool->targets + 3 * sizeof(uint64_t));
}

static void
evict(struct dns_pools *pools, struct dns_pool *pool)
{
	hash_map_remove(&pools->by_key, &pool->by_key);
	TAILQ_REMOVE(&pools->by_use, pool, by_use);
	pools->size -= size_of(pool);
	if (pool->service != NULL)
		catalog_item_release(&pool->service->item);
	shuffle_fini(&pool->shuffle);
	free(pool->targets);
	free(pool);
}

/* A label may contain any character, so the key has the length of the service's name. */
static void
make_key(const struct dns_name *name, enum dns_pool_form form, bool only_passing,
         char key[KEY_SIZE])
{
	key[0] = (char)name->kind;
	key[1] = (char)((2 * form) + only_passing + 1);
	key[2] = (char)(strlen(name->service) + 1);
	stpcpy(stpcpy(key + 3, name->service), name->key);
	for (char *at = key + 3; *at != '\0'; at++)
		*at = (char)tolower((unsigned char)*at);
}

static struct dns_pool *
find(const struct dns_pools *pools, const char *key)
{
	HASH_MAP_EACH_MATCH (entry, &pools->by_key, hash_bytes(slice_of(key))) {
		struct dns_pool *pool = HASH_ITEM(entry, struct dns_pool, by_key);

		if (strcmp(pool->key, key) == 0)
			return pool;
	}
	return NULL;
}

/* The reference keeps a later entry of the service from getting the same address. */
static struct dns_pool *
pool_new(struct dns_pools *pools, const char *key, const struct catalog_service *service,
         struct build *build)
{
	size_t size = strlen(key) + 1;
	struct dns_pool *pool = build->pool = check_calloc(1, sizeof *pool + size);

	memcpy(pool->key, key, size);
	pool->service = service;
	if (service != NULL)
		catalog_item_retain(&service->item);
	if (strcasecmp(build->name->service, MEMBERS_SERVICE) == 0)
		pool->members = catalog_view_members(build->source->view);
	pool->grant_hash = catalog_grant_hash(build->source->grant);
	fill(pools, build);
	pools->size += size_of(pool);
	hash_map_insert(&pools->by_key, &pool->by_key, hash_bytes(slice_of(key)));
	return pool;
}

struct dns_pool *
dns_pool_get(struct dns_pools *pools, const struct dns_source *source,
             const struct catalog_service *service, const struct dns_name *name,
             enum dns_pool_form form)
{
	struct dns_pool *pool;
	char key[KEY_SIZE];

	make_key(name, form, source->only_passing, key);
	pool = find(pools, key);
	/* No entry shows when the members or their nodes change, but they are few. */
	if (pool != NULL && pool->query != pools->query &&
	    (pool->service != service || pool->members != NULL ||
	     pool->grant_hash != catalog_grant_hash(source->grant))) {
		evict(pools, pool);
		pool = NULL;
	}
	if (pool != NULL)
		TAILQ_REMOVE(&pools->by_use, pool, by_use);
	else
		pool = pool_new(pools, key, service,
		                &(struct build){.source = source, .name = name, .form = form});
	TAILQ_INSERT_TAIL(&pools->by_use, pool, by_use);
	pool->query = pools->query;
	shuffle_reset(&pool->shuffle);
	return pool;
}

struct dns_target *
dns_pool_draw(struct dns_pools *pools, struct dns_pool *pool)
{
	if (pool->shuffle.drawn_count == pool->count)
		return NULL;
	return &pool->targets[shuffle_draw(&pool->shuffle,
	                                   hash_integer(hash_integer(++pools->random)))];
}

void
dns_pools_init(struct dns_pools *pools, uint64_t seed)
{
	*pools = (struct dns_pools){.random = seed};
	TAILQ_INIT(&pools->by_use);
}

void
dns_pools_end_query(struct dns_pools *pools)
{
	struct dns_pool *pool = TAILQ_FIRST(&pools->by_use);

	while (pools->size > DNS_POOLS_SIZE_MAX && pool != NULL && pool->query != pools->query) {
		struct dns_pool *next = TAILQ_NEXT(pool, by_use);

		evict(pools, pool);
		pool = next;
	}
	pools->query++;
}

void
dns_pools_fini(struct dns_pools *pools)
{
	HASH_MAP_EACH (entry, &pools->by_key)
		evict(pools, HASH_ITEM(entry, struct dns_pool, by_key));
	hash_map_fini(&pools->by_key);
}
