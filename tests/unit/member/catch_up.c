/* A member that replays the log authorizes no client by the permissions of a replayed slot. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/zookeeper/listener.h"
#include "shared/base/error.h"
#include "shared/protocol/acl.h"
#include "tests/support/disk_memory.h"
#include "tests/support/stage.h"

#define WAIT_MS 10000

static struct stage *stage;
static struct caller admin, guest;

static void
run(const struct operation *operation)
{
	assert_int_equal(caller_result(&admin, caller_request(&admin, operation)), SYNOD_OK);
}

static void
write_node(const struct operation *operation)
{
	struct request request = {.op = operation->op, .seq = ++admin.seq};
	struct buffer body = BUFFER_EMPTY;

	operation_encode(&body, operation, NULL);
	request.body = buffer_slice(&body);
	assert_int_equal(caller_result(&admin, caller_ask(&admin, request)), SYNOD_OK);
	buffer_fini(&body);
}

static void
put(const char *path)
{
	write_node(&(struct operation){
		.op = OP_PUT, .path = slice_of(path), .data = slice_of("x"), .flags = OP_PARENTS});
}

static void
protect_by_acl(void)
{
	struct buffer acl = BUFFER_EMPTY;

	assert_null(acl_parse(&acl, slice_of("world:anyone:a")));
	write_node(&(struct operation){
		.op = OP_SET_ACL, .path = slice_of("/secret"), .acl = buffer_slice(&acl)});
	buffer_fini(&acl);
}

static int
set_up(void **state)
{
	(void)state;
	stage = stage_new(3);
	stage_run(stage, 2000);
	caller_open(&admin, stage, 0);
	run(&(struct operation){.op = OP_LOGIN, .key = slice_of(STAGE_KEY)});
	caller_open_session(&admin, 60000);
	put("/secret");
	stage_run(stage, 1000);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	caller_close(&guest);
	caller_close(&admin);
	stage_free(stage);
	return 0;
}

static int
outcome(uint64_t xid)
{
	const struct told *told = caller_await(&guest, xid, WAIT_MS);

	return told != NULL ? told->error : SYNOD_TIMEOUT;
}

static uint64_t
read_secret(void)
{
	return caller_read(&guest, "/secret", CONSISTENCY_LOCAL, 0);
}

static void
assert_refused(uint64_t xid)
{
	int error = outcome(xid);

	if (error != SYNOD_RETRY)
		assert_int_equal(error, SYNOD_DENIED);
}

/* Send requests while member INDEX hears the leader, but has not stored what it missed. */
static void
assert_replay_refuses(unsigned index, bool has_rules)
{
	const struct watch_request watch = {
		.watch = 1, .scope = WATCH_NODE, .path = slice_of("/secret"), .from = 1};
	struct buffer body = BUFFER_EMPTY;
	const struct told *listing;
	uint64_t first;

	stage->members[index].is_recorder_stuck = true;
	stage->members[index].waits_for_journal = true;
	stage_run(stage, 700);
	assert_string_equal(zookeeper_listener_refusal(stage->members[index].member), CATCHING_UP);
	caller_open(&guest, stage, index);
	first = read_secret();
	caller_read(&guest, "/secret", CONSISTENCY_AT_LEAST, 1);
	caller_read(&guest, "/secret", CONSISTENCY_ORDERED, 0);
	if (has_rules) {
		watch_request_encode(&body, &watch);
		caller_ask(&guest, (struct request){.op = OP_WATCH, .body = buffer_slice(&body)});
		caller_request(&guest, &(struct operation){.op = OP_BACKUP, .at_least = 1});
		caller_request(&guest, &(struct operation){.op = OP_STATUS});
		caller_request(&guest, &(struct operation){.op = OP_MEMBERS});
	}
	/* An anonymous client may list sessions, but the current rules say which. */
	listing = caller_await(&guest,
	                       caller_request(&guest, &(struct operation){.op = OP_SESSIONS}), 100);
	assert_true(listing == NULL || listing->error == SYNOD_RETRY);
	stage->members[index].is_recorder_stuck = false;
	stage->members[index].waits_for_journal = false;
	for (uint64_t xid = first; xid < guest.last_xid; xid++)
		assert_refused(xid);
	stage_run(stage, 1000);
	assert_int_equal(outcome(read_secret()), SYNOD_DENIED);
	assert_null(zookeeper_listener_refusal(stage->members[index].member));
	buffer_fini(&body);
}

static void
a_restarted_member_ignores_obsolete_rules(void **state)
{
	(void)state;
	stage_stop(stage, 2);
	put(ACCESS_CLOSED_PATH);
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	assert_replay_refuses(2, true);
}

static void
a_restarted_member_ignores_an_obsolete_acl(void **state)
{
	(void)state;
	stage_stop(stage, 2);
	protect_by_acl();
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	assert_replay_refuses(2, false);
}

static void
a_member_ignores_obsolete_rules_after_an_outage(void **state)
{
	(void)state;
	stage->members[2].is_asleep = true;
	stage_run(stage, 1500);
	put(ACCESS_CLOSED_PATH);
	stage_run(stage, 200);
	stage->members[2].is_asleep = false;
	assert_replay_refuses(2, true);
}

/* Return the outcome of a local read at the stopped member INDEX after it has started without the
 * others. */
static int
read_after_restart_alone(unsigned index)
{
	for (unsigned i = 0; i < index; i++)
		stage_stop(stage, i);
	assert_int_equal(stage_start(stage, index), SYNOD_OK);
	caller_open(&guest, stage, index);
	assert_int_equal(outcome(read_secret()), SYNOD_RETRY);
	stage_run(stage, LEADER_WAIT_MS);
	assert_int_equal(outcome(caller_request(&guest, &(struct operation){.op = OP_STATUS})),
	                 SYNOD_OK);
	return outcome(read_secret());
}

static void
restart_with_crash_record(unsigned index)
{
	stage->program_id = 1;
	stage_stop(stage, index);
	assert_int_equal(stage_start(stage, index), SYNOD_OK);
	stage_run(stage, 1000);
}

static void
a_member_without_a_leader_serves_its_last_state(void **state)
{
	(void)state;
	restart_with_crash_record(2);
	put("/other");
	stage_run(stage, 200);
	stage_stop(stage, 2);
	assert_int_equal(read_after_restart_alone(2), SYNOD_OK);
}

static void
a_new_member_without_a_leader_serves_nothing(void **state)
{
	(void)state;
	run(&(struct operation){.op = OP_MEMBER_ADD,
	                        .member = slice_of("d"),
	                        .address = slice_of(stage_next_peers(stage)),
	                        .secret = slice_of(STAGE_TOKEN),
	                        .replaced = slice_of("")});
	assert_int_equal(stage_join(stage), SYNOD_OK);
	stage_stop(stage, 3);
	assert_int_equal(read_after_restart_alone(3), SYNOD_RETRY);
}

/* With two journals stuck, the third member accepts the write but never learns that it is chosen.
 */
static void
a_database_that_lacks_a_journaled_rule_is_not_served(void **state)
{
	(void)state;
	stage->members[0].is_recorder_stuck = stage->members[1].is_recorder_stuck = true;
	caller_write(&admin, OP_PUT, ACCESS_CLOSED_PATH, "");
	stage_run(stage, 50);
	stage_stop(stage, 2);
	stage->members[0].is_recorder_stuck = stage->members[1].is_recorder_stuck = false;
	assert_int_equal(read_after_restart_alone(2), SYNOD_RETRY);
}

static const struct disk_ops *usual_ops;
static struct disk_ops slow_ops;

static int
open_slowly_once(struct disk *disk, const char *path, unsigned flags, struct disk_file **file)
{
	disk->ops = usual_ops;
	fake_world_run_for(stage->world, 2 * LEADER_WAIT_MS);
	return disk->ops->open(disk, path, flags, file);
}

static void
a_slow_start_does_not_use_up_the_wait_for_a_leader(void **)
{
	struct disk *disk = stage->members[2].disk;

	stage_stop(stage, 2);
	protect_by_acl();
	usual_ops = disk->ops;
	slow_ops = *usual_ops;
	slow_ops.open = open_slowly_once;
	disk->ops = &slow_ops;
	assert_int_equal(read_after_restart_alone(2), SYNOD_OK);
	assert_ptr_equal(disk->ops, usual_ops);
}

static void
a_member_that_was_ahead_of_its_journal_does_not_go_back(void **)
{
	restart_with_crash_record(2);
	stage->members[2].is_recorder_stuck = true;
	protect_by_acl();
	stage_run(stage, 200);
	assert_true(stage->members[2].member->applied >
	            stage->members[2].member->view.durable_length);
	memory_disk_crash(stage->members[2].disk, CRASH_KEEP);
	stage_stop(stage, 2);
	stage->members[2].is_recorder_stuck = false;
	assert_int_equal(read_after_restart_alone(2), SYNOD_RETRY);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_restarted_member_ignores_obsolete_rules),
		TEST(a_restarted_member_ignores_an_obsolete_acl),
		TEST(a_member_ignores_obsolete_rules_after_an_outage),
		TEST(a_member_without_a_leader_serves_its_last_state),
		TEST(a_new_member_without_a_leader_serves_nothing),
		TEST(a_database_that_lacks_a_journaled_rule_is_not_served),
		TEST(a_slow_start_does_not_use_up_the_wait_for_a_leader),
		TEST(a_member_that_was_ahead_of_its_journal_does_not_go_back),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
