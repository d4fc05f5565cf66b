/*
 * Waiting for what ends a command that stays: a signal, or news of the library.
 *
 * Whatever was ignored when we were started, as nohup does with SIGHUP and a shell without job
 * control with an interrupt, stays ignored.
 */
#ifndef CLIENT_CLI_SIGNALS_H
#define CLIENT_CLI_SIGNALS_H

#include <signal.h>
#include <stdbool.h>

/* Ours goes on by SIGURG, which nobody else sends and which is ignored by default. */
#define SIGNAL_WAKE SIGURG

/*
 * Block the signals that signals_wait() takes, and ignore SIGPIPE: whoever reads our messages may
 * end. Call it before synod_open(), so that the library's threads leave them to us.
 */
void signals_prepare(void);

/* The same for SIGNAL_WAKE only: every other signal does what it does by default. */
void signals_prepare_wake(void);

/* Let all be as it was before signals_prepare(): for the commands that we start, after fork(). */
void signals_restore(void);

/* Those that signals_prepare() has blocked, without SIGNAL_WAKE and SIGCHLD. */
const sigset_t *signals_taken(void);

/* Wait for a signal that asks us to stop, at most WAIT_MS.  Returns its number, or 0: the time is
 * over, somebody has called signals_wake(), or a child has changed. */
int signals_wait(unsigned wait_ms);

/* From any thread: make signals_wait() return. */
void signals_wake(void);

#endif
