/* A rule set is a namespace that has access tables and nothing else. */
#include "server/namespace/rule_set.h"

#include <stdlib.h>

#include "server/namespace/access/rules.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"

struct rule_set {
	struct namespace namespace;
};

struct rule_set *
rule_set_new(void)
{
	return check_calloc(1, sizeof(struct rule_set));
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

void
rule_set_explain_denial(struct rule_set *rules, struct slice user, unsigned rights,
                        struct slice path, struct buffer *out)
{
	namespace_explain_denial(&rules->namespace, user, rights, path, out);
}
