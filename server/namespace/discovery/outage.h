/*
 * Keeps the suspects of a service that has an outage, from feature level 4 on.
 *
 * A suspect that is due is kept for BRAKE_MS if shared/protocol/outage.h says so.  Dropping it
 * earlier makes it due, and the next COLLECT deletes it.  Its owner creates the record again when
 * it returns.  These commands drop suspects:
 *
 *   a healthy record is written     the kept suspects of its service
 *   an address and port are taken   all suspects with them
 *
 * A new leader restarts the timeouts of the sessions that may be silent too, so the suspects wait
 * for them: their grace period starts again after one more timeout.
 *
 * A service with an explicit brake follows mass_expiry.h instead.  In any service, kept instances
 * are deleted when another record needs their share of a quota.
 */
#ifndef SERVER_NAMESPACE_DISCOVERY_OUTAGE_H
#define SERVER_NAMESPACE_DISCOVERY_OUTAGE_H

#include "server/namespace/discovery/state.h"
#include "server/namespace/namespace.h"

struct node;

/* The decision for one service during one COLLECT.  It begins as all zero. */
struct outage_verdict {
	bool is_known, holds;
	bool is_reviewed; /* at the end of the command */
};

/* Return whether NODE is a record with an address and a port.  That makes it an instance whatever
 * the kind of its parent, which a ZooKeeper client may have created. */
bool outage_is_instance(const struct namespace *namespace, const struct node *node);

/* Return whether the child of a service at PATH is usable, and not silent. */
bool outage_is_healthy(struct slice path, const struct node_stat *stat, struct slice data);

/* Return whether this module decides on the suspects of SERVICE. */
bool outage_applies(const struct namespace *namespace, const struct node *service);

/* Decide on SUSPECT, which is due.  Unless *STAYS, the caller deletes it.  No node is
 * evicted. */
int outage_judge(struct namespace *namespace, struct outage_verdict *verdict, struct node *suspect,
                 bool *stays);

/* The node at PATH is about to get DATA in place of OLD, which is absent for a new node. */
void outage_note_write(struct namespace *namespace, struct slice path, struct slice old,
                       struct slice data);
/* NODE may have become suspect, or be a suspect that has changed. */
void outage_note_suspect(struct namespace *namespace, const struct node *node);
/* Apply the consequences of the command's writes.  The meter must be off. */
int outage_settle(struct namespace *namespace);

void outages_fini(struct outages *outages);

#endif
