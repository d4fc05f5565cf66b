/*
 * Registers instances with check nodes, and deletes them in every way.  After each revision, every
 * check node must belong to a record that is at least as old.  A record lists the definitions that
 * were registered with it, and exactly those must exist.
 */
#include <stdio.h>
#include <string.h>

#include "client/internal/register_call.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/check_nodes.h"
#include "tests/sim/workload/living.h"

#define SERVICES    2
#define INSTANCES   4
#define DEFINITIONS 3

static const char *const definition_names[DEFINITIONS] = {"0", "1", "2"};

static void
record_path_of(unsigned instance, char path[LIVING_PATH])
{
	snprintf(path, LIVING_PATH, CHRONICLE_SERVICES "c%u/i%u", instance / INSTANCES,
	         instance % INSTANCES);
}

/* ---- the workload ---- */

static void
choose_life(struct living_client *client, struct synod_write_options *options)
{
	uint64_t lease = owner_any_lease(client);

	options->kind = (enum synod_node_kind)random_below(&client->random, lease != 0 ? 3 : 2);
	options->lease = options->kind == SYNOD_LEASED ? lease : 0;
}

/* The record has one letter for each definition: its content, or '-' if there is none. */
static void
register_instance(struct living_client *client, const char *path, struct ask *ask)
{
	struct synod_write_options options = {.call = ask_call(ask)};
	struct check_node_change changes[DEFINITIONS + 1];
	uint64_t lease = owner_any_lease(client);
	char record[DEFINITIONS];
	struct register_request request = {.path = path,
	                                   .data = record,
	                                   .size = sizeof record,
	                                   .checks = changes,
	                                   .replaces_checks = true};

	for (unsigned i = 0; i < DEFINITIONS; i++) {
		record[i] = "-ab"[random_below(&client->random, 3)];
		if (record[i] != '-')
			changes[request.check_count++] = (struct check_node_change){
				.name = slice_of(definition_names[i]),
				.content = {(const uint8_t *)&record[i], 1}};
	}
	changes[request.check_count++] =
		(struct check_node_change){.action = lease != 0 ? CHECK_NODE_SET : CHECK_NODE_KEEP,
	                                   .name = slice_of("ttl"),
	                                   .lease = lease};
	choose_life(client, &options);
	ask_made(ask, register_call(client->host->handle, &request, &options, NULL));
}

/* Delete the record or its service, and create the record again without checks.  In half of the
 * transactions a last operation fails, which undoes both. */
static void
replace_instance(struct living_client *client, const char *path, const char *deleted,
                 struct ask *ask)
{
	static const struct synod_write_options recursive = {.recursive = true};
	static const struct synod_write_options parents = {.make_parents = true};
	const struct synod_write_options options = {.call = ask_call(ask)};
	const struct synod_operation operations[] = {
		{.op = SYNOD_OP_DELETE, .path = deleted, .write = &recursive},
		{.op = SYNOD_OP_CREATE, .path = path, .data = "---", .size = 3, .write = &parents},
		{.op = SYNOD_OP_DELETE, .path = "/missing"},
	};
	const struct synod_transaction transaction = {
		.then_operations = operations, .then_count = random_between(&client->random, 2, 3)};

	ask_made(ask, synod_txn(client->host->handle, &transaction, &options, NULL));
}

void
check_nodes_act(struct living_client *client)
{
	struct ask *ask = ask_new(client, NULL);
	const struct synod_write_options options = {.call = ask_call(ask), .recursive = true};
	uint64_t drawn = random_below(&client->random, 8);
	char path[LIVING_PATH], deleted[LIVING_PATH];

	record_path_of((unsigned)random_below(&client->random, (uint64_t)SERVICES * INSTANCES),
	               path);
	memcpy(deleted, path, sizeof deleted);
	if (random_below(&client->random, 4) == 0)
		*strrchr(deleted, '/') = '\0';
	if (drawn == 0)
		ask_made(ask, synod_delete(client->host->handle, deleted, &options, NULL));
	else if (drawn == 1)
		replace_instance(client, path, deleted, ask);
	else
		register_instance(client, path, ask);
}

/* ---- the check ---- */

const struct replayed *
check_nodes_record(const struct replay_state *state, const char *path)
{
	const char *instance = path + strlen(CHECK_NODES_PATH);
	char record[LIVING_PATH];

	snprintf(record, sizeof record, SERVICES_ROOT "%.*s", (int)(strrchr(path, '/') - instance),
	         instance);
	return replay_find(state, record);
}

/* Return why the check node NAME of the record at PATH is wrong in STATE, or NULL. */
static const char *
find_fault(const struct replay_state *state, const char *path, const char *name)
{
	const struct replayed *record = replay_find(state, path), *node;
	struct check_node decoded;
	char at[2 * LIVING_PATH];
	int listed;

	snprintf(at, sizeof at, CHECK_NODES_PATH "%s/%s", path + strlen(SERVICES_ROOT), name);
	node = replay_find(state, at);
	if (node != NULL && (record == NULL || node->created < record->created))
		return "has outlived its record";
	if (record == NULL || strcmp(name, "ttl") == 0)
		return NULL;
	listed = (unsigned char)record->text[name[0] - '0'];
	if (node == NULL)
		return listed != '-' ? "is missing" : NULL;
	if (!check_node_decode(slice_of(node->text), &decoded) || decoded.host.size == 0)
		return "has no origin";
	return decoded.content.bytes[0] != listed ? "is not that of its record" : NULL;
}

static void
check_revision(struct world *world, const struct replay_state *state, uint64_t revision)
{
	for (unsigned instance = 0; instance < SERVICES * INSTANCES; instance++) {
		char path[LIVING_PATH];

		record_path_of(instance, path);
		for (unsigned i = 0; i <= DEFINITIONS; i++) {
			const char *name = i < DEFINITIONS ? definition_names[i] : "ttl";
			const char *fault = find_fault(state, path, name);

			if (fault != NULL)
				world_fail(world, "checks", "check %s of %s %s at revision %lu",
				           name, path, fault, (unsigned long)revision);
		}
	}
	world->statistics.check_revisions++;
}

void
check_check_nodes(struct living *living)
{
	const struct chronicle *chronicle = living->chronicle;
	struct replay_state state = {0};
	bool is_relevant = false;

	for (size_t i = 0; i < chronicle->count && !living->world->has_failed; i++) {
		const struct chronicled *change = &chronicle->changes[i];

		if (strncmp(change->path, CHRONICLE_SERVICES "c", strlen(CHRONICLE_SERVICES "c")) ==
		            0 ||
		    strncmp(change->path, CHECK_NODES_PATH, strlen(CHECK_NODES_PATH)) == 0) {
			replay_change(&state, change);
			is_relevant = true;
		}
		if (is_relevant &&
		    (i + 1 == chronicle->count || change[1].revision != change->revision)) {
			check_revision(living->world, &state, change->revision);
			is_relevant = false;
		}
	}
	replay_fini(&state);
}
