/* Tells whether a user was removed, and has not been named again since. */
#include "server/namespace/access/removed_user.h"

#include <stdio.h>

#include "server/namespace/access/rules.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"
#include "shared/protocol/revocation.h"

static bool
has_role_or_rule(const struct access *access, struct slice user)
{
	const struct access_member *member = rules_member(access, user);

	if (member != NULL && member->count > 0)
		return true;
	HASH_MAP_EACH (entry, &access->places) {
		const struct access_place *place = HASH_ITEM(entry, struct access_place, by_path);

		if (rule_find(place->rules, place->count, user) != NULL)
			return true;
	}
	return false;
}

int
removed_user_check(struct namespace *namespace, struct slice user, const char **why)
{
	char path[REVOCATION_PATH_SIZE];
	struct node *node = NULL;
	int error;

	*why = NULL;
	revocation_name_path(user, false, path);
	error = node_find(namespace, slice_of(path), &node);
	if (error != SYNOD_OK || node == NULL)
		return error;
	snprintf(path, sizeof path, ACCESS_USERS_PATH "/%.*s", (int)user.size, user.bytes);
	error = node_find(namespace, slice_of(path), &node);
	if (error == SYNOD_OK && node == NULL && !has_role_or_rule(&namespace->access, user))
		*why = "its user was removed: add the user again, or give it a role or a rule";
	return error;
}
