/* Finds the member on this machine. */
#include "client/cli/local_member.h"

#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/base/credentials.h"
#include "client/cli/util/memory.h"
#include "shared/base/check.h"

#define UNIT_CREDENTIALS "/run/synod/credentials" /* as in synodd.service */

static struct credentials member;
static bool is_found;

static bool
is_set(const char *variable)
{
	const char *value = getenv(variable);

	return value != NULL && value[0] != '\0';
}

const char *const identity_variables[] = {
	"SYNOD_AUTHORITY", "SYNOD_CERTIFICATE", "SYNOD_KEY",        "SYNOD_USER", "SYNOD_PASSWORD",
	"SYNOD_TOKEN",     "SYNOD_DIGEST",      "SYNOD_ACCESS_KEY", NULL,
};

static bool
has_identity(const struct options *options)
{
	/* An empty value counts, so that a failed $(cat token) does not give full access. */
	for (const char *const *name = identity_variables; *name != NULL; name++)
		if (getenv(*name) != NULL)
			return true;
	return options->given[OPTION_USER] || options->given[OPTION_ACCESS_KEY];
}

/* ---- reading files for the member's user ---- */

/* Return true if only root can change which file the resolved PATH names. */
static bool
is_fixed_by_root(const char *path)
{
	char *copy = must_copy(path), *at = copy;
	struct stat status;
	bool is_fixed;

	do {
		at = dirname(at);
		is_fixed = lstat(at, &status) == 0 && status.st_uid == 0 &&
		           (status.st_mode & (S_IWGRP | S_IWOTH)) == 0;
	} while (is_fixed && strcmp(at, "/") != 0);
	free(copy);
	return is_fixed;
}

/* Write a path for the open file FD that a child process can use too. */
static bool
name_descriptor(int fd, char path[PATH_MAX])
{
	char process[32] = "";

	return readlink("/proc/self", process, sizeof process - 1) > 0 &&
	       snprintf(path, PATH_MAX, "/proc/%s/fd/%d", process, fd) > 0;
}

/* Open the file at PATH, and change PATH to one that cannot be redirected to another file.  An
 * ordinary path is better, because the library then also loads a renewed certificate. */
static bool
pin_file(char path[CREDENTIALS_VALUE_MAX + 1])
{
	char pinned[PATH_MAX];
	bool is_fixed;
	int fd;

	if (path[0] == '\0')
		return true;
	if (realpath(path, pinned) == NULL)
		return false;
	is_fixed = is_fixed_by_root(pinned);
	fd = open(pinned, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY | O_NOFOLLOW);
	if (fd < 0)
		return false;
	if (is_fixed)
		close(fd);
	else if (!name_descriptor(fd, pinned))
		return false;
	snprintf(path, CREDENTIALS_VALUE_MAX + 1, "%s", pinned);
	return true;
}

/* Fill `member`, without a certificate unless all PEM files can be opened. */
static bool
read_member(const char *file)
{
	char why[CREDENTIALS_WHY_SIZE];

	if (credentials_read(file, &member, why) != SYNOD_OK)
		return false;
	if (!pin_file(member.certificate) || !pin_file(member.key) || !pin_file(member.authority))
		member.certificate[0] = '\0';
	return member.endpoints[0] != '\0';
}

/* The author of FILE is the owner of its directory or, if that is root, of the file. */
static bool
find_author(const char *file, struct stat *author)
{
	char *copy = must_copy(file);
	bool exists = stat(dirname(copy), author) == 0;

	free(copy);
	return exists && (author->st_uid != 0 || lstat(file, author) == 0);
}

/* The process has no other thread yet, so it can change its user for a moment. */
static bool
read_member_as(const char *file, const struct stat *author)
{
	const struct passwd *account = getpwuid(author->st_uid);
	gid_t *groups = must_calloc(NGROUPS_MAX, sizeof *groups), group = getegid();
	int count = getgroups(NGROUPS_MAX, groups), is_dumpable = prctl(PR_GET_DUMPABLE);
	bool is_read = false;

	if (count >= 0 && (account != NULL ? initgroups(account->pw_name, author->st_gid)
	                                   : setgroups(0, NULL)) == 0) {
		is_read = setegid(author->st_gid) == 0 && seteuid(author->st_uid) == 0 &&
		          read_member(file);
		CHECK(seteuid(0) == 0 && setegid(group) == 0);
		CHECK(setgroups((size_t)count, groups) == 0);
		prctl(PR_SET_DUMPABLE, (long)is_dumpable); /* a change of user resets it */
	}
	free(groups);
	return is_read;
}

/* Return the path of a private credentials file with only the member's PEM files, or NULL. */
static const char *
copy_credentials(void)
{
	static char path[PATH_MAX];
	int fd = memfd_create("credentials", MFD_CLOEXEC);
	bool is_written = fd >= 0 && dprintf(fd, "certificate = %s\n", member.certificate) > 0 &&
	                  (member.key[0] == '\0' || dprintf(fd, "key = %s\n", member.key) > 0) &&
	                  (member.authority[0] == '\0' ||
	                   dprintf(fd, "authority = %s\n", member.authority) > 0);

	return is_written && name_descriptor(fd, path) ? path : NULL;
}

/* ---- the defaults ---- */

void
local_member_find(struct options *options)
{
	const char *file = getenv("SYNODD_CREDENTIALS_FILE");
	struct stat author;

	if (file == NULL)
		file = UNIT_CREDENTIALS;
	if (options->given[OPTION_ENDPOINTS] || is_set("SYNOD_ENDPOINTS") ||
	    options->given[OPTION_CREDENTIALS] || getenv("SYNOD_CREDENTIALS") != NULL ||
	    file[0] == '\0' || !find_author(file, &author))
		return;
	is_found = author.st_uid == geteuid() ? read_member(file)
	                                      : geteuid() == 0 && read_member_as(file, &author);
	if (is_found && member.certificate[0] != '\0' && !has_identity(options))
		options->text[OPTION_CREDENTIALS] = copy_credentials();
}

const char *
local_member_address(void)
{
	return is_found ? member.endpoints : LOCAL_MEMBER_ADDRESS;
}
