/* What the members' answers say about the ensemble. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>
#include <unistd.h>

#include "client/json/verdict.h"
#include "shared/base/error.h"
#include "shared/protocol/slow_member.h"

static struct synod_member_status
member(uint64_t id, const char *role, uint64_t applied, const char *hash)
{
	return (struct synod_member_status){
		.member_id = id,
		.name = role,
		.role = role,
		.applied = applied,
		.chosen = applied,
		.state_hash = hash,
		.voters = 3,
		.tolerates = 1,
	};
}

static struct synod_member_status
unreachable_member(void)
{
	return (struct synod_member_status){.error = SYNOD_TIMEOUT};
}

static struct verdict
judge(struct synod_member_status *members, size_t count)
{
	struct synod_status status = {.members = members, .member_count = count};
	struct verdict verdict;

	verdict_of(&status, &verdict);
	return verdict;
}

static void
is_settled_when_all_agree_at_one_slot(void **state)
{
	struct synod_member_status members[] = {
		member(1, "leader", 10, "aa"),
		member(2, "follower", 10, "aa"),
		member(3, "follower", 10, "aa"),
	};
	struct verdict verdict = judge(members, 3);

	(void)state;
	assert_int_equal(verdict.reachable, 3);
	assert_int_equal(verdict.more_may_fail, 1);
	assert_int_equal(verdict.hashes, HASHES_AGREE);
	assert_int_equal(verdict.hash_slot, 10);
	assert_int_equal(verdict.hash_members, 3);
	assert_true(verdict_is_settled(&verdict));
}

static void
a_cut_between_the_followers_leaves_no_failure_to_tolerate(void **state)
{
	static const struct synod_figure times[] = {{"a", 100}, {"b", 100}, {"c", 100}};
	const struct synod_figures to_leader = {times, 1}, to_followers = {times + 1, 2};
	struct synod_member_status members[] = {
		member(1, "leader", 10, "aa"),
		member(2, "follower", 10, "aa"),
		member(3, "follower", 10, "aa"),
	};
	const struct synod_status status = {.members = members, .member_count = 3};
	struct verdict_link link = {0};
	struct verdict verdict;

	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		members[i].name = times[i].name;
		members[i].clock_ms = 1;
		members[i].tolerates = i == 0;
		members[i].round_trip_us = i == 0 ? &to_followers : &to_leader;
	}
	verdict = judge(members, 3);
	assert_int_equal(verdict.taking_part, 3);
	assert_int_equal(verdict.more_may_fail, 0);
	assert_false(verdict_is_settled(&verdict));
	assert_true(verdict_next_broken_link(&status, &verdict, &link));
	assert_ptr_equal(link.one, &members[1]);
	assert_ptr_equal(link.other, &members[2]);
	assert_false(verdict_next_broken_link(&status, &verdict, &link));
}

static void
a_slow_voter_counts_as_failed(void **)
{
	struct synod_member_status members[6];

	for (unsigned i = 0; i < 6; i++) {
		members[i] = member(i + 1, i == 0 ? "leader" : "follower", 10, "aa");
		members[i].voters = 5;
		members[i].tolerates = 2;
	}
	members[5].role = "learner";
	members[5].problem = SLOW_STORAGE;
	for (unsigned slow = 0; slow < 4; slow++) {
		struct verdict verdict = judge(members, 6);

		assert_true(verdict.has_quorum);
		assert_int_equal(verdict.more_may_fail, slow < 2 ? 2 - slow : 0);
		assert_int_equal(verdict_is_settled(&verdict), slow == 0);
		members[slow].problem = slow == 1 ? SLOW_LINKS : SLOW_STORAGE;
	}
}

static void
a_slow_journal_counts_only_beside_a_much_faster_one(void **)
{
	struct synod_member_status members[3];

	for (unsigned i = 0; i < 3; i++) {
		members[i] = member(i + 1, i == 0 ? "leader" : "follower", 10, "aa");
		members[i].sync_p99_us = 1500000;
		members[i].problem = SLOW_JOURNAL;
	}
	assert_int_equal(judge(members, 3).more_may_fail, 1);
	members[0].problem = "";
	members[0].sync_p99_us = 0; /* it has just restarted */
	assert_int_equal(judge(members, 3).more_may_fail, 1);
	members[0].sync_p99_us = 800000;
	assert_int_equal(judge(members, 3).more_may_fail, 1);
	members[0].sync_p99_us = 2000;
	assert_int_equal(judge(members, 3).more_may_fail, 0);
	members[1].problem = members[2].problem = ""; /* their last writes were fast */
	assert_int_equal(judge(members, 3).more_may_fail, 1);
}

/* It already counts as failed. */
static void
an_isolated_voter_does_not_lower_what_the_others_tolerate(void **state)
{
	struct synod_member_status members[5];

	(void)state;
	for (unsigned i = 0; i < 5; i++) {
		members[i] = member(i + 1, i == 0 ? "leader" : "follower", 10, "aa");
		members[i].voters = 5;
	}
	members[4].leader = "";
	members[4].tolerates = 0;
	assert_int_equal(judge(members, 5).more_may_fail, 1);
}

/* Nothing was written yet, so that all agree before the others know who leads. */
static void
a_new_ensemble_is_settled_once_the_others_follow(void **state)
{
	struct synod_member_status members[] = {
		member(1, "leader", 0, "aa"),
		member(2, "follower", 0, "aa"),
		member(3, "follower", 0, "aa"),
	};
	struct verdict verdict;

	(void)state;
	members[1].leader = "";
	members[2].leader = "";
	verdict = judge(members, 3);
	assert_false(verdict.has_quorum);
	assert_false(verdict_is_settled(&verdict));
	members[1].leader = members[0].name;
	verdict = judge(members, 3);
	assert_true(verdict.has_quorum);
	/* Whoever stops the second now stops all writes. */
	assert_false(verdict_is_settled(&verdict));
	members[2].leader = members[0].name;
	verdict = judge(members, 3);
	assert_true(verdict_is_settled(&verdict));
}

static void
compares_hashes_at_equal_slots_only(void **state)
{
	struct synod_member_status members[] = {
		member(1, "leader", 12, "cc"),
		member(2, "follower", 11, "bb"),
		member(3, "follower", 10, "aa"),
	};
	struct verdict verdict = judge(members, 3);

	(void)state;
	assert_int_equal(verdict.hashes, HASHES_NOT_COMPARABLE);
	assert_false(verdict_is_settled(&verdict));
	members[2] = member(3, "follower", 11, "bb");
	verdict = judge(members, 3);
	assert_int_equal(verdict.hashes, HASHES_AGREE);
	assert_int_equal(verdict.hash_slot, 11);
	assert_int_equal(verdict.hash_members, 2);
	assert_false(verdict_is_settled(&verdict));
}

/* Of a busy ensemble no two members are seen at one slot. */
static void
is_settled_where_writes_go_on_once_all_have_what_was_written(void **state)
{
	struct synod_member_status members[] = {
		member(1, "leader", 12, "cc"),
		member(2, "follower", 11, "bb"),
		member(3, "follower", 10, "aa"),
	};
	struct verdict verdict = judge(members, 3);

	(void)state;
	assert_false(verdict_is_settled(&verdict));
	verdict.awaited = 11;
	assert_false(verdict_is_settled(&verdict));
	verdict.awaited = 10;
	assert_true(verdict_is_settled(&verdict));
	verdict.hashes = HASHES_DIFFER;
	assert_false(verdict_is_settled(&verdict));
}

static void
reports_hashes_that_differ_even_if_others_agree(void **state)
{
	struct synod_member_status members[] = {
		member(1, "leader", 10, "aa"),
		member(2, "follower", 10, "aa"),
		member(3, "follower", 10, "bb"),
	};
	struct verdict verdict = judge(members, 3);

	(void)state;
	assert_int_equal(verdict.hashes, HASHES_DIFFER);
	assert_int_equal(verdict.hash_slot, 10);
	assert_false(verdict_is_settled(&verdict));
}

static void
sees_a_lost_quorum(void **state)
{
	struct synod_member_status members[] = {
		member(1, "candidate", 10, "aa"),
		unreachable_member(),
		unreachable_member(),
	};
	struct verdict verdict = judge(members, 3);

	(void)state;
	assert_int_equal(verdict.reachable, 1);
	assert_int_equal(verdict.voters, 3);
	assert_false(verdict.has_quorum);
	assert_null(verdict.leader);
	assert_int_equal(verdict.more_may_fail, 0);
}

static void
counts_a_member_with_two_addresses_once(void **state)
{
	struct synod_member_status members[] = {
		member(1, "leader", 10, "aa"),
		member(1, "leader", 10, "aa"),
		unreachable_member(),
	};
	struct verdict verdict = judge(members, 3);

	(void)state;
	assert_int_equal(verdict.reachable, 1);
	assert_false(verdict.has_quorum);
	assert_int_equal(verdict.hashes, HASHES_NOT_COMPARABLE);
}

static void
needs_no_comparison_with_one_voter(void **state)
{
	struct synod_member_status members[] = {member(1, "leader", 10, "aa")};
	struct verdict verdict;

	(void)state;
	members[0].voters = 1;
	verdict = judge(members, 1);
	assert_true(verdict.has_quorum);
	assert_true(verdict_is_settled(&verdict));
}

static void
knows_nothing_of_an_ensemble_that_does_not_answer(void **state)
{
	struct synod_member_status members[] = {unreachable_member()};
	struct verdict verdict = judge(members, 1);

	(void)state;
	assert_false(verdict.has_quorum);
	assert_false(verdict_is_settled(&verdict));
}

/* It answers, and is of no use. */
static void
a_member_that_takes_no_part_is_not_counted(void **state)
{
	struct synod_member_status members[] = {
		member(1, "leader", 50000, "aa"),
		member(2, "follower", 50000, "aa"),
		member(3, "follower", 50000, "aa"),
	};
	char why[VERDICT_WHY_SIZE];
	struct verdict verdict;

	(void)state;
	members[2].leader = ""; /* refused by the others, say */
	verdict = judge(members, 3);
	assert_int_equal(verdict.reachable, 3);
	assert_int_equal(verdict.taking_part, 2);
	assert_int_equal(verdict.more_may_fail, 0);
	assert_true(verdict.has_quorum);
	assert_true(verdict_is_idle(&verdict, &members[2], why));
	assert_false(verdict_is_idle(&verdict, &members[1], why));
	members[1].leader = "leader";
	members[1].length = 20; /* stuck, or catching up */
	verdict = judge(members, 3);
	assert_int_equal(verdict.taking_part, 1);
	assert_false(verdict.has_quorum);
	assert_true(verdict_is_idle(&verdict, &members[1], why));
	assert_non_null(strstr(why, "49980 slots"));
}

static void
blocked_member_is_not_counted_on(void **state)
{
	const struct synod_member_details blocked = {.blocked_ms = 7000};
	struct synod_member_status members[] = {
		member(1, "leader", 10, "aa"),
		member(2, "follower", 10, "aa"),
		member(3, "follower", 10, "aa"),
	};
	struct verdict verdict;

	(void)state;
	members[2].details = &blocked;
	verdict = judge(members, 3);
	assert_int_equal(verdict.taking_part, 2);
	assert_int_equal(verdict.more_may_fail, 0);
	assert_false(verdict_is_settled(&verdict));
}

static void
judges_the_ensemble_with_a_leader_and_counts_the_others(void **state)
{
	const struct synod_member_details blocked = {.blocked_ms = 7000};
	struct synod_member_status members[] = {
		member(1, "follower", 10, "bb"), /* left over from another ensemble */
		member(1, "leader", 10, "aa"),
		member(2, "follower", 0, "00"), /* a refused founder of a larger one */
	};
	struct verdict verdict;

	(void)state;
	members[0].cluster_id = "0b";
	members[1].cluster_id = "0a";
	members[1].voters = 1;
	members[2].cluster_id = "00";
	members[2].epoch = 1;
	members[2].details = &blocked;
	verdict = judge(members, 3);
	assert_int_equal(verdict.foreign, 2);
	assert_int_equal(verdict.reachable, 1);
	assert_true(verdict.has_quorum);
	assert_int_equal(verdict.hashes, HASHES_NOT_COMPARABLE);
	assert_false(verdict_is_settled(&verdict));

	members[2].details = NULL; /* a member that is only new */
	verdict = judge(members, 3);
	assert_int_equal(verdict.foreign, 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(is_settled_when_all_agree_at_one_slot),
		cmocka_unit_test(a_cut_between_the_followers_leaves_no_failure_to_tolerate),
		cmocka_unit_test(a_slow_voter_counts_as_failed),
		cmocka_unit_test(a_slow_journal_counts_only_beside_a_much_faster_one),
		cmocka_unit_test(an_isolated_voter_does_not_lower_what_the_others_tolerate),
		cmocka_unit_test(a_new_ensemble_is_settled_once_the_others_follow),
		cmocka_unit_test(compares_hashes_at_equal_slots_only),
		cmocka_unit_test(is_settled_where_writes_go_on_once_all_have_what_was_written),
		cmocka_unit_test(reports_hashes_that_differ_even_if_others_agree),
		cmocka_unit_test(blocked_member_is_not_counted_on),
		cmocka_unit_test(judges_the_ensemble_with_a_leader_and_counts_the_others),
		cmocka_unit_test(sees_a_lost_quorum),
		cmocka_unit_test(a_member_that_takes_no_part_is_not_counted),
		cmocka_unit_test(counts_a_member_with_two_addresses_once),
		cmocka_unit_test(needs_no_comparison_with_one_voter),
		cmocka_unit_test(knows_nothing_of_an_ensemble_that_does_not_answer),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
