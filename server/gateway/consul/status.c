/* Ensemble status: /v1/status, /v1/operator and /v1/agent/members. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/catalog/entry.h"
#include "server/gateway/consul/self.h"
#include "server/gateway/consul_format/agent_identity.h"
#include "server/gateway/http/worker_pool.h"
#include "shared/base/error.h"

/* The default of max_trailing_logs in Consul's autopilot. */
#define HEALTHY_LAG_MAX 250

#define PAGE_SIZE       256

static bool
is_leader(const struct synod_member *member)
{
	return strcmp(member->role, "leader") == 0;
}

/* ---- blocking jobs, run on a worker thread ---- */

static int
write_leader(const struct exchange *exchange, struct json_writer *writer)
{
	struct synod *synod = exchange->user->client.synod;
	struct synod_members *members = NULL;
	const char *leader = "";
	int error = synod_members(synod, 0, &members);

	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++)
		if (is_leader(&members->members[i]))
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
		if (members->members[i].standing == SYNOD_VOTER)
			json_string(writer, NULL, members->members[i].peer_address);
	json_close(writer, ']');
	synod_members_free(members);
	return error;
}

/* An agent with a member's name is listed as that member. */
static void
write_if_agent(const struct exchange *exchange, struct json_writer *writer,
               const struct synod_members *members, const struct synod_node *child)
{
	const struct catalog_instance *record =
		catalog_instance_new(CONSUL_NODES_DIRECTORY, child->path, child);
	bool is_agent = record->is_listed && host_is_agent(record->host);

	for (size_t i = 0; i < members->member_count; i++)
		is_agent &= strcasecmp(members->members[i].name, record->node) != 0;
	if (is_agent)
		consul_write_agent(exchange, writer, record);
	catalog_instance_release(record);
}

/* The list must be available without a quorum or any permission, so an error only ends it. */
static void
write_agents(const struct exchange *exchange, struct json_writer *writer,
             const struct synod_members *members)
{
	struct synod_read_options options = {.consistency = SYNOD_LOCAL,
	                                     .with_stat = true,
	                                     .with_data = true,
	                                     .limit = PAGE_SIZE};
	char after[PATH_COMPONENT_MAX + 1];

	for (bool has_more = true; has_more; options.after = after) {
		struct synod_result *page = NULL;
		int error = synod_list(exchange->user->client.synod,
		                       SERVICES_PATH "/" CONSUL_NODES_DIRECTORY, &options, &page);
		size_t count = error == SYNOD_OK ? page->child_count : 0;

		for (size_t i = 0; i < count; i++)
			write_if_agent(exchange, writer, members, &page->children[i]);
		has_more = count > 0 && page->more;
		if (has_more)
			snprintf(after, sizeof after, "%s", page->children[count - 1].path);
		synod_result_free(page);
	}
}

static int
write_members(const struct exchange *exchange, struct json_writer *writer)
{
	struct synod *synod = exchange->user->client.synod;
	struct synod_members *members = NULL;
	int error = synod_members(synod, 0, &members);

	json_open(writer, NULL, '[');
	for (size_t i = 0; error == SYNOD_OK && i < members->member_count; i++)
		consul_write_member(exchange, writer, NULL, &members->members[i]);
	if (error == SYNOD_OK && !exchange_has(exchange, "wan"))
		write_agents(exchange, writer, members);
	json_close(writer, ']');
	synod_members_free(members);
	return error;
}

static void
write_server(struct json_writer *writer, const char *name_field, const struct synod_member *member)
{
	char id[24];

	snprintf(id, sizeof id, "%u", (unsigned)member->id);
	json_string(writer, "ID", id);
	json_string(writer, name_field, member->name);
	json_string(writer, "Address", member->peer_address);
	json_bool(writer, "Leader", is_leader(member));
	json_bool(writer, "Voter", member->standing == SYNOD_VOTER);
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

		json_open(writer, NULL, '{');
		write_server(writer, "Node", member);
		json_string(writer, "ProtocolVersion", "3");
		json_close(writer, '}');
	}
	json_close(writer, ']');
	json_number(writer, "Index", 0);
	json_close(writer, '}');
	synod_members_free(members);
	return error;
}

static bool
is_healthy(const struct synod_member *member)
{
	return member->reachable && member->lag <= HEALTHY_LAG_MAX;
}

/* Return SYNOD_NO_QUORUM if there is no leader, which alone knows how far the others lag. */
static int
write_health(const struct synod_members *members, struct json_writer *writer, bool *are_healthy)
{
	size_t voters = 0, healthy_voters = 0, quorum;
	bool has_leader = false;

	*are_healthy = true;
	json_open(writer, NULL, '{');
	json_open(writer, "Servers", '[');
	for (size_t i = 0; i < members->member_count; i++) {
		const struct synod_member *member = &members->members[i];

		has_leader |= is_leader(member);
		*are_healthy &= is_healthy(member);
		voters += member->standing == SYNOD_VOTER;
		healthy_voters += member->standing == SYNOD_VOTER && is_healthy(member);
		json_open(writer, NULL, '{');
		write_server(writer, "Name", member);
		json_string(writer, "SerfStatus", member->reachable ? "alive" : "failed");
		json_string(writer, "Version", CONSUL_VERSION);
		json_number(writer, "LastIndex", member->matched);
		json_bool(writer, "Healthy", is_healthy(member));
		json_close(writer, '}');
	}
	json_close(writer, ']');
	quorum = voters / 2 + 1;
	json_bool(writer, "Healthy", *are_healthy);
	json_number(writer, "FailureTolerance",
	            healthy_voters > quorum ? healthy_voters - quorum : 0);
	json_close(writer, '}');
	return has_leader ? SYNOD_OK : SYNOD_NO_QUORUM;
}

/* Consul reports an unhealthy cluster with the same body and the status 429. */
static int
respond_with_health(struct exchange *exchange, const struct synod_members *members)
{
	struct json_writer writer = {0};
	bool are_healthy;
	int error = write_health(members, &writer, &are_healthy);

	if (error == SYNOD_OK)
		exchange_answer_json(exchange, are_healthy ? 200 : 429, &writer);
	json_fini(&writer);
	return error;
}

/* ---- routes ---- */

void
consul_status_leader(struct exchange *exchange)
{
	worker_run_blocking(exchange, WORKER_LEADER, consul_status_leader, NULL, write_leader);
}

void
consul_status_peers(struct exchange *exchange)
{
	worker_run_blocking(exchange, WORKER_LEADER, consul_status_peers, NULL, write_peers);
}

void
consul_raft_configuration(struct exchange *exchange)
{
	worker_run_blocking(exchange, WORKER_LEADER, consul_raft_configuration, NULL,
	                    write_raft_configuration);
}

void
consul_agent_members(struct exchange *exchange)
{
	worker_run_blocking(exchange, WORKER_LEADER, consul_agent_members, NULL, write_members);
}

void
consul_autopilot_health(struct exchange *exchange)
{
	struct synod *synod =
		worker_blocking_synod(exchange, WORKER_LEADER, consul_autopilot_health);
	struct synod_members *members = NULL;
	int error;

	if (synod == NULL)
		return;
	error = synod_members(synod, 0, &members);
	if (error == SYNOD_OK)
		error = respond_with_health(exchange, members);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
	synod_members_free(members);
}
