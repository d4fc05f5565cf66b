/*
 * A command that runs while something holds: a lock, a leadership, a registration.
 *
 * It gets the signals that we get, and everything that it has started is stopped, first with
 * SIGTERM, then with SIGKILL, before what it depends on can belong to somebody else.
 */
#ifndef CLIENT_CLI_CHILD_H
#define CLIENT_CLI_CHILD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define CHILD_KILL_AFTER_DEFAULT_MS 10000
#define CHILD_KILL_AFTER_MAX_MS     3600000

enum child_place {
	/* In the shell's job, like any command: the terminal, Ctrl-C and Ctrl-Z are its own. */
	CHILD_IN_JOB,
	/* The same for a single command, whose lock must be kept while the job is stopped. */
	CHILD_UNDER_LOCK,
	/* In a process group of its own: Ctrl-C comes to us alone. */
	CHILD_APART,
};

struct child {
	pid_t pid;
	pid_t group;
	enum child_place place;
	bool is_late; /* what it depends on could not be counted on any longer */
	bool is_terminated;
	bool is_killed;
	bool is_collected;
	bool keeps_hangup; /* set by the caller: a SIGHUP that was sent only sets has_hangup */
	bool has_hangup;
	int signal;            /* the last stop signal; 0: none */
	int first_signal;      /* the first one */
	uint64_t abandoned_ns; /* when our front was killed; 0: it lives */
};

/*
 * Become two processes (see front.h), and block the signals that child_wait() handles.  Call it
 * before synod_open().  Whoever reads our messages may end or stop: we go on.
 */
void child_prepare(enum child_place place);

/*
 * Start WORDS (ended by NULL), looked up in $PATH, at the PLACE of child_prepare().  See
 * environment.h for CLI and VARIABLES.  INPUT (may be -1) becomes its standard input.  Returns 0 or
 * an errno.
 */
struct cli;
int child_start(struct child *child, const struct cli *cli, char **words, char *const *variables,
                int input);

/* Return a descriptor from which a command can read SIZE bytes of DATA, or -1 with errno. */
int child_input(const void *data, size_t size);

/* Wait until the child exits.  Returns its exit code, or 128 + the signal that ended it. */
int child_wait(struct child *child);

/* The same for a moment only.  Returns true, and sets *CODE, if the child has exited. */
bool child_poll(struct child *child, int *code);

struct child_limits {
	unsigned (*remaining_ms)(void *context); /* for how long the lock is guaranteed */
	void *context;
	unsigned term_ms;       /* with this much left, the process group gets SIGTERM */
	unsigned kill_ms;       /* with this much left, all descendants get SIGKILL */
	unsigned kill_after_ms; /* how long descendants may run after the child's exit */
};

/*
 * Like child_wait(), but also wait for the descendants, and stop them all within LIMITS.  Daemons,
 * which have their own session, are stopped only if the lock is lost.  The result is not 0 if
 * descendants were interrupted or killed.
 */
int child_wait_all(struct child *child, const struct child_limits *limits);

/* Report that descendants were killed because --kill-after has passed. */
void child_warn_of_descendants(void);

/* The parts of child_wait(), for who has more to look after meanwhile.  Has it ended?  Then *CODE
 * is the exit code, and child_collect() must follow. */
bool child_has_ended(struct child *child, int *code);
void child_collect(struct child *child);

/* After the exit of a CHILD_APART: return true if its process group still has members. */
bool child_group_remains(struct child *child);

/* Send SIGNAL to the child alone. */
void child_forward(const struct child *child, int signal);

/* Send SIGNAL to its whole group. */
void child_send(struct child *child, int signal);

/* After child_prepare(): wait for a signal that asks us to stop, at most WAIT_MS.  Returns its
 * number, SIGKILL when our front was killed, or 0.  *IS_TYPED (may be NULL): it came from the
 * terminal, and so to the whole job. */
int child_pause(unsigned wait_ms, bool *is_typed);

#endif
