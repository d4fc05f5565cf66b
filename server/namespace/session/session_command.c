/* Opening, closing, expiring and attaching sessions. */
#include <sodium.h>

#include "server/namespace/op/operation.h"
#include "server/namespace/session/client_record.h"
#include "server/namespace/session/ending.h"
#include "server/namespace/session/session.h"
#include "server/namespace/session/session_command.h"
#include "server/namespace/session/silence.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"

uint64_t
session_clamp_timeout(uint64_t timeout_ms)
{
	if (timeout_ms == 0)
		return SESSION_TIMEOUT_DEFAULT_MS;
	if (timeout_ms < SESSION_TIMEOUT_MIN_MS)
		return SESSION_TIMEOUT_MIN_MS;
	if (timeout_ms > SESSION_TIMEOUT_MAX_MS)
		return SESSION_TIMEOUT_MAX_MS;
	return timeout_ms;
}

void
session_describe(struct buffer *out, const struct session *session, uint64_t seq)
{
	pack_array(out, 3);
	pack_u64(out, session->id);
	pack_u64(out, session->timeout_ms);
	pack_u64(out, seq);
}

/* A repeated command must not make a second session: the secret tells that it is the same one. */
int
session_command_open(struct namespace *namespace, const struct command *command,
                     struct answer *answer, struct applied *applied)
{
	struct session *session;
	struct operation open;
	const char *why;
	int error;

	if (request_body_decode(OP_SESSION_OPEN, command->body, &open, NULL) != SYNOD_OK ||
	    open.secret.size != SECRET_HASH_SIZE)
		return answer_error(answer, SYNOD_BAD_MESSAGE, NULL);
	error = namespace_judge_login(namespace, open.user, &why);
	if (error != SYNOD_OK)
		return error;
	if (why != NULL)
		return answer_error(answer, SYNOD_WRONG_LOGIN, why);
	session = session_find_by_secret(namespace, open.secret);
	if (session == NULL && namespace->sessions.by_id.count >= LEASES_MAX)
		return answer_error(answer, SYNOD_LIMIT, "too many sessions and leases");
	if (session == NULL)
		session = session_open(namespace, namespace->slot,
		                       session_clamp_timeout(open.timeout_ms), open.secret,
		                       open.user);
	silence_clear(namespace, session);
	client_record_set(namespace, session, open.client);
	applied->session_opened = session->id;
	applied->timeout_ms = session->timeout_ms;
	session_describe(answer->result, session, session->seq);
	return SYNOD_OK;
}

int
session_command_end(struct namespace *namespace, struct session *session, enum change_cause cause,
                    struct applied *applied, uint64_t *count)
{
	applied->session_ended = session->id;
	return ending_begin(namespace, session, cause, count);
}

int
session_command_close(struct namespace *namespace, struct session *session, struct answer *answer,
                      struct applied *applied)
{
	uint64_t count;

	pack_array(answer->result, 0);
	return session_command_end(namespace, session, CAUSE_CLOSED, applied, &count);
}

static bool
is_current(const struct namespace *namespace, const struct command_ballot *ballot)
{
	return ballot->epoch == namespace->ballot.epoch &&
	       ballot->round == namespace->ballot.round &&
	       ballot->member == namespace->ballot.member;
}

/* Only the present leader may expire a session or a lease, and only as the session is now: a
 * deposed leader's command, chosen late, must not end a session that another leader keeps alive. */
int
session_command_expire(struct namespace *namespace, const struct command *command,
                       struct answer *answer, struct applied *applied)
{
	struct session *session = session_find(namespace, command->session);
	uint64_t count;

	if (session == NULL)
		return answer_error(answer, SYNOD_SESSION_ENDED, NULL);
	if (session->generation != command->generation || !is_current(namespace, &command->ballot))
		return answer_error(answer, SYNOD_CONFLICT, NULL);
	pack_array(answer->result, 0);
	return session_command_end(namespace, session, CAUSE_EXPIRED, applied, &count);
}

int
namespace_attach(struct namespace *namespace, uint64_t id, struct slice secret_hash,
                 struct slice user, int *error, struct buffer *result)
{
	struct answer answer = {.result = result};
	struct session *session = session_find(namespace, id);
	size_t start = result->size;
	bool is_orphan = false;
	int fault = session != NULL ? session_judge(namespace, session, &is_orphan) : SYNOD_OK;

	if (fault != SYNOD_OK)
		return fault;

	if (session == NULL || session->is_lease || is_orphan)
		answer_error(&answer, SYNOD_SESSION_ENDED, NULL);
	else if (secret_hash.size != SECRET_HASH_SIZE ||
	         sodium_memcmp(session->secret_hash, secret_hash.bytes, SECRET_HASH_SIZE) != 0)
		answer_error(&answer, SYNOD_WRONG_SECRET, NULL);
	else if (namespace->access.is_closed && !slice_equal(session_user(session), user))
		answer_error(&answer, SYNOD_DENIED, "the session belongs to another user");
	else
		session_describe(result, session, session->seq);
	answer_finish(namespace, &answer, start);
	*error = answer.error;
	return SYNOD_OK;
}
