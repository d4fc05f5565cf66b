/* Explains a refusal by a library call that returns no result, and so no message. */
#include "client/cli/util/denied.h"

#include <stdlib.h>

#include "client/cli/util/memory.h"

int
denied_fail(const struct cli *cli, const char *subject, int error, unsigned rights,
            const char *path)
{
	struct synod_access *access = NULL;
	char names[ACCESS_TEXT_SIZE], *why = NULL;
	int code;

	if (error == SYNOD_DENIED && synod_access(cli->synod, path, NULL, 0, &access) == SYNOD_OK) {
		unsigned missing = rights & ~(unsigned)access->rights;

		if (missing != 0)
			why = must_format("user '%s' lacks the %s permission%s on %s",
			                  access->user != NULL ? access->user : ACCESS_ANONYMOUS,
			                  access_format(missing, names),
			                  (missing & (missing - 1)) != 0 ? "s" : "", path);
	}
	code = cli_fail(cli, subject, error, &(struct synod_result){.message = why});
	synod_access_free(access);
	free(why);
	return code;
}
