/* Cuts the client's bytes into packets, applies flow control, and dispatches each request. */
#include <sys/param.h>

#include "server/zookeeper/operations.h"
#include "server/zookeeper/queue.h"
#include "server/zookeeper/session.h"
#include "shared/base/error.h"
#include "shared/net/budget.h"

#define CONNECT_SIZE_MAX 1024 /* a connect request has 44 or 45 bytes */
#define UNSENT_MAX       (4U << 20)

/* For sites that have raised jute.maxbuffer; Pulsar ships with this value. */
#define LARGE_PACKET_SIZE_MAX (10U << 20)
#define PACKETS_PER_BUDGET    4

/* Requests that the filter answers by itself must not occupy the transport's thread. */
#define LOCAL_RUN_MAX 1024

/* So many of the largest responses fit below the executor's limit for reads before a write. */
#define READS_BEFORE_WRITE_MAX 16

#define TLS_HANDSHAKE          0x16 /* the first byte of a ClientHello */

static void
reconfig(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	(void)reader;
	zk_report_refusal(stream, call, "change the membership with `synod member`");
	zk_respond(stream, call, ZK_RECONFIG_DISABLED);
}

static void
unimplemented(struct zk_stream *stream, struct zk_call *call, struct jute_reader *reader)
{
	(void)reader;
	zk_respond_and_close(stream, call, ZK_UNIMPLEMENTED, ZOOKEEPER_CLOSE_BAD_INPUT,
	                     "unknown operation");
}

static zk_translation *
translation_of(int32_t opcode)
{
	switch (opcode) {
	case ZK_OP_EXISTS:
	case ZK_OP_GET_DATA: return zk_read_node;
	case ZK_OP_CREATE:
	case ZK_OP_CREATE2:
	case ZK_OP_CREATE_CONTAINER:
	case ZK_OP_CREATE_TTL:
	case ZK_OP_DELETE:
	case ZK_OP_SET_DATA:
	case ZK_OP_SET_ACL: return zk_write_node;
	case ZK_OP_GET_CHILDREN:
	case ZK_OP_GET_CHILDREN2: return zk_get_children;
	case ZK_OP_GET_ACL: return zk_get_acl;
	case ZK_OP_GET_EPHEMERALS: return zk_get_ephemerals;
	case ZK_OP_GET_ALL_CHILDREN_NUMBER: return zk_count_descendants;
	case ZK_OP_SYNC: return zk_sync;
	case ZK_OP_MULTI: return zk_multi;
	case ZK_OP_MULTI_READ: return zk_multi_read;
	case ZK_OP_ADD_WATCH: return zk_add_watch;
	case ZK_OP_SET_WATCHES:
	case ZK_OP_SET_WATCHES2: return zk_set_watches;
	case ZK_OP_CHECK_WATCHES:
	case ZK_OP_REMOVE_WATCHES: return zk_find_watches;
	case ZK_OP_PING: return zk_ping;
	case ZK_OP_CLOSE_SESSION: return zk_close_session;
	case ZK_OP_AUTH: return zk_auth;
	case ZK_OP_SASL: return zk_sasl;
	case ZK_OP_WHO_AM_I: return zk_who_am_i;
	case ZK_OP_RECONFIG: return reconfig;
	default: return unimplemented;
	}
}

bool
zk_request_is_malformed(struct zk_stream *stream, struct zk_call *call,
                        const struct jute_reader *reader)
{
	if (!reader->failed)
		return false;
	zk_report_refusal(stream, call, "it is malformed");
	zk_respond(stream, call, ZK_MARSHALLING_ERROR);
	return true;
}

static bool
lacks_required_sasl(const struct zk_stream *stream)
{
	return zk_filter_options(stream->filter)->requires_sasl &&
	       stream->session.sasl_id.size == 0;
}

/* The limit must not fall while a packet arrives, so it does not follow budget_bytes(). */
static size_t
packet_size_max(const struct zk_stream *stream)
{
	size_t share = budget_configured_bytes() / PACKETS_PER_BUDGET;

	if (stream->phase == ZK_PHASE_NEW)
		return CONNECT_SIZE_MAX;
	if (lacks_required_sasl(stream))
		return ZK_PACKET_SIZE_MAX;
	if (share == 0 || share > LARGE_PACKET_SIZE_MAX)
		return LARGE_PACKET_SIZE_MAX;
	return MAX(share, ZK_PACKET_SIZE_MAX);
}

static void
take_request(struct zk_stream *stream, struct slice packet)
{
	struct jute_reader reader = jute_reader_of(packet);
	int32_t xid = jute_read_int(&reader);
	int32_t opcode = jute_read_int(&reader);

	if (reader.failed) {
		zk_stream_fail(stream, ZOOKEEPER_CLOSE_BAD_INPUT,
		               "a packet of %zu bytes is too short for a request", packet.size);
		return;
	}
	stream->local_run++;
	if (lacks_required_sasl(stream) && opcode != ZK_OP_SASL && opcode != ZK_OP_AUTH) {
		zk_respond_and_close(
			stream, zk_call_new(stream, xid, opcode, packet.size), ZK_SASL_REQUIRED,
			ZOOKEEPER_CLOSE_AUTH_FAILED,
			"zookeeper_sasl_required is on, but the client has not logged in");
		return;
	}
	/* The responses to the first two come from the leader.  The third shows no state, and its
	 * client may not be allowed to renew the session yet. */
	if (opcode != ZK_OP_PING && opcode != ZK_OP_CLOSE_SESSION && opcode != ZK_OP_SASL) {
		if (zk_session_close_if_stale(stream))
			return;
		zk_session_touch(stream);
	}
	translation_of(opcode)(stream, zk_call_new(stream, xid, opcode, packet.size), &reader);
}

static bool
is_command(struct slice bytes)
{
	for (size_t i = 0; i < ZOOKEEPER_COMMAND_SIZE; i++)
		if (bytes.bytes[i] < 'a' || bytes.bytes[i] > 'z')
			return false;
	return true;
}

/* BYTES start with four that are no acceptable length. */
static void
take_bad_length(struct zk_stream *stream, struct slice bytes, size_t size_max)
{
	struct jute_reader reader = jute_reader_of(bytes);
	bool is_first = stream->phase == ZK_PHASE_NEW;

	if (is_first && is_command(bytes))
		zk_session_on_command(stream, bytes);
	else if (is_first && bytes.bytes[0] == TLS_HANDSHAKE)
		zk_stream_fail(stream, ZOOKEEPER_CLOSE_BAD_INPUT,
		               "received TLS on a plain-text port");
	else
		zk_stream_fail(stream, ZOOKEEPER_CLOSE_BAD_INPUT,
		               "the length of a %s is %d, but must be 0 to %zu bytes",
		               is_first ? "connect request" : "request", jute_read_int(&reader),
		               size_max);
}

static bool
discards_input(const struct zk_stream *stream)
{
	return stream->phase == ZK_PHASE_COMMAND || stream->phase == ZK_PHASE_ENDED ||
	       stream->session.is_closing;
}

/*
 * The executor cannot delay the reads that a write or a barrier follows, so such a request waits
 * until their responses are sure to fit into the output and the memory budget.  A new identity also
 * waits for the earlier writes, which would have it if they were resent.
 */
static bool
waits_for_earlier_calls(const struct zk_stream *stream, struct slice packet)
{
	struct jute_reader reader = jute_reader_of(packet);
	zk_translation *translation;

	jute_read_int(&reader);
	translation = translation_of(jute_read_int(&reader));
	if (translation == zk_auth || translation == zk_sasl)
		return zk_queue_count(&stream->queue) > 0;
	return stream->queue.large_reads > 0 &&
	       (stream->queue.large_reads > READS_BEFORE_WRITE_MAX ||
	        budget_level() != BUDGET_AMPLE) &&
	       (translation == zk_write_node || translation == zk_multi ||
	        translation == zk_close_session || translation == zk_sync ||
	        translation == zk_get_ephemerals || translation == zk_who_am_i);
}

size_t
zk_requests_take(struct zk_stream *stream, struct slice bytes)
{
	size_t taken = 0, unsent_below = zk_stream_unsent(stream) - stream->output.size;
	size_t unsent_max = budget_allowance(stream->inner, UNSENT_MAX);

	stream->is_blocked = false;
	while (!discards_input(stream)) {
		struct slice rest = {bytes.bytes + taken, bytes.size - taken}, packet = {0};
		bool is_first = stream->phase == ZK_PHASE_NEW;
		size_t used, size_max = packet_size_max(stream);
		int error = jute_packet_parse(rest, size_max, &packet, &used);

		budget_expect(stream->inner, used);
		if (error == SYNOD_RETRY)
			return taken;
		stream->needs_polling =
			stream->local_run >= LOCAL_RUN_MAX ||
			unsent_below + stream->output.size + stream->queue.held_bytes >= unsent_max;
		stream->is_blocked = stream->needs_polling || !zk_queue_has_room(stream) ||
		                     waits_for_earlier_calls(stream, packet);
		if (stream->is_blocked)
			return taken;
		if (error != SYNOD_OK)
			take_bad_length(stream, rest, size_max);
		else if (is_first)
			zk_session_on_connect(stream, packet);
		else
			take_request(stream, packet);
		budget_expect(stream->inner, 0);
		taken += used;
	}
	return bytes.size;
}
