/*
 * A quota that can be used up: preloaded, it refuses with EDQUOT every write that would make a file
 * below $QUOTA_DIRECTORY longer, for as long as there is a file "$QUOTA_DIRECTORY.used-up".
 * SQLite's WAL counts as empty, because how much of it is reusable depends on the last checkpoint.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool
is_used_up(const char *directory)
{
	char path[512];

	snprintf(path, sizeof path, "%s.used-up", directory);
	return access(path, F_OK) == 0;
}

static bool
would_grow(int fd, off_t end, const char *directory)
{
	struct stat status;
	char link[64], path[512];
	ssize_t size;

	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	size = readlink(link, path, sizeof path - 1);
	if (size < 0)
		return false;
	path[size] = '\0';
	if (strncmp(path, directory, strlen(directory)) != 0 || path[strlen(directory)] != '/')
		return false;
	return strcmp(strrchr(path, '/'), "/namespace.db-wal") == 0 ||
	       (fstat(fd, &status) == 0 && end > status.st_size);
}

/* Would FD be longer than it is, with something up to END? */
static bool
refuses(int fd, off_t end)
{
	const char *directory = getenv("QUOTA_DIRECTORY");

	return directory && is_used_up(directory) && would_grow(fd, end, directory);
}

ssize_t
pwrite(int fd, const void *bytes, size_t size, off_t offset)
{
	static ssize_t (*real)(int, const void *, size_t, off_t);

	if (refuses(fd, offset + (off_t)size)) {
		errno = EDQUOT;
		return -1;
	}
	if (!real)
		*(void **)&real = dlsym(RTLD_NEXT, "pwrite");
	return real(fd, bytes, size, offset);
}

ssize_t
pwrite64(int fd, const void *bytes, size_t size, off_t offset)
{
	return pwrite(fd, bytes, size, offset);
}

int
fallocate(int fd, int mode, off_t offset, off_t size)
{
	static int (*real)(int, int, off_t, off_t);

	if (refuses(fd, offset + size)) {
		errno = EDQUOT;
		return -1;
	}
	if (!real)
		*(void **)&real = dlsym(RTLD_NEXT, "fallocate");
	return real(fd, mode, offset, size);
}

int
posix_fallocate(int fd, off_t offset, off_t size)
{
	return fallocate(fd, 0, offset, size) == 0 ? 0 : errno;
}
