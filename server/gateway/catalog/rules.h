/* One state of the access rules, shared by the views that have it, with the grants made from it. */
#ifndef SERVER_GATEWAY_CATALOG_RULES_H
#define SERVER_GATEWAY_CATALOG_RULES_H

struct catalog_rules;
struct rule_set;

/* Take ownership of SET.  The result has one reference. */
struct catalog_rules *catalog_rules_new(struct rule_set *set);
struct catalog_rules *catalog_rules_retain(struct catalog_rules *rules);
void catalog_rules_release(struct catalog_rules *rules); /* accepts NULL */

#endif
