/* Applies the rule of shared/protocol/hosts.h to the catalog. */
#ifndef SERVER_GATEWAY_CATALOG_HOSTS_H
#define SERVER_GATEWAY_CATALOG_HOSTS_H

#include "client/record/host_list.h"
#include "server/base/member_hosts.h"
#include "server/gateway/catalog/view.h"

/* Return the alias of ADDRESS, whose `node` is that of an agent or a removed member; or NULL. */
const struct catalog_instance *catalog_get_alias(const struct catalog_view *view,
                                                 const char *address);
bool catalog_is_alias(const struct catalog_instance *entry); /* accepts NULL */

/* Return the record of the node that ALIAS names, if that still lists the address, or is drained
 * and has no agent; or NULL. */
const struct catalog_instance *catalog_alias_holder(const struct catalog_view *view,
                                                    const struct catalog_instance *alias);

/* The result points into VIEW, ENTRY and HOME. */
struct host_placement catalog_placement_of(const struct catalog_view *view,
                                           const struct catalog_instance *entry,
                                           struct host_node *home);

/* Return true if ENTRY lacks the check "_host" that the node records of VIEW ask for, or has
 * another.  Store the right one in WANTED. */
bool catalog_host_check_is_due(const struct catalog_view *view,
                               const struct catalog_instance *entry, struct host_check *wanted);

/* Visit the instances to which a record of the node NAME applies, some of them twice.  VISIT must
 * return true.  The registrations of other agents at its addresses are visited too. */
void catalog_each_on_host(const struct catalog_view *view, const char *name,
                          catalog_instance_visitor *visit, void *context);

/* Add the hosts of the members to LIST; or add ENTRY, a listed instance. */
void catalog_list_members(const struct catalog_view *view, struct host_list *list);
void catalog_list_instance(const struct catalog_view *view, const struct catalog_instance *entry,
                           struct host_list *list);

#endif
