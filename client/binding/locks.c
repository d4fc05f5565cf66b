/* Locks as objects, and the low-level lock operations as calls. */
#include "client/binding/locks.h"

#include "client/binding/call.h"
#include "client/binding/encode.h"
#include "client/internal/recipe_support.h"

struct binding_lock {
	struct binding_object object;
	struct synod_lock *lock;
	_Atomic(struct binding_object *) unlock; /* the operation that awaits the release */
	unsigned unlock_timeout_ms;
	char message[512];
};

/* ---- completions ---- */

static const struct binding_class completion_class = {
	.size = sizeof(struct binding_object),
	.has_outcome = true,
};

int
binding_completion_new(uint64_t id, uint64_t client, struct binding_object **operation)
{
	return binding_new(&completion_class, id, client, operation);
}

static void
complete(void *context, int error, const char *message)
{
	if (context == NULL)
		return;
	binding_finish(context, error, message, NULL);
	binding_unref(context);
}

struct lock_completion
binding_completion(struct binding_object *operation)
{
	return (struct lock_completion){complete, operation};
}

/* ---- locks ---- */

static void
on_acquired(void *context, struct synod_lock *lock, int error)
{
	struct binding_lock *self = context;
	struct buffer payload = BUFFER_EMPTY;

	if (error == SYNOD_OK) {
		binding_put_u64(&payload, synod_lock_guard(lock).token);
		binding_put_text(&payload, synod_lock_contender(lock));
		error = binding_post(&self->object, BINDING_GRANTED, &payload);
	}
	if (error != SYNOD_OK)
		binding_finish(&self->object, error, self->message, NULL);
}

static void
on_lost(void *context, struct synod_lock *lock)
{
	binding_finish(context, lock->machine.loss, NULL, NULL);
}

static void
on_released(void *context, int error, const char *message)
{
	struct binding_lock *self = context;

	complete(self->unlock, error, message);
	binding_unref(&self->object);
}

/* The handle is still open, so the release is accepted, and its completion is the last callback. */
static void
close_lock(struct binding_object *object)
{
	struct binding_lock *self = (struct binding_lock *)object;
	const struct lock_completion completion = {on_released, self};
	int error = SYNOD_NOT_HELD;

	binding_ref(object);
	handle_begin_batch(object->synod);
	if (self->lock != NULL)
		error = lock_release_async(self->lock, self->unlock_timeout_ms, completion);
	handle_end_batch();
	if (error != SYNOD_OK)
		lock_complete(completion, error, NULL);
}

static const struct binding_class lock_class = {
	.size = sizeof(struct binding_lock),
	.close = close_lock,
};

int
synod_binding_lock(uint64_t id, uint64_t client, const char *trace, const char *path,
                   const struct synod_lock_options *given)
{
	struct synod_lock_options options = *given;
	struct binding_lock *self;
	int error = binding_new(&lock_class, id, client, &self);

	if (error != SYNOD_OK)
		return error;
	options.on_acquired = on_acquired;
	options.on_lost = on_lost;
	options.context = self;
	options.message = self->message;
	options.message_size = sizeof self->message;
	synod_trace_use(trace);
	handle_begin_batch(self->object.synod);
	error = synod_lock_acquire(self->object.synod, path, &options, &self->lock);
	synod_trace_use(NULL);
	handle_end_batch();
	if (error != SYNOD_OK)
		binding_finish(&self->object, error, self->message, NULL);
	binding_unpin(&self->object);
	return SYNOD_OK;
}

int64_t
synod_binding_lock_remaining(uint64_t id)
{
	struct binding_lock *self;
	unsigned remaining_ms;
	int error = binding_pin(&lock_class, id, &self);

	if (error != SYNOD_OK)
		return -error;
	remaining_ms = binding_is_finished(&self->object) ? 0 : synod_lock_remaining_ms(self->lock);
	binding_unpin(&self->object);
	return remaining_ms;
}

int
synod_binding_lock_stop(uint64_t id)
{
	struct binding_object *lock;
	int error = binding_pin(&lock_class, id, &lock);

	if (error != SYNOD_OK)
		return error;
	binding_finish(lock, SYNOD_CANCELLED, NULL, NULL);
	binding_unpin(lock);
	return SYNOD_OK;
}

static int
unlock(struct binding_object *operation, uint64_t lock, unsigned timeout_ms)
{
	struct binding_object *none = NULL;
	struct binding_lock *self;
	int error = binding_pin(&lock_class, lock, &self);

	if (error != SYNOD_OK)
		return error;
	if (atomic_compare_exchange_strong(&self->unlock, &none, operation)) {
		binding_ref(operation); /* the pin delays close_lock() */
		self->unlock_timeout_ms = timeout_ms;
		binding_end(&self->object);
	} else {
		error = SYNOD_CLOSED;
	}
	binding_unpin(&self->object);
	return error;
}

int
synod_binding_unlock(uint64_t id, uint64_t client, const char *trace, uint64_t lock,
                     unsigned timeout_ms)
{
	struct binding_object *operation;
	int error = binding_completion_new(id, client, &operation);

	(void)trace;
	if (error != SYNOD_OK)
		return error;
	error = unlock(operation, lock, timeout_ms);
	binding_unpin(operation);
	return error;
}

/* ---- calls ---- */

static int
proclaim(uint64_t lock, const void *value, size_t size, struct synod_write_options *options,
         struct binding_call *call)
{
	struct binding_lock *self;
	int error = binding_pin(&lock_class, lock, &self);

	if (error != SYNOD_OK)
		return error;
	options->guard = synod_lock_guard(self->lock);
	if (synod_lock_token(self->lock) == 0)
		error = SYNOD_NOT_HELD;
	else
		error = synod_set(call->object.synod, synod_lock_contender(self->lock), value, size,
		                  options, &call->refusal);
	binding_unpin(&self->object);
	return error;
}

int
synod_binding_lock_proclaim(uint64_t id, uint64_t client, const char *trace, uint64_t lock,
                            const void *value, size_t size, unsigned timeout_ms)
{
	struct synod_write_options options = {.call.timeout_ms = timeout_ms};
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &options.call, &call);

	if (error != SYNOD_OK)
		return error;
	return binding_call_end(call, proclaim(lock, value, size, &options, call));
}

int
synod_binding_contend(uint64_t id, uint64_t client, const char *trace, const char *path,
                      const struct synod_contend_options *given)
{
	struct synod_contend_options options = *given;
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &options.call, &call);

	if (error != SYNOD_OK)
		return error;
	error = synod_contend(call->object.synod, path, &options, &call->refusal);
	return binding_call_end(call, error);
}

int
synod_binding_withdraw(uint64_t id, uint64_t client, const char *trace, const char *path,
                       uint64_t lease, uint64_t token, unsigned timeout_ms)
{
	struct synod_call how = {.timeout_ms = timeout_ms};
	struct binding_call *call;
	struct synod *synod;
	int error = binding_call_begin(id, client, trace, &how, &call);

	if (error != SYNOD_OK)
		return error;
	synod = call->object.synod;
	if (lease != 0)
		error = synod_lease_withdraw(synod, path, lease, token, &how, &call->refusal);
	else
		error = synod_withdraw(synod, path, token, &how, &call->refusal);
	return binding_call_end(call, error);
}
