/*
 * Resolvers, and their children: streams of changes, waits and picks.
 *
 *   status      u8 is_loaded, is_stale, brake_holds; u64 revision, age_ms, instances, usable,
 *               suspects, malformed, open; u32 error
 *   problem     u32 error; text message
 *   instances   u32 count; the instances (see instances.h)
 *
 * A resolver that has lost its permission or its credentials would stay out of date for ever, so
 * lists, picks and waits then fail with that error.
 */
#ifndef CLIENT_BINDING_RESOLVER_H
#define CLIENT_BINDING_RESOLVER_H

#include "client/discovery.h"

/* The event of a resolver and of a stream.  It has no payload, and at most one is queued. */
#define BINDING_RESOLVER_CHANGED 1

SYNOD_API int synod_binding_resolver_open(uint64_t id, uint64_t client, const char *trace,
                                          const char *service,
                                          const struct synod_resolver_options *given);
SYNOD_API int64_t synod_binding_resolver_status(uint64_t id, void *buffer, size_t capacity);
SYNOD_API int64_t synod_binding_resolver_problem(uint64_t id, void *buffer, size_t capacity);
SYNOD_API int64_t synod_binding_resolver_list(uint64_t id, const struct synod_filter *filter,
                                              void *buffer, size_t capacity);

/* Return an enum synod_breaker_state, or a negated error. */
SYNOD_API int synod_binding_resolver_breaker(uint64_t id, const char *instance);

/* Create a stream of changes.  It begins with an event if the resolver is loaded. */
SYNOD_API int synod_binding_resolver_changes(uint64_t id, uint64_t resolver, const char *trace);

/* Create a wait for COUNT usable instances.  Its only event is the final one. */
SYNOD_API int synod_binding_resolver_wait(uint64_t id, uint64_t resolver, const char *trace,
                                          size_t count);

/* Create a pick.  A KEY is used whatever the rule.  A pick that ends without an outcome is
 * abandoned. */
SYNOD_API int synod_binding_resolver_pick(uint64_t id, uint64_t resolver, const void *key,
                                          size_t key_size, const char *avoid);
SYNOD_API int64_t synod_binding_pick_instance(uint64_t id, void *buffer, size_t capacity);

/* End the pick with an enum synod_outcome.  Accepts any id; only the first call counts. */
SYNOD_API void synod_binding_pick_done(uint64_t id, unsigned outcome);

#endif
