/* The rules of balancing: each draws one of a group. */
#include "client/discovery/balance/slate.h"

/* So often one pick turns down young targets before it takes what comes. */
#define DRAWS_MAX 8

/* For so many entries, LEAST_IN_USE makes one draw in search of an idle one. */
#define ENTRIES_PER_DRAW 32

/* Weights are compared as so many parts each, so that a young target's can be a tenth. */
#define PARTS       1024u
#define PARTS_BEGIN 102u

/* ---- slow start ---- */

/* How many of its PARTS a young entry's weight has grown to. */
static uint64_t
grown_parts(const struct picking *picking, const struct entry *entry)
{
	uint64_t slow_start_ms = picking->slate->options->slow_start_ms;
	uint64_t begun_ms = entry_warm_ms(picking->slate, entry) - slow_start_ms;
	uint64_t age_ms = picking->now_ms > begun_ms ? picking->now_ms - begun_ms : 0;

	return PARTS_BEGIN + (PARTS - PARTS_BEGIN) * age_ms / slow_start_ms;
}

static uint64_t
grown_weight(const struct picking *picking, const struct entry *entry)
{
	if (picking->now_ms >= entry_warm_ms(picking->slate, entry))
		return (uint64_t)entry->weight * PARTS;
	return entry->weight * grown_parts(picking, entry);
}

static bool
is_turned_down(struct picking *picking, const struct entry *entry)
{
	if (picking->now_ms >= entry_warm_ms(picking->slate, entry))
		return false;
	return scale((uint32_t)(chance_next(picking->chance) >> 32), PARTS) >=
	       grown_parts(picking, entry);
}

/* ---- rules that compare ---- */

static uint64_t
in_use_of(const struct entry *entry)
{
	return atomic_load_explicit(&entry->health->in_use, memory_order_relaxed);
}

/* Of A and B the one with less in use by weight. */
static const struct entry *
less_in_use(struct picking *picking, const struct entry *a, const struct entry *b)
{
	uint64_t weight_a = grown_weight(picking, a), weight_b = grown_weight(picking, b);
	uint64_t in_use_a = in_use_of(a) * weight_b, in_use_b = in_use_of(b) * weight_a;

	if (in_use_a != in_use_b)
		return in_use_a < in_use_b ? a : b;
	return scale((uint32_t)(chance_next(picking->chance) >> 32), weight_a + weight_b) < weight_a
	               ? a
	               : b;
}

/* M. Mitzenmacher, "The Power of Two Choices in Randomized Load Balancing", 2001. */
static const struct entry *
draw_two_choices(const struct group *group, struct picking *picking)
{
	uint64_t random = chance_next(picking->chance);
	size_t first = scale((uint32_t)(random >> 32), group->count);
	size_t second;
	const struct entry *a = group_entry(group, first), *b;

	if (group->count == 1)
		return a;
	second = scale((uint32_t)random, group->count - 1);
	second += second >= first;
	b = group_entry(group, second);
	if (!entry_can_take(picking, a))
		return b;
	if (!entry_can_take(picking, b))
		return a;
	return less_in_use(picking, a, b);
}

struct least {
	const struct entry *entry;
	uint64_t in_use;
	uint64_t weight;
	uint64_t tied_weight;
};

/* Among those with the least, one at random by weight: each new one replaces the one before with
 * its part of the weights so far (M.-T. Chao, 1982). */
static struct least
find_least(struct picking *picking, const struct entry *entries, size_t count, struct least best)
{
	for (size_t i = 0; i < count; i++) {
		const struct entry *entry = &entries[i];
		uint64_t weight = grown_weight(picking, entry), in_use = in_use_of(entry);

		if (best.entry != NULL && in_use * best.weight > best.in_use * weight)
			continue;
		if (!entry_can_take(picking, entry))
			continue;
		if (best.entry == NULL || in_use * best.weight < best.in_use * weight)
			best.tied_weight = 0;
		best.tied_weight += weight;
		if (best.tied_weight != weight && (double)(chance_next(picking->chance) >> 11) *
		                                                  0x1p-53 *
		                                                  (double)best.tied_weight >=
		                                          (double)weight)
			continue;
		best = (struct least){entry, in_use, weight, best.tied_weight};
	}
	return best;
}

static const struct entry *draw_weighted(const struct group *group, struct picking *picking);

/* An idle entry is among the least used, and these draws break the tie as find_least() does.  They
 * stop when a look at every entry is about as cheap. */
static const struct entry *
draw_idle(const struct group *group, struct picking *picking)
{
	for (size_t i = 0; i < group->count / ENTRIES_PER_DRAW; i++) {
		const struct entry *entry = draw_weighted(group, picking);

		if (in_use_of(entry) == 0 && !is_turned_down(picking, entry) &&
		    entry_can_take(picking, entry))
			return entry;
	}
	return NULL;
}

static const struct entry *
draw_least_in_use(const struct group *group, struct picking *picking)
{
	const struct entry *idle = draw_idle(group, picking);
	struct least best = {0};

	if (idle != NULL)
		return idle;
	for (size_t index = 0, count; index < group->count; index += count) {
		uint64_t offset = index;
		const struct pool *pool = group_pool_at(group, ORDERED_COUNT, &offset);

		count = pool_count(pool, picking->slate->with_suspects);
		best = find_least(picking, pool->entries, count, best);
	}
	return best.entry;
}

/* ---- rules that do not ---- */

static const struct entry *
draw_round_robin(const struct group *group, struct picking *picking)
{
	uint64_t turn = picking->chance->turns[group->is_remote];

	if (turn >= group->count)
		turn %= group->count;
	picking->chance->turns[group->is_remote] = turn + 1 < group->count ? turn + 1 : 0;
	return group_entry(group, turn);
}

static const struct entry *
draw_random(const struct group *group, struct picking *picking)
{
	return group_entry(group,
	                   scale((uint32_t)(chance_next(picking->chance) >> 32), group->count));
}

static const struct entry *
draw_weighted(const struct group *group, struct picking *picking)
{
	uint64_t offset = chance_next(picking->chance) % group->weight;
	const struct pool *pool = group_pool_at(group, ORDERED_WEIGHT, &offset);

	return pool_draw(pool, offset, picking->chance);
}

/* ---- consistent hashing ---- */

struct search {
	const struct group *group;
	const struct picking *picking;
	double bound; /* of a weight of one */
};

static const struct candidate *
candidate_of(const struct ring_item *item)
{
	return (const struct candidate *)item;
}

static bool
is_in_group(void *context, const struct ring_item *item)
{
	const struct search *search = context;

	return candidate_of(item)->zone->pool.totals[search->picking->slate->with_suspects] >=
	       search->group->zone_weight_min;
}

/* The bound is rounded up, as the paper has it: so somebody is always below it. */
static bool
has_room(void *context, const struct ring_item *item)
{
	const struct search *search = context;
	const struct entry *entry = &candidate_of(item)->entry;

	return (double)in_use_of(entry) < search->bound * entry->weight &&
	       entry_can_take(search->picking, entry);
}

static bool
can_take(void *context, const struct ring_item *item)
{
	const struct search *search = context;

	return entry_can_take(search->picking, &candidate_of(item)->entry);
}

static const struct entry *
draw_hash(const struct group *group, struct picking *picking)
{
	const struct balance_options *options = picking->slate->options;
	uint64_t in_use =
		atomic_load_explicit(&options->in_use[group->is_remote], memory_order_relaxed);
	struct search search = {group, picking, group->bound * (double)(in_use + 1)};
	struct ring_search rings = {
		.rings = group->rings,
		.ring_count = group->ring_count,
		.is_included = group->zone_weight_min > 0 ? is_in_group : NULL,
		.has_room = has_room,
		.context = &search,
	};
	const struct ring_item *item = NULL;

	/* Keys under another rule have no bound on the load. */
	if (options->balance == SYNOD_HASH)
		item = ring_find(&rings, picking->key_low, picking->key_high);
	/* Those below their bound are all broken or full: better too much than nothing. */
	if (item == NULL) {
		rings.has_room = can_take;
		item = ring_find(&rings, picking->key_low, picking->key_high);
	}
	return item != NULL ? &candidate_of(item)->entry : NULL;
}

/* ---- all of them ---- */

static const struct rule {
	const struct entry *(*draw)(const struct group *group, struct picking *picking);
	bool turns_down; /* young ones; the others compare weights, or do without */
} rules[] = {
	[SYNOD_TWO_CHOICES] = {draw_two_choices, false},
	[SYNOD_ROUND_ROBIN] = {draw_round_robin, true},
	[SYNOD_RANDOM] = {draw_random, true},
	[SYNOD_WEIGHTED] = {draw_weighted, true},
	[SYNOD_LEAST_IN_USE] = {draw_least_in_use, false},
	[SYNOD_HASH] = {draw_hash, false},
};

const struct entry *
group_draw(const struct group *group, struct picking *picking)
{
	const struct rule *rule = &rules[picking->rule];
	const struct entry *entry = rule->draw(group, picking);

	if (rule->turns_down)
		for (unsigned i = 1; i < DRAWS_MAX && is_turned_down(picking, entry); i++)
			entry = rule->draw(group, picking);
	return entry;
}
