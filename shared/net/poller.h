/*
 * A poller: one epoll set, and whoever serves it.
 *
 * Served by a thread of its own, or by the application, which calls poller_turn()
 * whenever poller_fd() is readable.  Either way one thread at a time is "inside":
 * it alone calls what stands below as (inside).
 *
 * A turn gathers first and runs then: all that epoll reports is looked at, the
 * strands woken by it run once, and what they asked for is done.  So a busy strand
 * gets its input in batches and never keeps the poller from the other sockets.
 *
 * Descriptors are registered once, edge-triggered.  An event may be in the hands of
 * the thread inside when its descriptor is closed, so the memory around a `watched`
 * is freed in a task: those run when no event is left.
 */
#ifndef SHARED_POLLER_H
#define SHARED_POLLER_H

#include <stdint.h>

#include "shared/base/actor.h"
#include "shared/base/descriptor.h"

struct poller;

struct watched {
	struct descriptor descriptor;
	/* (inside) EVENTS as in epoll_event. */
	void (*on_events)(struct watched *watched, uint32_t events);
};

/* A descriptor that must not wait behind thousands of others.  After a turn's events, if they
 * were many, its handler is also called with no events, and checks for input itself. */
struct urgent_watched {
	struct watched watched;
	struct urgent_watched *next; /* the poller's */
};

/* Something to be done inside.  Posted again only once it runs. */
struct poller_task {
	struct poller_task *next; /* the poller's */
	void (*run)(struct poller_task *task);
};

/* HAS_THREAD: with a thread of its own, named NAME, which blocks all signals.  NULL without
 * memory, descriptors or threads. */
struct poller *poller_new(const char *name, bool has_thread);

/*
 * Add a second thread to a poller that has one (shared/net/standby.h).  A thread with nothing left
 * to do inside then runs the actor that its strands have claimed (actor_offer()).  Returns false
 * without memory, descriptors or threads.
 */
bool poller_add_standby(struct poller *poller, const char *name);

/* Wait until whatever was counted has been discounted, and end the thread.  Not from inside. */
void poller_end(struct poller *poller);
/* After poller_end(). */
void poller_free(struct poller *poller);

/* Without a thread: do what there is to do, waiting for nothing.  One thread at a time. */
void poller_turn(struct poller *poller);
int poller_fd(const struct poller *poller);
/* Inside.  Let poller_turn() return after this round, so that its caller's other work is not late.
 */
void poller_yield(struct poller *poller);

/* From any thread: do TASK inside, soon. */
void poller_post(struct poller *poller, struct poller_task *task);

/* Is this thread inside POLLER? */
bool poller_is_inside(const struct poller *poller);

/* Any thread.  Report on WATCHED's descriptor; false and errno when the system refuses. */
bool poller_watch(struct poller *poller, struct watched *watched, uint32_t events);
/* TO takes over the descriptor that FROM had. */
bool poller_hand_over(struct poller *poller, struct watched *from, struct watched *to,
                      uint32_t events);
/* Any thread.  Stop reporting on WATCHED's descriptor, and leave it open.  What was found before
 * may still be reported. */
void poller_unwatch(struct poller *poller, struct watched *watched);
/* Inside a task. */
void poller_add_urgent(struct poller *poller, struct urgent_watched *urgent);
void poller_remove_urgent(struct poller *poller, struct urgent_watched *urgent);
/* Close WATCHED's descriptor.  What was found before may still be reported. */
void poller_close(struct poller *poller, struct watched *watched);

/* poller_end() waits until as many were discounted (inside) as were counted. */
void poller_count(struct poller *poller);
void poller_discount(struct poller *poller);

#endif
