/*
 * Reports to the service manager, with the protocol of sd_notify(3).  Without NOTIFY_SOCKET in the
 * environment, these functions do nothing.
 *
 * Ready means that the data directory is open and every port listens.  It does not mean that there
 * is a quorum: the first member of three must finish starting before the second is started, and a
 * restart does not bring a lost quorum back.  The status text says whether clients are served.
 *
 * A thread sends signs of life, and only while there is progress.  During startup that is CPU time
 * of the main thread, which opens the data directory; each sign extends the start timeout.  Later
 * it is the periodic tick of the member's strand, which feeds the watchdog.  A hung disk does not
 * stop that tick: the member sends its clients away (member/watchdog.h), and killing it would
 * only remove its reports.
 *
 * All functions belong to the main thread.
 */
#ifndef SERVER_DAEMON_NOTIFY_H
#define SERVER_DAEMON_NOTIFY_H

#include <stdbool.h>
#include <stddef.h>

#include "server/base/readiness.h"

/* Connect, and start the thread, which reads READINESS until notify_close().  On failure, return
 * false with the reason in WHY. */
bool notify_open(const struct readiness *readiness, char *why, size_t size);
void notify_close(void);

/* The main thread begins to open the data directory, or to close and reopen it. */
void notify_starting(const char *status);
void notify_ready(void);
/* Be ready, although there is no member yet for REASON (server/daemon/rejoin.h). */
void notify_waiting(const char *reason);
void notify_reloading(void);
void notify_stopping(void);
/* Append TEXT to the status text from now on; "" removes it. */
void notify_remark(const char *text);

/* Leave REASON as the final status text.  Never blocks; may be called on any thread. */
void notify_failure(const char *reason);

#endif
