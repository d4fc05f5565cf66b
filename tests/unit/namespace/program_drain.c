/* An operator's drain outlasts the crash of its program, from feature level 8 on. */
/* test: subject=discovery */
#include "tests/unit/namespace/living.h"

#define GRACE_MS  UINT64_C(10000)
#define WEB       "/services/web"
#define PATH      WEB "/a"

#define AT(port)  "{\"address\":\"10.0.0.1\",\"port\":" #port
#define ENDPOINT  AT(80)
#define DRAIN     ",\"state\":\"draining\",\"undrained_state\":\"passing\",\"maintenance\":\"why\"}"
#define PASSING   ENDPOINT "}"
#define DRAINED   ENDPOINT DRAIN
#define OWN_DRAIN ENDPOINT ",\"state\":\"draining\"}"

static void
put_service(struct fixture *fixture, uint64_t percent)
{
	const struct operation operation = {.op = OP_PUT,
	                                    .flags = OP_PARENTS,
	                                    .path = slice_of(WEB),
	                                    .kind = NODE_SERVICE,
	                                    .brake_percent = percent};

	assert_int_equal(write_operation(fixture, &operation, NULL), SYNOD_OK);
}

static void
put_as(struct fixture *fixture, struct party *process, const char *path, const char *text)
{
	const struct operation operation = {.op = OP_PUT,
	                                    .flags = OP_PARENTS,
	                                    .path = slice_of(path),
	                                    .data = slice_of(text),
	                                    .kind = NODE_EPHEMERAL};
	uint64_t session = fixture->session, seq = fixture->seq;

	assert_int_equal(act(fixture, process, &operation, NULL), SYNOD_OK);
	fixture->session = session;
	fixture->acknowledged = fixture->seq = seq;
}

static struct party
start(struct fixture *fixture, const char *path, const char *text)
{
	struct party process = join(fixture, 100 + fixture->slot);

	put_as(fixture, &process, path, text);
	return process;
}

static void
start_and_crash(struct fixture *fixture, const char *path, const char *text)
{
	struct party process = start(fixture, path, text);

	assert_int_equal(expire(fixture, &process), SYNOD_OK);
}

/* Let DURATION_MS pass, and return the number of instances. */
static uint64_t
count_after(struct fixture *fixture, uint64_t duration_ms)
{
	uint64_t end_ms = fixture->uptime_ms + duration_ms, due_ms;

	while ((due_ms = namespace_next_due_ms(fixture->namespace)) <= end_ms)
		collect_at(fixture, due_ms > fixture->uptime_ms ? due_ms : fixture->uptime_ms);
	fixture->uptime_ms = end_ms;
	assert_hash_is_true(fixture);
	return stat_of(fixture, WEB).children;
}

static void
assert_takeover(struct fixture *fixture, const char *old, const char *text, const char *expected)
{
	start(fixture, PATH, old);
	start(fixture, PATH, text);
	assert_data(fixture, PATH, expected);
	delete_node(fixture, PATH);
}

static void
the_next_process_inherits_the_drain(void **state)
{
	assert_takeover(*state, DRAINED, PASSING, DRAINED);
	assert_takeover(*state, DRAINED, ENDPOINT ",\"state\":\"starting\",\"weight\":7}\n",
	                ENDPOINT ",\"weight\":7,\"state\":\"draining\","
	                         "\"undrained_state\":\"starting\",\"maintenance\":\"why\"}");
}

static void
other_registrations_inherit_nothing(void **state)
{
	static const char *const others[] = {"{\"address\":\"10.0.0.2\",\"port\":80}",
	                                     "{\"address\":\"10.0.0.1\",\"port\":81}", OWN_DRAIN,
	                                     ENDPOINT, ""};
	struct party process;

	assert_takeover(*state, OWN_DRAIN, PASSING, PASSING);
	for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
		assert_takeover(*state, DRAINED, others[i], others[i]);
	process = start(*state, PATH, DRAINED);
	put_as(*state, &process, PATH, PASSING);
	assert_data(*state, PATH, PASSING);
}

static void
a_large_record_inherits_the_drain_without_its_reason(void **state)
{
	static char text[64U << 10], expected[(64U << 10) + 64];
	const int width = (int)sizeof text - 100;

	snprintf(text, sizeof text, ENDPOINT ",\"x\":\"%*s\"}", width, "");
	snprintf(expected, sizeof expected,
	         ENDPOINT ",\"x\":\"%*s\",\"state\":\"draining\",\"undrained_state\":\"passing\"}",
	         width, "");
	assert_takeover(*state, DRAINED, text, expected);
}

static void
count_suspects(void *count, struct slice service, uint64_t suspects)
{
	(void)service;
	*(uint64_t *)count += suspects;
}

static void
the_record_waits_for_an_hour_under_any_brake(void **state)
{
	static const uint64_t percents[] = {0, 50, 100};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < sizeof percents / sizeof percents[0]; i++) {
		uint64_t suspects = 0;

		put_service(fixture, percents[i]);
		start_and_crash(fixture, PATH, DRAINED);
		start_and_crash(fixture, WEB "/own", AT(81) ",\"state\":\"draining\"}");
		assert_int_equal(count_after(fixture, GRACE_MS), 1);
		namespace_each_suspected(fixture->namespace, count_suspects, &suspects);
		commit(fixture);
		crash(fixture);
		namespace_each_suspected(fixture->namespace, count_suspects, &suspects);
		assert_int_equal(suspects, 0); /* the alert on kept instances stays quiet */

		/* Neither a healthy instance nor another name at the port ends the drain. */
		start(fixture, WEB "/healthy", PASSING);
		assert_int_equal(count_after(fixture, BRAKE_MS), 2);
		start_and_crash(fixture, PATH, PASSING);
		assert_data(fixture, PATH, DRAINED);
		assert_int_equal(count_after(fixture, GRACE_MS + DRAINED_SUSPECT_MS), 1);
		delete_node(fixture, WEB "/healthy");
	}
}

static void
waiting_records_make_no_mass_expiry(void **state)
{
	struct fixture *fixture = *state;

	put_service(fixture, 10);
	start(fixture, WEB "/healthy", "{}");
	start_and_crash(fixture, WEB "/1", AT(1) DRAIN);
	start_and_crash(fixture, WEB "/2", AT(2) DRAIN);
	assert_int_equal(count_after(fixture, 10 * GRACE_MS), 3);
	start_and_crash(fixture, PATH, PASSING);
	assert_int_equal(count_after(fixture, GRACE_MS), 3);
}

static void
undraining_deletes_a_suspect_in_the_same_command(void **state)
{
	struct fixture *fixture = *state;

	put_service(fixture, 0);
	for (uint64_t wait_ms = 0; wait_ms <= GRACE_MS; wait_ms += GRACE_MS) {
		start_and_crash(fixture, PATH, DRAINED);
		count_after(fixture, wait_ms);
		assert_int_equal(write_node(fixture, OP_SET, 0, PATH, DRAINED " "), SYNOD_OK);
		assert_true(exists(fixture, PATH));
		assert_int_equal(write_node(fixture, OP_SET, 0, PATH, PASSING), SYNOD_OK);
		assert_int_equal(last_change_count(fixture), 2);
		assert_int_equal(last_change(fixture, 1).cause, CAUSE_EXPIRED);
		assert_int_equal(count_after(fixture, 0), 0);
	}
	start(fixture, PATH, DRAINED);
	assert_int_equal(write_node(fixture, OP_SET, 0, PATH, PASSING), SYNOD_OK);
	assert_data(fixture, PATH, PASSING);
}

static void
a_crash_ends_the_drain_at_level_7(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open_at_level(&fixture, 7, NULL);
	put_service(&fixture, 0);
	assert_takeover(&fixture, DRAINED, PASSING, PASSING);
	start_and_crash(&fixture, PATH, DRAINED);
	start_and_crash(&fixture, WEB "/b", AT(2) DRAIN);
	assert_int_equal(write_node(&fixture, OP_SET, 0, PATH, PASSING), SYNOD_OK);
	assert_int_equal(count_after(&fixture, 0), 2);
	assert_int_equal(count_after(&fixture, GRACE_MS), 0);
	fixture_close(&fixture);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)
	const struct CMUnitTest tests[] = {
		TEST(the_next_process_inherits_the_drain),
		TEST(other_registrations_inherit_nothing),
		TEST(a_large_record_inherits_the_drain_without_its_reason),
		TEST(the_record_waits_for_an_hour_under_any_brake),
		TEST(waiting_records_make_no_mass_expiry),
		TEST(undraining_deletes_a_suspect_in_the_same_command),
		cmocka_unit_test(a_crash_ends_the_drain_at_level_7),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
