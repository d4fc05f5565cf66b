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

/* From now on signals come by front_take(), and no others count.  Those of the terminal go to us no
 * more: we leave the front's process group. */
void front_listen(void);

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
