/* Guesses what a mistyped word was meant to be. */
#ifndef CLIENT_CLI_SUGGEST_H
#define CLIENT_CLI_SUGGEST_H

/* The one of NAMES (ended by NULL) nearest to WORD, or NULL when none is near or WORD is one. */
const char *suggest(const char *word, const char *const *names);

/* The command that does what COMMAND, which has no such OPTION, was asked for, or NULL. */
const char *suggest_command(const char *command, const char *option);

#endif
