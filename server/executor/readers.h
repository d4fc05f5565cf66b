/*
 * A fair queue of reads: the connection that has used the least time is served next.
 *
 * This is start-time fair queueing (Goyal, Vin and Cheng, 1996).  A connection's position is the
 * time that its reads have taken, whether it sends them one at a time or pipelines them.  An idle
 * connection stays at most READERS_CREDIT_US behind the others, so a client that reads little waits
 * for one read of another, and cannot save up for more.  The reads of one connection keep their
 * order.  Ordered reads have their own queues (ordered.h), but the same positions.
 *
 * All functions run on the executor.
 */
#ifndef SERVER_EXECUTOR_READERS_H
#define SERVER_EXECUTOR_READERS_H

#include "server/member/pending/pending.h"

/* A connection keeps its turn for about ten small reads, whose responses then leave together. */
#define READERS_QUANTUM_US 50
#define READERS_CREDIT_US  1000

struct readers {
	struct deadlines waiting; /* connections, by their position */
	uint64_t position_us;     /* the highest at which a turn has begun */
};

void readers_fini(struct readers *readers);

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

/* The last one took so long.  CLIENT is its client, which it keeps. */
void readers_charge(struct client *client, uint64_t took_us);

#endif
