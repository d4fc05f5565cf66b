/*
 * Calls that renew a lease once.
 *
 * They travel in KEEPALIVE frames of their own, numbered apart from the session's.  One batch is in
 * flight at a time, and is resent until it is answered; later calls wait for the next batch.
 */
#ifndef CLIENT_SESSION_RENEWALS_H
#define CLIENT_SESSION_RENEWALS_H

#include "client/session/call.h"

struct cursor;
struct session;

/* The `op` of such a call, which is no operation of the protocol.  Its body is the packed lease. */
#define CALL_RENEW 0

struct renewals {
	struct call_list queue;
	struct call_list sent; /* each call's `seq` is its position in the batch */
	uint64_t number;       /* of the batch */
	uint64_t first_sent_us;
	uint64_t resend_us;
	uint64_t deadline_us; /* no call times out earlier */
};

void renewals_init(struct renewals *renewals);
void renewals_take(struct session *session, struct call *call);

/* Send what is due. */
void renewals_pump(struct session *session);

/* Return false if NUMBER is that of another keepalive.  TTLS is at the array of TTLs, or NULL. */
bool renewals_on_alive(struct session *session, uint64_t number, struct cursor *ttls);

/* End the calls that timed out or were cancelled. */
void renewals_on_time(struct session *session);
uint64_t renewals_next_us(const struct session *session);

void renewals_on_down(struct session *session);
void renewals_fail(struct session *session, int error, const char *message);

#endif
