/* Read requests for services: /v1/catalog, /v1/health, /v1/agent/services and /v1/agent/checks. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/consul/catalog_query.h"
#include "server/gateway/consul/filter.h"
#include "shared/base/check.h"

/* ---- responses ---- */

/* Add ENTRY to LIST if it matches ?filter=, and free it.  Return false if the filter is invalid. */
static bool
add_filtered(struct exchange *exchange, cJSON *list, const char *name, cJSON *entry, char *reason)
{
	const char *filter = exchange_parameter(exchange, "filter");
	char *text;

	if (filter != NULL && filter[0] != '\0' && !consul_filter_matches(filter, entry, reason)) {
		cJSON_Delete(entry);
		return reason[0] == '\0';
	}
	/* Serialized, an entry needs a fraction of the memory. */
	text = cJSON_PrintUnformatted(entry);
	CHECK(text != NULL);
	cJSON_Delete(entry);
	if (name != NULL)
		cJSON_AddItemToObject(list, name, cJSON_CreateRaw(text));
	else
		cJSON_AddItemToArray(list, cJSON_CreateRaw(text));
	cJSON_free(text);
	return true;
}

static bool
has_tag(const struct service_instance *instance, const char *tag)
{
	const cJSON *item;

	cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(instance->record, "tags"))
	{
		if (cJSON_IsString(item) && strcasecmp(item->valuestring, tag) == 0)
			return true;
	}
	return false;
}

static bool
has_tags(struct exchange *exchange, const struct service_instance *instance)
{
	const char *tags[PARAMETERS_MAX];
	unsigned count = exchange_tags(exchange, tags);

	for (unsigned i = 0; i < count; i++)
		if (tags[i][0] != '\0' && !has_tag(instance, tags[i]))
			return false;
	return true;
}

static bool
is_passing(const cJSON *health)
{
	const cJSON *check;

	cJSON_ArrayForEach(check, cJSON_GetObjectItem(health, "Checks"))
	{
		if (strcmp(consul_json_string(check, "Status"), "passing") != 0)
			return false;
	}
	return true;
}

static void
send_response(struct exchange *exchange, uint64_t revision, cJSON *json,
              char reason[FILTER_ERROR_SIZE])
{
	const char *filter = exchange_parameter(exchange, "filter");

	if (reason[0] == '\0' && filter != NULL && filter[0] != '\0')
		consul_filter_matches(filter, NULL,
		                      reason); /* check the syntax even without entries */
	if (reason[0] != '\0') {
		cJSON_Delete(json);
		consul_respond_error(exchange, 400,
		                     "Failed to create boolean expression evaluator: %s", reason);
	} else {
		consul_respond_json(exchange, revision, json);
	}
}

/* ?passing is on unless its value is "false" or "0". */
static bool
wants_passing(const struct exchange *exchange)
{
	const char *passing = exchange_parameter(exchange, "passing");

	return passing != NULL && strcmp(passing, "false") != 0 && strcmp(passing, "0") != 0;
}

static void
respond_health(struct exchange *exchange, uint64_t revision, const struct service_instance **rows,
               size_t count)
{
	cJSON *list = cJSON_CreateArray();
	char reason[FILTER_ERROR_SIZE] = "";

	for (size_t i = 0; i < count && reason[0] == '\0'; i++) {
		cJSON *health = has_tags(exchange, rows[i]) ? instance_health_json(rows[i]) : NULL;

		if (health != NULL && (!wants_passing(exchange) || is_passing(health)))
			add_filtered(exchange, list, NULL, health, reason);
		else
			cJSON_Delete(health);
	}
	send_response(exchange, revision, list, reason);
}

static void
respond_service(struct exchange *exchange, uint64_t revision, const struct service_instance **rows,
                size_t count)
{
	cJSON *list = cJSON_CreateArray();
	char reason[FILTER_ERROR_SIZE] = "";

	for (size_t i = 0; i < count && reason[0] == '\0'; i++)
		if (has_tags(exchange, rows[i]))
			add_filtered(exchange, list, NULL, instance_catalog_json(rows[i]), reason);
	send_response(exchange, revision, list, reason);
}

/* Respond with the checks, restricted to NODE and STATE unless they are NULL. */
static void
respond_checks(struct exchange *exchange, uint64_t revision, const struct service_instance **rows,
               size_t count, const char *node, const char *state)
{
	cJSON *list = cJSON_CreateArray();
	char reason[FILTER_ERROR_SIZE] = "";

	for (size_t i = 0; i < count && reason[0] == '\0'; i++) {
		cJSON *checks, *check;

		if (node != NULL && strcmp(instance_node_name(rows[i]), node) != 0)
			continue;
		checks = instance_checks_json(rows[i]);
		while ((check = cJSON_DetachItemFromArray(checks, 0)) != NULL) {
			if (state == NULL ||
			    strcmp(consul_json_string(check, "Status"), state) == 0)
				add_filtered(exchange, list, NULL, check, reason);
			else
				cJSON_Delete(check);
		}
		cJSON_Delete(checks);
	}
	send_response(exchange, revision, list, reason);
}

static void
respond_all_checks(struct exchange *exchange, uint64_t revision,
                   const struct service_instance **rows, size_t count)
{
	respond_checks(exchange, revision, rows, count, NULL, NULL);
}

static void
respond_node_checks(struct exchange *exchange, uint64_t revision,
                    const struct service_instance **rows, size_t count)
{
	respond_checks(exchange, revision, rows, count, consul_path_suffix(exchange), NULL);
}

static void
respond_state(struct exchange *exchange, uint64_t revision, const struct service_instance **rows,
              size_t count)
{
	const char *state = consul_path_suffix(exchange);

	respond_checks(exchange, revision, rows, count, NULL,
	               strcmp(state, "any") == 0 ? NULL : state);
}

static void
add_tags(cJSON *tags, const struct service_instance *instance)
{
	const cJSON *tag, *known;

	cJSON_ArrayForEach(tag, cJSON_GetObjectItemCaseSensitive(instance->record, "tags"))
	{
		bool is_known = !cJSON_IsString(tag);

		cJSON_ArrayForEach(known, tags)
		{
			is_known = is_known || strcmp(known->valuestring, tag->valuestring) == 0;
		}
		if (!is_known)
			cJSON_AddItemToArray(tags, cJSON_CreateString(tag->valuestring));
	}
}

static void
respond_services(struct exchange *exchange, uint64_t revision, const struct service_instance **rows,
                 size_t count)
{
	cJSON *services = cJSON_CreateObject(), *tags = NULL;
	char reason[FILTER_ERROR_SIZE] = "";

	/* The rows are sorted by service. */
	for (size_t i = 0; i < count; i++) {
		if (i == 0 || strcmp(rows[i]->service, rows[i - 1]->service) != 0)
			tags = cJSON_AddArrayToObject(services, rows[i]->service);
		add_tags(tags, rows[i]);
	}
	send_response(exchange, revision, services, reason);
}

static void
respond_node(struct exchange *exchange, uint64_t revision, const struct service_instance **rows,
             size_t count)
{
	cJSON *json = NULL, *services = NULL;
	char reason[FILTER_ERROR_SIZE] = "";

	for (size_t i = 0; i < count && reason[0] == '\0'; i++) {
		if (strcmp(instance_node_name(rows[i]), consul_path_suffix(exchange)) != 0)
			continue;
		if (json == NULL) {
			json = cJSON_CreateObject();
			cJSON_AddItemToObject(json, "Node", instance_node_json(rows[i]));
			services = cJSON_AddObjectToObject(json, "Services");
		}
		add_filtered(exchange, services, instance_service_id(rows[i]),
		             instance_service_json(rows[i]), reason);
	}
	send_response(exchange, revision, json != NULL ? json : cJSON_CreateNull(), reason);
}

static int
compare_nodes(const void *left, const void *right)
{
	return strcmp(instance_node_name(*(const struct service_instance *const *)left),
	              instance_node_name(*(const struct service_instance *const *)right));
}

static void
respond_nodes(struct exchange *exchange, uint64_t revision, const struct service_instance **rows,
              size_t count)
{
	cJSON *list = cJSON_CreateArray();
	char reason[FILTER_ERROR_SIZE] = "";

	if (count > 0)
		qsort(rows, count, sizeof *rows, compare_nodes);
	for (size_t i = 0; i < count && reason[0] == '\0'; i++)
		if (i == 0 || compare_nodes(&rows[i - 1], &rows[i]) != 0)
			add_filtered(exchange, list, NULL, instance_node_json(rows[i]), reason);
	send_response(exchange, revision, list, reason);
}

static void
respond_agent_services(struct exchange *exchange, uint64_t revision,
                       const struct service_instance **rows, size_t count)
{
	cJSON *services = cJSON_CreateObject();
	char reason[FILTER_ERROR_SIZE] = "";

	for (size_t i = 0; i < count && reason[0] == '\0'; i++)
		add_filtered(exchange, services, instance_service_id(rows[i]),
		             instance_service_json(rows[i]), reason);
	send_response(exchange, revision, services, reason);
}

static void
respond_agent_checks(struct exchange *exchange, uint64_t revision,
                     const struct service_instance **rows, size_t count)
{
	cJSON *list = cJSON_CreateObject();
	char reason[FILTER_ERROR_SIZE] = "";

	for (size_t i = 0; i < count && reason[0] == '\0'; i++) {
		cJSON *checks = instance_checks_json(rows[i]), *check;

		while ((check = cJSON_DetachItemFromArray(checks, 0)) != NULL) {
			char id[300];

			snprintf(id, sizeof id, "%s", consul_json_string(check, "CheckID"));
			add_filtered(exchange, list, id, check, reason);
		}
		cJSON_Delete(checks);
	}
	send_response(exchange, revision, list, reason);
}

static void
respond_agent_service(struct exchange *exchange, uint64_t revision,
                      const struct service_instance **rows, size_t count)
{
	const char *id = consul_path_suffix(exchange);
	char reason[FILTER_ERROR_SIZE] = "";

	for (size_t i = 0; i < count; i++)
		if (strcmp(instance_service_id(rows[i]), id) == 0) {
			send_response(exchange, revision, instance_service_json(rows[i]), reason);
			return;
		}
	consul_respond_error(exchange, 404, "unknown service ID: %.200s", id);
}

/* ---- routes ---- */

void
consul_catalog_service(struct exchange *exchange)
{
	catalog_query_service(exchange, consul_catalog_service, respond_service);
}

void
consul_health_service(struct exchange *exchange)
{
	catalog_query_service(exchange, consul_health_service, respond_health);
}

void
consul_health_checks(struct exchange *exchange)
{
	catalog_query_service(exchange, consul_health_checks, respond_all_checks);
}

void
consul_health_node(struct exchange *exchange)
{
	catalog_query_all(exchange, consul_health_node, respond_node_checks);
}

void
consul_health_state(struct exchange *exchange)
{
	catalog_query_all(exchange, consul_health_state, respond_state);
}

void
consul_catalog_services(struct exchange *exchange)
{
	catalog_query_all(exchange, consul_catalog_services, respond_services);
}

void
consul_catalog_node(struct exchange *exchange)
{
	catalog_query_all(exchange, consul_catalog_node, respond_node);
}

void
consul_catalog_nodes(struct exchange *exchange)
{
	catalog_query_all(exchange, consul_catalog_nodes, respond_nodes);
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

void
consul_catalog_datacenters(struct exchange *exchange)
{
	exchange_answer(exchange, 200, "application/json", slice_of("[\"" DATACENTER "\"]"));
}
