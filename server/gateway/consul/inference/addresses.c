/* Matches a client with instances by the addresses that they publish. */
#include "server/gateway/consul/inference/inference.h"

#include <string.h>

#include "server/gateway/consul_format/typed_objects.h"
#include "server/health/address_rules.h"

static bool
is_same_ip(const char *left, const char *right)
{
	struct ip_address a, b;

	return ip_address_parse(left, &a) && ip_address_parse(right, &b) &&
	       memcmp(&a, &b, sizeof a) == 0;
}

/* The entries for the WAN do not count, because all hosts behind a NAT have the same. */
static bool
has_lan_address(const struct catalog_instance *instance, const char *ip)
{
	bool is_ipv6 = strchr(ip, ':') != NULL;
	char lan[HOST_IP_SIZE];

	/* A search through a fleet must not scan every object. */
	return strstr(instance->tagged_addresses, is_ipv6 ? "\"lan_ipv6\"" : ip) != NULL &&
	       is_same_ip(consul_lan_address(instance->tagged_addresses, is_ipv6, lan), ip);
}

/* Return true if INSTANCE was registered through /v1/agent, by any host, with an address of CLIENT
 * as its Address, or as lan_ipv4 or lan_ipv6 of its TaggedAddresses. */
static bool
is_at_client(const struct agent_client *client, const struct catalog_instance *instance)
{
	const char *address = instance->instance.address;

	if (instance->host[0] == '\0' || instance->is_node || client->sender != SENDER_CLIENT)
		return false;
	/* Members can share a client address, which is then the default on all their hosts. */
	if (client->node.is_member && !instance->is_address_omitted &&
	    !member_hosts_is_local(client->node.address) &&
	    is_same_ip(address, client->node.address))
		return true;
	/* These addresses exist on every machine. */
	if (member_hosts_is_local(client->ip) || client->is_container)
		return false;
	return is_same_ip(address, client->ip) || has_lan_address(instance, client->ip);
}

/* Return true if CLIENT is a container, and INSTANCE publishes the address of another one.  They
 * share a host, but not such an instance. */
static bool
is_of_other_container(const struct agent_client *client, const struct catalog_instance *instance)
{
	return client->is_container && !instance->is_node &&
	       strcmp(instance->instance.address, client->ip) != 0 &&
	       member_hosts_is_container(instance->instance.address);
}

bool
inference_keeps_apart(const struct agent_request *request, const struct catalog_instance *instance)
{
	return is_of_other_container(&request->client, instance) &&
	       strcmp(agent_new_address(request), request->client.ip) == 0;
}

unsigned
inference_rank(const struct agent_client *client, const struct catalog_instance *instance,
               bool is_own)
{
	unsigned rank = is_own ? RANK_OWN : RANK_PUBLISHED;

	if (is_own ? is_of_other_container(client, instance) : !is_at_client(client, instance))
		return 0;
	if (agent_check_of(instance, SUPERSEDED_CHECK_ID) == NULL)
		rank |= RANK_CURRENT;
	if (client->is_container && strcmp(instance->instance.address, client->ip) == 0)
		rank |= RANK_SOURCE;
	return rank;
}

bool
inference_is_same_machine(const struct agent_client *client,
                          const struct catalog_instance *instance)
{
	const char *address = instance->instance.address;

	if (!instance->is_consul || instance->is_from_catalog)
		return false;
	return instance->host[0] == '\0' || is_at_client(client, instance) ||
	       (!address_rules_means_origin(address) &&
	        (strcmp(address, instance->host) == 0 || strcmp(address, client->host) == 0));
}

struct search {
	const struct agent_request *request;
	const struct catalog_instance *elsewhere;
};

static bool
note_other_node(void *context, const struct catalog_instance *instance)
{
	struct search *search = context;
	const struct agent_request *request = search->request;
	const struct catalog_instance *node;

	if (!is_at_client(&request->client, instance) ||
	    agent_owns_instance(&request->client, instance) ||
	    instance_is_dormant(&instance->instance) ||
	    !agent_may(request, ACCESS_READ | ACCESS_WRITE, instance))
		return true;
	node = catalog_get_node_record(request->view, instance->node);
	if (request->is_enabled !=
	    (node != NULL && agent_check_of(node, NODE_MAINTENANCE_ID) != NULL))
		search->elsewhere = instance;
	return search->elsewhere == NULL;
}

bool
inference_refuse_other_node(struct agent_request *request)
{
	const struct agent_client *client = &request->client;
	const struct catalog_node *node = catalog_get_node(request->view, client->node.name);
	struct search search = {.request = request};
	bool is_drained = node != NULL && node->record != NULL &&
	                  agent_check_of(node->record, NODE_MAINTENANCE_ID) != NULL;

	if (client->is_uncertain && !is_drained && (node == NULL || node->instances == 0))
		catalog_each_instance(request->view, NULL, note_other_node, &search);
	if (search.elsewhere == NULL)
		return false;
	agent_request_refuse(
		request, 409,
		"The client at %s is node \"%.255s\", which has no services. Those at its "
		"address are on node \"%.255s\": send the request from there",
		client->ip, client->node.name, search.elsewhere->node);
	return true;
}
