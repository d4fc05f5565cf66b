/* Adds a `none` rule to the rules that already apply to its subject. */
#include "client/record/none_rule.h"

#include <string.h>

#include "shared/protocol/access.h"
#include "shared/protocol/access_sum.h"

const char *
none_rule_mistake(const struct synod_access *access, const char *subject, const char *path,
                  uint64_t level)
{
	struct access_sum sum = {};
	unsigned above = 0, left;

	for (size_t i = 0; i < access->rule_count; i++) {
		const struct synod_rule *rule = &access->rules[i];

		/* An `admin` above Consul's keys is listed even where it does not cover them. */
		if (strcmp(rule->path, path) != 0)
			above |= (unsigned)(rule->rights & access->rights & ACCESS_ADMIN);
		else if (strcmp(rule->subject, subject) != 0) /* its own rule is replaced */
			access_sum_add(&sum, ACCESS_RANK_ROLE, (unsigned)rule->rights);
	}
	access_sum_add(&sum, ACCESS_RANK_USER, 0);
	left = access_sum_rights(&sum, above, level);
	if (left == 0)
		return nullptr;
	return (left & ACCESS_ADMIN) != 0
	               ? "`none` would have no effect, because another rule grants admin on this "
	                 "path or above it, and nothing cancels admin"
	               : "`none` would have no effect beside the rule of a role or of everyone at "
	                 "this path until `synod upgrade finalize` raises the feature level";
}
