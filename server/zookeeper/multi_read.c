/*
 * multiRead: one native transaction of reads, each of which can fail by itself.
 *
 * The call saves the request.  A listing that does not fit into one page is completed afterwards,
 * as of the transaction's revision; meanwhile the call also saves the results that follow it.
 */
#include "server/zookeeper/nodes.h"
#include "server/zookeeper/operations.h"
#include "server/zookeeper/queue.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/fields.h"
#include "shared/protocol/path.h"

struct read {
	int32_t opcode;
	struct slice path;
};

/* ZooKeeper ignores the watch flag of these reads. */
static bool
next_read(struct jute_reader *reader, struct read *read)
{
	if (!zk_multi_read_header(reader, &read->opcode))
		return false;
	read->path = zk_read_path_or_root(reader);
	jute_read_bool(reader);
	if (read->opcode != ZK_OP_GET_DATA && read->opcode != ZK_OP_GET_CHILDREN)
		reader->failed = true;
	return !reader->failed;
}

/* Return a reader at the first read whose result is incomplete. */
static struct jute_reader
open_reads(const struct zk_call *call)
{
	return jute_reader_of((struct slice){call->saved.bytes + call->reads_at,
	                                     call->reads_end - call->reads_at});
}

/* ---- the response ---- */

static zk_continuation on_page;

static void send_transaction(struct zk_stream *stream, struct zk_call *call);

/* Append the names in the fields [stat, children, more] of a LIST result.  Return false if another
 * page has been asked for. */
static bool
write_page(struct zk_stream *stream, struct zk_call *call, struct slice path, struct cursor *page)
{
	struct buffer *out = &call->response;
	struct slice last = {0};

	cursor_skip(page, 1);
	call->count += zk_write_names(out, page, path_is_root(path), &last);
	if (cursor_bool(page)) {
		call->on_response = on_page;
		zk_ask_next_page(stream, call, path, last);
		return false;
	}
	if (path_is_root(path)) {
		jute_write_bytes(out, slice_of(ZK_VIRTUAL_NAME));
		call->count++;
	}
	jute_patch_int(out, call->count_at, (int32_t)call->count);
	return true;
}

/* Append the result of READ, taken from RESULTS.  Returns like write_page(). */
static bool
write_stored(struct zk_stream *stream, struct zk_call *call, const struct read *read,
             struct cursor *results)
{
	struct buffer *out = &call->response;
	struct cursor entry;
	int error;

	cursor_init(&entry, cursor_raw(results));
	cursor_array(&entry);
	error = (int)cursor_u64(&entry);
	if (error != SYNOD_OK) {
		zk_native_log_error(
			stream, call,
			&(struct response){.error = error, .result = cursor_raw(&entry)});
		zk_multi_write_error(out, zk_native_error(error));
		return true;
	}
	cursor_array(&entry);
	zk_multi_write_header(out, read->opcode);
	if (read->opcode == ZK_OP_GET_DATA) {
		zk_write_data(stream, out, &entry, call->as_of, path_is_root(read->path),
		              check_is_record_path(read->path));
		return true;
	}
	call->count = 0;
	call->count_at = out->size;
	jute_write_int(out, 0);
	return write_page(stream, call, read->path, &entry);
}

/* Append results until a listing needs another page, or respond after the last. */
static void
write_results(struct zk_stream *stream, struct zk_call *call)
{
	struct jute_reader reader = open_reads(call);
	struct cursor results;
	struct read read;

	cursor_init(&results, (struct slice){call->saved.bytes + call->results_at,
	                                     call->saved.size - call->results_at});
	for (; next_read(&reader, &read);
	     call->reads_at = (size_t)(reader.at - call->saved.bytes)) {
		enum zk_place place = zk_place_of(read.path);

		if (place == ZK_PLACE_NONE) {
			zk_multi_write_error(&call->response, ZK_NO_NODE);
		} else if (place == ZK_PLACE_VIRTUAL) {
			zk_multi_write_header(&call->response, read.opcode);
			zk_virtual_write(&call->response, read.opcode, read.path);
		} else if (!write_stored(stream, call, &read, &results)) {
			call->results_at = call->saved.size - (size_t)(results.end - results.at);
			return;
		}
	}
	zk_multi_write_end(&call->response);
	buffer_clear(&call->saved);
	zk_respond_collected(stream, call);
}

static void
on_page(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	struct cursor page = zk_native_result(response);
	struct jute_reader reader = open_reads(call);
	struct read read;

	if (response->error != SYNOD_OK) {
		if (zk_may_restart(stream, call))
			send_transaction(stream, call);
		return;
	}
	CHECK(next_read(&reader, &read));
	if (zk_refuse_if_too_large(stream, call) || !write_page(stream, call, read.path, &page))
		return;
	call->reads_at = (size_t)(reader.at - call->saved.bytes);
	write_results(stream, call);
}

static void
on_transaction(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	struct cursor results = zk_native_result(response);

	if (response->error != SYNOD_OK) {
		zk_respond(stream, call, zk_native_error(response->error));
		return;
	}
	cursor_skip(&results, 2);
	cursor_array(&results);
	call->as_of = call->revision = response->revision;
	call->results_at = call->saved.size;
	buffer_append(&call->saved, results.at, (size_t)(results.end - results.at));
	CHECK(!call->saved.failed);
	write_results(stream, call);
}

/* ---- the request ---- */

static void
send_transaction(struct zk_stream *stream, struct zk_call *call)
{
	struct jute_reader reader;
	struct buffer *body;
	struct read read;
	uint32_t count = 0;

	call->reads_at = 0;
	call->saved.size = call->reads_end;
	call->response.size = 0;
	for (reader = open_reads(call); next_read(&reader, &read);) {
		count += zk_place_of(read.path) == ZK_PLACE_STORED;
		call->is_root |= path_is_root(read.path) && read.opcode == ZK_OP_GET_DATA;
	}
	if (call->is_root)
		zk_root_take_census(stream);
	zk_call_set_large_reads(stream, call, count);
	body = zk_native_body(stream);
	zk_native_transaction(body, count);
	for (reader = open_reads(call); next_read(&reader, &read);) {
		struct operation operation = {
			.op = read.opcode == ZK_OP_GET_DATA ? OP_GET : OP_LIST, .path = read.path};

		if (zk_place_of(read.path) == ZK_PLACE_STORED)
			zk_native_step(body, &operation, NULL);
	}
	zk_native_ordered(stream, call, OP_READ_TXN, on_transaction);
}

void
zk_multi_read(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	struct slice reads = jute_rest(reader);
	struct read read;
	uint32_t count = 0;

	while (next_read(reader, &read))
		count++;
	if (zk_request_is_malformed(stream, call, reader))
		return;
	if (count > READ_TXN_OPERATIONS_MAX) {
		zk_report_refusal(stream, call, "it has more than 10000 operations");
		zk_respond(stream, call, ZK_BAD_ARGUMENTS);
		return;
	}
	buffer_append(&call->saved, reads.bytes, reads.size);
	CHECK(!call->saved.failed);
	call->reads_end = reads.size;
	send_transaction(stream, call);
}
