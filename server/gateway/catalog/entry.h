/*
 * The entries of the catalog index: instances, their checks, services and nodes.
 *
 * Entries are immutable and may be read by any thread.  One that was found in a view is valid as
 * long as that view; an instance can also be retained by itself.  Strings are "" if absent, unless
 * a comment says otherwise.
 */
#ifndef SERVER_GATEWAY_CATALOG_ENTRY_H
#define SERVER_GATEWAY_CATALOG_ENTRY_H

#include "client/record/usable.h"
#include "server/gateway/catalog/item.h"
#include "shared/protocol/check_nodes.h"

/* An IPv6 address, or an IPv4-mapped one (RFC 4291, 2.5.5.2). */
struct catalog_address {
	uint8_t bytes[16];
};

/*
 * A check as Consul's API names it.  Besides the "checks" of a record, these are the single check
 * of a record written by 0.2.0, the state of a native instance without checks, and maintenance
 * mode.
 */
struct catalog_check {
	const struct catalog_instance *owner;
	const char *id, *name, *notes, *output;
	const char *definition;   /* of a catalog registration: a JSON object, or "" */
	const char *host;         /* the client that registered the check of a node */
	const char *former_node;  /* where a moved check of a node was registered */
	const char *kind;         /* as in the record, or "maintenance" */
	enum synod_health status; /* passing, warning or critical, as stored */
	bool is_protected;        /* critical by silence, and its owner is kept */
	bool is_derived;          /* it is not an element of the record's "checks" */
	bool is_run_by_agent;     /* `kind` is then what the agent runs, and may be "script" */
	uint64_t sequence;        /* of that agent's last result */
};

/* The node /services/SERVICE/NAME. */
struct catalog_instance {
	struct catalog_item item;
	const char *service;
	/* `id` is NAME.  `is_suspect`, `owner`, `created` and `modified` are always set. */
	struct synod_instance instance;
	const char *text; /* the node's data, followed by a zero byte */
	unsigned size;
	unsigned stored_check_count; /* of `instance.checks`; 0 if the instance runs them itself */
	/* libsynod accepts the record.  If not, `instance` has the fields that could be read. */
	bool is_valid;
	bool is_well_formed; /* see struct decoded_record */
	bool is_consul;      /* the record has a "consul" object */
	bool is_listed;      /* Consul's API shows it: it is valid, or has a "consul" object */
	bool is_node; /* it describes a node and its checks, and is no instance of a service */
	/* It was deregistered, but may return.  It is counted nowhere, and only lookups by its path
	 * or by an ID find it. */
	bool is_dormant;
	bool is_restricted; /* its ACL does not let everyone read it */

	const struct synod_check_result
		*host_check; /* "_host", which is not in `checks`; or NULL */

	/* Without regard to its node.  That of a node record ignores the heartbeats of its agent.
	 */
	enum liveness liveness;
	bool has_ip;
	struct catalog_address ip;

	/* What Consul's API shows (consul_format/record_format.h).  For a native instance, the node
	 * is its address and the ID is NAME. */
	const char *node, *node_address, *node_id;
	const char *consul_service, *consul_id;
	const char *host;
	const char *machine;          /* of a node (consul_format/machine.h) */
	const char *const *addresses; /* of an agent's node, followed by NULL; or NULL */
	const char *const *consul_tags;
	const struct catalog_check *checks; /* by ID */
	unsigned consul_tag_count, check_count;
	const char *tagged_addresses; /* a JSON object, or "" */
	unsigned passing_weight, warning_weight;
	bool is_legacy; /* release 0.2.0 wrote the "consul" object */
	bool has_metadata, is_from_catalog, is_address_omitted, enables_tag_override;

	struct record *record; /* private: holds the strings of `instance` */
};

/* The node /services/NAME. */
struct catalog_service {
	struct catalog_item item;
	/* All children, by catalog_liveness().  Those that are not listed count as failed, and in
	 * `valid_counts` also those that resolvers reject. */
	struct service_counts counts, valid_counts;
	size_t listed, malformed, restricted;
	size_t on_worse_node; /* instances whose liveness is lowered by their node */
	unsigned brake_percent;
	bool is_brake_set;
	bool is_lost; /* it has the mark SERVICE_LOST; up to date only while it has no instances */
	bool uses_kept, valid_uses_kept; /* service_uses_kept() of each of the counts */
	/* The revision of the last change of the service, an instance or its node, deletions
	 * included.  It is the same on every member. */
	uint64_t revision;
	struct treap *tags; /* private: see catalog_each_tag() */
	char name[];
};

/* A node of Consul's catalog.  It exists while it has a record or a listed instance. */
struct catalog_node {
	struct catalog_item item;
	const struct catalog_instance *record; /* or NULL */
	size_t instances;
	uint64_t revision; /* of the last change of its record; 0: none */
	uint64_t changed;  /* private: see catalog_node_changed() */
	char name[];
};

/* Parse the data of NODE, whose path is ignored, as the record /services/SERVICE/NAME.  The result
 * has one reference. */
const struct catalog_instance *catalog_instance_new(const char *service, const char *name,
                                                    const struct synod_node *node);

/* Return INSTANCE, with one more reference. */
const struct catalog_instance *catalog_instance_retain(const struct catalog_instance *instance);
void catalog_instance_release(const struct catalog_instance *instance); /* accepts NULL */

/* Return a hash of everything in ENTRY but the state and the checks. */
uint64_t catalog_definition_hash(const struct catalog_instance *entry);

/* Return true if CHECK follows the heartbeats of a machine.  Consul's API shows it as the node's
 * serfHealth. */
bool catalog_is_heartbeat(const struct catalog_check *check);

/* Return true if ENTRY has that check, and it passes. */
bool catalog_is_heard(const struct catalog_instance *entry);

/* Return false if TEXT is not an IP address. */
bool catalog_address_parse(const char *text, struct catalog_address *address);

#endif
