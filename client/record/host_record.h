/*
 * Edits the record of a host, /services/@nodes/NAME.  A host's drain is the maintenance mode of its
 * Consul node.  The functions that return int return what those of instance_record.h return.
 */
#ifndef CLIENT_RECORD_HOST_RECORD_H
#define CLIENT_RECORD_HOST_RECORD_H

#include "client/record/consul_record.h"

#define NODE_MAINTENANCE_ID "_node_maintenance"

struct host_identity {
	const char *name; /* of its node */
	const char *address;
	bool is_member;
};

/* Drain HOST, and create its RECORD if necessary.  A NULL REASON keeps an earlier one. */
int host_record_drain(struct instance_record *record, const struct host_identity *host,
                      const char *reason, char *why);

/* Changes nothing unless the host is drained. */
int host_record_undrain(struct instance_record *record, char *why);

/* Drain the existing RECORD for the agent at the address OWNER, which may be NULL.  The drain moves
 * with that agent when a member joins or leaves there. */
int host_record_drain_for(struct instance_record *record, const char *owner, const char *reason,
                          char *why);

#endif
