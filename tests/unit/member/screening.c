/* Below feature level 3 the leader keeps writes that abort members of 0.3.0 out of the log. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "shared/base/error.h"
#include "shared/protocol/kv_message.h"
#include "tests/support/stage.h"

static int
delete_prefix(struct caller *caller, size_t size)
{
	uint8_t prefix[2000];
	const struct kv_operation delete = {.verb = KV_DELETE_TREE, .key = {prefix, size}};
	struct operation write = {.op = OP_KV_WRITE, .path = slice_of("/")};
	struct request request = {.op = OP_KV_WRITE, .seq = ++caller->seq};
	struct buffer keys = BUFFER_EMPTY, body = BUFFER_EMPTY;
	int error;

	memset(prefix, 'n', sizeof prefix);
	kv_request_encode(&keys, &(struct kv_request){.count = 1}, &delete);
	write.key = buffer_slice(&keys);
	operation_encode(&body, &write, NULL);
	request.body = buffer_slice(&body);
	error = caller_result(caller, caller_ask(caller, request));
	buffer_fini(&keys);
	buffer_fini(&body);
	return error;
}

static void
an_overlong_prefix_delete_is_refused_only_below_level_3(void **state)
{
	(void)state;
	for (unsigned level = 2; level <= LEVEL_NEWEST; level++) {
		struct stage *stage = stage_new_at_level(3, level);
		struct caller caller;

		caller_open(&caller, stage, 1);
		caller_open_session(&caller, 30000);
		assert_int_equal(delete_prefix(&caller, 1025),
		                 level == 2 ? SYNOD_BAD_PATH : SYNOD_OK);
		assert_int_equal(delete_prefix(&caller, 1024), SYNOD_OK);
		caller_close(&caller);
		stage_free(stage);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_overlong_prefix_delete_is_refused_only_below_level_3),
	};

	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	alarm(60);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
