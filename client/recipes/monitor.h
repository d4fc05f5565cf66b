/*
 * What a recipe shares between its callers and its callbacks: a lock with a condition, a
 * count of references, and the watch that it lives by.
 *
 * Waiting works as the handle does: where the application has its own loop, the
 * waiting thread dispatches.  One thread waits at a time.
 */
#ifndef CLIENT_RECIPES_MONITOR_H
#define CLIENT_RECIPES_MONITOR_H

#include <pthread.h>

#include "client/synod.h"

struct monitor {
	pthread_mutex_t mutex;
	pthread_cond_t changed;
	struct synod *synod;
	int synod_fd; /* -1: the library has threads of its own; or HANDLE_FD_LOCAL */
	int wake_fd;
	bool is_dispatching; /* a thread waits in dispatch_local() */
	unsigned references;
	struct synod_watch *watch;
	bool is_watch_over; /* none takes its place any more */
};

/* With one reference.  SYNOD_OK or SYNOD_NO_MEMORY. */
int monitor_init(struct monitor *monitor, struct synod *synod);
void monitor_fini(struct monitor *monitor);

void monitor_lock(struct monitor *monitor);
void monitor_unlock(struct monitor *monitor);

/* Held: what the waiting thread waits for may have come. */
void monitor_signal(struct monitor *monitor);

/* Unlock and signal, so that the woken thread need not wait for the mutex.  The caller must have a
 * reference. */
void monitor_unlock_and_signal(struct monitor *monitor);

/* Held, and given up meanwhile: return after a signal, or without one.  Not in a callback. */
void monitor_wait(struct monitor *monitor);

/* Not held: wait until IS_OVER, which is called with the monitor held, says so.  SYNOD_OK;
 * SYNOD_CANCELLED: it does not, and the thread's calls are to end. */
int monitor_await(struct monitor *monitor, bool (*is_over)(const void *context),
                  const void *context);

/* The application, each hook and each call under way hold a reference.  monitor_unrefer() says
 * true for the last one: free what the monitor is part of. */
void monitor_refer(struct monitor *monitor);
bool monitor_unrefer(struct monitor *monitor);

/* Not held: WATCH, which may be NULL, takes the place of the one that is there. */
void monitor_set_watch(struct monitor *monitor, struct synod_watch *watch);
/* And there is none from now on: one that is set later is closed at once. */
void monitor_end_watch(struct monitor *monitor);

#endif
