/*
 * How Consul's services and nodes are stored.
 *
 * A service is an instance record (client/discovery.h) at /services/DIRECTORY/INSTANCE, with a
 * "consul" object that other clients ignore.  "port" is absent if the service has none.  "weight"
 * is Weights.Passing, and is absent if the client sent none: Consul's API then reports 1.
 *
 *   "consul": {
 *     "node": "a",                  that of the client's host (consul/agent/client.h), or of
 *     "node_address": "10.0.0.7",   a catalog registration; a node record overrides the address
 *     "id": "web:1",                unique per node
 *     "service": "web",             valid only if consul_service_directory() gives DIRECTORY
 *     "instance": "web-1-5a0c...",  INSTANCE, from its first node: see consul_instance_name()
 *     "format": 2,                  absent in the records of release 0.2.0
 *
 *     The rest is optional.
 *     "host": "10.0.0.9",           the client that registered through /v1/agent
 *     "catalog": true,              registered through /v1/catalog
 *     "address_omitted": true,      the client sent no Address, and "address" is the default
 *     "address": "https://a/b",     an address that is no host; the record then has no "address"
 *     "tags": ["", "a"],            the first 64 tags, if the record's "tags" lacks one of them
 *     "more_tags": ["b"],           the tags after those
 *     "tagged_addresses": {"grpc": {"Address": "grpc://10.0.0.9:9000", "Port": 9000}},
 *     "weight_warning": 3,          Weights.Warning; 1 by default
 *     "enable_tag_override": true,
 *     "definitions": {"ID": {...}}} the Definition of each catalog check that has one
 *
 * Checks and maintenance mode are the record's own "checks" and "maintenance".  A record without
 * "format" has at most one check, in the fields "check_id", "check_name", "notes", "status",
 * "output" and "ttl_ms" of "consul", and its maintenance reason in "maintenance" there.
 *
 * A node exists while a service names it, or while it has a node record.  That is an instance
 * record without a port at /services/@nodes/NAME (see consul_node_record_name()), so node checks
 * and node maintenance work as those of a service.  "@nodes" is not a valid service name, and no
 * API lists it as a service.  "address" is the node's address, and "metadata" its NodeMeta.
 *
 *   "consul": {"node": "db.example.com", "format": 2,
 *
 *     The rest is optional.
 *     "node_id": "UUID", "tagged_addresses": {"wan": "192.0.2.1"}, "definitions": {...},
 *     "host": "10.0.0.9",                   /v1/agent created the record
 *     "machine": "web-1 5f0c",              the owner of its checks and maintenance (machine.h)
 *     "former_nodes": {"disk": "a"},        where each moved check was registered
 *     "check_hosts": {"disk": "10.0.0.9"}}  the client of each check, and of maintenance mode
 *
 * In the records of synod-agent, "host" is its identity (agent_identity.h).  They also have:
 *
 *     "agent_checks": {"ID": {"kind": "http", "sequence": 17}}  the external checks that it runs
 *     "addresses": ["10.0.0.9"]             of a node; they count only through their aliases
 */
#ifndef SERVER_GATEWAY_CONSUL_FORMAT_RECORD_FORMAT_H
#define SERVER_GATEWAY_CONSUL_FORMAT_RECORD_FORMAT_H

#include "shared/consul/names.h"

#endif
