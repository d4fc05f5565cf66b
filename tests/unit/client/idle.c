/* What an idle client sends, in virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "shared/base/error.h"
#include "tests/support/fake_client.h"

#define MINUTE_MS 60000

static struct setting *setting;

static int
tear_down(void **state)
{
	(void)state;
	setting_free(setting);
	return 0;
}

static void
ignore(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	(void)context;
	(void)watch;
	(void)event;
}

static void
open_watcher(bool has_session)
{
	const struct synod_watch_options options = {.on_event = ignore};
	struct synod_watch *watch;
	struct reply reply;

	setting = setting_new(1);
	setting_open(setting, 1, SESSION_TIMEOUT_DEFAULT_MS);
	assert_int_equal(synod_watch_open(setting->synod, "/a", &options, &watch), SYNOD_OK);
	if (has_session) {
		setting_put(setting, "/a", 0, &reply);
		assert_int_equal(setting_await(setting, &reply, 100), SYNOD_OK);
	}
	fake_world_run_for(setting->world, 3000);
}

static uint64_t
pings_in_a_minute(void)
{
	const struct uplink *uplink = &setting->synod->session->uplink;
	uint64_t before = uplink->ping_number;

	fake_world_run_for(setting->world, MINUTE_MS);
	return uplink->ping_number - before;
}

static void
a_watcher_with_a_session_sends_only_keepalives(void **state)
{
	(void)state;
	open_watcher(true);
	assert_int_equal(pings_in_a_minute(), 0);
	assert_in_range(fake_member_keepalives(setting->members[0]), 18, 19);
}

static void
a_late_keepalive_needs_no_ping(void **state)
{
	struct session *session;
	uint64_t before;

	(void)state;
	open_watcher(true);
	session = setting->synod->session;
	fake_world_run_for(setting->world, 1000);
	before = session->uplink.ping_number;
	fake_world_remove_actor(setting->world, session->actor);
	fake_world_run_for(setting->world, UPLINK_QUIET_MS);
	fake_world_add_actor(setting->world, session->actor);
	fake_world_run_for(setting->world, 100);
	assert_int_equal(fake_member_keepalives(setting->members[0]), 2);
	assert_int_equal(session->uplink.ping_number, before);
}

static void
a_watcher_without_a_session_pings_a_quiet_member(void **state)
{
	(void)state;
	open_watcher(false);
	assert_in_range(pings_in_a_minute(), 16, 18);
}

/* The member would otherwise close its connection as idle. */
static void
a_watcher_without_a_session_pings_a_member_that_keeps_sending(void **state)
{
	uint64_t before;

	(void)state;
	open_watcher(false);
	before = setting->synod->session->uplink.ping_number;
	for (unsigned ms = 0; ms < MINUTE_MS; ms += 1000) {
		fake_member_tell_ended(setting->members[0], 999);
		fake_world_run_for(setting->world, 1000);
	}
	assert_in_range(setting->synod->session->uplink.ping_number - before, 16, 18);
}

static void
keepalives_leave_on_boundaries_of_the_wall_clock_and_never_later(void **state)
{
	unsigned seen = 0;

	(void)state;
	open_watcher(true);
	for (unsigned ms = 0; ms < 2 * SESSION_TIMEOUT_DEFAULT_MS; ms++) {
		fake_world_run_for(setting->world, 1);
		assert_true(synod_session_remaining_ms(setting->synod) > 5650);
		if (fake_member_keepalives(setting->members[0]) == seen)
			continue;
		seen++;
		assert_in_range(clock_wall_ms(setting->synod->session->options.clock) % 100, 0, 5);
	}
	assert_true(seen >= 6);
}

static void
an_unanswered_keepalive_is_not_repeated_early(void **state)
{
	(void)state;
	open_watcher(true);
	fake_member_set_keepalive(setting->members[0], false, SYNOD_OK);
	fake_world_run_for(setting->world, 5000);
	assert_int_equal(fake_member_keepalives(setting->members[0]), 2);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_watcher_with_a_session_sends_only_keepalives),
		TEST(a_late_keepalive_needs_no_ping),
		TEST(a_watcher_without_a_session_pings_a_quiet_member),
		TEST(a_watcher_without_a_session_pings_a_member_that_keeps_sending),
		TEST(keepalives_leave_on_boundaries_of_the_wall_clock_and_never_later),
		TEST(an_unanswered_keepalive_is_not_repeated_early),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
