/* Reads the checks of `synod service add`, which the ensemble runs, from the command line. */
#ifndef CLIENT_CLI_SERVICE_CHECK_OPTIONS_H
#define CLIENT_CLI_SERVICE_CHECK_OPTIONS_H

#include "client/cli/cli.h"
#include "client/record/check_definition.h"

struct check_options {
	struct synod_check_definition checks[INSTANCE_CHECKS_MAX];
	size_t count;
	/* What the checks point to, besides the command line. */
	void *allocations[INSTANCE_CHECKS_MAX];
	struct synod_pair headers[OPTION_REPEAT_MAX];
	size_t header_count;
};

/* Returns 0, or an exit code after reporting the problem.  Call check_options_fini() in either
 * case. */
int check_options_read(const struct cli *cli, struct check_options *options);
void check_options_fini(struct check_options *options);

/* Parse passing, warning or critical.  Returns 0 or EXIT_USAGE. */
int parse_check_status(const struct cli *cli, const char *text, enum synod_health *status);

#endif
