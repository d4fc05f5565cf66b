/*
 * A copy of the access rules outside a namespace, for the catalog index.
 *
 * It is built from the nodes below ACCESS_PATH, and decides with the same code as the namespace.
 */
#ifndef SERVER_NAMESPACE_RULE_SET_H
#define SERVER_NAMESPACE_RULE_SET_H

#include <stdbool.h>

#include "shared/base/buffer.h"

struct rule_set;

/* LEVEL is the feature level by which the rules are combined. */
struct rule_set *rule_set_new(unsigned level);
void rule_set_free(struct rule_set *rules); /* accepts NULL */

/* Add the node at PATH.  Parents must be added before their children. */
void rule_set_add(struct rule_set *rules, struct slice path, struct slice data);

/* Report the permissions (enum access_right) of USER at PATH, and then at each path below it where
 * they differ from those at its parent.  Several threads may call this at once. */
void rule_set_each_difference(const struct rule_set *rules, struct slice user, struct slice path,
                              void (*visit)(void *context, struct slice path, unsigned rights),
                              void *context);

/* Return true if node ACLs do not bind USER. */
bool rule_set_bypasses_acls(const struct rule_set *rules, struct slice user);

/* Append the text with which a member refuses RIGHTS at PATH to USER. */
void rule_set_explain_denial(struct rule_set *rules, struct slice user, unsigned rights,
                             struct slice path, struct buffer *out);

#endif
