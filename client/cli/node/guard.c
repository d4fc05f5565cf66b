/* Parses PATH:TOKEN.  See guard.h. */
#include "client/cli/node/guard.h"

#include <string.h>

#include "client/cli/util/memory.h"
#include "shared/base/number.h"

size_t
guard_parse(const char *text, uint64_t *token)
{
	const char *colon = strrchr(text, ':');

	if (colon == nullptr || text[0] != '/' || !number_parse(colon + 1, token))
		return 0;
	return (size_t)(colon - text);
}

int
guard_read_option(const struct cli *cli, struct synod_guard *guard, char **path)
{
	const char *text = cli->options.text[OPTION_GUARD];
	size_t length;

	if (text == nullptr)
		return 0;
	length = guard_parse(text, &guard->token);
	if (length == 0)
		return cli_usage(cli, "--guard: expected LOCK:TOKEN, got '%s'", text);
	*path = must_format("%.*s", (int)length, text);
	guard->lock = *path;
	return 0;
}
