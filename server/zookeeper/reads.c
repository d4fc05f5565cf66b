/* Reads of one node: exists, getData, getACL and getAllChildrenNumber; and sync. */
#include <string.h>

#include "server/zookeeper/nodes.h"
#include "server/zookeeper/operations.h"
#include "server/zookeeper/queue.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/acl.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/path.h"
#include "shared/protocol/path_watch.h"

/* Append a packed ACL as a vector. */
static void
write_acl(struct buffer *out, struct slice acl)
{
	struct acl_reader reader;
	struct acl_entry entry;

	jute_write_int(out, (int32_t)acl_begin(&reader, acl));
	while (acl_next(&reader, &entry))
		jute_write_acl(
			out, &(struct zk_acl){(int32_t)entry.permissions, entry.scheme, entry.id});
}

static void
on_node(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	struct cursor result = zk_native_result(response);
	struct buffer *out;

	if (response->error != SYNOD_OK) {
		zk_respond(stream, call, zk_native_error(response->error));
		return;
	}
	out = zk_response_begin(stream, call);
	if (call->opcode == ZK_OP_GET_DATA) {
		zk_write_data(stream, out, &result, response->revision, call->is_root,
		              call->is_record);
	} else if (result.at == result.end) { /* see server/namespace/access/ancestors.h */
		jute_write_stat(out, &(struct zk_stat){0});
	} else {
		struct zk_stat stat = zk_stat_read(stream, &result, call->is_root);

		if (call->opcode == ZK_OP_GET_ACL)
			write_acl(out, cursor_binary(&result));
		jute_write_stat(out, &stat);
	}
	zk_response_end(stream, call);
}

static void
send_read(struct zk_stream *stream, struct zk_call *call, const struct operation *operation)
{
	call->is_root = path_is_root(operation->path);
	call->is_record = check_is_record_path(operation->path);
	if (call->is_root)
		zk_root_take_census(stream);
	operation_encode(zk_native_body(stream), operation, NULL);
	zk_native_ordered(stream, call, operation->op, on_node);
}

void
zk_read_node(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	struct slice path = zk_read_path_or_root(reader);
	bool sets_watch = jute_read_bool(reader);

	if (zk_request_is_malformed(stream, call, reader))
		return;
	if (call->opcode == ZK_OP_EXISTS && memchr(path.bytes, '\0', path.size) != NULL)
		zk_respond(stream, call, ZK_BAD_ARGUMENTS);
	else if (!zk_answer_locally(stream, call, path, sets_watch ? PATH_WATCH_DATA : 0))
		send_read(stream, call,
		          &(struct operation){.op = call->opcode == ZK_OP_EXISTS ? OP_STAT : OP_GET,
		                              .flags = sets_watch ? OP_WITH_WATCH : 0,
		                              .path = path});
}

void
zk_get_acl(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	struct slice path = zk_read_path_or_root(reader);

	if (!zk_request_is_malformed(stream, call, reader) &&
	    !zk_answer_locally(stream, call, path, 0))
		send_read(stream, call, &(struct operation){.op = OP_GET_ACL, .path = path});
}

/* ---- getAllChildrenNumber ---- */

/* The member's count for the root leaves out /synod. */
static void
on_count(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	struct cursor result = zk_native_result(response);
	uint64_t count = cursor_u64(&result) + (call->is_root ? ZK_VIRTUAL_NODES : 0);

	if (response->error != SYNOD_OK) {
		zk_respond(stream, call, zk_native_error(response->error));
		return;
	}
	jute_write_int(zk_response_begin(stream, call), (int32_t)count);
	zk_response_end(stream, call);
}

void
zk_count_descendants(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	struct slice path = zk_read_path_or_root(reader);

	if (zk_request_is_malformed(stream, call, reader) ||
	    zk_answer_locally(stream, call, path, 0))
		return;
	call->is_root = path_is_root(path);
	operation_encode(zk_native_body(stream), &(struct operation){.op = OP_COUNT, .path = path},
	                 NULL);
	zk_native_ordered(stream, call, OP_COUNT, on_count);
}

/* ---- sync ---- */

static void
on_synced(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	if (response->error != SYNOD_OK) {
		zk_respond(stream, call, zk_native_error(response->error));
		return;
	}
	buffer_append(zk_response_begin(stream, call), call->saved.bytes, call->saved.size);
	zk_response_end(stream, call);
}

/* Later reads wait for the response, because they must not be older than its revision. */
void
zk_sync(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	struct slice path = jute_read_bytes(reader);

	if (zk_request_is_malformed(stream, call, reader))
		return;
	jute_write_bytes(&call->saved, path);
	CHECK(!call->saved.failed);
	zk_call_set_barrier(stream, call);
	zk_native_sync(stream, call, on_synced);
}
