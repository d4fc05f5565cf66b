/* Pledges: a disk that was put back to an earlier state is noticed, a sound one never is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/peers.h"
#include "server/member/pledges.h"
#include "server/storage/pledge.h"
#include "shared/base/error.h"
#include "tests/support/disk_memory.h"
#include "tests/support/stage.h"

#define TIMEOUT_MS 30000

static const struct durable_state *
known(const struct stage *stage, unsigned index, uint64_t id)
{
	return pledges_of(stage->members[index].member, (unsigned)id - 1);
}

/* Member 3 says something of the core to member 1. */
static void
note(struct stage *stage, int type, struct ballot ballot, struct ballot accepted, uint64_t length)
{
	struct paxos_message message = {
		.type = (uint8_t)type, .ballot = ballot, .accepted = accepted, .length = length};

	pledges_note(stage->members[0].member, 3, &message);
}

static void
only_what_never_goes_back_is_remembered(void **state)
{
	struct stage *stage = stage_new(3);
	struct durable_state *heard = pledges_of(stage->members[0].member, 2);

	(void)state;
	*heard = (struct durable_state){0};
	note(stage, MESSAGE_ACCEPTED, (struct ballot){1, 5, 1}, BALLOT_NONE, 100);
	/* Late and repeated messages change nothing. */
	note(stage, MESSAGE_ACCEPTED, (struct ballot){1, 5, 1}, BALLOT_NONE, 90);
	note(stage, MESSAGE_PROMISE, (struct ballot){1, 4, 2}, (struct ballot){1, 3, 1}, 400);
	note(stage, MESSAGE_HEARTBEAT, (struct ballot){1, 9, 3}, BALLOT_NONE, 900);
	assert_int_equal(heard->length, 100);
	assert_int_equal(heard->promised.round, 5);
	/* A new leader's log may be shorter. */
	note(stage, MESSAGE_ACCEPTED, (struct ballot){1, 6, 2}, BALLOT_NONE, 50);
	assert_int_equal(heard->length, 50);
	note(stage, MESSAGE_PREPARE, (struct ballot){1, 7, 3}, BALLOT_NONE, 0);
	assert_int_equal(heard->promised.round, 7);
	assert_int_equal(heard->accepted.round, 6);
	stage_free(stage);
}

/* ---- what is said ---- */

static int
say(struct stage *stage, unsigned index, const struct pledge *pledge)
{
	struct buffer body = BUFFER_EMPTY;
	struct frame frame = {.type = FRAME_PLEDGES};
	int error;

	pledges_encode(&body, pledge, 1);
	frame.body = buffer_slice(&body);
	error = peers_handler.on_frame(stage->members[index].member, 1, &frame);
	buffer_fini(&body);
	return error;
}

static void
a_member_stops_when_its_own_disk_has_held_more_and_never_else(void **state)
{
	struct stage *stage = stage_new(3);
	struct stage_member *row = &stage->members[2];
	struct pledge pledge;

	(void)state;
	stage_run(stage, 1000);
	memcpy(pledge.disk_id, row->member->identity.disk_id, DISK_ID_SIZE);
	pledge.held = *known(stage, 2, 3);
	assert_true(pledge.held.length > 0);
	assert_int_equal(say(stage, 2, &pledge), SYNOD_OK);
	/* An earlier log was longer. */
	pledge.held.accepted.round--;
	pledge.held.length += 1000;
	assert_int_equal(say(stage, 2, &pledge), SYNOD_OK);
	/* Another disk, of nobody that it has met. */
	pledge.held.accepted.round += 10;
	pledge.held.promised.round += 10;
	pledge.disk_id[0] ^= 1;
	assert_int_equal(say(stage, 2, &pledge), SYNOD_OK);
	assert_int_equal(row->fatal_count, 0);

	pledge.disk_id[0] ^= 1;
	pledge.held = *known(stage, 2, 3);
	pledge.held.length++;
	assert_int_equal(say(stage, 2, &pledge), SYNOD_WRONG_DISK);
	assert_int_equal(row->fatal_count, 1);
	assert_int_equal(row->fatal_error, SYNOD_WRONG_DISK);
	assert_non_null(
		strstr(row->why, "the disk of member c was rolled back to an earlier state"));
	assert_non_null(strstr(row->why, "DAMAGE"));
	pledge.held = *known(stage, 2, 3);
	pledge.held.promised.round++;
	assert_int_equal(say(stage, 2, &pledge), SYNOD_WRONG_DISK);
	stage_free(stage);
}

static bool
has_heard_enough(void *context)
{
	struct stage *stage = context;
	const struct durable_state *own = pledges_of(stage->members[0].member, 0);

	for (unsigned i = 0; i < 3; i++)
		for (uint64_t id = 1; id <= 3; id++)
			if (known(stage, i, id)->length < own->length || own->length < 10)
				return false;
	return true;
}

static void
write_some(struct stage *stage, unsigned index, unsigned count)
{
	struct caller caller;

	caller_open(&caller, stage, index);
	caller_open_session(&caller, TIMEOUT_MS);
	for (unsigned i = 0; i < count; i++)
		assert_int_equal(caller_result(&caller, caller_write(&caller, OP_PUT, "/a", "x")),
		                 SYNOD_OK);
	caller_close(&caller);
}

/* The followers tell only the leader what they accept, and the leader nobody. */
static void
everybody_soon_knows_what_every_disk_holds(void **state)
{
	struct stage *stage = stage_new(3);

	(void)state;
	write_some(stage, 0, 10);
	assert_true(stage_run_until(stage, 500, has_heard_enough, stage));
	stage_free(stage);
}

/* ---- disks ---- */

static struct memory_copy *
copy_of_stopped(struct stage *stage, unsigned index)
{
	if (stage->members[index].member != NULL)
		stage_stop(stage, index);
	return memory_disk_copy(stage->members[index].disk);
}

static void
put_back(struct stage *stage, unsigned index, const struct memory_copy *copy)
{
	char path[32];

	memory_disk_put_back(stage->members[index].disk, copy, "");
	snprintf(path, sizeof path, "%c/namespace.db", 'a' + (int)index);
	unlink(path);
	snprintf(path, sizeof path, "%c/namespace.db-wal", 'a' + (int)index);
	unlink(path);
}

static bool
has_stopped(void *context)
{
	return ((struct stage_member *)context)->fatal_count > 0;
}

/* While whoever INDEX talked to last is away, and the other has been restarted. */
static void
is_kept_out(struct stage *stage, unsigned index, unsigned witness)
{
	struct stage_member *row = &stage->members[index];
	struct memory_copy *older, *newest;

	older = copy_of_stopped(stage, index);
	assert_int_equal(stage_start(stage, index), SYNOD_OK);
	stage_run(stage, 2000);
	write_some(stage, index, 5);
	stage_run(stage, 500);
	newest = copy_of_stopped(stage, index);
	for (unsigned i = 0; i < 3; i++)
		if (i != index)
			stage_stop(stage, i);

	put_back(stage, index, older);
	assert_int_equal(stage_start(stage, index), SYNOD_OK);
	assert_int_equal(stage_start(stage, witness), SYNOD_OK);
	assert_true(stage_run_until(stage, 5000, has_stopped, row));
	assert_int_equal(row->fatal_error, SYNOD_WRONG_DISK);
	assert_int_equal(stage->members[witness].fatal_count, 0);
	assert_int_equal(stage_leader(stage), -1);

	/* It need not be told again. */
	stage_stop(stage, index);
	assert_int_equal(stage_start(stage, index), SYNOD_WRONG_DISK);
	assert_non_null(strstr(row->why, "rolled back to an earlier state"));

	row->fatal_count = 0;
	put_back(stage, index, newest);
	assert_int_equal(stage_start(stage, index), SYNOD_OK);
	stage_run(stage, 3000);
	write_some(stage, index, 1);
	assert_int_equal(row->fatal_count, 0);
	memory_copy_free(older);
	memory_copy_free(newest);
}

static void
a_disk_put_back_is_noticed_by_who_was_never_told_and_restarted(void **state)
{
	struct stage *stage = stage_new(3);

	(void)state;
	is_kept_out(stage, 2, 1);
	stage_free(stage);
}

static void
so_is_that_of_a_leader(void **state)
{
	struct stage *stage = stage_new(3);

	(void)state;
	is_kept_out(stage, 0, 2);
	stage_free(stage);
}

static void
all_members_can_be_put_back_together(void **state)
{
	struct stage *stage = stage_new(3);
	struct memory_copy *copies[3];

	(void)state;
	write_some(stage, 0, 5);
	for (unsigned i = 0; i < 3; i++)
		copies[i] = copy_of_stopped(stage, i);
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(stage_start(stage, i), SYNOD_OK);
	stage_run(stage, 2000);
	write_some(stage, 0, 5);
	for (unsigned i = 0; i < 3; i++)
		stage_stop(stage, i);
	for (unsigned i = 0; i < 3; i++) {
		put_back(stage, i, copies[i]);
		assert_int_equal(stage_start(stage, i), SYNOD_OK);
	}
	stage_run(stage, 3000);
	write_some(stage, 0, 5);
	for (unsigned i = 0; i < 3; i++) {
		assert_int_equal(stage->members[i].fatal_count, 0);
		memory_copy_free(copies[i]);
	}
	stage_free(stage);
}

/* A power cut leaves what a member knew about a second before. */
static void
what_is_known_is_written_down_while_the_member_runs(void **state)
{
	struct pledge pledges[PLEDGE_PLACES * MEMBERS_MAX];
	struct stage *stage = stage_new(3);
	struct member *member = stage->members[1].member;
	unsigned count, found = 0;

	(void)state;
	write_some(stage, 0, 10);
	stage_run(stage, 1500);
	memory_disk_crash(stage->members[1].disk, CRASH_LOSE);
	count = pledges_read(stage->members[1].disk, "b", pledges);
	for (unsigned i = 0; i < count; i++)
		found += pledges[i].held.length >= 10 &&
		         memcmp(pledges[i].disk_id, member->identity.members[2].disk_id,
		                DISK_ID_SIZE) == 0;
	assert_true(found > 0);
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_what_never_goes_back_is_remembered),
		cmocka_unit_test(a_member_stops_when_its_own_disk_has_held_more_and_never_else),
		cmocka_unit_test(everybody_soon_knows_what_every_disk_holds),
		cmocka_unit_test(a_disk_put_back_is_noticed_by_who_was_never_told_and_restarted),
		cmocka_unit_test(so_is_that_of_a_leader),
		cmocka_unit_test(all_members_can_be_put_back_together),
		cmocka_unit_test(what_is_known_is_written_down_while_the_member_runs),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
