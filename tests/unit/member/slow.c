/* Slow requests in the log: who, what, and where the time went; and not too many lines. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define APART_MS 60

static char path[] = "/tmp/synod-slow-XXXXXX";
static char text[1 << 16];

static const char *
read_log(void)
{
	FILE *file = fopen(path, "r");

	assert_non_null(file);
	text[fread(text, 1, sizeof text - 1, file)] = '\0';
	fclose(file);
	return text;
}

static uint64_t
number_after(const char *line, const char *name)
{
	const char *at = strstr(line, name);

	if (at == NULL)
		fail_msg("%s is missing: %s", name, line);
	return strtoull(at + strlen(name), NULL, 10);
}

#define TRACEPARENT "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

static uint64_t
write_traced(struct caller *caller)
{
	const struct operation put = {
		.op = OP_PUT, .path = slice_of("/slow"), .data = slice_of("secret")};
	struct buffer body = BUFFER_EMPTY;
	struct request request = {.op = OP_PUT, .trace = slice_of(TRACEPARENT)};
	uint64_t xid;

	operation_encode(&body, &put, NULL);
	request.seq = ++caller->seq;
	request.body = buffer_slice(&body);
	xid = caller_ask(caller, request);
	buffer_fini(&body);
	return xid;
}

static void
the_log_says_where_the_time_of_a_slow_write_went(void **state)
{
	struct stage *stage = stage_new(3);
	struct member *member = stage->members[0].member;
	struct caller caller;
	uint64_t first, second;
	const char *line;

	(void)state;
	assert_int_equal(stage_leader(stage), 0);
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, 30000);
	member->options.slow_request_ms = APART_MS / 2;
	assert_int_equal(caller_result(&caller, caller_write(&caller, OP_PUT, "/quick", "x")),
	                 SYNOD_OK);
	assert_null(strstr(read_log(), "/quick"));
	stage_part_first(stage, true);
	first = write_traced(&caller);
	second = caller_write(&caller, OP_PUT, "/slow/\n", "x");
	stage_run(stage, APART_MS);
	stage_part_first(stage, false);
	assert_int_equal(caller_result(&caller, first), SYNOD_OK);
	assert_int_equal(caller_result(&caller, second), SYNOD_BAD_PATH);
	line = strstr(read_log(), "slow request: PUT /slow took");
	assert_non_null(line);
	assert_true(number_after(line, "quorum_ms=") >= APART_MS / 2);
	assert_true(number_after(line, "journal_ms=") < APART_MS / 2);
	assert_true(number_after(line, "session=") != 0);
	assert_non_null(strstr(line, "traceparent=" TRACEPARENT));
	assert_null(strstr(line, "secret"));
	assert_null(strstr(strchr(line, '\n'), "slow request")); /* the second was left out */
	assert_int_equal(member->requests.slow.left_out, 1);
	caller_close(&caller);
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_log_says_where_the_time_of_a_slow_write_went),
	};
	int failed;

	alarm(120);
	close(mkstemp(path));
	log_open(path, "stage", LOG_LEVEL_WARNING);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	unlink(path);
	return failed;
}
