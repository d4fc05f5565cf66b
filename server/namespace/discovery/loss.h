/*
 * Remembers that a service has lost its instances, from feature level 9.
 *
 * Each instance that leaves sets or clears the mark SERVICE_LOST on its service's node, so the mark
 * of an empty service tells how its last instance went.  A marked node is not collected.  These
 * departures set the mark, and all other deletions clear it:
 *
 *   the record expires
 *   it is deleted with "failed" in "sharing"  its program has crashed but could deregister, or the
 *                                             checker or an agent has given up on it
 *   it becomes dormant                        its later deletion then changes nothing
 *
 * A critical check does not count, because programs fail theirs on purpose before an orderly stop.
 * Functions that return int return SYNOD_OK or a fault.
 */
#ifndef SERVER_NAMESPACE_DISCOVERY_LOSS_H
#define SERVER_NAMESPACE_DISCOVERY_LOSS_H

#include "server/namespace/namespace.h"

struct node;

/* Return true if the node at PATH is a service with the mark. */
bool loss_is_marked(struct slice path, const struct node_stat *stat);

/* NODE is about to get DATA. */
int loss_before_write(struct namespace *namespace, const struct node *node, struct slice data);

/* NODE, a child of PARENT, is about to be deleted. */
int loss_before_delete(struct namespace *namespace, struct node *parent, const struct node *node);

#endif
