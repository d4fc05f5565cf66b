/* Encodes and decodes the requests and results of KV_READ and KV_WRITE. */
#include "shared/protocol/kv_message.h"

#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

/* Pack BYTES so that an absent slice becomes an empty one. */
static void
pack_present(struct buffer *out, struct slice bytes)
{
	pack_binary(out, bytes.bytes != NULL ? bytes : slice_of(""));
}

static struct slice
read_present(struct cursor *cursor)
{
	struct slice bytes = cursor_binary(cursor);

	if (bytes.bytes == NULL)
		cursor_fail(cursor);
	return bytes;
}

static void
enter(struct cursor *cursor, uint32_t count)
{
	if (cursor_array(cursor) != count)
		cursor_fail(cursor);
}

static uint32_t
read_below(struct cursor *cursor, uint32_t end)
{
	uint64_t number = cursor_u64(cursor);

	if (number < end)
		return (uint32_t)number;
	cursor_fail(cursor);
	return 0;
}

/* ---- requests ---- */

static void
encode_operation(struct buffer *out, const struct kv_operation *operation)
{
	pack_array(out, 6);
	pack_u64(out, operation->verb);
	pack_present(out, operation->key);
	pack_present(out, operation->value);
	pack_u64(out, operation->flags);
	if (operation->has_index)
		pack_u64(out, operation->index);
	else
		pack_nil(out);
	pack_u64(out, operation->session);
}

void
kv_request_encode(struct buffer *out, const struct kv_request *request,
                  const struct kv_operation *operations)
{
	pack_array(out, 7);
	pack_array(out, request->count);
	for (uint32_t i = 0; i < request->count; i++)
		encode_operation(out, &operations[i]);
	pack_bool(out, request->keys_only);
	pack_present(out, request->separator);
	pack_u64(out, request->known_index);
	pack_u64(out, request->limit);
	pack_u64(out, request->result_id);
	pack_u64(out, request->offset);
}

void
kv_operation_next(struct cursor *operations, struct kv_operation *operation)
{
	enter(operations, 6);
	operation->verb = (enum kv_verb)read_below(operations, KV_VERBS);
	operation->key = read_present(operations);
	operation->value = read_present(operations);
	operation->flags = cursor_u64(operations);
	operation->has_index = !cursor_nil(operations);
	operation->index = operation->has_index ? cursor_u64(operations) : 0;
	operation->session = cursor_u64(operations);
	cursor_leave(operations);
	if (operation->value.size > DATA_SIZE_MAX)
		cursor_fail(operations);
}

bool
kv_request_decode(struct slice bytes, struct kv_request *request)
{
	struct kv_operation operation;
	struct cursor cursor;

	cursor_init(&cursor, bytes);
	enter(&cursor, 7);
	request->count = cursor_array(&cursor);
	request->operations = cursor;
	if (request->count > KV_OPS_MAX)
		return false;
	for (uint32_t i = 0; i < request->count; i++)
		kv_operation_next(&cursor, &operation);
	cursor_leave(&cursor);
	request->keys_only = cursor_bool(&cursor);
	request->separator = read_present(&cursor);
	request->known_index = cursor_u64(&cursor);
	request->limit = cursor_u64(&cursor);
	request->result_id = cursor_u64(&cursor);
	request->offset = cursor_u64(&cursor);
	cursor_leave(&cursor);
	return cursor_finish(&cursor) == SYNOD_OK;
}

/* ---- results ---- */

void
kv_page_encode(struct buffer *out, const struct kv_page *page)
{
	pack_array(out, 3);
	pack_u64(out, page->result_id);
	pack_u64(out, page->remaining);
	pack_present(out, page->bytes);
}

bool
kv_page_decode(struct slice bytes, struct kv_page *page)
{
	struct cursor cursor;

	cursor_init(&cursor, bytes);
	enter(&cursor, 3);
	page->result_id = cursor_u64(&cursor);
	page->remaining = cursor_u64(&cursor);
	page->bytes = read_present(&cursor);
	cursor_leave(&cursor);
	return cursor_finish(&cursor) == SYNOD_OK;
}

void
kv_result_encode(struct buffer *out, const struct kv_result *result)
{
	pack_array(out, 3);
	pack_u64(out, result->index);
	pack_bool(out, result->is_truncated);
	pack_bool(out, result->can_write);
}

bool
kv_result_decode(struct slice bytes, struct kv_result *result)
{
	struct cursor *cursor = &result->entries;

	cursor_init(cursor, bytes);
	enter(cursor, 3);
	result->index = cursor_u64(cursor);
	result->is_truncated = cursor_bool(cursor);
	result->can_write = cursor_bool(cursor);
	cursor_leave(cursor);
	return !cursor->failed;
}

void
kv_entry_encode(struct buffer *out, const struct kv_entry *entry)
{
	pack_array(out, 9);
	pack_u64(out, entry->operation);
	pack_u64(out, entry->failure);
	pack_present(out, entry->key);
	pack_binary(out, entry->value);
	pack_u64(out, entry->flags);
	pack_u64(out, entry->lock_index);
	pack_u64(out, entry->session);
	pack_u64(out, entry->created);
	pack_u64(out, entry->modified);
}

bool
kv_entry_next(struct cursor *entries, struct kv_entry *entry)
{
	if (entries->failed || entries->at == entries->end)
		return false;
	enter(entries, 9);
	entry->operation = read_below(entries, KV_OPS_MAX);
	entry->failure = (enum kv_failure)read_below(entries, KV_FAILURES);
	entry->key = read_present(entries);
	entry->value = cursor_binary(entries);
	entry->flags = cursor_u64(entries);
	entry->lock_index = cursor_u64(entries);
	entry->session = cursor_u64(entries);
	entry->created = cursor_u64(entries);
	entry->modified = cursor_u64(entries);
	cursor_leave(entries);
	return !entries->failed;
}
