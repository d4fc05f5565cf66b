/* The trees of a view and their orders, for the code that reads views and the code that builds
 * them. */
#ifndef SERVER_GATEWAY_CATALOG_TABLES_H
#define SERVER_GATEWAY_CATALOG_TABLES_H

#include "server/gateway/catalog/members.h"
#include "server/gateway/catalog/view.h"

/* Only the first three own their items.  The others point into those of the same view. */
enum table {
	TABLE_INSTANCES,  /* by service and name */
	TABLE_SERVICES,   /* by name without regard to case, then by name */
	TABLE_NODES,      /* by name without regard to case */
	TABLE_BY_SUFFIX,  /* some nodes: see catalog_each_node_with_suffix() */
	TABLE_BY_NODE,    /* instances by node and Consul ID */
	TABLE_BY_ID,      /* instances by Consul ID */
	TABLE_BY_HOST,    /* instances by host and Consul ID */
	TABLE_BY_ADDRESS, /* instances and records of nodes by IP address */
	TABLE_BY_NAME,    /* other instances and aliases: see catalog_each_with_name() */
	TABLE_CHECKS,     /* by ID and node */
	TABLE_BY_STATE,   /* checks by status, node and ID */
	TABLE_COUNT,
};

struct catalog_tag {
	struct catalog_item item;
	size_t count; /* of its occurrences in the service */
	char name[];
};

struct catalog_view {
	atomic_uint references;
	struct treap *tables[TABLE_COUNT];
	uint64_t revision, names_revision, rules_revision;
	uint64_t loaded; /* `revision` of the first view */
	struct catalog_changes changes;
	const struct catalog_members *members;
	struct catalog_rules *rules; /* see rules.h */
};

extern const struct treap_type table_types[TABLE_COUNT];
extern const struct treap_type table_tag_type;

/* Return the directory /services/NAME, which may be that of the nodes; or NULL. */
const struct catalog_service *table_get_directory(const struct catalog_view *view,
                                                  const char *name);

const struct catalog_tag *table_get_tag(const struct catalog_service *service, const char *name);

#endif
