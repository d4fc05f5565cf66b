/*
 * Delays the requests of connections that exceed limit_requests, instead of refusing them.
 *
 * A connection's requests keep their order, and connections take turns.  The receiver of a released
 * request still counts it with payers_ask(), which then succeeds.
 */
#ifndef SERVER_NETWORK_CLIENT_THROTTLE_H
#define SERVER_NETWORK_CLIENT_THROTTLE_H

#include <sys/queue.h>

#include "server/network/client/limits.h"

/* For one connection.  The ZooKeeper filter stops reading long before this. */
#define THROTTLE_BYTES_MAX (64U << 20)

/* A connection.  The owner sets the first two fields and zeroes the rest. */
struct throttled {
	const struct payers *payers;
	void *owner;
	struct buffer requests; /* each as a packed binary; empty unless it is in the list */
	size_t released;        /* bytes at the start of `requests` */
	TAILQ_ENTRY(throttled) link;
};

struct throttle {
	TAILQ_HEAD(throttled_list, throttled) waiting;
};

void throttle_init(struct throttle *throttle);

/* Return true if the next request of CONNECTION has to wait. */
bool throttle_must_delay(const struct throttled *connection, uint64_t now_ms);

/* Keep a copy of REQUEST.  Returns false if that would exceed THROTTLE_BYTES_MAX. */
bool throttle_delay(struct throttle *throttle, struct throttled *connection, struct slice request);

/* Call TAKE for every request that the limits now allow.  TAKE must not call these functions. */
void throttle_release(struct throttle *throttle, uint64_t now_ms,
                      void (*take)(void *owner, struct slice request));

/* Drop the requests of CONNECTION. */
void throttle_forget(struct throttle *throttle, struct throttled *connection);

#endif
