/* The fair queue that decides which write is proposed or forwarded next. */
#ifndef SERVER_MEMBER_REQUEST_TURNS_H
#define SERVER_MEMBER_REQUEST_TURNS_H

#include "server/member/pending/pending.h"

struct member;

/*
 * Bounds on the bytes of writes in flight; the last write may exceed the limit.  The limit falls
 * when writes are slow, because each write waits for those before it.
 */
#define TURNS_UNDER_WAY_MAX (2u << 20)

#define TURNS_UNDER_WAY_MIN (512u << 10)

/* The upper bound over a long round trip.  A leader sends one voter no more than this either. */
#define TURNS_DISTANT_MAX (8u << 20)

/* The bytes that one session may have queued.  Further writes fail with BUSY. */
#define TURNS_WAITING_MAX (16u << 20)

struct turns *turns_new(void);
void turns_free(struct member *member);
size_t turns_under_way(const struct member *member);
size_t turns_limit(const struct member *member); /* of the bytes in flight, at present */

/* Set the time that a write spends on the network between members; 0 on a local network. */
void turns_set_distance(struct member *member, uint64_t path_us);

enum turn {
	TURN_NOW,    /* the write counts as in flight, and the caller starts it */
	TURN_QUEUED, /* turns_next() will return it */
	TURN_REFUSED /* past TURNS_WAITING_MAX */
};

/* Schedule a write whose body has SIZE bytes. */
enum turn turns_take(struct member *member, struct pending *pending, size_t size);

/* Return a queued write that may start now, or NULL. */
struct pending *turns_next(struct member *member);

/* Call before a write is freed. */
void turns_done(struct member *member, struct pending *pending);

#endif
