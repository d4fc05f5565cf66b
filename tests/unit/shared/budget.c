/* What the memory budget admits, and the share that TLS connections take. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shared/net/budget.h"

#define MIB ((size_t)1 << 20)

static void
count_call(void *calls)
{
	++*(unsigned *)calls;
}

static void
tls_connections_take_at_most_half_of_the_budget(void **state)
{
	(void)state;
	budget_start(64 * MIB, NULL, NULL);
	budget_count_tls(1024);
	assert_int_equal(budget_bytes(), 60 * MIB);
	budget_count_tls(100000);
	assert_int_equal(budget_bytes(), 32 * MIB);
	assert_int_equal(budget_level(), BUDGET_AMPLE);
	budget_count_tls(-101024);
	assert_int_equal(budget_bytes(), 64 * MIB);
	budget_stop();
}

static void
a_budget_that_falls_below_its_use_starts_the_review(void **state)
{
	unsigned calls = 0;
	size_t charged = 0;

	(void)state;
	budget_start(64 * MIB, count_call, &calls);
	budget_set(NULL, BUDGET_OUTPUT, &charged, 62 * MIB);
	assert_int_equal(calls, 0);
	budget_count_tls(1024);
	assert_int_equal(budget_level(), BUDGET_TIGHT);
	assert_int_equal(calls, 1);
	budget_count_tls(-1024);
	budget_set(NULL, BUDGET_OUTPUT, &charged, 0);
	budget_stop();
}

static void
messages_of_one_size_leave_memory_for_smaller_ones(void **state)
{
	unsigned calls = 0;
	size_t charged = 0;

	(void)state;
	budget_start(64 * MIB, count_call, &calls);
	for (size_t size = 16 * MIB; size > BUDGET_ORDINARY; size /= 2) {
		while (budget_has_room(size))
			budget_set(NULL, BUDGET_OUTPUT, &charged, charged + size);
		assert_true(budget_has_room(size / 4));
		assert_true(charged < 96 * MIB);
	}
	budget_set(NULL, BUDGET_OUTPUT, &charged, 127 * MIB);
	assert_true(budget_has_room_again(BUDGET_ORDINARY, 0));
	budget_set(NULL, BUDGET_OUTPUT, &charged, 128 * MIB);
	assert_false(budget_has_room(BUDGET_ORDINARY));
	budget_set(NULL, BUDGET_OUTPUT, &charged, 0);
	budget_stop();
}

static void
gateways_get_a_quarter_of_the_budget_even_if_it_is_unused(void **state)
{
	static const struct transport_ops in_process = {.is_in_process = true};
	const struct stream gateway = {.ops = &in_process};
	size_t charged = 0;

	(void)state;
	assert_true(budget_admits(&gateway, MIB));
	budget_start(64 * MIB, NULL, NULL);
	budget_set(NULL, BUDGET_IN_PROCESS, &charged, 15 * MIB);
	assert_true(budget_admits(&gateway, 16 * MIB));
	budget_set(NULL, BUDGET_IN_PROCESS, &charged, 16 * MIB);
	assert_false(budget_admits(&gateway, MIB));
	assert_true(budget_admits(&gateway, BUDGET_ORDINARY));
	budget_set(NULL, BUDGET_IN_PROCESS, &charged, 0);
	budget_stop();
}

static void
a_large_message_proceeds_alone_beside_memory_that_no_transfer_holds(void **state)
{
	struct budget_account account = {0};
	const struct stream stream = {.account = &account};
	size_t waiting = 0, output = 0, reserved = 0;
	unsigned calls = 0;

	(void)state;
	budget_start(64 * MIB, count_call, &calls);
	budget_set(NULL, BUDGET_INPUT, &waiting, 100 * MIB);
	assert_true(budget_admits(&stream, 200 * MIB));
	assert_false(budget_admits(&stream, SIZE_MAX));
	budget_set(NULL, BUDGET_OUTPUT, &output, 4 * MIB);
	assert_false(budget_admits(&stream, MIB));
	assert_true(budget_admits_input(&stream, MIB));
	budget_set(NULL, BUDGET_RESERVED, &reserved, BUDGET_UNIT);
	assert_false(budget_admits_input(&stream, MIB));
	assert_true(budget_admits_input(&stream, BUDGET_ORDINARY));
	budget_set(NULL, BUDGET_INPUT, &waiting, 0);
	budget_set(NULL, BUDGET_OUTPUT, &output, 0);
	budget_set(NULL, BUDGET_RESERVED, &reserved, 0);
	budget_stop();
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(tls_connections_take_at_most_half_of_the_budget),
		cmocka_unit_test(a_budget_that_falls_below_its_use_starts_the_review),
		cmocka_unit_test(messages_of_one_size_leave_memory_for_smaller_ones),
		cmocka_unit_test(gateways_get_a_quarter_of_the_budget_even_if_it_is_unused),
		cmocka_unit_test(
			a_large_message_proceeds_alone_beside_memory_that_no_transfer_holds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
