/* Members that come and go, among whole members: what each does about a configuration. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "shared/base/error.h"
#include "tests/support/disk_memory.h"
#include "tests/support/stage.h"

#define PATIENCE_MS 20000

static struct stage *stage;
static struct caller caller;

static void
begin(unsigned count)
{
	stage = stage_new(count);
	stage_run(stage, 2000); /* until the founders are recorded */
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, 60000);
}

static void
end(void)
{
	caller_close(&caller);
	stage_free(stage);
}

/* Between two epochs nobody leads for a moment: asked again, as the library does. */
static int
ask(struct caller *asker, const struct operation *operation)
{
	int error = caller_result(asker, caller_request(asker, operation));

	for (unsigned i = 0; i < 100 && error == SYNOD_RETRY; i++) {
		stage_run(stage, 10);
		asker->seq--;
		error = caller_result(asker, caller_request(asker, operation));
	}
	return error;
}

static int
put_by(struct caller *writer, const char *path)
{
	int error = caller_result(writer, caller_write(writer, OP_PUT, path, "x"));

	for (unsigned i = 0; i < 100 && error == SYNOD_RETRY; i++) {
		stage_run(stage, 10);
		writer->seq--;
		error = caller_result(writer, caller_write(writer, OP_PUT, path, "x"));
	}
	return error;
}

static int
put(const char *path)
{
	return put_by(&caller, path);
}

static int
add(const char *name, uint64_t aim, const char *replaced)
{
	const struct operation operation = {
		.op = OP_MEMBER_ADD,
		.member = slice_of(name),
		.address = slice_of(stage_next_peers(stage)),
		.secret = slice_of(STAGE_TOKEN),
		.aim = aim,
		.replaced = slice_of(replaced),
	};

	return ask(&caller, &operation);
}

static int
change(const char *name, uint64_t aim, const char *address)
{
	const struct operation operation = {
		.op = OP_MEMBER_CHANGE,
		.member = slice_of(name),
		.aim = aim,
		.address = slice_of(address),
	};

	return ask(&caller, &operation);
}

/* "a b -c": voters, and with '-' learners, as member INDEX has written them down. */
static const char *
members_of(unsigned index)
{
	static char text[128];
	const struct identity *identity = &stage->members[index].member->identity;
	size_t used = 0;

	text[0] = '\0';
	for (unsigned i = 0; i < identity->member_count; i++)
		if (identity->members[i].part != PART_OUTSIDER)
			used += (size_t)snprintf(
				text + used, sizeof text - used, "%s%s%s", used > 0 ? " " : "",
				identity->members[i].part == PART_LEARNER ? "-" : "",
				identity->members[i].name);
	return text;
}

struct wanted {
	unsigned index;
	const char *members;
};

static bool
has_members(void *context)
{
	const struct wanted *wanted = context;

	return strcmp(members_of(wanted->index), wanted->members) == 0;
}

static void
assert_becomes(unsigned index, const char *members)
{
	struct wanted wanted = {index, members};

	if (!stage_run_until(stage, PATIENCE_MS, has_members, &wanted))
		assert_string_equal(members_of(index), members);
}

/* ---- coming ---- */

static void
a_new_member_learns_and_then_votes(void **state)
{
	(void)state;
	begin(3);
	assert_int_equal(put("/before"), SYNOD_OK);
	assert_int_equal(add("d", 0, ""), SYNOD_OK);
	assert_int_equal(stage_join(stage), SYNOD_OK);
	assert_string_equal(members_of(3), "a b c -d");
	for (unsigned i = 0; i < 4; i++)
		assert_becomes(i, "a b c d");
	assert_true(stage->members[3].member->view.is_voter);
	/* Three of four: it takes the new one. */
	stage_stop(stage, 1);
	assert_int_equal(put("/after"), SYNOD_OK);
	end();
}

/* It has everything in its journal, but would hold up whoever needs its vote for the next epoch. */
static void
a_new_member_votes_only_once_it_has_applied_what_it_has(void **state)
{
	(void)state;
	begin(3);
	assert_int_equal(put("/before"), SYNOD_OK);
	assert_int_equal(add("d", 0, ""), SYNOD_OK);
	assert_int_equal(stage_join(stage), SYNOD_OK);
	stage->members[3].is_executor_stuck = true;
	stage_run(stage, 5000);
	assert_string_equal(members_of(0), "a b c -d");
	stage->members[3].is_executor_stuck = false;
	for (unsigned i = 0; i < 4; i++)
		assert_becomes(i, "a b c d");
	end();
}

static void
one_that_is_to_learn_stays_a_learner(void **state)
{
	(void)state;
	begin(3);
	assert_int_equal(add("d", STANDING_LEARNER, ""), SYNOD_OK);
	assert_int_equal(stage_join(stage), SYNOD_OK);
	stage_run(stage, 3000);
	for (unsigned i = 0; i < 4; i++)
		assert_string_equal(members_of(i), "a b c -d");
	assert_true(stage->members[3].member->view.is_learner);
	assert_int_equal(stage->members[3].member->applied, stage->members[0].member->applied);
	/* It counts for nothing. */
	stage_stop(stage, 1);
	stage_stop(stage, 2);
	assert_int_not_equal(put("/alone"), SYNOD_OK);
	end();
}

static void
a_member_that_has_lost_its_disk_is_replaced_in_one_change(void **state)
{
	(void)state;
	begin(3);
	stage_stop(stage, 1);
	assert_int_equal(add("d", 0, "b"), SYNOD_OK);
	assert_int_equal(stage_join(stage), SYNOD_OK);
	assert_becomes(0, "a c d");
	assert_becomes(3, "a c d");
	assert_int_equal(stage->members[0].member->identity.epoch, 3);
	stage_stop(stage, 2);
	assert_int_equal(put("/after"), SYNOD_OK);
	end();
}

struct steady_links {
	struct connection *of[2]; /* of the first and the third member with the fourth */
};

static bool
a_link_has_changed(void *context)
{
	const struct steady_links *steady = context;
	bool has_changed = false;

	for (size_t i = 0; i < 2; i++) {
		struct connection *now = links_connection(stage->members[2 * i].member->links, 4);

		has_changed = has_changed || now != steady->of[i];
		if (now != NULL)
			connection_release(now);
	}
	return has_changed;
}

static void
replacement_at_the_same_address_keeps_its_links(void **state)
{
	struct steady_links steady;

	(void)state;
	begin(3);
	stage_stop(stage, 1);
	stage_run(stage, LINKS_LONELY_MS);
	assert_int_equal(
		ask(&caller, &(struct operation){.op = OP_MEMBER_ADD,
	                                         .member = slice_of("d"),
	                                         .address = slice_of(stage->members[1].peers),
	                                         .secret = slice_of(STAGE_TOKEN),
	                                         .replaced = slice_of("b")}),
		SYNOD_OK);
	assert_int_equal(stage_join(stage), SYNOD_OK); /* it listens where the ensemble says */
	assert_becomes(3, "a c d");
	stage_run(stage, 1000);
	for (size_t i = 0; i < 2; i++) {
		steady.of[i] = links_connection(stage->members[2 * i].member->links, 4);
		assert_non_null(steady.of[i]);
	}
	assert_false(stage_run_until(stage, 2 * LINKS_LONELY_MS, a_link_has_changed, &steady));
	for (size_t i = 0; i < 2; i++)
		connection_release(steady.of[i]);
	end();
}

/* ---- going ---- */

static void
whoever_is_removed_is_let_go_and_says_so(void **state)
{
	(void)state;
	begin(3);
	assert_int_equal(change("b", STANDING_GONE, ""), SYNOD_OK);
	assert_becomes(0, "a c");
	stage_run(stage, 3000);
	assert_true(stage->members[1].fatal_count > 0);
	assert_int_equal(stage->members[1].fatal_error, SYNOD_REMOVED);
	assert_int_equal(stage->members[0].fatal_count + stage->members[2].fatal_count, 0);
	assert_int_equal(put("/after"), SYNOD_OK);
	end();
}

/* It was away during all of it, and the others have long forgotten it. */
static void
whoever_was_removed_meanwhile_is_told_when_it_comes_back(void **state)
{
	(void)state;
	begin(3);
	stage_stop(stage, 1);
	assert_int_equal(change("b", STANDING_GONE, ""), SYNOD_OK);
	assert_becomes(0, "a c");
	assert_int_equal(add("d", STANDING_LEARNER, ""), SYNOD_OK);
	assert_int_equal(stage_join(stage), SYNOD_OK);
	assert_becomes(2, "a c -d");
	assert_int_equal(stage_start(stage, 1), SYNOD_OK);
	stage_run(stage, 3000);
	assert_int_equal(stage->members[1].fatal_error, SYNOD_REMOVED);
	end();
}

static bool
is_linked_with_the_fifth(void *context)
{
	(void)context;
	return links_is_up(stage->members[1].member->links, 5);
}

/* On its way through the epochs it finds one in which a later member was not there yet: that is no
 * member that has left. */
static void
whoever_lags_sends_no_later_member_away(void **state)
{
	(void)state;
	begin(3);
	stage_stop(stage, 1);
	assert_int_equal(add("d", STANDING_LEARNER, ""), SYNOD_OK);
	assert_int_equal(stage_join(stage), SYNOD_OK);
	assert_int_equal(change("d", STANDING_GONE, ""), SYNOD_OK);
	assert_becomes(0, "a b c");
	assert_int_equal(add("e", STANDING_LEARNER, ""), SYNOD_OK);
	assert_int_equal(stage_join(stage), SYNOD_OK);
	assert_becomes(0, "a b c -e");

	stage->members[1].is_executor_stuck = true;
	assert_int_equal(stage_start(stage, 1), SYNOD_OK);
	assert_true(stage_run_until(stage, PATIENCE_MS, is_linked_with_the_fifth, NULL));
	stage->members[1].is_executor_stuck = false;
	assert_becomes(1, "a b c -e");
	stage_run(stage, 3000);
	assert_int_equal(stage->members[4].fatal_count, 0);
	assert_true(is_linked_with_the_fifth(NULL));
	end();
}

static void
the_leader_can_be_removed_and_another_one_follows(void **state)
{
	struct caller other;

	(void)state;
	begin(3);
	caller_open(&other, stage, 1);
	caller_open_session(&other, 60000);
	assert_int_equal(change("a", STANDING_GONE, ""), SYNOD_OK);
	assert_becomes(1, "b c");
	assert_int_equal(put_by(&other, "/after"), SYNOD_OK);
	stage_run(stage, 3000);
	assert_int_equal(stage->members[0].fatal_error, SYNOD_REMOVED);
	caller_close(&other);
	end();
}

/* ---- on the disk ---- */

static void
every_member_knows_its_epoch_after_a_power_cut(void **state)
{
	(void)state;
	begin(3);
	assert_int_equal(add("d", 0, ""), SYNOD_OK);
	assert_int_equal(stage_join(stage), SYNOD_OK);
	for (unsigned i = 0; i < 4; i++)
		assert_becomes(i, "a b c d");
	stage_stop(stage, 3);
	memory_disk_crash(stage->members[3].disk, CRASH_LOSE);
	assert_int_equal(stage_start(stage, 3), SYNOD_OK);
	assert_string_equal(members_of(3), "a b c d");
	stage_stop(stage, 1);
	assert_int_equal(put("/after"), SYNOD_OK);
	end();
}

/* ---- refused ---- */

static void
a_change_that_would_cost_the_quorum_is_refused(void **state)
{
	(void)state;
	begin(3);
	stage_stop(stage, 1);
	stage_run(stage, 2000);
	assert_int_equal(change("c", STANDING_GONE, ""), SYNOD_NOT_READY);
	assert_int_equal(change("c", STANDING_LEARNER, ""), SYNOD_NOT_READY);
	assert_int_equal(change("b", STANDING_GONE, ""), SYNOD_OK);
	assert_becomes(0, "a c");
	end();
}

static void
sessions_live_while_a_slow_disk_keeps_their_member_in_the_old_epoch(void **)
{
	const struct member *slow;
	const struct told *alive;
	struct caller pinned;

	begin(3);
	slow = stage->members[2].member;
	caller_open(&pinned, stage, 2);
	caller_open_session(&pinned, 10000);
	stage->members[2].is_recorder_stuck = true;
	assert_int_equal(add("d", STANDING_LEARNER, ""), SYNOD_OK);
	assert_int_equal(stage_join(stage), SYNOD_OK);
	stage_run(stage, 2000);
	assert_true(slow->view.epoch < stage->members[0].member->view.epoch);
	assert_int_equal(slow->view.leader, 0);
	caller_keepalive(&pinned, 1);
	alive = caller_alive(&pinned, 1, 1000);
	assert_non_null(alive);
	assert_int_equal(alive->error, SYNOD_OK);
	stage->members[2].is_recorder_stuck = false;
	caller_close(&pinned);
	end();
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_member_learns_and_then_votes),
		cmocka_unit_test(a_new_member_votes_only_once_it_has_applied_what_it_has),
		cmocka_unit_test(one_that_is_to_learn_stays_a_learner),
		cmocka_unit_test(a_member_that_has_lost_its_disk_is_replaced_in_one_change),
		cmocka_unit_test(replacement_at_the_same_address_keeps_its_links),
		cmocka_unit_test(whoever_is_removed_is_let_go_and_says_so),
		cmocka_unit_test(whoever_was_removed_meanwhile_is_told_when_it_comes_back),
		cmocka_unit_test(whoever_lags_sends_no_later_member_away),
		cmocka_unit_test(the_leader_can_be_removed_and_another_one_follows),
		cmocka_unit_test(every_member_knows_its_epoch_after_a_power_cut),
		cmocka_unit_test(a_change_that_would_cost_the_quorum_is_refused),
		cmocka_unit_test(
			sessions_live_while_a_slow_disk_keeps_their_member_in_the_old_epoch),
	};

	alarm(120);
	log_threshold = LOG_LEVEL_ERROR;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
