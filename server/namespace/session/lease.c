/* Granting and revoking leases, and ending anybody's session. */
#include "server/namespace/session/lease.h"
#include "server/namespace/access/denial.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/session/client_record.h"
#include "server/namespace/session/session.h"
#include "server/namespace/session/session_command.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"

/* Leases are a limited resource.  A user without any permission has no use for one, and neither has
 * an anonymous client that can attach nothing to it. */
static bool
may_grant(const struct namespace *namespace)
{
	unsigned useful =
		namespace->user.size > 0 ? ACCESS_ALL : ACCESS_CREATE | ACCESS_WRITE | ACCESS_LOCK;

	for (unsigned right = 1; right < ACCESS_ALL; right <<= 1)
		if ((useful & right) != 0 &&
		    namespace_permits_some(namespace, namespace->user, right, slice_of("/")))
			return true;
	return false;
}

/* From feature level 2 on: DENIED or LIMIT in ANSWER. */
static void
check_grant(struct namespace *namespace, const struct command *command, struct answer *answer)
{
	struct slice refusal = command_grant_refusal(command->body);

	if (!may_grant(namespace)) {
		answer_error(answer, SYNOD_DENIED, denial_of_grant(namespace));
	} else if (refusal.bytes != NULL) {
		pack_string(answer->result, refusal);
		answer_error(answer, SYNOD_LIMIT, NULL);
	}
}

int
lease_command_grant(struct namespace *namespace, const struct command *command,
                    struct answer *answer, struct applied *applied)
{
	struct operation grant;
	struct session *lease;
	const char *why = NULL;
	int error = request_body_decode(OP_LEASE_GRANT, command->body, &grant, &why);

	if (error != SYNOD_OK)
		return answer_error(answer, error, why);
	if (level_has(namespace->level, RULE_LEASE_PERMISSIONS))
		check_grant(namespace, command, answer);
	if (answer->error != SYNOD_OK)
		return SYNOD_OK;
	if (namespace->sessions.by_id.count >= LEASES_MAX)
		return answer_error(answer, SYNOD_LIMIT, "too many sessions and leases");
	lease = lease_open(namespace, namespace->slot, grant.ttl_ms);
	client_record_set(namespace, lease, grant.client);
	applied->session_opened = lease->id;
	applied->timeout_ms = grant.ttl_ms;
	pack_array(answer->result, 2);
	pack_u64(answer->result, lease->id);
	pack_u64(answer->result, grant.ttl_ms);
	return SYNOD_OK;
}

/* The caller says which of both it means, so that no session ends by a mistyped lease.  A missing
 * session is not SESSION_ENDED: that would tell the caller that its own has. */
static void
check_revocable(struct namespace *namespace, const struct command *command,
                const struct operation *revoke, const struct session *session,
                struct answer *answer)
{
	if (session == NULL || !session_is_own(namespace, session))
		answer_error(answer, SYNOD_NO_LEASE, denial_of_lease(namespace, NULL));
	else if (session->is_lease && revoke->is_session)
		answer_error(answer, SYNOD_NO_LEASE, "this is the id of a lease, not of a session");
	else if (!session->is_lease && !revoke->is_session)
		answer_error(answer, SYNOD_NO_LEASE, "this is the id of a session, not of a lease");
	else if (revoke->owner == command->session)
		answer_error(answer, SYNOD_BAD_ARGUMENT,
		             "a session cannot revoke itself: close it instead");
}

int
lease_command_revoke(struct namespace *namespace, const struct command *command,
                     struct answer *answer, struct applied *applied)
{
	struct operation revoke;
	struct session *session;
	uint64_t count;
	int error;

	if (request_body_decode(OP_REVOKE, command->body, &revoke, NULL) != SYNOD_OK)
		return answer_error(answer, SYNOD_BAD_MESSAGE, NULL);
	session = session_find(namespace, revoke.owner);
	check_revocable(namespace, command, &revoke, session, answer);
	meter_allow_refusal(namespace);
	error = acl_require_revoking(namespace, revoke.owner, answer);
	if (error == SYNOD_OK)
		error = meter_accept(namespace);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	error = session_command_end(namespace, session, CAUSE_REVOKED, applied, &count);
	pack_array(answer->result, 1);
	pack_u64(answer->result, count);
	return error;
}
