/*
 * Ordered reads: each runs after one write of its connection's session and before the next.
 *
 * A connection's ordered reads form a queue.  The member posts a read as it arrives, so the read is
 * in its queue before the write that follows it is even proposed.  A queue whose first read can run
 * is ready, and ready queues take turns.  Before a write of the session is applied, the reads that
 * precede it run at once, so a pipeline never stalls.  A read that can no longer run in its place
 * fails with RETRY and the current revision; one that has only waited too long has revision 0.
 *
 * All functions run on the executor.
 */
#ifndef SERVER_EXECUTOR_ORDERED_H
#define SERVER_EXECUTOR_ORDERED_H

#include <sys/queue.h>

#include "server/member/pending/pending.h"
#include "server/paxos/entry.h"
#include "shared/base/hash_map.h"

/* A read that a write follows cannot wait for its client.  It fails if the connection has this many
 * unsent bytes. */
#define ORDERED_UNSENT_MAX (STREAM_OUTPUT_MAX / 4 * 3)

struct executor;

TAILQ_HEAD(ordered_list, ordered_queue);

struct ordered_reads {
	struct hash_map by_session; /* the queues; none is empty */
	struct deadlines ready;     /* by their position: readers.h */
	struct ordered_list blocked;
};

void ordered_init(struct ordered_reads *ordered);
void ordered_fini(struct ordered_reads *ordered);

void ordered_take(struct executor *executor, struct pending *pending);

/* Serve the reads that must precede ENTRY.  This may close the database. */
void ordered_before_apply(struct executor *executor, const struct entry *entry);

/* Make the blocked queues ready that can continue.  Return true if any queue is ready. */
bool ordered_wake(struct executor *executor);

/* Serve the first ready queue for one quantum from NOW_US, and return the time after that. */
uint64_t ordered_take_turn(struct executor *executor, uint64_t now_us);

/* Fail the queues that have been blocked for too long; UINT64_MAX: all queues. */
void ordered_expire(struct executor *executor, uint64_t now_ms);

#endif
