/* The work of a resolver for a change does not grow with the service.  It is counted, not timed. */
/* test: omit=tsan */
#include "tests/unit/discovery/fed_resolver.h"
#include "tests/unit/discovery/instrumented.h"

#define SMALL  120
#define LARGE  3840
#define ROUNDS 120

struct scenario {
	enum synod_balance balance;
	unsigned zone_count; /* 0: one for each instance */
	bool has_suspects;   /* half of the instances, so that changes switch the brake */
	bool has_open_breakers;
	bool uses_keys;
};

static struct fed_instance instances[LARGE];

static void
never_done(void *context, int error)
{
	(void)context;
	fail_msg("the wait ended with error %d", error);
}

static void
open_breakers(size_t count)
{
	while (fed_status().open < count / 4) {
		struct synod_pick pick;

		assert_int_equal(synod_resolver_pick(fed.resolver, NULL, &pick), SYNOD_OK);
		synod_pick_done(&pick, SYNOD_FAILED);
	}
}

static void
begin(const struct scenario *scenario, unsigned count)
{
	fed_open(&(struct synod_resolver_options){
		.balance = scenario->balance,
		.zone = "z0",
		.filter.health = 1U << SYNOD_PASSING,
		.breaker = {.failures = 1, .open_ms = 30000},
		.slow_start_ms = 5000,
	});
	for (unsigned i = 0; i < count; i++)
		instances[i] = (struct fed_instance){
			.number = i,
			.weight = 100,
			.zone = scenario->zone_count != 0 ? i % scenario->zone_count : i,
			.is_suspect = scenario->has_suspects && i >= count / 2,
		};
	fed_state(instances, count, 50);
	if (scenario->uses_keys)
		assert_int_equal(synod_resolver_use_keys(fed.resolver), SYNOD_OK);
	if (scenario->has_open_breakers)
		open_breakers(count);
}

/* A change, and what an application does between changes. */
static void
change_and_use(const struct scenario *scenario, const struct fed_instance *instance,
               enum synod_change_kind kind)
{
	const struct synod_pick_options options = {.key = &fed.revision,
	                                           .key_size = sizeof fed.revision};
	uint64_t allocations_before;
	struct synod_pick pick;

	fed.now_ms += 30;
	fed_change(instance, kind, false);
	assert_int_equal(fed_status().brake_holds,
	                 scenario->has_suspects && (instance->is_suspect || kind == SYNOD_DELETED));
	assert_int_equal(synod_resolver_wait(fed.resolver, LARGE + 1, 0), SYNOD_TIMEOUT);
	allocations_before = allocations;
	assert_int_equal(synod_resolver_pick(fed.resolver, &options, &pick), SYNOD_OK);
	synod_pick_done(&pick, SYNOD_SUCCEEDED);
	assert_int_equal(allocations, allocations_before);
}

static void
restart(const struct scenario *scenario, struct fed_instance instance)
{
	instance.is_suspect = true;
	change_and_use(scenario, &instance, SYNOD_MODIFIED);
	change_and_use(scenario, &instance, SYNOD_DELETED);
	instance.is_suspect = false;
	instance.is_critical = true;
	change_and_use(scenario, &instance, SYNOD_CREATED);
	instance.is_critical = false;
	instance.weight = 7;
	change_and_use(scenario, &instance, SYNOD_MODIFIED);
	instance.weight = 100;
	change_and_use(scenario, &instance, SYNOD_MODIFIED);
}

static uint64_t
work_of_restarts(const struct scenario *scenario, unsigned count)
{
	struct resolver_waiter waiter = {.count = LARGE + 1, .done = never_done};
	uint64_t total;

	begin(scenario, count);
	assert_int_equal(resolver_wait_begin(fed.resolver, &waiter), SYNOD_TIMEOUT);
	work = 0;
	for (unsigned round = 0; round < ROUNDS; round++)
		restart(scenario, instances[round * 37 % (count / 2)]);
	total = work;
	resolver_wait_end(fed.resolver, &waiter);
	fed_close();
	return total;
}

/* With 32 times the instances, a tree is 1.7 times as deep. */
static void
assert_flat(struct scenario scenario)
{
	uint64_t small = work_of_restarts(&scenario, SMALL);
	uint64_t large = work_of_restarts(&scenario, LARGE);

	print_message("rule %d: %u steps for a change among %u instances, %u among %u\n",
	              scenario.balance, (unsigned)(small / ROUNDS / 5), SMALL,
	              (unsigned)(large / ROUNDS / 5), LARGE);
	assert_in_range(large, 50 * ROUNDS, 17 * small / 10);
}

static void
assert_flat_for_each_rule(struct scenario scenario)
{
	for (scenario.balance = SYNOD_TWO_CHOICES; scenario.balance <= SYNOD_HASH;
	     scenario.balance++)
		assert_flat(scenario);
}

static void
restarts_that_switch_the_brake_and_the_spill_over(void **state)
{
	(void)state;
	assert_flat_for_each_rule((struct scenario){.zone_count = 3, .has_suspects = true});
}

static void
restarts_with_a_zone_for_each_instance(void **state)
{
	(void)state;
	assert_flat((struct scenario){.balance = SYNOD_WEIGHTED});
	assert_flat((struct scenario){.balance = SYNOD_HASH});
}

static void
restarts_with_open_breakers(void **state)
{
	(void)state;
	assert_flat((struct scenario){.zone_count = 3, .has_open_breakers = true});
}

static void
restarts_with_keys_under_another_rule(void **state)
{
	(void)state;
	assert_flat((struct scenario){.zone_count = 1, .has_suspects = true, .uses_keys = true});
}

static void
a_resolver_without_keys_has_no_ring(void **state)
{
	(void)state;
	begin(&(struct scenario){.zone_count = 1}, SMALL);
	assert_null(fed.resolver->picker->slate->own_pool.rings[0].points);
	assert_int_equal(synod_resolver_use_keys(fed.resolver), SYNOD_OK);
	assert_int_equal(fed.resolver->picker->slate->own_pool.rings[0].count, SMALL);
	fed_close();
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(restarts_that_switch_the_brake_and_the_spill_over),
		cmocka_unit_test(restarts_with_a_zone_for_each_instance),
		cmocka_unit_test(restarts_with_open_breakers),
		cmocka_unit_test(restarts_with_keys_under_another_rule),
		cmocka_unit_test(a_resolver_without_keys_has_no_ring),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
