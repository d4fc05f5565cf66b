/* Prints help and the version. */
#include "client/cli/help.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"
#include "client/cli/util/suggest.h"
#include "client/cli/util/terminal.h"
#include "client/cli/util/wrap.h"

void
help_print_overview(FILE *to)
{
	char *text = NULL;
	size_t size;
	FILE *out = must(open_memstream(&text, &size));

	fputs("usage: synod [OPTION...] COMMAND [ARGUMENT...]\n\n"
	      "Reads and changes the namespace of a Synod ensemble.\n\ncommands:\n",
	      out);
	for (const struct command *command = commands; command->name; command++)
		fprintf(out, "  %-10s %s\n", command->name, command->help);
	fputs("\n"
	      "global options, before or after the command:\n",
	      out);
	options_print_help(out, OPTIONS_GLOBAL);
	fputs("\n"
	      "exit codes: 0 success, 1 error, 2 usage, 3 not found, 4 conflict, 5 unknown "
	      "outcome, 6 lock lost, 7 no quorum\n"
	      "Run `synod COMMAND --help` for details and examples.\n",
	      out);
	fclose(out);
	wrap_print(to, must(text), terminal_columns(to));
	free(text);
}

void
help_print_command(const struct command *command)
{
	char *text = NULL;
	size_t size;
	FILE *out = must(open_memstream(&text, &size));

	fprintf(out, "usage: synod %s [OPTION...] %s\n\n%s\n", command->name, command->usage,
	        command->help);
	if (command->details[0])
		fprintf(out, "\n%s", command->details);
	if (command->options & ~OPTIONS_GLOBAL)
		fputs("\noptions:\n", out);
	options_print_help(out, command->options & ~OPTIONS_GLOBAL);
	fputs("\n"
	      "global options:\n",
	      out);
	options_print_help(out, OPTIONS_GLOBAL);
	fclose(out);
	wrap_print(stdout, must(text), terminal_columns(stdout));
	free(text);
	puts("\nexamples:"); /* not wrapped, so that they can be pasted */
	for (const char *line = command->examples; *line;) {
		int length = (int)strcspn(line, "\n");

		printf("  %.*s\n", length, line);
		line += length + 1;
	}
}

int
help_unknown_command(const struct cli *cli, const char *name)
{
	const char *near = suggest(name, command_names);

	if (near)
		return cli_usage(cli, "unknown command '%s'; did you mean '%s'?", name, near);
	return cli_usage(cli, "unknown command '%s'", name);
}

int
command_help(struct cli *cli)
{
	const struct command *command;

	if (cli->word_count == 0) {
		help_print_overview(stdout);
		return 0;
	}
	command = command_find(cli->words[0]);
	if (!command)
		return help_unknown_command(cli, cli->words[0]);
	help_print_command(command);
	return 0;
}

int
command_version(struct cli *cli)
{
	if (cli->json)
		printf("{\"version\":\"%s\"}\n", SYNOD_VERSION);
	else
		printf("synod %s\n", SYNOD_VERSION);
	return 0;
}
