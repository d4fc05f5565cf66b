/* Requests from a faulty client get an exact error, and the connection stays usable. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/base/log.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define SESSION_TIMEOUT_MS 30000

static const uint8_t nil = 0xc0;

static void
assert_refused(struct request request, int error)
{
	struct stage *stage = stage_new(1);
	struct caller caller;

	caller_open(&caller, stage, 0);
	assert_int_equal(caller_result(&caller, caller_ask(&caller, request)), error);
	caller_open_session(&caller, SESSION_TIMEOUT_MS);
	assert_int_equal(caller_result(&caller, caller_write(&caller, OP_PUT, "/a", "x")),
	                 SYNOD_OK);
	caller_close(&caller);
	stage_free(stage);
}

static void
a_login_needs_its_fields(void **state)
{
	(void)state;
	assert_refused((struct request){.op = OP_LOGIN, .body = {&nil, 1}}, SYNOD_BAD_MESSAGE);
}

static void
an_attach_needs_its_fields(void **state)
{
	(void)state;
	assert_refused((struct request){.op = OP_SESSION_ATTACH, .body = {&nil, 1}},
	               SYNOD_BAD_MESSAGE);
}

static void
an_attach_with_a_short_secret_is_refused(void **state)
{
	static const uint8_t body[] = {0x92, 0x01, 0xc4, 0x01, 'x'}; /* [1, binary "x"] */

	(void)state;
	assert_refused((struct request){.op = OP_SESSION_ATTACH, .body = {body, sizeof body}},
	               SYNOD_WRONG_SECRET);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_login_needs_its_fields),
		cmocka_unit_test(an_attach_needs_its_fields),
		cmocka_unit_test(an_attach_with_a_short_secret_is_refused),
	};

	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests_name("member/malformed_requests", tests, NULL, NULL);
}
