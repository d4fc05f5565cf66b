/*
 * Logins: whether the secret that made somebody who he is still counts.
 *
 * Sessions keep the login that opened them.  So a write that was under way when the user was
 * removed, or the certificate revoked, is not executed, on whatever member it came in, and however
 * late.
 */
#include "server/namespace/session/session.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"
#include "shared/protocol/access.h"
#include "shared/protocol/revocation.h"

uint64_t
namespace_logins_changed(const struct namespace *namespace)
{
	return namespace->access.logins_changed;
}

static const char *
explain(const struct access_login *login, bool exists)
{
	if (login->token.size > 0)
		return exists ? "the token was reissued; log in with the new token"
		              : "the token was revoked or has expired";
	return exists ? "the user's password has changed"
	              : "the user was removed or no longer has a password";
}

static int
is_fingerprint_revoked(struct namespace *namespace, const struct certificate_id *id,
                       bool *is_revoked)
{
	char path[REVOCATION_PATH_SIZE];
	struct node *node = NULL;
	int error;

	revocation_path(id->fingerprint, path);
	error = node_find(namespace, slice_of(path), &node);
	*is_revoked = error == SYNOD_OK && node != NULL;
	return error;
}

static int
is_certificate_revoked(struct namespace *namespace, const struct access_login *login,
                       bool *is_revoked)
{
	char path[REVOCATION_PATH_SIZE];
	struct certificate_id id, latest;
	struct slice data;
	uint64_t revision;
	int error;

	*is_revoked = false;
	if (!certificate_id_parse(login->certificate, &id))
		return SYNOD_OK;
	error = is_fingerprint_revoked(namespace, &id, is_revoked);
	if (error != SYNOD_OK || *is_revoked)
		return error;
	revocation_name_path(login->user, false, path);
	error = namespace_secret(namespace, slice_of(path), &data, &revision);
	if (error != SYNOD_OK || !certificate_id_parse(data, &latest) ||
	    id.issued_ms > latest.issued_ms)
		return error;
	return is_fingerprint_revoked(namespace, &latest, is_revoked);
}

int
namespace_judge_login(struct namespace *namespace, struct slice text, const char **why)
{
	struct buffer path = BUFFER_EMPTY;
	struct access_login login;
	struct node *node;
	int error;

	*why = NULL;
	if (!access_login_read(text, &login))
		return SYNOD_OK;
	if (login.certificate.size > 0 && level_has(namespace->level, RULE_CERTIFICATE_SESSIONS)) {
		bool is_revoked;

		error = is_certificate_revoked(namespace, &login, &is_revoked);
		*why = is_revoked ? "this certificate was revoked" : NULL;
		return error;
	}
	if (login.revision == 0)
		return SYNOD_OK;
	access_login_path(&path, &login);
	CHECK(!path.failed);
	error = node_find(namespace, buffer_slice(&path), &node);
	buffer_fini(&path);
	if (error != SYNOD_OK)
		return error;
	if (node == NULL ||
	    (node->stat.modified != login.revision && !PLANTED(LOGIN_BY_NAME_ALONE)))
		*why = explain(&login, node != NULL);
	return SYNOD_OK;
}

int
session_judge(struct namespace *namespace, struct session *session, bool *is_orphan)
{
	struct slice login = {session->user, session->login_size};
	const char *why = NULL;
	int error;

	*is_orphan = false;
	if (session->login_size == session->user_size ||
	    session->judged >= namespace->access.logins_changed || PLANTED(SESSION_KEEPS_LOGIN))
		return SYNOD_OK;
	error = namespace_judge_login(namespace, login, &why);
	*is_orphan = why != NULL;
	if (error == SYNOD_OK && !*is_orphan)
		session->judged = namespace->applied;
	return error;
}
