/* An asynchronous call of the library as an object.  Releasing it cancels the call. */
#include "client/binding/call.h"

#include "client/binding/encode.h"
#include "client/internal/recipe_support.h"

/* A closing handle ends its calls itself, with SYNOD_CLOSED. */
static void
interrupt(struct binding_object *object)
{
	if (!binding_ends_with_client(object))
		synod_cancel(((struct binding_call *)object)->cancel);
}

static void
fini(struct binding_object *object)
{
	synod_cancel_free(((struct binding_call *)object)->cancel);
}

static const struct binding_class call_class = {
	.size = sizeof(struct binding_call),
	.has_outcome = true,
	.interrupt = interrupt,
	.fini = fini,
};

static void
on_done(void *context, const struct synod_result *result)
{
	struct binding_call *call = context;
	struct buffer payload = BUFFER_EMPTY;

	call->encode(&payload, result);
	binding_finish(&call->object, result->error, result->message, &payload);
	binding_unref(&call->object);
}

int
binding_call_begin(uint64_t id, uint64_t client, const char *trace, struct synod_call *how,
                   struct binding_call **result)
{
	struct binding_call *call;
	int error = binding_new(&call_class, id, client, &call);

	if (error != SYNOD_OK)
		return error;
	error = synod_cancel_new(&call->cancel);
	if (error != SYNOD_OK) {
		binding_unpin(&call->object);
		return error;
	}
	call->encode = binding_put_result;
	how->done = on_done;
	how->context = call;
	binding_ref(&call->object); /* for on_done() */
	synod_cancel_use(call->cancel);
	synod_trace_use(trace);
	handle_begin_batch(call->object.synod);
	*result = call;
	return SYNOD_OK;
}

int
binding_call_end(struct binding_call *call, int error)
{
	synod_cancel_use(NULL);
	synod_trace_use(NULL);
	handle_end_batch();
	if (error != SYNOD_OK) {
		binding_finish(&call->object, error,
		               call->refusal != NULL ? call->refusal->message : NULL, NULL);
		binding_unref(&call->object);
	}
	synod_result_free(call->refusal);
	binding_unpin(&call->object);
	return SYNOD_OK;
}
