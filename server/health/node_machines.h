/*
 * The leader gives each node record to the machine that sends the heartbeats of its address.
 *
 * The checks and the maintenance of another machine end once that has been silent for
 * HOST_TIMEOUT_MS.  Heartbeats need no credentials, so they never displace a machine that is heard.
 *
 * `synod host drain` names no machine.  The record of a dead host goes to the machine that was
 * heard last, or else to that of its newest registration, so that the next one inherits nothing.
 *
 * An agent claims its node itself, and the leader only deletes the aliases that it no longer lists.
 */
#ifndef SERVER_HEALTH_NODE_MACHINES_H
#define SERVER_HEALTH_NODE_MACHINES_H

#include "server/gateway/catalog/view.h"
#include "shared/base/hash_map.h"

/* Zero it.  It must outlive the handle's calls. */
struct node_machines {
	struct hash_map nodes;
	unsigned in_flight;
	uint64_t round_ms; /* when the last round began */
};

/* Start the writes that are due.  SYNOD acts as the ensemble. */
void node_machines_turn(struct node_machines *machines, const struct catalog_view *view,
                        struct synod *synod, uint64_t now_ms);

/* Forget what was heard, and free the memory. */
void node_machines_clear(struct node_machines *machines);

#endif
