/*
 * The ZooKeeper filter with any bytes from its client, and a member that answers in any order.
 *
 * The first byte seeds the member and the sizes of the pieces; if it is odd, a handshake comes
 * first.  The rig checks that every native request is valid.  This file checks that each request
 * gets one response, in order, and that the zxid never decreases.
 */
/* test: subject=zookeeper */
#include "server/base/log.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/support/zookeeper_rig.h"

#define PIECE_SIZE_MAX 200
#define IDLE_STEPS_MAX 100

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static unsigned
draw(uint32_t *seed, unsigned bound)
{
	*seed = *seed * 1664525 + 1013904223;
	return (*seed >> 8) % bound;
}

static void
answer_one(struct rig *rig, uint32_t *seed, uint64_t *revision)
{
	static const int errors[] = {SYNOD_NOT_FOUND, SYNOD_DENIED, SYNOD_QUOTA, SYNOD_CONFLICT,
	                             SYNOD_RETRY};
	unsigned index = draw(seed, rig->frame_count);
	bool may_fail = rig->frames[index].type == FRAME_REQUEST &&
	                rig->frames[index].request.op != OP_SESSION_OPEN &&
	                rig->frames[index].request.xid != 0;

	*revision += draw(seed, 2);
	if (rig->frames[index].type == FRAME_REQUEST && draw(seed, 4) == 0)
		rig_notify(rig, *revision, ZK_NODE_DELETED, "/a");
	rig_answer(rig, index, may_fail && draw(seed, 4) == 0 ? errors[draw(seed, 5)] : SYNOD_OK,
	           *revision);
}

static bool
has_calls(struct rig *rig)
{
	struct zookeeper_stream_statistics statistics;

	zookeeper_stream_statistics(rig->stream, &statistics);
	return statistics.traffic.outstanding > 0;
}

static void
run(struct rig *rig, uint32_t seed, struct slice input)
{
	uint64_t revision = RIG_REVISION;
	unsigned idle_steps = 0;

	while (!rig->is_closed &&
	       (input.size > 0 || rig->frame_count > 0 || !rig->is_receiving || has_calls(rig))) {
		size_t size = 1 + draw(&seed, PIECE_SIZE_MAX);

		if (rig->is_receiving && input.size > 0 && draw(&seed, 4) > 0) {
			size = size < input.size ? size : input.size;
			rig_send(rig, (struct slice){input.bytes, size});
			input = (struct slice){input.bytes + size, input.size - size};
		} else if (rig->frame_count > 0) {
			answer_one(rig, &seed, &revision);
			idle_steps = 0;
		} else if (!rig->is_receiving || has_calls(rig)) {
			CHECK(++idle_steps < IDLE_STEPS_MAX);
			rig_advance(rig, 10);
		}
	}
}

/* A request may have the xid of events too. */
static bool
is_event(struct rig_packet packet)
{
	return packet.zxid == -1 ||
	       (packet.xid == ZK_XID_EVENT && jute_read_int(&packet.record) == ZK_NODE_DELETED &&
	        jute_read_int(&packet.record) == ZK_STATE_CONNECTED);
}

static bool
next_response(struct rig *rig, struct rig_packet *packet)
{
	while (rig_packet(rig, packet))
		if (!is_event(*packet))
			return true;
	return false;
}

static void
check_responses(struct rig *rig, struct slice input)
{
	struct rig_packet response;
	struct slice request;
	int64_t zxid = 0;
	size_t used;

	while (jute_packet_parse(input, ZK_PACKET_SIZE_MAX, &request, &used) == SYNOD_OK) {
		struct jute_reader reader = jute_reader_of(request);
		int32_t xid = jute_read_int(&reader);
		int32_t opcode = jute_read_int(&reader);

		if (!next_response(rig, &response)) {
			CHECK(rig->is_closed);
			return;
		}
		CHECK(response.xid == (opcode == ZK_OP_PING ? ZK_XID_PING : xid));
		/* Like ZooKeeper's, a refused SASL login has a null token. */
		if (opcode == ZK_OP_SASL && response.error != ZK_OK)
			CHECK(jute_read_int(&response.record) == -1);
		CHECK(response.error == ZK_OK || jute_rest(&response.record).size == 0);
		if (opcode != ZK_OP_AUTH) {
			CHECK(response.zxid >= zxid);
			zxid = response.zxid;
		}
		input = (struct slice){input.bytes + used, input.size - used};
	}
	CHECK(!next_response(rig, &response));
}

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct slice input;
	struct rig rig;

	if (size == 0)
		return 0;
	input = (struct slice){bytes + 1, size - 1};
	log_threshold = LOG_LEVEL_ERROR;
	rig_init(&rig);
	if (bytes[0] % 2 == 1)
		rig_connect(&rig, RIG_TIMEOUT_MAX_MS);
	run(&rig, bytes[0], input);
	if (bytes[0] % 2 == 1)
		check_responses(&rig, input);
	rig_fini(&rig);
	return 0;
}
