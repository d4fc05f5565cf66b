/* The read requests below /v1/catalog and /v1/health. */
#include <string.h>

#include "server/gateway/consul/catalog/topic.h"
#include "shared/base/check.h"

static void
on_access(struct exchange *exchange, const struct catalog_access *access, void *context)
{
	struct consul_listing *listing = context;

	if (access != NULL && consul_topic_admit(exchange, listing, access))
		consul_listing_send(exchange, listing, access);
	else
		consul_listing_free(listing);
}

/* SUBJECT describes the name in the path; NULL if there is none. */
static void
list(struct exchange *exchange, enum listing_kind kind, const char *subject)
{
	struct consul_listing *listing;

	if (subject != NULL && consul_path_suffix(exchange)[0] == '\0') {
		consul_respond_error(exchange, 400, "Missing %s", subject);
		return;
	}
	listing = consul_listing_new(exchange, kind);
	if (listing != NULL)
		catalog_lookup_start(exchange,
		                     consul_read_options(exchange, NULL, NULL).consistency,
		                     on_access, listing);
}

void
consul_catalog_services(struct exchange *exchange)
{
	list(exchange, LISTING_SERVICES, NULL);
}

void
consul_catalog_service(struct exchange *exchange)
{
	list(exchange, LISTING_SERVICE, "service name");
}

void
consul_catalog_nodes(struct exchange *exchange)
{
	list(exchange, LISTING_NODES, NULL);
}

void
consul_catalog_node(struct exchange *exchange)
{
	list(exchange, LISTING_NODE, "node name");
}

void
consul_catalog_node_services(struct exchange *exchange)
{
	list(exchange, LISTING_NODE_SERVICES, "node name");
}

void
consul_health_service(struct exchange *exchange)
{
	list(exchange, LISTING_HEALTH, "service name");
}

void
consul_health_checks(struct exchange *exchange)
{
	list(exchange, LISTING_SERVICE_CHECKS, "service name");
}

void
consul_health_node(struct exchange *exchange)
{
	list(exchange, LISTING_NODE_CHECKS, "node name");
}

void
consul_health_state(struct exchange *exchange)
{
	list(exchange, LISTING_STATE, "check state");
}

void
consul_catalog_datacenters(struct exchange *exchange)
{
	struct json_writer json = {0};

	json_open(&json, NULL, '[');
	json_string(&json, NULL, consul_datacenter(exchange));
	json_close(&json, ']');
	exchange_answer_text(exchange, 200, "application/json", &json.text);
}
