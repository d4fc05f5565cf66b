/* A handle that is somebody: at every member, before anything else, and what follows when it is
 * not. */
/* test: subject=access */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "shared/base/error.h"
#include "tests/support/fake_client.h"

#define TIMEOUT_MS 6000

static const struct synod_login ann = {.user = "ann", .password = "secret"};

static struct setting *setting;

static int
set_up(void **state)
{
	(void)state;
	setting = setting_new(2);
	setting->login = &ann;
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	setting_free(setting);
	return 0;
}

static void
refuse_logins(unsigned member, unsigned count, int error)
{
	fake_member_fault(setting->members[member], (struct fake_fault){OP_LOGIN,
	                                                                count,
	                                                                FAKE_ANSWER,
	                                                                error,
	                                                                "wrong user or password",
	                                                                {NULL, 0},
	                                                                0});
}

static unsigned
logins(void)
{
	return fake_member_requests(setting->members[0], OP_LOGIN) +
	       fake_member_requests(setting->members[1], OP_LOGIN);
}

static void
logs_in_again_with_each_connection_and_keeps_its_session(void **state)
{
	struct reply reply;

	(void)state;
	setting_open(setting, 2, TIMEOUT_MS);
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	assert_int_equal(logins(), 1);
	for (unsigned i = 0; i < 2; i++)
		fake_member_drop_all(setting->members[i]);
	setting_put(setting, "/b", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	assert_int_equal(logins(), 2);
	assert_int_equal(setting->ensemble->session_count, 1);
}

static void
a_wrong_login_ends_calls_at_once_and_says_why(void **state)
{
	struct reply reply;
	char text[512];

	(void)state;
	refuse_logins(0, 1000, SYNOD_WRONG_LOGIN);
	refuse_logins(1, 1000, SYNOD_WRONG_LOGIN);
	setting_open(setting, 2, TIMEOUT_MS);
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_WRONG_LOGIN);
	assert_non_null(strstr(reply.message, "wrong user or password"));
	assert_int_equal(synod_problem(setting->synod, text, sizeof text), SYNOD_WRONG_LOGIN);
	assert_non_null(strstr(text, "wrong user or password"));
	/* Nor is the next one kept waiting. */
	setting_get(setting, "/a", SYNOD_LINEARIZABLE, 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 10), SYNOD_WRONG_LOGIN);
}

static void
a_wrong_login_is_tried_ever_more_seldom_until_it_is_right(void **state)
{
	struct reply reply;

	(void)state;
	refuse_logins(0, 1000, SYNOD_WRONG_LOGIN);
	refuse_logins(1, 1000, SYNOD_WRONG_LOGIN);
	setting_open(setting, 2, TIMEOUT_MS);
	fake_world_run_for(setting->world, 3600 * 1000);
	assert_in_range(logins(), 8, 24);
	fake_member_clear_faults(setting->members[0]);
	fake_member_clear_faults(setting->members[1]);
	fake_world_run_for(setting->world, 400 * 1000);
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
}

static void
note_end(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	int *end = context;

	(void)watch;
	if (event->kind != SYNOD_EVENT_END)
		return;
	assert_non_null(strstr(event->message, "wrong user or password"));
	*end = event->error;
}

static void
a_watch_ends_when_its_user_can_no_longer_log_in(void **state)
{
	int end = SYNOD_OK;
	const struct synod_watch_options options = {.on_event = note_end, .context = &end};
	struct synod_watch *watch;

	(void)state;
	setting_open(setting, 2, TIMEOUT_MS);
	assert_int_equal(synod_watch_open(setting->synod, "/a", &options, &watch), SYNOD_OK);
	fake_world_run_for(setting->world, 1000);
	assert_int_equal(end, SYNOD_OK);
	for (unsigned i = 0; i < 2; i++) {
		refuse_logins(i, 1000, SYNOD_WRONG_LOGIN);
		fake_member_drop_all(setting->members[i]);
	}
	fake_world_run_for(setting->world, 1000);
	assert_int_equal(end, SYNOD_WRONG_LOGIN);
	synod_watch_close(watch);
}

/* Return the outcome of a write that gets RETRY with REVISION until the login is rejected. */
static int
write_until_locked_out(uint64_t revision)
{
	const struct fake_fault retry = {.op = OP_PUT,
	                                 .count = 1000,
	                                 .action = revision != 0 ? FAKE_RESULT : FAKE_ANSWER,
	                                 .error = SYNOD_RETRY,
	                                 .result = slice_of("\xc0"),
	                                 .revision = revision};
	struct reply reply;
	int error;

	for (unsigned i = 0; i < 2; i++)
		fake_member_fault(setting->members[i], retry);
	setting_put(setting, "/refused", 0, &reply);
	fake_world_run_for(setting->world, 100);
	for (unsigned i = 0; i < 2; i++) {
		fake_member_clear_faults(setting->members[i]);
		refuse_logins(i, 1000, SYNOD_WRONG_LOGIN);
		fake_member_drop_all(setting->members[i]);
	}
	error = setting_await(setting, &reply, 60000);
	for (unsigned i = 0; i < 2; i++)
		fake_member_clear_faults(setting->members[i]);
	fake_world_run_for(setting->world, 400 * 1000);
	setting_put(setting, "/later", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	return error;
}

static void
write_that_the_log_refused_for_its_login_has_a_known_outcome(void **state)
{
	(void)state;
	setting_open(setting, 2, TIMEOUT_MS);
	assert_int_equal(write_until_locked_out(5), SYNOD_WRONG_LOGIN);
	assert_int_equal(write_until_locked_out(0), SYNOD_UNKNOWN);
	for (unsigned i = 0; i < setting->ensemble->write_count; i++)
		assert_string_not_equal(setting->ensemble->writes[i], "PUT /refused");
}

static void
a_member_that_cannot_tell_now_is_left_for_another(void **state)
{
	struct reply reply;

	(void)state;
	refuse_logins(0, 1000, SYNOD_NO_QUORUM);
	setting_open(setting, 2, TIMEOUT_MS);
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 1000), SYNOD_OK);
	assert_int_equal(fake_member_requests(setting->members[1], OP_LOGIN), 1);
}

static void
queue_logins_forever(unsigned member)
{
	fake_member_fault(setting->members[member],
	                  (struct fake_fault){OP_LOGIN, 1000, FAKE_IGNORE, 0, NULL, {NULL, 0}, 0});
}

static void
a_silent_member_is_left_while_it_thinks_about_a_login(void **state)
{
	struct reply reply;
	unsigned frozen;

	(void)state;
	queue_logins_forever(0);
	queue_logins_forever(1);
	setting_open(setting, 2, TIMEOUT_MS);
	fake_world_run_for(setting->world, 4000);
	frozen = fake_member_requests(setting->members[0], OP_LOGIN) == 1 ? 0 : 1;
	fake_member_set_mute(setting->members[frozen], true);
	fake_member_clear_faults(setting->members[1 - frozen]);
	setting_put(setting, "/a", 0, &reply);
	assert_int_equal(setting_await(setting, &reply, 2000), SYNOD_OK);
}

/* Passwords take a while at every member, and whoever leaves begins anew. */
static void
a_member_has_time_to_think_about_a_login(void **state)
{
	(void)state;
	queue_logins_forever(0);
	queue_logins_forever(1);
	setting_open(setting, 2, TIMEOUT_MS);
	fake_world_run_for(setting->world, 14900);
	assert_int_equal(logins(), 1);
	assert_int_equal(fake_member_connections(setting->members[0]) +
	                         fake_member_connections(setting->members[1]),
	                 1);
	fake_world_run_for(setting->world, 400);
	assert_int_equal(logins(), 2);
}

static void
what_contradicts_itself_opens_no_handle(void **state)
{
	static const struct synod_login wrong[] = {
		{.user = "ann"},
		{.password = "secret"},
		{.user = "ann", .password = "secret", .token = "t"},
		{.access_key = "/nowhere/access.key"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		const struct synod_options options = {.endpoints = "127.0.0.1:1",
		                                      .login = &wrong[i]};
		struct synod *synod;
		int error = synod_open(&options, &synod);

		assert_int_equal(error, i < 3 ? SYNOD_BAD_CONFIG : SYNOD_IO);
		assert_null(synod);
	}
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(logs_in_again_with_each_connection_and_keeps_its_session),
		TEST(a_wrong_login_ends_calls_at_once_and_says_why),
		TEST(a_wrong_login_is_tried_ever_more_seldom_until_it_is_right),
		TEST(a_watch_ends_when_its_user_can_no_longer_log_in),
		TEST(write_that_the_log_refused_for_its_login_has_a_known_outcome),
		TEST(a_member_that_cannot_tell_now_is_left_for_another),
		TEST(a_silent_member_is_left_while_it_thinks_about_a_login),
		TEST(a_member_has_time_to_think_about_a_login),
		TEST(what_contradicts_itself_opens_no_handle),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
