/* Finds the member on this machine. */
#include "client/cli/local_member.h"

#include <stdlib.h>

#include "client/base/credentials.h"

#define UNIT_CREDENTIALS "/run/synod/credentials" /* as in synodd.service */

static struct credentials member;
static bool is_found;

static bool
is_set(const char *variable)
{
	const char *value = getenv(variable);

	return value != NULL && value[0] != '\0';
}

static bool
has_identity(const struct options *options)
{
	static const char *const variables[] = {
		"SYNOD_AUTHORITY", "SYNOD_CERTIFICATE", "SYNOD_KEY",    "SYNOD_USER",
		"SYNOD_PASSWORD",  "SYNOD_TOKEN",       "SYNOD_DIGEST", "SYNOD_ACCESS_KEY",
	};

	/* An empty value counts, so that a failed $(cat token) does not give full access. */
	for (size_t i = 0; i < sizeof variables / sizeof variables[0]; i++)
		if (getenv(variables[i]) != NULL)
			return true;
	return options->given[OPTION_USER] || options->given[OPTION_ACCESS_KEY];
}

void
local_member_find(struct options *options)
{
	const char *file = getenv("SYNODD_CREDENTIALS_FILE");
	char why[CREDENTIALS_WHY_SIZE];

	if (file == NULL)
		file = UNIT_CREDENTIALS;
	is_found = !options->given[OPTION_ENDPOINTS] && !is_set("SYNOD_ENDPOINTS") &&
	           !options->given[OPTION_CREDENTIALS] && getenv("SYNOD_CREDENTIALS") == NULL &&
	           credentials_read(file, &member, why) == SYNOD_OK && member.endpoints[0] != '\0';
	if (is_found && member.certificate[0] != '\0' && member.access_key[0] == '\0' &&
	    !has_identity(options))
		options->text[OPTION_CREDENTIALS] = file;
}

const char *
local_member_address(void)
{
	return is_found ? member.endpoints : "127.0.0.1:7400";
}
