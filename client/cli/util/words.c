/* Finds out which of its things a command is to do. */
#include "client/cli/util/words.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"

static int
refuse(struct cli *cli, const struct word *words)
{
	char *names = must_copy("");
	int code;

	for (const struct word *word = words; word->name; word++) {
		char *longer = must_format("%s%s%s", names, names[0] ? ", " : "", word->name);

		free(names);
		names = longer;
	}
	code = cli_usage(cli, "unknown subcommand '%s'; expected one of %s", cli->words[0], names);
	free(names);
	return code;
}

int
words_run(struct cli *cli, const struct word *words)
{
	int count = cli->word_count - 1, code;

	for (const struct word *word = words; word->name; word++) {
		if (strcmp(cli->words[0], word->name) != 0)
			continue;
		if (count < word->least || count > word->most)
			return cli_usage(cli, "expected: %s %s%s", cli->command->name, word->name,
			                 word->usage);
		code = cli_open(cli);
		return code ? code : word->run(cli);
	}
	return refuse(cli, words);
}
