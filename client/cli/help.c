/* Prints help and the version. */
#include "client/cli/help.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"
#include "client/cli/util/suggest.h"
#include "client/cli/util/terminal.h"
#include "client/cli/util/wrap.h"

#define SYNOPSIS_WIDTH 28

static const struct subcommand {
	option_set options;
	const char *command, *name, *usage, *help, *details;
} subcommands[] = {
#define COMMAND(...)
#define SUBCOMMAND(command, name, usage, options, help, details)                                   \
	{options, command, name, usage, help, details},
#include "client/cli/commands.def"
#undef COMMAND
	{.command = NULL},
};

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
	options_print_help(out, OPTIONS_GLOBAL, "");
	fputs("\n"
	      "exit codes: 0 success, 1 error, 2 usage, 3 not found, 4 conflict, 5 unknown "
	      "outcome, 6 lock lost, 7 no quorum\n"
	      "Run `synod COMMAND --help` for details and examples.\n",
	      out);
	fclose(out);
	wrap_print(to, must(text), terminal_columns(to));
	free(text);
}

static const struct subcommand *
find_subcommand(const struct command *command, const char *name)
{
	for (const struct subcommand *row = subcommands; row->command; row++)
		if (strcmp(row->command, command->name) == 0 && strcmp(row->name, name) == 0)
			return row;
	return NULL;
}

static bool
has_subcommands(const struct command *command)
{
	for (const struct subcommand *row = subcommands; row->command; row++)
		if (strcmp(row->command, command->name) == 0)
			return true;
	return false;
}

static void
print_usage(FILE *out, const char *label, const char *page, const char *usage)
{
	fprintf(out, "%6s synod %s [OPTION...]%s%s\n", label, page, usage[0] ? " " : "", usage);
}

static void
print_description(FILE *out, const char *help, const char *details)
{
	fprintf(out, "\n%s\n%s%s", help, details[0] ? "\n" : "", details);
}

static void
print_options(FILE *out, const char *heading, const char *page, option_set options)
{
	if (options != 0)
		fprintf(out, "\n%s:\n", heading);
	options_print_help(out, options, page);
	fputc('\n', out);
}

/* Print the page of a command that has subcommands; their options are on their own pages. */
static void
print_group(FILE *out, const struct command *command)
{
	const struct subcommand *bare = find_subcommand(command, "");

	print_usage(out, "usage:", command->name, "SUBCOMMAND");
	if (bare)
		print_usage(out, "or:", command->name, bare->usage);
	print_description(out, command->help, command->details);
	fputs("\nsubcommands:\n", out);
	for (const struct subcommand *row = subcommands; row->command; row++)
		if (row != bare && strcmp(row->command, command->name) == 0)
			fprintf(out, "  %s %-*s  %s\n", row->name,
			        SYNOPSIS_WIDTH - (int)strlen(row->name), row->usage, row->help);
	print_options(out, "options without a subcommand", command->name, bare ? bare->options : 0);
	fprintf(out, "Run `synod %s SUBCOMMAND --help` for details and options.\n", command->name);
}

/* Print the EXAMPLES that contain WORDS, or all if it is NULL.  They are not wrapped, so that they
 * can be pasted. */
static void
print_examples(FILE *to, const char *examples, const char *words)
{
	fputs("\nexamples:\n", to);
	for (const char *line = examples; *line;) {
		size_t length = strcspn(line, "\n");
		const char *found = words ? memmem(line, length, words, strlen(words)) : NULL;

		if (!words || (found && strchr(" \n", found[strlen(words)])))
			fprintf(to, "  %.*s\n", (int)length, line);
		line += length + 1;
	}
}

void
help_print_command(FILE *to, const struct command *command, const char *word)
{
	const struct subcommand *subcommand = word[0] ? find_subcommand(command, word) : NULL;
	char *page = subcommand ? must_format("%s %s", command->name, word) : NULL;
	char *text = NULL;
	size_t size;
	FILE *out = must(open_memstream(&text, &size));

	if (subcommand) {
		print_usage(out, "usage:", page, subcommand->usage);
		print_description(out, subcommand->help, subcommand->details);
		print_options(out, "options", page, subcommand->options);
	} else if (has_subcommands(command)) {
		print_group(out, command);
	} else {
		print_usage(out, "usage:", command->name, command->usage);
		print_description(out, command->help, command->details);
		print_options(out, "options", command->name, command->options);
	}
	fputs("Run `synod --help` for the global options and exit codes.\n", out);
	fclose(out);
	wrap_print(to, must(text), terminal_columns(to));
	print_examples(to, command->examples, page);
	free(text);
	free(page);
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
	const char *word = cli->word_count > 1 ? cli->words[1] : "";
	const struct command *command;

	if (cli->word_count == 0) {
		help_print_overview(stdout);
		return 0;
	}
	command = command_find(cli->words[0]);
	if (!command)
		return help_unknown_command(cli, cli->words[0]);
	if (word[0] && !find_subcommand(command, word))
		return cli_usage(cli, "%s has no subcommand '%s'", command->name, word);
	help_print_command(stdout, command, word);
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
