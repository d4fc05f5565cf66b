/*
 * Name resolution for probes.
 *
 * All probes of one name share one lookup, and its result for a few seconds, so a name that hangs
 * occupies a single thread.  A name keeps its last addresses until a name server gives others or
 * says that it does not exist.
 */
#ifndef SERVER_HEALTH_NAME_CACHE_H
#define SERVER_HEALTH_NAME_CACHE_H

#include <sys/queue.h>

#include "server/base/ip_network.h"
#include "shared/net/lookup.h"

struct event_loop;
struct name_cache;
struct name_entry;

struct resolved_name {
	unsigned count;
	struct ip_address addresses[LOOKUP_ADDRESSES_MAX];
	const char *why; /* a static text, if there are no addresses */
};

struct name_request {
	void (*done)(struct name_request *request, const struct resolved_name *result);
	struct name_entry *entry; /* while it waits */
	LIST_ENTRY(name_request) link;
};

struct name_cache *name_cache_new(struct event_loop *loop);
/* Cancel all requests first.  Does not wait for lookups. */
void name_cache_free(struct name_cache *cache);

/* Resolve the name or numeric address HOST.  request->done is called once, before this returns or
 * in a later name_cache_turn(). */
void name_cache_resolve(struct name_cache *cache, const char *host, struct name_request *request);
void name_request_cancel(struct name_request *request);
/* Complete a waiting request with the last addresses of its name, if there are any. */
void name_request_use_last(struct name_request *request);

/* Call this after each turn of the loop. */
void name_cache_turn(struct name_cache *cache);

#endif
