/* Writes the credentials file that leads to this member. */
#include "server/daemon/local_credentials.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "shared/net/naming.h"

/* A relative path would begin at the credentials file. */
static bool
print_path(FILE *file, const char *key, const char *path, const char *suffix)
{
	char directory[PATH_MAX] = "";

	if (path[0] != '/' && realpath(".", directory) == NULL)
		return false;
	return fprintf(file, "%s = %s%s%s%s\n", key, directory, path[0] != '/' ? "/" : "", path,
	               suffix) > 0;
}

static bool
print_credentials(FILE *file, const struct config *config, const char *address)
{
	if (naming_host_is_any(address))
		fprintf(file, "endpoints = %s%s\n", address[0] == '[' ? "[::1]" : "127.0.0.1",
		        strrchr(address, ':'));
	else
		fprintf(file, "endpoints = %s\n", address);
	if (config->tls == CONFIG_TLS_OFF)
		return print_path(file, "access_key", config->data, "/access.key");
	return print_path(file, "authority", config->tls_members, "") &&
	       print_path(file, "certificate", config->tls_certificate, "") &&
	       (config->tls_key[0] == '\0' || print_path(file, "key", config->tls_key, ""));
}

static bool
write_file(const char *path, const struct config *config, const char *address)
{
	FILE *file = fopen(path, "we");

	if (file == NULL)
		return false;
	bool is_written = print_credentials(file, config, address);
	return fclose(file) == 0 && is_written;
}

void
local_credentials_write(const struct config *config, const char *address)
{
	const char *path = getenv("SYNODD_CREDENTIALS_FILE");
	char draft[PATH_MAX + 8];

	if (path == NULL || path[0] == '\0')
		return;
	snprintf(draft, sizeof draft, "%s.new", path);
	if (!write_file(draft, config, address) || rename(draft, path) != 0)
		log_warning("cannot write %s, which backups and local commands need: %s", path,
		            strerror(errno));
}
