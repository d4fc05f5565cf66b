/* Reads and replaces small files. */
#include "server/agent/forward/data_file.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

bool
data_file_read(const char *directory, const char *name, char *text, size_t size)
{
	char path[PATH_MAX];

	text[0] = '\0';
	snprintf(path, sizeof path, "%s/%s", directory, name);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	ssize_t used = read(fd, text, size);
	close(fd);
	if (used == (ssize_t)size) {
		errno = EFBIG;
		used = -1;
	}
	while (used > 0 && isspace((unsigned char)text[used - 1]))
		used--;
	text[used > 0 ? used : 0] = '\0';
	return used >= 0;
}

bool
data_file_write(const char *directory, const char *name, struct slice contents)
{
	char temporary[NAME_MAX + 1];
	int parent = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (parent < 0)
		return false;
	snprintf(temporary, sizeof temporary, "%s.new", name);
	errno = ENOSPC; /* the cause of a short write */
	int fd = openat(parent, temporary, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC,
	                0600);
	bool is_done = fd >= 0 &&
	               write(fd, contents.bytes, contents.size) == (ssize_t)contents.size &&
	               fsync(fd) == 0 && renameat(parent, temporary, parent, name) == 0 &&
	               fsync(parent) == 0;
	if (fd >= 0)
		close(fd);
	close(parent);
	return is_done;
}
