/* Whose read is served next: little waits for little, and nobody's own reads change their order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/executor/readers.h"

#define CLIENTS 20

static struct readers readers;
static struct client clients[CLIENTS];
static struct pending reads[CLIENTS][100];
static uint64_t elapsed_us, paused_us;

static uint64_t
now_us(struct clock *)
{
	return elapsed_us;
}

static uint64_t
thread_us(struct clock *)
{
	return elapsed_us - paused_us;
}

static const struct clock_ops clock_ops = {.now_us = now_us, .thread_us = thread_us};
static struct clock fake_clock = {&clock_ops};

/* Charge CLIENT for a read of CPU_US, during which the thread also did not run for PAUSE_US. */
static void
charge(struct client *client, unsigned cpu_us, unsigned pause_us)
{
	uint64_t before_us = readers_begin_slice(&readers, &fake_clock);

	elapsed_us += cpu_us + pause_us - 1; /* readers_charge() rounds up */
	paused_us += pause_us;
	readers_charge(&readers, &fake_clock, client, before_us);
}

static int
begin(void **state)
{
	(void)state;
	readers_fini(&readers);
	readers = (struct readers){0};
	for (unsigned i = 0; i < CLIENTS; i++) {
		clients[i] = (struct client){0};
		for (unsigned j = 0; j < 100; j++)
			reads[i][j] = (struct pending){.client = &clients[i], .xid = j};
	}
	return 0;
}

static void
ask(unsigned client, unsigned first, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		readers_add(&readers, &reads[client][first + i]);
}

/* Serve the next one, in TOOK_US; whose it was. */
static unsigned
serve(unsigned took_us, uint64_t *number)
{
	struct pending *pending = readers_next(&readers);

	assert_non_null(pending);
	if (took_us > 0)
		charge(pending->client, took_us, 0);
	*number = pending->xid;
	return (unsigned)(pending->client - clients);
}

static void
who_asks_for_little_waits_for_one_read_of_a_crowd(void **state)
{
	uint64_t number;

	(void)state;
	ask(0, 0, 100);
	while (serve(5, &number) == 0 && number < 20)
		;
	ask(1, 0, 1);
	assert_int_equal(serve(5, &number), 1);
	assert_int_equal(serve(5, &number), 0);
	assert_int_equal(number, 21);
}

static void
connections_share_the_time_and_each_keeps_its_order(void **state)
{
	uint64_t number, next[2] = {0, 0};
	unsigned took_us[2] = {0, 0};

	(void)state;
	ask(0, 0, 100);
	ask(1, 0, 100);
	while (next[1] < 100) { /* whose reads take a fifth of the other's */
		unsigned client = serve(5, &number);

		assert_int_equal(number, next[client]++);
		if (client == 0)
			charge(&clients[0], 20, 0);
		took_us[client] += client == 0 ? 25 : 5;
	}
	assert_in_range(took_us[0], took_us[1] - 75, took_us[1] + 75);
}

static void
nothing_is_left_of_who_has_been_served(void **state)
{
	uint64_t number;

	(void)state;
	assert_int_equal(readers_next_position_us(&readers), DEADLINE_NEVER);
	ask(0, 0, 2);
	ask(2, 0, 1);
	assert_int_equal(readers_next_position_us(&readers), 0);
	assert_int_equal(serve(1000, &number), 0);
	assert_int_equal(serve(1, &number), 2);
	assert_int_equal(serve(1, &number), 0);
	assert_int_equal(number, 1);
	assert_int_equal(readers_next_position_us(&readers), DEADLINE_NEVER);
	assert_null(readers_next(&readers));
	ask(0, 2, 1);
	assert_int_equal(serve(1, &number), 0);
}

/* Client 0 pipelines small reads.  Each other one sends its next read when it has a response. */
static void
assert_equal_shares(unsigned single_us)
{
	uint64_t number, used_us[CLIENTS] = {0};

	ask(0, 0, 100);
	for (unsigned i = 1; i < CLIENTS; i++)
		ask(i, 0, 1);
	while (used_us[1] < 100000) {
		unsigned client = serve(0, &number), took_us = client == 0 ? 5 : single_us;

		charge(&clients[client], took_us, 0);
		used_us[client] += took_us;
		ask(client, (unsigned)number, 1);
	}
	for (unsigned i = 0; i < CLIENTS; i++)
		assert_in_range(used_us[i], 90000, 110000);
}

static void
single_large_reads_do_not_starve_a_pipeline(void **state)
{
	(void)state;
	assert_equal_shares(5000);
}

static void
single_reads_below_the_quantum_do_not_starve_a_pipeline(void **state)
{
	(void)state;
	assert_equal_shares(READERS_QUANTUM_US - 10);
}

static void
an_idle_connection_saves_only_a_little_time(void **state)
{
	uint64_t number;
	unsigned count = 0;

	(void)state;
	ask(0, 0, 100);
	for (unsigned i = 0; i < 50; i++)
		serve(1000, &number);
	ask(1, 0, 100);
	while (serve(100, &number) == 1)
		count++;
	assert_in_range(count, READERS_CREDIT_US / 100, (READERS_CREDIT_US + 1100) / 100);
}

/* Return how many reads of 100 us another connection gets after one such read of client 0. */
static unsigned
reads_of_another_after(unsigned cpu_us, unsigned pause_us)
{
	uint64_t number;
	unsigned count = 0;

	charge(&clients[0], cpu_us, pause_us);
	ask(0, 0, 1);
	ask(1, 0, 100);
	while (serve(100, &number) == 1)
		count++;
	return count;
}

static void
a_pause_of_the_thread_counts_only_as_a_short_wait(void **)
{
	assert_in_range(reads_of_another_after(100, 90000), 5, 7);
}

static void
an_expensive_read_counts_in_full_despite_a_pause(void **)
{
	assert_in_range(reads_of_another_after(5000, 90000), 54, 56);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup(name, begin)
	const struct CMUnitTest tests[] = {
		TEST(who_asks_for_little_waits_for_one_read_of_a_crowd),
		TEST(connections_share_the_time_and_each_keeps_its_order),
		TEST(nothing_is_left_of_who_has_been_served),
		TEST(single_large_reads_do_not_starve_a_pipeline),
		TEST(single_reads_below_the_quantum_do_not_starve_a_pipeline),
		TEST(an_idle_connection_saves_only_a_little_time),
		TEST(a_pause_of_the_thread_counts_only_as_a_short_wait),
		TEST(an_expensive_read_counts_in_full_despite_a_pause),
	};
#undef TEST

	return cmocka_run_group_tests(tests, NULL, NULL);
}
