/* The calls on nodes.  Each encodes and checks its request in the calling thread. */
#include "client/api/submit.h"
#include "client/internal/local.h"
#include "client/internal/recipe_support.h"
#include "client/session/pages.h"
#include "client/session/request.h"
#include "shared/base/error.h"

static const struct synod_call blocking;

/* ---- writes ---- */

static int
write_node(struct synod *synod, uint8_t op, const char *path, struct slice data,
           const struct synod_write_options *options, struct synod_result **result)
{
	const struct synod_call *how = options != NULL ? &options->call : &blocking;
	const char *why = NULL;
	struct call *call;
	int error;

	error = submit_begin(synod, how, op, result, &call);
	if (error != SYNOD_OK)
		return error;
	error = request_write(&call->body, op, path, data, options, &why);
	return submit(synod, call, how, error, why, result);
}

int
synod_create(struct synod *synod, const char *path, const void *data, size_t size,
             const struct synod_write_options *options, struct synod_result **result)
{
	bool has_key = options != NULL && options->idempotency_key != NULL;

	return write_node(synod, has_key ? OP_CREATE_ONCE : OP_CREATE, path,
	                  request_data(data, size), options, result);
}

int
synod_set(struct synod *synod, const char *path, const void *data, size_t size,
          const struct synod_write_options *options, struct synod_result **result)
{
	return write_node(synod, OP_SET, path, request_data(data, size), options, result);
}

int
synod_put(struct synod *synod, const char *path, const void *data, size_t size,
          const struct synod_write_options *options, struct synod_result **result)
{
	return write_node(synod, OP_PUT, path, request_data(data, size), options, result);
}

int
synod_delete(struct synod *synod, const char *path, const struct synod_write_options *options,
             struct synod_result **result)
{
	return write_node(synod, OP_DELETE, path, request_data(NULL, 0), options, result);
}

int
synod_set_acl(struct synod *synod, const char *path, const struct synod_acl *acl,
              const struct synod_write_options *options, struct synod_result **result)
{
	struct synod_write_options with_acl = {0};

	if (options != NULL)
		with_acl = *options;
	with_acl.acl = acl;
	return write_node(synod, OP_SET_ACL, path, request_data(NULL, 0), &with_acl, result);
}

int
synod_revision_raise(struct synod *synod, uint64_t at_least, const struct synod_call *call,
                     struct synod_result **result)
{
	const struct synod_call *how = call != NULL ? call : &blocking;
	const char *why = NULL;
	struct call *raise;
	int error = submit_begin(synod, how, OP_REVISION_RAISE, result, &raise);

	if (error != SYNOD_OK)
		return error;
	error = request_revision_raise(&raise->body, at_least, &why);
	return submit(synod, raise, how, error, why, result);
}

int
synod_txn(struct synod *synod, const struct synod_transaction *transaction,
          const struct synod_write_options *options, struct synod_result **result)
{
	const struct synod_call *how = options != NULL ? &options->call : &blocking;
	const char *why = NULL;
	struct call *call;
	int error;

	error = submit_begin(synod, how, OP_TXN, result, &call);
	if (error != SYNOD_OK)
		return error;
	error = request_txn(&call->body, transaction, options != NULL ? &options->guard : NULL,
	                    &why);
	return submit(synod, call, how, error, why, result);
}

int
handle_txn(struct synod *synod, const void *body, size_t size, const struct synod_call *how,
           struct synod_result **result)
{
	struct transaction transaction;
	const char *why = NULL;
	struct call *call;
	int error = submit_begin(synod, how, OP_TXN, result, &call);

	if (error != SYNOD_OK)
		return error;
	buffer_append(&call->body, body, size);
	error = call->body.failed
	                ? SYNOD_NO_MEMORY
	                : transaction_decode(buffer_slice(&call->body), &transaction, &why);
	return submit(synod, call, how, error, why, result);
}

int
register_call(struct synod *synod, const struct register_request *request,
              const struct synod_write_options *options, struct synod_result **result)
{
	static const struct synod_write_options defaults;
	const char *why = NULL;
	struct call *call;
	int error;

	if (options == NULL)
		options = &defaults;
	error = submit_begin(synod, &options->call, OP_REGISTER, result, &call);
	if (error != SYNOD_OK)
		return error;
	error = request_register(&call->body, request, options, &why);
	return submit(synod, call, &options->call, error, why, result);
}

int
handle_add(struct synod *synod, const char *path, int64_t delta, const struct synod_call *how,
           struct synod_result **result)
{
	const struct operation add = {
		.op = OP_ADD, .path = slice_of(path), .delta = (uint64_t)delta};
	const char *why = NULL;
	struct call *call;
	int error = submit_begin(synod, how, add.op, result, &call);

	if (error != SYNOD_OK)
		return error;
	error = request_read(&call->body, &add, &why);
	return submit(synod, call, how, error, why, result);
}

int
handle_take(struct synod *synod, const char *path, const struct take_options *options,
            struct synod_result **result)
{
	const struct operation take = {.op = options->claims ? OP_CLAIM : OP_TAKE,
	                               .path = slice_of(path)};
	const char *why = NULL;
	struct call *call;
	int error = submit_begin(synod, &options->call, take.op, result, &call);

	if (error != SYNOD_OK)
		return error;
	call->take = (struct call_take){.op = take.op,
	                                .patience_ms = options->patience_ms,
	                                .outlasts_cancel = options->outlasts_cancel,
	                                .on_late = options->on_late,
	                                .late_context = synod};
	error = request_read(&call->body, &take, &why);
	return submit(synod, call, &options->call, error, why, result);
}

/* ---- reads ---- */

static const struct synod_read_options read_defaults;

static int
set_consistency(struct call *call, const struct synod_read_options *options, const char **why)
{
	if ((unsigned)options->consistency > SYNOD_ORDERED) {
		*why = "unknown consistency";
		return SYNOD_BAD_ARGUMENT;
	}
	if (options->watch != NULL && (op_row(call->op)->flags & OP_WITH_WATCH) == 0) {
		*why = "only get, stat and list can leave a watch";
		return SYNOD_BAD_ARGUMENT;
	}
	call->consistency = (uint8_t)options->consistency;
	call->at_least = options->at_least;
	return SYNOD_OK;
}

static int
encode_read(struct call *call, const char *path, const struct synod_read_options *options,
            const char **why)
{
	struct operation operation = {.op = call->op};

	if (path == NULL) {
		*why = "the path is NULL";
		return SYNOD_BAD_ARGUMENT;
	}
	if (set_consistency(call, options, why) != SYNOD_OK)
		return SYNOD_BAD_ARGUMENT;
	if (options->watch != NULL) {
		operation.flags = OP_WITH_WATCH;
		call->one_shot = one_shot_new(call->op, path, options);
		if (call->one_shot == NULL)
			return SYNOD_NO_MEMORY;
	}
	if (call->op == OP_LIST || call->op == OP_LOG || call->op == OP_OWNED) {
		call->pages = pages_new(call->op, path, options);
		if (call->pages == NULL)
			return SYNOD_NO_MEMORY;
		return pages_request(call->pages, &call->body, why);
	}
	operation.path = slice_of(path);
	operation.with_owner = options->with_owner != 0;
	return request_read(&call->body, &operation, why);
}

static int
read_node(struct synod *synod, uint8_t op, const char *path,
          const struct synod_read_options *options, struct synod_result **result)
{
	const char *why = NULL;
	struct call *call;
	int error;

	if (options == NULL)
		options = &read_defaults;
	error = submit_begin(synod, &options->call, op, result, &call);
	if (error != SYNOD_OK)
		return error;
	error = encode_read(call, path, options, &why);
	return submit(synod, call, &options->call, error, why, result);
}

int
synod_read_txn(struct synod *synod, const struct synod_transaction *transaction,
               const struct synod_read_options *options, struct synod_result **result)
{
	const char *why = NULL;
	struct call *call;
	int error;

	if (options == NULL)
		options = &read_defaults;
	error = submit_begin(synod, &options->call, OP_READ_TXN, result, &call);
	if (error != SYNOD_OK)
		return error;
	error = set_consistency(call, options, &why);
	if (error == SYNOD_OK)
		error = request_read_txn(&call->body, transaction, &why);
	return submit(synod, call, &options->call, error, why, result);
}

int
handle_call(struct synod *synod, uint8_t op, const char *path, const void *request, size_t size,
            const struct synod_read_options *options, struct synod_result **result)
{
	const struct operation operation = {
		.op = op, .path = slice_of(path), .key = {request, size}};
	const char *why = NULL;
	struct call *call;
	int error;

	if (options == NULL)
		options = &read_defaults;
	error = submit_begin(synod, &options->call, op, result, &call);
	if (error != SYNOD_OK)
		return error;
	if (op_class(op) == OP_CLASS_READ)
		error = set_consistency(call, options, &why);
	if (error == SYNOD_OK)
		error = request_read(&call->body, &operation, &why);
	return submit(synod, call, &options->call, error, why, result);
}

int
synod_get(struct synod *synod, const char *path, const struct synod_read_options *options,
          struct synod_result **result)
{
	return read_node(synod, OP_GET, path, options, result);
}

int
synod_stat(struct synod *synod, const char *path, const struct synod_read_options *options,
           struct synod_result **result)
{
	return read_node(synod, OP_STAT, path, options, result);
}

int
synod_list(struct synod *synod, const char *path, const struct synod_read_options *options,
           struct synod_result **result)
{
	return read_node(synod, OP_LIST, path, options, result);
}

int
synod_log(struct synod *synod, const char *path, const struct synod_read_options *options,
          struct synod_result **result)
{
	return read_node(synod, OP_LOG, path, options, result);
}

int
synod_quotas(struct synod *synod, const char *path, const struct synod_read_options *options,
             struct synod_result **result)
{
	return read_node(synod, OP_QUOTA, path, options, result);
}

int
synod_count(struct synod *synod, const char *path, const struct synod_read_options *options,
            struct synod_result **result)
{
	return read_node(synod, OP_COUNT, path, options, result);
}

int
synod_get_acl(struct synod *synod, const char *path, const struct synod_read_options *options,
              struct synod_result **result)
{
	return read_node(synod, OP_GET_ACL, path, options, result);
}

int
synod_owned(struct synod *synod, uint64_t owner, const struct synod_read_options *options,
            struct synod_result **result)
{
	struct synod_read_options owned = {0};

	if (options != NULL)
		owned = *options;
	owned.from = owner;
	return read_node(synod, OP_OWNED, "/", &owned, result);
}
