/* The renewal of a lease as an object, and the calls on leases. */
#include "client/binding/leases.h"

#include "client/binding/call.h"

struct renewal {
	struct binding_object object;
	uint64_t lease;
	atomic_bool is_kept; /* on_end() may be called, and has a reference */
};

static void
drop_callback_reference(struct renewal *renewal)
{
	if (atomic_exchange(&renewal->is_kept, false))
		binding_unref(&renewal->object);
}

static void
on_end(void *context, uint64_t lease)
{
	struct renewal *renewal = context;

	(void)lease;
	binding_finish(&renewal->object, SYNOD_OK, NULL, NULL);
	drop_callback_reference(renewal);
}

/* A closing handle revokes the leases that it has granted, but only if it still renews them. */
static void
close_renewal(struct binding_object *object)
{
	struct renewal *renewal = (struct renewal *)object;

	if (!atomic_load(&renewal->is_kept))
		return;
	if (binding_ends_with_client(object) ||
	    synod_lease_let_go(object->synod, renewal->lease) == SYNOD_OK)
		drop_callback_reference(renewal);
}

static const struct binding_class renewal_class = {
	.size = sizeof(struct renewal),
	.close = close_renewal,
};

int
synod_binding_lease_keep(uint64_t id, uint64_t client, const char *trace, uint64_t lease,
                         uint64_t ttl_ms)
{
	struct renewal *renewal;
	int error = binding_new(&renewal_class, id, client, &renewal);

	(void)trace;
	if (error != SYNOD_OK)
		return error;
	renewal->lease = lease;
	binding_ref(&renewal->object);
	atomic_store(&renewal->is_kept, true);
	error = synod_lease_keep(renewal->object.synod, lease, ttl_ms, on_end, renewal);
	if (error != SYNOD_OK)
		drop_callback_reference(renewal);
	binding_unpin(&renewal->object);
	return error;
}

int64_t
synod_binding_lease_remaining(uint64_t id)
{
	struct renewal *renewal;
	unsigned remaining_ms;
	int error = binding_pin(&renewal_class, id, &renewal);

	if (error != SYNOD_OK)
		return -error;
	remaining_ms = synod_lease_remaining_ms(renewal->object.synod, renewal->lease);
	binding_unpin(&renewal->object);
	return remaining_ms;
}

static int
call_with_number(uint64_t id, uint64_t client, const char *trace,
                 int (*function)(struct synod *, uint64_t, const struct synod_call *,
                                 struct synod_result **),
                 uint64_t number, unsigned timeout_ms)
{
	struct synod_call how = {.timeout_ms = timeout_ms};
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &how, &call);

	if (error != SYNOD_OK)
		return error;
	return binding_call_end(call, function(call->object.synod, number, &how, &call->refusal));
}

int
synod_binding_lease_grant(uint64_t id, uint64_t client, const char *trace, uint64_t ttl_ms,
                          unsigned timeout_ms)
{
	return call_with_number(id, client, trace, synod_lease_grant, ttl_ms, timeout_ms);
}

int
synod_binding_lease_revoke(uint64_t id, uint64_t client, const char *trace, uint64_t lease,
                           unsigned timeout_ms)
{
	return call_with_number(id, client, trace, synod_lease_revoke, lease, timeout_ms);
}

int
synod_binding_session_end(uint64_t id, uint64_t client, const char *trace, uint64_t session,
                          unsigned timeout_ms)
{
	return call_with_number(id, client, trace, synod_session_end, session, timeout_ms);
}

int
synod_binding_owned(uint64_t id, uint64_t client, const char *trace, uint64_t owner,
                    const struct synod_read_options *given)
{
	struct synod_read_options options = *given;
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &options.call, &call);

	if (error != SYNOD_OK)
		return error;
	error = synod_owned(call->object.synod, owner, &options, &call->refusal);
	return binding_call_end(call, error);
}
