/* What the subtrees and the services of `synod follow` have in common. */
#ifndef CLIENT_CLI_SOURCE_H
#define CLIENT_CLI_SOURCE_H

#include <stdbool.h>

#include "client/cli/cli.h"

struct source_options {
	const struct cli *cli;
	bool allows_stale;
	/* Called on a library thread when the content may have changed. */
	void (*on_change)(void *context);
	void *context;
};

struct source_status {
	const char *name;
	bool is_loaded;
	bool is_stale;
	uint64_t stale_ms;
	int error;
	bool has_gap; /* the error is from the last read, and only another read ends it */
	char message[512];
};

#endif
