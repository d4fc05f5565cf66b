/* The subcommands of `synod service` for instances whose checks the ensemble runs. */
#ifndef CLIENT_CLI_SERVICE_INSTANCE_COMMANDS_H
#define CLIENT_CLI_SERVICE_INSTANCE_COMMANDS_H

#include "client/cli/cli.h"

/* Each takes the rest of its arguments from CLI, and returns the exit code. */
int instance_command_add(struct cli *cli, const char *service);
int instance_command_report(struct cli *cli, const char *service);
int instance_command_drain(struct cli *cli, const char *service);
int instance_command_undrain(struct cli *cli, const char *service);

#endif
