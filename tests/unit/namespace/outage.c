/* Which silent instances an outage keeps, from feature level 4 on. */
/* test: subject=discovery */
#include "tests/unit/namespace/living.h"

#define TTL_MS   UINT64_C(10000)
#define WEB      "/services/web"

#define DRAINING ",\"state\":\"draining\""
#define STARTING ",\"state\":\"starting\""
#define DISABLED ",\"serviceType\":\"DYNAMIC\",\"enabled\": false"
#define DROPPED  ",\"state\":\"critical\",\"checks\":[{\"silent_since_ms\":5}]"
#define FAILED   ",\"state\":\"critical\""
#define PROTECTED                                                                                  \
	",\"state\":\"warning\",\"checks\":[{\"id\":\"a\",\"status\":\"critical\","                \
	"\"protected\":true}]"

static int
try_put(struct fixture *fixture, const char *service, unsigned id, unsigned port, uint64_t lease,
        const char *fields)
{
	char path[64], data[256];
	struct operation operation = {
		.op = OP_PUT, .kind = lease != 0 ? NODE_LEASED : NODE_PERSISTENT, .lease = lease};

	snprintf(path, sizeof path, "%s/%u", service, id);
	snprintf(data, sizeof data, "{\"address\":\"10.0.0.1\", \"port\": %u%s}", port, fields);
	operation.path = slice_of(path);
	operation.data = slice_of(data);
	fixture->acknowledged = fixture->seq;
	return write_operation(fixture, &operation, NULL);
}

/* Write a persistent record, whose port is its id. */
static void
put_record(struct fixture *fixture, unsigned id, const char *fields)
{
	assert_int_equal(try_put(fixture, WEB, id, id, 0, fields), SYNOD_OK);
}

static void
put_service(struct fixture *fixture, const char *path, uint64_t percent)
{
	const struct operation operation = {.op = OP_PUT,
	                                    .flags = OP_PARENTS,
	                                    .path = slice_of(path),
	                                    .kind = NODE_SERVICE,
	                                    .brake_percent = percent};

	assert_int_equal(write_operation(fixture, &operation, NULL), SYNOD_OK);
}

static struct fixture *
begin(void **state)
{
	put_service(*state, WEB, 0);
	return *state;
}

/* Register the instances FIRST to LAST with one lease. */
static struct party
start(struct fixture *fixture, unsigned first, unsigned last, const char *fields)
{
	struct party lease = {0};

	assert_int_equal(try_grant(fixture, TTL_MS), SYNOD_OK);
	lease.session = fixture->slot;
	for (unsigned id = first; id <= last; id++)
		assert_int_equal(try_put(fixture, WEB, id, id, lease.session, fields), SYNOD_OK);
	return lease;
}

static void
silence(struct fixture *fixture, struct party lease)
{
	assert_int_equal(expire(fixture, &lease), SYNOD_OK);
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

static struct fixture *
begin_outage(void **state, unsigned count)
{
	struct fixture *fixture = begin(state);

	silence(fixture, start(fixture, 1, count, ""));
	assert_int_equal(count_after(fixture, TTL_MS), count);
	return fixture;
}

static void
restart(struct fixture *fixture)
{
	commit(fixture);
	crash(fixture);
}

static void
an_outage_keeps_three_for_an_hour_across_a_restart(void **state)
{
	struct fixture *fixture = begin_outage(state, 3);

	count_after(fixture, BRAKE_MS / 2);
	restart(fixture);
	assert_int_equal(count_after(fixture, (BRAKE_MS / 2) - 1), 3);
	assert_int_equal(count_after(fixture, 1), 0);
}

/* Curator creates a container, or a persistent node. */
static void
a_record_is_an_instance_whatever_the_kind_of_its_service(void **state)
{
	static const uint8_t kinds[] = {NODE_PERSISTENT, NODE_CONTAINER};
	struct fixture *fixture = *state;
	bool is_kept = fixture->namespace->level >= 4;

	for (size_t i = 0; i < sizeof kinds; i++) {
		const struct operation service = {
			.op = OP_PUT, .flags = OP_PARENTS, .path = slice_of(WEB), .kind = kinds[i]};
		struct party lease;

		assert_int_equal(write_operation(fixture, &service, NULL), SYNOD_OK);
		put_record(fixture, 9, DRAINING);
		lease = start(fixture, 1, 3, "");
		assert_int_equal(try_put(fixture, WEB, 4, 0, lease.session, ""), SYNOD_OK);
		silence(fixture, lease); /* the node without a port goes at once */
		assert_int_equal(count_after(fixture, 0), is_kept ? 4 : 1);
		assert_int_equal(count_after(fixture, 10 * TTL_MS), is_kept ? 4 : 1);
		put_record(fixture, 9, "");
		assert_int_equal(count_after(fixture, 0), 1);
	}
}

static void
two_are_dropped(void **state)
{
	struct fixture *fixture = begin(state);

	silence(fixture, start(fixture, 1, 2, ""));
	assert_int_equal(count_after(fixture, TTL_MS), 0);
}

static void
none_is_kept_beside_a_healthy_instance(void **state)
{
	struct fixture *fixture = begin(state);

	put_record(fixture, 9, "");
	silence(fixture, start(fixture, 1, 8, ""));
	assert_int_equal(count_after(fixture, TTL_MS), 1);
}

static void
only_instances_that_were_healthy_count_and_are_kept(void **state)
{
	struct fixture *fixture = begin(state);

	put_record(fixture, 7, DRAINING);
	put_record(fixture, 8, DISABLED);
	silence(fixture, start(fixture, 1, 2, ""));
	silence(fixture, start(fixture, 4, 5, STARTING));
	assert_int_equal(count_after(fixture, TTL_MS), 2);
	silence(fixture, start(fixture, 1, 3, ""));
	silence(fixture, start(fixture, 4, 5, STARTING));
	assert_int_equal(count_after(fixture, TTL_MS), 5);
}

static void
sessions_and_checks_count_together(void **state)
{
	struct fixture *fixture = begin(state);

	put_record(fixture, 2, PROTECTED);
	put_record(fixture, 3, PROTECTED);
	silence(fixture, start(fixture, 1, 1, ""));
	assert_int_equal(count_after(fixture, 10 * TTL_MS), 3);
	put_record(fixture, 2, "");
	assert_int_equal(count_after(fixture, 0), 2);
}

static void
the_first_to_return_drops_the_others(void **state)
{
	struct fixture *fixture = begin_outage(state, 4);

	restart(fixture);
	start(fixture, 1, 1, "");
	assert_int_equal(count_after(fixture, 0), 1);
	start(fixture, 2, 2, "");
	assert_int_equal(count_after(fixture, 10 * TTL_MS), 2);
}

static void
replaced_instances_do_not_return_when_their_replacement_fails(void **state)
{
	struct fixture *fixture = begin_outage(state, 3);

	silence(fixture, start(fixture, 4, 4, ""));
	assert_int_equal(count_after(fixture, 0), 1);
	assert_int_equal(count_after(fixture, TTL_MS), 0);
}

static void
a_replacement_ends_the_outage_only_once_it_is_healthy(void **state)
{
	struct fixture *fixture = begin_outage(state, 3);

	put_record(fixture, 4, STARTING);
	assert_int_equal(count_after(fixture, 10 * TTL_MS), 4);
	put_record(fixture, 4, "");
	assert_int_equal(count_after(fixture, 0), 1);
}

static void
put_host(struct fixture *fixture, const char *path, const char *data)
{
	const struct operation operation = {
		.op = OP_PUT, .flags = OP_PARENTS, .path = slice_of(path), .data = slice_of(data)};

	assert_int_equal(write_operation(fixture, &operation, NULL), SYNOD_OK);
}

static void
a_record_that_lacks_the_drain_of_its_host_ends_no_outage(void **state)
{
	struct fixture *fixture = begin_outage(state, 3);

	put_host(fixture, "/services/@nodes/far", "{\"state\":\"draining\"}");
	put_record(fixture, 4, ",\"consul\":{\"node\":\"Far\"}");
	put_host(fixture, "/services/@nodes/10.0.0.1", "{\"state\":\"draining\"}");
	put_record(fixture, 5, "");
	assert_int_equal(count_after(fixture, 10 * TTL_MS), 5);
	put_host(fixture, "/services/@nodes/10.0.0.1", "{}");
	assert_int_equal(count_after(fixture, 0), 2);
}

static void
the_rise_finds_the_drain_of_every_host(void **state)
{
	struct fixture *fixture = begin_outage(state, 3);

	put_host(fixture, "/services/@nodes/10.0.0.1",
	         "{\"state\":\"draining\",\"consul\":{\"node\":\"10.0.0.1\"}}");
	put_record(fixture, 4, ",\"consul\":{\"node\":\"deployer\"}");
	raise_level(fixture);
	assert_int_equal(count_after(fixture, 10 * TTL_MS), 4);
	put_host(fixture, "/services/@nodes/10.0.0.1", "{}");
	assert_int_equal(count_after(fixture, 0), 1);
}

static void
a_new_registration_at_its_address_and_port_drops_an_instance(void **state)
{
	struct fixture *fixture = begin(state);

	put_service(fixture, "/services/other", 0);
	assert_int_equal(try_put(fixture, "/services/other", 1, 1, 0, ""), SYNOD_OK);
	begin_outage(state, 4);
	assert_int_equal(try_put(fixture, "/services/other", 1, 1, 0, DRAINING), SYNOD_OK);
	assert_int_equal(count_after(fixture, 0), 4); /* it shared the port before */
	assert_int_equal(try_put(fixture, "/services/other", 2, 2, 0, ""), SYNOD_OK);
	assert_int_equal(count_after(fixture, 0), 3);
	restart(fixture);
	assert_int_equal(try_put(fixture, "/services/other", 1, 3, 0, ""), SYNOD_OK);
	assert_int_equal(count_after(fixture, 10 * TTL_MS), 2);
}

static void
a_suspect_whose_port_was_taken_is_not_kept(void **state)
{
	struct fixture *fixture = begin(state);

	put_service(fixture, "/services/other", 0);
	silence(fixture, start(fixture, 1, 4, ""));
	assert_int_equal(count_after(fixture, 1), 4);
	assert_int_equal(try_put(fixture, "/services/other", 1, 1, 0, ""), SYNOD_OK);
	assert_int_equal(count_after(fixture, 0), 3);
	assert_int_equal(count_after(fixture, 10 * TTL_MS), 3);
}

static void
a_failover_during_a_partition_does_not_empty_the_service(void **state)
{
	struct fixture *fixture = begin(state);
	struct party restarted = start(fixture, 2, 3, "");

	silence(fixture, start(fixture, 1, 1, ""));
	count_after(fixture, TTL_MS - 1);
	collect(fixture);
	assert_int_equal(namespace_apply_start(fixture->namespace, ++fixture->slot,
	                                       fixture->namespace->ballot),
	                 SYNOD_OK);
	restart(fixture);
	assert_int_equal(count_after(fixture, TTL_MS), 3);
	silence(fixture, restarted);
	assert_int_equal(count_after(fixture, 10 * TTL_MS), 3);
}

static void
set_quota(struct fixture *fixture, const char *definition)
{
	struct buffer path = BUFFER_EMPTY;
	struct operation operation = {
		.op = OP_PUT, .flags = OP_PARENTS, .data = slice_of(definition)};

	quota_path(&path, slice_of(WEB));
	operation.path = buffer_slice(&path);
	assert_int_equal(write_operation(fixture, &operation, NULL), SYNOD_OK);
	buffer_fini(&path);
}

static void
kept_instances_yield_their_quota(void **state)
{
	struct fixture *fixture = begin_outage(state, 3);
	bool yields = fixture->namespace->level >= 4;

	put_record(fixture, 4, PROTECTED);
	put_record(fixture, 5, DROPPED);
	put_record(fixture, 6, FAILED);
	set_quota(fixture, WEB "\nnodes 7\n");
	for (unsigned id = 11; id <= 16; id++)
		assert_int_equal(try_put(fixture, WEB, id, id, 0, ""),
		                 yields && id < 16 ? SYNOD_OK : SYNOD_QUOTA);
	assert_int_equal(count_after(fixture, 0), 6);
}

static void
a_refused_write_drops_nothing(void **state)
{
	struct fixture *fixture = begin_outage(state, 3);

	set_quota(fixture, WEB "\nbytes 120\n");
	assert_int_equal(try_put(fixture, WEB, 4, 1, 0, PROTECTED ",\"zone\":\"a long name\""),
	                 SYNOD_QUOTA);
	assert_int_equal(count_after(fixture, 10 * TTL_MS), 3);
}

static void
an_outage_of_level_3_survives_the_rise(void **state)
{
	struct fixture *fixture = begin_outage(state, 3);

	raise_level(fixture);
	assert_int_equal(count_after(fixture, 10 * TTL_MS), 3);
	put_record(fixture, 4, "");
	assert_int_equal(count_after(fixture, 0), 1);
}

static void
the_rise_drops_what_level_3_kept_beside_a_healthy_instance(void **state)
{
	struct fixture *fixture = begin_outage(state, 3);

	put_record(fixture, 4, "");
	assert_int_equal(count_after(fixture, 10 * TTL_MS), 4);
	raise_level(fixture);
	assert_int_equal(count_after(fixture, 0), 1);
}

static void
an_explicit_brake_keeps_instances_until_it_is_reset(void **state)
{
	struct fixture *fixture = *state;

	put_service(fixture, WEB, BRAKE_PERCENT);
	silence(fixture, start(fixture, 1, 3, ""));
	count_after(fixture, TTL_MS);
	put_record(fixture, 4, "");
	assert_int_equal(count_after(fixture, 10 * TTL_MS), 4);
	put_service(fixture, WEB, 0);
	assert_int_equal(count_after(fixture, 0), 1);
}

static void
a_large_outage_ends_in_several_steps(void **state)
{
	struct fixture *fixture = begin(state);

	for (unsigned first = 1; first < 10500; first += 500)
		silence(fixture, start(fixture, first, first + 499, ""));
	assert_int_equal(count_after(fixture, 2 * TTL_MS), 10500);
	put_record(fixture, 20000, "");
	assert_int_equal(count_after(fixture, 0), 1);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)
	const struct CMUnitTest tests[] = {
		TEST(an_outage_keeps_three_for_an_hour_across_a_restart),
		TEST(a_record_is_an_instance_whatever_the_kind_of_its_service),
		TEST_AT_LEVEL(a_record_is_an_instance_whatever_the_kind_of_its_service, 3),
		TEST(two_are_dropped),
		TEST(none_is_kept_beside_a_healthy_instance),
		TEST(only_instances_that_were_healthy_count_and_are_kept),
		TEST(sessions_and_checks_count_together),
		TEST(the_first_to_return_drops_the_others),
		TEST(replaced_instances_do_not_return_when_their_replacement_fails),
		TEST(a_replacement_ends_the_outage_only_once_it_is_healthy),
		TEST_AT_LEVEL(a_record_that_lacks_the_drain_of_its_host_ends_no_outage, 4),
		TEST_AT_LEVEL(the_rise_finds_the_drain_of_every_host, 3),
		TEST(a_new_registration_at_its_address_and_port_drops_an_instance),
		TEST(a_suspect_whose_port_was_taken_is_not_kept),
		TEST(a_failover_during_a_partition_does_not_empty_the_service),
		TEST(kept_instances_yield_their_quota),
		TEST_AT_LEVEL(kept_instances_yield_their_quota, 3),
		TEST(a_refused_write_drops_nothing),
		TEST_AT_LEVEL(an_outage_of_level_3_survives_the_rise, 3),
		TEST_AT_LEVEL(the_rise_drops_what_level_3_kept_beside_a_healthy_instance, 3),
		TEST(an_explicit_brake_keeps_instances_until_it_is_reset),
		TEST(a_large_outage_ends_in_several_steps),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
