/* Updates of a view that has not been published yet.  Each keeps all its trees consistent. */
#ifndef SERVER_GATEWAY_CATALOG_TABLE_UPDATE_H
#define SERVER_GATEWAY_CATALOG_TABLE_UPDATE_H

#include "server/gateway/catalog/tables.h"

/* Replace BEFORE by AFTER, which has the same path and whose reference is taken over.  One of them
 * may be NULL. */
void table_replace_instance(struct catalog_view *view, const struct catalog_instance *before,
                            const struct catalog_instance *after, uint64_t revision);

/* Create or update the service NAME.  Its brake is taken from STAT, unless that is NULL. */
void table_put_service(struct catalog_view *view, const char *name, uint64_t revision,
                       const struct synod_stat *stat);

/* Remove the service NAME, if it exists.  It must have no instances. */
void table_remove_service(struct catalog_view *view, const char *name, uint64_t revision);

/* Note that any check may have changed at REVISION. */
void table_touch_checks(struct catalog_view *view, uint64_t revision);

/* Note that whatever shows a member may have changed at REVISION. */
void table_touch_members(struct catalog_view *view, uint64_t revision);

/* The `free` function of an item that is one block. */
void table_item_free(struct catalog_item *item);

/* ---- parts of an update, for table_load.c ---- */

/* Call OPERATION for each item that ENTRY has in the trees that do not own theirs. */
typedef void table_operation(void *context, enum table table, const void *item);
void table_each_secondary(const struct catalog_instance *entry, table_operation *operation,
                          void *context);

/* Add ENTRIES to the counts of their services.  VIEW must have no record of a node yet. */
void table_count_instances(struct catalog_view *view, const void *const *entries, size_t count);

struct catalog_node *table_node_new(const char *name);
/* Return true if NODE belongs in TABLE_BY_SUFFIX. */
bool table_node_has_suffix(const struct catalog_node *node);

#endif
