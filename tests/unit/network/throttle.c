/* Requests that wait for limit_requests: their rate, their order, and turns between connections. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "server/network/client/throttle.h"

#define RATE    100
#define TICK_MS 20

struct connection {
	struct payers payers;
	struct throttled throttled;
	unsigned sent, taken;
};

static struct limits *limits;
static struct throttle throttle;
static struct connection first, second, other_user;
static uint64_t now_ms;

static void
take(void *owner, struct slice request)
{
	struct connection *connection = owner;
	char why[LIMITS_WHY_SIZE];

	assert_true(payers_ask(&connection->payers, now_ms, why));
	assert_int_equal(request.size, sizeof connection->taken);
	assert_memory_equal(request.bytes, &connection->taken, request.size);
	connection->taken++;
}

static void
send_requests(struct connection *connection, unsigned count)
{
	for (unsigned i = 0; i < count; i++, connection->sent++) {
		struct slice request = {(const uint8_t *)&connection->sent,
		                        sizeof connection->sent};

		if (throttle_must_delay(&connection->throttled, now_ms))
			assert_true(throttle_delay(&throttle, &connection->throttled, request));
		else
			take(connection, request);
	}
}

static void
run(unsigned ms)
{
	for (unsigned i = 0; i < ms / TICK_MS; i++) {
		now_ms += TICK_MS;
		throttle_release(&throttle, now_ms, take);
	}
}

static void
requests_are_released_in_order_at_the_rate(void **state)
{
	unsigned burst;

	(void)state;
	send_requests(&first, 1000);
	burst = first.taken;
	assert_in_range(burst, 1, RATE);
	run(3000);
	assert_in_range(first.taken - burst, 3 * RATE - 3, 3 * RATE + 3);
	now_ms += 1000; /* a new request must not overtake those that wait */
	send_requests(&first, 1);
	run(10000);
	assert_int_equal(first.taken, 1001);
	assert_false(throttle_must_delay(&first.throttled, now_ms));
}

static void
connections_of_one_user_take_turns_and_delay_no_other(void **state)
{
	unsigned burst;

	(void)state;
	send_requests(&first, 1000);
	burst = first.taken;
	send_requests(&second, 1000);
	send_requests(&other_user, 5);
	assert_int_equal(other_user.taken, 5);
	run(2000);
	assert_in_range(first.taken - burst, RATE - 2, RATE + 2);
	assert_in_range(second.taken, RATE - 2, RATE + 2);
}

static void
requests_of_a_closed_connection_are_dropped(void **state)
{
	unsigned taken;

	(void)state;
	send_requests(&first, 1000);
	send_requests(&second, 50);
	taken = first.taken;
	throttle_forget(&throttle, &first.throttled);
	run(1000);
	assert_int_equal(first.taken, taken);
	assert_int_equal(second.taken, 50);
}

static void
waiting_bytes_are_bounded(void **state)
{
	uint8_t *bytes = calloc(1, THROTTLE_BYTES_MAX);

	(void)state;
	send_requests(&first, 1000);
	assert_false(throttle_delay(&throttle, &first.throttled,
	                            (struct slice){bytes, THROTTLE_BYTES_MAX}));
	free(bytes);
}

static void
open_connection(struct connection *connection, const char *user)
{
	*connection = (struct connection){
		.payers.user = limits_user(limits, user),
		.throttled = {.payers = &connection->payers, .owner = connection},
	};
}

static void
close_connection(struct connection *connection)
{
	throttle_forget(&throttle, &connection->throttled);
	payers_release(&connection->payers);
}

static int
set_up(void **state)
{
	(void)state;
	now_ms = 1000;
	limits = limits_new((const uint64_t[LIMIT_COUNT]){[LIMIT_REQUESTS] = RATE}, 100);
	throttle_init(&throttle);
	open_connection(&first, "ann");
	open_connection(&second, "ann");
	open_connection(&other_user, "bob");
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	close_connection(&first);
	close_connection(&second);
	close_connection(&other_user);
	limits_free(limits);
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(requests_are_released_in_order_at_the_rate),
		TEST(connections_of_one_user_take_turns_and_delay_no_other),
		TEST(requests_of_a_closed_connection_are_dropped),
		TEST(waiting_bytes_are_bounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
