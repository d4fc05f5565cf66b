/* The queue, the barrier and the counter as calls, and the undoing of abandoned ones. */
#include "client/binding/recipes.h"

#include <stdio.h>

#include "client/binding/call.h"
#include "client/binding/client.h"
#include "client/binding/encode.h"
#include "client/internal/recipe_support.h"
#include "client/recipes/recipes.h"

#define WARNING_SIZE 1024

enum kind {
	KIND_TAKE,
	KIND_CLAIM,
	KIND_BARRIER
};

enum stage {
	STAGE_RUNNING,
	STAGE_SUCCEEDED, /* the thread that moves it on from here calls drop_hold() */
	STAGE_OVER,      /* accepted or abandoned */
};

/* Until it has failed, is accepted or is undone, a take is pinned, which keeps its client open.  A
 * claim or a participant ends with its session anyway, so it only has a reference. */
struct provisional {
	struct binding_object object;
	struct synod_cancel *_Atomic cancel;
	_Atomic enum stage stage;
	enum kind kind;
	uint64_t token;               /* of a claim */
	struct synod_result *subject; /* its node is the item, or else the queue or barrier */
};

static void
drop_hold(struct provisional *provisional)
{
	if (provisional->kind != KIND_TAKE)
		binding_unref(&provisional->object);
	else
		binding_unpin(&provisional->object);
}

/* ---- undoing ---- */

static void
warn(struct provisional *provisional, const char *what, int error)
{
	struct buffer payload = BUFFER_EMPTY;
	char line[WARNING_SIZE];

	snprintf(line, sizeof line, "%.512s: %s: %s", provisional->subject->node.path, what,
	         synod_error_text(error));
	binding_put_u32(&payload, SYNOD_LOG_WARNING);
	binding_put_text(&payload, line);
	binding_post(provisional->object.parent, BINDING_CLIENT_LOG, &payload);
}

static void
finish_undoing(struct provisional *provisional, int error)
{
	if (provisional->kind == KIND_TAKE && error != SYNOD_OK)
		warn(provisional,
		     "an abandoned take could not put this item back, so it may be lost", error);
	/* SYNOD_TIMEOUT: it has left, and has not waited for the other participants. */
	if (provisional->kind == KIND_BARRIER && error != SYNOD_OK && error != SYNOD_TIMEOUT &&
	    error != SYNOD_NOT_FOUND && error != SYNOD_CLOSED)
		warn(provisional, "an abandoned participant could not leave this barrier", error);
	drop_hold(provisional);
}

static void
on_undone(void *context, const struct synod_result *result)
{
	finish_undoing(context, result->error);
}

/* The item gets its old name, and thus its old place. */
static void
undo(struct provisional *provisional)
{
	const struct synod_write_options options = {.call = {on_undone, provisional, 0}};
	const struct synod_node *node = &provisional->subject->node;
	struct synod *synod = provisional->object.synod;
	int error;

	if (provisional->kind == KIND_BARRIER)
		error = barrier_leave_start(synod, node->path, true, true, &options.call);
	else if (provisional->kind == KIND_CLAIM)
		error = queue_end_claim_start(synod, node->path, provisional->token, CLAIM_UNSEEN,
		                              &options.call);
	else
		error = synod_create(synod, node->path, node->data, node->size, &options, NULL);
	if (error != SYNOD_OK)
		finish_undoing(provisional, error);
}

/* ---- provisional operations ---- */

static void
interrupt(struct binding_object *object)
{
	struct provisional *provisional = (struct provisional *)object;

	if (atomic_exchange(&provisional->stage, STAGE_OVER) == STAGE_SUCCEEDED)
		undo(provisional);
	binding_finish(object, binding_ends_with_client(object) ? SYNOD_CLOSED : SYNOD_CANCELLED,
	               NULL, NULL);
	/* Last, so that the outcome for a closing client is not SYNOD_CANCELLED. */
	synod_cancel(atomic_load(&provisional->cancel));
}

static void
fini(struct binding_object *object)
{
	struct provisional *provisional = (struct provisional *)object;

	synod_cancel_free(atomic_load(&provisional->cancel));
	synod_result_free(provisional->subject);
}

static const struct binding_class provisional_class = {
	.size = sizeof(struct provisional),
	.has_outcome = true,
	.interrupt = interrupt,
	.fini = fini,
};

static bool
set_subject(struct provisional *provisional, const struct synod_node *node)
{
	struct synod_result *copy = result_duplicate(&(struct synod_result){.node = *node});

	if (copy == NULL)
		return false;
	synod_result_free(provisional->subject);
	provisional->subject = copy;
	return true;
}

static bool
keep_item(struct provisional *provisional, const struct synod_result *result)
{
	provisional->token = result->token;
	if (set_subject(provisional, &result->node))
		return true;
	if (provisional->kind == KIND_CLAIM)
		queue_end_claim_start(provisional->object.synod, result->node.path, result->token,
		                      CLAIM_UNSEEN, NULL);
	return false;
}

static void
on_failed(struct provisional *provisional, int error, const char *message)
{
	bool is_abandoned = atomic_load(&provisional->stage) == STAGE_OVER;

	if (is_abandoned && provisional->kind == KIND_TAKE &&
	    (error == SYNOD_UNKNOWN || error == SYNOD_NO_MEMORY))
		warn(provisional, "an abandoned take may have removed an item from this queue",
		     error);
	binding_finish(&provisional->object, error, message, NULL);
	drop_hold(provisional);
}

static void
on_succeeded(struct provisional *provisional, const struct synod_result *result)
{
	struct buffer payload = BUFFER_EMPTY;
	enum stage running = STAGE_RUNNING;

	binding_ref(&provisional->object); /* another thread may call drop_hold() */
	if (atomic_compare_exchange_strong(&provisional->stage, &running, STAGE_SUCCEEDED)) {
		binding_put_result(&payload, result);
		binding_put_u64(&payload, result->deliveries);
		binding_finish(&provisional->object, SYNOD_OK, NULL, &payload);
	} else {
		undo(provisional);
	}
	binding_unref(&provisional->object);
}

static void
on_done(void *context, const struct synod_result *result)
{
	struct provisional *provisional = context;

	if (result->error != SYNOD_OK)
		on_failed(provisional, result->error, result->message);
	else if (provisional->kind != KIND_BARRIER && !keep_item(provisional, result))
		on_failed(provisional, SYNOD_NO_MEMORY, NULL);
	else
		on_succeeded(provisional, result);
}

static int
provisional_new(uint64_t id, uint64_t client, enum kind kind, const struct synod_node *subject,
                struct provisional **result)
{
	int error = subject->path != NULL ? binding_new(&provisional_class, id, client, result)
	                                  : SYNOD_BAD_ARGUMENT;

	if (error != SYNOD_OK)
		return error;
	(*result)->kind = kind;
	if (set_subject(*result, subject))
		return SYNOD_OK;
	binding_unpin(&(*result)->object);
	return SYNOD_NO_MEMORY;
}

/* COUNT and TRY_ONLY are for a barrier. */
static void
start_provisional(struct provisional *provisional, const char *path, unsigned count, bool try_only,
                  unsigned timeout_ms)
{
	const struct synod_call call = {on_done, provisional, timeout_ms};
	struct synod *synod = provisional->object.synod;
	struct synod_cancel *cancel;
	int error = synod_cancel_new(&cancel);

	atomic_store(&provisional->cancel, cancel);
	if (atomic_load(&provisional->stage) == STAGE_OVER) /* before there was a token */
		error = SYNOD_CLOSED;
	synod_cancel_use(cancel);
	if (error == SYNOD_OK && provisional->kind == KIND_BARRIER)
		error = barrier_enter_start(synod, path, count, try_only, &call);
	else if (error == SYNOD_OK && provisional->kind == KIND_CLAIM)
		error = queue_claim_start(synod, path, &call);
	else if (error == SYNOD_OK)
		error = queue_take_start(synod, path, true, &call);
	synod_cancel_use(NULL);
	if (error != SYNOD_OK)
		on_failed(provisional, error, NULL);
}

static int
open_provisional(uint64_t id, uint64_t client, const char *trace, enum kind kind, const char *path,
                 unsigned count, bool try_only, unsigned timeout_ms)
{
	struct provisional *provisional;
	int error =
		provisional_new(id, client, kind, &(struct synod_node){.path = path}, &provisional);

	if (error != SYNOD_OK)
		return error;
	if (kind != KIND_TAKE)
		binding_ref(&provisional->object);
	synod_trace_use(trace);
	start_provisional(provisional, path, count, try_only, timeout_ms);
	synod_trace_use(NULL);
	if (kind != KIND_TAKE)
		binding_unpin(&provisional->object);
	return SYNOD_OK;
}

int
synod_binding_queue_take(uint64_t id, uint64_t client, const char *trace, const char *path,
                         unsigned timeout_ms)
{
	return open_provisional(id, client, trace, KIND_TAKE, path, 0, false, timeout_ms);
}

int
synod_binding_queue_claim(uint64_t id, uint64_t client, const char *trace, const char *path,
                          unsigned timeout_ms)
{
	return open_provisional(id, client, trace, KIND_CLAIM, path, 0, false, timeout_ms);
}

int
synod_binding_barrier_enter(uint64_t id, uint64_t client, const char *trace, const char *path,
                            unsigned count, bool try_only, unsigned timeout_ms)
{
	return open_provisional(id, client, trace, KIND_BARRIER, path, count, try_only, timeout_ms);
}

int
synod_binding_accept(uint64_t id, bool *is_accepted)
{
	enum stage succeeded = STAGE_SUCCEEDED;
	struct provisional *provisional;
	int error = binding_pin(&provisional_class, id, &provisional);

	if (error != SYNOD_OK)
		return error;
	*is_accepted = atomic_compare_exchange_strong(&provisional->stage, &succeeded, STAGE_OVER);
	if (*is_accepted)
		drop_hold(provisional);
	binding_unpin(&provisional->object);
	synod_binding_release(id);
	return *is_accepted ? SYNOD_OK : SYNOD_CLOSED;
}

int
synod_binding_undo(uint64_t id, uint64_t client, bool is_barrier, const char *path,
                   const void *data, size_t size)
{
	const struct synod_node subject = {.path = path, .data = data, .size = size};
	struct provisional *provisional;
	int error = provisional_new(id, client, is_barrier ? KIND_BARRIER : KIND_TAKE, &subject,
	                            &provisional);

	if (error != SYNOD_OK) {
		synod_binding_release(id);
		return error;
	}
	if (is_barrier)
		binding_ref(&provisional->object);
	undo(provisional);
	if (is_barrier)
		binding_unpin(&provisional->object);
	synod_binding_release(id);
	return SYNOD_OK;
}

/* ---- ordinary calls ---- */

int
synod_binding_queue_put(uint64_t id, uint64_t client, const char *trace, const char *path,
                        const void *data, size_t size, unsigned timeout_ms)
{
	struct synod_call how = {.timeout_ms = timeout_ms};
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &how, &call);

	if (error != SYNOD_OK)
		return error;
	return binding_call_end(call, queue_put_start(call->object.synod, path, data, size, &how));
}

int
synod_binding_queue_end_claim(uint64_t id, uint64_t client, const char *trace, const char *path,
                              uint64_t token, unsigned outcome, unsigned timeout_ms)
{
	struct synod_call how = {.timeout_ms = timeout_ms};
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &how, &call);

	if (error != SYNOD_OK)
		return error;
	return binding_call_end(
		call, queue_end_claim_start(call->object.synod, path, token, outcome, &how));
}

int
synod_binding_barrier_leave(uint64_t id, uint64_t client, const char *trace, const char *path,
                            bool try_only, unsigned timeout_ms)
{
	struct synod_call how = {.timeout_ms = timeout_ms};
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &how, &call);

	if (error != SYNOD_OK)
		return error;
	return binding_call_end(
		call, barrier_leave_start(call->object.synod, path, try_only, true, &how));
}

int
synod_binding_counter_add(uint64_t id, uint64_t client, const char *trace, const char *path,
                          int64_t delta, unsigned timeout_ms)
{
	struct synod_call how = {.timeout_ms = timeout_ms};
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &how, &call);

	if (error != SYNOD_OK)
		return error;
	return binding_call_end(call, counter_add_start(call->object.synod, path, delta, &how));
}
