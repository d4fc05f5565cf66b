/* Makes an agent's host a node.  A drain is always copied before its old record loses it. */
#include "server/gateway/consul/agent/join.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/record/json_access.h"
#include "client/record/record.h"
#include "server/gateway/catalog/hosts.h"
#include "server/gateway/consul/agent/lookup.h"
#include "server/gateway/consul/agent/steps.h"
#include "server/gateway/consul/definition/fields.h"
#include "server/health/machine_record.h"
#include "shared/net/wildcard.h"

#define NODE_RIGHTS (ACCESS_READ | ACCESS_WRITE | ACCESS_CREATE | ACCESS_DELETE)

/* ---- the request ---- */

/* Every host has the loopback addresses.  Returns false if ADDRESS is no IP address. */
static bool
add_address(cJSON *addresses, const char *address)
{
	char alias[CONSUL_NAME_SIZE], ip[HOST_IP_SIZE];

	if (!consul_alias_name(address, alias) || address_is_wildcard(address))
		return false;
	if (!member_hosts_is_local(host_format_ip(address, ip)) &&
	    !cJSON_HasObjectItem(addresses, alias))
		cJSON_AddStringToObject(addresses, alias, ip);
	return true;
}

void
join_parse(struct agent_request *request, struct definition_error *error)
{
	const cJSON *given = definition_array(request->body, "Addresses", error), *item;
	const cJSON *meta = definition_object(request->body, "Meta", error);

	if (cJSON_GetArraySize(given) > AGENT_ADDRESSES_MAX ||
	    cJSON_GetArraySize(meta) > RECORD_LIST_MAX) {
		definition_fail(error, 400,
		                "a node can have at most %d addresses and %d pairs of metadata",
		                AGENT_ADDRESSES_MAX, RECORD_LIST_MAX);
		return;
	}
	request->node.meta = meta;
	cJSON_ArrayForEach(item, meta)
	{
		if (!cJSON_IsString(item))
			definition_fail(error, 400, "the values of Meta must be strings");
	}
	request->aliases = cJSON_CreateObject();
	add_address(request->aliases, request->client.address);
	cJSON_ArrayForEach(item, given)
	{
		if (!add_address(request->aliases, cJSON_GetStringValue(item)))
			definition_fail(error, 400, "Addresses must list IP addresses");
	}
}

/* If the user lacks RIGHTS at the node NAME, warn of the CONSEQUENCE. */
static bool
may_at_node(struct agent_request *request, unsigned rights, const char *name,
            const char *consequence)
{
	char record[CONSUL_NAME_SIZE], why[FAILURE_SIZE];

	consul_node_record_name(name, record);
	if (catalog_permits(request->grant, rights, CONSUL_NODES_DIRECTORY, record))
		return true;
	snprintf(why, sizeof why,
	         "%s: the agent's token needs %s on " SERVICES_PATH "/" CONSUL_NODES_DIRECTORY
	         "/%s",
	         consequence, rights == NODE_RIGHTS ? "read,write,create,delete" : "write", record);
	failure_set(&request->warning, SYNOD_DENIED, why);
	return false;
}

/* ---- the node ---- */

const struct catalog_instance *
join_own_node(const struct agent_request *request)
{
	const struct catalog_instance *record =
		catalog_get_node_record(request->view, request->client.node.name);

	return record != NULL && strcmp(record->host, request->client.host) == 0 ? record : NULL;
}

static cJSON *
list_addresses(const struct agent_request *request)
{
	cJSON *list = cJSON_CreateArray();
	const cJSON *alias;

	cJSON_ArrayForEach(alias, request->aliases)
	{
		cJSON_AddItemToArray(list, cJSON_CreateString(alias->valuestring));
	}
	return list;
}

static bool
has_addresses(const struct catalog_instance *node, const cJSON *aliases)
{
	const char *const *address = node->addresses;
	const cJSON *alias = aliases->child;

	if (address == NULL)
		return false;
	for (; alias != NULL && *address != NULL; alias = alias->next, address++)
		if (strcmp(*address, alias->valuestring) != 0)
			return false;
	return alias == NULL && *address == NULL;
}

static bool
has_meta(const struct catalog_instance *node, const cJSON *meta)
{
	const struct synod_instance *instance = &node->instance;

	for (size_t i = 0; i < instance->metadata_count; i++) {
		const char *value = json_get_string(meta, instance->metadata[i].name);

		if (value == NULL || strcmp(value, instance->metadata[i].value) != 0)
			return false;
	}
	return node->has_metadata == (meta != NULL) &&
	       instance->metadata_count == (size_t)cJSON_GetArraySize(meta);
}

static bool
is_current(const struct agent_request *request, const struct catalog_instance *node)
{
	return strcmp(node->node_address, request->client.address) == 0 &&
	       node->node_id[0] != '\0' && has_addresses(node, request->aliases) &&
	       has_meta(node, request->node.meta);
}

/* Return the reason for the drain of NODE, or NULL if there is no such node or drain. */
static const char *
drain_reason(const struct catalog_instance *node)
{
	if (node == NULL || node->instance.health != SYNOD_DRAINING)
		return NULL;
	return node->instance.maintenance != NULL ? node->instance.maintenance : "";
}

/* Return true if the proxy has bound NODE to another machine than the agent's. */
static bool
is_of_other_machine(const struct agent_request *request, const struct catalog_instance *node)
{
	const struct machine machine = machine_parse(slice_of(node->machine));

	return machine_differs(&machine, &request->client.machine);
}

/* step->id is the reason for a drain that the host has under an earlier name, or NULL. */
static int
edit_node(struct agent_request *request, const struct agent_step *step,
          struct instance_record *record, char *why)
{
	cJSON *addresses;
	int error;

	if (!record->exists && !request->is_enabled)
		return SYNOD_OK;
	addresses = list_addresses(request);
	error = agent_record_join(record, &request->client, request->node.meta, addresses, why);
	cJSON_Delete(addresses);
	if (error == SYNOD_OK && step->id != NULL)
		error = agent_record_drain_node(record, step->id[0] != '\0' ? step->id : NULL,
		                                request->client.host, why);
	return error;
}

struct search {
	const struct agent_request *request;
	const struct catalog_instance *found;
};

static bool
find_same_id(void *context, const struct catalog_instance *record)
{
	struct search *search = context;
	const struct agent_client *client = &search->request->client;

	if (record->is_listed && host_is_same_agent(record->host, client->host) &&
	    strcasecmp(record->node, client->node.name) != 0)
		search->found = record;
	return search->found == NULL;
}

/* Return the record of another node with the agent's id, or NULL. */
static const struct catalog_instance *
node_with_same_id(const struct agent_request *request)
{
	struct search search = {.request = request};

	catalog_each_instance(request->view, CONSUL_NODES_DIRECTORY, find_same_id, &search);
	return search.found;
}

/* Return the record that the host got without an agent, if the user may change it; or NULL. */
static const struct catalog_instance *
node_of_address(const struct agent_request *request)
{
	const struct catalog_instance *node =
		catalog_get_node_record(request->view, request->client.address);

	return node != NULL && node->host[0] != '\0' && !host_is_agent(node->host) &&
	                       agent_may(request, ACCESS_READ | ACCESS_WRITE, node)
	               ? node
	               : NULL;
}

static const char *
reason_at_address(const struct agent_request *request)
{
	const struct catalog_instance *node = node_of_address(request);

	return node != NULL && !is_of_other_machine(request, node) ? drain_reason(node) : NULL;
}

/* Without a record, the node has no holder that could be preferred. */
static bool
warn_of_namesake(void *context, const struct catalog_instance *instance)
{
	struct agent_request *request = context;
	char why[INSTANCE_WHY_SIZE];

	if (agent_conflicts_with(&request->client, instance, why))
		failure_set(&request->warning, SYNOD_EXISTS,
		            "the node name is in use by another agent too: choose another name "
		            "with --node");
	return true;
}

bool
join_plan_node(struct agent_request *request)
{
	const struct catalog_instance *own = join_own_node(request), *renamed = NULL;
	const char *name = request->client.node.name, *reason = NULL;
	char why[INSTANCE_WHY_SIZE];

	if (own == NULL) {
		renamed = node_with_same_id(request);
		if (agent_conflicts_with(&request->client, renamed, why)) {
			agent_request_refuse(request, 409, "%s", why);
			return false;
		}
		catalog_each_on_node(request->view, name, NULL, warn_of_namesake, request);
	}
	if (request->is_enabled)
		reason = drain_reason(renamed) != NULL ? drain_reason(renamed)
		                                       : reason_at_address(request);
	/* A host that was removed returns with the drain that its agent has stored. */
	if (own == NULL && renamed == NULL && reason == NULL)
		reason = cJSON_GetStringValue(definition_field(request->body, "Maintenance"));
	if (own != NULL && request->node.meta == NULL &&
	    definition_field(request->body, "Addresses") == NULL)
		return true;
	if ((own != NULL ? reason != NULL || !is_current(request, own) : request->is_enabled) &&
	    may_at_node(request, NODE_RIGHTS, name, "cannot register the node"))
		agent_add_step(request, CONSUL_NODES_DIRECTORY, request->node_record, edit_node,
		               reason);
	return true;
}

/* ---- addresses and earlier records ---- */

static int
edit_alias(struct agent_request *request, const struct agent_step *step,
           struct instance_record *record, char *why)
{
	const struct node_definition alias = {
		.name = request->client.node.name, .id = "", .address = step->id};

	return agent_record_set_node(record, &alias, why);
}

/* The permission to drain an address also allows an alias.  It stays with an agent that is alive.
 */
static void
plan_alias(struct agent_request *request, const char *name, const char *address)
{
	const struct catalog_instance *alias = catalog_get_alias(request->view, address);
	const struct catalog_instance *holder =
		alias != NULL ? catalog_alias_holder(request->view, alias) : NULL;

	if ((holder == NULL || !catalog_is_heard(holder)) &&
	    may_at_node(request, ACCESS_WRITE, address,
	                "a drain of the node will miss other instances at its address"))
		agent_add_step(request, CONSUL_NODES_DIRECTORY, name, edit_alias, address)
			->is_privileged = true;
}

/* Node checks stay until they are registered again.  Nothing changes after a failed step, which may
 * have been the alias, or after a new drain. */
static int
retire_node(struct agent_request *request, const struct agent_step *step,
            struct instance_record *record, char *why)
{
	const struct catalog_instance *old =
		catalog_get_instance(request->view, step->directory, step->name);

	if (record->stat.modified != old->instance.modified ||
	    (request->warning.error != SYNOD_OK && request->warning.error != SYNOD_DENIED))
		return SYNOD_OK;
	if (record->check_count > 0 && !host_is_agent(old->host) &&
	    !is_of_other_machine(request, old))
		return host_record_undrain(record, why);
	return instance_record_deregister(record, why);
}

/* OLD is the host's node under an earlier name, or NULL.  REASON is that of its drain. */
static void
plan_retirement(struct agent_request *request, const struct catalog_instance *old,
                const char *reason)
{
	if (old != NULL && !catalog_is_heard(old) &&
	    (reason == NULL || drain_reason(join_own_node(request)) != NULL))
		agent_add_step_on(request, old, retire_node, NULL)->is_privileged = true;
}

static bool
remove_if_left_behind(void *context, const struct catalog_instance *instance)
{
	struct agent_request *request = context;

	if (agent_is_of_predecessor(&request->client, instance))
		agent_plan_privileged_removal(request, instance);
	return true;
}

void
join_plan_takeover(struct agent_request *request)
{
	const struct catalog_instance *own = join_own_node(request);
	const cJSON *alias;

	if (own == NULL || !agent_may(request, NODE_RIGHTS, own))
		return;
	catalog_each_on_node(request->view, own->node, NULL, remove_if_left_behind, request);
	cJSON_ArrayForEach(alias, request->aliases)
	{
		plan_alias(request, alias->string, alias->valuestring);
	}
	if (request->is_enabled) {
		const struct catalog_instance *renamed = node_with_same_id(request);

		plan_retirement(request, renamed, drain_reason(renamed));
		plan_retirement(request, node_of_address(request), reason_at_address(request));
	}
}
