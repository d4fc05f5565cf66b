/*
 * A fair queue of reads: the connection that has used the least time is served next.
 *
 * This is start-time fair queueing (Goyal, Vin and Cheng, 1996).  A connection's position is the
 * time that its reads have taken, whether it sends them one at a time or pipelines them.  An idle
 * connection stays at most READERS_CREDIT_US behind the others, so a client that reads little waits
 * for one read of another, and cannot save up for more.  The reads of one connection keep their
 * order.  Ordered reads have their own queues (ordered.h), but the same positions.
 *
 * A connection that is charged for a pause of the thread, as under a CPU quota, would wait until
 * each of the others had used as much.  So a read counts with its CPU time and only a short wait.
 *
 * All functions run on the executor.
 */
#ifndef SERVER_EXECUTOR_READERS_H
#define SERVER_EXECUTOR_READERS_H

#include "server/member/pending/pending.h"
#include "shared/base/clock.h"

/* A connection keeps its turn for about ten small reads, whose responses then leave together. */
#define READERS_QUANTUM_US 50
#define READERS_CREDIT_US  1000
/* The most that a read is charged for waiting, such as for the disk. */
#define READERS_WAIT_US 500

struct readers {
	struct deadlines waiting; /* connections, by their position */
	uint64_t position_us;     /* the highest at which a turn has begun */
	uint64_t thread_us;       /* the thread's CPU time when the time slice began */
};

void readers_fini(struct readers *readers);

/* Begin a time slice of reads on the calling thread, and return the time. */
uint64_t readers_begin_slice(struct readers *readers, struct clock *clock);

/* Return the position at which CLIENT waits for its next turn. */
uint64_t readers_position_us(const struct readers *readers, struct client *client);

/* Record that a turn begins at POSITION_US. */
void readers_begin_turn(struct readers *readers, uint64_t position_us);

/* A read of a client. */
void readers_add(struct readers *readers, struct pending *pending);

/* Return the position of the next read, or DEADLINE_NEVER if none waits. */
uint64_t readers_next_position_us(struct readers *readers);

/* Take the next one out; NULL: there is none. */
struct pending *readers_next(struct readers *readers);

/* Charge CLIENT for a read that began at BEFORE_US and has just ended, and return the time. */
uint64_t readers_charge(const struct readers *readers, struct clock *clock, struct client *client,
                        uint64_t before_us);

#endif
