/* Which backups `synod backup --keep` deletes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/cli/transfer/backup_series.h"

static char *
add_backup(const char *directory, uint64_t revision)
{
	char *path = backup_series_path(directory, revision);

	assert_int_equal(close(creat(path, 0600)), 0);
	return path;
}

static void
only_a_verified_backup_replaces_older_ones(void **state)
{
	const struct cli cli = {.quiet = true};
	char directory[] = "/tmp/synod-series-XXXXXX";
	char *older, *newest;

	(void)state;
	assert_non_null(mkdtemp(directory));
	older = add_backup(directory, 1);
	newest = add_backup(directory, 2);
	assert_int_not_equal(backup_series_prune(&cli, directory, newest, 2, false, 1), 0);
	assert_int_equal(access(older, F_OK), 0);
	assert_int_equal(backup_series_prune(&cli, directory, newest, 2, true, 1), 0);
	assert_int_equal(unlink(newest), 0);
	assert_int_equal(rmdir(directory), 0);
	free(older);
	free(newest);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_verified_backup_replaces_older_ones),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
