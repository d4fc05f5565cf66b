/* Each round compares the machine of each node record with the one that was heard last. */
#include "server/health/node_machines.h"

#include <stdlib.h>
#include <string.h>

#include "client/discovery/instance/instance_update.h"
#include "server/base/log.h"
#include "server/base/member_hosts.h"
#include "server/gateway/catalog/heartbeats.h"
#include "server/gateway/catalog/hosts.h"
#include "server/gateway/consul_format/agent_identity.h"
#include "server/gateway/consul_format/record_format.h"
#include "server/health/machine_record.h"
#include "shared/base/check.h"

#define ROUND_MS      1000
#define RETRY_MS      10000
#define QUIET_MS      10000 /* a running proxy is heard three times */
#define IN_FLIGHT_MAX 64

struct watched_node {
	struct hash_entry by_name;
	uint64_t modified; /* the revision of the record that `machine` was read from */
	struct machine machine;
	struct heartbeat_watch *watch;
	uint64_t heartbeats; /* the count at the last visit */
	uint64_t visited_ms, heard_ms, retry_ms;
	char name[]; /* of the record */
};

struct round {
	struct node_machines *machines;
	const struct catalog_view *view;
	struct synod *synod;
};

struct newest_registration {
	uint64_t created;
	struct machine machine;
};

static struct watched_node *
find_node(struct node_machines *machines, const char *name)
{
	uint64_t hash = hash_bytes(slice_of(name));
	struct watched_node *node;

	HASH_MAP_EACH_MATCH (entry, &machines->nodes, hash) {
		node = HASH_ITEM(entry, struct watched_node, by_name);
		if (strcmp(node->name, name) == 0)
			return node;
	}
	node = check_calloc(1, sizeof *node + strlen(name) + 1);
	memcpy(node->name, name, strlen(name) + 1);
	hash_map_insert(&machines->nodes, &node->by_name, hash);
	return node;
}

/* A node is named after its address, or after its member. */
static void
read_record(struct watched_node *node, const struct catalog_instance *record, uint64_t now_ms)
{
	struct heartbeat_watch *old = node->watch;
	struct host_node member;
	bool is_member = member_hosts_find_member(record->node, false, &member);

	node->modified = record->instance.modified;
	node->machine = machine_parse(slice_of(record->machine));
	node->watch = heartbeats_watch(is_member ? member.address : record->node, &node->machine);
	if (node->watch != old)
		node->heard_ms = now_ms;
	heartbeats_unwatch(old);
}

static int
bind_node(void *machine, struct instance_record *record, char *why)
{
	(void)why;
	machine_record_bind_node(record, machine);
	return SYNOD_OK;
}

static void
on_bound(void *context, const struct synod_result *result)
{
	struct node_machines *machines = context;

	(void)result;
	machines->in_flight--;
}

static void
start_write(struct round *round, struct watched_node *node, const struct machine *machine)
{
	const struct instance_update_options options = {
		.call = {.done = on_bound, .context = round->machines},
		.edit = bind_node,
		.edit_context = memcpy(check_malloc(sizeof *machine), machine, sizeof *machine),
		.free_context = free,
	};

	if (machine_differs(&node->machine, machine))
		log_info("a new machine has the address of a node, so its checks and maintenance "
		         "end: "
		         "node=%s old=%s new=%s",
		         node->name, node->machine.name, machine->name);
	node->retry_ms = node->visited_ms + RETRY_MS;
	round->machines->in_flight++;
	if (instance_update(round->synod, CONSUL_NODES_DIRECTORY, node->name, &options) != SYNOD_OK)
		round->machines->in_flight--;
}

static bool
visit_registration(void *context, const struct catalog_instance *entry)
{
	struct newest_registration *newest = context;
	const struct machine machine =
		machine_of_checks(entry->instance.checks, entry->stored_check_count);

	if (machine_is_known(&machine) && entry->instance.created > newest->created)
		*newest = (struct newest_registration){entry->instance.created, machine};
	return true;
}

/* A member that has started after the machine died has never heard it. */
static struct machine
last_machine(const struct round *round, const struct watched_node *node,
             const struct catalog_instance *record)
{
	struct newest_registration newest = {.machine = heartbeats_last_machine(node->watch)};

	if (!machine_is_known(&newest.machine) && !machine_is_known(&node->machine) &&
	    node->visited_ms >= node->heard_ms + QUIET_MS)
		catalog_each_on_node(round->view, record->node, NULL, visit_registration, &newest);
	return newest.machine;
}

static void
follow_machine(struct round *round, const struct catalog_instance *record)
{
	struct watched_node *node = find_node(round->machines, record->instance.id);
	uint64_t now_ms = round->machines->round_ms, before = node->heartbeats;
	struct machine last;

	if (node->watch == NULL || node->modified != record->instance.modified)
		read_record(node, record, now_ms);
	node->visited_ms = now_ms;
	node->heartbeats = heartbeats_count(node->watch);
	if (node->heartbeats != before)
		node->heard_ms = now_ms;
	last = last_machine(round, node, record);
	if (record->is_consul && machine_is_known(&last) &&
	    memcmp(&last, &node->machine, sizeof last) != 0 &&
	    (!machine_differs(&last, &node->machine) ||
	     now_ms >= node->heard_ms + HOST_TIMEOUT_MS) &&
	    now_ms >= node->retry_ms && round->machines->in_flight < IN_FLIGHT_MAX)
		start_write(round, node, &last);
}

static void
delete_alias(struct round *round, const struct catalog_instance *alias)
{
	const struct synod_condition unchanged = {.kind = SYNOD_IF_MODIFIED,
	                                          .number = alias->instance.modified};
	const struct synod_write_options options = {
		.call = {.done = on_bound, .context = round->machines},
		.conditions = &unchanged,
		.condition_count = 1,
	};
	char path[SERVICE_PATH_SIZE];

	record_path(path, CONSUL_NODES_DIRECTORY, alias->instance.id);
	round->machines->in_flight++;
	if (synod_delete(round->synod, path, &options, NULL) != SYNOD_OK)
		round->machines->in_flight--;
}

static bool
visit_record(void *context, const struct catalog_instance *record)
{
	struct round *round = context;

	if (catalog_is_alias(record)) {
		if (round->machines->in_flight < IN_FLIGHT_MAX &&
		    catalog_alias_holder(round->view, record) == NULL)
			delete_alias(round, record);
	} else if (!host_is_agent(record->host)) {
		follow_machine(round, record);
	}
	return true;
}

static void
forget_unvisited(struct node_machines *machines, uint64_t round_ms)
{
	HASH_MAP_EACH (entry, &machines->nodes) {
		struct watched_node *node = HASH_ITEM(entry, struct watched_node, by_name);

		if (node->visited_ms == round_ms)
			continue;
		hash_map_remove(&machines->nodes, entry);
		heartbeats_unwatch(node->watch);
		free(node);
	}
}

void
node_machines_turn(struct node_machines *machines, const struct catalog_view *view,
                   struct synod *synod, uint64_t now_ms)
{
	if (now_ms < machines->round_ms + ROUND_MS)
		return;
	machines->round_ms = now_ms;
	catalog_each_instance(view, CONSUL_NODES_DIRECTORY, visit_record,
	                      &(struct round){machines, view, synod});
	forget_unvisited(machines, now_ms);
}

void
node_machines_clear(struct node_machines *machines)
{
	forget_unvisited(machines, UINT64_MAX);
	hash_map_fini(&machines->nodes);
}
