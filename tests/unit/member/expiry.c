/* What the leader ends as time passes, at whole members: leases that fell silent, nodes whose time
 * has come. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/session/expiry.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define PATIENCE_MS 10000
#define TIMEOUT_MS  3600000
#define BATCH       500 /* writes in flight */

static struct stage *stage;
static struct caller client; /* the test's own, once it has entered */

/* ALONE: with something for a state. */
static int
set_up(void **state)
{
	stage = stage_new(*state != NULL ? 1 : 3);
	client = (struct caller){0};
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	if (client.stage != NULL)
		caller_close(&client);
	stage_free(stage);
	return 0;
}

/* What a new ensemble records by itself is behind this. */
static void
settle(void)
{
	stage_run(stage, 2000);
}

/* With a session, at member INDEX. */
static void
enter(unsigned index)
{
	caller_open(&client, stage, index);
	caller_open_session(&client, TIMEOUT_MS);
}

static uint64_t
ask_node(struct caller *caller, const char *path, uint8_t kind, uint64_t ttl_ms, uint64_t lease)
{
	struct operation operation = {
		.op = OP_CREATE,
		.path = slice_of(path),
		.kind = kind,
		.ttl_ms = ttl_ms,
		.lease = lease,
	};
	uint64_t answered = caller->seq / BATCH * BATCH, xid;
	struct buffer body = BUFFER_EMPTY;

	operation_encode(&body, &operation, NULL);
	xid = caller_ask(caller, (struct request){.op = OP_CREATE,
	                                          .seq = ++caller->seq,
	                                          .acknowledged = answered,
	                                          .body = buffer_slice(&body)});
	buffer_fini(&body);
	return xid;
}

static void
create_ttl(struct caller *caller, const char *path, uint64_t ttl_ms)
{
	assert_int_equal(caller_result(caller, ask_node(caller, path, NODE_TTL, ttl_ms, 0)),
	                 SYNOD_OK);
}

static uint64_t
grant(struct caller *caller, uint64_t ttl_ms)
{
	struct buffer body = BUFFER_EMPTY;
	struct cursor cursor;
	const struct told *told;
	uint64_t lease;

	pack_array(&body, 1);
	pack_u64(&body, ttl_ms);
	told = caller_await(caller,
	                    caller_ask(caller, (struct request){.op = OP_LEASE_GRANT,
	                                                        .seq = ++caller->seq,
	                                                        .body = buffer_slice(&body)}),
	                    PATIENCE_MS);
	buffer_fini(&body);
	assert_non_null(told);
	assert_int_equal(told->error, SYNOD_OK);
	cursor_init(&cursor, buffer_slice(&told->result));
	cursor_array(&cursor);
	lease = cursor_u64(&cursor);
	assert_false(cursor.failed);
	return lease;
}

static void
revoke_lease(struct caller *caller, uint64_t lease)
{
	struct buffer body = BUFFER_EMPTY;

	pack_array(&body, 2);
	pack_u64(&body, lease);
	pack_bool(&body, false);
	assert_int_equal(
		caller_result(caller,
	                      caller_ask(caller, (struct request){.op = OP_REVOKE,
	                                                          .seq = ++caller->seq,
	                                                          .body = buffer_slice(&body)})),
		SYNOD_OK);
	buffer_fini(&body);
}

/* Is there a node, for a new caller at member INDEX? */
static bool
has_node(unsigned index, const char *path)
{
	struct caller caller;
	int error;

	caller_open(&caller, stage, index);
	error = caller_result(&caller, caller_read(&caller, path, CONSISTENCY_LINEARIZABLE, 0));
	caller_close(&caller);
	assert_true(error == SYNOD_OK || error == SYNOD_NOT_FOUND);
	return error == SYNOD_OK;
}

static bool
keeps(struct caller *caller, uint64_t number, uint64_t lease, uint64_t ttl_ms)
{
	const struct told *told;

	caller_keepalive_leases(caller, number, &lease, 1);
	told = caller_alive(caller, number, PATIENCE_MS);
	assert_non_null(told);
	assert_int_equal(told->lease_count, 1);
	assert_true(told->lease_timeouts_ms[0] == 0 || told->lease_timeouts_ms[0] == ttl_ms);
	return told->lease_timeouts_ms[0] > 0;
}

/* ---- leases ---- */

static void
a_lease_lives_while_it_is_kept_and_ends_with_its_nodes_after(void **state)
{
	struct caller keeper;
	uint64_t lease;

	(void)state;
	enter(1);
	lease = grant(&client, 2000);
	assert_int_equal(
		caller_result(&client, ask_node(&client, "/leased", NODE_LEASED, 0, lease)),
		SYNOD_OK);
	caller_open(&keeper, stage, 2);
	for (uint64_t number = 1; number <= 4; number++) {
		stage_run(stage, 1500);
		assert_true(keeps(&keeper, number, lease, 2000));
	}
	stage_run(stage, 1900);
	assert_true(has_node(0, "/leased"));
	stage_run(stage, 300);
	assert_false(has_node(0, "/leased"));
	assert_false(keeps(&keeper, 9, lease, 2000));
	caller_close(&keeper);
}

/* The one instance of a service, and three of four of another. */
static void
instances_of_services_are_suspect_first_and_many_of_them_stay(void **state)
{
	static const char *const paths[] = {"/few/a", "/many/a", "/many/b", "/many/c"};
	uint64_t lease;

	(void)state;
	enter(1);
	caller_result(&client, ask_node(&client, "/few", NODE_SERVICE, 0, 0));
	caller_result(&client, ask_node(&client, "/many", NODE_SERVICE, 0, 0));
	lease = grant(&client, 2000);
	for (unsigned i = 0; i < 4; i++)
		assert_int_equal(
			caller_result(&client, ask_node(&client, paths[i], NODE_LEASED, 0, lease)),
			SYNOD_OK);
	stage_run(stage, 2300);
	assert_false(keeps(&client, 1, lease, 2000));
	stage_run(stage, 1400);
	assert_true(has_node(0, "/few/a"));
	stage_run(stage, 800);
	assert_false(has_node(0, "/few/a"));
	stage_run(stage, 60000);
	for (unsigned i = 1; i < 4; i++)
		assert_true(has_node(2, paths[i]));
	assert_false(has_node(0, "/few")); /* as a container */
}

static void
a_lease_that_was_revoked_cannot_be_kept(void **state)
{
	uint64_t lease;

	(void)state;
	enter(0);
	lease = grant(&client, 60000);
	assert_true(keeps(&client, 1, lease, 60000));
	revoke_lease(&client, lease);
	assert_false(keeps(&client, 2, lease, 60000));
}

static void
a_new_leader_grants_leases_a_full_timeout_too(void **state)
{
	struct caller keeper;
	uint64_t lease, parted_ms;
	int leader;

	(void)state;
	enter(1);
	lease = grant(&client, 3000);
	stage_run(stage, 2800);
	stage_part_first(stage, true);
	parted_ms = fake_world_now_ms(stage->world);
	leader = stage_await_other_leader(stage, 0);
	assert_true(leader > 0);
	/* A slow election adds time. */
	stage_run(stage, 2300 + (unsigned)(fake_world_now_ms(stage->world) - parted_ms));
	caller_open(&keeper, stage, (unsigned)leader);
	assert_true(keeps(&keeper, 1, lease, 3000));
	stage_run(stage, 3300);
	assert_false(keeps(&keeper, 2, lease, 3000));
	stage_part_first(stage, false);
	caller_close(&keeper);
}

/*
 * A laptop with the whole ensemble on it, or the only member, sleeps for much longer than any
 * session lives.  Nobody could have kept one alive meanwhile, nor written to a node.
 */
static void
what_nobody_could_keep_while_the_members_slept_is_still_there(void **state)
{
	uint64_t lease;

	(void)state;
	caller_open(&client, stage, 0);
	caller_open_session(&client, 2000);
	lease = grant(&client, 1000);
	create_ttl(&client, "/a", 5000);
	fake_world_run_for(stage->world, 3600000);
	stage_run(stage, 900); /* some of it is needed to find a leader */
	caller_close(&client);
	caller_open(&client, stage, 0);
	assert_true(keeps(&client, 1, lease, 1000));
	assert_true(has_node(0, "/a"));
	assert_int_equal(sessions_count(stage->members[stage_leader(stage)].member->sessions), 2);
	stage_run(stage, 5000);
	assert_false(has_node(0, "/a"));
	assert_false(keeps(&client, 2, lease, 1000));
	assert_int_equal(sessions_count(stage->members[stage_leader(stage)].member->sessions), 0);
}

static void
a_sole_voter_keeps_leading_and_counts_only_the_time_between_pauses(void **state)
{
	const struct member *member = stage->members[0].member;
	struct ballot ballot = member->view.ballot;

	(void)state;
	enter(0);
	grant(&client, 3000);
	for (unsigned i = 0; i < 4; i++) {
		assert_int_equal(sessions_count(member->sessions), 2);
		fake_world_run_for(stage->world, 5000);
		stage_run(stage, 900);
	}
	assert_int_equal(sessions_count(member->sessions), 1);
	assert_true(ballot_equal(member->view.ballot, ballot));
}

static void
a_session_cannot_be_kept_as_a_lease(void **state)
{
	struct caller owner, stranger;
	const struct told *told;

	(void)state;
	caller_open(&owner, stage, 1);
	caller_open_session(&owner, 2000);
	for (unsigned i = 0; i < 2; i++) {
		caller_open(&stranger, stage, i);
		assert_false(keeps(&stranger, 1, owner.session, 2000));
		caller_close(&stranger);
	}
	stage_run(stage, 2300);
	caller_keepalive(&owner, 1);
	told = caller_alive(&owner, 1, PATIENCE_MS);
	assert_non_null(told);
	assert_int_equal(told->error, SYNOD_SESSION_ENDED);
	caller_close(&owner);
}

/* ---- repeated elections ---- */

/* Restart the leader, and let the next one serve for MS.  Returns its index. */
static unsigned
next_term(unsigned ms)
{
	unsigned old = (unsigned)stage_leader(stage);

	stage_stop(stage, old);
	assert_int_equal(stage_start(stage, old), SYNOD_OK);
	assert_true(stage_await_other_leader(stage, STAGE_MEMBERS_MAX) >= 0);
	stage_run(stage, ms);
	return (unsigned)stage_leader(stage);
}

static uint64_t
create_leased(const char *path, uint64_t ttl_ms)
{
	uint64_t lease = grant(&client, ttl_ms);

	assert_int_equal(caller_result(&client, ask_node(&client, path, NODE_LEASED, 0, lease)),
	                 SYNOD_OK);
	return lease;
}

static void
repeated_elections_keep_only_what_is_renewed(void **state)
{
	uint64_t kept;

	(void)state;
	settle();
	enter(0);
	kept = create_leased("/kept", 7000);
	create_leased("/silent", 7000);
	create_ttl(&client, "/ttl", 7000);
	for (unsigned term = 1; term <= 8; term++) {
		unsigned leader = next_term(2000);

		if (term <= 3 || term >= 5) {
			assert_int_equal(has_node(leader, "/silent"), term <= 3);
			assert_int_equal(has_node(leader, "/ttl"), term <= 3);
		}
		caller_close(&client);
		caller_open(&client, stage, (leader + term / 3) % stage->count);
		if (term % 3 == 0)
			assert_true(keeps(&client, term, kept, 7000));
		assert_true(has_node(leader, "/kept"));
	}
}

static void
repeated_restarts_of_a_sole_voter_keep_only_what_is_renewed(void **state)
{
	repeated_elections_keep_only_what_is_renewed(state);
}

static void
a_marked_lease_is_confirmed_only_once_a_quorum_has_cleared_the_mark(void **state)
{
	uint64_t lease;

	(void)state;
	settle();
	enter(0);
	lease = grant(&client, 7000);
	caller_close(&client);
	caller_open(&client, stage, next_term(1000));
	for (unsigned i = 0; i < stage->count; i++)
		stage->members[i].is_recorder_stuck = true;
	for (uint64_t number = 1; number <= 2; number++) {
		caller_keepalive_leases(&client, number, &lease, 1);
		assert_null(caller_alive(&client, number, 500));
	}
	for (unsigned i = 0; i < stage->count; i++)
		stage->members[i].is_recorder_stuck = false;
	assert_non_null(caller_alive(&client, 1, 100));
	assert_non_null(caller_alive(&client, 2, 100));
}

static void
marks_are_cleared_before_the_disk_is_full(void **state)
{
	struct member *leader;
	uint64_t lease;

	(void)state;
	settle();
	enter(0);
	lease = grant(&client, 7000);
	caller_close(&client);
	caller_open(&client, stage, next_term(1000));
	leader = stage->members[0].member;
	assert_true(sessions_have_marks(leader->sessions));
	leader->disk.is_low = true;
	stage_run(stage, 100);
	member_step(leader, &(struct paxos_event){.type = EVENT_NO_SPACE, .no_space = true});
	assert_true(keeps(&client, 1, lease, 7000));
}

static void
a_single_election_marks_nothing(void **state)
{
	(void)state;
	caller_open(&client, stage, 0);
	caller_open_session(&client, 5000);
	for (uint64_t number = 1; number <= 15; number++) {
		caller_keepalive(&client, number);
		stage_run(stage, 3000);
	}
	stage_stop(stage, 0);
	stage_await_other_leader(stage, 0);
	stage_run(stage, 1000);
	assert_true(sessions_is_unheard(stage->members[stage_leader(stage)].member->sessions,
	                                client.session));
}

/* ---- nodes whose time has come ---- */

static void
a_ttl_node_goes_when_its_time_has_come_and_not_before(void **state)
{
	(void)state;
	enter(1);
	create_ttl(&client, "/short", 2000);
	create_ttl(&client, "/long", 60000);
	stage_run(stage, 1900);
	assert_true(has_node(0, "/short"));
	stage_run(stage, 200);
	assert_false(has_node(0, "/short"));
	assert_true(has_node(0, "/long"));
}

static void
a_new_leader_goes_on_where_the_clock_stood(void **state)
{
	int leader;

	(void)state;
	enter(1);
	create_ttl(&client, "/a", 5000);
	stage_part_first(stage, true);
	leader = stage_await_other_leader(stage, 0);
	assert_true(leader > 0);
	stage_run(stage, 4700);
	assert_true(has_node((unsigned)leader, "/a"));
	stage_run(stage, 500);
	assert_false(has_node((unsigned)leader, "/a"));
	stage_part_first(stage, false);
}

static void
more_nodes_than_one_command_may_delete_go_one_command_after_the_other(void **state)
{
	struct member *leader = stage->members[0].member;
	uint64_t length;
	char path[32];

	(void)state;
	enter(0);
	for (unsigned i = 0; i < 2 * COLLECT_MAX + 1; i++) {
		snprintf(path, sizeof path, "/n%04u", i);
		ask_node(&client, path, NODE_TTL, 2000, 0);
		if (client.seq % BATCH == 0)
			stage_run(stage, 10);
	}
	stage_run(stage, 1000);
	snprintf(path, sizeof path, "/n%04u", 2 * COLLECT_MAX);
	assert_true(has_node(0, path));
	length = leader->view.length;
	stage_run(stage, 1500);
	assert_false(has_node(0, path));
	/* Not all are due at once. */
	assert_in_range(leader->view.length, length + 2 * COLLECT_MAX / COLLECT_SLICE + 1,
	                length + 2 * COLLECT_MAX / COLLECT_SLICE + 7);
}

static void
nothing_is_proposed_while_the_last_proposal_is_not_applied(void **state)
{
	struct member *leader = stage->members[0].member;
	uint64_t length;

	(void)state;
	settle();
	enter(0);
	create_ttl(&client, "/a", 2000);
	length = leader->view.length;
	stage->members[0].is_executor_stuck = true;
	stage_run(stage, 2800);
	assert_int_equal(leader->view.length, length + 1);
	stage->members[0].is_executor_stuck = false;
	stage_run(stage, 100);
	assert_false(has_node(0, "/a"));
	stage_run(stage, 5000);
	assert_int_equal(leader->view.length, length + 1);
}

/* As with expiries: what the core did not take is proposed again. */
static void
nodes_go_though_the_first_proposal_was_not_taken(void **state)
{
	(void)state;
	stage_stop(stage, 0);
	stage->window_entries = 4;
	assert_int_equal(stage_start(stage, 0), SYNOD_OK);
	stage_run(stage, 2000);
	enter(0);
	create_ttl(&client, "/a", 1000);
	stage_run(stage, 960);
	assert_true(has_node(0, "/a"));
	stage->members[0].is_recorder_stuck = true;
	for (unsigned i = 0; i < 8; i++)
		caller_write(&client, OP_PUT, "/b", "x");
	stage_run(stage, 60); /* it is due meanwhile */
	stage->members[0].is_recorder_stuck = false;
	assert_true(expiry_collects(stage->members[0].member) >
	            stage->members[0].member->view.length);
	stage_run(stage, 1500);
	assert_false(has_node(0, "/a"));
}

/* Those that find no room in the window come with the next look, not after another second. */
static void
leases_go_as_fast_as_the_window_takes_their_expiries(void **state)
{
	(void)state;
	stage_stop(stage, 0);
	stage->window_entries = 4;
	assert_int_equal(stage_start(stage, 0), SYNOD_OK);
	stage_run(stage, 2000);
	enter(0);
	for (unsigned i = 0; i < 60; i++)
		grant(&client, 1000);
	assert_int_equal(sessions_count(stage->members[0].member->sessions), 61);
	stage_run(stage, 4000);
	assert_int_equal(sessions_count(stage->members[0].member->sessions), 1);
}

/* Requests come in between, however many run out in one moment. */
static void
leases_that_run_out_together_go_a_hundred_at_a_time(void **state)
{
	struct member *leader = stage->members[0].member;
	uint64_t before;

	(void)state;
	enter(0);
	for (unsigned i = 0; i < 500; i++) {
		grant(&client, 2000);
		if (client.seq % BATCH == 0)
			stage_run(stage, 10);
	}
	stage_run(stage, 1000);
	assert_true(sessions_count(leader->sessions) > 500);
	for (unsigned i = 0; i < 200; i++) {
		before = leader->view.length;
		stage_run(stage, HOUSEKEEPING_MS);
		assert_in_range(leader->view.length, before, before + 200); /* two looks */
	}
	assert_int_equal(sessions_count(leader->sessions), 1);
}

static void
nodes_go_with_the_disk_nearly_full_and_wait_while_it_is_full(void **state)
{
	struct member *leader = stage->members[0].member;

	(void)state;
	enter(0);
	create_ttl(&client, "/a", 1000);
	leader->disk.is_low = leader->disk.is_full = true;
	stage_run(stage, 1500);
	assert_true(has_node(0, "/a"));
	leader->disk.is_full = false;
	stage_run(stage, 100);
	assert_false(has_node(0, "/a"));
	leader->disk.is_low = false;
}

/* Where nothing is written, a change of leaders must not cost a node more than a minute. */
static void
the_clock_is_kept_only_while_a_node_waits_for_it(void **state)
{
	struct member *leader = stage->members[0].member;
	uint64_t length;

	(void)state;
	settle();
	enter(0);
	length = leader->view.length;
	stage_run(stage, 130000);
	assert_int_equal(leader->view.length, length);
	create_ttl(&client, "/a", 3600000);
	stage_run(stage, 130000);
	assert_int_equal(leader->view.length, length + 3);
}

int
main(void)
{
#define TEST(name)  cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define ALONE(name) cmocka_unit_test_prestate_setup_teardown(name, set_up, tear_down, &client)
	const struct CMUnitTest tests[] = {
		TEST(a_lease_lives_while_it_is_kept_and_ends_with_its_nodes_after),
		TEST(instances_of_services_are_suspect_first_and_many_of_them_stay),
		TEST(a_lease_that_was_revoked_cannot_be_kept),
		TEST(a_new_leader_grants_leases_a_full_timeout_too),
		TEST(what_nobody_could_keep_while_the_members_slept_is_still_there),
		ALONE(what_nobody_could_keep_while_the_members_slept_is_still_there),
		ALONE(a_sole_voter_keeps_leading_and_counts_only_the_time_between_pauses),
		TEST(a_session_cannot_be_kept_as_a_lease),
		TEST(repeated_elections_keep_only_what_is_renewed),
		ALONE(repeated_restarts_of_a_sole_voter_keep_only_what_is_renewed),
		TEST(a_marked_lease_is_confirmed_only_once_a_quorum_has_cleared_the_mark),
		ALONE(marks_are_cleared_before_the_disk_is_full),
		TEST(a_single_election_marks_nothing),
		TEST(a_ttl_node_goes_when_its_time_has_come_and_not_before),
		TEST(a_new_leader_goes_on_where_the_clock_stood),
		ALONE(more_nodes_than_one_command_may_delete_go_one_command_after_the_other),
		ALONE(nothing_is_proposed_while_the_last_proposal_is_not_applied),
		ALONE(nodes_go_though_the_first_proposal_was_not_taken),
		ALONE(leases_go_as_fast_as_the_window_takes_their_expiries),
		ALONE(leases_that_run_out_together_go_a_hundred_at_a_time),
		ALONE(nodes_go_with_the_disk_nearly_full_and_wait_while_it_is_full),
		ALONE(the_clock_is_kept_only_while_a_node_waits_for_it),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
