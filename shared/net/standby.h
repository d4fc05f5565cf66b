/*
 * Two threads that take turns serving one epoll set.
 *
 * The serving thread may step out to do work that can block.  Until it returns, the first event in
 * the set wakes the other thread, which takes over; without an event, no thread is woken.  Only one
 * thread is out at a time, so the set is always served, however long the work takes.
 *
 * Every change of the serving thread orders memory, as a mutex would.
 */
#ifndef SHARED_NET_STANDBY_H
#define SHARED_NET_STANDBY_H

#include <stdbool.h>

struct standby;

/* A thread is already serving the epoll set SERVED_FD.  Returns NULL without memory or
 * descriptors. */
struct standby *standby_new(int served_fd);
/* Call when both threads have ended.  Accepts NULL. */
void standby_free(struct standby *standby);

/* For the serving thread: is the other one available?  True holds until standby_step_out(). */
bool standby_is_ready(struct standby *standby);
/* For the serving thread, if the other one is available: stop serving. */
void standby_step_out(struct standby *standby);

/* For the second thread when it starts, and for a thread that has stepped out and finished its
 * work: wait until it is this thread's turn to serve.  Returns false after standby_end(). */
bool standby_wait_for_turn(struct standby *standby);

/* For the serving thread: end the other one's wait.  The caller must then cause an event in the
 * set, and leave it there. */
void standby_end(struct standby *standby);

#endif
