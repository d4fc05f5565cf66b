/* /v1/status and the members in /v1/agent. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/consul.h"
#include "server/gateway/http/errand.h"
#include "shared/base/error.h"
#include "shared/net/address.h"

/* What clients look at to know which requests there are. */
#define VERSION_SPOKEN "1.7.3"

/* ---- errands ---- */

static int
tell_leader(const struct exchange *exchange, struct json_writer *document)
{
	struct synod *synod = exchange->door->gate.synod;
	struct synod_members *members = NULL;
	const char *leader = "";
	int error = synod_members(synod, 0, &members);

	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++)
		if (strcmp(members->members[i].role, "leader") == 0)
			leader = members->members[i].peer_address;
	if (error == SYNOD_OK)
		json_string(document, NULL, leader);
	synod_members_free(members);
	return error;
}

static int
tell_peers(const struct exchange *exchange, struct json_writer *document)
{
	struct synod *synod = exchange->door->gate.synod;
	struct synod_members *members = NULL;
	int error = synod_members(synod, 0, &members);

	json_open(document, NULL, '[');
	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++)
		if (members->members[i].standing == SYNOD_VOTER ||
		    members->members[i].standing == 0)
			json_string(document, NULL, members->members[i].peer_address);
	json_close(document, ']');
	synod_members_free(members);
	return error;
}

static void
add_member(struct json_writer *document, const char *name, const char *peer_address, bool is_alive)
{
	struct address address = {0};

	address_parse(peer_address, &address);
	json_open(document, NULL, '{');
	json_string(document, "Name", name);
	json_string(document, "Addr", address.host);
	json_number(document, "Port", strtoull(address.port, NULL, 10));
	json_open(document, "Tags", '{');
	json_string(document, "role", "consul");
	json_string(document, "dc", DATACENTER);
	json_string(document, "build", VERSION_SPOKEN ":");
	json_string(document, "segment", "");
	json_close(document, '}');
	json_number(document, "Status", is_alive ? 1 : 4);
	json_number(document, "ProtocolMin", 1);
	json_number(document, "ProtocolMax", 5);
	json_number(document, "ProtocolCur", 2);
	json_number(document, "DelegateMin", 2);
	json_number(document, "DelegateMax", 5);
	json_number(document, "DelegateCur", 4);
	json_close(document, '}');
}

static int
tell_members(const struct exchange *exchange, struct json_writer *document)
{
	struct synod *synod = exchange->door->gate.synod;
	struct synod_members *members = NULL;
	int error = synod_members(synod, 0, &members);

	json_open(document, NULL, '[');
	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++)
		add_member(document, members->members[i].name, members->members[i].peer_address,
		           members->members[i].reachable);
	json_close(document, ']');
	synod_members_free(members);
	return error;
}

static int
tell_voters(const struct exchange *exchange, struct json_writer *document)
{
	struct synod *synod = exchange->door->gate.synod;
	struct synod_members *members = NULL;
	int error = synod_members(synod, 0, &members);

	json_open(document, NULL, '{');
	json_open(document, "Servers", '[');
	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++) {
		const struct synod_member *member = &members->members[i];
		char id[24];

		snprintf(id, sizeof id, "%u", (unsigned)member->id);
		json_open(document, NULL, '{');
		json_string(document, "ID", id);
		json_string(document, "Node", member->name);
		json_string(document, "Address", member->peer_address);
		json_bool(document, "Leader", strcmp(member->role, "leader") == 0);
		json_string(document, "ProtocolVersion", "3");
		json_bool(document, "Voter",
		          member->standing == SYNOD_VOTER || member->standing == 0);
		json_close(document, '}');
	}
	json_close(document, ']');
	json_number(document, "Index", 0);
	json_close(document, '}');
	synod_members_free(members);
	return error;
}

/* ---- routes ---- */

void
consul_leader(struct exchange *exchange)
{
	errand_send(exchange, consul_leader, NULL, tell_leader);
}

void
consul_peers(struct exchange *exchange)
{
	errand_send(exchange, consul_peers, NULL, tell_peers);
}

void
consul_voters(struct exchange *exchange)
{
	errand_send(exchange, consul_voters, NULL, tell_voters);
}

void
consul_members(struct exchange *exchange)
{
	errand_send(exchange, consul_members, NULL, tell_members);
}

void
consul_self(struct exchange *exchange)
{
	const struct gate_options *options = &exchange->door->gate.options;
	struct json_writer document = {0};

	json_open(&document, NULL, '{');
	json_open(&document, "Config", '{');
	json_string(&document, "Datacenter", DATACENTER);
	json_string(&document, "NodeName", options->name);
	json_string(&document, "NodeID", "");
	json_string(&document, "Revision", "synod " SYNOD_VERSION);
	json_bool(&document, "Server", true);
	json_string(&document, "Version", VERSION_SPOKEN);
	json_close(&document, '}');
	json_open(&document, "Member", '{');
	json_string(&document, "Name", options->name);
	json_string(&document, "Addr", options->member);
	json_number(&document, "Status", 1);
	json_close(&document, '}');
	json_open(&document, "Stats", '{');
	json_close(&document, '}');
	json_open(&document, "Meta", '{');
	json_close(&document, '}');
	json_close(&document, '}');
	answer_document(exchange, 200, &document);
}
