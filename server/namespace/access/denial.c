/*
 * The texts of refusals.  Each names the user, the permission and the path.
 *
 * A text depends only on the request and the rules, so it reveals nothing about hidden nodes.
 */
#include <string.h>

#include "server/namespace/access/access.h"
#include "server/namespace/access/consul_keys.h"
#include "server/namespace/access/denial.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "shared/protocol/path.h"

static void
append(struct buffer *out, const char *text)
{
	buffer_append(out, text, strlen(text));
}

static void
append_user(struct buffer *out, struct slice user)
{
	if (user.size == 0) {
		append(out, "user '" ACCESS_ANONYMOUS "'");
		return;
	}
	append(out, "user '");
	buffer_append(out, user.bytes, user.size);
	append(out, "'");
}

/* RELATION stands between the permissions and the path. */
static void
append_lack(struct buffer *out, struct slice user, unsigned rights, const char *relation,
            struct slice path)
{
	char text[ACCESS_TEXT_SIZE];

	append_user(out, user);
	append(out, " lacks the ");
	append(out, access_format(rights, text));
	append(out, (rights & (rights - 1)) != 0 ? " permissions " : " permission ");
	append(out, relation);
	buffer_append(out, path.bytes, path.size);
}

static void
append_advice(struct buffer *out, struct slice user)
{
	if (user.size == 0)
		append(out, "; " ACCESS_LOG_IN);
}

static unsigned
missing_rights(const struct namespace *namespace, struct slice user, unsigned rights,
               struct slice path)
{
	unsigned missing = 0;

	for (unsigned right = 1; right <= ACCESS_HISTORY; right <<= 1)
		if ((rights & right) != 0 && !namespace_permits(namespace, user, right, path))
			missing |= right;
	return missing != 0 ? missing : rights;
}

void
namespace_explain_denial(const struct namespace *namespace, struct slice user, unsigned rights,
                         struct slice path, struct buffer *out)
{
	struct slice key;

	if (path_is_reserved(path))
		append_lack(out, user, ACCESS_ADMIN, "on /, which is needed for ", path);
	else if (consul_key_of(namespace, path, &key))
		append_lack(out, user,
		            missing_rights(namespace, user, consul_rights_needed(rights), path),
		            "on ", consul_grant_path(namespace, path));
	else
		append_lack(out, user,
		            missing_rights(namespace, user,
		                           consul_is_session_path(namespace, path)
		                                   ? consul_rights_needed(rights)
		                                   : rights,
		                           path),
		            "on ", path);
	append_advice(out, user);
}

/* Returns the buffer for a new text, or NULL if answers must stay those of earlier releases. */
static struct buffer *
begin(struct namespace *namespace)
{
	buffer_clear(&namespace->access.denial);
	return level_has(namespace->level, RULE_DETAILED_REFUSALS) ? &namespace->access.denial
	                                                           : NULL;
}

static const char *
finish(struct buffer *out)
{
	buffer_append(out, "", 1);
	CHECK(!out->failed);
	return (const char *)out->bytes;
}

/* The same after append_advice().  For replay only: the state hash has the longer wording. */
static const char *
finish_advice(const struct namespace *namespace, struct buffer *out)
{
	if (namespace->user.size == 0 && !level_has(namespace->level, RULE_LOCAL_ERROR_TEXTS))
		append(out, " (needs client 0.2.0 or later)");
	return finish(out);
}

const char *
denial_at(struct namespace *namespace, unsigned rights, struct slice path, const char *old_text)
{
	struct buffer *out = begin(namespace);

	if (out == NULL)
		return old_text;
	namespace_explain_denial(namespace, namespace->user, rights, path, out);
	return finish_advice(namespace, out);
}

const char *
denial_below(struct namespace *namespace, unsigned rights, struct slice path, const char *old_text)
{
	struct buffer *out = begin(namespace);

	if (out == NULL)
		return old_text;
	append_lack(out, namespace->user, rights, "on a path below ", path);
	append_advice(out, namespace->user);
	return finish_advice(namespace, out);
}

const char *
denial_of_key(struct namespace *namespace, unsigned missing, struct slice path, bool is_below)
{
	struct buffer *out = &namespace->access.denial;

	buffer_clear(out); /* below feature level 2 only reads get here, which are not stored */
	append_lack(out, namespace->user, missing, is_below ? "on a path below " : "on ", path);
	append_advice(out, namespace->user);
	return finish_advice(namespace, out);
}

const char *
denial_of_session(struct namespace *namespace)
{
	struct buffer *out = &namespace->access.denial;

	buffer_clear(out);
	append_lack(out, namespace->user, ACCESS_WRITE, "on ", slice_of("/"));
	append(out, " or a path below it, which a session needs");
	append_advice(out, namespace->user);
	return finish_advice(namespace, out);
}

const char *
denial_of_lease(struct namespace *namespace, const char *old_text)
{
	struct buffer *out = begin(namespace);

	if (out == NULL || access_permits(namespace, ACCESS_ADMIN, slice_of("/")))
		return old_text;
	append(out, "it has ended or belongs to another user, and ");
	append_lack(out, namespace->user, ACCESS_ADMIN, "on ", slice_of("/"));
	return finish(out);
}

const char *
denial_of_grant(struct namespace *namespace)
{
	struct buffer *out = begin(namespace);

	if (out == NULL)
		return NULL;
	append_user(out, namespace->user);
	append(out, " lacks the create, write or lock permission on / or a path below it, which a "
	            "lease needs");
	append_advice(out, namespace->user);
	return finish_advice(namespace, out);
}

const char *
denial_last(const struct namespace *namespace)
{
	const struct buffer *text = &namespace->access.denial;

	return text->size > 0 ? (const char *)text->bytes : NULL;
}
