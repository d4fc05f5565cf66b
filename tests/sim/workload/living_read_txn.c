/*
 * A read-only transaction shows the nodes at exactly its revision.  A linearizable one is at least
 * as new as every result that any client had received when it began.
 */
#include <stdio.h>
#include <stdlib.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/workload/living.h"

#define READS_MAX 6
#define NODES     12 /* those that living_owner.c changes */

struct read_txn {
	const struct host *host;
	uint8_t nodes[READS_MAX]; /* the transaction's condition is that the first one exists */
	size_t count;
	uint64_t revision_min;
	uint64_t revision; /* 0: no result */
	bool then_taken;
	uint64_t digests[READS_MAX]; /* 0: not found */
};

static void
node_path_of(unsigned node, char path[LIVING_PATH])
{
	snprintf(path, LIVING_PATH, LIVING_ROOT "/d%u/x%u", node / 4, node % 4);
}

static uint64_t
digest_of(uint64_t modified, uint64_t owner, uint64_t data_hash)
{
	return random_mix(modified ^ random_mix(owner ^ random_mix(data_hash))) | 1;
}

static void
on_read(struct ask *ask, const struct synod_result *result)
{
	struct living *living = ask->client->living;
	struct read_txn *read = &living->read_txns[ask->number];

	if (result->error != SYNOD_OK)
		return;
	if (result->revision < read->revision_min)
		world_fail(living->world, "read_txn",
		           "%s read revision %lu after revision %lu was acknowledged",
		           read->host->name, (unsigned long)result->revision,
		           (unsigned long)read->revision_min);
	CHECK(result->result_count == read->count);
	read->revision = result->revision;
	read->then_taken = result->then_taken;
	for (size_t i = 0; i < read->count; i++) {
		const struct synod_node *node = &result->results[i].node;

		if (result->results[i].error != SYNOD_NOT_FOUND)
			read->digests[i] = digest_of(node->stat.modified, node->stat.owner,
			                             chronicle_hash(node->data, node->size));
	}
}

static void
choose_consistency(struct living_client *client, struct ask *ask, struct read_txn *read,
                   struct synod_read_options *options)
{
	uint64_t drawn = random_below(&client->random, 6);

	ask->is_local = drawn == 0;
	if (drawn == 0) {
		options->consistency = SYNOD_LOCAL;
	} else if (drawn == 1) {
		options->consistency = SYNOD_AT_LEAST;
		read->revision_min = options->at_least = client->seen_revision;
	} else {
		read->revision_min = client->living->acknowledged_revision;
	}
}

void
read_txn_act(struct living_client *client)
{
	struct living *living = client->living;
	struct ask *ask = ask_new(client, on_read);
	struct synod_read_options options = {.call = ask_call(ask)};
	struct read_txn read = {.host = client->host,
	                        .count = random_between(&client->random, 1, READS_MAX)};
	char paths[READS_MAX][LIVING_PATH];
	struct synod_operation reads[READS_MAX];
	const struct synod_condition exists = {
		.kind = SYNOD_IF_EXISTS, .path = paths[0], .number = 1};
	const struct synod_transaction transaction = {
		.conditions = &exists,
		.condition_count = 1,
		.then_operations = reads,
		.then_count = read.count,
		.else_operations = reads,
		.else_count = read.count,
	};

	for (size_t i = 0; i < read.count; i++) {
		read.nodes[i] = (uint8_t)random_below(&client->random, NODES);
		node_path_of(read.nodes[i], paths[i]);
		reads[i] = (struct synod_operation){.op = SYNOD_OP_GET, .path = paths[i]};
	}
	choose_consistency(client, ask, &read, &options);
	ask->number = living->read_txn_count;
	LIVING_GROW(living->read_txns, living->read_txn_count, living->read_txn_capacity);
	living->read_txns[living->read_txn_count++] = read;
	ask_made(ask, synod_read_txn(client->host->handle, &transaction, &options, NULL));
}

static int
compare_revisions(const void *a, const void *b)
{
	const struct read_txn *left = a, *right = b;

	return (left->revision > right->revision) - (left->revision < right->revision);
}

static void
check_one(struct world *world, const struct read_txn *read, const struct replay_state *state)
{
	for (size_t i = 0; i < read->count; i++) {
		const struct replayed *node;
		char path[LIVING_PATH];

		node_path_of(read->nodes[i], path);
		node = replay_find(state, path);
		if (read->digests[i] !=
		            (node != NULL ? digest_of(node->modified, node->owner, node->data_hash)
		                          : 0) ||
		    (i == 0 && read->then_taken != (node != NULL)))
			world_fail(world, "read_txn", "%s read %s, which differs from revision %lu",
			           read->host->name, path, (unsigned long)read->revision);
	}
	world->statistics.read_txns_checked++;
}

void
check_read_txns(struct living *living)
{
	const struct chronicle *chronicle = living->chronicle;
	struct replay_state state = {0};
	size_t next = 0;

	if (living->read_txn_count > 0)
		qsort(living->read_txns, living->read_txn_count, sizeof *living->read_txns,
		      compare_revisions);
	for (size_t i = 0; i < living->read_txn_count; i++) {
		const struct read_txn *read = &living->read_txns[i];

		while (next < chronicle->count &&
		       chronicle->changes[next].revision <= read->revision)
			replay_change(&state, &chronicle->changes[next++]);
		if (read->revision != 0)
			check_one(living->world, read, &state);
	}
	replay_fini(&state);
}
