/* Encoding of requests in the thread that makes the call. */
#include "client/session/request.h"

#include "client/base/lock_path.h"
#include "client/internal/txn_check.h"
#include "client/session/acl_codec.h"
#include "shared/base/error.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/frame.h"

/* Room for the frame and the head of the request. */
#define BODY_SIZE_MAX (FRAME_CLIENT_MAX - 1024)

struct slice
request_data(const void *data, size_t size)
{
	if (data == NULL && size == 0)
		return (struct slice){NULL, 0};
	return (struct slice){data, size};
}

static int
refuse(const char **why, int error, const char *text)
{
	*why = text;
	return error;
}

static uint8_t
relation_of(enum synod_relation relation)
{
	return relation == SYNOD_EQUAL ? RELATION_EQUAL : (uint8_t)relation;
}

static void
convert_conditions(const struct synod_condition *from, size_t count, struct condition *to)
{
	for (size_t i = 0; i < count; i++)
		to[i] = (struct condition){
			.kind = (uint8_t)from[i].kind,
			.relation = relation_of(from[i].relation),
			.path = from[i].path != NULL ? slice_of(from[i].path)
		                                     : (struct slice){NULL, 0},
			.number = from[i].number,
			.data = request_data(from[i].data, from[i].size),
		};
}

/* What cannot even be looked at. */
static int
check_conditions(const struct synod_condition *conditions, size_t count, const char **why)
{
	if (count > CONDITIONS_MAX)
		return refuse(why, SYNOD_BAD_ARGUMENT, "more than 64 conditions");
	if (count > 0 && conditions == NULL)
		return refuse(why, SYNOD_BAD_ARGUMENT,
		              "the condition count is not 0, but the conditions are NULL");
	for (size_t i = 0; i < count; i++) {
		if ((unsigned)conditions[i].kind > UINT8_MAX ||
		    (unsigned)conditions[i].relation > UINT8_MAX)
			return refuse(why, SYNOD_BAD_ARGUMENT,
			              "unknown condition kind or relation");
		if (conditions[i].data == NULL && conditions[i].size > 0)
			return refuse(why, SYNOD_BAD_ARGUMENT,
			              "data is NULL but its size is not 0");
		if (conditions[i].size > DATA_SIZE_MAX)
			return refuse(why, SYNOD_TOO_LARGE,
			              "the data of a condition is larger than 1 MiB");
	}
	return SYNOD_OK;
}

static int
check_operation(const char *path, struct slice data, const char **why)
{
	if (path == NULL)
		return refuse(why, SYNOD_BAD_ARGUMENT, "the path is NULL");
	if (data.bytes == NULL && data.size > 0)
		return refuse(why, SYNOD_BAD_ARGUMENT, "data is NULL but its size is not 0");
	if (data.size > DATA_SIZE_MAX)
		return refuse(why, SYNOD_TOO_LARGE, "the data is larger than 1 MiB");
	return SYNOD_OK;
}

static uint32_t
write_flags(const struct synod_write_options *options)
{
	uint32_t flags = 0;

	flags |= options->sequential ? OP_SEQUENTIAL : 0;
	flags |= options->make_parents ? OP_PARENTS : 0;
	flags |= options->recursive ? OP_RECURSIVE : 0;
	flags |= options->want_previous ? OP_PREVIOUS : 0;
	flags |= options->want_stat ? OP_WITH_STAT : 0;
	return flags;
}

uint32_t
request_read_flags(uint8_t op, const struct synod_read_options *options)
{
	uint32_t flags = 0;

	flags |= options->with_stat ? OP_WITH_STAT : 0;
	flags |= options->with_data ? OP_WITH_DATA : 0;
	flags |= options->recursive ? OP_RECURSIVE : 0;
	flags |= options->watch != NULL ? OP_WITH_WATCH : 0;
	return flags & op_row(op)->flags;
}

/* ---- what guards point to ---- */

/* The lock of the condition at I, the guard's behind the others; NULL: it has none. */
static const char *
lock_at(const struct synod_condition *conditions, size_t count, const struct synod_guard *guard,
        size_t i, uint64_t *token)
{
	if (i == count) {
		*token = guard != NULL ? guard->token : 0;
		return guard != NULL ? guard->lock : NULL;
	}
	*token = conditions[i].number;
	return conditions[i].kind == SYNOD_IF_TOKEN ? conditions[i].path : NULL;
}

/* From the first to before END. */
static void
release_locks(const struct synod_condition *conditions, size_t count,
              const struct synod_guard *guard, size_t end)
{
	for (size_t i = 0; i < end; i++) {
		uint64_t token;
		const char *lock = lock_at(conditions, count, guard, i, &token);

		if (lock != NULL)
			lock_path_release(lock);
	}
}

/* Until release_locks() the paths of locks stay as they are. */
static int
hold_locks(const struct synod_condition *conditions, size_t count, const struct synod_guard *guard,
           const char **why)
{
	for (size_t i = 0; i <= count; i++) {
		uint64_t token;
		const char *lock = lock_at(conditions, count, guard, i, &token);

		if (lock == NULL || lock_path_hold(lock, token) == SYNOD_OK)
			continue;
		release_locks(conditions, count, guard, i);
		return refuse(why, SYNOD_FENCED, "the guard's lock was released");
	}
	return SYNOD_OK;
}

/* ---- conditions ---- */

/* CONDITIONS, and the guard as one more of them, as the wire has them; SYNOD_OK: until
 * release_locks(). */
static int
prepare_conditions(const struct synod_condition *conditions, size_t count,
                   const struct synod_guard *guard, struct condition *to, uint32_t *to_count,
                   const char **why)
{
	int error = check_conditions(conditions, count, why);

	if (error != SYNOD_OK)
		return error;
	if (guard != NULL && guard->lock != NULL && count == CONDITIONS_MAX)
		return refuse(why, SYNOD_BAD_ARGUMENT,
		              "more than 64 conditions, including the guard");
	error = hold_locks(conditions, count, guard, why);
	if (error != SYNOD_OK)
		return error;
	convert_conditions(conditions, count, to);
	*to_count = (uint32_t)count;
	if (guard == NULL || guard->lock == NULL)
		return SYNOD_OK;
	to[(*to_count)++] = (struct condition){
		.kind = CONDITION_TOKEN,
		.relation = RELATION_EQUAL,
		.path = slice_of(guard->lock),
		.number = guard->token,
	};
	return SYNOD_OK;
}

static int
append_operation(struct buffer *out, struct operation *operation,
                 const struct synod_condition *conditions, size_t count,
                 const struct synod_guard *guard, const char **why)
{
	struct condition converted[CONDITIONS_MAX];
	int error = prepare_conditions(conditions, count, guard, converted,
	                               &operation->condition_count, why);

	if (error != SYNOD_OK)
		return error;
	operation_encode(out, operation, converted);
	release_locks(conditions, count, guard, count + 1);
	return SYNOD_OK;
}

/* The members' own check, on what is about to be sent. */
static int
check_encoded(const struct buffer *out, size_t begin, uint8_t op, const char **why)
{
	struct slice body = {out->bytes + begin, out->size - begin};
	struct transaction transaction;
	struct operation operation;
	int error;

	if (out->failed)
		return refuse(why, SYNOD_NO_MEMORY, NULL);
	if (body.size > BODY_SIZE_MAX)
		return refuse(why, SYNOD_TOO_LARGE, "the request is larger than 2 MiB");
	if (op == OP_TXN)
		error = transaction_decode(body, &transaction, why);
	else if (op == OP_READ_TXN)
		error = read_transaction_decode(body, &transaction, why);
	else if (op_row(op)->word != NULL)
		error = operation_decode(op, body, &operation, why);
	else
		error = request_body_decode(op, body, &operation, why);
	/* We do not encode malformed messages, except that texts are as they were given. */
	if (error == SYNOD_BAD_MESSAGE)
		return refuse(why, SYNOD_BAD_PATH, "a path or name is not valid UTF-8");
	return error;
}

static bool
places_a_node(uint8_t op)
{
	return op_row(op)->arguments[0].kind == ARGUMENT_KIND;
}

/* Whose the node is and how long it lives. */
static int
set_kind(struct operation *operation, const struct synod_write_options *options, const char **why)
{
	if (!places_a_node(operation->op) &&
	    (options->kind != SYNOD_PERSISTENT || options->lease != 0 || options->ttl_ms != 0 ||
	     options->brake_percent != 0 || options->sequence_min != 0))
		return refuse(why, SYNOD_BAD_ARGUMENT,
		              "kind, lease, ttl, brake and counter are valid only in an operation "
		              "that creates a node");
	if ((unsigned)options->kind > UINT8_MAX)
		return refuse(why, SYNOD_BAD_ARGUMENT, "unknown node kind");
	operation->kind = (uint8_t)options->kind;
	operation->lease = options->lease;
	operation->ttl_ms = options->ttl_ms;
	operation->brake_percent = options->brake_percent;
	operation->sequence_min = options->sequence_min;
	return SYNOD_OK;
}

static int
set_idempotency_key(struct operation *operation, const struct synod_write_options *options,
                    const char **why)
{
	if (operation->op != OP_CREATE_ONCE || !options->sequential ||
	    options->brake_percent != 0 || options->sequence_min != 0)
		return refuse(why, SYNOD_BAD_ARGUMENT,
		              "an idempotency key needs a sequential create outside a transaction, "
		              "without brake_percent and sequence_min");
	operation->key = slice_of(options->idempotency_key);
	return SYNOD_OK;
}

/* PACKED receives the bytes that operation->acl refers to. */
static int
set_acl(struct operation *operation, const struct synod_acl *acl, struct buffer *packed,
        const char **why)
{
	int error;

	if (operation->op != OP_CREATE && operation->op != OP_SET_ACL)
		return refuse(why, SYNOD_BAD_ARGUMENT,
		              "only a create without an idempotency key can give a node its ACL");
	error = acl_codec_encode(packed, acl, why);
	operation->acl = buffer_slice(packed);
	operation->flags |= operation->op == OP_CREATE ? OP_WITH_ACL : 0;
	return error;
}

static int
append_write(struct buffer *out, uint8_t op, const char *path, struct slice data, uint64_t token,
             const struct synod_write_options *options, const char **why)
{
	static const struct synod_write_options none;
	struct operation operation = {.op = op, .data = data, .token = token};
	struct buffer acl = BUFFER_EMPTY;
	int error = check_operation(path, data, why);

	if (error != SYNOD_OK)
		return error;
	if (options == NULL)
		options = &none;
	error = set_kind(&operation, options, why);
	if (error == SYNOD_OK && options->idempotency_key != NULL)
		error = set_idempotency_key(&operation, options, why);
	if (error != SYNOD_OK)
		return error;
	operation.path = slice_of(path);
	operation.flags = op != OP_SET_ACL ? write_flags(options) : 0;
	if (options->acl != NULL || op == OP_SET_ACL)
		error = set_acl(&operation, options->acl, &acl, why);
	if (error == SYNOD_OK)
		error = append_operation(out, &operation, options->conditions,
		                         options->condition_count, &options->guard, why);
	buffer_fini(&acl);
	return error;
}

int
request_write(struct buffer *out, uint8_t op, const char *path, struct slice data,
              const struct synod_write_options *options, const char **why)
{
	size_t begin = out->size;
	int error = append_write(out, op, path, data, 0, options, why);

	return error != SYNOD_OK ? error : check_encoded(out, begin, op, why);
}

int
request_read(struct buffer *out, const struct operation *operation, const char **why)
{
	size_t begin = out->size;

	operation_encode(out, operation, NULL);
	return check_encoded(out, begin, operation->op, why);
}

/* ---- transactions ---- */

static int
append_read_inside(struct buffer *out, const struct synod_operation *from, const char **why)
{
	static const struct synod_read_options none;
	const struct synod_read_options *options = from->read != NULL ? from->read : &none;
	struct operation operation = {.op = (uint8_t)from->op};
	const struct synod_write_options *write = from->write;
	int error = check_operation(from->path, (struct slice){NULL, 0}, why);

	if (error != SYNOD_OK)
		return error;
	operation.path = slice_of(from->path);
	operation.flags = request_read_flags(operation.op, options);
	if (options->after != NULL)
		operation.after = slice_of(options->after);
	operation.limit = options->limit;
	operation.from = options->from;
	/* CHECK is nothing but conditions; they come in the write options, as everywhere. */
	return append_operation(out, &operation, write != NULL ? write->conditions : NULL,
	                        write != NULL ? write->condition_count : 0,
	                        write != NULL ? &write->guard : NULL, why);
}

static int
append_branch(struct buffer *out, uint8_t op, const struct synod_operation *operations,
              size_t count, const char **why)
{
	if (op == OP_READ_TXN && count > READ_TXN_OPERATIONS_MAX)
		return refuse(why, SYNOD_BAD_ARGUMENT, "more than 10000 operations in a branch");
	if (op == OP_TXN && count > TXN_OPERATIONS_MAX)
		return refuse(why, SYNOD_BAD_ARGUMENT, "more than 10000 operations in a branch");
	if (count > 0 && operations == NULL)
		return refuse(why, SYNOD_BAD_ARGUMENT,
		              "the operation count is not 0, but the operations are NULL");
	pack_array(out, (uint32_t)count);
	for (size_t i = 0; i < count; i++) {
		const struct synod_operation *operation = &operations[i];
		int error;

		if ((unsigned)operation->op > UINT8_MAX)
			return refuse(why, SYNOD_BAD_ARGUMENT,
			              "unknown operation in a transaction");
		pack_array(out, 2);
		pack_u64(out, (uint8_t)operation->op);
		error = op_class(operation->op) == OP_CLASS_READ
		                ? append_read_inside(out, operation, why)
		                : append_write(out, (uint8_t)operation->op, operation->path,
		                               request_data(operation->data, operation->size),
		                               operation->op == SYNOD_OP_ACK ? operation->token : 0,
		                               operation->write, why);
		if (error != SYNOD_OK)
			return error;
	}
	return SYNOD_OK;
}

static int
append_txn(struct buffer *out, uint8_t op, const struct synod_transaction *transaction,
           const struct synod_guard *guard, const char **why)
{
	struct condition conditions[CONDITIONS_MAX];
	uint32_t count;
	int error = prepare_conditions(transaction->conditions, transaction->condition_count, guard,
	                               conditions, &count, why);

	if (error != SYNOD_OK)
		return error;
	pack_array(out, 3);
	pack_array(out, count);
	for (uint32_t i = 0; i < count; i++)
		condition_encode(out, &conditions[i]);
	release_locks(transaction->conditions, transaction->condition_count, guard,
	              transaction->condition_count + 1);
	error = append_branch(out, op, transaction->then_operations, transaction->then_count, why);
	if (error != SYNOD_OK)
		return error;
	return append_branch(out, op, transaction->else_operations, transaction->else_count, why);
}

static int
encode_txn(struct buffer *out, uint8_t op, const struct synod_transaction *transaction,
           const struct synod_guard *guard, const char **why)
{
	size_t begin = out->size;
	int error;

	if (transaction == NULL)
		return refuse(why, SYNOD_BAD_ARGUMENT, "the transaction is NULL");
	error = append_txn(out, op, transaction, guard, why);
	return error != SYNOD_OK ? error : check_encoded(out, begin, op, why);
}

int
request_txn(struct buffer *out, const struct synod_transaction *transaction,
            const struct synod_guard *guard, const char **why)
{
	return encode_txn(out, OP_TXN, transaction, guard, why);
}

int
txn_check(const struct synod_transaction *transaction, const char **why)
{
	struct buffer encoded = BUFFER_EMPTY;
	int error = request_txn(&encoded, transaction, NULL, why);

	buffer_fini(&encoded);
	return error;
}

int
request_read_txn(struct buffer *out, const struct synod_transaction *transaction, const char **why)
{
	return encode_txn(out, OP_READ_TXN, transaction, NULL, why);
}

/* ---- registration ---- */

static int
append_register(struct buffer *out, const struct register_request *request, struct slice checks,
                const struct synod_write_options *options, const char **why)
{
	struct operation operation = {
		.op = OP_REGISTER,
		.flags = write_flags(options),
		.data = request_data(request->data, request->size),
		.sets_kind = request->sets_kind,
		.checks = checks,
		.replaces_checks = request->replaces_checks,
	};
	int error = check_operation(request->path, operation.data, why);

	if (error == SYNOD_OK)
		error = set_kind(&operation, options, why);
	if (error != SYNOD_OK)
		return error;
	operation.path = slice_of(request->path);
	if (request->origin != NULL)
		operation.address = slice_of(request->origin);
	return append_operation(out, &operation, options->conditions, options->condition_count,
	                        &options->guard, why);
}

int
request_register(struct buffer *out, const struct register_request *request,
                 const struct synod_write_options *options, const char **why)
{
	struct buffer checks = BUFFER_EMPTY;
	size_t begin = out->size;
	int error;

	if (request->check_count > CHECK_CHANGES_MAX)
		return refuse(why, SYNOD_BAD_ARGUMENT, "more than 128 changes of checks");
	check_changes_encode(&checks, request->checks, (uint32_t)request->check_count);
	error = checks.failed ? refuse(why, SYNOD_NO_MEMORY, NULL)
	                      : append_register(out, request, buffer_slice(&checks), options, why);
	buffer_fini(&checks);
	return error != SYNOD_OK ? error : check_encoded(out, begin, OP_REGISTER, why);
}

/* ---- locks, leases, sessions ---- */

int
request_contend(struct buffer *out, const char *path, const struct synod_contend_options *options,
                const char **why)
{
	struct slice value = request_data(options->value, options->size);
	struct operation operation = {
		.op = OP_ACQUIRE,
		.data = value,
		.flags = (options->shared ? OP_SHARED : 0u) | (options->try_only ? OP_TRY : 0u),
		.holders = options->limit,
		.delay_ms = options->delay_ms,
		.lease = options->lease,
	};
	size_t begin = out->size;
	int error = check_operation(path, value, why);

	if (error != SYNOD_OK)
		return error;
	operation.path = slice_of(path);
	operation_encode(out, &operation, NULL);
	return check_encoded(out, begin, OP_ACQUIRE, why);
}

int
request_withdraw(struct buffer *out, const char *path, uint64_t lease, uint64_t token,
                 const char **why)
{
	struct operation operation = {.op = OP_RELEASE, .token = token, .lease = lease};
	size_t begin = out->size;
	int error = check_operation(path, (struct slice){NULL, 0}, why);

	if (error != SYNOD_OK)
		return error;
	operation.path = slice_of(path);
	operation_encode(out, &operation, NULL);
	return check_encoded(out, begin, OP_RELEASE, why);
}

int
request_lease_grant(struct buffer *out, uint64_t ttl_ms, struct slice client, const char **why)
{
	const struct operation grant = {.op = OP_LEASE_GRANT, .ttl_ms = ttl_ms, .client = client};
	size_t begin = out->size;

	request_body_encode(out, &grant);
	return check_encoded(out, begin, OP_LEASE_GRANT, why);
}

int
request_revoke(struct buffer *out, uint64_t id, bool is_session, const char **why)
{
	const struct operation revoke = {.op = OP_REVOKE, .owner = id, .is_session = is_session};
	size_t begin = out->size;

	if (id == 0)
		return refuse(why, SYNOD_BAD_ARGUMENT, "0 is not a valid lease or session id");
	request_body_encode(out, &revoke);
	return check_encoded(out, begin, OP_REVOKE, why);
}

int
request_revision_raise(struct buffer *out, uint64_t at_least, const char **why)
{
	const struct operation raise = {.op = OP_REVISION_RAISE, .at_least = at_least};
	size_t begin = out->size;

	request_body_encode(out, &raise);
	return check_encoded(out, begin, OP_REVISION_RAISE, why);
}

/* ---- members ---- */

static struct slice
text_or_nothing(const char *text)
{
	return text != NULL ? slice_of(text) : (struct slice){NULL, 0};
}

int
request_member_add(struct buffer *out, const char *name, const char *address,
                   const struct synod_member_options *options, const char **why)
{
	const struct operation add = {
		.op = OP_MEMBER_ADD,
		.member = text_or_nothing(name),
		.address = text_or_nothing(address),
		.secret = text_or_nothing(options->token),
		.aim = (uint64_t)options->standing,
		.replaced = text_or_nothing(options->replaces),
	};
	size_t begin = out->size;

	if (name == NULL || address == NULL)
		return refuse(why, SYNOD_BAD_ARGUMENT, "a new member needs a name and an address");
	if (add.secret.size < SESSION_SECRET_MIN || add.secret.size > SESSION_SECRET_MAX)
		return refuse(why, SYNOD_BAD_ARGUMENT, "a token must be 16 to 64 bytes long");
	request_body_encode(out, &add);
	return check_encoded(out, begin, OP_MEMBER_ADD, why);
}

int
request_member_change(struct buffer *out, const char *name,
                      const struct synod_member_options *options, const char **why)
{
	const struct operation change = {
		.op = OP_MEMBER_CHANGE,
		.member = text_or_nothing(name),
		.aim = (uint64_t)options->standing,
		.address = text_or_nothing(options->address),
	};
	size_t begin = out->size;

	if (name == NULL)
		return refuse(why, SYNOD_BAD_ARGUMENT, "the member name is missing");
	request_body_encode(out, &change);
	return check_encoded(out, begin, OP_MEMBER_CHANGE, why);
}

void
request_nothing(struct buffer *out)
{
	/* No node was ever created at that revision, whether one is at this path or not. */
	const struct condition never = {
		.kind = CONDITION_CREATED,
		.relation = RELATION_EQUAL,
		.number = INT64_MAX,
	};
	const struct operation operation = {
		.op = OP_DELETE,
		.path = slice_of("/nothing"),
		.condition_count = 1,
	};

	operation_encode(out, &operation, &never);
}
