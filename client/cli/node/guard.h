/* A lock or a claim with its token, written as PATH:TOKEN. */
#ifndef CLIENT_CLI_GUARD_H
#define CLIENT_CLI_GUARD_H

#include "client/cli/cli.h"

/* Set *TOKEN, and return the length of the path in TEXT, or 0 if TEXT has another form. */
size_t guard_parse(const char *text, uint64_t *token);

/* Fill GUARD from --guard, if that is given.  The caller frees *PATH.  Returns 0 or EXIT_USAGE. */
int guard_read_option(const struct cli *cli, struct synod_guard *guard, char **path);

#endif
