/*
 * The command that `synod watch` runs: for each change, and for what a state says when it comes in
 * place of changes that were missed.
 */
#ifndef CLIENT_CLI_WATCH_COMMAND_H
#define CLIENT_CLI_WATCH_COMMAND_H

#include <stdbool.h>
#include <stdint.h>

#include "client/cli/transfer/snapshot.h"
#include "client/synod.h"

struct watch_command {
	const struct cli *cli;
	char **words;    /* what is run */
	bool has_failed; /* at least once */
	int signal;      /* that has come for it and ends the watch; 0: none */
	void *known;     /* paths of nodes that are there, as far as we were told */
	uint64_t pass;   /* counts the states */
};

/* To be ended with watch_command_fini().  The words of CLI are the watched path and the command.
 * The path counts as known unless its state is told first (IS_INITIAL). */
void watch_command_init(struct watch_command *command, const struct cli *cli, bool is_initial);
void watch_command_fini(struct watch_command *command);

/* Run it for CHANGE, and wait for its end.  Returns 0, or an exit code when it cannot be run. */
int watch_command_change(struct watch_command *command, const struct synod_change *change);

/* Run it for each node of the state, and for each known one that is not in it any more. */
int watch_command_state(struct watch_command *command, const struct snapshot *state,
                        bool is_compacted);

#endif
