/* The rejoin settings of generated configurations. */
#include "client/cli/auth/rejoin_config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/auth/authority.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"

static char *
path_in(const char *directory)
{
	return must_format("%s/authority/rejoin.conf", directory);
}

int
rejoin_config_enable(const char *directory, const char *endpoints)
{
	char *path = path_in(directory);
	char *text =
		must_format("# With an empty data directory, ask these members to be admitted:\n"
	                    "rejoin = on\n"
	                    "rejoin_endpoints = \"%s\"\n",
	                    endpoints);
	int code = authority_write_file(path, text, strlen(text));

	free(path);
	free(text);
	return code;
}

int
rejoin_config_append(const char *directory, char **text)
{
	char *path = path_in(directory);
	uint8_t *bytes;
	size_t size;
	int code = 0;

	if (files_read(path, 0, &bytes, &size) == FILES_READ) {
		char *longer = must_format("%s\n%.*s", *text, (int)size, (const char *)bytes);

		free(bytes);
		free(*text);
		*text = longer;
	} else {
		int cause = errno != 0 ? errno : EIO;

		if (access(path, F_OK) == 0)
			code = cli_fail_system(path, cause);
	}
	free(path);
	return code;
}
