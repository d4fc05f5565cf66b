/* The functions that the quota files share.  See quotas.h for the design. */
#ifndef SERVER_NAMESPACE_QUOTA_TABLE_H
#define SERVER_NAMESPACE_QUOTA_TABLE_H

#include "server/namespace/access/quotas.h"

/* quota_table.c */

struct quota *quota_table_find(const struct quota_table *quotas, struct slice path);
/* Add a quota for a copy of PATH.  The caller sets its limits. */
struct quota *quota_table_add(struct quota_table *quotas, struct slice path);
/* Add QUOTA to `touched`, which is sorted so that the order of a command's changes has no effect.
 */
void quota_table_touch(struct quota_table *quotas, struct quota *quota);
/* Remove the quotas without is_defined, and their rows.  Clears is_defined and `touched`. */
int quota_table_remove_undefined(struct namespace *namespace);
void quota_set_limits(struct quota *quota, uint64_t nodes, uint64_t bytes, uint64_t soft_percent);
uint64_t quota_percent_of(uint64_t limit, uint64_t percent);

/* quota_accounting.c */

/* Add NODES and BYTES, modulo 2^64, to the usage of QUOTA and to the state hash. */
void quota_add(struct namespace *namespace, struct quota *quota, uint64_t nodes, uint64_t bytes);
/* Return true if the initial count of QUOTA has passed the row NAME below PARENT. */
bool quota_has_counted(const struct quota *quota, struct slice parent, struct slice name);
/* Return the quotas at and above PATH, from the root down.  Valid until the next call. */
const struct quota_above *quotas_covering(struct quota_table *quotas, struct slice path);

/* quota_definitions.c */

/* Set an error in ANSWER if a definition is invalid, or if there are too many. */
int quotas_check_definitions(struct namespace *namespace, struct answer *answer);
/* Make the table match the definitions.  All are read again: a thousand take a millisecond. */
int quotas_reload_definitions(struct namespace *namespace);

/* quota_count.c */

/* Start the initial count of QUOTA with only the node at its path. */
int quota_begin(struct namespace *namespace, struct quota *quota);

/* Return true if some quota has a path of DEPTH components.  Nodes can be deeper than any quota. */
static inline bool
quota_table_has_depth(const struct quota_table *quotas, unsigned depth)
{
	return depth <= SHORT_PATH_DEPTH_MAX && (quotas->depths >> depth & 1) != 0;
}

#endif
