/* Examines a temporary copy of a data directory: see recover_preview.h. */
#include "server/daemon/recover_preview.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/member/startup/startup.h"
#include "shared/base/error.h"

#define COPY_NAME    "synod-preview.XXXXXX"
#define STEP_BYTES   (1u << 30)
#define COPY_RESERVE (1u << 20) /* the copy needs no large ballast */

/* ---- walking the member's files ---- */

/* Returns 0 or an errno.  NAME is relative to the data directory. */
typedef int file_action(void *context, const char *name, const FTSENT *entry);

static int
visit_member_files(const char *data, file_action *visit, void *context)
{
	char *roots[] = {(char *)data, NULL};
	FTS *fts = fts_open(roots, FTS_LOGICAL | FTS_NOCHDIR, NULL);
	int failure = fts != NULL ? 0 : errno;
	FTSENT *entry;

	while (failure == 0 && fts != NULL && (entry = fts_read(fts)) != NULL) {
		if (entry->fts_level == 1 && (!recovery_is_member_file(entry->fts_name) ||
		                              strcmp(entry->fts_name, "ballast") == 0))
			fts_set(fts, entry, FTS_SKIP);
		else if (entry->fts_errno != 0)
			failure = entry->fts_errno;
		else if (entry->fts_level > 0 &&
		         (entry->fts_info == FTS_D || entry->fts_info == FTS_F))
			failure = visit(context, entry->fts_path + strlen(data), entry);
	}
	if (fts != NULL)
		fts_close(fts);
	return failure;
}

/* The extracted rows of a damaged database take its size once more. */
static int
add_size(void *context, const char *name, const FTSENT *entry)
{
	*(uint64_t *)context += (uint64_t)entry->fts_statp->st_size *
	                        (strstr(name, "namespace.db") != NULL ? 2 : 1);
	return 0;
}

static int
copy_entry(void *context, const char *name, const FTSENT *entry)
{
	char path[2 * PATH_MAX];
	ssize_t count = -1;
	int from, to, failure;

	snprintf(path, sizeof path, "%s/%s", (const char *)context, name);
	if (entry->fts_info == FTS_D)
		return mkdir(path, 0700) == 0 ? 0 : errno;
	from = open(entry->fts_path, O_RDONLY | O_CLOEXEC);
	if (from < 0)
		return errno;
	to = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	while (to >= 0 && (count = sendfile(to, from, NULL, STEP_BYTES)) > 0)
		continue;
	failure = count < 0 ? errno : 0;
	close(from);
	if (to >= 0)
		close(to);
	return failure;
}

static void
remove_tree(char *directory)
{
	char *roots[] = {directory, NULL};
	FTS *fts = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL);

	if (fts == NULL)
		return;
	for (FTSENT *entry; (entry = fts_read(fts)) != NULL;)
		if (entry->fts_info != FTS_D)
			remove(entry->fts_path);
	fts_close(fts);
}

/* ---- the copy ---- */

/* Copy the member's files to a new directory in PARENT, whose path is stored in COPY.  Returns 0 or
 * an errno. */
static int
make_copy(const struct member_options *options, const char *parent, char copy[PATH_MAX])
{
	uint64_t needed = 0, available = 0;
	int failure = visit_member_files(options->data, add_size, &needed);

	if (failure != 0)
		return failure;
	if (options->disk->ops->free_bytes(options->disk, parent, &available) == SYNOD_OK &&
	    available < needed)
		return ENOSPC;
	if (snprintf(copy, PATH_MAX, "%s/" COPY_NAME, parent) >= PATH_MAX)
		return ENAMETOOLONG;
	if (mkdtemp(copy) == NULL)
		return errno;
	failure = visit_member_files(options->data, copy_entry, copy);
	if (failure != 0)
		remove_tree(copy);
	return failure;
}

/* Make TEXT, of MEMBER_WHY_SIZE bytes, name the data directory instead of its COPY. */
static void
name_original(char *text, const char *copy, const char *data)
{
	char rest[MEMBER_WHY_SIZE];

	for (char *at = text; (at = strstr(at, copy)) != NULL; at += strnlen(at, strlen(data))) {
		snprintf(rest, sizeof rest, "%s", at + strlen(copy));
		if (snprintf(at, MEMBER_WHY_SIZE - (size_t)(at - text), "%s%s", data, rest) < 0)
			return;
	}
}

static int
look_at_copy(const struct member_options *options, struct recovery *recovery, char *why)
{
	const char *temporary = getenv("TMPDIR");
	struct member_options of_copy = *options;
	char copy[PATH_MAX], resolved[PATH_MAX];
	int failure, error;

	if (temporary == NULL || temporary[0] == '\0')
		temporary = "/var/tmp";
	failure = make_copy(options, temporary, copy);
	if (failure != 0 && make_copy(options, options->data, copy) != 0) {
		snprintf(why, MEMBER_WHY_SIZE,
		         "cannot copy %.400s to %.400s for the preview: %s; set TMPDIR to a "
		         "directory with more free space than the member uses",
		         options->data, temporary, strerror(failure));
		return SYNOD_IO;
	}
	of_copy.data = realpath(copy, resolved) != NULL ? resolved : copy;
	of_copy.space_reserve = COPY_RESERVE;
	error = recovery_look(&of_copy, recovery, why);
	name_original(why, of_copy.data, options->data);
	name_original(recovery->refusal, of_copy.data, options->data);
	remove_tree(copy);
	return error;
}

/* Unlike startup_lock(), this creates no file, and works on a read-only disk. */
int
recover_preview(const struct member_options *options, struct recovery *recovery, char *why)
{
	char path[STARTUP_PATH_SIZE];
	int lock, error;

	/* In these cases nothing is opened. */
	if (recovery_is_interrupted(options) ||
	    identity_look(options->disk, options->data, &recovery->identity, why) != SYNOD_OK)
		return recovery_look(options, recovery, why);
	startup_path(options, "lock", path);
	lock = open(path, O_RDONLY | O_CLOEXEC);
	if (lock >= 0 && flock(lock, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
		snprintf(why, MEMBER_WHY_SIZE,
		         "%.512s: the data directory is in use by another synodd", options->data);
		error = SYNOD_LOCKED;
	} else {
		error = look_at_copy(options, recovery, why);
	}
	if (lock >= 0)
		close(lock);
	return error;
}
