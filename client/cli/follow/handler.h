/* The command that `synod follow` runs: one at a time, and again until it succeeds. */
#ifndef CLIENT_CLI_HANDLER_H
#define CLIENT_CLI_HANDLER_H

#include <stdbool.h>
#include <stdint.h>

#include "client/cli/cli.h"
#include "client/cli/process/child.h"
#include "shared/base/buffer.h"

/* Zero it, and set the first three fields. */
struct handler {
	const struct cli *cli;
	char **words;
	bool is_once; /* no run is repeated */

	struct buffer input; /* empty: there is none yet */
	uint64_t due_ns;     /* of the next run; 0: none is due */
	unsigned backoff_ms; /* after the last failure with this input */
	bool is_running;
	uint64_t warn_ns; /* when the run counts as slow; 0: that was reported */
	struct child child;
	bool has_run;
	int code;   /* of the last run */
	int signal; /* that has asked us to stop; 0: none */
};

void handler_fini(struct handler *handler);

/* Take over INPUT, which is left empty.  A run is due unless it equals the last one. */
void handler_offer(struct handler *handler, struct buffer *input);

/* Start a run if one is due.  Otherwise wait at most WAIT_MS for signals_wake(), a signal or the
 * end of the run. */
void handler_work(struct handler *handler, unsigned wait_ms);

#endif
