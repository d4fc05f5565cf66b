/* getChildren and getEphemerals: the member's pages become one response. */
#include "server/zookeeper/nodes.h"
#include "server/zookeeper/operations.h"
#include "server/zookeeper/queue.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/fields.h"
#include "shared/protocol/path.h"
#include "shared/protocol/path_watch.h"

/* Of the names in one response.  It must fit into the stream's output beside other responses. */
#define NAMES_SIZE_MAX (24U << 20)
#define RESTARTS_MAX   3

/* Of all calls of a connection.  The member cannot delay pages, which are not output yet. */
#define COLLECTED_SIZE_MAX (128U << 20)

void
zk_respond_collected(struct zk_stream *stream, struct zk_call *call)
{
	struct buffer *record = zk_native_body(stream);
	struct buffer collected = call->response;

	CHECK(!collected.failed);
	/* The two buffers change places, because the packet may need the call's own. */
	call->response = *record;
	*record = collected;
	buffer_append(zk_response_begin(stream, call), record->bytes, record->size);
	buffer_clear(record);
	zk_response_end(stream, call);
}

static void
begin_names(struct zk_call *call)
{
	call->count = 0;
	call->response.size = 0;
	jute_write_int(&call->response, 0);
}

static void
respond_names(struct zk_stream *stream, struct zk_call *call)
{
	jute_patch_int(&call->response, 0, (int32_t)call->count);
	zk_respond_collected(stream, call);
}

bool
zk_refuse_if_too_large(struct zk_stream *stream, struct zk_call *call)
{
	CHECK(!call->response.failed);
	if (call->response.size <= NAMES_SIZE_MAX)
		return false;
	if (call->opcode == ZK_OP_MULTI_READ) { /* see ends_connection() in native.c */
		zk_stream_fail(stream, ZOOKEEPER_CLOSE_LIMIT, "the results are larger than 24 MiB");
		return true;
	}
	zk_report_refusal(stream, call, "the names are larger than 24 MiB");
	zk_respond(stream, call, ZK_MARSHALLING_ERROR);
	return true;
}

/* ---- getChildren ---- */

static bool
is_hidden_name(struct slice name)
{
	return slice_equal(name, path_name(slice_of(ZK_HIDDEN_PATH))) ||
	       slice_equal(name, slice_of(ZK_VIRTUAL_NAME));
}

uint32_t
zk_write_names(struct buffer *out, struct cursor *items, bool is_root, struct slice *last)
{
	uint32_t count = 0;

	for (uint32_t left = cursor_array(items); left > 0; left--) {
		struct fields child = fields_enter(items, 1);

		*last = field_string(&child);
		fields_leave(&child);
		if (is_root && is_hidden_name(*last))
			continue;
		jute_write_bytes(out, *last);
		count++;
	}
	cursor_leave(items);
	return count;
}

static zk_continuation on_children;

static void
ask_first_page(struct zk_stream *stream, struct zk_call *call)
{
	struct operation list = {
		.op = OP_LIST,
		.flags = call->sets_watch ? OP_WITH_WATCH : 0,
		.path = buffer_slice(&call->saved),
	};

	begin_names(call);
	call->as_of = 0;
	operation_encode(zk_native_body(stream), &list, NULL);
	zk_native_ordered(stream, call, OP_LIST, on_children);
}

/* The member serves later pages as of the first, so the session's later writes may pass them. */
void
zk_ask_next_page(struct zk_stream *stream, struct zk_call *call, struct slice path,
                 struct slice after)
{
	struct operation list = {.op = OP_LIST, .path = path, .after = after, .as_of = call->as_of};

	if (zk_queue_bytes(&stream->queue) > COLLECTED_SIZE_MAX) {
		zk_stream_fail(stream, ZOOKEEPER_CLOSE_LIMIT,
		               "pipelined listings have collected more than %u MiB of names",
		               COLLECTED_SIZE_MAX >> 20);
		return;
	}
	zk_call_set_barrier(stream, call);
	operation_encode(zk_native_body(stream), &list, NULL);
	zk_native_send(stream, (struct request){.xid = call->id,
	                                        .op = OP_LIST,
	                                        .consistency = CONSISTENCY_AT_LEAST,
	                                        .at_least = call->as_of});
}

bool
zk_may_restart(struct zk_stream *stream, struct zk_call *call)
{
	if (call->id + 1 == stream->queue.next && call->restarts++ < RESTARTS_MAX)
		return true;
	zk_stream_fail(stream, ZOOKEEPER_CLOSE_UNAVAILABLE,
	               "a node changed while its children were listed in several pages");
	return false;
}

/* Reserve the memory for all COUNT names, so that the later pages need not wait for it. */
static void
expect_names(struct zk_stream *stream, const struct zk_call *call, uint32_t count)
{
	size_t size = call->count > 0 ? call->response.size * count / call->count : 0;

	stream->queue.expected_bytes = size < NAMES_SIZE_MAX ? size : NAMES_SIZE_MAX;
}

static void
on_children(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	struct cursor result = zk_native_result(response);
	struct slice last = {0};
	struct zk_stat stat;

	/* After a restart, an error too must follow the events of the state that it shows. */
	if (call->as_of == 0 && response->revision > call->revision)
		call->revision = response->revision;
	if (response->error != SYNOD_OK) {
		if (call->as_of == 0)
			zk_respond(stream, call, zk_native_error(response->error));
		else if (zk_may_restart(stream, call))
			ask_first_page(stream, call);
		return;
	}
	if (call->as_of == 0)
		call->as_of = response->revision;
	stat = zk_stat_read(stream, &result, call->is_root);
	call->count += zk_write_names(&call->response, &result, call->is_root, &last);
	if (zk_refuse_if_too_large(stream, call))
		return;
	if (cursor_bool(&result)) {
		expect_names(stream, call, (uint32_t)stat.num_children);
		zk_ask_next_page(stream, call, buffer_slice(&call->saved), last);
		return;
	}
	if (call->is_root) {
		jute_write_bytes(&call->response, slice_of(ZK_VIRTUAL_NAME));
		call->count++;
	}
	stat.num_children = (int32_t)call->count;
	if (call->opcode == ZK_OP_GET_CHILDREN2)
		jute_write_stat(&call->response, &stat);
	respond_names(stream, call);
}

void
zk_get_children(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	struct slice path = zk_read_path_or_root(reader);

	call->sets_watch = jute_read_bool(reader);
	if (zk_request_is_malformed(stream, call, reader) ||
	    zk_answer_locally(stream, call, path, call->sets_watch ? PATH_WATCH_CHILDREN : 0))
		return;
	call->is_root = path_is_root(path);
	if (call->is_root && call->opcode == ZK_OP_GET_CHILDREN2)
		zk_root_take_census(stream); /* cversion depends on the number of children */
	buffer_append(&call->saved, path.bytes, path.size);
	ask_first_page(stream, call);
}

/* ---- getEphemerals ---- */

static zk_continuation on_owned;

static void
ask_owned(struct zk_stream *stream, struct zk_call *call, struct slice after)
{
	struct operation owned = {
		.op = OP_OWNED, .path = slice_of("/"), .after = after, .owner = stream->session.id};

	operation_encode(zk_native_body(stream), &owned, NULL);
	zk_native_ordered(stream, call, OP_OWNED, on_owned);
}

static bool
starts_with(struct slice text, struct slice prefix)
{
	return text.size >= prefix.size &&
	       slice_equal((struct slice){text.bytes, prefix.size}, prefix);
}

static void
on_owned(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	struct cursor result = zk_native_result(response);
	struct slice path = {0};

	if (response->error != SYNOD_OK) {
		zk_respond(stream, call, zk_native_error(response->error));
		return;
	}
	for (uint32_t left = cursor_array(&result); left > 0; left--) {
		path = cursor_string(&result);
		if (!starts_with(path, buffer_slice(&call->saved)))
			continue;
		jute_write_bytes(&call->response, path);
		call->count++;
	}
	cursor_leave(&result);
	if (zk_refuse_if_too_large(stream, call))
		return;
	if (cursor_bool(&result))
		ask_owned(stream, call, path);
	else
		respond_names(stream, call);
}

/* ZooKeeper takes a prefix that is blank, or "/" between blanks, to mean all nodes. */
static bool
matches_all(struct slice prefix)
{
	size_t slashes = 0;

	for (size_t i = 0; i < prefix.size; i++) {
		if (prefix.bytes[i] == '/')
			slashes++;
		else if (prefix.bytes[i] > ' ')
			return false;
	}
	return slashes <= 1;
}

/* These pages have no common revision, so the session's later writes wait for the last. */
void
zk_get_ephemerals(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	struct slice prefix = jute_read_bytes(reader);

	if (zk_request_is_malformed(stream, call, reader))
		return;
	if (!matches_all(prefix))
		buffer_append(&call->saved, prefix.bytes, prefix.size);
	zk_call_set_barrier(stream, call);
	begin_names(call);
	ask_owned(stream, call, (struct slice){NULL, 0});
}
