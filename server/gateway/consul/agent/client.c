/* Maps connections and records to the nodes of their hosts. */
#include "server/gateway/consul/agent/client.h"

#include <stdio.h>
#include <string.h>

#include "server/gateway/consul/inference/inference.h"

void
agent_client_init(struct agent_client *client, const struct exchange *exchange)
{
	struct agent_identity agent;

	inference_identify(client, exchange);
	client->inferred = client->node;
	client->sender = sender_of(exchange, &agent);
	if (client->sender == SENDER_CLIENT)
		return;
	agent_identity_format(&agent, client->host);
	if (!member_hosts_is_local(agent.address))
		snprintf(client->address, sizeof client->address, "%s", agent.address);
	client->node = (struct host_node){0};
	snprintf(client->node.name, sizeof client->node.name, "%s", agent.node);
	snprintf(client->node.address, sizeof client->node.address, "%s", client->address);
	client->is_uncertain = false;
}

bool
agent_conflicts_with(const struct agent_client *client, const struct catalog_instance *record,
                     char *why)
{
	bool is_copy = record != NULL && host_is_same_agent(record->host, client->host);
	struct agent_identity other;

	if (client->sender == SENDER_CLIENT || record == NULL ||
	    strcmp(record->host, client->host) == 0 || !catalog_is_heard(record) ||
	    !agent_identity_parse(slice_of(record->host), &other))
		return false;
	snprintf(why, INSTANCE_WHY_SIZE,
	         "the %s is in use by the agent of node \"%s\" at %s: %s. If that agent has "
	         "stopped, this one takes over within %d seconds",
	         is_copy ? "agent id" : "node name", other.node, other.address,
	         is_copy ? "do not copy an agent's data directory, but start with an empty one"
	                 : "choose another name with --node",
	         (HOST_TIMEOUT_MS / 1000) + 15);
	return true;
}

static bool
are_both_agents(const struct agent_client *client, const struct catalog_instance *record)
{
	return client->sender != SENDER_CLIENT && host_is_agent(record->host);
}

/* With the same id on another node, it was renamed, unless the other one is still heard. */
static bool
is_of_same_agent(const struct agent_client *client, const struct catalog_instance *record)
{
	return host_is_same_agent(record->host, client->host) &&
	       (agent_is_own_node(client, record->node) || !catalog_is_heard(record));
}

bool
agent_owns_instance(const struct agent_client *client, const struct catalog_instance *instance)
{
	if (are_both_agents(client, instance))
		return is_of_same_agent(client, instance);
	return inference_owns_instance(client, instance);
}

bool
agent_owns_check(const struct agent_client *client, const struct catalog_check *check)
{
	if (are_both_agents(client, check->owner))
		return is_of_same_agent(client, check->owner);
	return inference_owns_check(client, check);
}

const struct catalog_check *
agent_check_of(const struct catalog_instance *instance, const char *id)
{
	for (size_t i = 0; i < instance->check_count; i++)
		if (strcmp(instance->checks[i].id, id) == 0)
			return &instance->checks[i];
	return NULL;
}
