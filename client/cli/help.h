/* Help texts, generated from commands.def and options.def. */
#ifndef CLIENT_CLI_HELP_H
#define CLIENT_CLI_HELP_H

#include <stdio.h>

#include "client/cli/cli.h"

/* Print the list of commands and the global options. */
void help_print_overview(FILE *to);

/* Print the usage, options and examples of COMMAND, or of its subcommand if WORD names one. */
void help_print_command(FILE *to, const struct command *command, const char *word);

/* Report that no command is called NAME, suggest a similar one, and return EXIT_USAGE. */
int help_unknown_command(const struct cli *cli, const char *name);

/* The same for WORD, which is no subcommand of the current group, or NULL if it is missing. */
int help_unknown_subcommand(const struct cli *cli, const char *word);

#endif
