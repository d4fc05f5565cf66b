/* The environment of a command that `synod run`, `synod lock` and the like start. */
#ifndef CLIENT_CLI_ENVIRONMENT_H
#define CLIENT_CLI_ENVIRONMENT_H

#include "client/cli/cli.h"

/*
 * Return this process's environment with VARIABLES ("NAME=value", ended by NULL), and with those
 * that give the command the endpoints and the credentials file of CLI, but not its login.  Free it
 * with environment_free().
 */
char **environment_for_command(const struct cli *cli, char *const *variables);
void environment_free(char **environment);

#endif
