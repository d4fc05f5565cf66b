/*
 * A pending request: from its arrival until its answer has been written.
 *
 * Made and freed by the member.  While the executor holds it (posted as an item,
 * or attached to an entry that it applies) the member does not touch it; the
 * executor writes the answer and hands it back.
 */
#ifndef SERVER_NETWORK_PENDING_H
#define SERVER_NETWORK_PENDING_H

#include "server/namespace/namespace.h"
#include "server/network/client/clients.h"
#include "server/paxos/entry.h"
#include "shared/protocol/trace.h"

/* What came of a request, as far as this member has heard. */
struct pending_outcome {
	bool is_known;   /* it was answered */
	bool has_branch; /* of a transaction: */
	bool is_then;    /* which of both it was */
	int error;
	uint64_t revision;
	uint64_t session; /* of SESSION_OPEN; the lease of LEASE_GRANT */
};

struct pending {
	struct actor_item item; /* to the executor (reads) */
	struct pending *next;   /* in a list of the present holder */
	/* Where the answer goes.  Exactly one: */
	struct client *client;         /* a client of this member */
	uint64_t origin;               /* the member that forwarded it (0: none) */
	uint64_t origin_tag;           /* its number there */
	struct connection *connection; /* the client's or the origin's; one reference */
	/* What was asked. */
	uint64_t xid;
	uint8_t op;
	char subject[120]; /* the path that it is about, perhaps cut; "": none */
	struct trace trace;
	uint8_t consistency;
	bool is_ordered; /* a read between two writes of its session: server/executor/ordered.h */
	uint64_t after_seq; /* the first of these writes */
	uint64_t session;
	/* For node ACLs, as of its arrival.  They point into client->identities, or the buffer. */
	struct slice identities;
	struct buffer forwarded_identities;
	uint64_t started_ms;
	/* When it came, was proposed, was chosen (a read: could be answered), was applied, and was
	 * answered; 0: that did not happen here. */
	uint64_t started_us, proposed_us, chosen_us, applied_us, answered_us;
	struct entry *entry; /* a write, until it is proposed */
	uint8_t *body;       /* a read's operation, or what SESSION_ATTACH needs */
	size_t body_size;
	/* Where it stands. */
	struct flow *flow; /* a write's turn: server/member/request/turns.c */
	size_t cost;
	uint64_t begun_us;
	bool is_under_way, is_in_turn;
	uint64_t tag;         /* forwarded to the leader under this number */
	uint64_t target;      /* ... which is this member */
	uint64_t index;       /* apply up to this revision first, */
	uint64_t read_slot;   /* and up to this slot: a confirmed read index */
	uint64_t slot;        /* a write that was proposed: its own */
	uint64_t stale_ms;    /* a local read */
	size_t awaited_bytes; /* not 0: its response has had to wait, and has so many bytes */
	/* The response as one packed element, where it is not written at once: SESSION_OPEN and
	 * SESSION_ATTACH are answered through the member, which binds the connection first; others
	 * wait for the events that they reflect. */
	struct buffer response;
	struct pending_outcome outcome;
	bool has_moved;     /* SESSION_ATTACH: the session is recorded with another address */
	bool is_silent;     /* the member made the request: the client gets no response */
	bool is_overdue;    /* its response was held for too long: the client gets BUSY instead */
	bool is_paid_for;   /* a session or a watch was taken for it, see network/limits.h */
	bool returns_share; /* an UNWATCH: its watch was paid for */
	bool sets_watch;    /* it may set path watches: server/member/request/watch_shares.h */
	unsigned watch_shares; /* taken for them, and not yet used */
	struct buffer note;    /* what the audit trail is to say: server/member/request/audit.h */
	struct admission *admission; /* a LOGIN: what it would be let in by */
	bool is_starting;            /* a WATCH that is counted in client->starting */
	uint64_t order;              /* of a WATCH or UNWATCH among its client's */
};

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
	return (struct requester){pending_user(pending), pending->identities, pending->session};
}

static inline bool
pending_is_answered_by_member(const struct pending *pending)
{
	return pending->op == OP_SESSION_OPEN || pending->op == OP_SESSION_ATTACH ||
	       pending->op == OP_SESSION_RESUME || pending->op == OP_SESSION_CLOSE ||
	       pending->op == OP_SESSIONS || pending->op == OP_LOGIN ||
	       pending->op == OP_AUTH_ADD || pending->op == OP_TRANSFER;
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
