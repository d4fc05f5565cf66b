/*
 * A ZooKeeper filter between a scripted client and a scripted member, in one thread.
 *
 * The rig decodes every native request with the member's own decoders, and stops at one that the
 * member would refuse as malformed.  Time passes only in rig_advance().
 */
#ifndef TESTS_SUPPORT_ZOOKEEPER_RIG_H
#define TESTS_SUPPORT_ZOOKEEPER_RIG_H

#include "server/zookeeper/filter.h"
#include "shared/protocol/protocol.h"
#include "shared/zookeeper/jute.h"

#define RIG_TIMEOUT_MIN_MS 4000
#define RIG_TIMEOUT_MAX_MS 40000
#define RIG_SESSION        7
#define RIG_LAST_SEQ       5000 /* of a session when it is opened */
#define RIG_REVISION       100

/* A frame from the filter.  For a keepalive, `request.xid` is its number. */
struct rig_frame {
	uint8_t type;
	struct request request;
	struct buffer bytes;
};

/* A packet from the filter, valid until the filter is called again. */
struct rig_packet {
	int32_t xid, error;
	int64_t zxid;
	struct jute_reader record;
};

struct rig {
	struct stream inner; /* first */
	struct transport transport;
	struct timer timer;
	struct clock clock;
	uint64_t now_ms, timer_ms;
	void (*fire)(void *context);
	void *fire_context;
	struct zookeeper_filter *filter;
	struct stream *stream;

	/* The client's side. */
	const struct stream_handler *handler;
	void *context;
	bool is_receiving;    /* the filter is ready for more bytes */
	bool is_finished;     /* the filter has closed the connection */
	size_t unsent;        /* what the inner stream reports as pending */
	struct buffer output; /* from `output_at`, not yet read by rig_packet() */
	size_t output_at;

	/* The member's side. */
	const char *refusal;
	char command[ZOOKEEPER_COMMAND_SIZE + 1];
	struct rig_frame *frames; /* not yet answered, oldest first */
	unsigned frame_count, frame_capacity;
	bool is_closed;
};

void rig_init(struct rig *rig);
void rig_fini(struct rig *rig);
void rig_advance(struct rig *rig, unsigned ms);

/* The client sends BYTES; none means that it closes its direction.  Needs `is_receiving`. */
void rig_send(struct rig *rig, struct slice bytes);

/* Append a connect request of 45 bytes. */
void rig_write_connect(struct buffer *out, int64_t last_zxid, int32_t timeout_ms, int64_t session);

/* Complete a handshake, and drop its response. */
void rig_connect(struct rig *rig, int32_t timeout_ms);

/* Take the next packet as bytes, or as a response or event.  Return false if there is none. */
bool rig_raw_packet(struct rig *rig, struct slice *body);
bool rig_packet(struct rig *rig, struct rig_packet *packet);

/* The member sends a frame with BODY, which is freed. */
void rig_frame(struct rig *rig, uint8_t type, struct buffer *body);

/* The member answers frame INDEX, which leaves the list.  A successful result is made up. */
void rig_answer(struct rig *rig, unsigned index, int error, uint64_t revision);

/* The same for a request, with the packed RESULT. */
void rig_answer_with(struct rig *rig, unsigned index, int error, uint64_t revision,
                     struct slice result);

void rig_notify(struct rig *rig, uint64_t revision, uint8_t type, const char *path);

#endif
