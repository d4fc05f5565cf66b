/* Zones: which targets are near, and how much of the load they can take. */
#include <stdlib.h>
#include <string.h>

#include "client/discovery/balance/slate.h"

/* Of 2^32: the picks that try the own zone while none of its breakers is closed. */
#define KEEP_FOR_TRIALS (UINT32_C(1) << 26)

bool
zones_matter(const struct balance_options *options)
{
	return options->zone != NULL && options->zone[0] != '\0';
}

bool
zone_is_own(const struct balance_options *options, const struct target *target)
{
	return !zones_matter(options) || strcmp(target->record->instance.zone, options->zone) == 0;
}

/* ---- the other zones ---- */

static void
zone_free(struct zone *zone)
{
	pool_fini(&zone->pool);
	free(zone);
}

void
zones_fini(struct zones *zones)
{
	HASH_MAP_EACH (entry, &zones->by_name)
		zone_free(HASH_ITEM(entry, struct zone, by_name));
	hash_map_fini(&zones->by_name);
	ring_fini(&zones->rings[0]);
	ring_fini(&zones->rings[1]);
}

struct zone *
zones_find_or_add(struct zones *zones, const char *name)
{
	uint64_t hash = hash_bytes(slice_of(name));
	size_t size = strlen(name) + 1;
	struct zone *zone;

	HASH_MAP_EACH_MATCH (entry, &zones->by_name, hash) {
		zone = HASH_ITEM(entry, struct zone, by_name);
		if (strcmp(zone->name, name) == 0)
			return zone;
	}
	zone = calloc(1, sizeof *zone + size);
	if (zone == NULL)
		return NULL;
	memcpy(zone->name, name, size);
	zone->ranks[0].zone = zone->ranks[1].zone = zone;
	hash_map_insert(&zones->by_name, &zone->by_name, hash);
	return zone;
}

static int
compare_ranks(const struct ordered_node *a, const struct ordered_node *b)
{
	if (a->own.of[ORDERED_WEIGHT] != b->own.of[ORDERED_WEIGHT])
		return a->own.of[ORDERED_WEIGHT] > b->own.of[ORDERED_WEIGHT] ? -1 : 1;
	return strcmp(ORDERED_ITEM(a, struct zone_rank, node)->zone->name,
	              ORDERED_ITEM(b, struct zone_rank, node)->zone->name);
}

static void
rank(struct zones *zones, struct zone *zone, bool with_suspects)
{
	struct ordered_node *node = &zone->ranks[with_suspects].node;

	if (node->own.of[ORDERED_COUNT] > 0) {
		ordered_remove(&zones->by_weight[with_suspects], node, compare_ranks);
		zones->counts[with_suspects]--;
	}
	node->own.of[ORDERED_COUNT] = pool_count(&zone->pool, with_suspects);
	node->own.of[ORDERED_WEIGHT] = zone->pool.totals[with_suspects];
	if (node->own.of[ORDERED_COUNT] > 0) {
		ordered_insert(&zones->by_weight[with_suspects], node, compare_ranks);
		zones->counts[with_suspects]++;
	}
}

void
zones_update(struct zones *zones, struct zone *zone)
{
	if (zone == NULL)
		return;
	rank(zones, zone, false);
	rank(zones, zone, true);
	if (pool_count(&zone->pool, true) > 0)
		return;
	hash_map_remove(&zones->by_name, &zone->by_name);
	zone_free(zone);
}

/* ---- groups ---- */

/* The own zone counts whether it has targets or not. */
static size_t
zone_count(const struct slate *slate)
{
	return 1 + slate->zones.counts[slate->with_suspects];
}

static struct group
group_of(const struct slate *slate, struct ordered_sums sums)
{
	unsigned percent = slate->options->load_percent != 0 ? slate->options->load_percent : 125;
	uint64_t weight = sums.of[ORDERED_WEIGHT];

	return (struct group){
		.count = (size_t)sums.of[ORDERED_COUNT],
		.weight = weight,
		.bound = weight > 0 ? percent / (100.0 * (double)weight) : 0,
	};
}

static void
add_rings(const struct slate *slate, struct group *group, const struct ring rings[2])
{
	if (rings[0].count > 0)
		group->rings[group->ring_count++] = &rings[0];
	if (rings[1].count > 0 && slate->with_suspects)
		group->rings[group->ring_count++] = &rings[1];
}

static struct group
own_group(const struct slate *slate)
{
	const struct pool *pool = &slate->own_pool;
	struct group group =
		group_of(slate, (struct ordered_sums){{pool_count(pool, slate->with_suspects),
	                                               pool->totals[slate->with_suspects]}});

	group.pool = pool;
	add_rings(slate, &group, pool->rings);
	return group;
}

/* Give GROUP the rings of its zones.  Returns false if it has too many zones. */
static bool
add_zone_rings(const struct slate *slate, struct group *group)
{
	size_t index = 0;

	for (unsigned i = 0; i < GROUP_ZONES_MAX && index < group->count; i++) {
		uint64_t offset = index;
		const struct pool *pool = group_pool_at(group, ORDERED_COUNT, &offset);

		add_rings(slate, group, pool->rings);
		index += pool_count(pool, slate->with_suspects);
	}
	return index == group->count;
}

static bool
weighs_at_least(const struct ordered_node *node, uint64_t weight)
{
	return node->own.of[ORDERED_WEIGHT] >= weight;
}

/* Return the group of the other zones that have at least WEIGHT_MIN. */
static struct group
remote_group(const struct slate *slate, uint64_t weight_min)
{
	const struct ordered_node *zones = slate->zones.by_weight[slate->with_suspects];
	struct group group = group_of(slate, ordered_prefix(zones, weighs_at_least, weight_min));
	bool is_all = group.count == ordered_total(zones, ORDERED_COUNT);

	group.zones = zones;
	group.is_remote = true;
	if (is_all || !add_zone_rings(slate, &group)) {
		group.ring_count = 0;
		group.zone_weight_min = is_all ? 0 : weight_min;
		add_rings(slate, &group, slate->zones.rings);
	}
	return group;
}

void
zones_form_groups(struct slate *slate)
{
	uint64_t even_share;

	slate->own = own_group(slate);
	if (!zones_matter(slate->options)) /* the other groups stay empty */
		return;
	slate->remote = remote_group(slate, 0);
	even_share = (slate->own.weight + slate->remote.weight) / zone_count(slate);
	slate->spill = remote_group(slate, even_share + 1);
	if (slate->spill.count == 0)
		slate->spill = slate->remote;
}

/* ---- the share that stays ---- */

bool
zones_keep(const struct slate *slate, uint32_t random)
{
	const struct tally *tally = &slate->options->tally;
	double own, all, share;

	if (slate->own.count == 0)
		return false;
	own = (double)tally_closed_weight(tally, false, slate->with_suspects);
	all = own + (double)tally_closed_weight(tally, true, slate->with_suspects);
	share = own * (double)zone_count(slate);
	if (share >= all)
		return true;
	/* Without trial calls, no breaker of the own zone would ever close again. */
	return random < (own > 0 ? (uint32_t)(share / all * 4294967295.0) : KEEP_FOR_TRIALS);
}
