/* Names and retention of scheduled backups. */
#include "client/cli/transfer/backup_series.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"

#define DIGITS_2        "[0-9][0-9]"
#define DIGITS_6        DIGITS_2 DIGITS_2 DIGITS_2
#define NAME_PATTERN    "synod-" DIGITS_2 DIGITS_6 "T" DIGITS_6 "Z-r[0-9]*.db"
#define REVISION_OFFSET (sizeof "synod-20260131T235959Z-r" - 1)

char *
backup_series_path(const char *directory, uint64_t revision)
{
	time_t now = time(NULL);
	struct tm parts;
	char stamp[32], name[80];

	strftime(stamp, sizeof stamp, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &parts));
	snprintf(name, sizeof name, "synod-%s-r%" PRIu64 ".db", stamp, revision);
	return files_join(directory, name);
}

static int
is_backup(const struct dirent *entry)
{
	if (fnmatch(NAME_PATTERN, entry->d_name, 0) != 0)
		return 0;
	const char *revision = entry->d_name + REVISION_OFFSET;
	return strcmp(revision + strspn(revision, "0123456789"), ".db") == 0;
}

static uint64_t
revision_of(const struct dirent *entry)
{
	return strtoull(entry->d_name + REVISION_OFFSET, NULL, 10);
}

static int
newest_first(const struct dirent **a, const struct dirent **b)
{
	if (revision_of(*a) != revision_of(*b))
		return revision_of(*a) > revision_of(*b) ? -1 : 1;
	return strcmp((*b)->d_name, (*a)->d_name);
}

static int
refuse_lower_revision(const char *newest, const struct dirent *higher)
{
	char *what = must_format("this backup has a lower revision than %s, so the ensemble may "
	                         "have lost its data; no backup was deleted",
	                         higher->d_name);
	int code = cli_refuse(newest, SYNOD_WRONG_CLUSTER, what,
	                      "restore the ensemble or, if it is meant to be a new one, move the "
	                      "earlier backups to another directory");

	free(what);
	return code;
}

static int
delete_backup(const struct cli *cli, const char *path)
{
	if (unlink(path) != 0 && errno != ENOENT)
		return cli_fail_system(path, errno);
	if (!cli->json && !cli->quiet)
		printf("deleted: %s\n", strrchr(path, '/') + 1);
	return 0;
}

int
backup_series_prune(const struct cli *cli, const char *directory, const char *newest,
                    uint64_t revision, bool is_verified, uint64_t keep)
{
	struct dirent **entries;
	int count = scandir(directory, &entries, is_backup, newest_first);
	int code = 0;

	if (count < 0)
		return cli_fail_system(directory, errno);
	if (count > 0 && revision_of(entries[0]) > revision)
		code = refuse_lower_revision(newest, entries[0]);
	else if (!is_verified)
		code = cli_refuse(newest, SYNOD_UNSUPPORTED,
		                  "this command cannot verify the backup, so no backup was deleted",
		                  "upgrade synod on this machine");
	for (int i = 0; i < count; i++) {
		char *path = files_join(directory, entries[i]->d_name);

		if (code == 0 && (uint64_t)i >= keep && strcmp(path, newest) != 0)
			code = delete_backup(cli, path);
		free(path);
		free(entries[i]);
	}
	free(entries);
	return code;
}
