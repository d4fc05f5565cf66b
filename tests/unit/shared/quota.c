/* The text of a quota, and where it stands: both are stored. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "shared/protocol/quota.h"

static void
reads_what_it_writes(void **state)
{
	static const struct {
		const char *text;
		uint64_t nodes, bytes, soft;
	} quotas[] = {
		{"/a b\nnodes 5\n", 5, QUOTA_NONE, QUOTA_SOFT_PERCENT},
		{"/\nbytes 0\n", QUOTA_NONE, 0, QUOTA_SOFT_PERCENT},
		{"/a\nnodes 999999999999999999\nbytes 7\nsoft 100\n", 999999999999999999, 7, 100},
	};
	struct buffer out = BUFFER_EMPTY;

	(void)state;
	for (size_t i = 0; i < sizeof quotas / sizeof quotas[0]; i++) {
		struct quota_limits limits;

		assert_true(quota_parse(slice_of(quotas[i].text), &limits, NULL));
		assert_int_equal(limits.nodes, quotas[i].nodes);
		assert_int_equal(limits.bytes, quotas[i].bytes);
		assert_int_equal(limits.soft_percent, quotas[i].soft);
		buffer_clear(&out);
		quota_format(&out, &limits);
		assert_true(slice_equal(buffer_slice(&out), slice_of(quotas[i].text)));
	}
	buffer_fini(&out);
}

static void
says_what_is_wrong(void **state)
{
	static const char *const texts[] = {
		"",
		"a\nnodes 5",
		"/a",
		"/a\nsoft 90",
		"/a\nnodes",
		"/a\nnodes ",
		"/a\nnodes 5k",
		"/a\nnodes -1",
		"/a\nnodes 9999999999999999999",
		"/a\nnodes 5\n\nbytes 5",
		"/a\nnodes 5\nsoft 9",
		"/a\nnodes 5\nsoft 101",
		"/synod/x\nnodes 5",
	};
	struct quota_limits limits;
	const char *why;

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
		assert_false(quota_parse(slice_of(texts[i]), &limits, &why));
		assert_non_null(why);
	}
	assert_false(quota_parse((struct slice){NULL, 0}, &limits, NULL));
}

static void
stands_where_another_version_finds_it(void **state)
{
	struct buffer path = BUFFER_EMPTY;

	(void)state;
	quota_path(&path, slice_of("/"));
	assert_true(slice_equal(buffer_slice(&path),
	                        slice_of("/synod/quotas/8a5edab282632443219e051e4ade2d1d")));
	buffer_fini(&path);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(reads_what_it_writes),
		cmocka_unit_test(says_what_is_wrong),
		cmocka_unit_test(stands_where_another_version_finds_it),
	};

	alarm(30);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
