/*
 * The latest changes of rules and roles, with the subject and the path of each.
 *
 * A user sees history only from the last change of permissions that may have affected that user at
 * the path in question.  This list keeps unrelated changes from hiding history.  It is not
 * replicated state and affects reads only.  After a restart, or where changes were not read one by
 * one, the member assumes that the last change affected every user.
 */
#include <stdlib.h>
#include <string.h>

#include "server/namespace/access/access.h"
#include "server/namespace/access/consul_keys.h"
#include "server/namespace/access/rules.h"
#include "shared/base/check.h"
#include "shared/protocol/path.h"

#define RULE_CHANGES_MAX 256

struct rule_change {
	uint64_t revision;
	struct buffer subject, path;
};

static void
rule_change_fini(struct rule_change *change)
{
	buffer_fini(&change->subject);
	buffer_fini(&change->path);
}

void
rule_changes_forget(struct access *access)
{
	for (unsigned i = 0; i < access->change_count; i++)
		rule_change_fini(&access->changes[i]);
	free(access->changes);
	access->changes = NULL;
	access->change_count = 0;
	access->unknown_until = access->since;
}

void
rule_changes_add(struct access *access, uint64_t revision, struct slice subject, struct slice path)
{
	struct rule_change *change;

	if (access->changes == NULL)
		access->changes = check_calloc(RULE_CHANGES_MAX, sizeof *access->changes);
	if (access->change_count == RULE_CHANGES_MAX) {
		access->unknown_until = access->changes[0].revision;
		rule_change_fini(&access->changes[0]);
		access->change_count--;
		memmove(access->changes, access->changes + 1,
		        access->change_count * sizeof *access->changes);
	}
	change = &access->changes[access->change_count++];
	*change = (struct rule_change){.revision = revision};
	buffer_append(&change->subject, subject.bytes, subject.size);
	buffer_append(&change->path, path.bytes, path.size);
	CHECK(!change->subject.failed);
	CHECK(!change->path.failed);
}

/* The present roles suffice: gaining or losing a role is a change for the user at the root. */
static bool
names_user(const struct access *access, struct slice subject, struct slice user)
{
	const struct access_member *member;

	if (slice_equal(subject, slice_of(ACCESS_EVERYONE)))
		return true;
	if (user.size == 0)
		return slice_equal(subject, slice_of(ACCESS_ANONYMOUS));
	if (slice_equal(subject, user))
		return true;
	member = rules_member(access, user);
	return member != NULL && rule_find(member->roles, member->count, subject) != NULL;
}

uint64_t
rule_changes_last(const struct access *access, struct slice user, struct slice path)
{
	for (unsigned i = access->change_count; i-- > 0;) {
		const struct rule_change *change = &access->changes[i];
		struct slice changed = buffer_slice(&change->path);

		if ((path_is_within(path, changed) || path_is_within(changed, path)) &&
		    names_user(access, buffer_slice(&change->subject), user))
			return change->revision;
	}
	return access->unknown_until;
}

uint64_t
namespace_told_from(const struct namespace *namespace, struct slice user, struct slice path)
{
	const struct access *access = &namespace->access;
	uint64_t changed;
	struct slice key;

	if (access->since < namespace->history.from ||
	    namespace_permits(namespace, user, ACCESS_ADMIN, path))
		return namespace->history.from;
	changed = rule_changes_last(access, user, path);
	if (consul_key_of(namespace, path, &key) && rule_changes_last(access, user, key) > changed)
		changed = rule_changes_last(access, user, key);
	key = consul_ruled_node(namespace, path);
	if (key.size > 0 && rule_changes_last(access, user, key) > changed)
		changed = rule_changes_last(access, user, key);
	return changed < namespace->history.from ? namespace->history.from : changed + 1;
}

uint64_t
namespace_ruled(const struct namespace *namespace)
{
	return namespace->access.since + namespace->level; /* a level may change what rules mean */
}
