/* What `synod doctor` says is wrong, and only then. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/cluster/diagnosis.h"
#include "client/cli/cluster/setting_check.h"
#include "client/cli/cluster/upgrade.h"
#include "shared/base/error.h"
#include "shared/protocol/slow_member.h"

#define NOW_S 1800000000
#define DAY_S 86400

static const struct synod_stall long_stall = {.cause = "sync", .duration_us = 5500000};
static const struct synod_stall long_wait = {.cause = "leader", .duration_us = 5500000};
static const struct synod_stall long_cpu_wait = {.cause = "processor", .duration_us = 5500000};
static const struct synod_stall short_stall = {.cause = "sync", .duration_us = 20000};

/* c, a, b: they are to be reported by name. */
static struct synod_member_status members[3];
static const struct synod_status status = {members, 3};
static const struct moment asked = {NOW_S * INT64_C(1000) - 2000, NOW_S *INT64_C(1000)};
static struct diagnosis diagnosis;
static bool are_all_there;

static int
begin(void **state)
{
	const char *const names[] = {"c", "a", "b"};

	(void)state;
	for (unsigned i = 0; i < 3; i++)
		members[i] = (struct synod_member_status){
			.name = names[i],
			.member_id = i + 1,
			.role = i == 0 ? "leader" : "follower",
			.leader = "c",
			.chosen = 100,
			.applied = 100,
			.length = 100,
			.state_hash = "aa",
			.software = "0.2.0",
			.problem = "",
			.voters = 3,
			.tolerates = 1,
			.sync_p99_us = 900,
			.stalls = &short_stall,
			.stall_count = 1,
			.certificate_ends = NOW_S + 300 * DAY_S,
			.clock_ms = NOW_S * UINT64_C(1000) - 500,
		};
	return 0;
}

static int
end(void **state)
{
	(void)state;
	diagnosis_fini(&diagnosis);
	return 0;
}

static void
diagnose(void)
{
	struct verdict verdict;

	verdict_of(&status, &verdict);
	diagnose_ensemble(&diagnosis, &status, &verdict);
	diagnose_members(&diagnosis, &status, &verdict, &asked, are_all_there);
}

/* Exactly this is wrong, with these words in it. */
static void
only(const char *subject, const char *check, const char *words)
{
	const struct finding *wrong = NULL;

	for (size_t i = 0; i < diagnosis.count; i++)
		if (diagnosis.findings[i].next)
			wrong = &diagnosis.findings[i];
	assert_int_equal(diagnosis.wrong_count, 1);
	assert_non_null(wrong);
	assert_string_equal(wrong->subject, subject);
	assert_string_equal(wrong->check, check);
	assert_non_null(strstr(wrong->found, words));
	assert_true(wrong->next[0] != '\0');
}

static const char *
next_for(const char *subject, const char *check)
{
	for (size_t i = 0; i < diagnosis.count; i++)
		if (strcmp(diagnosis.findings[i].subject, subject) == 0 &&
		    strcmp(diagnosis.findings[i].check, check) == 0)
			return diagnosis.findings[i].next;
	return NULL;
}

static void
a_healthy_ensemble_is_fine_in_a_stable_order(void **state)
{
	const char *const subjects[] = {"ensemble", "ensemble", "ensemble", "a", "a", "a",
	                                "a",        "a",        "b",        "b", "b", "b",
	                                "b",        "c",        "c",        "c", "c", "c"};

	(void)state;
	diagnose();
	assert_int_equal(diagnosis.wrong_count, 0);
	assert_int_equal(diagnosis.count, sizeof subjects / sizeof *subjects);
	for (size_t i = 0; i < diagnosis.count; i++)
		assert_string_equal(diagnosis.findings[i].subject, subjects[i]);
}

static void
each_trouble_of_a_member_is_found(void **state)
{
	(void)state;
	members[2].sync_p99_us = 80000;
	diagnose();
	only("b", "disk", "80");
	end(NULL);
	begin(NULL);
	members[2].stalls = &long_stall;
	diagnose();
	only("b", "stalls", "one stall: sync for");
	assert_string_equal(next_for("b", "stalls"),
	                    "move the data directory to a faster or dedicated disk");
	end(NULL);
	begin(NULL);
	members[2].stalls = &long_wait;
	diagnose();
	only("b", "stalls", "one stall: leader for");
	assert_non_null(strstr(next_for("b", "stalls"), "network"));
	end(NULL);
	begin(NULL);
	members[2].stalls = &long_cpu_wait;
	diagnose();
	only("b", "stalls", "one stall: CPU for");
	end(NULL);
	begin(NULL);
	members[2].problem = "disk nearly full: refusing growth";
	diagnose();
	only("b", "health", "disk nearly full");
	end(NULL);
	begin(NULL);
	members[2].software = "0.1.0";
	diagnose();
	only("ensemble", "versions", "0.1.0");
	end(NULL);
	begin(NULL);
	members[2].state_hash = "bb";
	diagnose();
	only("ensemble", "state", "different data");
	end(NULL);
	begin(NULL);
	members[2].clock_ms = NOW_S * UINT64_C(1000) + 900; /* perhaps it only took long */
	diagnose();
	assert_int_equal(diagnosis.wrong_count, 0);
	end(NULL);
	begin(NULL);
	members[2].clock_ms = NOW_S * UINT64_C(1000) + 5000;
	diagnose();
	only("b", "clock", "at least 5.0 s ahead of");
	end(NULL);
	begin(NULL);
	members[2].clock_ms = NOW_S * UINT64_C(1000) - 9000;
	diagnose();
	only("b", "clock", "at least 7.0 s behind");
	end(NULL);
	begin(NULL);
	members[2].certificate_ends = NOW_S + 10 * DAY_S;
	diagnose();
	only("b", "certificate", "expires in 10 days");
	end(NULL);
	begin(NULL);
	members[2].certificate_ends = NOW_S - 1;
	diagnose();
	only("b", "certificate", "has expired");
}

static void
missing_members_are_found(void **state)
{
	struct verdict verdict;

	(void)state;
	members[2] = (struct synod_member_status){.error = SYNOD_TIMEOUT, .endpoint = "b:7400"};
	diagnose();
	assert_int_equal(diagnosis.wrong_count, 2); /* and none more may fail */
	end(NULL);
	members[1] = (struct synod_member_status){.error = SYNOD_TIMEOUT, .endpoint = "a:7400"};
	verdict_of(&status, &verdict);
	diagnose_ensemble(&diagnosis, &status, &verdict);
	only("ensemble", "quorum", "writes cannot be accepted");
	end(NULL);
	members[0] = (struct synod_member_status){.error = SYNOD_TIMEOUT, .endpoint = "c:7400"};
	verdict_of(&status, &verdict);
	diagnose_ensemble(&diagnosis, &status, &verdict);
	only("ensemble", "quorum", "no member can be reached");
	end(NULL);
	members[0].error = SYNOD_RETRY; /* it waits for the other founders */
	verdict_of(&status, &verdict);
	diagnose_ensemble(&diagnosis, &status, &verdict);
	only("ensemble", "quorum", "the members that are running cannot serve");
	end(NULL);
	members[0].error = SYNOD_WRONG_LOGIN; /* it runs */
	diagnose();
	assert_string_equal(next_for("ensemble", "quorum"), error_hint(SYNOD_WRONG_LOGIN));
	assert_string_equal(next_for("c:7400", "health"), error_hint(SYNOD_WRONG_LOGIN));
	assert_string_not_equal(next_for("a:7400", "health"), error_hint(SYNOD_WRONG_LOGIN));
	end(NULL);
	begin(NULL);
	members[0].role = "candidate";
	verdict_of(&status, &verdict);
	diagnose_ensemble(&diagnosis, &status, &verdict);
	only("ensemble", "quorum", "there is no leader");
}

static void
a_voter_that_is_cut_off_is_not_to_be_replaced(void **state)
{
	(void)state;
	members[2].leader = "";
	members[2].problem = "no leader is known";
	diagnose();
	assert_non_null(strstr(next_for("ensemble", "quorum"), "all voters are running"));
	assert_non_null(strstr(next_for("b", "health"), "peer ports"));
	end(NULL);
	members[2] = (struct synod_member_status){.error = SYNOD_TIMEOUT, .endpoint = "b:7400"};
	diagnose();
	assert_non_null(strstr(next_for("ensemble", "quorum"), "bring back the missing members"));
}

static void
a_congested_member_is_not_to_be_started(void **state)
{
	static const struct synod_figure link = {"b", 1200000};
	static const struct synod_figures links = {&link, 1};

	(void)state;
	members[2] =
		(struct synod_member_status){.error = SYNOD_IO, .name = "b", .endpoint = "b:7400"};
	diagnose();
	assert_non_null(strstr(next_for("b:7400", "health"), "start synodd"));
	end(NULL);
	members[2].error = SYNOD_TIMEOUT;
	diagnose();
	assert_non_null(strstr(next_for("b:7400", "health"), "not congested"));
	end(NULL);
	members[0].round_trip_us = &links;
	diagnose();
	assert_non_null(strstr(next_for("b:7400", "health"), "it is running"));
}

static void
a_slow_member_gets_the_advice_for_its_cause(void **state)
{
	(void)state;
	members[2].problem = SLOW_PAUSES;
	diagnose();
	assert_int_equal(diagnosis.wrong_count, 2);
	assert_non_null(strstr(next_for("b", "health"), "CPU limit"));
	assert_non_null(strstr(next_for("ensemble", "quorum"), "stop no other voter"));
}

static void
a_leader_with_an_expired_certificate_is_still_the_leader(void **state)
{
	struct verdict verdict;

	(void)state;
	members[0] = (struct synod_member_status){.error = SYNOD_UNTRUSTED, .endpoint = "c:7400"};
	verdict_of(&status, &verdict);
	diagnose_ensemble(&diagnosis, &status, &verdict);
	only("ensemble", "quorum", "the leader, c, does not respond to this client");
	end(NULL);
	members[1].leader = members[2].leader = "";
	verdict_of(&status, &verdict);
	diagnose_ensemble(&diagnosis, &status, &verdict);
	only("ensemble", "quorum", "there is no leader");
}

static void
an_address_that_a_member_has_left_is_no_member(void **state)
{
	(void)state;
	members[2] = (struct synod_member_status){.error = SYNOD_IO, .endpoint = "b:7400"};
	diagnose();
	assert_non_null(strstr(next_for("b:7400", "health"), "start synodd"));
	end(NULL);
	are_all_there = true;
	diagnose();
	are_all_there = false;
	assert_non_null(strstr(next_for("b:7400", "health"), "SYNOD_ENDPOINTS"));
}

static void
troubles_of_the_machine_are_found(void **state)
{
	static struct here here;

	(void)state;
	diagnose_here(&diagnosis, &here);
	assert_int_equal(diagnosis.count, 0); /* what is not known is not claimed */
	here = (struct here){.is_clock_known = true};
	diagnose_here(&diagnosis, &here);
	only("this machine", "clock", "not synchronized");
	end(NULL);
	here = (struct here){.is_clock_known = true, .is_clock_synchronised = true};
	here.member_count = 1;
	here.members[0] = (struct here_member){
		.process = 7, .descriptors = 40, .descriptors_max = 1024, .data = "/data"};
	diagnose_here(&diagnosis, &here);
	only("synodd 7 here", "space", "for /data");
	end(NULL);
	here.members[0].space_bytes = (uint64_t)1 << 40;
	diagnose_here(&diagnosis, &here);
	assert_int_equal(diagnosis.wrong_count, 0);
	here.members[0].descriptors = 1000;
	diagnose_here(&diagnosis, &here);
	only("synodd 7 here", "descriptors", "1000 of 1024");
}

static void
diagnose_anew(void)
{
	diagnosis_fini(&diagnosis);
	diagnose();
}

static void
one_short_pause_is_a_note_and_a_second_one_a_failure(void **state)
{
	struct synod_stall stalls[] = {
		{.cause = "processor", .duration_us = 1400000, .ago_ms = 60000},
		{.cause = "leader", .duration_us = 1300000, .ago_ms = 59900}, /* the same pause */
		{.cause = "sync", .duration_us = 900000, .ago_ms = 1000},
	};
	size_t notes = 0;

	(void)state;
	members[2].stalls = stalls;
	members[2].stall_count = 3;
	diagnose();
	assert_int_equal(diagnosis.wrong_count, 0);
	for (size_t i = 0; i < diagnosis.count; i++)
		notes += diagnosis.findings[i].advice != NULL &&
		         strstr(diagnosis.findings[i].found, "one stall: CPU for") != NULL;
	assert_int_equal(notes, 1);
	stalls[2].duration_us = 1000000;
	diagnose_anew();
	only("b", "stalls", "repeated stalls; the longest: CPU for");
}

/* The members in ZOOKEEPER_MASK have that port. */
static void
compare_settings(const char *c, const char *a, const char *b, unsigned zookeeper_mask)
{
	static struct synod_member_details details[3];
	const char *const lines[] = {c, a, b};
	struct verdict verdict;

	for (unsigned i = 0; i < 3; i++) {
		details[i] = (struct synod_member_details){
			.shared_settings = lines[i], .zookeeper_port = zookeeper_mask & (1U << i)};
		members[i].details = &details[i];
	}
	diagnosis_fini(&diagnosis);
	verdict_of(&status, &verdict);
	setting_check_run(&diagnosis, &status, &verdict);
}

#define AUDIT    "audit = FILE\n"
#define NO_AUDIT "audit = off\n"
#define SASL     "zookeeper_sasl_required = on\n"

static void
members_must_agree_in_the_shared_settings_that_they_report(void **state)
{
	char *lines;

	(void)state;
	compare_settings(AUDIT, AUDIT, NO_AUDIT, 0);
	only("ensemble", "settings", "audit differs between the members: c=FILE a=FILE b=off");
	compare_settings(AUDIT, AUDIT "history_bytes = 1G\n", AUDIT "history_bytes = 1G\n", 0);
	only("ensemble", "settings",
	     "history_bytes differs between the members: c=default a=1G b=1G");
	compare_settings(AUDIT SASL, AUDIT, AUDIT, 3);
	only("ensemble", "settings", "members: c=on a=default");
	compare_settings(AUDIT SASL, AUDIT SASL, AUDIT, 3);
	assert_int_equal(diagnosis.wrong_count, 0);

	compare_settings("", AUDIT, AUDIT, 0);
	assert_int_equal(diagnosis.wrong_count, 0);
	assert_string_equal(diagnosis.findings[0].found, "2 members have the same shared settings");
	compare_settings("", "", "", 0);
	assert_int_equal(diagnosis.count, 0);
	assert_null(setting_check_lines(&status));

	compare_settings(NO_AUDIT SASL, AUDIT, "", 0);
	lines = setting_check_lines(&status);
	assert_string_equal(lines, SASL);
	free(lines);
}

static void
a_preferred_site_needs_a_voter_and_the_leader(void **state)
{
	static const struct synod_member_details east = {
		.site = "east", .leader_site = "west", .expiring_clients = ""};
	static const struct synod_member_details west = {
		.site = "west", .leader_site = "west", .expiring_clients = ""};

	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		members[i].cluster_id = "ab";
		members[i].details = &east;
	}
	diagnose_anew();
	only("ensemble", "site", "no reachable voter");
	members[1].details = &west;
	diagnose_anew();
	only("ensemble", "site", "the leader, c, is outside the preferred site west");
	members[0].details = &west;
	diagnose_anew();
	assert_int_equal(diagnosis.wrong_count, 0);
}

static void
busy_members_are_no_missing_quorum(void **state)
{
	(void)state;
	members[0].error = members[1].error = SYNOD_BUSY;
	diagnose();
	assert_int_equal(diagnosis.wrong_count, 3);
	for (size_t i = 0; i < diagnosis.count; i++) {
		assert_string_not_equal(diagnosis.findings[i].check, "quorum");
		if (diagnosis.findings[i].next != NULL)
			assert_non_null(strstr(diagnosis.findings[i].found, "busy"));
	}

	/* Members that are down do cost the quorum. */
	diagnosis_fini(&diagnosis);
	members[1].error = members[2].error = SYNOD_IO;
	members[0].error = SYNOD_OK;
	diagnose();
	assert_string_equal(diagnosis.findings[0].check, "quorum");
}

/* The leader supports the level LEADERS, and the other members OTHERS. */
static void
assert_upgrade_note(unsigned level, unsigned leaders, unsigned others, const char *found,
                    const char *advice)
{
	struct synod_member_details details[3];
	struct diagnosis notes = {0};

	for (unsigned i = 0; i < 3; i++) {
		details[i] = (struct synod_member_details){
			.level_supported = i == 0 ? leaders : others,
			.level_held = 1,
			.level_blockers = i > 0 && others > leaders ? "c is too old" : "",
		};
		members[i].level = level;
		members[i].details = &details[i];
	}
	upgrade_diagnose(&notes, &status);
	assert_int_equal(notes.count, 1);
	assert_non_null(strstr(notes.findings[0].found, found));
	assert_non_null(strstr(notes.findings[0].advice, advice));
	diagnosis_fini(&notes);
	begin(NULL);
}

static void
the_advice_for_a_hold_depends_on_its_level(void **state)
{
	(void)state;
	assert_upgrade_note(8, 8, 9, "level 9 needs every member: c is too old",
	                    "when every member is upgraded");
	assert_upgrade_note(7, 8, 9, "too old for this version", "the command of 0.10.0");
	assert_upgrade_note(3, 9, 9, "the hold then applies to that level", "on all members");
	assert_upgrade_note(6, 6, 6, "too old for this version", "on all members");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			one_short_pause_is_a_note_and_a_second_one_a_failure, begin, end),
		cmocka_unit_test_setup_teardown(
			members_must_agree_in_the_shared_settings_that_they_report, begin, end),
		cmocka_unit_test_setup_teardown(a_healthy_ensemble_is_fine_in_a_stable_order, begin,
	                                        end),
		cmocka_unit_test_setup_teardown(each_trouble_of_a_member_is_found, begin, end),
		cmocka_unit_test_setup_teardown(missing_members_are_found, begin, end),
		cmocka_unit_test_setup_teardown(a_congested_member_is_not_to_be_started, begin,
	                                        end),
		cmocka_unit_test_setup_teardown(a_slow_member_gets_the_advice_for_its_cause, begin,
	                                        end),
		cmocka_unit_test_setup_teardown(a_voter_that_is_cut_off_is_not_to_be_replaced,
	                                        begin, end),
		cmocka_unit_test_setup_teardown(
			a_leader_with_an_expired_certificate_is_still_the_leader, begin, end),
		cmocka_unit_test_setup_teardown(busy_members_are_no_missing_quorum, begin, end),
		cmocka_unit_test_setup_teardown(an_address_that_a_member_has_left_is_no_member,
	                                        begin, end),
		cmocka_unit_test_setup_teardown(troubles_of_the_machine_are_found, begin, end),
		cmocka_unit_test_setup_teardown(a_preferred_site_needs_a_voter_and_the_leader,
	                                        begin, end),
		cmocka_unit_test_setup_teardown(the_advice_for_a_hold_depends_on_its_level, begin,
	                                        end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
