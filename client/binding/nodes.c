/* Reads and writes of nodes as calls. */
#include "client/binding/nodes.h"

#include "client/binding/call.h"

int
synod_binding_get(uint64_t id, uint64_t client, const char *trace, const char *path,
                  const struct synod_read_options *given)
{
	struct synod_read_options options = *given;
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &options.call, &call);

	if (error != SYNOD_OK)
		return error;
	error = synod_get(call->object.synod, path, &options, &call->refusal);
	return binding_call_end(call, error);
}

int
synod_binding_put(uint64_t id, uint64_t client, const char *trace, const char *path,
                  const void *data, size_t size, const struct synod_write_options *given)
{
	struct synod_write_options options = *given;
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &options.call, &call);

	if (error != SYNOD_OK)
		return error;
	error = synod_put(call->object.synod, path, data, size, &options, &call->refusal);
	return binding_call_end(call, error);
}
