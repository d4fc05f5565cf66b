/* The memory limit, with the files of several kinds of hosts and containers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/memory_limit.h"

static char root[64];

static int
set_up(void **state)
{
	(void)state;
	snprintf(root, sizeof root, "/tmp/synod-memory-XXXXXX");
	return mkdtemp(root) == NULL;
}

static int
remove_one(const char *path, const struct stat *status, int kind, struct FTW *position)
{
	(void)status;
	(void)kind;
	(void)position;
	return remove(path);
}

static int
tear_down(void **state)
{
	(void)state;
	return nftw(root, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

static void
put(const char *name, const char *text)
{
	char path[256];
	FILE *file;

	for (const char *end = strchr(name, '/'); end != NULL; end = strchr(end + 1, '/')) {
		snprintf(path, sizeof path, "%s/%.*s", root, (int)(end - name), name);
		mkdir(path, 0700);
	}
	snprintf(path, sizeof path, "%s/%s", root, name);
	file = fopen(path, "we");
	assert_non_null(file);
	assert_true(fputs(text, file) >= 0);
	assert_int_equal(fclose(file), 0);
}

static void
a_container_sees_its_group_as_the_top_one(void **state)
{
	uint64_t unlimited = memory_limit_bytes(root);

	(void)state;
	assert_in_range(unlimited, 64 << 20, UINT64_C(1) << 50);
	put("proc/self/cgroup", "0::/\n");
	put("sys/fs/cgroup/memory.max", "max\n");
	assert_int_equal(memory_limit_bytes(root), unlimited);
	put("sys/fs/cgroup/memory.max", "5000000\n");
	assert_int_equal(memory_limit_bytes(root), 5000000);
}

static void
a_service_has_the_lowest_limit_of_its_ancestors(void **state)
{
	(void)state;
	put("proc/self/cgroup", "0::/system.slice/synod.service\n");
	put("sys/fs/cgroup/user.slice/memory.max", "1000\n");
	put("sys/fs/cgroup/system.slice/synod.service/memory.max", "9000\n");
	assert_int_equal(memory_limit_bytes(root), 9000);
	put("sys/fs/cgroup/system.slice/memory.high", "8000\n");
	assert_int_equal(memory_limit_bytes(root), 8000);
}

static void
version_1_names_a_group_that_the_container_does_not_see(void **state)
{
	(void)state;
	put("proc/self/cgroup", "5:cpu,cpuacct:/docker/1a\n4:memory:/docker/1a\n0::/\n");
	put("sys/fs/cgroup/memory/memory.limit_in_bytes", "7000\n");
	assert_int_equal(memory_limit_bytes(root), 7000);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_container_sees_its_group_as_the_top_one),
		TEST(a_service_has_the_lowest_limit_of_its_ancestors),
		TEST(version_1_names_a_group_that_the_container_does_not_see),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
