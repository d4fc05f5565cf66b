/* Maps connections and records to the nodes of their hosts. */
#include "server/gateway/consul/agent/client.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "server/gateway/consul/consul.h"
#include "server/gateway/consul/definition/definition.h"
#include "server/health/address_rules.h"
#include "shared/net/naming.h"

/* Begins the "host" of a client on loopback whose member has no specific address. */
#define MACHINE_PREFIX '@'

static void
copy_host(char to[ADDRESS_HOST_MAX + 1], const char *from)
{
	snprintf(to, ADDRESS_HOST_MAX + 1, "%s", from);
}

/* ---- requests ---- */

/* Store the host of ADDRESS, unless it is a wildcard or loopback address. */
static bool
take_host(const char *address, char host[ADDRESS_HOST_MAX + 1])
{
	struct address parts;

	if (address == NULL || address_parse(address, &parts) != SYNOD_OK ||
	    naming_host_is_any(address) || naming_host_is_loopback(address))
		return false;
	copy_host(host, parts.host);
	return true;
}

static bool
take_own_host(const struct gateway_options *options, char host[ADDRESS_HOST_MAX + 1])
{
	return take_host(options->member, host) || take_host(options->advertise, host);
}

/* Members of release 0.3.0 recognize a client's records only by this spelling. */
static void
set_compatible_host(struct agent_client *client, const struct gateway_options *options)
{
	if (!member_hosts_is_local(client->ip)) {
		copy_host(client->host, client->ip);
	} else if (!take_own_host(options, client->host) &&
	           !take_host(options->peers, client->host)) {
		client->host[0] = MACHINE_PREFIX;
		gethostname(client->host + 1, sizeof client->host - 2);
	}
}

static bool
is_ip(const char *host)
{
	struct ip_address unused;

	return ip_address_parse(host, &unused);
}

static void
infer_from_source(struct agent_client *client, const struct exchange *exchange)
{
	const struct gateway_options *options = &exchange->user->client.options;
	struct host_node *node = &client->node, source;
	bool is_remote;

	*client = (struct agent_client){.node = {.address = "127.0.0.1", .is_member = true},
	                                .member = options->name};
	exchange_client_ip(exchange, client->ip);
	if (gateway_has_rule(options, RULE_MACHINES))
		client->machine = machine_parse(head_field(&exchange->head, MACHINE_HEADER));
	copy_host(node->name, options->name);
	take_own_host(options, node->address);
	member_hosts_find_member(options->name, true, node);
	if (!address_rules_means_origin(client->ip))
		copy_host(client->address, client->ip);
	else if (!take_own_host(options, client->address) || !is_ip(client->address))
		copy_host(client->address, node->ip[0] != '\0' ? node->ip : node->address);
	member_hosts_find(client->ip, &source);
	if (!member_hosts_is_local(client->ip) && gateway_has_rule(options, RULE_SHARED_SOURCES)) {
		client->is_container = !source.is_member && member_hosts_is_container(client->ip);
		client->is_uncertain = head_field(&exchange->head, HEARTBEAT_HEADER).size == 0;
	}
	is_remote = !member_hosts_is_local(client->ip) && !client->is_container;
	if (is_remote)
		*node = source;
	if (!gateway_has_rule(options, RULE_HOST_NODES))
		set_compatible_host(client, options);
	else /* The address of a member that is down may have passed to another machine. */
		copy_host(client->host,
		          is_remote && !is_ip(node->address) ? client->ip : node->address);
}

void
agent_client_init(struct agent_client *client, const struct exchange *exchange)
{
	struct agent_identity agent;

	infer_from_source(client, exchange);
	client->inferred = client->node;
	client->sender = sender_of(exchange, &agent);
	if (client->sender == SENDER_CLIENT)
		return;
	agent_identity_format(&agent, client->host);
	if (!member_hosts_is_local(agent.address))
		copy_host(client->address, agent.address);
	client->node = (struct host_node){0};
	copy_host(client->node.name, agent.node);
	copy_host(client->node.address, client->address);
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

/* ---- records ---- */

/* An empty HOST leaves RECORD on its node, and so does an agent. */
static void
find_home(const struct catalog_instance *record, const char *host, struct host_node *home)
{
	bool by_loopback;

	if (host_is_agent(record->host))
		host = "";
	by_loopback = host[0] == MACHINE_PREFIX || member_hosts_is_local(host);
	if ((by_loopback || strcmp(host, record->node_address) == 0) &&
	    member_hosts_find_member(record->node, by_loopback, home))
		return;
	if (host[0] != '\0')
		member_hosts_find(by_loopback ? "127.0.0.1" : host, home);
	if (host[0] == '\0' || (by_loopback && !home->is_member)) {
		copy_host(home->name, record->node);
		copy_host(home->address, record->node_address);
		home->is_member = home->is_reported = false;
	}
}

void
agent_instance_home(const struct catalog_instance *instance, struct host_node *home)
{
	const char *host = instance->host, *address = instance->instance.address;

	/* Release 0.2.0 stored no host, but the client's address was the default Address. */
	if (host[0] == '\0' && instance->is_consul && !instance->is_from_catalog &&
	    (strcmp(instance->node, address) == 0 ||
	     member_hosts_find_member(instance->node, false, home)))
		host = strcasecmp(address, "localhost") == 0 ? "127.0.0.1" : address;
	find_home(instance, host, home);
}

void
agent_check_home(const struct catalog_check *check, struct host_node *home)
{
	if (check->owner->is_node)
		find_home(check->owner, check->host, home);
	else
		agent_instance_home(check->owner, home);
}

/* A record can be on a member's node that has left its address, or date from before a container's
 * bridge counted. */
static bool
is_source(const struct agent_client *client, const char *host)
{
	return (!client->inferred.is_member || client->is_container) && host[0] != '\0' &&
	       strcmp(host, client->ip) == 0;
}

static bool
is_own_node(const struct agent_client *client, const char *name)
{
	return strcasecmp(name, client->node.name) == 0 ||
	       strcasecmp(name, client->inferred.name) == 0;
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
	       (is_own_node(client, record->node) || !catalog_is_heard(record));
}

bool
agent_owns_instance(const struct agent_client *client, const struct catalog_instance *instance)
{
	struct catalog_address ip;
	struct host_node home;

	if (are_both_agents(client, instance))
		return is_of_same_agent(client, instance);
	/* This decides the usual case of a search through a fleet without the table. */
	if (!client->inferred.is_member && strcmp(instance->host, instance->node) == 0 &&
	    catalog_address_parse(instance->host, &ip))
		return is_own_node(client, instance->node);
	agent_instance_home(instance, &home);
	return instance->is_consul &&
	       (is_own_node(client, home.name) || is_source(client, instance->host));
}

bool
agent_owns_check(const struct agent_client *client, const struct catalog_check *check)
{
	struct host_node home;

	if (are_both_agents(client, check->owner))
		return is_of_same_agent(client, check->owner);
	if (strcmp(check->id, NODE_MAINTENANCE_ID) == 0 &&
	    agent_has_shared_maintenance(check->owner) &&
	    strcasecmp(check->owner->node, client->member) == 0)
		return true;
	agent_check_home(check, &home);
	return check->owner->is_consul &&
	       (is_own_node(client, home.name) ||
	        is_source(client, check->owner->is_node ? check->host : check->owner->host));
}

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
	bool is_ipv6 = strchr(ip, ':') != NULL, is_found;
	const cJSON *entry;
	cJSON *json;

	/* A search through a fleet must not parse every record. */
	if (strstr(instance->tagged_addresses, is_ipv6 ? "\"lan_ipv6\"" : ip) == NULL)
		return false;
	json = cJSON_Parse(instance->tagged_addresses);
	entry = cJSON_GetObjectItemCaseSensitive(json, is_ipv6 ? "lan_ipv6" : "lan_ipv4");
	is_found = is_same_ip(consul_json_string(entry, "Address"), ip);
	cJSON_Delete(json);
	return is_found;
}

bool
agent_is_at_client(const struct agent_client *client, const struct catalog_instance *instance)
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

bool
agent_is_of_other_container(const struct agent_client *client,
                            const struct catalog_instance *instance)
{
	return client->is_container && !instance->is_node &&
	       strcmp(instance->instance.address, client->ip) != 0 &&
	       member_hosts_is_container(instance->instance.address);
}

const struct catalog_check *
agent_check_of(const struct catalog_instance *instance, const char *id)
{
	for (size_t i = 0; i < instance->check_count; i++)
		if (strcmp(instance->checks[i].id, id) == 0)
			return &instance->checks[i];
	return NULL;
}

bool
agent_has_shared_maintenance(const struct catalog_instance *record)
{
	const struct catalog_check *check = record != NULL && record->is_node
	                                            ? agent_check_of(record, NODE_MAINTENANCE_ID)
	                                            : NULL;

	return check != NULL && check->host[0] == '\0' && !host_is_agent(record->host);
}
