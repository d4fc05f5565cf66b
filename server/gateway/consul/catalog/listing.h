/* Listings: the responses of Consul's API that list entries of the catalog index. */
#ifndef SERVER_GATEWAY_CONSUL_CATALOG_LISTING_H
#define SERVER_GATEWAY_CONSUL_CATALOG_LISTING_H

#include "server/gateway/catalog/document.h"
#include "server/gateway/catalog/request.h"
#include "server/gateway/consul/consul.h"
#include "server/gateway/consul/filter/filter.h"

enum listing_kind {
	LISTING_SERVICES,       /* /v1/catalog/services */
	LISTING_SERVICE,        /* /v1/catalog/service/NAME */
	LISTING_NODES,          /* /v1/catalog/nodes */
	LISTING_NODE,           /* /v1/catalog/node/NAME */
	LISTING_NODE_SERVICES,  /* /v1/catalog/node-services/NAME */
	LISTING_HEALTH,         /* /v1/health/service/NAME */
	LISTING_SERVICE_CHECKS, /* /v1/health/checks/NAME */
	LISTING_NODE_CHECKS,    /* /v1/health/node/NAME */
	LISTING_STATE,          /* /v1/health/state/NAME */
	LISTING_AGENT_SERVICES, /* /v1/agent/services */
	LISTING_AGENT_CHECKS,   /* /v1/agent/checks */
};

/* A request's parameters, copied because the listing may outlive it. */
struct consul_listing {
	struct catalog_document document;
	enum listing_kind kind;
	const struct catalog_grant *grant;
	const char *datacenter;
	char *name;                   /* the rest of the path */
	struct consul_filter *filter; /* or NULL */
	bool wants_passing;
	char *tags[PARAMETERS_MAX];
	unsigned tag_count;
	struct synod_pair
		node_meta[PARAMETERS_MAX]; /* each in one block that begins with the name */
	unsigned node_meta_count;
	const struct catalog_instance *node; /* of the node NAME: see consul_node_of(); or NULL */
	const void **given;                  /* an agent's rows, or the instances behind services */
	size_t given_count;
};

/* Read the parameters of EXCHANGE.  If one is invalid, respond and return NULL. */
struct consul_listing *consul_listing_new(struct exchange *exchange, enum listing_kind kind);
void consul_listing_free(struct consul_listing *listing);

/* Respond with LISTING, and free it in the end. */
void consul_listing_send(struct exchange *exchange, struct consul_listing *listing,
                         const struct catalog_access *access);

/* Respond with the ROWS of the view that match ?filter=: instances for LISTING_AGENT_SERVICES, and
 * checks for LISTING_AGENT_CHECKS.  The array is copied. */
void consul_listing_send_rows(struct exchange *exchange, enum listing_kind kind,
                              const struct catalog_access *access, const void *const *rows,
                              size_t count);

/* Store a copy of ROWS in `given`, followed by NULL. */
void consul_listing_give(struct consul_listing *listing, const void *const *rows, size_t count);

/* ---- writers.c ---- */

enum filter_subject consul_listing_subject(enum listing_kind kind);
const struct catalog_document_type *consul_listing_type(enum listing_kind kind, bool has_filter);

/* ---- rows.c: the `collect` functions, and what they share with the writers ---- */

void consul_collect_services(struct catalog_document *document);
void consul_collect_instances(struct catalog_document *document);
void consul_collect_all_instances(struct catalog_document *document);
void consul_collect_nodes(struct catalog_document *document);
void consul_collect_node_instances(struct catalog_document *document);
void consul_collect_node_checks(struct catalog_document *document);
void consul_collect_state(struct catalog_document *document);

/* Return true if the user may see INSTANCE, and it matches all parameters but the filter. */
bool consul_listing_selects(const struct consul_listing *listing,
                            const struct catalog_instance *instance);

/* Return true if the tags of SERVICE depend on the user or the parameters. */
bool consul_listing_needs_instances(const struct consul_listing *listing, const char *service);

#endif
