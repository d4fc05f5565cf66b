/* Reads a token from a file, and refuses what cannot be one. */
#include "server/agent/token_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/agent/forward/call.h"
#include "shared/base/text.h"

#define SIZE_MAX_BYTES 4096
#define WHITE_SPACE    " \t\r\n"
#define NAME_LETTERS   "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_"
#define ONE_TOKEN      "it must contain one token"

/* Return the size, or -1 with errno.  A pipe works, but one without a writer is empty. */
static ssize_t
read_all(const char *path, char bytes[SIZE_MAX_BYTES])
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	ssize_t size = 0, count;

	if (fd < 0)
		return -1;
	fcntl(fd, F_SETFL, 0);
	while ((count = read(fd, bytes + size, (size_t)(SIZE_MAX_BYTES - size))) > 0)
		size += count;
	close(fd);
	return count < 0 ? -1 : size;
}

/* A token in base64 can end with "=". */
static bool
has_shell_syntax(const char *token)
{
	const char *rest = token + strspn(token, NAME_LETTERS);

	return token[0] == '"' || token[0] == '\'' ||
	       (rest[0] == '=' && rest[strspn(rest, "=")] != '\0');
}

/* Return NULL, or why the file gives no CREDENTIALS. */
static const char *
read_credentials(const char *path, char **credentials)
{
	char bytes[SIZE_MAX_BYTES + 1] = "", *rest;
	ssize_t size = read_all(path, bytes);

	if (size < 0)
		return strerror(errno);
	struct slice text = text_without_mark((struct slice){(uint8_t *)bytes, (size_t)size});

	if (text_check(text) != NULL)
		return text_check(text);
	const char *token = strtok_r((char *)text.bytes, WHITE_SPACE, &rest);

	if (size == SIZE_MAX_BYTES || token == NULL || strtok_r(NULL, WHITE_SPACE, &rest) != NULL)
		return ONE_TOKEN;
	if (has_shell_syntax(token))
		return ONE_TOKEN ", without quotes or NAME=";
	*credentials = call_credentials(token);
	return *credentials != NULL ? NULL : ONE_TOKEN;
}

bool
token_file_read(const char *path, char **result, char why[AGENT_WHY_SIZE])
{
	char *credentials = NULL;

	if (path == NULL)
		return true;
	const char *problem = read_credentials(path, &credentials);

	if (problem != NULL) {
		snprintf(why, AGENT_WHY_SIZE, "cannot use the token file %s: %s", path, problem);
		return false;
	}
	text_erase(*result);
	*result = credentials;
	return true;
}
