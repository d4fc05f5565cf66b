/* A member's key, drawn and written down. */
#include "server/daemon/key.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/owner.h"
#include "shared/base/error.h"

#define PATH_SIZE 4096

void
key_draw(char key[KEY_TEXT_SIZE])
{
	unsigned char bytes[KEY_TEXT_SIZE / 2];

	randombytes_buf(bytes, sizeof bytes);
	sodium_bin2hex(key, KEY_TEXT_SIZE, bytes, sizeof bytes);
	sodium_memzero(bytes, sizeof bytes);
}

static int
write_whole(const char *path, const char *key)
{
	int fd = owner_open(path, O_WRONLY | O_EXCL | O_CLOEXEC, 0600);
	bool is_written;

	if (fd < 0)
		return SYNOD_IO;
	is_written = dprintf(fd, "%s\n", key) == KEY_TEXT_SIZE;
	return close(fd) == 0 && is_written ? SYNOD_OK : SYNOD_IO;
}

int
key_keep(const char *data, const char *key, char *why, size_t size)
{
	char path[PATH_SIZE], new_path[PATH_SIZE + 4];

	snprintf(path, sizeof path, "%s/access.key", data);
	snprintf(new_path, sizeof new_path, "%s.new", path);
	unlink(new_path);
	if (write_whole(new_path, key) == SYNOD_OK && rename(new_path, path) == 0)
		return SYNOD_OK;
	snprintf(why, size, "cannot write %s: %s", path, strerror(errno));
	unlink(new_path);
	return SYNOD_IO;
}
