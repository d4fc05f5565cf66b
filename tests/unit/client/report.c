/* What a handle tells of itself: lines for a log, reasons with states, statistics; in virtual time.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "shared/base/error.h"
#include "tests/support/fake_client.h"

static struct setting *setting;

/* Everything that was told, one line each. */
static char told[16384];
static unsigned line_count;

static void
add(const char *line)
{
	size_t used = strlen(told);

	snprintf(told + used, sizeof told - used, "%s\n", line);
	line_count++;
}

static void
on_log(void *context, enum synod_log_level level, const char *text)
{
	(void)context;
	(void)level;
	assert_true(synod_in_callback());
	add(text);
}

static void
on_state_info(void *context, const struct synod_state_info *info)
{
	static const char *const states[] = {"connected", "suspended", "expired"};
	char line[512];

	(void)context;
	snprintf(line, sizeof line, "%s %s %s: %s", states[info->state],
	         info->member != NULL ? info->member : "nobody", synod_error_name(info->error),
	         info->why);
	add(line);
}

static int
set_up(void **state)
{
	(void)state;
	setting = setting_new(2);
	told[0] = '\0';
	line_count = 0;
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	setting_free(setting);
	return 0;
}

static void
open_at(const char *endpoints, unsigned log_level)
{
	const struct environment environment = {
		.transport = fake_world_transport(setting->world),
		.clock = fake_world_clock(setting->world),
		.mode = ACTOR_MANUAL,
	};
	const struct synod_options options = {
		.endpoints = endpoints,
		.on_log = on_log,
		.log_level = log_level,
		.on_state_info = on_state_info,
	};

	assert_int_equal(handle_open(&environment, &options, &setting->synod), SYNOD_OK);
	fake_world_add_actor(setting->world, setting->synod->session->actor);
}

static void
put(const char *path, int expected)
{
	struct reply reply;

	setting_put(setting, path, 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 40000), expected);
}

static bool
was_told(const char *text)
{
	return strstr(told, text) != NULL;
}

/* The same, with the member's address between the two parts. */
static bool
was_told_of_member(const char *before, const char *after)
{
	char text[512];

	snprintf(text, sizeof text, "%s %s%s", before, fake_member_address(setting->members[0]),
	         after);
	return was_told(text);
}

static void
tells_whom_it_is_connected_with_and_why_it_left(void **state)
{
	(void)state;
	open_at(fake_member_address(setting->members[0]), 0);
	put("/a", SYNOD_OK);
	assert_true(was_told_of_member("connected to", "\n"));
	assert_true(was_told_of_member("connected", " OK: \n"));
	assert_true(was_told(" opened, timeout "));
	fake_member_drop_all(setting->members[0]);
	fake_world_run_for(setting->world, 1000);
	assert_true(
		was_told_of_member("disconnected from", ": the member closed the connection\n"));
	assert_true(was_told_of_member("suspended", " CLOSED: the member closed the connection\n"));
}

static void
tells_why_a_session_has_expired(void **state)
{
	(void)state;
	open_at(fake_member_address(setting->members[0]), 0);
	put("/a", SYNOD_OK);
	fake_member_fault(
		setting->members[0],
		(struct fake_fault){.op = OP_PUT, .count = 1, .action = FAKE_END_SESSION});
	put("/b", SYNOD_OK);
	assert_true(was_told("has ended, and the nodes that it owned are deleted\n"));
	assert_true(was_told_of_member("expired",
	                               " SESSION_ENDED: the ensemble has ended the session\n"));
}

static void
tells_each_reason_once_and_after_a_while_that_nobody_answers(void **state)
{
	unsigned count;

	(void)state;
	open_at("127.0.0.1:7", 0);
	fake_world_run_for(setting->world, 3000);
	count = line_count;
	assert_true(was_told("cannot connect to 127.0.0.1:7: "));
	assert_true(was_told("no member is responding: 127.0.0.1:7: "));
	assert_true(was_told("suspended nobody "));
	fake_world_run_for(setting->world, 60000);
	assert_int_equal(line_count, count);
}

static void
tells_repeated_attempts_to_those_who_want_to_know(void **state)
{
	(void)state;
	open_at("127.0.0.1:7", SYNOD_LOG_DEBUG);
	fake_world_run_for(setting->world, 10000);
	assert_true(line_count > 10);
}

static void
writes_a_bounded_number_of_lines(void **state)
{
	struct session *session;

	(void)state;
	open_at(fake_member_address(setting->members[0]), 0);
	put("/a", SYNOD_OK);
	fake_world_run_for(setting->world, 2000);
	put("/b", SYNOD_OK);
	session = setting->synod->session;
	line_count = 0;
	for (unsigned i = 0; i < 1000; i++)
		session_log(session, SYNOD_LOG_INFO, "line %u", i);
	assert_int_equal(line_count, 50);
	fake_world_run_for(setting->world, 2000);
	put("/c", SYNOD_OK);
	session_log(session, SYNOD_LOG_INFO, "the next");
	assert_true(was_told("950 log lines dropped\nthe next\n"));
}

static void
counts_outcomes_and_what_they_cost(void **state)
{
	struct synod_statistics statistics;
	struct reply reply;

	(void)state;
	open_at(fake_member_address(setting->members[0]), 0);
	put("/a", SYNOD_OK);
	fake_member_fault(setting->members[0], (struct fake_fault){.op = OP_PUT,
	                                                           .count = 1,
	                                                           .action = FAKE_REFUSE_IN_LOG,
	                                                           .error = SYNOD_CONFLICT});
	put("/b", SYNOD_CONFLICT);
	fake_member_fault(
		setting->members[0],
		(struct fake_fault){.op = OP_PUT, .count = 1, .action = FAKE_EXECUTE_DROP});
	put("/c", SYNOD_OK);
	synod_statistics(setting->synod, &statistics);
	assert_int_equal(statistics.succeeded, 2);
	assert_int_equal(statistics.refused, 1);
	assert_int_equal(statistics.unserved + statistics.unknown + statistics.abandoned, 0);
	assert_int_equal(statistics.repeats, 1);
	assert_int_equal(statistics.connections, 2);
	assert_int_equal(statistics.failures, 1);
	assert_int_equal(statistics.sessions, 1);
	assert_true(statistics.sent_bytes > 100 && statistics.received_bytes > 100);
	assert_true(statistics.round_trips >= 3);
	assert_true(statistics.round_trip_max_us <= statistics.round_trip_sum_us);
	assert_int_equal(statistics.outstanding, 0);
	assert_string_equal(statistics.member, fake_member_address(setting->members[0]));

	fake_member_fault(setting->members[0],
	                  (struct fake_fault){.op = OP_PUT, .count = 1, .action = FAKE_IGNORE});
	setting_put(setting, "/d", 0, &reply);
	fake_world_run_for(setting->world, 10);
	synod_statistics(setting->synod, &statistics);
	assert_int_equal(statistics.outstanding, 1);
	assert_int_equal(statistics.awaited, 1);
	assert_true(statistics.outstanding_bytes > 0);
	assert_int_equal(setting_await(setting, &reply, 40000), SYNOD_OK);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
		TEST(tells_whom_it_is_connected_with_and_why_it_left),
		TEST(tells_why_a_session_has_expired),
		TEST(tells_each_reason_once_and_after_a_while_that_nobody_answers),
		TEST(tells_repeated_attempts_to_those_who_want_to_know),
		TEST(writes_a_bounded_number_of_lines),
		TEST(counts_outcomes_and_what_they_cost),
#undef TEST
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
