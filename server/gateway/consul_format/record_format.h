/*
 * How Consul's services and nodes are stored.
 *
 * A service is an instance record (client/discovery.h) at /services/DIRECTORY/INSTANCE, with a
 * "consul" object that other clients ignore (client/record/consul_fields.def).  "port" is absent if
 * the service has none.  "weight" is Weights.Passing, and is absent if the client sent none:
 * Consul's API then reports 1.  Checks and maintenance mode are the record's own "checks" and
 * "maintenance".
 *
 * A node exists while a service names it, or while it has a node record.  That is an instance
 * record without a port at /services/@nodes/NAME (see consul_node_record_name()), so node checks
 * and node maintenance work as those of a service.  "@nodes" is not a valid service name, and no
 * API lists it as a service.  "address" is the node's address, and "metadata" its NodeMeta.
 */
#ifndef SERVER_GATEWAY_CONSUL_FORMAT_RECORD_FORMAT_H
#define SERVER_GATEWAY_CONSUL_FORMAT_RECORD_FORMAT_H

#include "shared/consul/names.h"

#endif
