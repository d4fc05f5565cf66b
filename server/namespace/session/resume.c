/* Applies SESSION_RESUME. */
#include "server/namespace/session/resume.h"

#include <sodium.h>

#include "server/namespace/op/operation.h"
#include "server/namespace/session/answers.h"
#include "server/namespace/session/client_record.h"
#include "server/namespace/session/session.h"
#include "server/namespace/session/session_command.h"
#include "server/namespace/session/silence.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"

/* Leaves room for 2^62 writes, so that seq stays a positive SQLite integer. */
#define RESUMABLE_SEQ_MAX (UINT64_C(1) << 62)

bool
namespace_session_position(struct namespace *namespace, uint64_t id,
                           struct session_position *position)
{
	const struct session *session = session_find(namespace, id);

	if (session == NULL)
		return false;
	*position = (struct session_position){session->generation, session->seq};
	return true;
}

bool
session_fences(const struct session *session, uint64_t seq)
{
	return session_position_fences((struct session_position){session->generation, session->seq},
	                               seq);
}

/* Set *FOUND to the live session that RESUME names, or to NULL.  A wrong secret gives the same
 * result as an unknown id, so that it reveals nothing. */
static int
find_resumable(struct namespace *namespace, const struct operation *resume, struct session **found)
{
	struct session *session = session_find(namespace, resume->owner);
	bool is_orphan;
	int error;

	*found = NULL;
	if (session == NULL || session->is_lease ||
	    sodium_memcmp(session->secret_hash, resume->secret.bytes, SECRET_HASH_SIZE) != 0)
		return SYNOD_OK;
	error = session_judge(namespace, session, &is_orphan);
	if (error == SYNOD_OK && !is_orphan)
		*found = session;
	return error;
}

static void
fence(struct namespace *namespace, struct session *session, uint64_t timeout_ms)
{
	session_begin_change(namespace, session);
	answers_drop(session, session->seq);
	session->seq += SESSION_RESUME_GAP;
	session->acknowledged = session->seq;
	session->generation++;
	if (timeout_ms != 0)
		session->timeout_ms = session_clamp_timeout(timeout_ms);
	session_end_change(namespace, session);
}

int
session_command_resume(struct namespace *namespace, const struct command *command,
                       struct answer *answer, struct applied *applied)
{
	struct operation resume;
	struct session *session;
	const char *why;
	int error;

	if (request_body_decode(OP_SESSION_RESUME, command->body, &resume, NULL) != SYNOD_OK ||
	    resume.secret.size != SECRET_HASH_SIZE)
		return answer_error(answer, SYNOD_BAD_MESSAGE, NULL);
	error = namespace_judge_login(namespace, resume.user, &why);
	if (error != SYNOD_OK)
		return error;
	if (why != NULL)
		return answer_error(answer, SYNOD_WRONG_LOGIN, why);
	error = find_resumable(namespace, &resume, &session);
	if (error != SYNOD_OK)
		return error;
	if (session == NULL)
		return answer_error(answer, SYNOD_SESSION_ENDED, NULL);
	if (!session_belongs_to(namespace, session, resume.user))
		return answer_error(answer, SYNOD_DENIED, "the session belongs to another user");
	if (session->seq > RESUMABLE_SEQ_MAX)
		return answer_error(answer, SYNOD_LIMIT,
		                    "the session has been resumed too often: open a new one");
	fence(namespace, session, resume.timeout_ms);
	silence_clear(namespace, session);
	client_record_set(namespace, session, resume.client);
	applied->session_opened = session->id;
	applied->timeout_ms = session->timeout_ms;
	session_describe(answer->result, session, session->seq);
	return SYNOD_OK;
}
