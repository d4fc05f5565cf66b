/*
 * A question: one request to one member, on a short connection of its own.
 *
 * For what is asked of a particular member, or by somebody who has no session.  Runs in
 * an actor of the caller's, whose handler gives items to connection_on_item().
 *
 * An address that may lead to several members gets several connection attempts.  The request is
 * sent only once: to the first member that has a leader, or else to the first that has responded.
 */
#ifndef SHARED_QUESTION_H
#define SHARED_QUESTION_H

#include "shared/net/connection.h"

#define QUESTION_TEXT_MAX     512
#define QUESTION_DIAL_MS      1000
#define QUESTION_ATTEMPTS_MAX 16

/* Identifies a member behind a shared address, so that further requests can go to the same one. */
struct question_target {
	uint64_t member; /* 0: any */
	unsigned nth;    /* the address of the name to begin with */
};

struct question_attempt {
	struct connection *connection; /* NULL once it is closing */
	struct question_target target;
};

struct question {
	struct transport *transport;
	struct actor *actor;
	const char *address;
	struct question_target target; /* replaced by the member that gets the request */
	unsigned spare_attempts; /* after the first; with any, call question_hedge() periodically */
	struct slice hello;      /* the greeting, a whole frame */
	struct slice login;      /* of login_write(); empty: none */
	uint8_t op;
	struct slice body; /* the request's, packed */
	/* (actor) The connection is gone, or there never was one; the last call. */
	void (*on_end)(struct question *question);
	/* (actor) May be NULL.  Otherwise it gets the body of each RESPONSE, the first of which has
	 * the xid 1, and the connection stays open for question_send() until it is settled. */
	void (*on_response)(struct question *question, struct slice frame);
	void *context;

	/* Once it is settled. */
	bool is_settled;
	int error; /* SYNOD_OK, why the member could not be asked, or the answer's own */
	char text[QUESTION_TEXT_MAX]; /* for an error, in words; may be empty */
	struct buffer frame;          /* the body of the RESPONSE, or empty */
	struct slice result;          /* in it; for SYNOD_OK one packed element */

	struct question_attempt attempts[QUESTION_ATTEMPTS_MAX];
	unsigned attempt_count;
	unsigned open_count;               /* connections, including those that are closing */
	struct question_attempt *chosen;   /* it gets the request */
	struct question_attempt *fallback; /* its member has no leader */
	bool is_probing;                   /* a PING follows HELLO, and the PONG decides */
	bool is_logging_in;
	unsigned dial_ms;
	bool lacked_addresses; /* when the dial began */
	bool was_resolving;    /* a dial was repeated for a slow lookup; the owner may clear it */
};

/* (actor) Ask.  Everything above the first blank line is set, the rest zero.  The owner
 * settles the question when its time is over. */
void question_ask(struct question *question, unsigned timeout_ms, uint64_t now_ms);

/* (actor) The pending attempts are taking long: add a spare one, or use a member without a leader.
 */
void question_hedge(struct question *question, uint64_t now_ms);

/* (actor) Send a further request with the same operation, after on_response has been called. */
void question_send(struct question *question, uint64_t xid, struct slice body);

/* (actor) It is over, unless it was before: with ERROR, and TEXT if it is not NULL. */
void question_settle(struct question *question, int error, const char *text);

/* Copy the message of a failed response's RESULT to TEXT, if it has one that fits. */
void question_error_text(struct slice result, char text[QUESTION_TEXT_MAX]);

void question_fini(struct question *question);

#endif
