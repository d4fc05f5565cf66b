/* What clients ask when they start: /v1/agent/self, the version, their token, and coordinates. */
#include "server/gateway/consul/self.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/catalog/request.h"
#include "server/gateway/consul/agent/client.h"
#include "server/gateway/consul/catalog/json.h"
#include "server/gateway/http/authentication.h"
#include "server/gateway/http/worker_pool.h"
#include "shared/net/address.h"
#include "shared/protocol/access.h"

#define REVISION   "synod " SYNOD_VERSION

#define AGENT_PORT "0" /* agents do not gossip */

/* The values of Status in a member. */
#define STATUS_ALIVE  1
#define STATUS_FAILED 4

static void
write_agent(const struct exchange *exchange, struct json_writer *writer, const char *name,
            const struct host_node *node, const char *port, bool is_alive)
{
	bool is_wan = exchange_has(exchange, "wan");
	char member_name[2 * ADDRESS_HOST_MAX];

	snprintf(member_name, sizeof member_name, "%s%s%s", node->name, is_wan ? "." : "",
	         is_wan ? consul_datacenter(exchange) : "");
	json_open(writer, name, '{');
	json_string(writer, "Name", member_name);
	json_string(writer, "Addr", node->address);
	json_number(writer, "Port", strtoull(port, NULL, 10));
	json_open(writer, "Tags", '{');
	json_string(writer, "role", node->is_member ? "consul" : "node");
	json_string(writer, "dc", consul_datacenter(exchange));
	json_string(writer, "build", CONSUL_VERSION ":");
	json_string(writer, "port", port);
	json_string(writer, "segment", "");
	json_string(writer, "vsn", "2");
	json_close(writer, '}');
	json_number(writer, "Status", is_alive ? STATUS_ALIVE : STATUS_FAILED);
	json_number(writer, "ProtocolMin", 1);
	json_number(writer, "ProtocolMax", 5);
	json_number(writer, "ProtocolCur", 2);
	json_number(writer, "DelegateMin", 2);
	json_number(writer, "DelegateMax", 5);
	json_number(writer, "DelegateCur", 4);
	json_close(writer, '}');
}

void
consul_write_member(const struct exchange *exchange, struct json_writer *writer, const char *name,
                    const struct synod_member *member)
{
	struct host_node node = {.is_member = true};
	struct address address = {0};

	address_parse(member->peer_address, &address);
	snprintf(node.name, sizeof node.name, "%s", member->name);
	snprintf(node.address, sizeof node.address, "%s", address.host);
	member_hosts_resolve(node.address);
	write_agent(exchange, writer, name, &node, address.port, member->reachable);
}

void
consul_write_agent(const struct exchange *exchange, struct json_writer *writer,
                   const struct catalog_instance *record)
{
	struct host_node node = {0};

	snprintf(node.name, sizeof node.name, "%s", record->node);
	snprintf(node.address, sizeof node.address, "%s", record->node_address);
	write_agent(exchange, writer, NULL, &node, AGENT_PORT, catalog_is_heard(record));
}

static void
write_dns(struct json_writer *writer, const char *setting)
{
	struct address address;
	bool is_on = setting != NULL && address_parse(setting, &address) == SYNOD_OK;

	if (is_on)
		json_number(writer, "DNSPort", strtoull(address.port, NULL, 10));
	else
		json_raw(writer, "DNSPort", slice_of("-1"));
	json_open(writer, "DNSAddrs", '[');
	for (int is_udp = 0; is_on && address.is_number && is_udp <= 1; is_udp++) {
		char text[ADDRESS_HOST_MAX + 32];

		snprintf(text, sizeof text, "%s://%s", is_udp ? "udp" : "tcp", setting);
		json_string(writer, NULL, text);
	}
	json_close(writer, ']');
}

/* Nomad warns about each of these fields that is missing.  A port of -1 means "off". */
static void
write_debug_config(const struct exchange *exchange, struct json_writer *writer, const char *node)
{
	const struct gateway_options *options = &exchange->user->client.options;

	json_open(writer, "DebugConfig", '{');
	json_string(writer, "Datacenter", consul_datacenter(exchange));
	json_string(writer, "NodeName", node);
	json_bool(writer, "ConnectEnabled", false);
	json_raw(writer, "GRPCPort", slice_of("-1"));
	json_raw(writer, "GRPCTLSPort", slice_of("-1"));
	write_dns(writer, options->dns);
	json_close(writer, '}');
}

/* ACCESS is NULL without an agent.  The identity in a request does not permit reading its node. */
static void
write_own_meta(struct json_writer *writer, const struct catalog_access *access, const char *name)
{
	const struct catalog_instance *record =
		access != NULL ? catalog_get_node_record(access->view, name) : NULL;

	if (record != NULL && catalog_permits_record(access->grant, ACCESS_READ, record)) {
		const struct consul_node node = consul_node_of(access->view, access->grant, record);

		consul_write_node_meta(writer, "Meta", &node);
	} else {
		json_raw(writer, "Meta", slice_of("{\"consul-network-segment\":\"\"}"));
	}
}

static void
send_self(struct exchange *exchange, const struct catalog_access *access)
{
	const struct gateway_options *options = &exchange->user->client.options;
	struct json_writer writer = {0};
	struct address address = {0};
	struct agent_client client;
	struct agent_identity agent = {0};
	bool has_agent = sender_of(exchange, &agent) != SENDER_CLIENT;

	agent_client_init(&client, exchange);
	address_parse(options->advertise[0] != '\0' ? options->advertise : options->member,
	              &address);
	json_open(&writer, NULL, '{');
	json_open(&writer, "Config", '{');
	json_string(&writer, "Datacenter", consul_datacenter(exchange));
	json_string(&writer, "PrimaryDatacenter", consul_datacenter(exchange));
	json_string(&writer, "NodeName", client.node.name);
	json_string(&writer, "NodeID", agent.id);
	json_string(&writer, "Revision", REVISION);
	json_bool(&writer, "Server", client.node.is_member);
	json_string(&writer, "Version", CONSUL_VERSION);
	json_close(&writer, '}');
	write_debug_config(exchange, &writer, client.node.name);
	/* Vault advertises this address as its own. */
	write_agent(exchange, &writer, "Member", &client.node,
	            has_agent ? AGENT_PORT : address.port, true);
	json_raw(&writer, "Stats", slice_of("{}"));
	write_own_meta(&writer, access, client.node.name);
	json_close(&writer, '}');
	exchange_answer_json(exchange, 200, &writer);
}

static void
respond_with_self(struct exchange *exchange)
{
	send_self(exchange, NULL);
}

static void
on_access(struct exchange *exchange, const struct catalog_access *access, void *context)
{
	(void)context;
	if (access != NULL)
		send_self(exchange, access);
}

/* Clients use this route to test their token. */
void
consul_agent_self(struct exchange *exchange)
{
	struct agent_identity agent;

	if (sender_of(exchange, &agent) != SENDER_CLIENT)
		catalog_request_start(exchange, SYNOD_LOCAL, on_access, NULL);
	else if (exchange->user->had_access_control &&
	         identity_has_secret(&exchange->user->client.identity))
		authentication_verify(exchange, respond_with_self);
	else
		respond_with_self(exchange);
}

void
consul_agent_version(struct exchange *exchange)
{
	struct json_writer writer = {0};

	json_open(&writer, NULL, '{');
	json_string(&writer, "SHA", REVISION);
	json_string(&writer, "HumanVersion", CONSUL_VERSION);
	json_string(&writer, "FIPS", "");
	json_close(&writer, '}');
	exchange_answer_json(exchange, 200, &writer);
}

/* No node has a coordinate, as in Consul with disable_coordinates. */
void
consul_coordinate_nodes(struct exchange *exchange)
{
	consul_respond_json(exchange, 1, cJSON_CreateArray());
}

/* A token has its user's permissions and no policies of its own, so it is named after the user. */
static void
respond_with_token(struct exchange *exchange, const char *user)
{
	struct json_writer writer = {0};
	char description[ACCESS_NAME_MAX + 32];

	snprintf(description, sizeof description, "Synod user %s", user);
	json_open(&writer, NULL, '{');
	json_string(&writer, "AccessorID", user);
	json_string(&writer, "Description", description);
	json_bool(&writer, "Local", false);
	json_close(&writer, '}');
	consul_set_index(exchange, 1);
	exchange_answer_json(exchange, 200, &writer);
}

void
consul_token_self(struct exchange *exchange)
{
	struct synod *synod = worker_blocking_synod(exchange, WORKER_BLOCKING, consul_token_self);
	struct synod_access *access = NULL;
	int error;

	if (synod == NULL)
		return;
	error = synod_access(synod, "/", NULL, 0, &access);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
	else if (!access->closed)
		consul_respond_error(exchange, 401, "ACL support disabled");
	else
		respond_with_token(exchange,
		                   access->user != NULL ? access->user : ACCESS_ANONYMOUS);
	synod_access_free(access);
}
