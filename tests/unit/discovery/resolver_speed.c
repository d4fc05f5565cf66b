/*
 * A benchmark: the CPU time of a resolver for a state, a change and a pick, by rule and size.  The
 * results are printed, not asserted.  RESOLVER_SPEED_INSTANCES sets the largest size (100).
 */
#include <pthread.h>
#include <time.h>

#include "tests/unit/discovery/fed_resolver.h"

#define BATCH_NS 5000000
#define THREADS  4

static double
thread_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	return (double)now.tv_sec * 1e9 + (double)now.tv_nsec;
}

static struct fed_instance *instances;
static size_t instance_count;

/* Two changes: an instance leaves and returns. */
static void
restart(unsigned round)
{
	const struct fed_instance *instance = &instances[round * UINT64_C(7919) % instance_count];

	fed_change(instance, SYNOD_DELETED, false);
	fed_change(instance, SYNOD_CREATED, false);
}

static void
call(unsigned round)
{
	const struct synod_pick_options options = {.key = &round, .key_size = sizeof round};
	struct synod_pick pick;

	if (synod_resolver_pick(fed.resolver, &options, &pick) != SYNOD_OK)
		abort();
	synod_pick_done(&pick, SYNOD_SUCCEEDED);
}

/* Return the mean time of OPERATION in the fastest of three batches. */
static double
measure_ns(void (*operation)(unsigned round), unsigned round)
{
	double best = 0;

	for (unsigned batch = 0; batch < 3; batch++) {
		double begun = thread_ns(), used = 0;
		unsigned first = round;

		for (unsigned count = 1; used < BATCH_NS; count *= 2) {
			for (unsigned i = 0; i < count; i++)
				operation(round++);
			used = thread_ns() - begun;
		}
		used /= round - first;
		best = batch == 0 || used < best ? used : best;
	}
	return best;
}

static void *
measure_calls(void *context)
{
	*(double *)context = measure_ns(call, (unsigned)(uintptr_t)context << 20);
	return NULL;
}

static double
measure_threads_ns(void)
{
	pthread_t threads[THREADS];
	double ns[THREADS], sum = 0;

	for (unsigned i = 0; i < THREADS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, measure_calls, &ns[i]), 0);
	for (unsigned i = 0; i < THREADS; i++) {
		pthread_join(threads[i], NULL);
		sum += ns[i];
	}
	return sum / THREADS;
}

static void
report(const char *name, enum synod_balance balance, const char *zone)
{
	double state_ns, change_ns, pick_ns;

	fed_open(&(struct synod_resolver_options){.balance = balance, .zone = zone});
	state_ns = thread_ns();
	fed_state(instances, instance_count, 50);
	state_ns = thread_ns() - state_ns;
	change_ns = measure_ns(restart, 0) / 2;
	pick_ns = measure_ns(call, 0);
	print_message("%-18s %6zu instances: state %7.2f ms, change %8.1f us, pick %7.0f ns, "
	              "with %d threads %7.0f ns\n",
	              name, instance_count, state_ns / 1e6, change_ns / 1e3, pick_ns, THREADS,
	              measure_threads_ns());
	assert_int_equal(fed_status().usable, instance_count);
	fed_close();
}

static void
reports_the_cost_by_rule_and_size(void **state)
{
	const char *largest = getenv("RESOLVER_SPEED_INSTANCES");
	size_t count_max = largest != NULL ? strtoul(largest, NULL, 10) : 100;

	(void)state;
	for (instance_count = 100; instance_count <= count_max; instance_count *= 10) {
		instances = calloc(instance_count, sizeof *instances);
		assert_non_null(instances);
		for (unsigned i = 0; i < instance_count; i++) /* z0 is light, and spills over */
			instances[i] = (struct fed_instance){
				.number = i, .weight = i % 3 == 0 ? 50 : 100, .zone = i % 3};
		report("two choices", SYNOD_TWO_CHOICES, NULL);
		report("round robin", SYNOD_ROUND_ROBIN, NULL);
		report("weighted", SYNOD_WEIGHTED, NULL);
		report("least in use", SYNOD_LEAST_IN_USE, NULL);
		report("hash", SYNOD_HASH, NULL);
		report("two choices, zones", SYNOD_TWO_CHOICES, "z0");
		report("hash, zones", SYNOD_HASH, "z0");
		free(instances);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(reports_the_cost_by_rule_and_size)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
