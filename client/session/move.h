/*
 * A planned move to another member, which the application does not notice.
 *
 *   1. While requests go on, a second connection is dialled, greeted and logged in.
 *   2. A linearizable request on it shows that the member has a quorum.  If there is a session,
 *      that request is SESSION_ATTACH.
 *   3. New requests are held back until those in flight have their responses.
 *   4. The request of step 2 is repeated, so the member has all that the client has seen.
 *   5. The second connection replaces the first.  Watches and identities are restored as after any
 *      reconnection, but no request is sent twice and no state is reported.
 *
 * Up to step 5 the first connection is untouched, so a move that fails or takes too long is simply
 * abandoned.  Requests are held for a few round trips, and never for more than half the time until
 * a call, the session or a lease could expire.
 *
 * All functions run in the session's actor.
 */
#ifndef CLIENT_SESSION_MOVE_H
#define CLIENT_SESSION_MOVE_H

#include "shared/net/connection.h"
#include "shared/protocol/placement.h"

#define MOVE_PREPARE_MS 5000 /* for steps 1 and 2, and to wait for a moment for step 3 */
#define MOVE_HOLD_MS    50   /* for steps 3 and 4, in addition to four round trips */

struct session;

enum move_state {
	MOVE_NONE,
	MOVE_GREETING,
	MOVE_LOGGING_IN,
	MOVE_CHECKING,
	MOVE_READY, /* for step 3 */
	/* Requests are held from here on. */
	MOVE_DRAINING,
	MOVE_CONFIRMING,
	MOVE_SWITCHING, /* only during step 5 */
};

struct move {
	enum move_state state;
	struct move_hint hint;
	struct connection *connection;
	unsigned index;   /* of its endpoint */
	uint64_t session; /* that it is attached to; 0: none */
	uint64_t xid;     /* of the request of step 2 or 4 */
	uint64_t started_us;
	uint64_t sent_us, round_trip_us; /* of step 2 */
	uint64_t held_us;                /* when step 3 began */
	/* After step 5, local reads wait for the restored watches until then at most; 0: no more.
	 */
	uint64_t settled_us;
};

static inline bool
move_holds_requests(const struct move *move)
{
	return move->state >= MOVE_DRAINING;
}

/* Begin to move as HINT says, unless the client cannot or should not. */
void move_on_hint(struct session *session, const struct move_hint *hint);

/* Advance the move.  Call this before requests are sent. */
void move_pump(struct session *session);

/* Abandon the move, if there is one. */
void move_cancel(struct session *session);

uint64_t move_next_us(const struct session *session);

#endif
