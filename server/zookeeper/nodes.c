/* Path rules, the virtual nodes, and the translation of a node's stat. */
#include "server/zookeeper/nodes.h"

#include "server/zookeeper/queue.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/utf8.h"
#include "shared/protocol/acl.h"
#include "shared/protocol/drained_record.h"
#include "shared/protocol/fields.h"
#include "shared/protocol/path.h"
#include "shared/protocol/path_watch.h"

#define SUSPECT_OWNER INT64_MAX

/* The first is the parent of the others. */
static const struct {
	const char *path;
	struct zk_stat stat; /* as in a new ZooKeeper ensemble */
} virtual_nodes[ZK_VIRTUAL_NODES] = {
	{ZK_VIRTUAL_PATH, {.cversion = -2, .num_children = ZK_VIRTUAL_NODES - 1}},
	{ZK_VIRTUAL_PATH "/config", {.aversion = -1}},
	{ZK_VIRTUAL_PATH "/quota", {0}},
};

/* ---- paths ---- */

enum zk_place
zk_place_of(struct slice path)
{
	if (path_check(path, NULL) != SYNOD_OK || path_is_reserved(path))
		return ZK_PLACE_NONE;
	if (!path_is_within(path, slice_of(ZK_VIRTUAL_PATH)))
		return ZK_PLACE_STORED;
	return zk_virtual_index(path) >= 0 ? ZK_PLACE_VIRTUAL : ZK_PLACE_NONE;
}

struct slice
zk_read_path(struct jute_reader *reader)
{
	struct slice path = jute_read_bytes(reader);

	if (path.bytes != NULL)
		return path;
	reader->failed = true;
	return slice_of("");
}

struct slice
zk_read_path_or_root(struct jute_reader *reader)
{
	struct slice path = zk_read_path(reader);

	return path.size > 0 ? path : slice_of("/");
}

/* ZooKeeper checks UTF-16 units, so it also refuses every character that needs surrogates. */
bool
zk_path_is_valid(struct slice path)
{
	if (path_check(path, NULL) != SYNOD_OK)
		return false;
	for (size_t at = 0; at < path.size;) {
		uint32_t code = path.bytes[at];

		at += code < 0x80 ? 1
		                  : utf8_character((struct slice){path.bytes + at, path.size - at},
		                                   &code);
		if ((code >= 0xd800 && code <= 0xf8ff) || code >= 0xfff0)
			return false;
	}
	return true;
}

/* ---- virtual nodes ---- */

int
zk_virtual_index(struct slice path)
{
	for (int i = 0; i < ZK_VIRTUAL_NODES; i++)
		if (slice_equal(path, slice_of(virtual_nodes[i].path)))
			return i;
	return -1;
}

struct zk_stat
zk_virtual_stat(struct slice path)
{
	return virtual_nodes[zk_virtual_index(path)].stat;
}

void
zk_virtual_write(struct buffer *out, int32_t opcode, struct slice path)
{
	struct zk_stat stat = zk_virtual_stat(path);

	switch (opcode) {
	case ZK_OP_GET_DATA: jute_write_bytes(out, slice_of("")); break;
	case ZK_OP_GET_ACL:
		jute_write_int(out, 1);
		jute_write_acl(out, &(struct zk_acl){ZK_PERMIT_READ, slice_of(ACL_WORLD),
		                                     slice_of(ACL_ANYONE)});
		break;
	case ZK_OP_GET_ALL_CHILDREN_NUMBER: jute_write_int(out, stat.num_children); return;
	case ZK_OP_GET_CHILDREN:
	case ZK_OP_GET_CHILDREN2:
		jute_write_int(out, stat.num_children);
		for (int i = 1; i <= stat.num_children && i < ZK_VIRTUAL_NODES; i++)
			jute_write_bytes(out, path_name(slice_of(virtual_nodes[i].path)));
		break;
	default: break;
	}
	if (opcode != ZK_OP_GET_CHILDREN)
		jute_write_stat(out, &stat);
}

bool
zk_answer_locally(struct zk_stream *stream, struct zk_call *call, struct slice path, uint8_t watch)
{
	enum zk_place place = zk_place_of(path);

	if (place == ZK_PLACE_NONE) {
		zk_respond(stream, call, ZK_NO_NODE);
	} else if (place == ZK_PLACE_VIRTUAL) {
		if (watch != 0)
			zk_virtual_watch(stream, path, watch);
		zk_virtual_write(zk_response_begin(stream, call), call->opcode, path);
		zk_response_end(stream, call);
	}
	return place != ZK_PLACE_STORED;
}

void
zk_virtual_watch(struct zk_stream *stream, struct slice path, uint8_t kind)
{
	int index = zk_virtual_index(path);

	if (index >= 0)
		stream->virtual_watches[index] |= (uint8_t)PATH_WATCH_BIT(kind);
}

/* ---- stored nodes ---- */

void
zk_root_take_census(struct zk_stream *stream)
{
	struct buffer *body = zk_native_body(stream);

	zk_native_transaction(body, 1);
	zk_native_step(body, &(struct operation){.op = OP_STAT, .path = slice_of(ZK_VIRTUAL_PATH)},
	               NULL);
	zk_native_ordered(stream, NULL, OP_READ_TXN, NULL);
}

/* The member does not count a child that the user may not read. */
void
zk_root_on_census(struct zk_stream *stream, const struct response *response)
{
	struct cursor cursor = zk_native_result(response);

	stream->root_children_extra = 1;
	cursor_skip(&cursor, 2);
	for (uint32_t left = cursor_array(&cursor); left > 0; left--) {
		struct fields entry = fields_enter(&cursor, 2);

		stream->root_children_extra -= field_u64(&entry) == SYNOD_OK;
		fields_leave(&entry);
	}
}

/* The member counts /synod, unless it has masked the root's counters for this user. */
static int
root_children_offset(const struct zk_stream *stream, const struct node_stat *root)
{
	return stream->root_children_extra - (root->children_version != 0);
}

/*
 * In ZooKeeper, cversion is twice the sequence counter less the children, and tools derive the
 * counter from it.  An import or a restore can raise Synod's counter alone, so the numbers that it
 * skipped count as children that were created and deleted.
 */
static int32_t
shown_cversion(const struct node_stat *stat, int64_t children, bool is_root)
{
	int64_t counted =
		(int64_t)(stat->children_version - (is_root ? ZK_ROOT_CVERSION_OFFSET : 0));
	int64_t implied = (int64_t)(2 * stat->sequence - (uint64_t)children);

	return (int32_t)(stat->sequence > 0 && implied > counted ? implied : counted);
}

/* A leased node shows its lease as the owner: like an ephemeral node, it ends with its owner and
 * cannot have children.  A suspect has lost its owner, but must not look persistent. */
struct zk_stat
zk_stat_read(const struct zk_stream *stream, struct cursor *cursor, bool is_root)
{
	struct node_stat stat;

	stat_decode(cursor, &stat);
	int64_t children =
		(int64_t)stat.children + (is_root ? root_children_offset(stream, &stat) : 0);

	return (struct zk_stat){
		.czxid = (int64_t)shown_zxid(stat.imported.czxid, stat.created),
		.mzxid = (int64_t)shown_zxid(stat.imported.mzxid, stat.modified),
		.ctime = (int64_t)stat.created_ms,
		.mtime = (int64_t)stat.modified_ms,
		.version = (int32_t)stat.version,
		.cversion = shown_cversion(&stat, children, is_root),
		.aversion = (int32_t)stat.access_version,
		.ephemeral_owner = stat.kind == NODE_SUSPECT ? SUSPECT_OWNER : (int64_t)stat.owner,
		.data_length = (int32_t)stat.data_size,
		.num_children = (int32_t)children,
		.pzxid = (int64_t)shown_zxid(stat.imported.pzxid, stat.children_modified),
	};
}

/*
 * What a suspect's record shows depends on the other instances, but clients' caches accept new data
 * only with another version or a higher mzxid.  So the record counts as modified in the current
 * REVISION, and its version shows whether it is omitted.  Returns true if it is.
 */
static bool
read_suspect_use(struct cursor *cursor, uint64_t revision, struct zk_stat *stat)
{
	bool is_omitted = cursor->at < cursor->end && cursor_bool(cursor);

	stat->mzxid = (int64_t)revision;
	if (is_omitted)
		stat->version |= ZK_VERSION_OMITTED;
	return is_omitted;
}

/* ZooKeeper's root starts with empty data, and Synod's without any. */
void
zk_write_data(const struct zk_stream *stream, struct buffer *out, struct cursor *cursor,
              uint64_t revision, bool is_root, bool is_record)
{
	struct zk_stat stat = zk_stat_read(stream, cursor, is_root);
	struct slice data = cursor_binary(cursor);
	struct buffer drained = BUFFER_EMPTY;
	bool is_omitted = is_record && stat.ephemeral_owner == SUSPECT_OWNER &&
	                  read_suspect_use(cursor, revision, &stat);

	if (is_record &&
	    drained_record_for_curator(&drained, data, is_omitted, stream->is_spring)) {
		CHECK(!drained.failed);
		data = buffer_slice(&drained);
		stat.data_length = (int32_t)data.size;
	}
	jute_write_bytes(out,
	                 is_root && stat.version == 0 && data.bytes == NULL ? slice_of("") : data);
	buffer_fini(&drained);
	jute_write_stat(out, &stat);
}
