/*
 * The queue, the barrier and the counter.  TIMEOUT_MS is as in client/recipes/recipes.h, and each
 * outcome is a result.
 *
 * The success of a take, a claim or a barrier entry is provisional until synod_binding_accept(). If
 * the object is cancelled or ends before that, the item returns to its place in the queue, or the
 * participant leaves.  The client logs a warning if that fails, and waits for an item before
 * closing.
 */
#ifndef CLIENT_BINDING_RECIPES_H
#define CLIENT_BINDING_RECIPES_H

#include "client/synod.h"

SYNOD_API int synod_binding_queue_put(uint64_t id, uint64_t client, const char *trace,
                                      const char *path, const void *data, size_t size,
                                      unsigned timeout_ms);
SYNOD_API int synod_binding_queue_take(uint64_t id, uint64_t client, const char *trace,
                                       const char *path, unsigned timeout_ms);
/* Its payload is the result, and then the number of deliveries as a u64. */
SYNOD_API int synod_binding_queue_claim(uint64_t id, uint64_t client, const char *trace,
                                        const char *path, unsigned timeout_ms);
/* OUTCOME is an enum claim_outcome. */
SYNOD_API int synod_binding_queue_end_claim(uint64_t id, uint64_t client, const char *trace,
                                            const char *path, uint64_t token, unsigned outcome,
                                            unsigned timeout_ms);
SYNOD_API int synod_binding_barrier_enter(uint64_t id, uint64_t client, const char *trace,
                                          const char *path, unsigned count, bool try_only,
                                          unsigned timeout_ms);
SYNOD_API int synod_binding_barrier_leave(uint64_t id, uint64_t client, const char *trace,
                                          const char *path, bool try_only, unsigned timeout_ms);
SYNOD_API int synod_binding_counter_add(uint64_t id, uint64_t client, const char *trace,
                                        const char *path, int64_t delta, unsigned timeout_ms);

/* Make a success final, set *IS_ACCEPTED, and release ID.  Returns SYNOD_OK, or SYNOD_CLOSED if it
 * is being undone. */
SYNOD_API int synod_binding_accept(uint64_t id, bool *is_accepted);

/* Undo an accepted take of the item at PATH, or with IS_BARRIER the entry into that barrier, in the
 * background.  ID is not in use afterwards. */
SYNOD_API int synod_binding_undo(uint64_t id, uint64_t client, bool is_barrier, const char *path,
                                 const void *data, size_t size);

#endif
