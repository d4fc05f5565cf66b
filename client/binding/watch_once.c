/* One-shot watches: a read, and then one notification.  Ending the object removes the watch. */
#include "client/binding/binding.h"
#include "client/binding/encode.h"
#include "client/binding/watch.h"

#define EVENT_RESULT 1

struct bound_once {
	struct binding_object object;
	struct synod_cancel *_Atomic cancel;
	unsigned op;
};

static void
interrupt(struct binding_object *object)
{
	synod_cancel(((struct bound_once *)object)->cancel);
}

static void
fini(struct binding_object *object)
{
	synod_cancel_free(((struct bound_once *)object)->cancel);
}

static const struct binding_class once_class = {
	.size = sizeof(struct bound_once),
	.interrupt = interrupt,
	.fini = fini,
};

static void
on_notification(void *context, const struct synod_notification *notification)
{
	struct bound_once *once = context;
	struct buffer payload = BUFFER_EMPTY;

	binding_put_u32(&payload, notification->type);
	binding_put_u64(&payload, notification->revision);
	binding_finish(&once->object, notification->error, notification->message, &payload);
	binding_unref(&once->object);
}

/* If the watch is set, the callbacks' reference passes on to on_notification(). */
static void
on_read(void *context, const struct synod_result *result)
{
	struct bound_once *once = context;
	struct buffer payload = BUFFER_EMPTY;
	int error = result->error;

	if (error != SYNOD_OK && (error != SYNOD_NOT_FOUND || once->op != SYNOD_OP_STAT)) {
		binding_finish(&once->object, error, result->message, NULL);
		binding_unref(&once->object);
		return;
	}
	binding_put_result(&payload, result);
	error = binding_post(&once->object, EVENT_RESULT, &payload);
	if (error != SYNOD_OK)
		binding_finish(&once->object, error, NULL, NULL);
}

static void
start_read(struct bound_once *once, const char *path, struct synod_read_options options)
{
	struct synod_result *refusal = NULL;
	struct synod *synod = once->object.synod;
	int error;

	options.call.done = on_read;
	options.watch = on_notification;
	options.call.context = options.watch_context = once;
	binding_ref(&once->object);
	if (once->op == SYNOD_OP_GET)
		error = synod_get(synod, path, &options, &refusal);
	else if (once->op == SYNOD_OP_STAT)
		error = synod_stat(synod, path, &options, &refusal);
	else
		error = synod_list(synod, path, &options, &refusal);
	if (error != SYNOD_OK) {
		binding_finish(&once->object, error, refusal != NULL ? refusal->message : NULL,
		               NULL);
		binding_unref(&once->object);
	}
	synod_result_free(refusal);
}

int
synod_binding_watch_once(uint64_t id, uint64_t client, const char *trace, unsigned op,
                         const char *path, const struct synod_read_options *options)
{
	struct synod_cancel *cancel;
	struct bound_once *once;
	int error = binding_new(&once_class, id, client, &once);

	if (error != SYNOD_OK)
		return error;
	error = synod_cancel_new(&cancel);
	if (error == SYNOD_OK) {
		once->cancel = cancel;
		once->op = op;
		synod_cancel_use(cancel);
		synod_trace_use(trace);
		start_read(once, path, *options);
		synod_trace_use(NULL);
		synod_cancel_use(NULL);
	}
	binding_unpin(&once->object);
	return error;
}
