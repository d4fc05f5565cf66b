/*
 * A view of the catalog index: all records below /services at one revision.
 *
 * A view is immutable.  Any thread may read it for any time, without a lock and without delaying
 * updates.  Views share their unchanged parts, so holding one costs only the memory of what has
 * changed since.  A lookup takes logarithmic time, and a visit constant time per entry.
 *
 * A view is privileged: filter what a client gets with a grant (grant.h).
 */
#ifndef SERVER_GATEWAY_CATALOG_VIEW_H
#define SERVER_GATEWAY_CATALOG_VIEW_H

#include "server/gateway/catalog/entry.h"

struct catalog_view;

/* Return VIEW, with one more reference. */
const struct catalog_view *catalog_view_retain(const struct catalog_view *view);
void catalog_view_release(const struct catalog_view *view); /* accepts NULL */

/* Return the revision of the last change below /services, or of the members (member_changes.h).  It
 * is the same on every member. */
uint64_t catalog_view_revision(const struct catalog_view *view);

/* Upper bounds for the revision of the last change of some kind.  They can differ between members.
 */
struct catalog_changes {
	uint64_t definitions;  /* of a service, except for states and checks */
	uint64_t nodes;        /* a node appeared, disappeared or got other attributes */
	uint64_t node_removal; /* a node disappeared */
	uint64_t members;      /* a member joined, left, failed or recovered */
	uint64_t checks[SYNOD_CRITICAL + 1]; /* by the status before or after the change */
	uint64_t verdict; /* the kept instances of some service came into use, or went out of it */
	uint64_t revocation; /* credentials changed; 0: not since the index was loaded */
};

const struct catalog_changes *catalog_view_changes(const struct catalog_view *view);

/* Return the revision at which the last service was created or deleted, on every member. */
uint64_t catalog_view_names_revision(const struct catalog_view *view);

/* Return the revision of the last change of any record of a node, on every member. */
uint64_t catalog_view_nodes_revision(const struct catalog_view *view);

/* A visitor returns false to end the visit. */
typedef bool catalog_service_visitor(void *context, const struct catalog_service *service);
typedef bool catalog_instance_visitor(void *context, const struct catalog_instance *instance);
typedef bool catalog_node_visitor(void *context, const struct catalog_node *node);
typedef bool catalog_check_visitor(void *context, const struct catalog_check *check);
typedef bool catalog_tag_visitor(void *context, const char *tag);

/* ---- services ---- */

/* Return the service with exactly this name, or NULL. */
const struct catalog_service *catalog_get_service(const struct catalog_view *view,
                                                  const char *name);

/* Visit the services that are called NAME in any letter case, in byte order; all if it is NULL.
 * The directory of the node records is no service. */
void catalog_each_service(const struct catalog_view *view, const char *name,
                          catalog_service_visitor *visit, void *context);

/* Visit the distinct tags of the listed instances of SERVICE, in byte order. */
void catalog_each_tag(const struct catalog_service *service, catalog_tag_visitor *visit,
                      void *context);

/* Return true if the suspects of SERVICE exceed its mass-expiry threshold. */
bool catalog_brake_holds(const struct catalog_service *service);

/* ---- instances ---- */

/* Return the instance at /services/SERVICE/NAME (NULL: any name), or NULL. */
const struct catalog_instance *catalog_get_instance(const struct catalog_view *view,
                                                    const char *service, const char *name);

/* Visit the instances of the service with exactly this name, by name, malformed ones too.  If
 * SERVICE is NULL, visit those of all services, dormant ones too, and the records of nodes. */
void catalog_each_instance(const struct catalog_view *view, const char *service,
                           catalog_instance_visitor *visit, void *context);

/* Visit the listed instances and the records of nodes whose address is ADDRESS. */
void catalog_each_at_address(const struct catalog_view *view, const struct catalog_address *address,
                             catalog_instance_visitor *visit, void *context);
void catalog_each_at_endpoint(const struct catalog_view *view,
                              const struct catalog_address *address, unsigned port,
                              catalog_instance_visitor *visit, void *context);

/* Visit the instances that neither these functions nor catalog_each_on_node() find by their address
 * or node NAME, in any letter case, and the aliases of the node NAME (hosts.h). */
void catalog_each_with_name(const struct catalog_view *view, const char *name,
                            catalog_instance_visitor *visit, void *context);

/* ---- nodes and checks; names of nodes match in any letter case ---- */

const struct catalog_node *catalog_get_node(const struct catalog_view *view, const char *name);
/* Return the record of the node NAME, or NULL. */
const struct catalog_instance *catalog_get_node_record(const struct catalog_view *view,
                                                       const char *name);
/* Return a revision after which neither the node NAME, which need not exist, nor its instances have
 * changed. */
uint64_t catalog_node_changed(const struct catalog_view *view, const char *name);
void catalog_each_node(const struct catalog_view *view, catalog_node_visitor *visit, void *context);
/* Visit the nodes whose names end with SUFFIX, which begins with a dot, and are no IP addresses. */
void catalog_each_node_with_suffix(const struct catalog_view *view, const char *suffix,
                                   catalog_node_visitor *visit, void *context);
/* Compare from the last character to the first, without regard to case.  In this order, the domain
 * names below one are adjacent. */
int catalog_compare_reversed(const char *a, const char *b);

/* Visit the listed instances on NODE, by Consul service ID; only those with ID unless it is NULL.
 * Instances of different services can have the same ID. */
void catalog_each_on_node(const struct catalog_view *view, const char *node, const char *id,
                          catalog_instance_visitor *visit, void *context);

/* Visit the dormant instances on NODE, which need not exist. */
void catalog_each_dormant_on_node(const struct catalog_view *view, const char *node,
                                  catalog_instance_visitor *visit, void *context);

/* Visit the instances with a "consul" object whose service ID is ID, on any node. */
void catalog_each_with_id(const struct catalog_view *view, const char *id,
                          catalog_instance_visitor *visit, void *context);

/* Visit the instances that the client at HOST registered through /v1/agent, by service ID. */
void catalog_each_from_host(const struct catalog_view *view, const char *host,
                            catalog_instance_visitor *visit, void *context);

/* Visit the checks of NODE and of its instances (NULL: any node) that have ID (NULL: any). */
void catalog_each_check(const struct catalog_view *view, const char *node, const char *id,
                        catalog_check_visitor *visit, void *context);

/* Visit the checks for which catalog_check_status() is STATUS. */
void catalog_each_check_in_state(const struct catalog_view *view, enum synod_health status,
                                 catalog_check_visitor *visit, void *context);

/* Return true if INSTANCE is a suspect that is not in use. */
bool catalog_is_expired(const struct catalog_view *view, const struct catalog_instance *instance);

/* Return the true status of CHECK, whether or not its instance is kept: critical for a suspect. */
enum synod_health catalog_check_status(const struct catalog_check *check);

#endif
