/*
 * Edits the records of services and nodes (consul_format/record_format.h).  No I/O.
 *
 * The functions return what those of instance_record.h return.
 */
#ifndef SERVER_GATEWAY_CONSUL_AGENT_RECORD_H
#define SERVER_GATEWAY_CONSUL_AGENT_RECORD_H

#include "client/record/instance_record.h"
#include "server/gateway/consul/agent/client.h"
#include "server/gateway/consul/definition/definition.h"
#include "server/gateway/consul_format/record_format.h"

/* Up to release 0.9.0, an instance stayed with this check when its ID got another address. */
#define SUPERSEDED_CHECK_ID "_superseded"

#define NO_RESULT_OUTPUT    "the agent has not reported a result since it was silent"

struct service_placement {
	const char *node, *node_address;
	const char *instance;          /* the name of the record */
	const char *default_address;   /* for a definition without Address */
	const char *host;              /* of the client; NULL for a catalog registration */
	const struct machine *machine; /* likewise */
	bool replaces_checks;
	/* The record under the service's old name, whose checks and drain move; or NULL. */
	const struct instance_record *previous;
};

/* Register SERVICE with those of CHECKS that belong to it. */
int agent_record_register(struct instance_record *record, const struct consul_service *service,
                          const struct consul_checks *checks,
                          const struct service_placement *placement, char *why);

/* Create or update the record of NODE.  Its checks stay. */
int agent_record_set_node(struct instance_record *record, const struct node_definition *node,
                          char *why);

/* Create the record of a host's NODE, unless it exists. */
int agent_record_ensure_node(struct instance_record *record, const struct host_node *node,
                             char *why);

/* Likewise for the node of CLIENT, but without the checks and the maintenance of another machine.
 */
int agent_record_claim_node(struct instance_record *record, const struct agent_client *client,
                            char *why);

/* Give a node to the agent of CLIENT, unless another one that is alive has it.  META and ADDRESSES
 * may be NULL.  The checks and the drain of an earlier agent are removed. */
int agent_record_join(struct instance_record *record, const struct agent_client *client,
                      const cJSON *meta, const cJSON *addresses, char *why);

bool agent_record_has_host(const struct instance_record *record, const char *host);

/* Store an agent's result, unless the check has a later one.  Returns SYNOD_NOT_FOUND if no agent
 * runs the check ID. */
int agent_record_report(struct instance_record *record, const char *id, enum synod_health status,
                        const char *output, uint64_t sequence, char *why);

/* Put a node into maintenance mode for HOST.  As in Consul, the first reason stays. */
int agent_record_drain_node(struct instance_record *record, const char *reason, const char *host,
                            char *why);

/* Put the RECORD of INSTANCE on its host's node, unless it has another node or host by now. */
void agent_record_move_home(struct instance_record *record,
                            const struct catalog_instance *instance);

/* Replace the address FROM of a member's node by TO, in the RECORD of that node or of an instance.
 */
void agent_record_readdress(struct instance_record *record, const char *from, const char *to);

/* Give the new ADDRESS of its node to an instance that was registered without an address. */
int agent_record_follow_node(struct instance_record *record, const char *address, char *why);

/* Add or replace those of CHECKS that belong to SERVICE_ID ("": the node).  HOST is the client of a
 * node's checks, or NULL. */
int agent_record_put_checks(struct instance_record *record, const struct consul_checks *checks,
                            const char *service_id, const char *host, char *why);

/* Store what the "consul" object says about the check ID.  DEFINITION and HOST may be NULL. */
void agent_record_describe_check(struct instance_record *record, const char *id,
                                 const cJSON *definition, const char *host);

/* Store that the node check ID was moved here from NODE, or with NULL that it was not. */
void agent_record_set_former_node(struct instance_record *record, const char *id, const char *node);
/* Return true if CHECK was moved, and store the NAME of the node record that had it. */
bool agent_former_node(const struct catalog_check *check, char name[CONSUL_NAME_SIZE]);

/* Remove the check ID if it exists.  Removing a maintenance check ends maintenance mode. */
int agent_record_remove_check(struct instance_record *record, const char *id, char *why);

/* Convert a record of release 0.2.0, and leave any other unchanged.  IS_FROM_CATALOG says that its
 * node is not a member.  It is in legacy/upgrade.c. */
int agent_record_upgrade(struct instance_record *record, bool is_from_catalog, char *why);

#endif
