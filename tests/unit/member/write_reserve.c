/* A leader with a nearly full disk bounds the safety writes that can be repeated. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "server/base/log.h"
#include "shared/base/error.h"
#include "tests/support/disk_memory.h"
#include "tests/support/stage.h"

#define SESSION_TIMEOUT_MS 600000
#define CRITICAL           "{\"state\":\"critical\"}"
#define LARGE_BYTES        60000

/* Keep the free space between the two marks: low, but not full. */
static void
keep_disk_low(struct stage *stage, uint64_t *capacity)
{
	struct disk *disk = stage->members[0].disk;
	uint64_t free_bytes = 0;

	disk->ops->free_bytes(disk, "a", &free_bytes);
	*capacity = *capacity - free_bytes + STAGE_RESERVE + (STAGE_RESERVE * 3 / 4);
	memory_disk_set_capacity(disk, *capacity);
}

static int
put(struct caller *caller, const char *path, const char *data)
{
	return caller_result(caller, caller_write(caller, OP_PUT, path, data));
}

static void
a_flood_of_rewrites_is_bounded_and_blocks_no_withdrawal(void **state)
{
	static const char *const paths[] = {"/services", "/services/web", "/services/web/other"};
	static char large[LARGE_BYTES + 64];
	struct stage *stage = stage_new(1);
	uint64_t capacity = STAGE_ROOM;
	unsigned admitted = 0;
	struct caller caller;

	(void)state;
	snprintf(large, sizeof large, "{\"state\":\"critical\",\"note\":\"%0*d\"}", LARGE_BYTES, 0);
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, SESSION_TIMEOUT_MS);
	for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
		assert_int_equal(put(&caller, paths[i], "{}"), SYNOD_OK);
	assert_int_equal(put(&caller, "/services/web/large", large), SYNOD_OK);
	keep_disk_low(stage, &capacity);
	stage_run(stage, 1000);
	assert_true(stage->members[0].member->disk.is_low);

	for (unsigned i = 0; i < 60; i++) {
		int error = put(&caller, "/services/web/large", large);

		if (error != SYNOD_OK)
			assert_int_equal(error, SYNOD_NO_SPACE);
		admitted += error == SYNOD_OK;
		keep_disk_low(stage, &capacity);
	}
	assert_in_range(admitted * LARGE_BYTES, 900000, 1 << 20);
	assert_int_equal(put(&caller, "/services/web/other", CRITICAL), SYNOD_OK);
	assert_int_equal(put(&caller, "/services/web/other", CRITICAL), SYNOD_OK);
	assert_int_equal(put(&caller, "/services/web/other", "{}"), SYNOD_NO_SPACE);
	caller_close(&caller);
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_flood_of_rewrites_is_bounded_and_blocks_no_withdrawal),
	};

	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
