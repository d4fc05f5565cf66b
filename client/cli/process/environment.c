/* Builds a command's environment in a copy, because setenv() is not safe with threads. */
#include "client/cli/process/environment.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/base/credentials.h"
#include "client/cli/local_member.h"
#include "client/cli/util/memory.h"

/* "ENDPOINTS CREDENTIALS": the two variables as a command got them, if synod chose the first. */
#define INHERITED "SYNOD_INHERITED"

struct environment {
	char **entries;
	size_t count;
	size_t capacity;
};

static void
append(struct environment *environment, char *entry)
{
	MUST_RESERVE(environment->entries, environment->capacity, environment->count + 1);
	environment->entries[environment->count++] = entry;
}

/* NAME may be followed by "=value". */
static void
unset(struct environment *environment, const char *name)
{
	size_t size = strcspn(name, "="), kept = 0;

	for (size_t i = 0; i < environment->count; i++) {
		char *entry = environment->entries[i];

		if (strncmp(entry, name, size) == 0 && entry[size] == '=')
			free(entry);
		else
			environment->entries[kept++] = entry;
	}
	environment->count = kept;
}

/* A NULL VALUE removes the variable. */
static void
set(struct environment *environment, const char *name, const char *value)
{
	unset(environment, name);
	if (value != NULL)
		append(environment, must_format("%s=%s", name, value));
}

/* The command may change its directory.  Links stay, because replacing one rotates credentials. */
static void
set_file(struct environment *environment, const char *name, const char *file)
{
	char *directory =
		file != NULL && file[0] != '\0' && file[0] != '/' ? getcwd(NULL, 0) : NULL;
	char *path = directory != NULL ? must_format("%s/%s", directory, file) : NULL;

	set(environment, name, path != NULL ? path : file);
	free(path);
	free(directory);
}

static const char *
own_value(const char *name)
{
	const char *value = getenv(name);

	return value != NULL ? value : "";
}

static const char *
value_in(const struct environment *environment, const char *name)
{
	size_t size = strlen(name);

	for (size_t i = 0; i < environment->count; i++)
		if (strncmp(environment->entries[i], name, size) == 0 &&
		    environment->entries[i][size] == '=')
			return environment->entries[i] + size + 1;
	return "";
}

/* Return the credentials with which another synod has set SYNOD_ENDPOINTS, or NULL if none has. */
static const char *
inherited_credentials(void)
{
	const char *endpoints = own_value("SYNOD_ENDPOINTS"), *inherited = own_value(INHERITED);
	size_t size = strlen(endpoints);

	return strncmp(inherited, endpoints, size) == 0 && inherited[size] == ' '
	               ? inherited + size + 1
	               : NULL;
}

void
environment_drop_inherited(const struct cli *cli)
{
	const char *inherited = inherited_credentials(), *own = own_value("SYNOD_CREDENTIALS");

	if (inherited != NULL &&
	    (cli->options.given[OPTION_CREDENTIALS] ||
	     (own[0] != '\0' && strcmp(own, inherited) != 0)) &&
	    cli_credentials(cli)->endpoints[0] != '\0')
		unsetenv("SYNOD_ENDPOINTS");
}

static void
mark_inherited(struct environment *environment, const struct cli *cli)
{
	bool is_set_by_user = !cli->options.given[OPTION_ENDPOINTS] &&
	                      own_value("SYNOD_ENDPOINTS")[0] != '\0' &&
	                      inherited_credentials() == NULL;
	char *mark = must_format("%s %s", cli_endpoints(cli),
	                         value_in(environment, "SYNOD_CREDENTIALS"));

	set(environment, INHERITED, is_set_by_user ? NULL : mark);
	free(mark);
}

/* In a library, SYNOD_ENDPOINTS also overrides the credentials file that a program names, so it is
 * set only if the command could not find the ensemble otherwise. */
static bool
needs_endpoints(const struct cli *cli)
{
	const char *found = cli_credentials(cli)->endpoints;

	return cli->options.given[OPTION_ENDPOINTS] ||
	       strcmp(cli_endpoints(cli), found[0] != '\0' ? found : LOCAL_MEMBER_ADDRESS) != 0;
}

static void
set_connection(struct environment *environment, const struct cli *cli)
{
	const struct synod_options options = cli_synod_options(cli);

	if (needs_endpoints(cli))
		set(environment, "SYNOD_ENDPOINTS", options.endpoints);
	if (options.credentials != NULL) {
		/* This process ignores these variables, but they would override the command's file.
		 */
		for (const char *const *name = identity_variables; *name != NULL; name++)
			unset(environment, *name);
		set_file(environment, "SYNOD_CREDENTIALS", options.credentials);
	}
	if (options.login != NULL) {
		unset(environment, "SYNOD_TOKEN");
		set(environment, "SYNOD_USER", options.login->user);
		set(environment, "SYNOD_PASSWORD", options.login->password);
		set_file(environment, "SYNOD_ACCESS_KEY", options.login->access_key);
	}
}

char **
environment_for_command(const struct cli *cli, char *const *variables)
{
	struct environment environment = {0};

	for (char **own = environ; *own != NULL; own++)
		append(&environment, must_copy(*own));
	set_connection(&environment, cli);
	mark_inherited(&environment, cli);
	for (; *variables != NULL; variables++) {
		unset(&environment, *variables);
		append(&environment, must_copy(*variables));
	}
	append(&environment, NULL);
	return environment.entries;
}

void
environment_free(char **environment)
{
	for (char **entry = environment; *entry != NULL; entry++)
		free(*entry);
	free(environment);
}
