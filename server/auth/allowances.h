/*
 * Allowances: what single users may have, other than everybody.
 *
 * They are ordinary nodes, /synod/access/limits/USER, see network/limits.h.  Each member looks
 * about once a second whether they say something else; the first 10,000 count.
 */
#ifndef SERVER_AUTH_ALLOWANCES_H
#define SERVER_AUTH_ALLOWANCES_H

#include "server/namespace/namespace.h"
#include "server/network/client/limits.h"
#include "shared/base/actor.h"

#define ALLOWANCES_ITEM    0x700
#define ALLOWANCES_LOOK_MS 1000

struct allowances {
	uint64_t looked_ms;
	uint64_t revision; /* as of which it was looked last */
	uint64_t seen;     /* hash of what was there */
};

struct allowances_item {
	struct actor_item item;
	struct buffer users; /* limits_set_users() */
};

/* In the actor of NAMESPACE.  MEMBER gets an allowances_item when there is something new. */
void allowances_look(struct allowances *allowances, struct namespace *namespace, uint64_t now_ms,
                     struct actor *member);

/* In the actor of LIMITS.  Frees the item. */
void allowances_take(struct allowances_item *item, struct limits *limits);

#endif
