/* Reads files for import, and knows which names nodes can have. */
#include "client/cli/util/files.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/util/memory.h"
#include "shared/base/array.h"
#include "shared/base/utf8.h"
#include "shared/protocol/path.h"

#define NAME_SIZE_MAX 255

/* The servers judge paths; what is judged here is only what would make a whole directory below it
 * impossible, so that it is reported once and not for each file in it. */
const char *
files_name_problem(const char *name)
{
	const uint8_t *bytes = (const uint8_t *)name;
	size_t size = strlen(name);

	if (size > NAME_SIZE_MAX)
		return "the name is longer than 255 bytes";
	if (!utf8_is_valid((struct slice){bytes, size}))
		return "the name is not valid UTF-8";
	for (size_t i = 0; i < size; i++) {
		bool is_c1 = bytes[i] == 0xc2 && bytes[i + 1] < 0xa0;

		if (bytes[i] < 0x20 || bytes[i] == 0x7f || is_c1)
			return "the name contains a control character";
	}
	return NULL;
}

static char *
hashed_name(const char *name)
{
	uint8_t hash[crypto_generichash_BYTES];
	char hex[2 * sizeof hash + 1];

	crypto_generichash(hash, sizeof hash, (const uint8_t *)name, strlen(name), NULL, 0);
	return must_format(FILES_LONG_PREFIX "%s",
	                   sodium_bin2hex(hex, sizeof hex, hash, sizeof hash));
}

bool
files_is_version_control(const char *file)
{
	return strcmp(file, ".git") == 0 || strcmp(file, ".hg") == 0 || strcmp(file, ".svn") == 0;
}

char *
files_name_of_node(const char *name)
{
	bool is_taken = name[0] == '.' || files_similar_metadata(name) != nullptr;

	if (strlen(name) + (is_taken ? strlen(FILES_ESCAPE) : 0) > NAME_SIZE_MAX)
		return hashed_name(name);
	return must_format("%s%s", is_taken ? FILES_ESCAPE : "", name);
}

const char *
files_name_of_file(const char *file)
{
	return strncmp(file, FILES_ESCAPE, strlen(FILES_ESCAPE)) == 0 ? file + strlen(FILES_ESCAPE)
	                                                              : file;
}

bool
files_has_long_name(const char *file)
{
	return strncmp(file, FILES_LONG_PREFIX, strlen(FILES_LONG_PREFIX)) == 0;
}

char *
files_read_long_name(const char *directory, int follow)
{
	char *file = files_join(directory, FILES_LONG_NAME), *name = NULL;
	uint8_t *bytes;
	size_t size;

	if (files_read(file, follow, &bytes, &size) == FILES_READ) {
		while (size > 0 && (bytes[size - 1] == '\n' || bytes[size - 1] == '\r'))
			size--;
		if (path_check_component((struct slice){bytes, size}, NULL) == 0)
			name = must_format("%.*s", (int)size, (const char *)bytes);
	}
	free(bytes);
	free(file);
	return name;
}

bool
files_is_metadata(const char *file)
{
	return strcmp(file, FILES_DATA_NAME) == 0 || strcmp(file, FILES_NODE_NAME) == 0 ||
	       strcmp(file, FILES_LONG_NAME) == 0;
}

const char *
files_similar_metadata(const char *file)
{
	char start[sizeof "synodnode"] = {};
	const char *dot = strchr(file, '.');

	if (dot == nullptr || (dot > file && isalnum((unsigned char)dot[-1])) ||
	    files_name_of_file(file) != file || strcmp(file, FILES_SYNC_NAME) == 0)
		return nullptr;
	for (size_t size = 0; *dot != '\0' && size < sizeof start - 1; dot++)
		if (isalnum((unsigned char)*dot))
			start[size++] = (char)tolower((unsigned char)*dot);
	if (strcmp(start, "synoddata") == 0)
		return FILES_DATA_NAME;
	return strcmp(start, "synodnode") == 0 || strncmp(file, ".synod-", strlen(".synod-")) == 0
	               ? FILES_NODE_NAME
	               : nullptr;
}

char *
files_join(const char *parent, const char *name)
{
	return must_format("%s/%s", strcmp(parent, "/") == 0 ? "" : parent, name);
}

/* Read to the end, or until there is more than a node can hold.  The size that the system tells is
 * only a first guess: files grow, and those of /proc say 0. */
static enum files_read
read_all(int fd, size_t guess, uint8_t **bytes, size_t *size)
{
	size_t capacity = guess + 1;

	*bytes = must_resize(NULL, capacity, 1);
	for (;;) {
		ssize_t count = read(fd, *bytes + *size, capacity - *size);

		if (count < 0 && errno == EINTR)
			continue;
		if (count < 0)
			return FILES_FAILED;
		*size += (size_t)count;
		if (*size > FILES_DATA_SIZE_MAX)
			return FILES_TOO_LARGE;
		if (count == 0)
			return FILES_READ;
		ARRAY_RESERVE(*bytes, capacity, *size + 1);
	}
}

static enum files_read
read_open_file(int fd, uint8_t **bytes, size_t *size)
{
	struct stat stat;
	enum files_read outcome;

	if (fstat(fd, &stat) != 0)
		return FILES_FAILED;
	if (!S_ISREG(stat.st_mode))
		return FILES_NOT_REGULAR;
	if (stat.st_size > (off_t)FILES_DATA_SIZE_MAX)
		return FILES_TOO_LARGE;
	outcome = read_all(fd, (size_t)stat.st_size, bytes, size);
	if (outcome != FILES_READ) {
		int saved = errno;

		free(*bytes);
		*bytes = NULL;
		*size = 0;
		errno = saved;
	}
	return outcome;
}

enum files_read
files_read(const char *name, int follow, uint8_t **bytes, size_t *size)
{
	/* O_NONBLOCK: what was a file may be a pipe by now. */
	int fd = open(name, O_RDONLY | O_CLOEXEC | O_NONBLOCK | (follow ? 0 : O_NOFOLLOW));
	enum files_read outcome;
	int saved;

	*bytes = NULL;
	*size = 0;
	if (fd < 0)
		return errno == ENOENT ? FILES_MISSING
		                       : (errno == ELOOP ? FILES_NOT_REGULAR : FILES_FAILED);
	outcome = read_open_file(fd, bytes, size);
	saved = errno;
	close(fd);
	errno = saved;
	return outcome;
}
