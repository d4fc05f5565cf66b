/* Counts the items of a queue at one revision. */
#ifndef CLIENT_CLI_DEPTH_H
#define CLIENT_CLI_DEPTH_H

#include "client/cli/cli.h"

struct queue_depth {
	uint64_t waiting;
	uint64_t claimed;
	uint64_t paused;
	uint64_t returned; /* the waiting and paused items that were claimed before */
	uint64_t revision;
};

/* A missing node is an empty queue.  Returns 0, or an exit code after a message. */
int queue_depth_read(const struct cli *cli, const char *path, struct queue_depth *depth);

#endif
