/* Which login a connection uses while the credentials change. */
/* test: subject=access */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "client/session/logins.h"

static struct logins logins;

static bool
update(const char *text)
{
	struct buffer login = BUFFER_EMPTY;

	buffer_append(&login, text, strlen(text));
	return logins_update(&logins, &login);
}

static void
connect_with(const char *expected, bool is_accepted)
{
	logins_choose(&logins);
	assert_true(slice_equal(buffer_slice(&logins.sent), slice_of(expected)));
	(is_accepted ? logins_on_accepted : logins_on_rejected)(&logins);
}

static int
set_up(void **state)
{
	(void)state;
	logins = (struct logins){0};
	assert_true(logins_init(&logins, slice_of("old")));
	connect_with("old", true);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	logins_fini(&logins);
	return 0;
}

static void
an_expired_login_is_followed_by_the_new_one(void **state)
{
	(void)state;
	logins_on_rejected(&logins);
	assert_false(update("old"));
	assert_false(logins_have_another(&logins));
	assert_true(update("new"));
	assert_true(logins_have_another(&logins));
	connect_with("new", true);
}

static void
a_rejected_new_login_falls_back_and_is_tried_again_later(void **state)
{
	(void)state;
	update("new");
	connect_with("new", false);
	assert_true(logins_have_another(&logins));
	connect_with("old", true);
	assert_true(logins_have_fallen_back(&logins));
	connect_with("new", true);
	assert_false(logins_have_fallen_back(&logins));
}

static void
the_client_is_locked_out_when_both_are_rejected(void **state)
{
	(void)state;
	update("new");
	connect_with("new", false);
	connect_with("old", false);
	assert_false(logins_have_another(&logins));
	connect_with("new", false);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(an_expired_login_is_followed_by_the_new_one),
		TEST(a_rejected_new_login_falls_back_and_is_tried_again_later),
		TEST(the_client_is_locked_out_when_both_are_rejected),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
