/* The audit trail at whole members: what is noted, by whom, with which result, and what never is.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/base/log.h"
#include "server/member/request/audit.h"
#include "shared/base/error.h"
#include "shared/protocol/acl.h"
#include "shared/protocol/path.h"
#include "tests/support/stage.h"

#define TIMEOUT_MS  30000 /* of sessions that are to last */
#define PATIENCE_MS 10000
#define TRACEPARENT "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

static struct buffer trail;
static unsigned left_out;

static void
take(void *context, const char *line, size_t size)
{
	(void)context;
	if (line == NULL) {
		left_out++;
		return;
	}
	assert_true(size <= AUDIT_LINE_MAX);
	assert_ptr_equal(memchr(line, '\n', size), line + size - 1);
	buffer_append(&trail, line, size);
}

static struct stage *
begin(unsigned count, bool audits_writes)
{
	struct stage *stage = stage_new(count);

	left_out = 0;
	for (unsigned i = 0; i < count; i++) {
		stage->members[i].member->options.audit = take;
		stage->members[i].member->options.audits_writes = audits_writes;
	}
	buffer_clear(&trail);
	return stage;
}

/* Line NUMBER, from 0, without its line feed; NULL: there is none. */
static const char *
line(unsigned number)
{
	static char text[AUDIT_LINE_MAX + 1];
	const char *at = (const char *)trail.bytes;
	const char *end = at + trail.size, *next;

	for (; at < end && number > 0; number--)
		at = (const char *)memchr(at, '\n', (size_t)(end - at)) + 1;
	if (at >= end)
		return NULL;
	next = memchr(at, '\n', (size_t)(end - at));
	snprintf(text, sizeof text, "%.*s", (int)(next - at), at);
	return text;
}

/* Line NUMBER has this in it. */
static void
assert_line(unsigned number, const char *expected)
{
	const char *found = line(number);

	if (found == NULL || strstr(found, expected) == NULL)
		fail_msg("no %s in %s", expected, found != NULL ? found : "a line that is missing");
}

static void
a_change_of_rights_is_noted_by_the_member_that_was_asked(void **state)
{
	struct stage *stage = begin(3, false);
	unsigned follower = stage_leader(stage) == 0 ? 1 : 0;
	const struct told *told;
	struct caller caller;
	char expected[256];

	(void)state;
	caller_open(&caller, stage, follower);
	caller_open_session(&caller, TIMEOUT_MS);
	caller_result(&caller, caller_write(&caller, OP_PUT, "/elsewhere", "x"));
	assert_int_equal(trail.size, 0);
	told = caller_await(&caller, caller_write(&caller, OP_PUT, ACCESS_PATH, "a secret"),
	                    PATIENCE_MS);
	assert_int_equal(told->error, SYNOD_OK);
	snprintf(expected, sizeof expected,
	         "\"action\":\"put\",\"path\":\"/synod/"
	         "access\",\"result\":\"OK\",\"revision\":%" PRIu64 "}",
	         told->revision);
	assert_line(0, expected);
	snprintf(expected, sizeof expected,
	         "Z\",\"member\":\"%s\",\"user\":\"anonymous\",\"from\":\"",
	         stage->members[follower].name);
	assert_line(0, expected);
	assert_int_equal(
		caller_result(&caller, caller_write(&caller, OP_CREATE, ACCESS_PATH, "a secret")),
		SYNOD_EXISTS);
	assert_line(1, "\"result\":\"EXISTS\"");
	assert_null(memmem(trail.bytes, trail.size, "traceparent", 11));
	caller_ask(&caller, (struct request){.op = OP_DELETE,
	                                     .seq = ++caller.seq,
	                                     .body = slice_of("\x91\xad/synod/access"),
	                                     .trace = slice_of(TRACEPARENT)});
	caller_result(&caller, caller_write(&caller, OP_PUT, "/elsewhere", "x"));
	assert_line(2, "\"traceparent\":\"" TRACEPARENT "\",\"action\":\"delete\"");
	assert_null(line(3));
	assert_null(memmem(trail.bytes, trail.size, "secret", 6));
	caller_close(&caller);
	stage_free(stage);
}

static void
pack_put(struct buffer *body, const char *path)
{
	const struct operation put = {.op = OP_PUT, .path = slice_of(path), .data = slice_of("x")};

	pack_array(body, 2);
	pack_u64(body, OP_PUT);
	operation_encode(body, &put, NULL);
}

/* If /a exists put /then, else put /else. */
static uint64_t
ask_transaction(struct caller *caller)
{
	struct buffer body = BUFFER_EMPTY;
	uint64_t xid;

	pack_array(&body, 3);
	pack_array(&body, 1);
	pack_array(&body, 4);
	pack_u64(&body, CONDITION_EXISTS);
	pack_u64(&body, RELATION_EQUAL);
	pack_string(&body, slice_of("/a"));
	pack_u64(&body, 1);
	pack_array(&body, 1);
	pack_put(&body, "/then");
	pack_array(&body, 1);
	pack_put(&body, "/else");
	xid = caller_ask(
		caller,
		(struct request){.op = OP_TXN, .seq = ++caller->seq, .body = buffer_slice(&body)});
	buffer_fini(&body);
	return xid;
}

static void
of_a_transaction_only_what_was_done_is_noted(void **state)
{
	struct stage *stage = begin(1, true);
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	assert_int_equal(caller_result(&caller, ask_transaction(&caller)), SYNOD_OK);
	assert_int_equal(caller_result(&caller, caller_write(&caller, OP_PUT, "/a", "x")),
	                 SYNOD_OK);
	assert_int_equal(caller_result(&caller, ask_transaction(&caller)), SYNOD_OK);
	assert_line(0, "\"path\":\"/else\"");
	assert_line(1, "\"path\":\"/a\"");
	assert_line(2, "\"path\":\"/then\"");
	assert_null(line(3));
	caller_close(&caller);
	stage_free(stage);
}

static void
names_of_any_script_make_one_line_each(void **state)
{
	struct stage *stage = begin(1, true);
	/* The third reverses what follows it; the last one is invisible. */
	static const char *const paths[][2] = {
		{"/\"quoted\\\"", "/\\\"quoted\\\\\\\""},
		{"/\xe6\x97\xa5\xe6\x9c\xac", "/\xe6\x97\xa5\xe6\x9c\xac"},
		{"/a\xe2\x80\xae", "/a\\u202e"},
		{"/\xf0\x9f\x90\x98", "/\xf0\x9f\x90\x98"},
		{"/\xf3\xa0\x80\x81", "/\\udb40\\udc01"},
	};
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	for (unsigned i = 0; i < sizeof paths / sizeof *paths; i++) {
		char expected[64];

		assert_int_equal(
			caller_result(&caller, caller_write(&caller, OP_PUT, paths[i][0], "x")),
			SYNOD_OK);
		snprintf(expected, sizeof expected, "\"path\":\"%s\",", paths[i][1]);
		assert_line(i, expected);
	}
	assert_null(memmem(trail.bytes, trail.size, "\xe2\x80\xae", 3));
	assert_non_null(memmem(trail.bytes, trail.size, "\xe6\x97\xa5", 3));
	caller_close(&caller);
	stage_free(stage);
}

static void
a_wrong_password_is_noted_without_it(void **state)
{
	struct stage *stage = begin(1, false);
	const struct operation login = {
		.op = OP_LOGIN, .user = slice_of("ann"), .secret = slice_of("a secret")};
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 0);
	assert_int_equal(caller_result(&caller, caller_request(&caller, &login)),
	                 SYNOD_WRONG_LOGIN);
	assert_line(0, "\"user\":\"anonymous\"");
	assert_line(0, "\"action\":\"login\",\"name\":\"ann\",\"reason\":\"");
	assert_line(0, "\"result\":\"WRONG_LOGIN\"}");
	assert_null(line(1));
	assert_null(memmem(trail.bytes, trail.size, "a secret", 8));
	caller_close(&caller);
	stage_free(stage);
}

static void
who_hands_leadership_over_or_ends_a_lease_is_noted(void **state)
{
	struct stage *stage = begin(1, false);
	const struct operation revoke = {.op = OP_REVOKE, .owner = 77};
	const struct operation transfer = {.op = OP_TRANSFER, .member = slice_of("nobody")};
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	assert_int_equal(caller_result(&caller, caller_request(&caller, &revoke)), SYNOD_NO_LEASE);
	assert_int_equal(caller_result(&caller, caller_request(&caller, &transfer)),
	                 SYNOD_BAD_ARGUMENT);
	assert_line(0, "\"action\":\"revoke\",\"lease\":77,\"result\":\"NO_LEASE\"");
	assert_line(1, "\"action\":\"transfer\",\"name\":\"nobody\",\"result\":\"BAD_ARGUMENT\"");
	caller_close(&caller);
	stage_free(stage);
}

static void
acl_changes_resumes_and_raises_are_noted_without_audit_writes(void **state)
{
	struct stage *stage = begin(1, false);
	const struct operation set = {.op = OP_SET_ACL, .path = slice_of("/"), .acl = acl_open()};
	const struct operation raise = {.op = OP_REVISION_RAISE, .at_least = 5000};
	struct operation resume = {.op = OP_SESSION_RESUME, .secret = slice_of("a wrong password")};
	struct buffer body = BUFFER_EMPTY;
	struct caller caller, other;
	char expected[100];

	(void)state;
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	operation_encode(&body, &set, NULL);
	caller_result(&caller, caller_ask(&caller, (struct request){.op = OP_SET_ACL,
	                                                            .seq = ++caller.seq,
	                                                            .body = buffer_slice(&body)}));
	caller_result(&caller, caller_request(&caller, &raise));
	resume.owner = caller.session;
	caller_open(&other, stage, 0);
	caller_result(&other, caller_request(&other, &resume));
	assert_line(0, "\"action\":\"set_acl\",\"path\":\"/\",\"result\":\"OK\"");
	assert_line(1, "\"action\":\"revision_raise\",\"above\":5000,\"result\":\"OK\"");
	snprintf(expected, sizeof expected,
	         "\"action\":\"session_resume\",\"session\":%" PRIu64
	         ",\"result\":\"SESSION_ENDED\"",
	         caller.session);
	assert_line(2, expected);
	assert_null(memmem(trail.bytes, trail.size, "password", 8));
	buffer_fini(&body);
	caller_close(&other);
	caller_close(&caller);
	stage_free(stage);
}

/* A transaction with long paths, again and again. */
static void
what_requests_have_to_say_is_bounded(void **state)
{
	struct stage *stage = begin(1, true);
	struct member *member = stage->members[0].member;
	struct buffer body = BUFFER_EMPTY;
	struct caller caller;
	const unsigned count = 128;
	char path[1024 + 1];

	(void)state;
	for (unsigned i = 0; i < sizeof path - 1; i++)
		path[i] = i % 64 == 0 ? '/' : 'a';
	path[sizeof path - 1] = '\0';
	pack_array(&body, 3);
	pack_array(&body, 0);
	pack_array(&body, count);
	for (unsigned i = 0; i < count; i++)
		pack_put(&body, path);
	pack_array(&body, 0);
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	stage->members[0].is_executor_stuck = true;
	for (unsigned i = 0; i < 200; i++)
		caller_ask(&caller, (struct request){.op = OP_TXN,
		                                     .seq = ++caller.seq,
		                                     .body = buffer_slice(&body)});
	stage_run(stage, 50);
	assert_true(member->requests.audit_bytes > AUDIT_KEPT_MAX / 2);
	assert_true(member->requests.audit_bytes <= AUDIT_KEPT_MAX);
	assert_true(left_out > 0);
	stage->members[0].is_executor_stuck = false;
	caller_close(&caller);
	stage_run(stage, 5000);
	assert_int_equal(member->requests.audit_bytes, 0);
	buffer_fini(&body);
	stage_free(stage);
}

static int
set_up(void **state)
{
	(void)state;
	log_threshold = LOG_LEVEL_ERROR;
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	buffer_fini(&trail);
	return 0;
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_change_of_rights_is_noted_by_the_member_that_was_asked),
		cmocka_unit_test(of_a_transaction_only_what_was_done_is_noted),
		cmocka_unit_test(names_of_any_script_make_one_line_each),
		cmocka_unit_test(a_wrong_password_is_noted_without_it),
		cmocka_unit_test(who_hands_leadership_over_or_ends_a_lease_is_noted),
		cmocka_unit_test(acl_changes_resumes_and_raises_are_noted_without_audit_writes),
		cmocka_unit_test(what_requests_have_to_say_is_bounded),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
