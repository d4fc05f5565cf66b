/* What root makes belongs to whom the directory around it belongs to.  Others make their own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/owner.h"

#define HE   1234
#define HIS  1235
#define SIZE 128

static char root[64];

static const char *
in(const char *name)
{
	static char path[SIZE];

	snprintf(path, sizeof path, "%s/%s", root, name);
	return path;
}

static int
set_up(void **state)
{
	(void)state;
	strcpy(root, "/tmp/synod-owner-XXXXXX");
	if (!mkdtemp(root))
		return -1;
	return geteuid() == 0 ? chown(root, HE, HIS) : 0;
}

static int
tear_down(void **state)
{
	static const char *const names[] = {"file", "link", "directory"};

	(void)state;
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		remove(in(names[i]));
	return rmdir(root);
}

static void
assert_owner(const char *name, uid_t user, gid_t group, mode_t mode)
{
	struct stat status;

	assert_int_equal(lstat(in(name), &status), 0);
	assert_int_equal(status.st_uid, geteuid() == 0 ? user : geteuid());
	if (geteuid() == 0)
		assert_int_equal(status.st_gid, group);
	assert_int_equal(status.st_mode & 0777, mode);
}

static void
make(const char *name)
{
	int fd = owner_open(in(name), O_WRONLY, 0600);

	assert_true(fd >= 0);
	assert_int_equal(write(fd, "x", 1), 1);
	close(fd);
}

static void
what_is_made_belongs_to_the_owner_of_the_place(void **state)
{
	(void)state;
	make("file");
	assert_owner("file", HE, HIS, 0600);
	assert_int_equal(owner_make_directory(in("directory/"), 0700), 0);
	assert_owner("directory", HE, HIS, 0700);
}

static void
what_is_there_stays_whose_it_is(void **state)
{
	int fd = open(in("file"), O_WRONLY | O_CREAT, 0600);

	(void)state;
	assert_true(fd >= 0);
	close(fd);
	make("file");
	assert_owner("file", 0, 0, 0600);
	assert_int_equal(owner_open(in("file"), O_WRONLY | O_EXCL, 0600), -1);
	assert_int_equal(errno, EEXIST);
	assert_int_equal(mkdir(in("directory"), 0700), 0);
	assert_int_equal(owner_make_directory(in("directory"), 0700), -1);
	assert_int_equal(errno, EEXIST);
	assert_owner("directory", 0, 0, 0700);
}

static void
what_is_made_behind_a_link_is_not_given_away(void **state)
{
	(void)state;
	assert_int_equal(symlink("file", in("link")), 0);
	make("link");
	assert_owner("file", 0, 0, 0600);
}

static void
errors_are_those_of_the_system(void **state)
{
	(void)state;
	assert_int_equal(owner_open(in("none/file"), O_WRONLY, 0600), -1);
	assert_int_equal(errno, ENOENT);
	assert_int_equal(owner_open(in("file/"), O_WRONLY, 0600), -1);
	assert_int_equal(errno, EISDIR);
	assert_int_equal(owner_make_directory(in("none/directory"), 0700), -1);
	assert_int_equal(errno, ENOENT);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(what_is_made_belongs_to_the_owner_of_the_place),
		TEST(what_is_there_stays_whose_it_is),
		TEST(what_is_made_behind_a_link_is_not_given_away),
		TEST(errors_are_those_of_the_system),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
