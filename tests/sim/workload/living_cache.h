/* Tree caches of stateful clients, and the model that each of them is compared with. */
#ifndef TESTS_SIM_LIVING_CACHE_H
#define TESTS_SIM_LIVING_CACHE_H

#include "tests/sim/chronicle.h"

#define CACHES_MAX 2 /* per client */

struct living;
struct living_client;

struct cache_user {
	struct living_client *client;
	uint64_t serial;
	const char *path;
	struct synod_cache *cache; /* NULL: this slot is free */
	uint64_t bytes_max;        /* 0: the default */
	unsigned waits;            /* in progress */
	bool began_with_walk;
	/* check_cache.c */
	bool is_incomplete;              /* see is_unreachable(); it is checked no further */
	struct replay_state model;       /* the subtree at `revision` */
	size_t next_change;              /* in the chronicle */
	uint64_t revision;               /* the newest that the cache has shown */
	uint64_t changed;                /* the subtree's last change up to `revision` */
	struct synod_snapshot *reported; /* by the last update; NULL: the cache has no data */
	uint64_t reported_digest;
};

/* ---- living_cache.c ---- */

void cache_act(struct living_client *client);
/* The client's handle has been freed. */
void cache_on_closed(struct living_client *client);
void cache_on_crash(struct living_client *client);

/* ---- check_cache.c ---- */

void check_cache_update(struct cache_user *user, const struct synod_cache_update *update);
void check_cache_status(struct cache_user *user, const struct synod_cache_status *status);
/* If the cache is loaded, its snapshot must be true and include REVISION_MIN. */
void check_cache_snapshot(struct cache_user *user, uint64_t revision_min);
void check_cache_wait(struct cache_user *user, uint64_t wanted, const struct synod_result *result);
/* Return true if every cache is current; otherwise set *WHY. */
bool check_cache_has_settled(struct living *living, const char **why);

#endif
