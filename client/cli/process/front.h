/*
 * Two processes for a command that runs another one while something holds:
 *
 *     shell -- front -- keeper -- COMMAND
 *
 * The front is the one that was started: its shell stops and continues it, people and supervisors
 * send it signals, and its exit code counts.  The keeper has the library, and with it the session.
 * So a job that is stopped by Ctrl-Z keeps what it holds; and each looks after the other: when one
 * of them is killed, or the keeper is stopped for longer than its session lives, the other ends
 * COMMAND with all that it has started.  As process 1 of a container the front collects orphans,
 * too.
 */
#ifndef CLIENT_CLI_FRONT_H
#define CLIENT_CLI_FRONT_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Go on in a new process; the present one stays as its front, and ends with its exit code.  To be
 * called before there are threads, and does nothing the second time. */
void front_begin(void);

/* Receive signals only through front_take() from now on.  With LEAVES_GROUP, this process keeps
 * running when the shell's job is stopped or killed. */
void front_listen(bool leaves_group);

/*
 * Move to a new session, once the only command has joined the caller's process group.
 *
 * Without job control, that group is orphaned.  A member whose parent is in another group of the
 * same session would change that, and its exit would orphan the group again.  The kernel then sends
 * SIGHUP to the whole group if any process in it is stopped.
 */
void front_leave_session(void);

/* The next signal that the front has got, or 0.  *IS_TYPED: its whole process group got it, from
 * the terminal. */
int front_take(bool *is_typed);

bool front_is_there(void);
bool front_is_stopped(void);

/* The process group in which the front is, the shell's job; 0: there is no front. */
pid_t front_group(void);

/* COMMAND runs: whom the front stops, continues and ends.  As for kill(): a process, or a group if
 * it is negative; 0: nobody any more. */
void front_set_command(pid_t command);

/* Unless another call follows within TIME_MS, the front ends COMMAND.  UINT_MAX: no such bound. */
void front_promise(unsigned time_ms);

#endif
