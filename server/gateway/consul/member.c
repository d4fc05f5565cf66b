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
tell_leader(const struct exchange *exchange, struct document *document)
{
	struct synod *synod = exchange->door->gate.synod;
	struct synod_members *members = NULL;
	const char *leader = "";
	int error = synod_members(synod, 0, &members);

	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++)
		if (strcmp(members->members[i].role, "leader") == 0)
			leader = members->members[i].peer_address;
	if (error == SYNOD_OK)
		document_text(document, NULL, leader);
	synod_members_free(members);
	return error;
}

static int
tell_peers(const struct exchange *exchange, struct document *document)
{
	struct synod *synod = exchange->door->gate.synod;
	struct synod_members *members = NULL;
	int error = synod_members(synod, 0, &members);

	document_open(document, NULL, '[');
	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++)
		if (members->members[i].standing == SYNOD_VOTER ||
		    members->members[i].standing == 0)
			document_text(document, NULL, members->members[i].peer_address);
	document_close(document, ']');
	synod_members_free(members);
	return error;
}

static void
add_member(struct document *document, const char *name, const char *peer_address, bool is_alive)
{
	struct address address = {0};

	address_parse(peer_address, &address);
	document_open(document, NULL, '{');
	document_text(document, "Name", name);
	document_text(document, "Addr", address.host);
	document_number(document, "Port", strtoull(address.port, NULL, 10));
	document_open(document, "Tags", '{');
	document_text(document, "role", "consul");
	document_text(document, "dc", DATACENTER);
	document_text(document, "build", VERSION_SPOKEN ":");
	document_text(document, "segment", "");
	document_close(document, '}');
	document_number(document, "Status", is_alive ? 1 : 4);
	document_number(document, "ProtocolMin", 1);
	document_number(document, "ProtocolMax", 5);
	document_number(document, "ProtocolCur", 2);
	document_number(document, "DelegateMin", 2);
	document_number(document, "DelegateMax", 5);
	document_number(document, "DelegateCur", 4);
	document_close(document, '}');
}

static int
tell_members(const struct exchange *exchange, struct document *document)
{
	struct synod *synod = exchange->door->gate.synod;
	struct synod_members *members = NULL;
	int error = synod_members(synod, 0, &members);

	document_open(document, NULL, '[');
	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++)
		add_member(document, members->members[i].name, members->members[i].peer_address,
		           members->members[i].reachable);
	document_close(document, ']');
	synod_members_free(members);
	return error;
}

static int
tell_voters(const struct exchange *exchange, struct document *document)
{
	struct synod *synod = exchange->door->gate.synod;
	struct synod_members *members = NULL;
	int error = synod_members(synod, 0, &members);

	document_open(document, NULL, '{');
	document_open(document, "Servers", '[');
	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++) {
		const struct synod_member *member = &members->members[i];
		char id[24];

		snprintf(id, sizeof id, "%u", (unsigned)member->id);
		document_open(document, NULL, '{');
		document_text(document, "ID", id);
		document_text(document, "Node", member->name);
		document_text(document, "Address", member->peer_address);
		document_truth(document, "Leader", strcmp(member->role, "leader") == 0);
		document_text(document, "ProtocolVersion", "3");
		document_truth(document, "Voter",
		               member->standing == SYNOD_VOTER || member->standing == 0);
		document_close(document, '}');
	}
	document_close(document, ']');
	document_number(document, "Index", 0);
	document_close(document, '}');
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
	struct document document = {0};

	document_open(&document, NULL, '{');
	document_open(&document, "Config", '{');
	document_text(&document, "Datacenter", DATACENTER);
	document_text(&document, "NodeName", options->name);
	document_text(&document, "NodeID", "");
	document_text(&document, "Revision", "synod " SYNOD_VERSION);
	document_truth(&document, "Server", true);
	document_text(&document, "Version", VERSION_SPOKEN);
	document_close(&document, '}');
	document_open(&document, "Member", '{');
	document_text(&document, "Name", options->name);
	document_text(&document, "Addr", options->member);
	document_number(&document, "Status", 1);
	document_close(&document, '}');
	document_open(&document, "Stats", '{');
	document_close(&document, '}');
	document_open(&document, "Meta", '{');
	document_close(&document, '}');
	document_close(&document, '}');
	answer_document(exchange, 200, &document);
}
