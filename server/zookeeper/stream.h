/*
 * Internal to the ZooKeeper filter: the state of one stream, and what its files share.
 *
 * Every function that takes a struct zk_stream needs the stream's mutex.  Such functions only fill
 * buffers; stream.c hands those to the client and the member after it has unlocked.
 */
#ifndef SERVER_ZOOKEEPER_STREAM_H
#define SERVER_ZOOKEEPER_STREAM_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "server/base/upload_meter.h"
#include "server/zookeeper/filter.h"
#include "shared/protocol/protocol.h"
#include "shared/zookeeper/jute.h"

#define ZK_NEVER         UINT64_MAX
#define ZK_VIRTUAL_NODES 3
#define ZK_NO_CALL       0 /* the native xid of requests that belong to no call */

struct zk_call;
struct zk_stream;

/* Handles the member's response to a native request of CALL. */
typedef void zk_continuation(struct zk_stream *stream, struct zk_call *call,
                             const struct response *response);

/* The latest native request of a call: see resend.h. */
struct zk_sent {
	uint8_t op, consistency;
	bool was_refused; /* this or an earlier request of the call */
	bool is_trial;    /* resent alone; the other refused calls follow when it is accepted */
	int refusal;      /* not SYNOD_OK: it waits to be resent */
	uint64_t due_ms;
	uint64_t at_least;
	struct buffer body;
};

/* One request of the client, from its arrival until its response is in the output. */
struct zk_call {
	uint64_t id; /* the xid of its native requests */
	int32_t xid, opcode;
	zk_continuation *on_response;
	uint64_t started_ms;
	uint64_t seq;      /* of its write, or 0 */
	uint64_t revision; /* of the state that the response shows */
	size_t cost;       /* its share of the bytes in flight */
	bool is_barrier;   /* no further request is translated until it is answered */
	bool has_revision; /* the member has responded, so later events wait for it */
	bool is_answered;
	bool is_last;           /* the connection closes after its response */
	struct buffer saved;    /* what the response needs of the request */
	struct buffer response; /* the packet, while an earlier call is unanswered */
	uint32_t large_reads;   /* its reads whose result can be as large as a node */
	struct zk_sent sent;
	/* The state of a call with several steps. */
	uint32_t count;    /* names collected, operations of a multi, or responses awaited */
	uint64_t as_of;    /* the revision of a listing's first page, or 0 */
	uint32_t restarts; /* of a listing */
	bool is_root, is_record, sets_watch;
	size_t reads_at, reads_end, results_at; /* multiRead: offsets in `saved` */
	size_t count_at;                        /* and that of a listing's count in `response` */
	/* The error that the filter has found in operation `refused_index` of a write. */
	int refusal;
	uint32_t refused_index;
	bool has_probe; /* that operation was sent in another form, to find an earlier error */
};

/* The calls from `first` up to `next`, in a ring, and the events that wait for some of them. */
struct zk_queue {
	struct zk_call *calls;
	uint32_t capacity; /* 0, or a power of two */
	uint64_t first, next;
	uint32_t window; /* how many calls may be in flight at present */
	size_t cost;
	uint32_t barriers;
	uint32_t large_reads;   /* of the unanswered calls */
	uint32_t refused_count; /* calls with `was_refused` */
	uint32_t held_count;    /* calls with `has_revision` */
	size_t held_bytes;      /* of complete responses */
	size_t expected_bytes;  /* of a listing whose pages are being collected */
	struct buffer events;   /* [long revision, packet]... */
	size_t events_at;
	struct buffer *open; /* the response that is being written, and its offset */
	size_t open_at;
};

struct zk_session {
	uint64_t id; /* 0 until the handshake is complete */
	unsigned timeout_ms;
	unsigned resend_max_ms; /* how long a request may be refused */
	uint8_t password[ZK_PASSWORD_SIZE];
	uint64_t seq, acknowledged;
	uint64_t at_least; /* the highest revision received from the member */
	uint64_t zxid;     /* the highest revision sent to the client */
	uint64_t renewed_ms;
	uint64_t confirmed_ms;   /* a leader has renewed it at this time or later */
	bool needs_renewal;      /* a packet has arrived since the last keepalive */
	unsigned unconfirmed;    /* keepalives without an answer */
	uint64_t unconfirmed_ms; /* since when */
	uint64_t round_ms;       /* the next `confirmed_ms` */
	unsigned round_left;     /* the answers that are needed for that */
	bool has_digest;         /* an identity that the scheme `auth` can stand for */
	struct buffer sasl_id;   /* another one; empty without a SASL login */
	bool is_closing;         /* a call that ends the connection is in flight */
	uint64_t delayed_close;  /* the id of a closeSession that is not sent yet, or ZK_NO_CALL */
};

enum zk_phase {
	ZK_PHASE_NEW,
	ZK_PHASE_COMMAND, /* a four-letter command has arrived */
	ZK_PHASE_SESSION, /* the handshake has arrived */
	ZK_PHASE_ENDED,   /* nothing is translated any more */
};

struct zk_stream {
	struct stream base;
	struct zookeeper_filter *filter;
	struct stream *inner;
	const struct stream_handler *handler;
	void *context;
	atomic_uint references;

	/* Guarded by the filter's mutex. */
	TAILQ_ENTRY(zk_stream) link;
	uint64_t due_ms;            /* ZK_NEVER: not in the filter's list */
	struct zk_stream *next_due; /* used only by the timer */

	pthread_mutex_t mutex; /* for all below */
	uint64_t now_ms;       /* when the mutex was taken */
	uint64_t active_ms; /* when something last passed; 0: the buffers have been freed since */
	uint64_t scheduled_ms;
	enum zk_phase phase;
	char command[ZOOKEEPER_COMMAND_SIZE + 1];
	bool is_command_due; /* on_command is to be called */

	/* From the client to the member. */
	struct buffer input; /* bytes that are not translated yet, from `input_at` */
	size_t input_at;
	bool is_blocked;     /* a whole packet in `input` has to wait */
	bool needs_polling;  /* and no response will end that wait */
	bool holds_inner;    /* stream_receive() is owed to the inner stream */
	bool is_input_ended; /* the client has closed its direction */
	unsigned local_run;  /* requests since the member last took frames */
	size_t polled_size;  /* what was unsent at the last poll */
	struct buffer body;  /* of the native request that is being built */
	struct buffer frames;
	struct buffer delivered; /* the frames that the member holds */
	bool is_delivering;
	struct upload_meter upload;
	bool is_uploading; /* a packet has arrived slowly since the last confirmed renewal */

	/* From the member to the client. */
	struct buffer output;
	struct buffer spare; /* swapped with `output` for writing */
	size_t writing_size; /* the end of `spare` that the inner stream has yet to get */
	bool is_writing;
	size_t charged_input, charged_requests, charged_output; /* shared/net/budget.h */

	bool is_finished; /* the inner stream has been told to finish */
	bool is_inner_closed, is_close_reported;
	int close_error;

	struct zk_session session;
	struct zk_queue queue;
	/* The client has registered an instance of Spring Cloud, as it does on each connection. */
	bool is_spring;
	int root_children_extra; /* turns the root's count of children into what clients see */
	uint8_t virtual_watches[ZK_VIRTUAL_NODES]; /* PATH_WATCH_BIT() of each kind */
	struct zookeeper_stream_statistics statistics;
	uint64_t last_response_ms;
};

/* ---- filter.c ---- */

const struct zookeeper_filter_options *zk_filter_options(const struct zookeeper_filter *filter);

/* Have zk_stream_on_timer() called at DUE_MS or soon after; ZK_NEVER: not at all. */
void zk_filter_schedule(struct zk_stream *stream, uint64_t due_ms);

/* Return true if all streams together have so much in flight that each gets one call at a time. */
bool zk_filter_is_crowded(struct zookeeper_filter *filter);

void zk_count_request(struct zk_stream *stream, const struct zk_call *call);
void zk_count_response(struct zk_stream *stream, const struct zk_call *call);
void zk_count_abandoned(struct zk_stream *stream, const struct zk_call *call);
void zk_count_event(struct zk_stream *stream);

/* Count a close, and log WHY unless it is NULL.  The log is rate-limited. */
void zk_report_close(struct zk_stream *stream, enum zookeeper_close_cause cause, const char *why);
void zk_report_refusal(struct zk_stream *stream, const struct zk_call *call, const char *why);

/* ---- stream.c ---- */

/* Takes the mutex itself. */
void zk_stream_on_timer(struct zk_stream *stream);

/* Report the cause, send what is in the output, and close. */
__attribute__((format(printf, 3, 4))) void
zk_stream_fail(struct zk_stream *stream, enum zookeeper_close_cause cause, const char *format, ...);

/* The bytes that the client has not taken yet. */
size_t zk_stream_unsent(struct zk_stream *stream);

/* ---- requests.c ---- */

/* Translate the packets at the start of BYTES, as far as flow control allows.  Returns the number
 * of bytes used. */
size_t zk_requests_take(struct zk_stream *stream, struct slice bytes);

/* Answer CALL with a marshalling error, and return true, if READER has failed. */
bool zk_request_is_malformed(struct zk_stream *stream, struct zk_call *call,
                             const struct jute_reader *reader);

/* ---- native.c ---- */

/* Return the empty buffer for the body of the next native request. */
struct buffer *zk_native_body(struct zk_stream *stream);

/* Return true if that body does not fit into a frame. */
bool zk_native_is_too_large(const struct zk_stream *stream);

/* Pass a complete REQUEST to the member. */
void zk_native_frame(struct zk_stream *stream, const struct request *request);

/* Send REQUEST, with the body from zk_native_body(). */
void zk_native_send(struct zk_stream *stream, struct request request);

/* The same for a write or read of CALL, in the order of the session's other requests.  If the
 * body is too large, CALL is answered with an error instead. */
void zk_native_ordered(struct zk_stream *stream, struct zk_call *call, uint8_t op,
                       zk_continuation *on_response);

/* Ask for the newest revision of the ensemble. */
void zk_native_sync(struct zk_stream *stream, struct zk_call *call, zk_continuation *on_response);

/* Append a transaction up to its COUNT operations; and one such operation. */
void zk_native_transaction(struct buffer *body, uint32_t count);
void zk_native_step(struct buffer *body, const struct operation *operation,
                    const struct condition *condition);

/* Return a cursor at the first field of a successful response's result. */
struct cursor zk_native_result(const struct response *response);

/* ZooKeeper's code for a native error; ZK_CONNECTION_LOSS if it has none. */
int zk_native_error(int error);

/* Log the member's explanation if RESPONSE is a refusal, such as a denied permission. */
void zk_native_log_error(struct zk_stream *stream, const struct zk_call *call,
                         const struct response *response);

/* Handle frames from the member. */
void zk_native_take(struct zk_stream *stream, struct slice frames);

#endif
