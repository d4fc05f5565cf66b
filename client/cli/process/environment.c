/* Builds a command's environment in a copy, because setenv() is not safe with threads. */
#include "client/cli/process/environment.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/base/credentials.h"
#include "client/cli/local_member.h"
#include "client/cli/util/memory.h"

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
value_in(const struct environment *environment, const char *name)
{
	size_t size = strlen(name);

	for (size_t i = 0; i < environment->count; i++)
		if (strncmp(environment->entries[i], name, size) == 0 &&
		    environment->entries[i][size] == '=')
			return environment->entries[i] + size + 1;
	return "";
}

static void
mark_inherited(struct environment *environment, const struct cli *cli)
{
	const char *endpoints = value_in(environment, "SYNOD_ENDPOINTS");
	bool is_set_by_user = !cli->options.given[OPTION_ENDPOINTS] &&
	                      credentials_endpoints_variable(cli_credentials(cli)) != NULL &&
	                      credentials_of_wrapper() == NULL;
	char *mark = must_format("%s %s", endpoints, value_in(environment, "SYNOD_CREDENTIALS"));

	set(environment, CREDENTIALS_INHERITED,
	    is_set_by_user || endpoints[0] == '\0' ? NULL : mark);
	free(mark);
}

/* A command that can find the ensemble in its file or at the default address gets no endpoints, so
 * that it also notices later changes of the file. */
static bool
needs_endpoints(const struct cli *cli)
{
	const struct credentials *credentials = cli_credentials(cli);
	const char *found = credentials->endpoints;

	return cli->options.given[OPTION_ENDPOINTS] ||
	       credentials_endpoints_variable(credentials) != NULL ||
	       strcmp(cli_endpoints(cli), found[0] != '\0' ? found : LOCAL_MEMBER_ADDRESS) != 0;
}

/* The login stays here, because its variables would override the command's own credentials. */
static void
set_connection(struct environment *environment, const struct cli *cli)
{
	const char *file = cli->options.text[OPTION_CREDENTIALS];

	set(environment, "SYNOD_ENDPOINTS", needs_endpoints(cli) ? cli_endpoints(cli) : NULL);
	if (file != NULL) {
		/* This process ignores these variables, but they would override the command's file.
		 */
		for (const char *const *name = identity_variables; *name != NULL; name++)
			unset(environment, *name);
		set_file(environment, "SYNOD_CREDENTIALS", file);
		/* Spring would otherwise rank that variable above the application's properties. */
		set_file(environment, "SYNOD_INHERITED_FILE", file);
	}
}

char **
environment_for_command(const struct cli *cli, char *const *variables)
{
	struct environment environment = {0};

	for (char **own = environ; *own != NULL; own++)
		append(&environment, must_copy(*own));
	set_connection(&environment, cli);
	for (; *variables != NULL; variables++) {
		unset(&environment, *variables);
		append(&environment, must_copy(*variables));
	}
	mark_inherited(&environment, cli);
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
