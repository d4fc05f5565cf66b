/*
 * Watches.  Events stay in the library's queue until the consumer asks for one, so a slow consumer
 * pauses the watch, which later resumes from the ensemble's history.
 */
#include "client/binding/watch.h"

#include "client/binding/binding.h"
#include "client/binding/encode.h"
#include "client/internal/watch_listener.h"

struct bound_watch {
	struct binding_object object;
	struct synod_watch *watch;
};

static void
encode_event(struct buffer *out, const struct synod_event *event, uint64_t delivered)
{
	binding_put_u64(out, event->revision);
	binding_put_u64(out, delivered);
	binding_put_bool(out, event->more);
	binding_put_bool(out, event->compacted);
	binding_put_u32(out, (uint32_t)event->change_count);
	for (size_t i = 0; i < event->change_count; i++)
		binding_put_change(out, &event->changes[i]);
	binding_put_u32(out, (uint32_t)event->node_count);
	for (size_t i = 0; i < event->node_count; i++)
		binding_put_node(out, &event->nodes[i]);
}

static void
refill(struct binding_object *object)
{
	struct synod_watch *watch = ((struct bound_watch *)object)->watch;
	struct buffer payload = BUFFER_EMPTY;
	const struct synod_event *event;
	int error = synod_watch_next(watch, 0, &event);

	if (error == SYNOD_TIMEOUT)
		return;
	if (error == SYNOD_OK && event->kind == SYNOD_EVENT_END) {
		binding_finish(object, event->error, event->message, NULL);
		return;
	}
	if (error == SYNOD_OK) {
		encode_event(&payload, event, synod_watch_revision(watch));
		error = binding_post(object, event->kind, &payload);
	}
	if (error == SYNOD_OK)
		binding_request_refill(object);
	else /* the watch must not go on after a gap */
		binding_finish(object, error, NULL, NULL);
}

static void
close_watch(struct binding_object *object)
{
	synod_watch_close(((struct bound_watch *)object)->watch);
}

static const struct binding_class watch_class = {
	.size = sizeof(struct bound_watch),
	.close = close_watch,
	.refill = refill,
};

static void
on_queued(void *context)
{
	binding_request_refill(context);
}

int
synod_binding_watch(uint64_t id, uint64_t client, const char *trace, const char *path,
                    const struct synod_watch_options *given)
{
	struct synod_watch_options options = *given;
	struct bound_watch *bound;
	int error = binding_new(&watch_class, id, client, &bound);

	(void)trace;
	if (error != SYNOD_OK)
		return error;
	options.on_event = NULL;
	error = synod_watch_open(bound->object.synod, path, &options, &bound->watch);
	if (error == SYNOD_OK) {
		watch_set_listener(bound->watch, on_queued, &bound->object);
		binding_request_refill(&bound->object);
	}
	binding_unpin(&bound->object);
	return error;
}

int64_t
synod_binding_watch_revision(uint64_t id, void *buffer, size_t capacity)
{
	struct buffer payload = BUFFER_EMPTY;
	struct bound_watch *bound;
	int error = binding_pin(&watch_class, id, &bound);

	if (error != SYNOD_OK)
		return -error;
	binding_put_u64(&payload, synod_watch_revision(bound->watch));
	binding_unpin(&bound->object);
	return binding_copy_out(&payload, buffer, capacity);
}
