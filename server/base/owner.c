/* Gives away what root makes in the directory of another user. */
#include "server/base/owner.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "shared/base/check.h"

/* The directory around PATH, kept open: whoever it belongs to may put another in its place. */
static int
open_around(const char *path, struct stat *status)
{
	char *copy = check_strdup(path);
	int around = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	free(copy);
	if (around >= 0 && fstat(around, status) == 0 && status->st_uid != 0)
		return around;
	if (around >= 0)
		close(around);
	return -1;
}

/* Without the right to give it away, as in some containers, it stays root's. */
static void
give_away(int fd, const struct stat *around)
{
	int saved_errno = errno;

	if (fchown(fd, around->st_uid, around->st_gid) != 0)
		errno = saved_errno;
}

/* -1: it is there already, or whoever makes it in the usual way will learn what is wrong. */
static int
make_file(const char *path, int flags, mode_t mode)
{
	const char *slash = strrchr(path, '/');
	struct stat status;
	int around = open_around(path, &status);
	int fd = -1;

	if (around >= 0) {
		fd = openat(around, slash ? slash + 1 : path, flags | O_CREAT | O_EXCL, mode);
		close(around);
	}
	if (fd >= 0)
		give_away(fd, &status);
	return fd;
}

int
owner_open(const char *path, int flags, mode_t mode)
{
	int fd = geteuid() == 0 ? make_file(path, flags, mode) : -1;

	return fd >= 0 ? fd : open(path, flags | O_CREAT, mode);
}

static int
make_directory(const char *path, mode_t mode)
{
	char *copy = check_strdup(path);
	const char *name = basename(copy);
	struct stat status;
	int around = open_around(path, &status);
	int result = -1;

	if (around >= 0) {
		result = mkdirat(around, name, mode);
		int fd = result == 0 ? openat(around, name,
		                              O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
		                     : -1;
		if (fd >= 0) {
			give_away(fd, &status);
			close(fd);
		}
		close(around);
	}
	free(copy);
	return result;
}

int
owner_make_directory(const char *path, mode_t mode)
{
	if (geteuid() == 0 && make_directory(path, mode) == 0)
		return 0;
	return mkdir(path, mode);
}
