/* Joining: asking for a place until the members count on it, and the id of the disk until then. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/member/member.h"
#include "server/member/startup/joining.h"
#include "shared/base/error.h"
#include "tests/support/disk_memory.h"
#include "tests/support/fake_member.h"

static const uint8_t disk_id[DISK_ID_SIZE] = {1, 2, 3};

static struct transport *transport;
static struct fake_ensemble *ensemble;
static struct fake_member *member;
static struct buffer answers[2];
static unsigned patience; /* questions whether it is given up, until it is */
static char why[MEMBER_WHY_SIZE];
static struct configuration found;
static struct clock *join_clock;

static int
set_up(void **state)
{
	(void)state;
	transport = transport_epoll_new(true);
	ensemble = fake_ensemble_new();
	member = fake_member_new(ensemble, transport, clock_real(), ACTOR_STRAND);
	patience = 1000;
	join_clock = clock_real();
	why[0] = '\0';
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	fake_member_stop(member);
	fake_member_free(member);
	fake_ensemble_free(ensemble);
	transport->ops->free(transport);
	for (unsigned i = 0; i < 2; i++)
		buffer_fini(&answers[i]);
	return 0;
}

/* The next answer: "d" has this STANDING. */
static void
answer(unsigned index, uint8_t standing)
{
	struct configuration configuration = {.version = 3, .epoch = 1, .next_id = 5, .count = 2};

	for (unsigned i = 0; i < 2; i++) {
		struct configured *row = &configuration.members[i];

		row->id = i == 0 ? 1 : 4;
		row->standing = i == 0 ? STANDING_VOTER : standing;
		row->aim = STANDING_VOTER;
		strcpy(row->name, i == 0 ? "a" : "d");
		snprintf(row->address, sizeof row->address, "127.0.0.1:%u", 1 + i);
	}
	configuration_encode(&answers[index], &configuration);
	fake_member_fault(member, (struct fake_fault){.op = OP_JOIN,
	                                              .count = 1,
	                                              .action = FAKE_RESULT,
	                                              .result = buffer_slice(&answers[index])});
}

static void
refuse(int error, const char *text)
{
	fake_member_fault(member, (struct fake_fault){.op = OP_JOIN,
	                                              .count = 1,
	                                              .action = FAKE_ANSWER,
	                                              .error = error,
	                                              .text = text});
}

static bool
is_given_up(void)
{
	return patience == 0 || --patience == 0;
}

/* Each round of questions takes a third of the time after which a join may fail. */
static uint64_t
hurried_now_us(struct clock *clock)
{
	(void)clock;
	return clock_now_us(clock_real()) +
	       (uint64_t)(1000 - patience) * JOINING_PATIENCE_MS * 1000 / 6;
}

static int
join(const char *members)
{
	const struct joining joining = {
		.transport = transport,
		.clock = join_clock,
		.members = members,
		.name = "d",
		.token = "a token of 24 characters",
		.software = "test",
		.is_given_up = is_given_up,
	};

	return joining_ask(&joining, disk_id, &found, why);
}

static void
asks_until_the_members_count_on_it(void **state)
{
	(void)state;
	answer(0, STANDING_INVITED);
	answer(1, STANDING_LEARNER);
	assert_int_equal(join(fake_member_address(member)), SYNOD_OK);
	assert_int_equal(found.count, 2);
	assert_int_equal(configuration_named(&found, slice_of("d"))->standing, STANDING_LEARNER);
	assert_int_equal(fake_member_requests(member, OP_JOIN), 2);
}

static void
asks_the_next_member_if_one_is_away_or_cannot_answer_now(void **state)
{
	char members[256];

	(void)state;
	snprintf(members, sizeof members, "127.0.0.1:1,%s", fake_member_address(member));
	refuse(SYNOD_RETRY, NULL);
	answer(0, STANDING_LEARNER);
	assert_int_equal(join(members), SYNOD_OK);
}

static void
retries_when_a_member_has_not_applied_the_level(void **state)
{
	(void)state;
	refuse(SYNOD_RETRY, "the member is still catching up");
	answer(0, STANDING_LEARNER);
	assert_int_equal(join(fake_member_address(member)), SYNOD_OK);
}

static void
a_wrong_token_is_no_reason_to_ask_again(void **state)
{
	(void)state;
	refuse(SYNOD_WRONG_TOKEN, "the token is another");
	assert_int_equal(join(fake_member_address(member)), SYNOD_WRONG_TOKEN);
	assert_non_null(strstr(why, "cannot join the ensemble as \"d\""));
	assert_non_null(strstr(why, "the token is another"));
	assert_int_equal(fake_member_requests(member, OP_JOIN), 1);
}

static void
says_whom_it_could_not_reach_when_it_is_given_up(void **state)
{
	(void)state;
	patience = 5;
	assert_int_not_equal(join("127.0.0.1:1"), SYNOD_OK);
	assert_non_null(strstr(why, "127.0.0.1:1"));
	assert_int_equal(join("no address at all"), SYNOD_BAD_ARGUMENT);
}

static void
waits_for_a_busy_ensemble_but_not_for_refused_connections(void **state)
{
	struct clock_ops ops = *clock_real()->ops;
	struct clock hurried = {.ops = &ops};

	(void)state;
	ops.now_us = hurried_now_us;
	join_clock = &hurried;
	fake_member_fault(member, (struct fake_fault){.op = OP_JOIN,
	                                              .count = 6,
	                                              .action = FAKE_ANSWER,
	                                              .error = SYNOD_RETRY});
	answer(0, STANDING_LEARNER);
	assert_int_equal(join(fake_member_address(member)), SYNOD_OK);
	assert_int_not_equal(join("127.0.0.1:1"), SYNOD_OK);
	assert_true(patience > 950);
}

static void
gives_a_reason_when_it_is_stopped_before_the_first_question(void **state)
{
	(void)state;
	patience = 0;
	assert_int_not_equal(join(fake_member_address(member)), SYNOD_OK);
	assert_non_null(strstr(why, "stopped before it had asked a member"));
}

/* ---- the disk's id ---- */

static void
the_disk_keeps_its_id_until_it_is_forgotten(void **state)
{
	struct disk *disk = memory_disk_new(1);
	uint8_t first[DISK_ID_SIZE], second[DISK_ID_SIZE];

	(void)state;
	assert_int_equal(disk->ops->make_directory(disk, "data"), SYNOD_OK);
	assert_int_equal(disk->ops->sync_directory(disk, "."), SYNOD_OK);
	assert_int_equal(joining_disk_id(disk, "data", clock_real(), first), SYNOD_OK);
	memory_disk_crash(disk, CRASH_LOSE);
	assert_int_equal(joining_disk_id(disk, "data", clock_real(), second), SYNOD_OK);
	assert_memory_equal(first, second, DISK_ID_SIZE);
	assert_int_equal(joining_forget(disk, "data"), SYNOD_OK);
	memory_disk_crash(disk, CRASH_LOSE);
	assert_int_equal(joining_forget(disk, "data"), SYNOD_OK);
	assert_int_equal(joining_disk_id(disk, "data", clock_real(), second), SYNOD_OK);
	assert_memory_not_equal(first, second, DISK_ID_SIZE);
	memory_disk_free(disk);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(asks_until_the_members_count_on_it),
		TEST(asks_the_next_member_if_one_is_away_or_cannot_answer_now),
		TEST(retries_when_a_member_has_not_applied_the_level),
		TEST(a_wrong_token_is_no_reason_to_ask_again),
		TEST(says_whom_it_could_not_reach_when_it_is_given_up),
		TEST(waits_for_a_busy_ensemble_but_not_for_refused_connections),
		TEST(gives_a_reason_when_it_is_stopped_before_the_first_question),
		cmocka_unit_test(the_disk_keeps_its_id_until_it_is_forgotten),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
