/*
 * Lets standbys tell a program's deregistration from an operator's removal, from feature level 8.
 *
 * A standby takes a deletion for a removal if its cause is REQUEST and the record lacked "leaving"
 * (client/record/sharing.h).  An owner that knows of no standby omits that flag, and an operator
 * can delete a record that has it.  So the deletion itself settles both cases:
 *
 *   the owner deletes with the condition OWNER    the cause is CLOSED
 *   any other request deletes                     a write in the same revision removes "leaving"
 */
#ifndef SERVER_NAMESPACE_DISCOVERY_DEPARTURE_H
#define SERVER_NAMESPACE_DISCOVERY_DEPARTURE_H

#include "server/namespace/namespace.h"

struct node;

/* Return true if OPERATION, a DELETE of NODE whose conditions hold, is a deregistration. */
bool departure_is_deregistration(const struct namespace *namespace,
                                 const struct operation *operation, const struct node *node);

/* NODE is about to be deleted.  Returns SYNOD_OK or a fault. */
int departure_cancel(struct namespace *namespace, struct node *node);

/* The same for the descendants of PATH, because a tombstone (tree/cut.h) visits none of them. */
int departure_cancel_below(struct namespace *namespace, struct slice path);

#endif
