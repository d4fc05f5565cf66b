/* addWatch, setWatches, checkWatches and removeWatches; and the events of all watches. */
#include "server/zookeeper/nodes.h"
#include "server/zookeeper/operations.h"
#include "server/zookeeper/queue.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path_watch.h"

#define BATCH_SIZE (FRAME_CLIENT_MAX / 2) /* a batch ends with the path that reaches it */

void
zk_watches_on_event(struct zk_stream *stream, struct slice body)
{
	struct notification notification;
	struct event event;

	CHECK(event_decode(body, &event) == SYNOD_OK);
	if (event.kind != EVENT_NOTIFY)
		return;
	for (uint32_t i = 0; i < event.item_count; i++) {
		int64_t zxid = (int64_t)event.revision;

		notification_decode(&event.items, &notification);
		if ((notification.kinds & PATH_WATCH_RESTORED) != 0)
			zxid = ZK_NO_ZXID;
		if (notification.type != NOTIFY_DENIED &&
		    zk_place_of(notification.path) == ZK_PLACE_STORED)
			zk_event_send(stream, event.revision, zxid, notification.type,
			              notification.path);
	}
}

/* ---- addWatch ---- */

/* ZooKeeper's record for success is an error code. */
static void
respond_added(struct zk_stream *stream, struct zk_call *call)
{
	jute_write_int(zk_response_begin(stream, call), ZK_OK);
	zk_response_end(stream, call);
}

static void
on_added(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	if (response->error == SYNOD_OK)
		respond_added(stream, call);
	else
		zk_respond(stream, call, zk_native_error(response->error));
}

void
zk_add_watch(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	struct slice path = zk_read_path(reader);
	int32_t mode = jute_read_int(reader);
	uint8_t kind = mode == ZK_WATCH_RECURSIVE ? PATH_WATCH_RECURSIVE : PATH_WATCH_PERSISTENT;
	struct buffer *body = zk_native_body(stream);

	reader->failed |= mode != ZK_WATCH_PERSISTENT && mode != ZK_WATCH_RECURSIVE;
	if (zk_request_is_malformed(stream, call, reader))
		return;
	if (zk_place_of(path) != ZK_PLACE_STORED) {
		zk_virtual_watch(stream, path, kind);
		respond_added(stream, call);
		return;
	}
	path_watch_encode_head(body, PATH_WATCH_ADD, 0, 1);
	path_watch_entry_encode(body, kind, path);
	zk_native_ordered(stream, call, OP_PATH_WATCH, on_added);
}

/* ---- setWatches ---- */

/* The call's `count` is the number of native requests without a response. */
static void
on_restored(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	call->revision = response->revision; /* so that the events of every batch come first */
	if (--call->count == 0)
		zk_respond(stream, call, ZK_OK);
}

/* The entries of the next native request, collected in the call's `saved`. */
struct batch {
	uint64_t since;
	uint32_t count;
};

static void
send_batch(struct zk_stream *stream, struct zk_call *call, struct batch *batch)
{
	struct buffer *body = zk_native_body(stream);

	if (batch->count == 0)
		return;
	path_watch_encode_head(body, PATH_WATCH_RESTORE, batch->since, batch->count);
	pack_raw(body, buffer_slice(&call->saved));
	zk_native_ordered(stream, call, OP_PATH_WATCH, on_restored);
	call->count++;
	call->saved.size = 0;
	batch->count = 0;
}

static void
restore_watch(struct zk_stream *stream, struct zk_call *call, struct batch *batch, uint8_t kind,
              struct slice path)
{
	enum zk_place place = zk_place_of(path);

	if (place == ZK_PLACE_STORED) {
		path_watch_entry_encode(&call->saved, kind, path);
		if (++batch->count == PATH_WATCH_ENTRIES_MAX || call->saved.size >= BATCH_SIZE)
			send_batch(stream, call, batch);
	} else if (place == ZK_PLACE_NONE) {
		if (kind == PATH_WATCH_DATA || kind == PATH_WATCH_CHILDREN)
			zk_event_send(stream, 0, ZK_NO_ZXID, ZK_NODE_DELETED, path);
	} else if (kind == PATH_WATCH_EXISTS) {
		zk_event_send(stream, 0, ZK_NO_ZXID, ZK_NODE_CREATED, path);
	} else {
		zk_virtual_watch(stream, path, kind);
	}
}

/* The request has one vector of paths for each kind, in the order of enum path_watch_kind. */
void
zk_set_watches(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	uint8_t last =
		call->opcode == ZK_OP_SET_WATCHES ? PATH_WATCH_CHILDREN : PATH_WATCH_RECURSIVE;
	int64_t since = jute_read_long(reader);
	struct batch batch = {.since = since > 0 ? (uint64_t)since : 0};
	struct jute_reader again = *reader;

	for (uint8_t kind = PATH_WATCH_DATA; kind <= last; kind++)
		for (uint32_t left = jute_read_count(reader); left > 0; left--)
			zk_read_path(reader);
	if (zk_request_is_malformed(stream, call, reader))
		return;
	for (uint8_t kind = PATH_WATCH_DATA; kind <= last; kind++)
		for (uint32_t left = jute_read_count(&again); left > 0; left--)
			restore_watch(stream, call, &batch, kind, zk_read_path(&again));
	send_batch(stream, call, &batch);
	if (call->count == 0)
		zk_respond(stream, call, ZK_OK);
}

/* ---- checkWatches and removeWatches ---- */

/* Return PATH_WATCH_BIT() of the entries that look for watches of TYPE; 0 if TYPE is unknown. */
static unsigned
kinds_of(int32_t type)
{
	switch (type) {
	case ZK_WATCHER_CHILDREN: return PATH_WATCH_BIT(PATH_WATCH_CHILDREN);
	case ZK_WATCHER_DATA: return PATH_WATCH_BIT(PATH_WATCH_DATA);
	case ZK_WATCHER_ANY:
		return PATH_WATCH_BIT(PATH_WATCH_DATA) | PATH_WATCH_BIT(PATH_WATCH_CHILDREN) |
		       PATH_WATCH_BIT(PATH_WATCH_PERSISTENT) | PATH_WATCH_BIT(PATH_WATCH_RECURSIVE);
	case ZK_WATCHER_PERSISTENT: return PATH_WATCH_BIT(PATH_WATCH_PERSISTENT);
	case ZK_WATCHER_RECURSIVE: return PATH_WATCH_BIT(PATH_WATCH_RECURSIVE);
	default: return 0;
	}
}

static void
on_found(struct zk_stream *stream, struct zk_call *call, const struct response *response)
{
	struct cursor result = zk_native_result(response);

	if (response->error != SYNOD_OK)
		zk_respond(stream, call, zk_native_error(response->error));
	else
		zk_respond(stream, call, cursor_u64(&result) > 0 ? ZK_OK : ZK_NO_WATCHER);
}

static bool
find_virtual(struct zk_stream *stream, struct slice path, unsigned kinds, bool removes)
{
	int index = zk_virtual_index(path);

	if (index < 0 || (stream->virtual_watches[index] & kinds) == 0)
		return false;
	if (removes)
		stream->virtual_watches[index] &= (uint8_t)~kinds;
	return true;
}

void
zk_find_watches(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	struct slice path = zk_read_path(reader);
	unsigned kinds = kinds_of(jute_read_int(reader));
	bool removes = call->opcode == ZK_OP_REMOVE_WATCHES;
	struct buffer *body = zk_native_body(stream);

	reader->failed |= kinds == 0;
	if (zk_request_is_malformed(stream, call, reader))
		return;
	if (zk_place_of(path) != ZK_PLACE_STORED) {
		zk_respond(stream, call,
		           find_virtual(stream, path, kinds, removes) ? ZK_OK : ZK_NO_WATCHER);
		return;
	}
	path_watch_encode_head(body, removes ? PATH_WATCH_REMOVE : PATH_WATCH_CHECK, 0,
	                       (uint32_t)__builtin_popcount(kinds));
	for (unsigned kind = PATH_WATCH_DATA; kind <= PATH_WATCH_RECURSIVE; kind++)
		if ((kinds & PATH_WATCH_BIT(kind)) != 0)
			path_watch_entry_encode(body, (uint8_t)kind, path);
	zk_native_ordered(stream, call, OP_PATH_WATCH, on_found);
}
