/* Recognizes the writes that are unsafe below feature level 3. */
#include "tests/property/screen.h"

#include "shared/base/error.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/kv_message.h"
#include "shared/protocol/protocol.h"

/* Of the paths of the parents that one branch may create. */
#define PARENT_BYTES_MAX (16U << 20)

/* Return the total size of the ancestors of PATH that are not ancestors of PREVIOUS too. */
static uint64_t
new_ancestor_bytes(struct slice path, struct slice previous)
{
	uint64_t bytes = 0;
	size_t at = 0;

	while (at < path.size && at < previous.size && path.bytes[at] == previous.bytes[at])
		at++;
	for (; at < path.size; at++)
		bytes += path.bytes[at] == '/' ? at : 0;
	return bytes;
}

static int
screen_branch(struct cursor operations, uint32_t count)
{
	struct slice previous = {NULL, 0};
	uint64_t bytes = 0;

	for (uint32_t i = 0; i < count; i++) {
		struct operation operation;

		operation_next(&operations, &operation);
		if (operation.op == OP_LIST && operation.as_of != 0)
			return SYNOD_BAD_ARGUMENT;
		if (operation.op == OP_DELETE)
			previous.size = 0;
		if ((operation.flags & OP_PARENTS) != 0 || operation.op == OP_ACQUIRE) {
			bytes += new_ancestor_bytes(operation.path, previous);
			previous = operation.path;
		}
	}
	return bytes > PARENT_BYTES_MAX ? SYNOD_TOO_LARGE : SYNOD_OK;
}

static int
screen_transaction(struct slice body)
{
	struct transaction transaction;
	int error;

	if (transaction_decode(body, &transaction, NULL) != SYNOD_OK)
		return SYNOD_OK;
	error = screen_branch(transaction.then_operations, transaction.then_count);
	return error != SYNOD_OK
	               ? error
	               : screen_branch(transaction.else_operations, transaction.else_count);
}

static int
screen_keys(struct slice body)
{
	struct operation write;
	struct kv_request request;

	if (operation_decode(OP_KV_WRITE, body, &write, NULL) != SYNOD_OK ||
	    !kv_request_decode(write.key, &request))
		return SYNOD_OK;
	for (uint32_t i = 0; i < request.count; i++) {
		struct kv_operation operation;

		kv_operation_next(&request.operations, &operation);
		if (operation.verb == KV_DELETE_TREE && operation.key.size > SHORT_PATH_SIZE_MAX)
			return SYNOD_BAD_PATH;
	}
	return SYNOD_OK;
}

int
screen_write(uint8_t op, struct slice body)
{
	if (op == OP_TXN)
		return screen_transaction(body);
	return op == OP_KV_WRITE ? screen_keys(body) : SYNOD_OK;
}
