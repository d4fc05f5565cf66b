/*
 * One auth_to_local rule: RULE:[COUNT:FORMAT](PATTERN)s/OLD/NEW/g, whose last three parts are
 * optional.
 *
 * ZooKeeper evaluates a rule with Java's patterns, and the other readers of krb5.conf with POSIX's.
 * Only the forms that mean the same in both are accepted.
 */
#ifndef SERVER_AUTH_SASL_NAME_RULE_H
#define SERVER_AUTH_SASL_NAME_RULE_H

#include <regex.h>
#include <stdbool.h>

#include "shared/base/buffer.h"

struct name_rule {
	char *text; /* a copy, cut into the parts */
	unsigned components;
	const char *format, *replacement;
	regex_t pattern, old;
	bool has_pattern, has_old, is_global;
};

/* Return NULL, or a static text that says how to rewrite TEXT.  The caller finishes RULE in both
 * cases. */
const char *name_rule_init(struct name_rule *rule, const char *text);
void name_rule_fini(struct name_rule *rule);

/* Append a C string to RESULT if RULE applies to the acceptable principal NAME. */
void name_rule_apply(const struct name_rule *rule, const char *name, struct buffer *result);

#endif
