/* Changes a subtree with stored versions, and compares every old read with the chronicle. */
#include "tests/sim/workload/living_versions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"
#include "tests/sim/workload/living.h"

#define TOP LIVING_ROOT "/versions"

/* The paths are TOP and two levels of three names below it. */
constexpr unsigned PATHS = 13;

/* What a client was told about one path at one revision. */
struct old_read {
	uint64_t revision;
	unsigned path;
	bool exists;
	uint64_t modified, version, data_hash;
};

static const char *
path_of(unsigned index)
{
	static const char *const paths[PATHS] = {
		TOP,        TOP "/a",   TOP "/b",   TOP "/c",   TOP "/a/a", TOP "/a/b", TOP "/a/c",
		TOP "/b/a", TOP "/b/b", TOP "/b/c", TOP "/c/a", TOP "/c/b", TOP "/c/c"};

	return paths[index];
}

static unsigned
index_of(const char *path)
{
	unsigned index = 0;

	while (strcmp(path_of(index), path) != 0)
		CHECK(++index < PATHS);
	return index;
}

static void
remember(struct living *living, struct old_read read)
{
	struct old_reads *all = &living->old_reads;

	LIVING_GROW(all->reads, all->count, all->capacity);
	all->reads[all->count++] = read;
}

/* ---- reads ---- */

static void
remember_node(struct ask *ask, const struct synod_old_node *node)
{
	if (node->state == SYNOD_OLD_GONE)
		ask->client->living->world->statistics.old_reads_gone++;
	else
		remember(ask->client->living,
		         (struct old_read){ask->number, index_of(node->path), true, node->modified,
		                           node->version, chronicle_hash(node->data, node->size)});
}

static void
on_node(struct ask *ask, const struct synod_result *result)
{
	ask->client->living->world->statistics.old_reads_gone += result->error == SYNOD_COMPACTED;
	if (result->error == SYNOD_OK)
		remember_node(ask, &result->past->nodes[0]);
	else if (result->error == SYNOD_NOT_FOUND)
		remember(ask->client->living,
		         (struct old_read){.revision = ask->number,
		                           .path = index_of(result->node.path)});
}

static void
on_tree(struct ask *ask, const struct synod_result *result)
{
	bool is_listed[PATHS] = {};

	if (result->error != SYNOD_OK)
		return;
	for (size_t i = 0; i < result->past->node_count; i++) {
		is_listed[index_of(result->past->nodes[i].path)] = true;
		remember_node(ask, &result->past->nodes[i]);
	}
	for (unsigned i = 0; i < PATHS; i++)
		if (!is_listed[i])
			remember(ask->client->living,
			         (struct old_read){.revision = ask->number, .path = i});
}

/* A deletion says nothing about its revision, in which the node may have been created again. */
static void
on_versions(struct ask *ask, const struct synod_result *result)
{
	for (size_t i = 0; result->error == SYNOD_OK && i < result->past->version_count; i++) {
		const struct synod_stored_version *version = &result->past->versions[i];

		if (version->kind != SYNOD_DELETED && !version->is_gone)
			remember(ask->client->living,
			         (struct old_read){version->revision, index_of(version->path), true,
			                           version->revision, version->version,
			                           chronicle_hash(version->data, version->size)});
	}
}

static void
read_past(struct living_client *client)
{
	uint64_t how = random_below(&client->random, 5);
	uint64_t age = random_below(&client->random, 10 << random_below(&client->random, 7));
	struct ask *ask = ask_new(client, how == 0 ? on_versions : how < 3 ? on_tree : on_node);
	const struct synod_past_options options = {
		.call = ask_call(ask), .recursive = how < 3, .with_data = true};
	const char *path = path_of(how < 3 ? 0 : (unsigned)random_below(&client->random, PATHS));
	struct synod *handle = client->host->handle;

	ask->number = client->seen_revision > age ? client->seen_revision - age : 1;
	ask_made(ask, how == 0 ? synod_versions(handle, path, &options, nullptr)
	                       : synod_read_at(handle, path, ask->number, &options, nullptr));
}

/* ---- writes ---- */

static void
change_nodes(struct living_client *client)
{
	static const struct synod_write_options with_parents = {.make_parents = true};
	static const struct synod_write_options recursive = {.recursive = true};
	struct synod_operation operations[4] = {};
	struct synod_transaction transaction = {.then_operations = operations,
	                                        .then_count = 1 + random_below(&client->random, 4)};
	struct ask *ask = ask_new(client, nullptr);
	const struct synod_write_options options = {.call = ask_call(ask)};
	char data[4][400];

	for (size_t i = 0; i < transaction.then_count; i++) {
		bool deletes = random_below(&client->random, 5) == 0;

		operations[i].op = deletes ? SYNOD_OP_DELETE : SYNOD_OP_PUT;
		operations[i].write = deletes ? &recursive : &with_parents;
		operations[i].path = path_of((unsigned)random_below(&client->random, PATHS));
		if (deletes)
			continue;
		operations[i].data = data[i];
		operations[i].size = living_data(client, "v", data[i], sizeof data[i]);
	}
	ask_made(ask, synod_txn(client->host->handle, &transaction, &options, nullptr));
}

static void
keep(struct living_client *client)
{
	static const uint64_t sizes[] = {4096, 4096, 8000, 30000, 30000, 1 << 20, 0};
	struct operation operation = {
		.op = OP_KEEP,
		.path = slice_of(TOP),
		.size_bytes = sizes[random_below(&client->random, sizeof sizes / sizeof *sizes)]};

	if (operation.size_bytes > 0 && random_below(&client->random, 8) == 0)
		operation.path = slice_of(TOP "/b");
	ask_send(ask_new(client, nullptr), &operation);
}

static void
on_scopes(struct ask *ask, const struct synod_result *result)
{
	bool is_kept = false;

	if (result->error != SYNOD_OK)
		return;
	for (size_t i = 0; i < result->past->scope_count; i++)
		is_kept |= strcmp(result->past->scopes[i].path, TOP) == 0;
	ask->client->living->old_reads.are_supported = true;
	ask->client->living->old_reads.is_kept = is_kept;
}

void
versions_act(struct living_client *client)
{
	struct old_reads *all = &client->living->old_reads;
	uint64_t what = random_below(&client->random, 100);

	if (!all->are_supported || (what < 50 && !all->is_kept) || what < 3) {
		struct ask *ask = ask_new(client, on_scopes);

		ask_made(ask,
		         synod_version_scopes(client->host->handle, TOP,
		                              &(struct synod_past_options){.call = ask_call(ask)},
		                              nullptr));
	} else if (!all->is_kept || what < 5) {
		keep(client);
	} else if (what == 5 && client->living->world->options.history_changes > 0) {
		ask_send(ask_new(client, nullptr), &(struct operation){.op = OP_FORGET,
		                                                       .flags = OP_RECURSIVE,
		                                                       .path = slice_of(TOP "/a")});
	} else if (what < 65) {
		change_nodes(client);
	} else {
		read_past(client);
	}
}

/* ---- at the end ---- */

static int
compare_revisions(const void *a, const void *b)
{
	const struct old_read *left = a, *right = b;

	return (left->revision > right->revision) - (left->revision < right->revision);
}

static bool
is_true(const struct old_read *read, const struct replayed *node)
{
	if (node == nullptr || !read->exists)
		return node == nullptr && !read->exists;
	return node->modified == read->modified && node->version == read->version &&
	       node->data_hash == read->data_hash;
}

void
check_versions(struct living *living)
{
	const struct chronicle *chronicle = living->chronicle;
	struct old_reads *all = &living->old_reads;
	struct replay_state state = {};
	size_t next = 0;

	if (all->count > 0)
		qsort(all->reads, all->count, sizeof *all->reads, compare_revisions);
	for (size_t i = 0; i < all->count && !living->world->has_failed; i++) {
		const struct old_read *read = &all->reads[i];

		while (next < chronicle->count &&
		       chronicle->changes[next].revision <= read->revision)
			replay_change(&state, &chronicle->changes[next++]);
		living->world->statistics.old_reads++;
		if (!is_true(read, replay_find(&state, path_of(read->path))))
			world_fail(living->world, "versions",
			           "%s was read with another state than it had in revision %lu",
			           path_of(read->path), (unsigned long)read->revision);
	}
	replay_fini(&state);
}
