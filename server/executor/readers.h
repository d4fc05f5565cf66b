/*
 * Readers: whose read is served next.
 *
 * Connections take turns by the time that their reads take, and whoever had none waiting goes first
 * (Hoeiland-Joergensen and others, RFC 8290, 4.2): who asks for little waits for one read of
 * somebody else, however much others ask for.  The reads of one connection keep their order.
 *
 * The executor's alone.
 */
#ifndef SERVER_EXECUTOR_READERS_H
#define SERVER_EXECUTOR_READERS_H

#include "server/member/pending/pending.h"

/* What a connection gets each time, about ten small reads. */
#define READERS_QUANTUM_US 50

struct readers {
	/* Those that had nothing waiting; and those that have had their first turn since. */
	struct readers_ring {
		struct client *first, *last;
	} fresh, others;
};

/* A read of a client. */
void readers_add(struct readers *readers, struct pending *pending);

static inline bool
readers_are_waiting(const struct readers *readers)
{
	return readers->fresh.first != NULL || readers->others.first != NULL;
}

/* Take the next one out; NULL: there is none. */
struct pending *readers_next(struct readers *readers);

/* The last one took so long.  CLIENT is its client, which it keeps. */
void readers_charge(struct client *client, uint64_t took_us);

#endif
