/*
 * The route: what a client knows about each endpoint, and which one it dials next.
 *
 * After a failure, endpoints are tried in an order that is random for each client, so the clients
 * of a dead member spread over all others.  The one that was left goes to the end of that order.
 * Members of the client's site come first, unless they were left in the last few minutes.
 *
 * An endpoint from the user is *shared* if it may lead to several members, as a load balancer or a
 * name with several addresses does.  That is assumed until MEMBERS shows otherwise.
 *
 * A planned move goes only where the user meant the client to go: see enum synod_moves.  An
 * endpoint that has failed is not moved to for a time that doubles with each failure, so a hint and
 * a failover cannot take turns quickly.
 */
#ifndef CLIENT_SESSION_ROUTE_H
#define CLIENT_SESSION_ROUTE_H

#include "shared/net/endpoints.h"

#define ROUTE_NONE         ENDPOINTS_MAX
#define ROUTE_SAMPLES      4
#define ROUTE_AVOID_MIN_MS 500
#define ROUTE_AVOID_MAX_MS 64000

/* A row of the response to MEMBERS. */
struct route_member {
	uint64_t id;
	struct slice address; /* may be empty */
	bool is_near;         /* it is in the client's site */
};

struct route {
	/* Set by the owner. */
	struct endpoints *endpoints;
	bool uses_all;  /* planned moves may go to members that the user has not named */
	bool is_direct; /* no endpoint is shared */

	uint64_t seed;
	unsigned member_count; /* 0: not known */
	uint64_t exclusive;    /* bit i: exactly one member advertises endpoint i */
	uint32_t turns;
	uint64_t near; /* bit i: endpoint i leads to a member in the client's site */
	struct route_entry {
		uint64_t member;     /* the id of the member that it leads to; 0: not known */
		uint64_t failed_us;  /* 0: never */
		uint64_t passed_us;  /* when it was last left or tried; 0: never */
		uint32_t turn;       /* the number of that event */
		uint32_t avoid_ms;   /* no planned move goes there for this long after failed_us */
		uint64_t retry_us;   /* no attempt goes there before this time */
		uint32_t dials;      /* selects the address of a name */
		uint16_t failures;   /* since a member last served a request */
		uint16_t away_count; /* members without a leader, since any member had one */
	} entries[ENDPOINTS_MAX];
};

static inline uint64_t
route_bit(unsigned index)
{
	return UINT64_C(1) << (index % ENDPOINTS_MAX);
}

bool route_is_shared(const struct route *route, unsigned index);
bool route_has_shared(const struct route *route);

/* Return how many attempts at endpoint INDEX must fail before that counts for all its members. */
unsigned route_samples(const struct route *route, unsigned index);

/* Return true if the client knows of another member that a new connection may reach. */
bool route_can_fail_over(const struct route *route);

/* Return the endpoint to begin with.  SEED is a random number. */
unsigned route_start(struct route *route, uint64_t seed);

/* Move endpoint INDEX to the end of the order. */
void route_pass(struct route *route, unsigned index, uint64_t now_us);

/* Return the first endpoint in the order that has a bit in CHOICES, which is not 0. */
unsigned route_next(const struct route *route, uint64_t choices, uint64_t now_us);

/* A connection to INDEX has failed after it was up for UP_US, or a planned move to it has (0). */
void route_on_failure(struct route *route, unsigned index, uint64_t up_us, uint64_t now_us);

/* Take in the COUNT members of the ensemble, after `endpoints` has learnt their addresses.  Bit i
 * of CHANGED: endpoint i has a new address. */
void route_on_members(struct route *route, const struct route_member *members, unsigned count,
                      uint64_t changed);

/* Return true if a planned move could lead away from endpoint CURRENT. */
bool route_has_choice(const struct route *route, unsigned current);

/* Return an endpoint other than CURRENT for a planned move to MEMBER, or ROUTE_NONE.  It may be
 * one that the user has named, and whose member is not known yet. */
unsigned route_find(const struct route *route, uint64_t member, unsigned current, uint64_t now_us);

#endif
