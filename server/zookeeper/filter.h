/*
 * ZooKeeper's client protocol as a filter over a stream.
 *
 * The filter turns a client's packets into native frames, and the member's frames into packets.
 * The member sees an ordinary client with its true address and certificate.
 * docs/internals/gateways.md describes the translation.
 *
 * All functions may be called from any thread.
 */
#ifndef SERVER_ZOOKEEPER_FILTER_H
#define SERVER_ZOOKEEPER_FILTER_H

#include "shared/base/clock.h"
#include "shared/net/transport.h"

#define ZOOKEEPER_COMMAND_SIZE 4
#define ZOOKEEPER_OPCODES      128 /* counters of requests: see zookeeper_opcode_index() */

struct zookeeper_filter;

struct zookeeper_filter_options {
	struct transport *transport; /* for timers; must outlive the filter and its streams */
	struct clock *clock;
	unsigned timeout_min_ms, timeout_max_ms; /* of sessions */
	bool requires_sasl;                      /* before every request but auth */
	/*
	 * The next two are called only from the member's stream_write() or stream_flush() of its
	 * HELLO, so they run in the member's actor.
	 *
	 * Return why no session can be served now, as a static text; else NULL, with the newest
	 * revision that this member knows to be chosen in *REVISION.
	 */
	const char *(*admit)(void *owner, uint64_t *revision);
	/* STREAM began with the lower-case letters WORD.  Call zookeeper_stream_reply(), now or
	 * later; retain STREAM for the latter. */
	void (*on_command)(void *owner, struct stream *stream, const char *word);
	void *owner;
};

/* Why the filter closed a connection. */
enum zookeeper_close_cause {
	ZOOKEEPER_CLOSE_BAD_INPUT,     /* a bad length, handshake or opcode */
	ZOOKEEPER_CLOSE_UNAVAILABLE,   /* no leader, an election, or a feature level below 2 */
	ZOOKEEPER_CLOSE_CLIENT_AHEAD,  /* the client has seen a later zxid than this member */
	ZOOKEEPER_CLOSE_SESSION_ENDED, /* expired, unknown, or a wrong password */
	ZOOKEEPER_CLOSE_SESSION_MOVED,
	ZOOKEEPER_CLOSE_AUTH_FAILED,
	ZOOKEEPER_CLOSE_LIMIT, /* of the member, the user or the address; or a slow reader */
	ZOOKEEPER_CLOSE_CAUSES
};

/* Packets, and the time from a request to its response. */
struct zookeeper_traffic {
	uint64_t received, sent;
	uint64_t outstanding; /* requests without a response */
	uint64_t responses;   /* that the latencies cover */
	uint64_t latency_min_ms, latency_max_ms, latency_total_ms;
};

struct zookeeper_statistics {
	struct zookeeper_traffic traffic; /* since the last reset */
	uint64_t requests[ZOOKEEPER_OPCODES];
	uint64_t closes[ZOOKEEPER_CLOSE_CAUSES];
};

struct zookeeper_stream_statistics {
	struct zookeeper_traffic traffic; /* since the last reset */
	uint64_t session;                 /* 0: none yet */
	unsigned timeout_ms;
	uint64_t established_ms; /* Unix time */
	/* Of the last response; the opcode is 0 before the first. */
	int32_t last_opcode, last_xid;
	uint64_t last_zxid;
	uint64_t last_response_ms; /* Unix time */
	uint64_t last_latency_ms;
};

/* The index in `requests` of an opcode that zk_opcode_name() knows. */
static inline unsigned
zookeeper_opcode_index(int opcode)
{
	return (unsigned)opcode % ZOOKEEPER_OPCODES;
}

struct zookeeper_filter *zookeeper_filter_new(const struct zookeeper_filter_options *options);

/* Its streams must have closed.  Accepts NULL. */
void zookeeper_filter_free(struct zookeeper_filter *filter);

void zookeeper_filter_statistics(struct zookeeper_filter *filter,
                                 struct zookeeper_statistics *statistics);

/* Reset the traffic; the other counters only grow. */
void zookeeper_filter_reset(struct zookeeper_filter *filter);

/* A label for metrics, such as "bad_input". */
const char *zookeeper_close_cause_name(enum zookeeper_close_cause cause);

/* Take over INNER, an accepted stream that has not been started.  The result is used like any
 * accepted stream.  Returns NULL, and releases INNER, when memory runs out. */
struct stream *zookeeper_stream_new(struct zookeeper_filter *filter, struct stream *inner);

/* The stream below STREAM; NULL if STREAM does not come from zookeeper_stream_new(). */
struct stream *zookeeper_stream_inner(struct stream *stream);

/* Send TEXT as the response to a four-letter command, and close. */
void zookeeper_stream_reply(struct stream *stream, struct slice text);

void zookeeper_stream_statistics(struct stream *stream,
                                 struct zookeeper_stream_statistics *statistics);
void zookeeper_stream_reset(struct stream *stream);

#endif
