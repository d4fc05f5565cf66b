/* Runs a command under something that a session holds: a lock, a leadership or a claim. */
#ifndef CLIENT_CLI_SUPERVISOR_H
#define CLIENT_CLI_SUPERVISOR_H

#include "client/cli/cli.h"
#include "client/cli/process/child.h"

struct supervisor {
	/* The caller sets these. */
	struct cli *cli;
	unsigned (*remaining_ms)(
		void *context); /* for how long the session is certain to hold it */
	void *context;

	struct child child;
	unsigned session_timeout_ms;
	uint64_t stopped_ns; /* when the front was seen to be stopped; 0: it runs */
	bool has_reported_outage;
};

/* Check --kill-after and --session-timeout, call child_prepare(PLACE), and open the handle.
 * Returns 0 or an exit code. */
int supervisor_open(struct supervisor *supervisor, enum child_place place);

/* Warn, once for each outage, if it is the ensemble that keeps the caller waiting for PATH. */
void supervisor_report_outage(struct supervisor *supervisor, const char *path);

/* Return the remaining time at which a command is told to stop. */
unsigned supervisor_margin_ms(const struct supervisor *supervisor);

/*
 * Start the command after the path on the command line, and free the strings in VARIABLES.  See
 * child_start() for those and INPUT.  Returns 0, or an exit code after a message.
 */
int supervisor_start(struct supervisor *supervisor, char **variables, int input);

/* Check that supervisor_start() can find and execute the command.  The result is the same. */
int supervisor_check_command(const struct supervisor *supervisor);

/* Return the result of child_wait_all().  child.is_late says whether the command was stopped. */
int supervisor_wait(struct supervisor *supervisor);

#endif
