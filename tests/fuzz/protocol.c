/*
 * Every decoder of the messages between clients and members.
 *
 * The first byte chooses the decoder, the second the operation where one is
 * needed; the rest is the message, or after 'i' what a valid one is made up from.  What is accepted
 * is encoded, decoded and encoded again: the two encodings are equal.
 */
/* test: subject=daemon */
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/path.h"
#include "shared/protocol/path_watch.h"
#include "shared/protocol/protocol.h"
#include "tests/support/invent.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static void
expect_equal(struct buffer *first, struct buffer *second)
{
	CHECK(!first->failed);
	CHECK(!second->failed);
	CHECK(slice_equal(buffer_slice(first), buffer_slice(second)));
	buffer_fini(first);
	buffer_fini(second);
}

static void
try_hello(struct slice body)
{
	struct buffer first = BUFFER_EMPTY;
	struct buffer second = BUFFER_EMPTY;
	struct hello hello;

	if (hello_decode(body, &hello) != SYNOD_OK)
		return;
	hello_encode(&first, &hello);
	CHECK(hello_decode(buffer_slice(&first), &hello) == SYNOD_OK);
	hello_encode(&second, &hello);
	expect_equal(&first, &second);
}

static void
try_response(struct slice body)
{
	struct buffer first = BUFFER_EMPTY;
	struct buffer second = BUFFER_EMPTY;
	struct response response;

	if (response_decode(body, &response) != SYNOD_OK)
		return;
	response_encode_head(&first, response.xid, response.error, response.revision,
	                     response.stale_ms);
	pack_raw(&first, response.result);
	CHECK(response_decode(buffer_slice(&first), &response) == SYNOD_OK);
	response_encode_head(&second, response.xid, response.error, response.revision,
	                     response.stale_ms);
	pack_raw(&second, response.result);
	expect_equal(&first, &second);
}

static void
try_stat(struct slice body)
{
	struct buffer first = BUFFER_EMPTY;
	struct buffer second = BUFFER_EMPTY;
	struct node_stat stat;
	struct cursor cursor;

	cursor_init(&cursor, body);
	stat_decode(&cursor, &stat);
	if (cursor_finish(&cursor) != SYNOD_OK)
		return;
	stat_encode(&first, &stat);
	cursor_init(&cursor, buffer_slice(&first));
	stat_decode(&cursor, &stat);
	CHECK(cursor_finish(&cursor) == SYNOD_OK);
	stat_encode(&second, &stat);
	expect_equal(&first, &second);
}

static void
try_change(struct slice body)
{
	struct buffer first = BUFFER_EMPTY;
	struct buffer second = BUFFER_EMPTY;
	struct change change;
	struct cursor cursor;

	cursor_init(&cursor, body);
	change_decode(&cursor, &change);
	if (cursor_finish(&cursor) != SYNOD_OK)
		return;
	change_encode(&first, &change);
	cursor_init(&cursor, buffer_slice(&first));
	change_decode(&cursor, &change);
	CHECK(cursor_finish(&cursor) == SYNOD_OK);
	change_encode(&second, &change);
	expect_equal(&first, &second);
}

static void
try_status(struct slice body)
{
	struct buffer first = BUFFER_EMPTY;
	struct buffer second = BUFFER_EMPTY;
	struct member_status status;

	if (member_status_decode(body, &status) != SYNOD_OK)
		return;
	member_status_encode(&first, &status);
	CHECK(member_status_decode(buffer_slice(&first), &status) == SYNOD_OK);
	member_status_encode(&second, &status);
	expect_equal(&first, &second);
}

/* ---- operations ---- */

static void
encode_decoded_operation(struct buffer *out, const struct operation *operation)
{
	struct condition conditions[CONDITIONS_MAX];
	struct cursor cursor = operation->conditions;

	CHECK(operation->condition_count <= CONDITIONS_MAX);
	for (uint32_t i = 0; i < operation->condition_count; i++)
		condition_next(&cursor, &conditions[i]);
	operation_encode(out, operation, conditions);
}

static void
try_operation(uint8_t op, struct slice body)
{
	struct buffer first = BUFFER_EMPTY;
	struct buffer second = BUFFER_EMPTY;
	struct operation operation;
	const char *why = NULL;
	int error = operation_decode(op, body, &operation, &why);

	CHECK((error == SYNOD_OK) == (why == NULL));
	if (error != SYNOD_OK)
		return;
	encode_decoded_operation(&first, &operation);
	CHECK(operation_decode(op, buffer_slice(&first), &operation, NULL) == SYNOD_OK);
	encode_decoded_operation(&second, &operation);
	expect_equal(&first, &second);
}

static void
encode_branch(struct buffer *out, struct cursor cursor, uint32_t count)
{
	struct operation operation;

	pack_array(out, count);
	for (uint32_t i = 0; i < count; i++) {
		operation_next(&cursor, &operation);
		pack_array(out, 2);
		pack_u64(out, operation.op);
		encode_decoded_operation(out, &operation);
	}
}

static void
encode_decoded_transaction(struct buffer *out, const struct transaction *transaction)
{
	struct cursor cursor = transaction->conditions;
	struct condition condition;

	pack_array(out, 3);
	pack_array(out, transaction->condition_count);
	for (uint32_t i = 0; i < transaction->condition_count; i++) {
		condition_next(&cursor, &condition);
		CHECK(condition.path.bytes != NULL);
		condition_encode(out, &condition);
	}
	encode_branch(out, transaction->then_operations, transaction->then_count);
	encode_branch(out, transaction->else_operations, transaction->else_count);
}

static int
decode_transaction(uint8_t op, struct slice body, struct transaction *transaction, const char **why)
{
	return op == OP_TXN ? transaction_decode(body, transaction, why)
	                    : read_transaction_decode(body, transaction, why);
}

static void
try_transaction(uint8_t op, struct slice body)
{
	struct buffer first = BUFFER_EMPTY;
	struct buffer second = BUFFER_EMPTY;
	struct transaction transaction;
	const char *why = NULL;
	int error = decode_transaction(op, body, &transaction, &why);

	CHECK((error == SYNOD_OK) == (why == NULL));
	if (error != SYNOD_OK)
		return;
	encode_decoded_transaction(&first, &transaction);
	CHECK(decode_transaction(op, buffer_slice(&first), &transaction, NULL) == SYNOD_OK);
	encode_decoded_transaction(&second, &transaction);
	expect_equal(&first, &second);
}

static void
try_plain(uint8_t op, struct slice body)
{
	struct buffer first = BUFFER_EMPTY;
	struct buffer second = BUFFER_EMPTY;
	struct operation operation;

	if (request_body_decode(op, body, &operation, NULL) != SYNOD_OK)
		return;
	request_body_encode(&first, &operation);
	CHECK(request_body_decode(op, buffer_slice(&first), &operation, NULL) == SYNOD_OK);
	request_body_encode(&second, &operation);
	expect_equal(&first, &second);
}

/* The parsers of check nodes see every body, whatever its operation. */
static void
try_check_nodes(struct slice bytes)
{
	struct check_node_change changes[CHECK_CHANGES_MAX];
	struct buffer first = BUFFER_EMPTY;
	struct buffer second = BUFFER_EMPTY;
	struct check_node node;
	const char *why;
	uint32_t count;

	if (check_node_decode(bytes, &node))
		CHECK(node.content.bytes + node.content.size == bytes.bytes + bytes.size);
	if (check_changes_decode(bytes, changes, &count, &why) != SYNOD_OK)
		return;
	check_changes_encode(&first, changes, count);
	CHECK(check_changes_decode(buffer_slice(&first), changes, &count, &why) == SYNOD_OK);
	check_changes_encode(&second, changes, count);
	expect_equal(&first, &second);
}

static void
try_body(uint8_t op, struct slice body)
{
	const struct op_row *row = op_row(op);

	try_check_nodes(body);
	if (op == OP_TXN || op == OP_READ_TXN)
		try_transaction(op, body);
	else if (row->word != NULL || row->class == OP_CLASS_NONE)
		try_operation(op, body);
	else if ((row->traits & OP_OWN_BODY) == 0)
		try_plain(op, body);
}

static void
try_request(struct slice body)
{
	struct buffer first = BUFFER_EMPTY;
	struct buffer second = BUFFER_EMPTY;
	struct request request;

	if (request_decode(body, &request) != SYNOD_OK)
		return;
	try_body(request.op, request.body);
	request_encode(&first, &request);
	CHECK(request_decode(buffer_slice(&first), &request) == SYNOD_OK);
	request_encode(&second, &request);
	expect_equal(&first, &second);
}

/* What is made up from the rows of ops.def is accepted, and stays the same. */
static void
try_invented(uint8_t op, struct slice bytes)
{
	struct choices choices = {bytes.bytes, bytes.bytes + bytes.size};
	struct buffer body = BUFFER_EMPTY;
	struct transaction transaction;
	struct operation operation;
	int error = SYNOD_OK;

	if (op_class(op) == OP_CLASS_NONE || op == OP_WATCH || op == OP_PATH_WATCH)
		return;
	invent_body(&choices, op, &body);
	if (op == OP_TXN || op == OP_READ_TXN)
		error = decode_transaction(op, buffer_slice(&body), &transaction, NULL);
	else if (op_row(op)->word == NULL)
		error = request_body_decode(op, buffer_slice(&body), &operation, NULL);
	else if ((op_row(op)->traits & OP_ALONE) != 0)
		error = operation_decode(op, buffer_slice(&body), &operation, NULL);
	CHECK(error == SYNOD_OK);
	try_body(op, buffer_slice(&body));
	buffer_fini(&body);
}

/* ---- watches ---- */

static void
try_watch(struct slice body)
{
	struct buffer first = BUFFER_EMPTY;
	struct buffer second = BUFFER_EMPTY;
	struct watch_request watch;
	const char *why = NULL;
	int error = watch_request_decode(body, &watch, &why);

	if (error != SYNOD_OK)
		return;
	CHECK(why == NULL);
	watch_request_encode(&first, &watch);
	CHECK(watch_request_decode(buffer_slice(&first), &watch, NULL) == SYNOD_OK);
	watch_request_encode(&second, &watch);
	expect_equal(&first, &second);
}

static void
try_path_watch(struct slice body)
{
	struct path_watch_request request;

	if (path_watch_decode(body, &request, NULL) != SYNOD_OK)
		return;
	CHECK(request.count <= PATH_WATCH_ENTRIES_MAX);
	for (uint32_t i = 0; i < request.count; i++) {
		struct path_watch_entry entry;

		path_watch_entry_next(&request.entries, &entry);
		CHECK(!request.entries.failed);
		CHECK(path_check(entry.path, NULL) == SYNOD_OK);
	}
}

/* Items are checked as they are read: reading them all ends within the event. */
static void
try_event(struct slice body)
{
	struct event event;
	struct cursor items;

	if (event_decode(body, &event) != SYNOD_OK)
		return;
	items = event.items;
	for (uint32_t i = 0; i < event.item_count && !items.failed; i++) {
		struct notification notification;
		struct state_item item;
		struct change change;

		if (event.kind == EVENT_STATE)
			state_item_decode(&items, &item);
		else if (event.kind == EVENT_NOTIFY)
			notification_decode(&items, &notification);
		else
			change_decode(&items, &change);
		CHECK(items.at <= body.bytes + body.size);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct slice body;

	if (size < 2)
		return 0;
	body = (struct slice){bytes + 2, size - 2};
	switch (bytes[0]) {
	case 'h': try_hello(body); break;
	case 'q': try_request(body); break;
	case 'r': try_response(body); break;
	case 's': try_stat(body); break;
	case 'c': try_change(body); break;
	case 'm': try_status(body); break;
	case 't':
		try_transaction(OP_TXN, body);
		try_transaction(OP_READ_TXN, body);
		break;
	case 'w': try_watch(body); break;
	case 'p': try_path_watch(body); break;
	case 'e': try_event(body); break;
	case 'i': try_invented(bytes[1], body); break;
	default: try_operation(bytes[1], body); break;
	}
	return 0;
}
