/*
 * The order of a connection's output.
 *
 * Responses leave in the order of their requests, and their zxid never decreases.  An event leaves
 * after the responses that the member sent before it, and before any response that shows a state
 * as new as the event.  It also waits for a write that is being resent, which may be older.
 */
#ifndef SERVER_ZOOKEEPER_QUEUE_H
#define SERVER_ZOOKEEPER_QUEUE_H

#include "server/zookeeper/stream.h"

void zk_queue_init(struct zk_queue *queue);

/* Drop all calls and free the memory; a delayed closeSession is still sent.  The queue can be used
 * again. */
void zk_queue_clear(struct zk_stream *stream);

static inline uint32_t
zk_queue_count(const struct zk_queue *queue)
{
	return (uint32_t)(queue->next - queue->first);
}

/* Return the oldest call of a queue that is not empty. */
struct zk_call *zk_queue_first(const struct zk_queue *queue);

/* Return true if another call stays within the member's limits for one connection. */
bool zk_queue_has_room(const struct zk_stream *stream);

/* The bytes that all calls have saved or collected. */
size_t zk_queue_bytes(const struct zk_queue *queue);

/* Add a call for a request of SIZE bytes.  Pointers to other calls become invalid. */
struct zk_call *zk_call_new(struct zk_stream *stream, int32_t xid, int32_t opcode, size_t size);

/* Return NULL unless ID is a call that still needs its response. */
struct zk_call *zk_call_find(struct zk_stream *stream, uint64_t id);

void zk_call_set_barrier(struct zk_stream *stream, struct zk_call *call);
void zk_call_set_large_reads(struct zk_stream *stream, struct zk_call *call, uint32_t count);

/* The member has responded to CALL with SIZE bytes that are true at REVISION. */
void zk_call_note_response(struct zk_stream *stream, struct zk_call *call, uint64_t revision,
                           size_t size);

/* Start the response to CALL, and return the buffer to which its record is appended. */
struct buffer *zk_response_begin(struct zk_stream *stream, struct zk_call *call);
void zk_response_end(struct zk_stream *stream, struct zk_call *call);

/* Respond without a record, or to a SASL request with a null token. */
void zk_respond(struct zk_stream *stream, struct zk_call *call, int error);

/* The same, and close afterwards.  Further requests are discarded, and WHY is logged. */
void zk_respond_and_close(struct zk_stream *stream, struct zk_call *call, int error,
                          enum zookeeper_close_cause cause, const char *why);

/* The response passes a large read that waits for its turn.  Clients recognize it by its xid. */
void zk_respond_to_ping(struct zk_stream *stream, struct zk_call *call);
/* Send such a response at once, without a call. */
void zk_write_ping_response(struct zk_stream *stream);

/* End the first call, whose response the caller has put into the output. */
void zk_call_end_first(struct zk_stream *stream);

/* REVISION orders the event among the responses.  ZXID is that of its change, or ZK_NO_ZXID. */
#define ZK_NO_ZXID (-1)
void zk_event_send(struct zk_stream *stream, uint64_t revision, int64_t zxid, int32_t type,
                   struct slice path);

#endif
