/* Registers and deregisters services as release 0.2.0 did (legacy.h). */
#include <stdio.h>
#include <string.h>

#include "server/gateway/consul/agent/request.h"
#include "server/gateway/consul/legacy/update.h"
#include "shared/base/error.h"
#include "shared/net/address.h"
#include "shared/net/naming.h"

/* ---- services ---- */

/* SERVICE is update->json or a part of it. */
static void
register_service(struct service_update *update, const cJSON *service, const char *node_address,
                 const char *address)
{
	char reason[400] = "";

	update->record = legacy_record_new(service, update->node, node_address, address, reason);
	if (update->record != NULL) {
		service_update_load(update, legacy_field(update->record, "id"),
		                    service_update_register);
		return;
	}
	consul_respond_error(update->exchange, 400, "%s", reason);
	service_update_free(update);
}

void
legacy_service_register(struct exchange *exchange)
{
	struct host_node member = {.address = "127.0.0.1"};
	struct agent_client client;
	cJSON *json = consul_parse_body(exchange);
	struct service_update *update;

	if (json == NULL)
		return;
	agent_client_init(&client, exchange);
	member_hosts_find_member(client.member, false, &member);
	update = service_update_new(exchange, NULL);
	update->json = json;
	register_service(update, json, member.address, client.address);
}

static void
remove_registration(struct service_update *update)
{
	if (update->old != NULL)
		service_update_remove(update);
	else
		service_update_respond(update); /* deregistration is idempotent */
}

void
legacy_service_deregister(struct exchange *exchange)
{
	service_update_load(service_update_new(exchange, NULL), consul_path_suffix(exchange),
	                    remove_registration);
}

/* ---- catalog registration ---- */

/* Start an update for the Node in JSON, which follows the rules for member names.  Takes
 * ownership of JSON.  If the name is invalid, respond and return NULL. */
static struct service_update *
update_for_node(struct exchange *exchange, cJSON *json)
{
	const char *node = consul_json_string(json, "Node");
	struct service_update *update;

	if (naming_check_name(node) != NULL || strlen(node) > SERVICE_NAME_MAX) {
		consul_respond_error(
			exchange, 400,
			"Must provide node: use 1 to 63 letters, digits, '.', '_' or '-'");
		cJSON_Delete(json);
		return NULL;
	}
	update = service_update_new(exchange, node);
	update->json = json;
	update->responds_true = true;
	return update;
}

/* 1 for passing, 2 for warning, 3 for critical, and 0 for any other STATUS. */
static int
severity(const char *status)
{
	return strcmp(status, "critical") == 0  ? 3
	       : strcmp(status, "warning") == 0 ? 2
	                                        : strcmp(status, "passing") == 0;
}

/* Return the check in CHECKS with the worst status for the service SERVICE_ID, or NULL. */
static const cJSON *
worst_check(const cJSON *checks, const char *service_id)
{
	const cJSON *check, *worst = NULL;

	cJSON_ArrayForEach(check, checks)
	{
		if (strcmp(consul_json_string(check, "ServiceID"), service_id) == 0 &&
		    severity(consul_json_string(check, "Status")) >
		            severity(consul_json_string(worst, "Status")))
			worst = check;
	}
	return worst;
}

/* Return the first ServiceID in CHECKS, or "". */
static const char *
first_service_id(const cJSON *checks)
{
	const cJSON *check;

	cJSON_ArrayForEach(check, checks)
	{
		if (consul_json_string(check, "ServiceID")[0] != '\0')
			return consul_json_string(check, "ServiceID");
	}
	return "";
}

/* update->json is an array of checks.  A record holds one check, so the stored one is replaced
 * only if the request reports on it or has a worse one. */
static void
update_catalog_check(struct service_update *update)
{
	const cJSON *worst = worst_check(update->json, legacy_field(update->old, "id")), *check;
	bool replaces = severity(consul_json_string(worst, "Status")) >
	                severity(legacy_field(update->old, "status"));
	char reason[400];

	cJSON_ArrayForEach(check, update->json)
	{
		const char *id = consul_json_string(check, "CheckID");

		if (strcmp(consul_json_string(check, "ServiceID"),
		           legacy_field(update->old, "id")) == 0 &&
		    (id[0] == '\0' || strcmp(id, legacy_field(update->old, "check_id")) == 0))
			replaces = true;
	}
	if (update->old == NULL || worst == NULL || !replaces) {
		service_update_respond(update);
		return;
	}
	update->record = cJSON_Duplicate(update->old, true);
	if (legacy_set_check(update->record, worst, reason)) {
		legacy_update_state(update->record);
		service_update_store(update);
		return;
	}
	consul_respond_error(update->exchange, 400, "%s", reason);
	service_update_free(update);
}

/* Apply the checks of a catalog registration that has no Service. */
static void
register_catalog_checks(struct service_update *update)
{
	cJSON *checks = cJSON_DetachItemFromObject(update->json, "Checks");
	cJSON *check = cJSON_DetachItemFromObject(update->json, "Check");

	if (!cJSON_IsArray(checks)) {
		cJSON_Delete(checks);
		checks = cJSON_CreateArray();
	}
	if (check != NULL)
		cJSON_AddItemToArray(checks, check);
	cJSON_Delete(update->json);
	update->json = checks;
	if (first_service_id(checks)[0] != '\0')
		service_update_load(update, first_service_id(checks), update_catalog_check);
	else
		service_update_respond(update); /* a node exists only through its services */
}

void
legacy_catalog_register(struct exchange *exchange)
{
	cJSON *json = consul_parse_body(exchange), *service;
	const char *address;
	struct service_update *update = json != NULL ? update_for_node(exchange, json) : NULL;

	if (update == NULL)
		return;
	address = consul_json_string(json, "Address");
	service = cJSON_GetObjectItem(json, "Service");
	if (address[0] == '\0') {
		consul_respond_error(exchange, 400, "Must provide address");
		service_update_free(update);
	} else if (!cJSON_IsObject(service)) {
		register_catalog_checks(update);
	} else {
		cJSON *check = cJSON_DetachItemFromObject(json, "Check");
		const char *id = consul_json_string(service, "ID");
		const cJSON *worst =
			worst_check(cJSON_GetObjectItem(json, "Checks"),
		                    id[0] != '\0' ? id : consul_json_string(service, "Service"));

		if (severity(consul_json_string(worst, "Status")) >
		    severity(consul_json_string(check, "Status"))) {
			cJSON_Delete(check);
			check = cJSON_Duplicate(worst, true);
		}
		if (check != NULL)
			cJSON_AddItemToObject(service, "Check", check);
		register_service(update, service, address, address);
	}
}

void
legacy_catalog_deregister(struct exchange *exchange)
{
	cJSON *json = consul_parse_body(exchange);
	struct service_update *update = json != NULL ? update_for_node(exchange, json) : NULL;

	if (update == NULL)
		return;
	if (consul_json_string(json, "ServiceID")[0] != '\0') {
		service_update_load(update, consul_json_string(json, "ServiceID"),
		                    remove_registration);
		return;
	}
	consul_respond_error(exchange, 400, "a request without ServiceID " LEGACY_UPGRADE_HINT);
	service_update_free(update);
}
