/* Registers and deregisters services through /v1/agent, and sets maintenance mode. */
#include <string.h>

#include "server/gateway/consul/agent/lookup.h"
#include "server/gateway/consul/agent/steps.h"
#include "server/gateway/consul/legacy/legacy.h"
#include "shared/base/error.h"

#define UNKNOWN_SERVICE_FORMAT "No service registered with ID \"%.512s\""

/* Remove the other records of the instance OWN. */
static void
plan_duplicate_removal(struct agent_request *request, const struct catalog_instance *own)
{
	struct agent_candidates all = {0};
	const struct agent_candidate *first = NULL;

	agent_candidates_find(&all, request->view, request->grant, &request->client,
	                      AGENT_SERVICE_ID, request->id);
	for (size_t i = 0; i < all.count; i++)
		if (all.items[i].instance == own)
			first = &all.items[i];
	for (size_t i = 0; first != NULL && i < all.count; i++)
		if (agent_is_duplicate(first, &all.items[i]) &&
		    strcmp(all.items[i].instance->service, own->service) == 0)
			agent_plan_removal(request, all.items[i].instance);
	agent_candidates_fini(&all);
}

/* ---- registration ---- */

struct occupancy {
	const struct agent_request *request;
	bool is_taken;
};

static bool
note_occupant(void *context, const struct catalog_instance *instance)
{
	struct occupancy *occupancy = context;

	occupancy->is_taken =
		instance->is_consul && agent_may(occupancy->request, ACCESS_READ, instance);
	return !occupancy->is_taken;
}

/* A new instance is on this member's node.  If another host's instance has its ID there, the
 * client's host becomes a node. */
static void
place(struct agent_request *request, const struct catalog_instance *old)
{
	const struct agent_client *client = &request->client;
	struct service_placement *placement = &request->placement;
	struct occupancy occupancy = {.request = request};

	if (old == NULL)
		catalog_each_on_node(request->view, client->member, request->id, note_occupant,
		                     &occupancy);
	placement->node = old != NULL          ? old->node
	                  : occupancy.is_taken ? client->host
	                                       : client->member;
	placement->node_address = strcmp(placement->node, client->member) == 0
	                                  ? client->member_address
	                          : old != NULL ? old->node_address
	                                        : client->address;
	placement->default_address = client->address;
	placement->host = client->host;
	placement->replaces_checks = request->is_enabled;
}

static void
register_service(struct agent_request *request, const struct catalog_instance *old)
{
	bool is_new = old == NULL || strcmp(old->host, request->client.host) != 0;

	place(request, old);
	agent_plan_registration(request, old);
	if (old != NULL)
		plan_duplicate_removal(request, old);
	if (is_new)
		agent_claim(request, AGENT_SERVICE_ID, request->id, old, false);
	for (size_t i = 0; i < request->checks.count; i++) {
		const struct consul_check *check = request->checks.items[i];

		agent_plan_check_move(request, request->placement.node, request->client.host,
		                      check);
		if (is_new)
			agent_claim(request, AGENT_CHECK_ID, check->definition.id, old, false);
	}
	agent_request_run(request);
}

static void
plan_registration(struct agent_request *request)
{
	agent_find_replaced(request, register_service);
}

void
consul_service_register(struct exchange *exchange)
{
	struct agent_request *request = agent_request_new(exchange, true, legacy_service_register);
	const char *replace = exchange_parameter(exchange, "replace-existing-checks");
	struct definition_error error;

	if (request == NULL)
		return;
	if (!consul_parse_service(request->body, &request->service, &request->checks, &error)) {
		agent_request_refuse(request, error.status, "%s", error.text);
		return;
	}
	request->id = request->service.id;
	request->is_enabled = replace != NULL && replace[0] == '\0';
	if (replace != NULL && replace[0] != '\0' &&
	    !agent_parse_flag(exchange, "replace-existing-checks", &request->is_enabled))
		agent_request_refuse(request, 400,
		                     "Invalid value for replace-existing-checks: \"%.40s\"",
		                     replace);
	else
		agent_request_start(request, plan_registration);
}

/* ---- deregistration ---- */

static void
deregister_service(struct agent_request *request, const struct catalog_instance *instance)
{
	if (instance != NULL) {
		agent_plan_removal(request, instance);
		plan_duplicate_removal(request, instance);
		agent_claim(request, AGENT_SERVICE_ID, request->id, instance, true);
		for (size_t i = 0; i < instance->check_count; i++)
			agent_claim(request, AGENT_CHECK_ID, instance->checks[i].id, instance,
			            true);
	}
	agent_request_run(request);
}

static void
plan_deregistration(struct agent_request *request)
{
	agent_find(request, AGENT_SERVICE_ID, AGENT_WITHDRAW, deregister_service);
}

void
consul_service_deregister(struct exchange *exchange)
{
	struct agent_request *request =
		agent_request_new(exchange, false, legacy_service_deregister);

	request->id = consul_path_suffix(exchange);
	if (request->id[0] == '\0')
		agent_request_refuse(request, 500, "ServiceID missing");
	else
		agent_request_start(request, plan_deregistration);
}

/* ---- maintenance ---- */

/* As in Consul, the first reason stays. */
static int
set_maintenance(const struct agent_request *request, struct instance_record *record, char *why)
{
	if (!request->is_enabled)
		return instance_record_undrain(record, why);
	return record->is_draining ? SYNOD_OK : instance_record_drain(record, request->text, why);
}

static int
edit_service_maintenance(struct agent_request *request, const struct agent_step *step,
                         struct instance_record *record, char *why)
{
	if (!record->exists)
		return agent_edit_fail(request, 404, UNKNOWN_SERVICE_FORMAT, step->id);
	return set_maintenance(request, record, why);
}

static void
maintain_service(struct agent_request *request, const struct catalog_instance *instance)
{
	if (instance == NULL) {
		agent_request_refuse(request, 404, UNKNOWN_SERVICE_FORMAT, request->id);
		return;
	}
	agent_add_step_on(request, instance, edit_service_maintenance, request->id);
	agent_request_run(request);
}

static void
plan_service_maintenance(struct agent_request *request)
{
	agent_find(request, AGENT_SERVICE_ID, AGENT_WITHDRAW, maintain_service);
}

static int
edit_node_maintenance(struct agent_request *request, const struct agent_step *step,
                      struct instance_record *record, char *why)
{
	int error = SYNOD_OK;

	(void)step;
	if (!record->exists && !request->is_enabled)
		return SYNOD_OK;
	if (!record->exists)
		error = agent_create_member_node(request, record, why);
	return error != SYNOD_OK ? error : set_maintenance(request, record, why);
}

static void
plan_node_maintenance(struct agent_request *request)
{
	consul_node_record_name(request->client.member, request->node_record);
	agent_add_step(request, CONSUL_NODES_DIRECTORY, request->node_record, edit_node_maintenance,
	               NULL);
	agent_request_run(request);
}

static void
start_maintenance(struct agent_request *request, const char *default_reason, agent_plan *plan)
{
	const char *enable = exchange_parameter(request->exchange, "enable");
	const char *reason = exchange_parameter(request->exchange, "reason");

	request->text = reason != NULL && reason[0] != '\0' ? reason : default_reason;
	if (enable == NULL)
		agent_request_refuse(request, 400, "Missing value for enable");
	else if (!agent_parse_flag(request->exchange, "enable", &request->is_enabled))
		agent_request_refuse(request, 400, "Invalid value for enable: \"%.40s\"", enable);
	else
		agent_request_start(request, plan);
}

void
consul_service_maintenance(struct exchange *exchange)
{
	struct agent_request *request =
		agent_request_new(exchange, false, legacy_service_maintenance);

	request->id = consul_path_suffix(exchange);
	if (request->id[0] == '\0')
		agent_request_refuse(request, 400, "Missing service ID");
	else
		start_maintenance(request,
		                  "Maintenance mode is enabled for this service, but no reason was "
		                  "provided. This is a default message.",
		                  plan_service_maintenance);
}

void
consul_node_maintenance(struct exchange *exchange)
{
	start_maintenance(agent_request_new(exchange, false, NULL),
	                  "Maintenance mode is enabled for this node, but no reason was provided. "
	                  "This is a default message.",
	                  plan_node_maintenance);
}
