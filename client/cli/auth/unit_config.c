/* Adapts a generated synod.conf to the systemd unit. */
#include "client/cli/auth/unit_config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/cli.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"

static bool
begins_with(const char *line, const char *prefix)
{
	return strncmp(line, prefix, strlen(prefix)) == 0;
}

static void
convert_line(FILE *file, const char *line)
{
	const char *quote = strchr(line, '"');

	if (begins_with(line, "# ${SYNOD_CONFIG_DIR} "))
		fputs("# The systemd unit reads this file as /etc/synod.conf. Relative paths begin "
		      "there.\n",
		      file);
	else if (begins_with(line, "data = "))
		fputs("data = \"/var/lib/synod\"\n", file);
	else if (begins_with(line, "tls_") && quote != NULL)
		fprintf(file, "%.*s\"synod/%s\n", (int)(quote - line), line, quote + 1);
	else
		fprintf(file, "%s\n", line + begins_with(line, "#http = "));
}

static int
write_converted(const char *path, char *text)
{
	FILE *file = fopen(path, "we");

	if (file == NULL)
		return cli_fail_system(path, errno);
	while (text != NULL && text[0] != '\0')
		convert_line(file, strsep(&text, "\n"));
	int code = fflush(file) != 0 || fsync(fileno(file)) != 0 ? cli_fail_system(path, errno) : 0;
	fclose(file);
	return code;
}

int
unit_config_convert(const char *directory, const char *name)
{
	char *path = must_format("%s/%s/synod.conf", directory, name);
	uint8_t *bytes;
	size_t size;
	int code;

	if (files_read(path, 0, &bytes, &size) == FILES_READ) {
		char *text = must_format("%.*s", (int)size, (const char *)bytes);

		code = write_converted(path, text);
		free(text);
		free(bytes);
	} else {
		code = cli_fail_system(path, errno != 0 ? errno : EIO);
	}
	free(path);
	return code;
}
