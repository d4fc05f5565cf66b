/* Finding the leader of an election: once as a call, or continuously as an object. */
#include "client/binding/call.h"
#include "client/binding/encode.h"
#include "client/binding/locks.h"

struct binding_observer {
	struct binding_object object;
	struct synod_observer *observer;
};

int
synod_binding_leader(uint64_t id, uint64_t client, const char *trace, const char *path,
                     unsigned timeout_ms)
{
	struct synod_call how = {.timeout_ms = timeout_ms};
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &how, &call);

	if (error != SYNOD_OK)
		return error;
	return binding_call_end(call, synod_election_leader(call->object.synod, path, &how, NULL));
}

/* A full queue skips leaders, but still ends with the current one. */
static void
on_leader(void *context, const struct synod_leader *leader)
{
	struct buffer payload = BUFFER_EMPTY;
	int error;

	binding_put_u64(&payload, leader->token);
	binding_put_u64(&payload, leader->session);
	binding_put_u64(&payload, leader->revision);
	binding_put_u32(&payload, (uint32_t)leader->error);
	binding_put_bytes(&payload, leader->value, leader->size);
	binding_put_text(&payload, leader->message);
	error = binding_post_state(context, BINDING_LEADER, &payload);
	if (error == SYNOD_NO_MEMORY)
		binding_finish(context, error, NULL, NULL);
}

static void
close_observer(struct binding_object *object)
{
	synod_observer_close(((struct binding_observer *)object)->observer);
}

static const struct binding_class observer_class = {
	.size = sizeof(struct binding_observer),
	.close = close_observer,
};

int
synod_binding_observe(uint64_t id, uint64_t client, const char *trace, const char *path)
{
	struct binding_observer *self;
	int error = binding_new(&observer_class, id, client, &self);

	(void)trace;
	if (error != SYNOD_OK)
		return error;
	error = synod_election_observe(self->object.synod, path, on_leader, self, &self->observer);
	binding_unpin(&self->object);
	return error;
}
