/*
 * Services at hand: who provides what, kept up to date by watches, for doors that are asked
 * again and again.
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

/* NAME as it is written, and its resolver, both valid during the call.  With an ERROR there is no
 * resolver: NOT_FOUND (there is no such service), NO_QUORUM (nothing has been heard of it in time),
 * DENIED, LIMIT and others.  WHY is the member's explanation, or NULL. */
typedef void service_lookup_done(void *context, int error, const char *why, const char *name,
                        struct synod_resolver *resolver);

struct service_cache *service_cache_new(void);

/* Before the handle is closed.  Those who still wait are told SYNOD_CLOSED.  Accepts NULL. */
void service_cache_free(struct service_cache *cache);

/* DONE is called once, now or within five seconds.  The result, unless it was told already, is for
 * service_lookup_cancel(). */
struct service_lookup *service_cache_lookup(struct service_cache *cache, struct synod *synod, const char *name,
                          uint64_t now_ms, service_lookup_done *done, void *context);
/* It need not be told any more. */
void service_lookup_cancel(struct service_lookup *lookup);

/* How many instances the service has; SIZE_MAX: nobody has asked for it lately. */
size_t service_cache_size(struct service_cache *cache, const char *name);

/* Once a second. */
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

/*
 * Those that calls should go to, of those that satisfy FILTER: the first *COUNT in INSTANCES,
 * which synod_instances_free() takes back.  Suspects are among them only if there are no
 * others, or the brake holds.
 */
int instances_get_usable(struct synod_resolver *resolver, const struct synod_filter *filter,
                  struct synod_instances **instances, size_t *count);

#endif
