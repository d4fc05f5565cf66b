/*
 * A gateway's thread and its event loop.
 *
 * The loop serves the sockets of `transport` and any number of libsynod handles (member_client.h).
 * All their callbacks run on the loop's thread, so a gateway needs no locks.  Idle handles cost no
 * time.
 */
#ifndef SERVER_GATEWAY_EVENT_LOOP_H
#define SERVER_GATEWAY_EVENT_LOOP_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "shared/net/transport.h"

struct member_client;

/* Work that another thread hands to a loop.  Set `run` and `context`, and zero the rest. */
struct loop_task {
	void (*run)(void *context); /* may free the task, or post it again */
	void *context;
	TAILQ_ENTRY(loop_task) link;
	bool is_posted;
};

struct event_loop {
	struct transport *transport; /* NULL: the loop serves handles only */
	uint64_t now_ms;             /* monotonic time at the start of this turn */
	int wake_fd;
	int epoll_fd;
	atomic_bool is_closing;
	pthread_t thread;
	pthread_mutex_t mutex; /* for the fields below, and the clients' scheduling state */
	TAILQ_HEAD(, member_client) scheduled; /* the clients whose handles have work */
	size_t scheduled_count;
	TAILQ_HEAD(, loop_task) tasks;
	size_t task_count;
	bool is_waiting; /* scheduling a client or a task must wake the thread */
};

/* Return SYNOD_OK or SYNOD_NO_MEMORY.  Call event_loop_fini() in either case, after closing all
 * streams and listeners. */
int event_loop_init(struct event_loop *loop, bool has_sockets);
void event_loop_fini(struct event_loop *loop);

/* Start the thread.  RUN calls event_loop_turn() until `is_closing` is set. */
int event_loop_start(struct event_loop *loop, void *(*run)(void *context), void *context);
/* Set `is_closing` and wait for the thread to end. */
void event_loop_stop(struct event_loop *loop);

/* Interrupt the current or next wait.  May be called from any thread. */
void event_loop_wake(struct event_loop *loop);

/* Wait for events for at most TIMEOUT_MS (-1: no limit), and handle them. */
void event_loop_turn(struct event_loop *loop, int timeout_ms);

/* Run TASK once in a later turn, unless it is posted already.  May be called from any thread. */
void event_loop_post(struct event_loop *loop, struct loop_task *task);
/* Do not run TASK, if it is posted.  For the loop's thread. */
void event_loop_unpost(struct event_loop *loop, struct loop_task *task);

/* For member_client.c, from any thread: dispatch the handle of CLIENT once, or never again. */
void event_loop_schedule(struct event_loop *loop, struct member_client *client);
void event_loop_remove(struct event_loop *loop, struct member_client *client);

#endif
