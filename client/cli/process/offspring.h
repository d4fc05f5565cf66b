/*
 * What this process has started, and what that has started in turn, read from /proc.
 *
 * Who wants to end all of it must be its reaper (offspring_adopt()): then each that loses its
 * parent becomes a child of ours, whatever group or session it has gone to, and a child's number
 * belongs to nobody else before we have collected it.
 */
#ifndef CLIENT_CLI_OFFSPRING_H
#define CLIENT_CLI_OFFSPRING_H

#include <stdbool.h>
#include <sys/types.h>

enum offspring_which {
	OFFSPRING_ALL,
	OFFSPRING_OF_SESSION, /* not those that have made a session of their own, as daemons do */
};

/* Become the parent of every process below this one that loses its own. */
void offspring_adopt(void);

/* False: there is no /proc that shows this process by its number.  Then the functions below find
 * nobody, and a command itself has to be signalled by the number that fork() gave. */
bool offspring_can_be_seen(void);

/* Send SIGNAL to every process below this one that belongs to GROUP. */
void offspring_signal(pid_t group, int signal);

/* Return true if a child other than SPARED is running.  May collect those that have exited. */
bool offspring_remain(enum offspring_which which, pid_t spared);

/*
 * Kill everything below this process, and wait until it is gone, at most WAIT_MS.  Children that
 * have ended are not collected.  Returns the number of a process that is still there, for which
 * *ERROR is the errno of killing it (0: it takes its time), or 0.
 */
pid_t offspring_kill(enum offspring_which which, unsigned wait_ms, int *error);

/* Collect the children that have ended, but for SPARED, whose number is still needed. */
void offspring_collect(pid_t spared);

/* Is it stopped (SIGSTOP, Ctrl-Z)?  No, if there is none. */
bool process_is_stopped(pid_t pid);

#endif
