/*
 * A pending request, from its arrival until its response is written: a common header, and a part
 * for its kind.
 *
 * The member allocates and frees it (server/member/request/pending.h).  While the executor holds
 * it, as a posted item or with an entry to apply, the member does not touch it.  This folder is
 * all that the executor and the watches know of the member.
 */
#ifndef SERVER_MEMBER_PENDING_PENDING_H
#define SERVER_MEMBER_PENDING_PENDING_H

#include "server/namespace/namespace.h"
#include "server/network/client/clients.h"
#include "shared/base/error.h"
#include "shared/protocol/trace.h"

#define NO_SESSION_TEXT "this connection has no session: open or attach one"

/* What came of a request, as far as this member has heard. */
struct pending_outcome {
	bool is_known;   /* it was answered */
	bool has_branch; /* of a transaction: */
	bool is_then;    /* which of both it was */
	int error;
	uint64_t revision;
	uint64_t session; /* of SESSION_OPEN; the lease of LEASE_GRANT */
};

/* What the executor waits for before it responds. */
struct pending_wait {
	uint64_t revision;     /* to be applied; for a held response, its events to be sent */
	uint64_t slot;         /* to be applied: a confirmed read index */
	size_t response_bytes; /* not 0: memory or bandwidth for a response of this size */
};

/* For the metrics, the log of slow requests and the audit log. */
struct pending_log {
	char subject[120]; /* the path, perhaps truncated */
	struct trace trace;
	struct buffer audit; /* server/member/request/audit.h */
	/* 0: the stage did not happen here.  A read is "chosen" when the executor gets it. */
	uint64_t started_us, proposed_us, chosen_us, applied_us, answered_us;
};

/* A request that goes through the Paxos log: server/member/request/write.c. */
struct pending_write {
	struct { /* in the fair queue */
		struct flow *flow;
		size_t cost;
		uint64_t begun_us;
		bool is_in_flight, exceeds_share;
	} turn;
	uint64_t slot;        /* for which this member has proposed it, */
	uint64_t target, tag; /* or the leader that it was forwarded to, and its number there */
	struct buffer forwarded_identities; /* the storage of `identities`, without a client */
	struct buffer
		login; /* that the write is checked against when it is applied; may be empty */
};

/* server/member/request/read.c */
struct pending_read {
	bool is_ordered;       /* between two writes of its session: server/executor/ordered.h */
	uint64_t after_seq;    /* the first of these writes */
	uint64_t stale_ms;     /* of a local read */
	bool sets_watch;       /* it may set path watches */
	unsigned watch_shares; /* reserved for them against the client's limits, and not yet used */
};

/* WATCH and UNWATCH: server/member/request/watch.c. */
struct pending_watch {
	uint64_t order;     /* among these requests of its client */
	bool is_starting;   /* a WATCH that is counted in client->starting */
	bool returns_share; /* an UNWATCH whose watch counted against the client's limits */
};

/* A request about the connection or the member, such as LOGIN or STATUS. */
struct pending_control {
	struct admission *admission; /* LOGIN, AUTH_ADD: the login state if it succeeds */
	bool has_moved; /* SESSION_ATTACH: the session is recorded with another address */
};

struct pending {
	struct actor_item item;
	struct pending *next; /* in a list of the present holder */

	struct connection *connection; /* where the response goes; one reference */
	struct client *client;         /* NULL: the request is from another member */
	uint64_t origin, origin_tag; /* the member that forwarded it, or 0, and its number there */
	uint64_t session;
	struct slice identities; /* for node ACLs, as of its arrival */

	uint64_t xid, started_ms;
	uint8_t op, consistency;
	bool is_paid_for; /* a session, lease or watch is reserved against the client's limits */
	uint8_t *body;    /* what the executor needs, or the whole request of a queued write */
	size_t body_size;

	/* A packed response that is not written at once: it waits for the events that it reflects,
	 * or pending_is_answered_by_member(). */
	struct buffer response;
	bool is_silent;  /* the member made the request: the client gets no response */
	bool is_overdue; /* the response was held for too long: the client gets BUSY instead */
	struct pending_wait wait;
	struct pending_outcome outcome;
	struct pending_log log;

	union { /* selected by pending_kind() */
		struct pending_write write;
		struct pending_read read;
		struct pending_watch watch;
		struct pending_control control;
	};
};

enum pending_kind {
	PENDING_WRITE,
	PENDING_READ,
	PENDING_WATCH,
	PENDING_CONTROL
};

static inline enum pending_kind
pending_kind(const struct pending *pending)
{
	switch (op_class(pending->op)) {
	case OP_CLASS_WRITE: return PENDING_WRITE;
	case OP_CLASS_READ: return PENDING_READ;
	case OP_CLASS_WATCH: return PENDING_WATCH;
	default: return op_is_logged(pending->op) ? PENDING_WRITE : PENDING_CONTROL;
	}
}

/* For code that handles every kind, these two return the part, or zeros for another kind. */
static inline struct pending_read
pending_as_read(const struct pending *pending)
{
	return pending_kind(pending) == PENDING_READ ? pending->read : (struct pending_read){0};
}

static inline struct pending_write
pending_as_write(const struct pending *pending)
{
	return pending_kind(pending) == PENDING_WRITE ? pending->write : (struct pending_write){0};
}

/* Who asks, see struct client; as a C string too. */
static inline struct slice
pending_user(const struct pending *pending)
{
	return slice_of(pending->client != NULL ? pending->client->user : "");
}

/* The same with the secret that has made him that: struct access_login. */
static inline struct slice
pending_login(const struct pending *pending)
{
	const struct admission *admission =
		pending->client != NULL ? pending->client->admission : NULL;

	return admission != NULL ? admission_login(admission) : pending_user(pending);
}

static inline struct requester
pending_caller(const struct pending *pending)
{
	return (struct requester){.user = pending_user(pending),
	                          .identities = pending->identities,
	                          .session = pending->session};
}

static inline bool
pending_is_answered_by_member(const struct pending *pending)
{
	return pending->op == OP_SESSION_OPEN || pending->op == OP_SESSION_ATTACH ||
	       pending->op == OP_SESSION_RESUME || pending->op == OP_SESSION_CLOSE ||
	       pending->op == OP_SESSIONS || pending->op == OP_LOGIN ||
	       pending->op == OP_AUTH_ADD || pending->op == OP_TRANSFER;
}

static inline bool
pending_has_succeeded(const struct pending *pending)
{
	return pending->outcome.is_known && pending->outcome.error == SYNOD_OK;
}

/* A WATCH has begun, or never will. */
void pending_started(struct pending *pending);

/* Write the answer of PENDING with RESULT (one packed element; empty: nil) to its connection, as a
 * RESPONSE or FORWARDED frame.  SCRATCH is reused memory. */
void pending_answer(struct pending *pending, int error, uint64_t revision, uint64_t stale_ms,
                    struct slice result, struct buffer *scratch);
/* The same with a response that is already packed. */
void pending_write(struct pending *pending, struct slice packed, struct buffer *scratch);

#endif
