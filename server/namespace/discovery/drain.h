/*
 * Keeps an operator's drain when Apache Curator writes its record again, from feature level 4.
 *
 * Curator knows nothing of "state".  It overwrites its record for an update, and after every
 * reconnection it deletes the record, if that still exists, and creates it again.  A record of
 * Curator without that field therefore inherits "state" and "maintenance" from a draining one.  Any
 * explicit state, including null, ends the drain.  Synod's libraries keep a drain themselves.
 *
 * A deleted record leaves its drain for an hour in the TTL node /synod/drains/HASH, where HASH
 * covers the record's path.  The next CREATE of a record of Curator at that path deletes the node.
 */
#ifndef SERVER_NAMESPACE_DISCOVERY_DRAIN_H
#define SERVER_NAMESPACE_DISCOVERY_DRAIN_H

#include "server/namespace/namespace.h"

struct node;

/* *DATA is about to replace the data of NODE, or to be created at PATH.  If it inherits a drain,
 * point it to the content of MERGED, which starts empty and which the caller frees. */
void drain_on_set(const struct namespace *namespace, const struct node *node, struct slice *data,
                  struct buffer *merged);
int drain_on_create(struct namespace *namespace, struct slice path, struct slice *data,
                    struct buffer *merged);

void drain_note_deletion(struct namespace *namespace, const struct node *node);
/* Store the drains of the records that the command has deleted.  Called at the end of each one. */
int drain_settle(struct namespace *namespace);

#endif
