/* Ensemble status: /v1/status, /v1/operator/raft, /v1/agent/self and /v1/agent/members. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/consul.h"
#include "server/gateway/http/worker_pool.h"
#include "shared/base/error.h"
#include "shared/net/address.h"

/* The Consul version that is reported.  Clients use it to detect features. */
#define CONSUL_VERSION "1.7.3"

/* ---- blocking jobs, run on a worker thread ---- */

static int
write_leader(const struct exchange *exchange, struct json_writer *writer)
{
	struct synod *synod = exchange->user->client.synod;
	struct synod_members *members = NULL;
	const char *leader = "";
	int error = synod_members(synod, 0, &members);

	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++)
		if (strcmp(members->members[i].role, "leader") == 0)
			leader = members->members[i].peer_address;
	if (error == SYNOD_OK)
		json_string(writer, NULL, leader);
	synod_members_free(members);
	return error;
}

static int
write_peers(const struct exchange *exchange, struct json_writer *writer)
{
	struct synod *synod = exchange->user->client.synod;
	struct synod_members *members = NULL;
	int error = synod_members(synod, 0, &members);

	json_open(writer, NULL, '[');
	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++)
		if (members->members[i].standing == SYNOD_VOTER ||
		    members->members[i].standing == 0)
			json_string(writer, NULL, members->members[i].peer_address);
	json_close(writer, ']');
	synod_members_free(members);
	return error;
}

static void
write_member(struct json_writer *writer, const char *name, const char *peer_address, bool is_alive)
{
	struct address address = {0};

	address_parse(peer_address, &address);
	json_open(writer, NULL, '{');
	json_string(writer, "Name", name);
	json_string(writer, "Addr", address.host);
	json_number(writer, "Port", strtoull(address.port, NULL, 10));
	json_open(writer, "Tags", '{');
	json_string(writer, "role", "consul");
	json_string(writer, "dc", DATACENTER);
	json_string(writer, "build", CONSUL_VERSION ":");
	json_string(writer, "segment", "");
	json_close(writer, '}');
	json_number(writer, "Status", is_alive ? 1 : 4);
	json_number(writer, "ProtocolMin", 1);
	json_number(writer, "ProtocolMax", 5);
	json_number(writer, "ProtocolCur", 2);
	json_number(writer, "DelegateMin", 2);
	json_number(writer, "DelegateMax", 5);
	json_number(writer, "DelegateCur", 4);
	json_close(writer, '}');
}

static int
write_members(const struct exchange *exchange, struct json_writer *writer)
{
	struct synod *synod = exchange->user->client.synod;
	struct synod_members *members = NULL;
	int error = synod_members(synod, 0, &members);

	json_open(writer, NULL, '[');
	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++)
		write_member(writer, members->members[i].name, members->members[i].peer_address,
		             members->members[i].reachable);
	json_close(writer, ']');
	synod_members_free(members);
	return error;
}

static int
write_raft_configuration(const struct exchange *exchange, struct json_writer *writer)
{
	struct synod *synod = exchange->user->client.synod;
	struct synod_members *members = NULL;
	int error = synod_members(synod, 0, &members);

	json_open(writer, NULL, '{');
	json_open(writer, "Servers", '[');
	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++) {
		const struct synod_member *member = &members->members[i];
		char id[24];

		snprintf(id, sizeof id, "%u", (unsigned)member->id);
		json_open(writer, NULL, '{');
		json_string(writer, "ID", id);
		json_string(writer, "Node", member->name);
		json_string(writer, "Address", member->peer_address);
		json_bool(writer, "Leader", strcmp(member->role, "leader") == 0);
		json_string(writer, "ProtocolVersion", "3");
		json_bool(writer, "Voter",
		          member->standing == SYNOD_VOTER || member->standing == 0);
		json_close(writer, '}');
	}
	json_close(writer, ']');
	json_number(writer, "Index", 0);
	json_close(writer, '}');
	synod_members_free(members);
	return error;
}

/* ---- routes ---- */

void
consul_status_leader(struct exchange *exchange)
{
	worker_run_blocking(exchange, consul_status_leader, NULL, write_leader);
}

void
consul_status_peers(struct exchange *exchange)
{
	worker_run_blocking(exchange, consul_status_peers, NULL, write_peers);
}

void
consul_raft_configuration(struct exchange *exchange)
{
	worker_run_blocking(exchange, consul_raft_configuration, NULL, write_raft_configuration);
}

void
consul_agent_members(struct exchange *exchange)
{
	worker_run_blocking(exchange, consul_agent_members, NULL, write_members);
}

void
consul_agent_self(struct exchange *exchange)
{
	const struct gateway_options *options = &exchange->user->client.options;
	struct json_writer writer = {0};

	json_open(&writer, NULL, '{');
	json_open(&writer, "Config", '{');
	json_string(&writer, "Datacenter", DATACENTER);
	json_string(&writer, "NodeName", options->name);
	json_string(&writer, "NodeID", "");
	json_string(&writer, "Revision", "synod " SYNOD_VERSION);
	json_bool(&writer, "Server", true);
	json_string(&writer, "Version", CONSUL_VERSION);
	json_close(&writer, '}');
	json_open(&writer, "Member", '{');
	json_string(&writer, "Name", options->name);
	json_string(&writer, "Addr", options->member);
	json_number(&writer, "Status", 1);
	json_close(&writer, '}');
	json_open(&writer, "Stats", '{');
	json_close(&writer, '}');
	json_open(&writer, "Meta", '{');
	json_close(&writer, '}');
	json_close(&writer, '}');
	exchange_answer_json(exchange, 200, &writer);
}
