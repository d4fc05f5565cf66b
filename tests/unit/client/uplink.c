/* Finding members and noticing their silence, in virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "shared/base/error.h"
#include "shared/protocol/level.h"
#include "tests/support/fake_client.h"

static struct setting *setting;

static int
set_up(void **state)
{
	(void)state;
	setting = setting_new(3);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	setting_free(setting);
	return 0;
}

static int
get(unsigned timeout_ms, struct reply *reply)
{
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, timeout_ms, reply);
	return setting_await(setting, reply, timeout_ms + 10);
}

static unsigned
present_member(void)
{
	for (unsigned i = 0; i < 3; i++)
		if (fake_member_connections(setting->members[i]) > 0)
			return i;
	fail();
	return 0;
}

static void
finds_the_one_member_that_is_there(void **state)
{
	char endpoints[128];
	struct reply reply;

	(void)state;
	snprintf(endpoints, sizeof endpoints, "127.0.0.1:7,127.0.0.1:8,%s,127.0.0.1:9",
	         fake_member_address(setting->members[0]));
	setting_open_at(setting, endpoints, 0);
	assert_int_equal(get(20, &reply), SYNOD_OK);
}

static void
pauses_ever_longer_between_rounds_without_an_answer(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_greeting(setting->members[0], FAKE_GREETS_GARBAGE, 0);
	setting_open(setting, 1, 0);
	fake_world_run_for(setting->world, 1000);
	assert_in_range(fake_member_connections(setting->members[0]), 5, 9);
	fake_world_run_for(setting->world, 10000);
	assert_in_range(fake_member_connections(setting->members[0]), 13, 22);
	fake_member_set_greeting(setting->members[0], FAKE_GREETS, 0);
	assert_int_equal(get(1300, &reply), SYNOD_OK);
}

static void
gives_up_a_dial_that_goes_nowhere_within_a_second(void **state)
{
	struct reply reply;

	(void)state;
	fake_world_cut(setting->world, fake_member_address(setting->members[0]), true);
	fake_world_cut(setting->world, fake_member_address(setting->members[1]), true);
	setting_open(setting, 3, 0);
	assert_int_equal(get(2100, &reply), SYNOD_OK);
}

static void
gives_up_a_member_that_does_not_greet(void **state)
{
	struct reply reply;
	char text[UPLINK_TEXT_MAX];

	(void)state;
	fake_member_set_greeting(setting->members[0], FAKE_GREETS_NOT, 0);
	setting_open(setting, 1, 0);
	assert_int_equal(get(1900, &reply), SYNOD_TIMEOUT);
	fake_world_run_for(setting->world, 200);
	assert_int_equal(synod_problem(setting->synod, text, sizeof text), SYNOD_TIMEOUT);
	assert_non_null(strstr(text, "the handshake timed out"));
}

/* Each greeting takes 2.4 s: somebody who always leaves after two never gets one. */
static void
waits_longer_once_everybody_was_too_slow(void **state)
{
	struct reply reply;

	(void)state;
	fake_world_set_delay(setting->world, 800000);
	setting_open(setting, 3, 0);
	assert_int_equal(get(14000, &reply), SYNOD_OK);
}

static void
says_within_two_seconds_whom_it_cannot_reach(void **state)
{
	struct reply reply;
	char text[UPLINK_TEXT_MAX];

	(void)state;
	setting_open_at(setting, "127.0.0.1:7,127.0.0.1:8", 0);
	assert_int_equal(synod_problem(setting->synod, text, sizeof text), SYNOD_OK);
	assert_string_equal(text, "");
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 5000, &reply);
	fake_world_run_for(setting->world, 1400);
	assert_int_equal(setting->state_count, 0);
	fake_world_run_for(setting->world, 500);
	assert_int_equal(setting->state_count, 1);
	assert_int_equal(setting->states[0], SYNOD_SUSPENDED);
	assert_int_equal(synod_problem(setting->synod, text, sizeof text), SYNOD_TIMEOUT);
	assert_non_null(strstr(text, "127.0.0.1:7, 127.0.0.1:8: "));
	assert_int_equal(setting_await(setting, &reply, 5000), SYNOD_TIMEOUT);
	assert_string_equal(reply.message, text);
	fake_world_run_for(setting->world, 60000);
	assert_int_equal(setting->state_count, 1);
}

static void
says_that_a_member_answers_without_a_quorum(void **state)
{
	struct reply reply;
	char text[UPLINK_TEXT_MAX];

	(void)state;
	setting_open(setting, 1, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	fake_member_fault(setting->members[0], (struct fake_fault){.op = OP_GET,
	                                                           .count = 1000,
	                                                           .action = FAKE_ANSWER,
	                                                           .error = SYNOD_RETRY});
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 60000, &reply);
	fake_world_run_for(setting->world, 1900);
	assert_int_equal(synod_problem(setting->synod, text, sizeof text), SYNOD_NO_QUORUM);
	assert_non_null(strstr(text, fake_member_address(setting->members[0])));
	fake_member_clear_faults(setting->members[0]);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	assert_int_equal(synod_problem(setting->synod, text, sizeof text), SYNOD_OK);
	assert_string_equal(text, "");
}

/* Responses keep the connection from being idle, and only a PONG reports the leader. */
static void
clears_the_problem_of_a_busy_connection_when_the_leader_returns(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_away(setting->members[0], 30000);
	setting_open(setting, 1, 0);
	fake_world_run_for(setting->world, UPLINK_IDLE_MS + 1000);
	assert_int_equal(synod_problem(setting->synod, NULL, 0), SYNOD_NO_QUORUM);
	fake_member_set_away(setting->members[0], 0);
	for (unsigned waited_ms = 0; waited_ms <= UPLINK_LISTEN_MS; waited_ms += 100) {
		assert_int_equal(get(100, &reply), SYNOD_OK);
		fake_world_run_for(setting->world, 100);
	}
	assert_int_equal(synod_problem(setting->synod, NULL, 0), SYNOD_OK);
}

static void
says_at_once_when_no_member_speaks_its_protocol(void **state)
{
	struct reply reply;

	(void)state;
	for (unsigned i = 0; i < 3; i++)
		fake_member_set_greeting(setting->members[i], FAKE_GREETS_REFUSING,
		                         SYNOD_WRONG_PROTOCOL);
	setting_open(setting, 3, 0);
	assert_int_equal(get(5000, &reply), SYNOD_WRONG_PROTOCOL);
	assert_non_null(strstr(reply.message, "protocol mismatch"));
	assert_non_null(strstr(reply.message, "127.0.0.1:"));
	setting_put(setting, "/a", 5000, &reply);
	assert_int_equal(setting_await(setting, &reply, 10), SYNOD_WRONG_PROTOCOL);
}

static void
checks_the_version_that_a_member_offers(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_greeting(setting->members[0], FAKE_GREETS_LATER_VERSION, 0);
	setting_open(setting, 1, 0);
	assert_int_equal(get(5000, &reply), SYNOD_WRONG_PROTOCOL);
}

static void
refuses_only_members_before_0_8_0(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_level(setting->members[0], 6);
	setting_open(setting, 1, 0);
	assert_int_equal(get(5000, &reply), SYNOD_WRONG_PROTOCOL);
	assert_non_null(
		strstr(reply.message, "the member is older than 0.8.0: upgrade the ensemble"));
	assert_int_equal(fake_member_requests(setting->members[0], OP_GET), 0);
	fake_member_set_level(setting->members[0], 7);
	fake_world_run_for(setting->world, 5000);
	assert_int_equal(get(5000, &reply), SYNOD_OK);
}

static void
uses_the_member_that_does_speak_its_protocol(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_greeting(setting->members[0], FAKE_GREETS_REFUSING, SYNOD_WRONG_PROTOCOL);
	fake_member_set_greeting(setting->members[1], FAKE_GREETS_AS_CLIENT, 0);
	setting_open(setting, 3, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
}

static void
does_not_mix_two_clusters(void **state)
{
	struct reply reply;
	unsigned first;

	(void)state;
	setting_open(setting, 2, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	first = present_member();
	fake_member_set_cluster(setting->members[1 - first], 0xee);
	fake_member_stop(setting->members[first]);
	assert_int_equal(get(3000, &reply), SYNOD_TIMEOUT);
	assert_int_equal(fake_member_requests(setting->members[1 - first], OP_GET), 0);
	assert_true(fake_member_connections(setting->members[1 - first]) > 0);
}

static void
follows_an_address_of_the_user_to_an_ensemble_that_was_set_up_anew(void **state)
{
	struct reply reply;

	(void)state;
	setting_open(setting, 1, 0);
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 100), SYNOD_OK);
	fake_member_set_cluster(setting->members[0], 0xee);
	fake_member_drop_all(setting->members[0]);
	fake_world_run_for(setting->world, 3000);
	assert_int_equal(setting->states[setting->state_count - 1], SYNOD_SUSPENDED);
	fake_world_run_for(setting->world, 5000);
	assert_int_equal(setting->states[setting->state_count - 1], SYNOD_EXPIRED);
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 100), SYNOD_OK);
	assert_int_equal(setting->ensemble->session_count, 2);
}

static void
passes_over_a_learnt_address_that_leads_to_another_ensemble(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_members(setting->members[0], fake_member_address(setting->members[1]));
	fake_member_set_cluster(setting->members[1], 0xee);
	setting_open(setting, 1, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	fake_member_stop(setting->members[0]);
	assert_int_equal(get(30000, &reply), SYNOD_TIMEOUT);
	assert_true(fake_member_connections(setting->members[1]) > 0);
	assert_int_equal(fake_member_requests(setting->members[1], 0), 0);
}

static void
learns_the_addresses_of_other_members(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_members(setting->members[0], fake_member_address(setting->members[1]));
	setting_open(setting, 1, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	assert_int_equal(endpoints_count(&setting->synod->endpoints), 2);
	fake_member_stop(setting->members[0]);
	assert_int_equal(get(1000, &reply), SYNOD_OK);
	assert_int_equal(fake_member_requests(setting->members[1], OP_GET), 1);
}

/* The only one that it was told of has a full disk, and cannot say at once who the others are. */
static void
asks_again_for_the_others_while_a_full_disk_hides_them(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_members(setting->members[0], fake_member_address(setting->members[1]));
	fake_member_set_away(setting->members[0], 30000);
	fake_member_fault(setting->members[0], (struct fake_fault){.op = OP_MEMBERS,
	                                                           .count = 3,
	                                                           .action = FAKE_ANSWER,
	                                                           .error = SYNOD_NO_SPACE});
	fake_member_fault(setting->members[0], (struct fake_fault){.op = OP_GET,
	                                                           .count = 100000,
	                                                           .action = FAKE_ANSWER,
	                                                           .error = SYNOD_RETRY});
	setting_open(setting, 1, 0);
	assert_int_equal(get(2000, &reply), SYNOD_OK);
	assert_int_equal(fake_member_requests(setting->members[1], OP_GET), 1);
}

/* Whoever waits in vain is told of the disk, which can be mended, and not of a missing quorum. */
static void
tells_of_a_full_disk_that_hides_everything(void **state)
{
	struct reply reply;
	char text[200];

	(void)state;
	fake_member_fault(setting->members[0], (struct fake_fault){.op = OP_MEMBERS,
	                                                           .count = 100000,
	                                                           .action = FAKE_ANSWER,
	                                                           .error = SYNOD_NO_SPACE});
	fake_member_fault(setting->members[0], (struct fake_fault){.op = OP_GET,
	                                                           .count = 100000,
	                                                           .action = FAKE_ANSWER,
	                                                           .error = SYNOD_RETRY});
	setting_open(setting, 1, 0);
	assert_int_equal(get(60000, &reply), SYNOD_NO_SPACE);
	assert_int_equal(synod_problem(setting->synod, text, sizeof text), SYNOD_NO_SPACE);
	assert_non_null(strstr(text, "the member's disk is full"));
}

/* All members were replaced, one after the other, while it stayed with the same one. */
static void
hears_of_members_that_come_while_it_is_connected(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_members(setting->members[0], "127.0.0.1:9");
	fake_member_set_members_version(setting->members[0], 1);
	setting_open(setting, 1, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	fake_world_run_for(setting->world, 3 * UPLINK_IDLE_MS);
	assert_int_equal(fake_member_requests(setting->members[0], OP_MEMBERS), 1);
	fake_member_set_members(setting->members[0], fake_member_address(setting->members[1]));
	fake_member_set_members_version(setting->members[0], 2);
	fake_world_run_for(setting->world, 3 * UPLINK_IDLE_MS);
	assert_int_equal(fake_member_requests(setting->members[0], OP_MEMBERS), 2);
	fake_member_stop(setting->members[0]);
	assert_int_equal(get(1000, &reply), SYNOD_OK);
}

/* Whoever is busy has no reason to ask how the member is, and it may be the next one that goes. */
static void
hears_at_once_of_members_that_come(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_members(setting->members[0], "127.0.0.1:9");
	setting_open(setting, 1, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	fake_member_set_members(setting->members[0], fake_member_address(setting->members[1]));
	fake_member_set_members_version(setting->members[0], 2);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	fake_world_run_for(setting->world, 50);
	fake_member_stop(setting->members[0]);
	assert_int_equal(get(1000, &reply), SYNOD_OK);
}

/* A dead machine costs a second each time. */
static void
tries_members_that_are_gone_last(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_members(setting->members[0], "127.0.0.1:9");
	fake_member_set_members_version(setting->members[0], 1);
	fake_world_cut(setting->world, "127.0.0.1:9", true);
	setting_open(setting, 1, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	fake_member_set_members(setting->members[0], fake_member_address(setting->members[1]));
	fake_member_set_members_version(setting->members[0], 2);
	fake_world_run_for(setting->world, 2 * UPLINK_IDLE_MS);
	assert_true(endpoints_is_retired(&setting->synod->endpoints, 1));
	fake_member_stop(setting->members[0]);
	assert_int_equal(get(300, &reply), SYNOD_OK);
}

static void
leaves_a_member_that_has_fallen_silent(void **state)
{
	struct reply reply;
	unsigned silent;

	(void)state;
	setting_open(setting, 2, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	silent = present_member();
	fake_world_cut(setting->world, fake_member_address(setting->members[silent]), true);
	assert_int_equal(get(2600, &reply), SYNOD_OK);
	assert_int_equal(fake_member_requests(setting->members[1 - silent], OP_GET), 1);
}

static void
waits_for_a_slow_member_that_answers_pings(void **state)
{
	struct reply reply;

	(void)state;
	setting_open(setting, 1, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	fake_member_fault(setting->members[0],
	                  (struct fake_fault){OP_GET, 1, FAKE_IGNORE, 0, NULL, {NULL, 0}, 0});
	assert_int_equal(get(3000, &reply), SYNOD_TIMEOUT);
	assert_int_equal(fake_member_connections(setting->members[0]), 1);
}

static void
notices_on_an_idle_connection_that_the_member_is_gone(void **state)
{
	struct reply reply;

	(void)state;
	setting_open(setting, 1, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	fake_world_run_for(setting->world, 60000);
	assert_int_equal(setting->state_count, 1);
	fake_member_set_mute(setting->members[0], true);
	fake_world_run_for(setting->world, 18000);
	assert_true(setting->state_count > 1);
	assert_int_equal(setting->states[1], SYNOD_SUSPENDED);
}

static void
ignore(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	(void)context;
	(void)watch;
	(void)event;
}

/* Whoever waits for events alone must not be deaf for a quarter of a minute. */
static void
notices_sooner_where_it_listens_for_events(void **state)
{
	struct synod_watch_options options = {.on_event = ignore};
	struct synod_watch *watch;

	(void)state;
	setting_open(setting, 1, 0);
	assert_int_equal(synod_watch_open(setting->synod, "/a", &options, &watch), SYNOD_OK);
	fake_world_run_for(setting->world, 60000);
	assert_int_equal(setting->state_count, 1);
	fake_member_set_mute(setting->members[0], true);
	fake_world_run_for(setting->world, UPLINK_QUIET_MS + 3000);
	assert_true(setting->state_count > 1);
	assert_int_equal(setting->states[1], SYNOD_SUSPENDED);
}

static struct synod_watch *
open_with_watch(unsigned members)
{
	struct synod_watch_options options = {.on_event = ignore};
	struct synod_watch *watch;

	setting_open(setting, members, 0);
	assert_int_equal(synod_watch_open(setting->synod, "/a", &options, &watch), SYNOD_OK);
	fake_world_run_for(setting->world, 100);
	return watch;
}

static void
leaves_a_member_that_answers_but_is_cut_off_from_the_others(void **state)
{
	struct reply reply;
	unsigned first;

	(void)state;
	open_with_watch(2);
	first = present_member();
	fake_member_set_away(setting->members[first], 30000);
	/* What it is asked otherwise does not make up for it. */
	for (unsigned i = 0; i < 50; i++) {
		setting_get(setting, "/a", SYNOD_LOCAL, 0, &reply);
		fake_world_run_for(setting->world, 100);
	}
	assert_int_equal(fake_member_connections(setting->members[1 - first]), 1);
	fake_world_run_for(setting->world, 60000);
	assert_int_equal(fake_member_connections(setting->members[first]), 1);
}

/* As one does whose disk is full.  An election would be over soon, so this one is asked first. */
static void
leaves_at_once_who_refuses_reads_and_does_not_follow(void **state)
{
	struct reply reply;
	unsigned first;

	(void)state;
	setting_open(setting, 2, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	first = present_member();
	fake_member_set_away(setting->members[first], 30000);
	fake_member_fault(setting->members[first], (struct fake_fault){.op = OP_GET,
	                                                               .count = 100000,
	                                                               .action = FAKE_ANSWER,
	                                                               .error = SYNOD_RETRY});
	assert_int_equal(get(100, &reply), SYNOD_OK);
	assert_int_equal(fake_member_connections(setting->members[1 - first]), 1);
}

static void
does_not_wander_when_no_member_has_a_quorum(void **state)
{
	unsigned count = 0;

	(void)state;
	for (unsigned i = 0; i < 3; i++)
		fake_member_set_away(setting->members[i], 30000);
	open_with_watch(3);
	fake_world_run_for(setting->world, 600000);
	for (unsigned i = 0; i < 3; i++)
		count += fake_member_connections(setting->members[i]);
	assert_in_range(count, 4, 25);
}

static void
stays_with_a_member_whose_pong_lacks_the_optional_fields(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 2; i++)
		fake_member_set_away(setting->members[i], UINT64_MAX);
	open_with_watch(2);
	fake_world_run_for(setting->world, 60000);
	assert_int_equal(setting->state_count, 1);
}

/* ---- a machine that is busy, and members that are gone ---- */

#define SESSION_MS 5000

/* Timers that ring half a second late make a client as patient as it can get. */
static void
begin_busy(unsigned phase_ms)
{
	struct reply reply;

	setting_free(setting);
	setting = setting_new(3);
	fake_world_set_late(setting->world, 500000);
	setting_open(setting, 3, SESSION_MS);
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 100), SYNOD_OK);
	fake_world_run_for(setting->world, SESSION_MS + phase_ms);
}

static void
cut(unsigned member)
{
	fake_world_cut(setting->world, fake_member_address(setting->members[member]), true);
}

/* How much of the session was left when it was nearest to its end. */
static unsigned
least_remaining_ms(void)
{
	unsigned least = SESSION_MS;

	for (unsigned ms = 0; ms < 3 * SESSION_MS; ms += 10) {
		unsigned remaining = synod_session_remaining_ms(setting->synod);

		if (remaining < least)
			least = remaining;
		fake_world_run_for(setting->world, 10);
	}
	return least;
}

/* What depends on the session is stopped when three tenths are left: client/cli/node/lock.c. */
static void
loses_no_time_of_its_session_with_a_member_that_is_gone(void **state)
{
	(void)state;
	for (unsigned phase = 0; phase < SESSION_MS / 3; phase += 100) {
		begin_busy(phase);
		cut(present_member());
		assert_in_range(least_remaining_ms(), SESSION_MS * 3 / 10 + 1, SESSION_MS);
	}
}

static void
keeps_its_session_if_the_next_member_is_gone_too(void **state)
{
	(void)state;
	for (unsigned phase = 0; phase < SESSION_MS / 3; phase += 100) {
		for (unsigned other = 1; other < 3; other++) {
			unsigned first;

			begin_busy(phase);
			first = present_member();
			cut((first + other) % 3);
			cut(first);
			assert_in_range(least_remaining_ms(), 1, SESSION_MS);
		}
	}
}

/* A handle without a session that keeps a lease of somebody else's. */
static void
keeps_a_lease_although_its_member_is_gone(void **state)
{
	(void)state;
	setting_free(setting);
	setting = setting_new(3);
	fake_world_set_late(setting->world, 500000);
	fake_ensemble_set_lease(setting->ensemble, 77, SESSION_MS);
	setting_open(setting, 3, 0);
	assert_int_equal(synod_lease_keep(setting->synod, 77, SESSION_MS, NULL, NULL), SYNOD_OK);
	fake_world_run_for(setting->world, SESSION_MS);
	cut(present_member());
	for (unsigned ms = 0; ms < 3 * SESSION_MS; ms += 10) {
		fake_world_run_for(setting->world, 10);
		assert_true(synod_lease_remaining_ms(setting->synod, 77) > SESSION_MS * 3 / 10);
	}
}

static void
finds_another_member_while_there_is_time_for_the_call(void **state)
{
	struct reply reply;

	(void)state;
	setting_free(setting);
	setting = setting_new(3);
	fake_world_set_late(setting->world, 500000);
	setting_open(setting, 3, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	cut(present_member());
	assert_int_equal(get(5000, &reply), SYNOD_OK);
}

/* The way is narrow, and the answer takes longer than a member may be silent. */
static void
stays_with_a_member_while_its_answer_comes(void **state)
{
	struct reply reply;
	uint64_t begun_ms;
	unsigned first;

	(void)state;
	setting_open(setting, 2, 0);
	assert_int_equal(get(100, &reply), SYNOD_OK);
	first = present_member();
	begun_ms = fake_world_now_ms(setting->world);
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 0, &reply);
	fake_world_set_trickle(setting->world, 8, 700000);
	assert_int_equal(setting_await(setting, &reply, 20000), SYNOD_OK);
	assert_in_range(fake_world_now_ms(setting->world) - begun_ms, 2600, 20000);
	assert_int_equal(fake_member_requests(setting->members[first], OP_GET), 2);
	assert_int_equal(fake_member_connections(setting->members[1 - first]), 0);
}

/* Another one is asked, but is no quicker. */
static void
stays_with_a_member_that_is_slow_because_everything_is(void **state)
{
	unsigned states, first;

	(void)state;
	begin_busy(0);
	first = present_member();
	states = setting->state_count;
	fake_world_set_delay(setting->world, 500000);
	fake_world_run_for(setting->world, 20 * SESSION_MS);
	assert_int_equal(setting->state_count, states);
	assert_int_equal(fake_member_connections(setting->members[first]), 1);
}

/* ---- several members behind one endpoint ---- */

#define NAME     "name.test:7400"
#define BALANCER "balancer.test:7400"

static const char *backends; /* the members of the balancer's next connections; the last repeats */

static int
dial_shared(struct transport *transport, const char *address, unsigned nth, unsigned timeout_ms,
            const struct stream_handler *handler, void *context, struct stream **stream)
{
	if (strcmp(address, NAME) == 0) {
		address = fake_member_address(setting->members[nth % 3]);
	} else if (strcmp(address, BALANCER) == 0) {
		address = fake_member_address(setting->members[backends[0] - '0']);
		backends += backends[1] != '\0';
	}
	return transport->ops->dial(transport, address, timeout_ms, handler, context, stream);
}

static void
open_shared(const char *endpoint, const char *order)
{
	static struct transport_ops ops;
	struct transport *transport = fake_world_transport(setting->world);

	ops = *transport->ops;
	ops.dial_nth = dial_shared;
	transport->ops = &ops;
	backends = order;
	setting_open_at(setting, endpoint, 0);
}

static unsigned
connection_count(void)
{
	unsigned count = 0;

	for (unsigned i = 0; i < 3; i++)
		count += fake_member_connections(setting->members[i]);
	return count;
}

static void
freeze(struct fake_member *member)
{
	fake_member_set_greeting(member, FAKE_GREETS_NOT, 0);
	fake_member_set_mute(member, true);
	fake_member_set_keepalive(member, false, 0);
}

static int
get_local(unsigned timeout_ms)
{
	struct reply reply;

	setting_get(setting, "/a", SYNOD_LOCAL, timeout_ms, &reply);
	return setting_await(setting, &reply, timeout_ms + 10);
}

static void
skips_members_of_a_shared_endpoint_that_cannot_serve(void **state)
{
	for (unsigned i = 0; i < 8; i++) {
		tear_down(state);
		set_up(state);
		for (unsigned k = 0; k < 2; k++) {
			struct fake_member *member = setting->members[k];

			switch (i / 2) {
			case 0: freeze(member); break;
			case 1:
				fake_member_set_greeting(member, FAKE_GREETS_REFUSING, SYNOD_RETRY);
				break;
			case 2:
				fake_member_set_greeting(member, FAKE_GREETS_REFUSING,
				                         SYNOD_UNTRUSTED);
				break;
			default: fake_member_set_away(member, 30000); break;
			}
		}
		open_shared(i % 2 == 0 ? NAME : BALANCER, "012");
		assert_int_equal(get_local(2000), SYNOD_OK);
		assert_int_equal(fake_member_requests(setting->members[2], OP_GET), 1);
		assert_int_equal(connection_count(), 3);
		assert_int_equal(setting->state_count, 1);
	}
}

static void
reads_locally_if_no_member_has_a_leader(void **state)
{
	(void)state;
	fake_member_set_away(setting->members[0], 30000);
	open_shared(BALANCER, "0");
	assert_int_equal(get_local(500), SYNOD_OK);
	assert_in_range(connection_count(), 1, ROUTE_SAMPLES + 1);
}

static void
reads_locally_if_the_other_members_of_a_name_are_frozen(void **state)
{
	(void)state;
	fake_member_set_away(setting->members[0], 30000);
	freeze(setting->members[1]);
	freeze(setting->members[2]);
	open_shared(NAME, "");
	assert_int_equal(get_local(5000), SYNOD_OK);
}

static void
holder_survives_a_balancer_that_repeats_the_frozen_member(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_cluster(setting->members[1], 0xee);
	fake_member_set_members(setting->members[0], "127.0.0.1:9");
	open_shared(BALANCER, "00010002");
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 100), SYNOD_OK);
	freeze(setting->members[0]);
	assert_in_range(least_remaining_ms(), 3000, SESSION_MS);
	assert_int_equal(connection_count(), 8);
	assert_int_equal(fake_member_requests(setting->members[1], 0), 0);
}

static void
holder_leaves_a_cut_off_member_that_advertises_no_other(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_members(setting->members[0], "0.0.0.0:7400");
	open_shared(BALANCER, "000001");
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 100), SYNOD_OK);
	fake_member_set_away(setting->members[0], 30000);
	fake_member_set_keepalive(setting->members[0], false, 0);
	assert_in_range(least_remaining_ms(), 3000, SESSION_MS);
}

static void
holder_returns_to_the_balancer_while_an_advertised_address_hangs(void **state)
{
	struct reply reply;

	(void)state;
	fake_member_set_members(setting->members[0], fake_member_address(setting->members[2]));
	cut(2);
	open_shared(BALANCER, "0000001");
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 100), SYNOD_OK);
	fake_member_set_away(setting->members[0], 30000);
	fake_member_set_keepalive(setting->members[0], false, 0);
	assert_in_range(least_remaining_ms(), 3000, SESSION_MS);
	assert_int_equal(fake_member_requests(setting->members[0], OP_SESSION_ATTACH), 0);
}

/* The client learns COUNT addresses whose packets a firewall drops. */
static void
learn_silent_addresses(unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		char address[32];

		snprintf(address, sizeof address, "127.0.0.1:%u", 11 + i);
		fake_world_cut(setting->world, address, true);
		assert_true(endpoints_learn(&setting->synod->endpoints, slice_of(address)));
	}
}

/* On a busy machine, dials of those addresses outlast the session. */
static void
holder_loses_no_time_at_silent_learnt_addresses(void **state)
{
	struct reply reply;

	for (unsigned late_us = 0; late_us <= 500000; late_us += 500000) {
		tear_down(state);
		set_up(state);
		fake_world_set_late(setting->world, late_us);
		fake_member_set_members(setting->members[0], "0.0.0.0:7400");
		open_shared(BALANCER, "00000002");
		setting_put(setting, "/a", 0, &reply);
		assert_int_equal(setting_await(setting, &reply, 100), SYNOD_OK);
		learn_silent_addresses(5);
		freeze(setting->members[0]);
		assert_in_range(least_remaining_ms(), 2500, SESSION_MS);
	}
}

static void
returns_to_the_balancer_after_one_silent_learnt_address(void **state)
{
	(void)state;
	fake_member_set_members(setting->members[0], "0.0.0.0:7400");
	open_shared(BALANCER, "01");
	assert_int_equal(get_local(100), SYNOD_OK);
	learn_silent_addresses(5);
	fake_member_stop(setting->members[0]);
	fake_world_run_for(setting->world, 1100);
	assert_int_equal(fake_member_connections(setting->members[1]), 1);
}

static void
failover_to_a_learnt_address_needs_one_connection(void **state)
{
	(void)state;
	fake_member_set_members(setting->members[0], fake_member_address(setting->members[2]));
	open_shared(BALANCER, "01");
	assert_int_equal(get_local(100), SYNOD_OK);
	fake_world_set_delay(setting->world, 100000);
	fake_member_stop(setting->members[0]);
	fake_world_run_for(setting->world, 5000);
	assert_int_equal(fake_member_connections(setting->members[2]), 1);
	assert_int_equal(fake_member_connections(setting->members[1]), 0);
}

/* Attempts start after 0, 1, 3 and 7 s, and the first is still open when its member responds. */
static void
busy_members_get_few_attempts(void **state)
{
	static const unsigned busy_ms[] = {900, 2900, 6900};

	for (unsigned i = 0; i < 6; i++) {
		tear_down(state);
		set_up(state);
		for (unsigned k = 0; k < 3; k++)
			fake_world_remove_actor(setting->world,
			                        fake_member_actor(setting->members[k]));
		if (i % 2 == 0)
			open_shared(BALANCER, "012");
		else
			setting_open(setting, 3, 0);
		fake_world_run_for(setting->world, busy_ms[i / 2]);
		for (unsigned k = 0; k < 3; k++) {
			if (i % 2 == 0 && k > 0)
				freeze(setting->members[k]);
			fake_world_add_actor(setting->world,
			                     fake_member_actor(setting->members[k]));
		}
		assert_int_equal(get_local(50), SYNOD_OK);
		assert_int_equal(connection_count(), i / 2 + 1);
	}
}

/* The client's member resumes first, because a faster one would replace it. */
static void
pause_all_members(unsigned ms)
{
	unsigned own = present_member();

	for (unsigned i = 0; i < 3; i++)
		fake_world_remove_actor(setting->world, fake_member_actor(setting->members[i]));
	fake_world_run_for(setting->world, ms);
	for (unsigned i = own; i < own + 3; i++) {
		fake_world_add_actor(setting->world, fake_member_actor(setting->members[i % 3]));
		fake_world_run_for(setting->world, 100);
	}
}

static uint64_t
reconnection_count(void)
{
	struct synod_statistics statistics;

	synod_statistics(setting->synod, &statistics);
	return statistics.connections - 1;
}

/* Reconnecting costs far more than a keepalive, so it would keep the members overloaded. */
static void
keeps_its_connection_while_all_members_are_slow(void **state)
{
	struct reply reply;

	(void)state;
	for (unsigned pause_ms = 3000; pause_ms < 2 * SESSION_MS; pause_ms += 500) {
		for (unsigned has_request = 0; has_request < 2; has_request++) {
			begin_busy(0);
			if (has_request)
				setting_put(setting, "/b", 60000, &reply);
			pause_all_members(pause_ms);
			if (has_request)
				assert_int_equal(setting_await(setting, &reply, 1), SYNOD_OK);
			assert_true(synod_session_remaining_ms(setting->synod) > 0);
			assert_int_equal(reconnection_count(), 0);
		}
	}
}

/* With the longer round trips, keepalives are sent after the session's deadline. */
static void
keeps_its_connection_while_all_responses_stay_slow(void **state)
{
	(void)state;
	for (unsigned delay_us = 1000000; delay_us <= 4000000; delay_us += 250000) {
		begin_busy(0);
		fake_world_set_delay(setting->world, delay_us);
		fake_world_run_for(setting->world, 60000);
		assert_int_equal(reconnection_count(), 0);
	}
}

/* The client stops before its PING, before the PONG, or after that. */
static void
its_own_pause_restarts_the_wait_for_a_response(void **state)
{
	struct reply reply;

	for (unsigned stop_ms = 500; stop_ms <= 900; stop_ms += 50) {
		tear_down(state);
		set_up(state);
		setting_open(setting, 3, 0);
		assert_int_equal(get(100, &reply), SYNOD_OK);
		fake_member_fault(
			setting->members[present_member()],
			(struct fake_fault){.op = OP_GET, .count = 1, .action = FAKE_IGNORE});
		fake_world_set_delay(setting->world, 50000);
		setting_get(setting, "/a", SYNOD_LINEARIZABLE, 60000, &reply);
		fake_world_run_for(setting->world, stop_ms);
		fake_world_remove_actor(setting->world, setting->synod->session->actor);
		fake_world_run_for(setting->world, 6000);
		fake_world_add_actor(setting->world, setting->synod->session->actor);
		fake_world_run_for(setting->world, 3000);
		assert_int_equal(reconnection_count(), 0);
		assert_int_equal(setting_await(setting, &reply, 2000), SYNOD_OK);
	}
}

/* The session may still be alive then, especially after an election. */
static void
leaves_a_cut_off_member_as_quickly_after_the_deadline(void **state)
{
	(void)state;
	begin_busy(500);
	fake_member_set_keepalive(setting->members[present_member()], false, 0);
	fake_world_remove_actor(setting->world, setting->synod->session->actor);
	fake_world_run_for(setting->world, SESSION_MS);
	fake_world_add_actor(setting->world, setting->synod->session->actor);
	fake_world_run_for(setting->world, SESSION_MS / 2);
	assert_int_equal(reconnection_count(), 1);
}

/* Each PONG ends a silence here. */
static void
leaves_a_distant_member_that_responds_only_to_pings(void **state)
{
	struct reply reply;

	(void)state;
	setting_open(setting, 3, 0);
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 100), SYNOD_OK);
	fake_member_set_keepalive(setting->members[present_member()], false, 0);
	fake_world_set_delay(setting->world, 400000);
	fake_world_run_for(setting->world, 30000);
	assert_int_equal(reconnection_count(), 1);
}

/* ---- a request that waits for a silent member ---- */

static const struct synod_login ann = {.user = "ann", .password = "secret"};

static int
put(unsigned timeout_ms)
{
	struct reply reply;

	setting_put(setting, "/a", timeout_ms, &reply);
	return setting_await(setting, &reply, timeout_ms + 10);
}

/* Open a session, and return its member. */
static unsigned
open_session(unsigned age_ms)
{
	setting_open(setting, 3, 0);
	assert_int_equal(put(60000), SYNOD_OK);
	fake_world_run_for(setting->world, age_ms);
	return present_member();
}

static void
pause_member(unsigned member, unsigned ms)
{
	fake_world_remove_actor(setting->world, fake_member_actor(setting->members[member]));
	fake_world_run_for(setting->world, ms);
	fake_world_add_actor(setting->world, fake_member_actor(setting->members[member]));
}

/* Return the number of dials during a pause in which SIZE bytes are written. */
static unsigned
dials_in_pause(unsigned member, unsigned pause_ms, size_t size)
{
	static const char data[100000];
	struct reply reply = {0};
	const struct synod_write_options options = {
		.call = {.done = reply_on_done, .context = &reply}};
	unsigned before = connection_count();

	assert_int_equal(synod_put(setting->synod, "/a", data, size, &options, NULL), SYNOD_OK);
	pause_member(member, pause_ms);
	assert_int_equal(setting_await(setting, &reply, 5000), SYNOD_OK);
	return connection_count() - before;
}

static void
fault_others(unsigned own, struct fake_fault fault)
{
	fault.count = 1000;
	for (unsigned i = 1; i < 3; i++)
		fake_member_fault(setting->members[(own + i) % 3], fault);
}

static void
request_moves_unnoticed_after_the_time_of_an_election(void **state)
{
	for (unsigned has_login = 0; has_login < 2; has_login++) {
		tear_down(state);
		set_up(state);
		setting->login = has_login ? &ann : NULL;
		cut(open_session(2000));
		assert_int_equal(put(420), SYNOD_OK);
		fake_world_run_for(setting->world, 30000);
		assert_int_equal(setting->state_count, 1);
		assert_int_equal(setting->ensemble->session_count, 1);
		assert_int_equal(setting->ensemble->write_count, 2);
	}
}

static void
slightly_late_timers_add_little(void **state)
{
	uint64_t started_ms;

	(void)state;
	fake_world_set_late(setting->world, 10000);
	cut(open_session(2000));
	started_ms = fake_world_now_ms(setting->world);
	assert_int_equal(put(60000), SYNOD_OK);
	assert_in_range(fake_world_now_ms(setting->world) - started_ms, 400, 550);
}

static void
short_pause_starts_no_dial(void **state)
{
	(void)state;
	assert_int_equal(dials_in_pause(open_session(2000), 390, 1), 0);
}

static void
keepalive_waits_the_full_time(void **state)
{
	unsigned own = open_session(2000);

	(void)state;
	for (unsigned i = 0; i < 20; i++) {
		pause_member(own, 1200);
		fake_world_run_for(setting->world, 10);
	}
	assert_int_equal(connection_count(), 1);
}

/* As in a storm of connections. */
static void
new_connection_waits_the_full_time(void **state)
{
	(void)state;
	assert_int_equal(dials_in_pause(open_session(0), 1200, 1), 0);
}

static void
upload_waits_the_full_time(void **state)
{
	unsigned own = open_session(2000);

	(void)state;
	assert_int_equal(dials_in_pause(own, 1200, 100000), 0);
	assert_int_equal(dials_in_pause(own, 1200, 1), 1);
}

static void
busy_process_waits_longer(void **state)
{
	unsigned own = open_session(2000);

	(void)state;
	fake_world_set_late(setting->world, 100000);
	assert_int_equal(dials_in_pause(own, 1200, 1), 0);
}

/* A member that is distant, or whose load keeps growing. */
static void
slow_responses_prolong_the_wait(void **state)
{
	(void)state;
	open_session(2000);
	for (unsigned delay_us = 10000; delay_us <= 600000; delay_us += 10000) {
		fake_world_set_delay(setting->world, delay_us);
		assert_int_equal(put(5000), SYNOD_OK);
	}
	assert_int_equal(connection_count(), 1);
}

static void
connection_stays_while_the_login_at_another_member_waits(void **state)
{
	unsigned own;

	(void)state;
	setting->login = &ann;
	own = open_session(2000);
	fault_others(own, (struct fake_fault){.op = OP_LOGIN, .action = FAKE_IGNORE});
	assert_int_equal(dials_in_pause(own, 1200, 1), 1);
	assert_int_equal(reconnection_count(), 0);
	assert_int_equal(setting->state_count, 1);
}

static void
move_that_does_not_end_in_time_is_reported(void **state)
{
	unsigned own = open_session(2000);

	(void)state;
	fault_others(own, (struct fake_fault){.op = OP_SESSION_ATTACH, .action = FAKE_IGNORE});
	cut(own);
	assert_int_equal(put(2400), SYNOD_UNKNOWN);
	assert_int_equal(setting->state_count, 1);
	fake_world_run_for(setting->world, 110);
	assert_int_equal(setting->state_count, 2);
	assert_int_equal(setting->states[1], SYNOD_SUSPENDED);
}

static void
move_whose_login_fails_is_reported_at_once(void **state)
{
	struct reply reply;
	unsigned own;

	(void)state;
	setting->login = &ann;
	own = open_session(2000);
	fault_others(own, (struct fake_fault){
				  .op = OP_LOGIN, .action = FAKE_ANSWER, .error = SYNOD_BUSY});
	cut(own);
	setting_put(setting, "/a", 1000, &reply);
	fake_world_run_for(setting->world, 405);
	assert_int_equal(setting->state_count, 2);
	assert_int_equal(setting->states[1], SYNOD_SUSPENDED);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_UNKNOWN);
}

/* TCP turns the loss of every tenth packet into stalls of 0.2, 0.6 and 1.4 s. */
static void
packet_loss_costs_no_session_and_is_no_outage(void **state)
{
	struct clock *clock = fake_world_clock(setting->world);
	unsigned stalled_ms[3] = {0};
	struct reply reply = {.is_done = true};

	(void)state;
	setting->login = &ann;
	open_session(2000);
	for (unsigned ms = 0; ms < 120000; ms += 10) {
		for (unsigned i = 0; i < 3; i++) {
			if (stalled_ms[i] > 0)
				stalled_ms[i] -= 10;
			else
				while (stalled_ms[i] < 1400 && clock_random(clock) % 10 == 0)
					stalled_ms[i] = 2 * stalled_ms[i] + 200;
			fake_world_cut(setting->world, fake_member_address(setting->members[i]),
			               stalled_ms[i] > 0);
		}
		if (reply.is_done) {
			assert_int_equal(reply.error, SYNOD_OK);
			setting_put(setting, "/a", 0, &reply);
		}
		fake_world_run_for(setting->world, 10);
		assert_in_range(synod_session_remaining_ms(setting->synod), 3000, 10000);
	}
	assert_true(reconnection_count() > 0);
	assert_int_equal(setting->state_count, 1);
	setting_close(setting);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(finds_the_one_member_that_is_there),
		TEST(pauses_ever_longer_between_rounds_without_an_answer),
		TEST(gives_up_a_dial_that_goes_nowhere_within_a_second),
		TEST(gives_up_a_member_that_does_not_greet),
		TEST(waits_longer_once_everybody_was_too_slow),
		TEST(says_within_two_seconds_whom_it_cannot_reach),
		TEST(says_that_a_member_answers_without_a_quorum),
		TEST(clears_the_problem_of_a_busy_connection_when_the_leader_returns),
		TEST(says_at_once_when_no_member_speaks_its_protocol),
		TEST(checks_the_version_that_a_member_offers),
		TEST(refuses_only_members_before_0_8_0),
		TEST(uses_the_member_that_does_speak_its_protocol),
		TEST(does_not_mix_two_clusters),
		TEST(follows_an_address_of_the_user_to_an_ensemble_that_was_set_up_anew),
		TEST(passes_over_a_learnt_address_that_leads_to_another_ensemble),
		TEST(learns_the_addresses_of_other_members),
		TEST(asks_again_for_the_others_while_a_full_disk_hides_them),
		TEST(tells_of_a_full_disk_that_hides_everything),
		TEST(hears_of_members_that_come_while_it_is_connected),
		TEST(hears_at_once_of_members_that_come),
		TEST(tries_members_that_are_gone_last),
		TEST(leaves_a_member_that_has_fallen_silent),
		TEST(waits_for_a_slow_member_that_answers_pings),
		TEST(notices_on_an_idle_connection_that_the_member_is_gone),
		TEST(notices_sooner_where_it_listens_for_events),
		TEST(leaves_a_member_that_answers_but_is_cut_off_from_the_others),
		TEST(leaves_at_once_who_refuses_reads_and_does_not_follow),
		TEST(does_not_wander_when_no_member_has_a_quorum),
		TEST(stays_with_a_member_whose_pong_lacks_the_optional_fields),
		TEST(loses_no_time_of_its_session_with_a_member_that_is_gone),
		TEST(keeps_its_session_if_the_next_member_is_gone_too),
		TEST(keeps_a_lease_although_its_member_is_gone),
		TEST(finds_another_member_while_there_is_time_for_the_call),
		TEST(stays_with_a_member_while_its_answer_comes),
		TEST(stays_with_a_member_that_is_slow_because_everything_is),
		TEST(skips_members_of_a_shared_endpoint_that_cannot_serve),
		TEST(reads_locally_if_no_member_has_a_leader),
		TEST(reads_locally_if_the_other_members_of_a_name_are_frozen),
		TEST(holder_survives_a_balancer_that_repeats_the_frozen_member),
		TEST(holder_leaves_a_cut_off_member_that_advertises_no_other),
		TEST(holder_returns_to_the_balancer_while_an_advertised_address_hangs),
		TEST(holder_loses_no_time_at_silent_learnt_addresses),
		TEST(returns_to_the_balancer_after_one_silent_learnt_address),
		TEST(failover_to_a_learnt_address_needs_one_connection),
		TEST(busy_members_get_few_attempts),
		TEST(keeps_its_connection_while_all_members_are_slow),
		TEST(keeps_its_connection_while_all_responses_stay_slow),
		TEST(its_own_pause_restarts_the_wait_for_a_response),
		TEST(leaves_a_cut_off_member_as_quickly_after_the_deadline),
		TEST(leaves_a_distant_member_that_responds_only_to_pings),
		TEST(request_moves_unnoticed_after_the_time_of_an_election),
		TEST(slightly_late_timers_add_little),
		TEST(short_pause_starts_no_dial),
		TEST(keepalive_waits_the_full_time),
		TEST(new_connection_waits_the_full_time),
		TEST(upload_waits_the_full_time),
		TEST(busy_process_waits_longer),
		TEST(slow_responses_prolong_the_wait),
		TEST(connection_stays_while_the_login_at_another_member_waits),
		TEST(move_that_does_not_end_in_time_is_reported),
		TEST(move_whose_login_fails_is_reported_at_once),
		TEST(packet_loss_costs_no_session_and_is_no_outage),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
