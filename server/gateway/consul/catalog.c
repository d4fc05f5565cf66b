/* The read requests below /v1/catalog and /v1/health. */
#include <string.h>

#include "server/gateway/consul/catalog_query.h"
#include "server/gateway/consul/catalog_topic.h"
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
		catalog_request_start(exchange,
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

/* ---- /v1/agent ---- */

static void
add_filtered(const struct consul_filter *filter, cJSON *list, const char *name, cJSON *entry)
{
	char *text = cJSON_PrintUnformatted(entry);

	CHECK(text != NULL);
	if (filter == NULL || consul_filter_matches(filter, slice_of(text)))
		cJSON_AddItemToObject(list, name, cJSON_CreateRaw(text));
	cJSON_Delete(entry);
	cJSON_free(text);
}

static void
respond_agent_services(struct exchange *exchange, uint64_t revision,
                       const struct service_instance **rows, size_t count)
{
	struct consul_filter *filter;
	cJSON *services;

	if (!consul_read_filter(exchange, FILTER_SERVICE, &filter))
		return;
	services = cJSON_CreateObject();
	for (size_t i = 0; i < count; i++)
		add_filtered(filter, services, instance_service_id(rows[i]),
		             instance_service_json(rows[i]));
	consul_filter_free(filter);
	consul_respond_json(exchange, revision, services);
}

static void
respond_agent_checks(struct exchange *exchange, uint64_t revision,
                     const struct service_instance **rows, size_t count)
{
	struct consul_filter *filter;
	cJSON *list;

	if (!consul_read_filter(exchange, FILTER_CHECK, &filter))
		return;
	list = cJSON_CreateObject();
	for (size_t i = 0; i < count; i++) {
		cJSON *checks = instance_checks_json(rows[i]), *check;

		while ((check = cJSON_DetachItemFromArray(checks, 0)) != NULL)
			add_filtered(filter, list, consul_json_string(check, "CheckID"), check);
		cJSON_Delete(checks);
	}
	consul_filter_free(filter);
	consul_respond_json(exchange, revision, list);
}

static void
respond_agent_service(struct exchange *exchange, uint64_t revision,
                      const struct service_instance **rows, size_t count)
{
	const char *id = consul_path_suffix(exchange);

	for (size_t i = 0; i < count; i++)
		if (strcmp(instance_service_id(rows[i]), id) == 0) {
			consul_respond_json(exchange, revision, instance_service_json(rows[i]));
			return;
		}
	consul_respond_error(exchange, 404, "unknown service ID: %.200s", id);
}

void
consul_agent_services(struct exchange *exchange)
{
	catalog_query_agent(exchange, consul_agent_services, respond_agent_services);
}

void
consul_agent_checks(struct exchange *exchange)
{
	catalog_query_agent(exchange, consul_agent_checks, respond_agent_checks);
}

void
consul_agent_service(struct exchange *exchange)
{
	catalog_query_agent(exchange, consul_agent_service, respond_agent_service);
}
