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
	readers_charge(pending->client, took_us);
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
			readers_charge(&clients[0], 20);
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

		readers_charge(&clients[client], took_us);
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
	};
#undef TEST

	return cmocka_run_group_tests(tests, NULL, NULL);
}
