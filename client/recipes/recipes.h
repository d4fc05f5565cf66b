/*
 * The queue, the barrier and the counter without blocking.  The functions of synod.h wait for
 * these.  This header is not installed, and libsynod does not export the functions.
 *
 * They behave like asynchronous calls: SYNOD_OK means that call->done will be called exactly once,
 * they carry the thread's cancellation token and traceparent, and they may be used in callbacks.
 * A handle can have 65,536 of them in progress; further ones fail with SYNOD_BUSY.
 *
 * call->timeout_ms limits the whole operation.  With 0, each request has the handle's timeout; with
 * RECIPE_FOREVER, requests also wait for an unavailable ensemble.
 */
#ifndef CLIENT_RECIPES_RECIPES_H
#define CLIENT_RECIPES_RECIPES_H

#include <limits.h>

#include "client/synod.h"

#define RECIPE_FOREVER UINT_MAX

/* Append an item.  result->node.path is its path.  This one blocks without call->done. */
int queue_put_start(struct synod *synod, const char *path, const void *data, size_t size,
                    const struct synod_call *call);

/*
 * Take the first item into result->node.  With a timeout of 0, an empty queue gives
 * SYNOD_NOT_FOUND.  The takes of one handle are served in order, unless other clients compete.
 *
 * With FINISHES_DELETE, a cancelled take that was sent waits for the handle's timeout, instead of a
 * second.  The caller must then expect an item after cancelling.
 */
int queue_take_start(struct synod *synod, const char *path, bool finishes_delete,
                     const struct synod_call *call);

/* Like a take, but claim the item.  result->token and ->deliveries are the claim's. */
int queue_claim_start(struct synod *synod, const char *path, const struct synod_call *call);

enum claim_outcome {
	CLAIM_RELEASED,
	CLAIM_ACKED,
	CLAIM_UNSEEN, /* released without a pause, because the program has not handled the item */
};

/* Acknowledge or release the claimed item at PATH.  It cannot be cancelled.  CALL may be NULL. */
int queue_end_claim_start(struct synod *synod, const char *path, uint64_t token,
                          enum claim_outcome outcome, const struct synod_call *call);

/* With TRY_ONLY, these end with SYNOD_TIMEOUT instead of waiting for other participants.  With
 * FINISHES_DELETE, cancellation takes effect only after the participant has left. */
int barrier_enter_start(struct synod *synod, const char *path, unsigned count, bool try_only,
                        const struct synod_call *call);
int barrier_leave_start(struct synod *synod, const char *path, bool try_only, bool finishes_delete,
                        const struct synod_call *call);

/* Add DELTA.  result->node.data is the sum, in decimal. */
int counter_add_start(struct synod *synod, const char *path, int64_t delta,
                      const struct synod_call *call);

/* Wait for counter_add_start().  Unlike synod_counter_add(), this gives an error's message.  Free
 * *RESULT, which may be NULL after an error, with synod_result_free(). */
int counter_add(struct synod *synod, const char *path, int64_t delta, struct synod_result **result);

#endif
