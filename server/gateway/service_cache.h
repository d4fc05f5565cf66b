/*
 * A cache of services and their instances, kept up to date by watches.
 *
 * One watch reports the names of all services, so a lookup of one that does not exist costs
 * nothing.  A service that was looked up has a resolver, until it is unused for ten minutes or is
 * the least recently used of 8,000.  Without a quorum both come from the member's local database.
 * Names are found in any letter case; an exact match is preferred.
 *
 * If the watch on the names fails, as it does for a user with permission on single services only,
 * the cache is in direct mode: it opens a resolver for the exact name of each lookup.  A resolver
 * that has lost its watch is never used for an answer.
 *
 * Only service_cache_tick() and service_cache_free() may run other callbacks of the handle.
 */
#ifndef SERVER_GATEWAY_SERVICE_CACHE_H
#define SERVER_GATEWAY_SERVICE_CACHE_H

#include "client/discovery.h"

struct service_cache;

/* NAME is the service's stored name; it and RESOLVER are valid during the call.  With an ERROR
 * there is no resolver: NOT_FOUND, NO_QUORUM (the lookup timed out), DENIED, LIMIT and others.  WHY
 * is the member's explanation, or NULL. */
typedef void service_lookup_done(void *context, int error, const char *why, const char *name,
                                 struct synod_resolver *resolver);

struct service_cache *service_cache_new(void);

/* Call before closing the handle.  Pending lookups fail with SYNOD_CLOSED.  Accepts NULL. */
void service_cache_free(struct service_cache *cache);

/* Look up the service NAME.  DONE is called once, now or within five seconds.  Return the pending
 * lookup, or NULL if DONE has been called. */
struct service_lookup *service_cache_lookup(struct service_cache *cache, struct synod *synod,
                                            const char *name, uint64_t now_ms,
                                            service_lookup_done *done, void *context);
/* Do not call the callback of LOOKUP. */
void service_lookup_cancel(struct service_lookup *lookup);

/* Return the number of instances of a service, or SIZE_MAX if it is not cached. */
size_t service_cache_size(struct service_cache *cache, const char *name);

/* Expire lookups and unused resolvers.  Called once a second. */
void service_cache_tick(struct service_cache *cache, uint64_t now_ms);

typedef bool instance_test(const struct synod_instance *instance, const void *argument);

/* Among the first COUNT of INSTANCES, move those that pass TEST to the front, in their order, and
 * return their number.  The list stays complete, as synod_instances_free() needs it. */
size_t instances_select(struct synod_instances *instances, size_t count, instance_test *test,
                        const void *argument);

/* Select in the same way those that are not suspect, or all if there are no others or the brake
 * holds. */
size_t instances_select_usable(struct synod_resolver *resolver, struct synod_instances *instances,
                               size_t count);

/* List the instances that satisfy FILTER, and select the usable ones as the first *COUNT.  Free
 * INSTANCES with synod_instances_free(). */
int instances_get_usable(struct synod_resolver *resolver, const struct synod_filter *filter,
                         struct synod_instances **instances, size_t *count);

#endif
