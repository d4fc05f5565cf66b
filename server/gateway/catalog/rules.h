/* One state of the access rules, shared by the views that have it, with the grants made from it. */
#ifndef SERVER_GATEWAY_CATALOG_RULES_H
#define SERVER_GATEWAY_CATALOG_RULES_H

#include <stdint.h>

struct catalog_rules;
struct rule_set;
struct treap;

/* Take ownership of SET, and retain RESTRICTIONS (restrictions.h).  ACL_REVISION is that of the
 * last change in what ACLs hide.  The result has one reference. */
struct catalog_rules *catalog_rules_new(struct rule_set *set, struct treap *restrictions,
                                        uint64_t acl_revision);
struct catalog_rules *catalog_rules_retain(struct catalog_rules *rules);
void catalog_rules_release(struct catalog_rules *rules); /* accepts NULL */

#endif
