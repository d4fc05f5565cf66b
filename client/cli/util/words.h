/* Commands whose first word says what to do, as in `synod user add`. */
#ifndef CLIENT_CLI_WORDS_H
#define CLIENT_CLI_WORDS_H

#include "client/cli/cli.h"

struct word {
	const char *name; /* NULL: the end of the list */
	const char *usage;
	int least, most; /* words behind it */
	int (*run)(struct cli *cli);
};

/* Open the handle, and run the one that the command line names. */
int words_run(struct cli *cli, const struct word *words);

#endif
