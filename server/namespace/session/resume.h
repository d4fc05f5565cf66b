/*
 * Resuming a session: a logged attach that fences the session's earlier connections.
 *
 * It advances the session's seq by SESSION_RESUME_GAP and drops the stored responses.  Writes of
 * earlier connections are then far below the seq, which tells them from repeated writes of the
 * current connection without any further state.  It also raises the generation, which cancels an
 * expiry that the leader has already proposed.
 */
#ifndef SERVER_NAMESPACE_SESSION_RESUME_H
#define SERVER_NAMESPACE_SESSION_RESUME_H

#include "server/namespace/namespace.h"

#define SESSION_RESUME_GAP (UINT64_C(1) << 32)

struct answer;
struct session;

struct session_position {
	uint64_t generation; /* 1, plus the number of times that it was resumed */
	uint64_t seq;        /* of the last write applied */
};

/* Return true if SEQ was assigned by a connection that the session at POSITION has fenced. */
static inline bool
session_position_fences(struct session_position position, uint64_t seq)
{
	return position.generation > 1 && seq < position.seq &&
	       position.seq - seq >= SESSION_RESUME_GAP / 2;
}

/* Return false if there is no session or lease ID. */
bool namespace_session_position(struct namespace *namespace, uint64_t id,
                                struct session_position *position);

bool session_fences(const struct session *session, uint64_t seq);

int session_command_resume(struct namespace *namespace, const struct command *command,
                           struct answer *answer, struct applied *applied);

#endif
