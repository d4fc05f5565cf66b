/* Reads, writes and transactions as calls. */
#include "client/binding/nodes.h"

#include "client/binding/call.h"
#include "client/binding/encode.h"
#include "client/session/request.h"

static int
start_read(struct synod *synod, unsigned verb, const char *path,
           const struct synod_read_options *options, struct synod_result **refusal)
{
	switch (verb) {
	case SYNOD_OP_GET: return synod_get(synod, path, options, refusal);
	case SYNOD_OP_STAT: return synod_stat(synod, path, options, refusal);
	case SYNOD_OP_LIST: return synod_list(synod, path, options, refusal);
	case SYNOD_OP_GET_ACL: return synod_get_acl(synod, path, options, refusal);
	case BINDING_READ_LOG: return synod_log(synod, path, options, refusal);
	case BINDING_READ_QUOTAS: return synod_quotas(synod, path, options, refusal);
	case BINDING_READ_COUNT: return synod_count(synod, path, options, refusal);
	default: return SYNOD_BAD_ARGUMENT;
	}
}

int
synod_binding_read(uint64_t id, uint64_t client, const char *trace, unsigned verb, const char *path,
                   const struct synod_read_options *given)
{
	struct synod_read_options options = *given;
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &options.call, &call);

	if (error != SYNOD_OK)
		return error;
	error = start_read(call->object.synod, verb, path, &options, &call->refusal);
	return binding_call_end(call, error);
}

static int
start_past(struct synod *synod, unsigned verb, const char *path, uint64_t number,
           const struct synod_past_options *options, struct synod_result **refusal)
{
	switch (verb) {
	case BINDING_PAST_VERSIONS: return synod_versions(synod, path, options, refusal);
	case BINDING_PAST_READ_AT: return synod_read_at(synod, path, number, options, refusal);
	case BINDING_PAST_REVISION_AT:
		return synod_revision_at(synod, path, number, options, refusal);
	default: return SYNOD_BAD_ARGUMENT;
	}
}

int
synod_binding_past(uint64_t id, uint64_t client, const char *trace, unsigned verb, const char *path,
                   uint64_t number, const struct synod_past_options *given)
{
	struct synod_past_options options = *given;
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &options.call, &call);

	if (error != SYNOD_OK)
		return error;
	call->encode = binding_put_past;
	error = start_past(call->object.synod, verb, path, number, &options, &call->refusal);
	return binding_call_end(call, error);
}

static int
start_write(struct synod *synod, unsigned verb, const char *path, const void *data, size_t size,
            struct synod_write_options *options, struct synod_result **refusal)
{
	switch (verb) {
	case SYNOD_OP_CREATE: return synod_create(synod, path, data, size, options, refusal);
	case SYNOD_OP_SET: return synod_set(synod, path, data, size, options, refusal);
	case SYNOD_OP_PUT: return synod_put(synod, path, data, size, options, refusal);
	case SYNOD_OP_DELETE: return synod_delete(synod, path, options, refusal);
	case SYNOD_OP_SET_ACL: return synod_set_acl(synod, path, options->acl, options, refusal);
	default: return SYNOD_BAD_ARGUMENT;
	}
}

int
synod_binding_write(uint64_t id, uint64_t client, const char *trace, unsigned verb,
                    const char *path, const void *data, size_t size,
                    const struct synod_write_options *given)
{
	struct synod_write_options options = *given;
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &options.call, &call);

	if (error != SYNOD_OK)
		return error;
	error = start_write(call->object.synod, verb, path, data, size, &options, &call->refusal);
	return binding_call_end(call, error);
}

/* ---- transactions ---- */

/* Return the error with which the library would refuse OPERATION alone. */
static int
check_alone(const struct synod_operation *operation, bool is_read, const char **why)
{
	const struct synod_transaction alone = {.then_operations = operation, .then_count = 1};
	struct buffer encoded = BUFFER_EMPTY;
	int error = is_read ? request_read_txn(&encoded, &alone, why)
	                    : request_txn(&encoded, &alone, NULL, why);

	buffer_fini(&encoded);
	return error;
}

/* If one operation explains ERROR, make a result that names it the outcome. */
static void
name_refused_operation(struct binding_call *call, const struct synod_transaction *transaction,
                       bool is_read, int error)
{
	size_t then_count = transaction->then_count;

	for (size_t i = 0; i < then_count + transaction->else_count; i++) {
		const struct synod_result result = {
			.then_taken = i < then_count,
			.failed_index = (int)(i < then_count ? i : i - then_count),
		};
		const struct synod_operation *branch = result.then_taken
		                                               ? transaction->then_operations
		                                               : transaction->else_operations;
		struct buffer payload = BUFFER_EMPTY;
		const char *why = NULL;

		if (check_alone(&branch[result.failed_index], is_read, &why) != error)
			continue;
		binding_put_result(&payload, &result);
		binding_finish(&call->object, error, why, &payload);
		return;
	}
}

int
synod_binding_txn(uint64_t id, uint64_t client, const char *trace,
                  const struct synod_transaction *transaction,
                  const struct synod_write_options *given)
{
	struct synod_write_options options = *given;
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &options.call, &call);

	if (error != SYNOD_OK)
		return error;
	error = synod_txn(call->object.synod, transaction, &options, &call->refusal);
	if (error != SYNOD_OK)
		name_refused_operation(call, transaction, false, error);
	return binding_call_end(call, error);
}

int
synod_binding_read_txn(uint64_t id, uint64_t client, const char *trace,
                       const struct synod_transaction *transaction,
                       const struct synod_read_options *given)
{
	struct synod_read_options options = *given;
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &options.call, &call);

	if (error != SYNOD_OK)
		return error;
	error = synod_read_txn(call->object.synod, transaction, &options, &call->refusal);
	if (error != SYNOD_OK)
		name_refused_operation(call, transaction, true, error);
	return binding_call_end(call, error);
}
