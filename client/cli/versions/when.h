/* The revision or time that --at, --from and --to name. */
#ifndef CLIENT_CLI_WHEN_H
#define CLIENT_CLI_WHEN_H

#include "client/cli/cli.h"

struct when {
	bool is_time;
	uint64_t number; /* a revision, or a Unix time in milliseconds */
};

/* Parse a revision, a duration before NOW_MS, or an ISO 8601 time, which is local unless it has a
 * zone.  Returns false for any other TEXT. */
[[nodiscard]] bool when_parse(const char *text, uint64_t now_ms, struct when *when);

/* Find the revision that OPTION names for PATH, and open the handle if necessary.  The revision of
 * a time is printed on standard error.  Returns 0, or an exit code after a message. */
int when_resolve(struct cli *cli, enum option_name option, const char *path, uint64_t *revision);

#endif
