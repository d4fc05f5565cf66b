/* A rule set is a namespace that has access tables and nothing else. */
#include "server/namespace/rule_set.h"

#include <stdlib.h>

#include "server/namespace/access/rules.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/protocol/path.h"

struct rule_set {
	struct namespace namespace;
};

struct rule_set *
rule_set_new(unsigned level)
{
	struct rule_set *rules = check_calloc(1, sizeof *rules);

	rules->namespace.access.level = level;
	return rules;
}

void
rule_set_free(struct rule_set *rules)
{
	if (rules == NULL)
		return;
	access_fini(&rules->namespace.access);
	free(rules);
}

void
rule_set_add(struct rule_set *rules, struct slice path, struct slice data)
{
	rules_add_node(&rules->namespace.access, path, data);
}

void
rule_set_each_difference(const struct rule_set *rules, struct slice user, struct slice path,
                         void (*visit)(void *context, struct slice path, unsigned rights),
                         void *context)
{
	rules_each_difference(&rules->namespace.access, user, path, visit, context);
}

static void
note_administrator(void *is_administrator, struct slice path, unsigned rights)
{
	if (path_is_root(path))
		*(bool *)is_administrator = (rights & ACCESS_ADMIN) != 0;
}

bool
rule_set_bypasses_acls(const struct rule_set *rules, struct slice user)
{
	bool is_administrator = false;

	if (rules->namespace.access.is_closed)
		rule_set_each_difference(rules, user, slice_of("/"), note_administrator,
		                         &is_administrator);
	return is_administrator || slice_equal(user, slice_of(ACCESS_ENSEMBLE));
}

void
rule_set_explain_denial(struct rule_set *rules, struct slice user, unsigned rights,
                        struct slice path, struct buffer *out)
{
	namespace_explain_denial(&rules->namespace, user, rights, path, out);
}
