/*
 * After every random change, a resolver must agree with a computation from scratch.  Seeds are
 * fixed; RESOLVER_MODEL_SEEDS sets how many are run.
 */
/* test: omit=tsan */
#include "tests/support/random.h"
#include "tests/unit/discovery/fed_resolver.h"
#include "tests/unit/discovery/instrumented.h"

#define COUNT_MAX     48
#define ZONES_MAX     14
#define STEPS         250
#define SLOW_START_MS 700
#define OPEN_MS       3000

enum part {
	NOWHERE,
	OWN,
	SPILL,
	REST
};

struct modelled {
	struct fed_instance said;
	bool is_present;
	enum part part; /* NOWHERE: not usable */
	uint64_t since_ms;
	uint64_t opened_ms; /* 0: its breaker is closed */
};

static struct {
	struct random random;
	struct synod_resolver_options options;
	struct modelled instances[COUNT_MAX];
	unsigned count;
	unsigned zone_count;
	unsigned brake_percent;
	bool uses_keys;
	struct synod_resolver_status status;
	unsigned zones_in_use;
} model;

static unsigned
below(unsigned bound)
{
	return (unsigned)random_below(&model.random, bound);
}

/* ---- from scratch ---- */

static bool
matches(const struct modelled *instance)
{
	return instance->is_present && !instance->said.is_malformed && !instance->said.is_critical;
}

static void
compute_usable(void)
{
	struct synod_resolver_status status = {0};
	bool has_others = false;

	for (struct modelled *it = model.instances; it < model.instances + model.count; it++) {
		status.instances += it->is_present;
		status.suspects += it->is_present && it->said.is_suspect;
		status.malformed += it->is_present && it->said.is_malformed;
		status.open += it->is_present && fed.now_ms < it->opened_ms + OPEN_MS;
		has_others |= matches(it) && !it->said.is_suspect;
	}
	status.brake_holds = brake_holds(status.suspects, status.instances, model.brake_percent);
	for (struct modelled *it = model.instances; it < model.instances + model.count; it++) {
		bool is_usable =
			matches(it) && (!it->said.is_suspect || status.brake_holds || !has_others);

		if (is_usable && it->part == NOWHERE)
			it->since_ms = fed.now_ms;
		it->part = is_usable ? OWN : NOWHERE;
		status.usable += is_usable;
	}
	model.status = status;
}

static void
compute_zones(void)
{
	uint64_t weights[ZONES_MAX] = {0}, total = 0;
	bool has_surplus[ZONES_MAX] = {0}, any_surplus = false;

	for (struct modelled *it = model.instances; it < model.instances + model.count; it++) {
		weights[it->said.zone] += it->part != NOWHERE ? it->said.weight : 0;
		total += it->part != NOWHERE ? it->said.weight : 0;
	}
	model.zones_in_use = 1;
	for (unsigned zone = 1; zone < ZONES_MAX; zone++)
		model.zones_in_use += weights[zone] > 0;
	for (unsigned zone = 1; zone < ZONES_MAX; zone++)
		any_surplus |= has_surplus[zone] = weights[zone] * model.zones_in_use > total;
	for (struct modelled *it = model.instances; it < model.instances + model.count; it++) {
		if (it->part != NOWHERE && model.options.zone != NULL && it->said.zone != 0)
			it->part = has_surplus[it->said.zone] || !any_surplus ? SPILL : REST;
	}
}

static uint64_t
key_of(const struct modelled *instance)
{
	char id[16];

	return XXH3_64bits(id, (size_t)snprintf(id, sizeof id, "i%06u", instance->said.number));
}

/* The nearest instance of PART clockwise from PLACE. */
static const struct modelled *
next_on_ring(enum part part, uint64_t place, const uint64_t *keys, bool must_be_closed)
{
	const struct modelled *next = NULL;

	for (struct modelled *it = model.instances; it < model.instances + model.count; it++) {
		if (it->part == part && !(must_be_closed && it->opened_ms != 0) &&
		    (next == NULL ||
		     keys[it->said.number] - place < keys[next->said.number] - place))
			next = it;
	}
	return next;
}

static const struct modelled *
owner_in(enum part part, XXH128_hash_t hash, const uint64_t *keys)
{
	const struct modelled *owner = NULL;
	float nearest = 0;

	for (unsigned probe = 0; probe < 21; probe++) {
		uint64_t place = hash.low64 + probe * (hash.high64 | 1);
		const struct modelled *next = next_on_ring(part, place, keys, false);
		float distance;

		if (next == NULL || next->opened_ms != 0)
			continue;
		distance = (float)((keys[next->said.number] - place) >> 1) *
		           (1.0F / (float)next->said.weight);
		if (owner == NULL || distance < nearest) {
			owner = next;
			nearest = distance;
		}
	}
	return owner != NULL ? owner : next_on_ring(part, hash.low64, keys, true);
}

/* NULL: any instance. */
static const struct modelled *
owner_of(uint64_t key, const uint64_t *keys)
{
	XXH128_hash_t hash = XXH3_128bits(&key, sizeof key);
	double own = 0, all = 0, share;

	for (struct modelled *it = model.instances; it < model.instances + model.count; it++) {
		own += it->part == OWN && it->opened_ms == 0 ? it->said.weight : 0;
		all += it->part != NOWHERE && it->opened_ms == 0 ? it->said.weight : 0;
	}
	share = own * model.zones_in_use;
	if (own > 0 &&
	    (share >= all || (uint32_t)hash.low64 < (uint32_t)(share / all * 4294967295.0)))
		return owner_in(OWN, hash, keys);
	return owner_in(SPILL, hash, keys);
}

/* ---- comparisons ---- */

/* GROUP consists of the instances of the parts from FIRST to LAST. */
static void
assert_group(const struct slate *slate, const struct group *group, enum part first, enum part last)
{
	uint64_t expected = 0, found = 0, weight = 0;

	for (struct modelled *it = model.instances; it < model.instances + model.count; it++)
		expected |= (uint64_t)(it->part >= first && it->part <= last) << it->said.number;
	for (size_t i = 0; i < group->count; i++) {
		const struct entry *entry = group_entry(group, i);
		unsigned number = fed_number_of(entry->target->record->instance.id);

		assert_false(found >> number & 1);
		found |= UINT64_C(1) << number;
		assert_int_equal(entry->weight, model.instances[number].said.weight);
		assert_int_equal(entry_warm_ms(slate, entry),
		                 model.instances[number].since_ms + SLOW_START_MS);
		weight += entry->weight;
	}
	assert_int_equal(found, expected);
	assert_int_equal(group->weight, weight);
}

/* The segments are what a weighted draw relies on. */
static void
assert_segments(const struct pool *pool)
{
	for (uint32_t segment = 0, position = 0; segment < POOL_SEGMENTS; segment++) {
		uint64_t weight = 0;

		for (; position < pool->ends[segment]; position++) {
			weight += pool->entries[position].weight;
			if (model.options.balance == SYNOD_WEIGHTED)
				assert_int_equal(pool->entries[position].weight >>
				                         segment % POOL_CLASSES,
				                 1);
		}
		assert_int_equal(pool->weights[segment], weight);
	}
}

static void
assert_slate(const struct slate *slate)
{
	assert_group(slate, &slate->own, OWN, OWN);
	assert_group(slate, &slate->spill, SPILL, SPILL);
	assert_group(slate, &slate->remote, SPILL, REST);
	assert_segments(&slate->own_pool);
	HASH_MAP_EACH (entry, &slate->zones.by_name)
		assert_segments(&HASH_ITEM(entry, struct zone, by_name)->pool);
}

static void
assert_status_and_list(void)
{
	struct synod_resolver_status status = fed_status();
	struct synod_instances *list = NULL;
	unsigned next_number = 0;

	assert_int_equal(status.instances, model.status.instances);
	assert_int_equal(status.usable, model.status.usable);
	assert_int_equal(status.suspects, model.status.suspects);
	assert_int_equal(status.malformed, model.status.malformed);
	assert_int_equal(status.open, model.status.open);
	assert_int_equal(status.brake_holds, model.status.brake_holds);
	assert_int_equal(synod_resolver_list(fed.resolver, NULL, &list), SYNOD_OK);
	assert_int_equal(list->count, status.instances - status.malformed);
	for (size_t i = 0; i < list->count; i++) {
		unsigned number = fed_number_of(list->instances[i]->id);

		assert_in_range(number, next_number, model.count - 1);
		assert_true(model.instances[number].is_present);
		assert_false(model.instances[number].said.is_malformed);
		next_number = number + 1;
	}
	synod_instances_free(list);
}

/* Picks ask the breakers at an early time, when all that have opened are still open. */
static void
assert_picks(const uint64_t *keys)
{
	uint64_t key = random_next(&model.random);
	const struct synod_pick_options options = {.key = &key, .key_size = sizeof key};
	const struct modelled *owner = model.uses_keys ? owner_of(key, keys) : NULL;
	struct picker *picker = fed.resolver->picker;
	bool can_pick = false;
	struct target *target = NULL;
	struct modelled *picked;
	int error = slate_pick(picker->slate, &options, &picker->stripes[0].chance, 1, &target);

	for (struct modelled *it = model.instances; it < model.instances + model.count; it++)
		can_pick |= it->part != NOWHERE && it->opened_ms == 0;
	if (!can_pick) {
		assert_int_equal(error, model.status.usable > 0 ? SYNOD_BUSY : SYNOD_NOT_FOUND);
		return;
	}
	assert_int_equal(error, SYNOD_OK);
	picked = &model.instances[fed_number_of(target->record->instance.id)];
	assert_true(picked->part != NOWHERE && picked->opened_ms == 0);
	assert_true(owner == NULL || picked == owner);
	if (below(100) == 0)
		picked->opened_ms = fed.now_ms;
	target_done(target, &picker->options,
	            picked->opened_ms != 0 ? SYNOD_FAILED : SYNOD_SUCCEEDED, fed.now_ms,
	            fed.now_ms);
}

/* ---- random histories ---- */

static void
invent(struct modelled *instance)
{
	static const unsigned weights[] = {100, 100, 100, 100, 1, 64, 127, 128, 300, 65535};

	instance->is_present = true;
	instance->said = (struct fed_instance){
		.number = (unsigned)(instance - model.instances),
		.weight = weights[below(model.zone_count > 4 ? 9 : 10)],
		.zone = below(3) != 0 ? instance->said.zone : below(model.zone_count),
		.is_critical = below(10) == 0,
		.is_malformed = below(20) == 0,
	};
}

static void
send_change(unsigned expiry_percent, bool more)
{
	struct modelled *instance = &model.instances[below(model.count)];
	enum synod_change_kind kind = instance->is_present ? SYNOD_MODIFIED : SYNOD_CREATED;

	if (instance->is_present && below(100) < expiry_percent) {
		instance->said.is_suspect = true;
	} else if (instance->is_present && below(4) == 0) {
		instance->is_present = false;
		kind = SYNOD_DELETED;
	} else {
		invent(instance);
	}
	fed_change(&instance->said, kind, more);
}

static void
send_state(void)
{
	struct fed_instance present[COUNT_MAX];
	size_t count = 0;

	for (struct modelled *it = model.instances; it < model.instances + model.count; it++) {
		if (it->is_present)
			present[count++] = it->said;
	}
	fed_state(present, count, model.brake_percent);
}

static void
send_revision(unsigned step)
{
	if (below(40) == 0) { /* after a disconnection */
		model.brake_percent = 10 + 30 * below(4);
		model.instances[below(model.count)].is_present = false;
		invent(&model.instances[below(model.count)]);
		send_state();
		return;
	}
	for (unsigned left = below(4) == 0 ? 2 + below(8) : 1; left > 0; left--)
		send_change(step / 40 % 2 == 0 ? 10 : 85, left > 1);
}

static void
take_step(unsigned step)
{
	fed.now_ms += below(50);
	failing_allocation = below(8) == 0 ? allocations + 1 + below(6) : 0;
	if (!model.uses_keys && below(100) == 0)
		model.uses_keys = synod_resolver_use_keys(fed.resolver) == SYNOD_OK;
	send_revision(step);
	failing_allocation = 0;
	if (fed.resolver->is_broken) { /* the feed begins again */
		assert_int_equal(fed_status().error, SYNOD_NO_MEMORY);
		fed.resolver->is_broken = false;
		fed.resolver->is_in_state = false;
		send_state();
	}
}

static void
run_seed(uint64_t seed)
{
	static const unsigned zone_counts[] = {1, 2, 3, 4, ZONES_MAX};
	uint64_t keys[COUNT_MAX] = {0};

	memset(&model, 0, sizeof model);
	model.random = random_for(seed, 0);
	model.count = below(4) == 0 ? 1 + below(8) : COUNT_MAX;
	model.zone_count = zone_counts[seed % 5];
	model.brake_percent = 50;
	model.options = (struct synod_resolver_options){
		.balance = (enum synod_balance)(seed % 6),
		.zone = below(5) != 0 ? "z0" : NULL,
		.breaker = {.failures = 1, .open_ms = OPEN_MS},
		.slow_start_ms = SLOW_START_MS,
	};
	model.uses_keys = model.options.balance == SYNOD_HASH;
	for (unsigned i = 0; i < model.count; i++) {
		model.instances[i].said =
			(struct fed_instance){.number = i, .zone = below(model.zone_count)};
		keys[i] = key_of(&model.instances[i]);
	}
	fed_open(&model.options);
	send_state();
	for (unsigned step = 0; step < STEPS; step++) {
		take_step(step);
		compute_usable();
		compute_zones();
		assert_status_and_list();
		assert_slate(fed.resolver->picker->slate);
		assert_slate(fed.resolver->picker->spare);
		for (unsigned i = 0; i < 3; i++)
			assert_picks(keys);
	}
	fed_close();
}

static void
agrees_with_a_computation_from_scratch(void **state)
{
	const char *seeds = getenv("RESOLVER_MODEL_SEEDS");
	uint64_t count = seeds != NULL ? strtoull(seeds, NULL, 10) : 60;

	(void)state;
	for (uint64_t seed = 0; seed < count; seed++) {
		print_message("seed %u\n", (unsigned)seed);
		run_seed(seed);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(agrees_with_a_computation_from_scratch)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
