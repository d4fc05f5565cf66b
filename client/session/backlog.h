/*
 * Backlogs: calls of one kind in their order, those to be sent and those that were sent.
 *
 * Writes, reads and local reads have a backlog each, so that one kind being refused
 * does not hold up the others.
 *
 * A transient refusal ("no leader at the moment") puts the backlog in trouble: after
 * a pause everything unanswered is sent again in order, at first one call at a time, then
 * one more for each that gets through: a member that could not take them all would have to
 * refuse them all again.  The pause is an eighth of the time the trouble
 * has lasted, from 5 ms to 250 ms, with jitter: a short outage is hardly
 * prolonged and a long one costs little.
 */
#ifndef CLIENT_SESSION_BACKLOG_H
#define CLIENT_SESSION_BACKLOG_H

#include "client/session/call.h"
#include "shared/net/window.h"

/* No more is sent while so much is unanswered: pings and keepalives leave behind it. */
#define BACKLOG_SENT_MAX (2u << 20)
/* The same at most over a long round trip, where most of it is in transit.  Reads have the rest of
 * AWAITED_BYTES_MAX. */
#define BACKLOG_DISTANT_MAX (6u << 20)

struct backlog {
	struct call_list queue; /* to be sent */
	struct call_list sent;  /* on this connection; those refused since have xid 0 */
	unsigned window;        /* calls that may be sent and unanswered */
	unsigned sent_count;
	size_t sent_bytes;
	size_t distant_bytes; /* replaces BACKLOG_SENT_MAX if it is larger */
	bool is_alone;        /* there has been no other among the sent since the last was sent */
	struct distance distance;
	struct window path;
	uint64_t retry_us;         /* send everything again then; 0: no need */
	uint64_t trouble_since_us; /* 0: none */
	uint64_t refused_us;       /* of the last refusal */
	int trouble_error; /* the last transient refusal; SYNOD_OK: none since the last success */
};

void backlog_init(struct backlog *backlog);

/* The next call may be sent. */
bool backlog_is_open(const struct backlog *backlog);

/* Move the first of the queue to the sent. */
struct call *backlog_send(struct backlog *backlog);

/* Take CALL out of whichever list it is in; calls in the queue have IS_SENT false. */
void backlog_remove(struct backlog *backlog, struct call *call, bool is_sent);

/* Put everything that was sent back in front of the queue, in order. */
void backlog_go_back(struct backlog *backlog);

/* Put a write back among the queue's, by its number; after backlog_go_back(). */
void backlog_insert_by_seq(struct backlog *backlog, struct call *call);

/* A call was refused for now with ERROR; CHANCE is a random number. */
void backlog_on_refusal(struct backlog *backlog, int error, uint64_t now_us, uint64_t chance);

/* A call was answered for good. */
void backlog_on_answer(struct backlog *backlog);

/* CALL, which is still among the sent, has its answer: learn the distance and the rate from it. */
void backlog_measure(struct backlog *backlog, const struct call *call, uint64_t now_us);

/* There is a new connection: no need to wait. */
void backlog_on_connection(struct backlog *backlog);

/* Forget old refusals whose calls have ended without a response, as by a timeout. */
void backlog_expire_refusals(struct backlog *backlog, uint64_t now_us);

#endif
