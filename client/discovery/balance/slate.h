/*
 * A slate from within: what its updates (slate.c), its rules (rules.c) and its zones (zones.c) know
 * of each other.
 *
 * One change can make all suspects usable, or move whole zones into the spill-over.  Neither moves
 * a target: a group only describes which parts of which pools it consists of.
 */
#ifndef CLIENT_DISCOVERY_SLATE_H
#define CLIENT_DISCOVERY_SLATE_H

#include "client/discovery/balance/pool.h"

/* A zone other than the own.  Arrays of two are indexed by whether suspects count. */
struct zone {
	struct hash_entry by_name;
	struct zone_rank {
		struct ordered_node node; /* in zones.by_weight, unless its count is 0 */
		const struct zone *zone;
	} ranks[2];
	struct pool pool;
	char name[];
};

struct zones {
	struct hash_map by_name;
	struct ordered_node *by_weight[2]; /* the heaviest first */
	size_t counts[2];                  /* of the nodes in by_weight */
	struct ring rings[2];              /* of all their targets, divided as in a pool */
};

/* The rings of up to this many zones are searched one by one. */
#define GROUP_ZONES_MAX 4

/* Entries among which a rule chooses: those of POOL, or else the first COUNT of ZONES. */
struct group {
	const struct pool *pool;
	const struct ordered_node *zones;
	size_t count;
	uint64_t weight;
	bool is_remote;
	/* For picks by key. */
	double bound; /* times all in use, times the weight: as many may one have */
	const struct ring *rings[2 * GROUP_ZONES_MAX];
	size_t ring_count;
	uint64_t zone_weight_min; /* targets of lighter zones in RINGS are not in the group */
};

struct slate {
	struct balance_options *options;
	bool has_rings;
	bool with_suspects; /* this and the next two: see struct slate_update */
	uint32_t suspect_epoch;
	uint64_t suspects_warm_ms;
	struct group own;    /* everything, where zones do not matter */
	struct group spill;  /* the part of REMOTE that takes the spill-over */
	struct group remote; /* all other zones */
	struct pool own_pool;
	struct zones zones;
	struct hash_map candidates;
};

/* One pick on its way. */
struct picking {
	const struct slate *slate;
	const struct synod_pick_options *options;
	struct chance *chance;
	uint64_t now_ms;
	enum synod_balance rule;
	uint16_t avoid_tag;
	bool avoids; /* it is a retry */
	bool has_key;
	size_t choices;   /* the number of targets among which it is choosing */
	uint64_t key_low; /* of HASH */
	uint64_t key_high;
};

/* Return the pool of GROUP that covers *OFFSET in MEASURE, and make *OFFSET relative to it. */
static inline const struct pool *
group_pool_at(const struct group *group, enum ordered_measure measure, uint64_t *offset)
{
	const struct ordered_node *node;

	if (group->pool != NULL)
		return group->pool;
	node = ordered_select(group->zones, measure, offset);
	return &ORDERED_ITEM(node, struct zone_rank, node)->zone->pool;
}

static inline const struct entry *
group_entry(const struct group *group, uint64_t index)
{
	const struct pool *pool = group_pool_at(group, ORDERED_COUNT, &index);

	return &pool->entries[index];
}

/* Return when the slow start of ENTRY is over. */
static inline uint64_t
entry_warm_ms(const struct slate *slate, const struct entry *entry)
{
	if (entry->suspect_epoch != 0 && entry->suspect_epoch != slate->suspect_epoch)
		return slate->suspects_warm_ms;
	return entry->warm_ms;
}

/* ---- what a pick asks of an entry (balance.c) ---- */

/* Is it to be avoided, by name or because of a recent failure? */
bool entry_is_avoided(const struct picking *picking, const struct entry *entry);

/* Could it take the call: not avoided, breaker and bulkhead let it? */
bool entry_can_take(const struct picking *picking, const struct entry *entry);

/* ---- the rules ---- */

/* The one that the rule chooses, which may turn out unable; NULL: it knows of none. */
const struct entry *group_draw(const struct group *group, struct picking *picking);

/* ---- zones ---- */

bool zones_matter(const struct balance_options *options);
bool zone_is_own(const struct balance_options *options, const struct target *target);

void zones_fini(struct zones *zones);

/* Return the zone NAME, or NULL when memory runs out.  zones_update() must follow. */
struct zone *zones_find_or_add(struct zones *zones, const char *name);

/* Take note of a change in the pool of ZONE, and free ZONE if it is empty.  Accepts NULL. */
void zones_update(struct zones *zones, struct zone *zone);

/* Compute the slate's groups after an update, in time logarithmic in the number of zones. */
void zones_form_groups(struct slate *slate);

/* Does the pick stay in the own zone, though there are others?  RANDOM: 32 random bits. */
bool zones_keep(const struct slate *slate, uint32_t random);

#endif
