/* Updates of a slate: each change touches one candidate, its pool and its rings. */
#include "client/discovery/balance/slate.h"

#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"

struct slate *
slate_new(struct balance_options *options)
{
	struct slate *slate = calloc(1, sizeof *slate);

	if (slate == NULL)
		return NULL;
	slate->options = options;
	slate->has_rings = options->balance == SYNOD_HASH;
	return slate;
}

static void
candidate_free(struct candidate *candidate)
{
	target_release(candidate->entry.target);
	free(candidate);
}

void
slate_free(struct slate *slate)
{
	if (slate == NULL)
		return;
	HASH_MAP_EACH (entry, &slate->candidates)
		candidate_free(HASH_ITEM(entry, struct candidate, by_health));
	hash_map_fini(&slate->candidates);
	pool_fini(&slate->own_pool);
	zones_fini(&slate->zones);
	free(slate);
}

size_t
slate_count(const struct slate *slate)
{
	return slate->own.count + slate->remote.count;
}

static struct pool *
pool_of(struct slate *slate, const struct candidate *candidate)
{
	return candidate->zone != NULL ? &candidate->zone->pool : &slate->own_pool;
}

/* ---- rings ---- */

/* Find the rings that CANDIDATE belongs in, and return their number. */
static size_t
rings_of(struct slate *slate, const struct candidate *candidate, struct ring *rings[2])
{
	bool is_suspect = candidate->entry.suspect_epoch != 0;

	rings[0] = &pool_of(slate, candidate)->rings[is_suspect];
	rings[1] = &slate->zones.rings[is_suspect];
	if (!slate->has_rings)
		return 0;
	return candidate->zone != NULL ? 2 : 1;
}

static bool
enter_rings(struct slate *slate, struct candidate *candidate)
{
	struct ring *rings[2];
	size_t count = rings_of(slate, candidate, rings);

	for (size_t i = 0; i < count; i++) {
		if (ring_insert(rings[i], &candidate->item))
			continue;
		while (i > 0)
			ring_remove(rings[--i], &candidate->item);
		return false;
	}
	return true;
}

static void
drop_rings(struct slate *slate)
{
	HASH_MAP_EACH (entry, &slate->candidates) {
		struct ring *rings[2];
		size_t count =
			rings_of(slate, HASH_ITEM(entry, struct candidate, by_health), rings);

		while (count > 0)
			ring_fini(rings[--count]);
	}
	slate->has_rings = false;
}

bool
slate_use_keys(struct slate *slate)
{
	if (slate->has_rings)
		return true;
	slate->has_rings = true;
	/* Not in the order of the keys, which would crowd a growing ring. */
	HASH_MAP_EACH (entry, &slate->candidates) {
		if (!enter_rings(slate, HASH_ITEM(entry, struct candidate, by_health))) {
			drop_rings(slate);
			return false;
		}
	}
	zones_form_groups(slate);
	return true;
}

/* ---- candidates ---- */

static uint64_t
warm_ms_of(const struct slate *slate, uint64_t since_ms)
{
	return slate->options->slow_start_ms != 0 ? since_ms + slate->options->slow_start_ms : 0;
}

static struct entry
entry_of(const struct slate *slate, const struct slate_change *change)
{
	unsigned weight = change->target->record->instance.weight;

	CHECK(weight > 0 && weight <= UINT16_MAX);
	return (struct entry){
		.target = change->target,
		.health = change->health,
		.warm_ms = warm_ms_of(slate, change->health->since_ms),
		.suspect_epoch = change->suspect_epoch,
		.weight = (uint16_t)weight,
		.tag = (uint16_t)change->target->key,
	};
}

static uint32_t
segment_of(const struct slate *slate, const struct entry *entry)
{
	enum synod_balance rule = slate->options->balance;

	return pool_segment_of(entry, rule == SYNOD_WEIGHTED || rule == SYNOD_LEAST_IN_USE);
}

static const char *
zone_name_of(const struct entry *entry)
{
	return entry->target->record->instance.zone;
}

static void
set_entry(struct candidate *candidate, const struct entry *entry)
{
	target_retain(entry->target);
	target_release(candidate->entry.target);
	candidate->entry = *entry;
	candidate->item = (struct ring_item){entry->target->key, entry->target->record->instance.id,
	                                     entry->weight};
}

/* Put CANDIDATE into its zone, pool and rings, or into none of them. */
static bool
link_candidate(struct slate *slate, struct candidate *candidate)
{
	bool is_linked;

	if (!zone_is_own(slate->options, candidate->entry.target)) {
		candidate->zone = zones_find_or_add(&slate->zones, zone_name_of(&candidate->entry));
		if (candidate->zone == NULL)
			return false;
	}
	is_linked = pool_reserve(pool_of(slate, candidate)) && enter_rings(slate, candidate);
	if (is_linked)
		pool_insert(pool_of(slate, candidate), candidate);
	zones_update(&slate->zones, candidate->zone);
	return is_linked;
}

static bool
add_candidate(struct slate *slate, const struct entry *entry)
{
	struct candidate *candidate = calloc(1, sizeof *candidate);

	if (candidate == NULL)
		return false;
	set_entry(candidate, entry);
	candidate->segment = segment_of(slate, entry);
	if (!link_candidate(slate, candidate)) {
		candidate_free(candidate);
		return false;
	}
	hash_map_insert(&slate->candidates, &candidate->by_health,
	                hash_integer((uintptr_t)entry->health));
	return true;
}

static void
remove_candidate(struct slate *slate, struct candidate *candidate)
{
	struct ring *rings[2];
	size_t count = rings_of(slate, candidate, rings);

	while (count > 0)
		ring_remove(rings[--count], &candidate->item);
	pool_remove(pool_of(slate, candidate), candidate);
	zones_update(&slate->zones, candidate->zone);
	hash_map_remove(&slate->candidates, &candidate->by_health);
	candidate_free(candidate);
}

/* Can CANDIDATE take ENTRY and keep its position, and so its turn in a round robin? */
static bool
stays_in_place(const struct slate *slate, const struct candidate *candidate,
               const struct entry *entry)
{
	return candidate->segment == segment_of(slate, entry) &&
	       (!zones_matter(slate->options) ||
	        strcmp(zone_name_of(&candidate->entry), zone_name_of(entry)) == 0);
}

static void
update_candidate(struct slate *slate, struct candidate *candidate, const struct entry *entry)
{
	struct ring *rings[2];
	size_t count = rings_of(slate, candidate, rings);

	set_entry(candidate, entry);
	while (count > 0)
		ring_reweigh(rings[--count], &candidate->item);
	pool_update(pool_of(slate, candidate), candidate);
	zones_update(&slate->zones, candidate->zone);
}

static bool
apply_change(struct slate *slate, const struct slate_change *change)
{
	struct candidate *candidate = HASH_ITEM(
		hash_map_find(&slate->candidates, hash_integer((uintptr_t)change->health)),
		struct candidate, by_health);
	struct entry entry;

	if (change->target == NULL) {
		if (candidate != NULL)
			remove_candidate(slate, candidate);
		return true;
	}
	entry = entry_of(slate, change);
	if (candidate != NULL && stays_in_place(slate, candidate, &entry)) {
		update_candidate(slate, candidate, &entry);
		return true;
	}
	if (candidate != NULL)
		remove_candidate(slate, candidate);
	return add_candidate(slate, &entry);
}

bool
slate_apply(struct slate *slate, const struct slate_update *update)
{
	for (const struct slate_change *change = update->changes; change != NULL;
	     change = change->next) {
		if (!apply_change(slate, change))
			return false;
	}
	slate->with_suspects = update->with_suspects;
	slate->suspect_epoch = update->suspect_epoch;
	slate->suspects_warm_ms = warm_ms_of(slate, update->suspects_since_ms);
	zones_form_groups(slate);
	return true;
}

void
slate_update_tally(struct balance_options *options, const struct slate_update *update)
{
	for (const struct slate_change *change = update->changes; change != NULL;
	     change = change->next) {
		struct tally_role role = {.is_present = change->is_present};

		if (change->target != NULL) {
			role.weight = change->target->record->instance.weight;
			role.is_remote = !zone_is_own(options, change->target);
			role.is_suspect = change->suspect_epoch != 0;
		}
		tally_set_role(&options->tally, change->health, role);
	}
}
