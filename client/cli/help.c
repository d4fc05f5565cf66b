/* Prints help and the version. */
#include "client/cli/help.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"
#include "client/cli/util/suggest.h"
#include "client/cli/util/terminal.h"
#include "client/cli/util/wrap.h"

#define SYNOPSIS_WIDTH 28
#define PAGE_WIDTH     100
#define UNITS_NOTE     "SECONDS is a number, or a duration with units: 500ms, 30s, 5m, 1h30m, 7d.\n"

static void
print_page(FILE *to, const char *text)
{
	size_t columns = terminal_columns(to);

	wrap_print(to, text, columns < PAGE_WIDTH ? columns : PAGE_WIDTH);
}

void
help_print_overview(FILE *to)
{
	char *text = NULL;
	size_t size;
	FILE *out = must(open_memstream(&text, &size));

	fputs("usage: synod [OPTION...] COMMAND [ARGUMENT...]\n\n"
	      "The client of Synod: service discovery, leader election, locks and configuration.\n",
	      out);
/* Completion scripts read from each "commands:" on. */
#define SECTION(heading)   fprintf(out, "\ncommands: %s\n", heading);
#define COMMAND(name, ...) fprintf(out, "  %-10s %s\n", name, command_find(name)->help);
#define GROUP              COMMAND
#include "client/cli/commands.def"
	fputs("\n"
	      "global options, before or after the command:\n",
	      out);
	options_print_help(out, OPTIONS_GLOBAL, "");
	fputs("\n" UNITS_NOTE "\n"
	      "exit codes:\n"
	      "  0 success, 1 error, 2 usage, 3 not found, 4 conflict, 5 unknown outcome, "
	      "6 lock lost, 7 no quorum\n\n"
	      "Run `synod COMMAND --help` for details and examples.\n",
	      out);
	fclose(out);
	print_page(to, must(text));
	free(text);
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
	const struct command *bare = subcommand_find(command, NULL);

	print_usage(out, "usage:", command->name, command->usage);
	if (bare)
		print_usage(out, "or:", command->name, bare->usage);
	print_description(out, command->help, command->details);
	fputs("\nsubcommands:\n", out);
	for (const struct command *row = subcommands; row->name; row++)
		if (row != bare && strcmp(row->group, command->name) == 0)
			fprintf(out, "  %s %-*s  %s\n", row->word,
			        SYNOPSIS_WIDTH - (int)strlen(row->word), row->usage, row->help);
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
	const struct command *subcommand = subcommand_find(command, word);
	const struct command *page = subcommand ? subcommand : command;
	char *text = NULL;
	size_t size;
	FILE *out = must(open_memstream(&text, &size));

	if (page->is_group) {
		print_group(out, page);
	} else {
		print_usage(out, "usage:", page->name, page->usage);
		print_description(out, page->help, page->details);
		print_options(out, "options", page->name, page->options);
		if (fflush(out) == 0 && strstr(text, "SECONDS"))
			fputs(UNITS_NOTE "\n", out);
	}
	fputs("Run `synod --help` for the global options and exit codes.\n", out);
	fclose(out);
	print_page(to, must(text));
	print_examples(to, command->examples, subcommand ? subcommand->name : NULL);
	free(text);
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
help_unknown_subcommand(const struct cli *cli, const char *word)
{
	const char **words = NULL, *near;
	size_t count = 0, capacity = 0;
	char *list = must_copy("");
	const struct cli group = {.command = command_find(cli->command->name)};

	for (const struct command *row = subcommands; row->name; row++) {
		char *shorter = list;

		if (strcmp(row->group, cli->command->name) != 0 || row->word[0] == '\0')
			continue;
		list = must_format("%s%s%s", shorter, count > 0 ? ", " : "", row->word);
		free(shorter);
		MUST_RESERVE(words, capacity, count + 2);
		words[count++] = row->word;
		words[count] = NULL;
	}
	near = word ? suggest(word, words) : NULL;
	if (near)
		cli_usage(&group, "unknown subcommand '%s'; did you mean '%s'?", word, near);
	else if (word)
		cli_usage(&group, "unknown subcommand '%s'; expected %s", word, list);
	else
		cli_usage(&group, "the subcommand is missing; expected %s", list);
	free(list);
	free((void *)words);
	return EXIT_USAGE;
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
	if (word[0] && !subcommand_find(command, word))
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
