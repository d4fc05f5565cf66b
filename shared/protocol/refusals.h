/* Refusals to which the general hint of their error code does not apply. */
#ifndef SHARED_PROTOCOL_REFUSALS_H
#define SHARED_PROTOCOL_REFUSALS_H

#include <string.h>

#include "shared/base/error.h"

/* Clients recognize these messages, and levels 0 to 3 store them, so they must not change. */
#define REFUSAL_MEMBERS_MAX "an ensemble has at most 15 members"
#define REFUSAL_VOTERS_MAX  "an ensemble has at most 7 voters"
#define REFUSAL_NEEDS_ACCESS_KEY                                                                   \
	"this would reveal nodes that an ACL protects, so it needs the member's access key"
#define REFUSAL_LOCK_DELAY                                                                         \
	"the delete would end a lock delay, because a lock or an owned node in /consul keeps it "  \
	"from being stored: delete that node first"

/* Return the hint for ERROR, given the member's MESSAGE, which may be NULL. */
static inline const char *
refusal_hint(int error, const char *message)
{
	if (message == NULL)
		return error_hint(error);
	if (error == SYNOD_LIMIT && strstr(message, REFUSAL_MEMBERS_MAX) != NULL)
		return "first remove a member with `synod member remove`; `synod member list` also "
		       "shows those that have not joined";
	if (error == SYNOD_LIMIT && strstr(message, REFUSAL_VOTERS_MAX) != NULL)
		return "use a learner, or first demote a voter with `synod member demote`";
	if (error == SYNOD_HELD && strstr(message, REFUSAL_LOCK_DELAY) != NULL)
		return "find that node with `synod tree /consul`, and keep your own locks and "
		       "ephemeral nodes out of /consul";
	if (error == SYNOD_DENIED && strstr(message, REFUSAL_NEEDS_ACCESS_KEY) != NULL)
		return "on a member's machine, add -e with its address, and --access-key with the "
		       "file access.key in its data directory; for remote use, enable access "
		       "control that way, and use an administrator's credentials";
	return error_hint(error);
}

#endif
