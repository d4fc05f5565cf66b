/* Restore the seed's backup into a new ensemble, and check its nodes and fencing tokens. */
#include "tests/sim/check/check_restore.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/path.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/member/feed.h"
#include "server/member/state.h"
#include "server/storage/backup/backup.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "tests/sim/backup_fetch.h"
#include "tests/sim/disk.h"
#include "tests/sim/faults.h"
#include "tests/sim/oracle.h"
#include "tests/sim/workload/living.h"
#include "tests/sim/workload/workload.h"

#define HOUR_MS          INT64_C(3600000)
#define CHECK_NODE_DEPTH 5
#define LOCK_PATH        "/lock-after-restore"

struct check_restore {
	struct world *world;
	struct random random;
	struct replay_state expected; /* at the backup's revision */
	size_t expected_count;        /* of its nodes that a restore keeps */
	unsigned round;
	uint64_t highest_revision; /* of all earlier ensembles, with raises after the backup */
	/* This round. */
	uint64_t first_slot;
	struct state_hash first_hash;
	bool is_checked[MEMBERS_LIMIT];
	bool has_lock;
	/* One member's nodes. */
	const struct host *host;
	size_t found_count;
};

/* Return the depth of PATH if it is within the tree of check nodes, else 0. */
static unsigned
depth_among_checks(const char *path)
{
	return path_is_within(slice_of(path), slice_of(CHECK_NODES_PATH))
	               ? path_depth(slice_of(path))
	               : 0;
}

/* The directories of check nodes are not compared: they depend on markers that have expired. */
static bool
is_compared(const char *path)
{
	unsigned depth = depth_among_checks(path);

	return strcmp(path, "/") != 0 &&
	       strcmp(path, "/synod") != 0 && /* no change creates these */
	       (depth == 0 || depth == CHECK_NODE_DEPTH);
}

static bool
is_kept(const struct check_restore *check, const struct replayed *node)
{
	const struct commanded *opening;

	if (node->exists && depth_among_checks(node->path) == CHECK_NODE_DEPTH &&
	    !is_kept(check, check_nodes_record(&check->expected, node->path)))
		return false;
	if (!node->exists || node->owner == 0)
		return node->exists;
	opening = chronicle_command(check->world->living->chronicle, node->owner);
	CHECK(opening != NULL);
	return opening->op == OP_LEASE_GRANT;
}

struct check_restore *
check_restore_new(struct world *world)
{
	struct check_restore *check = check_calloc(1, sizeof *check);
	const struct chronicle *chronicle = world->living->chronicle;
	size_t end = chronicle_find(chronicle, world->backup->revision + 1);

	check->world = world;
	check->random = random_for(world->seed, 'R');
	for (size_t i = 0; i < end; i++)
		replay_change(&check->expected, &chronicle->changes[i]);
	for (size_t i = 0; i < check->expected.count; i++)
		check->expected_count += is_kept(check, &check->expected.nodes[i]) &&
		                         is_compared(check->expected.nodes[i].path);
	return check;
}

void
check_restore_free(struct check_restore *check)
{
	if (check != NULL)
		replay_fini(&check->expected);
	free(check);
}

/* ---- the state that a member starts with ---- */

static void
check_new_token(struct check_restore *check, const char *path, uint64_t token, uint64_t saved_token)
{
	if (saved_token != 0 || token <= check->highest_revision)
		world_fail(check->world, "restore",
		           "%s has token %lu; it had %lu, and revisions up to %lu were used before",
		           path, (unsigned long)token, (unsigned long)saved_token,
		           (unsigned long)check->highest_revision);
}

static bool
check_node(void *context, const struct state_item *item)
{
	struct check_restore *check = context;
	const struct replayed *node;
	char path[CHRONICLE_PATH];

	snprintf(path, sizeof path, "%.*s", (int)item->path.size, (const char *)item->path.bytes);
	if (!is_compared(path))
		return true;
	check->found_count++;
	node = replay_find(&check->expected, path);
	if (node == NULL || !is_kept(check, node))
		world_fail(check->world, "restore", "%s has restored %s, which must be gone",
		           check->host->name, path);
	else if (node->created != item->stat.created || node->version != item->stat.version ||
	         node->owner != item->stat.owner ||
	         (!access_hides_data(item->path) &&
	          node->data_hash != chronicle_hash(item->data.bytes, item->data.size)))
		world_fail(check->world, "restore", "%s has restored another version of %s",
		           check->host->name, path);
	else if (item->stat.kind == NODE_CONTENDER && item->stat.token != node->token)
		check_new_token(check, path, item->stat.token, node->token);
	check->world->statistics.restore_grants += item->stat.token > check->highest_revision;
	return true;
}

static void
check_nodes(struct check_restore *check, struct host *host, struct namespace *namespace)
{
	check->host = host;
	check->found_count = 0;
	check->world->running = host;
	CHECK(namespace_each_node(namespace, slice_of("/"), WATCH_SUBTREE, check_node, check) ==
	      SYNOD_OK);
	check->world->running = NULL;
	if (check->found_count != check->expected_count)
		world_fail(check->world, "restore", "%s has restored %zu of %zu nodes", host->name,
		           check->found_count, check->expected_count);
}

void
check_restore_on_start(struct check_restore *check, struct host *host)
{
	struct namespace *namespace =
		(struct namespace *)executor_namespace(host->member->executor);
	struct state_hash hash;

	if (restoring_is_pending(host->member) || check->is_checked[host->index])
		return;
	check->is_checked[host->index] = true;
	hash = namespace_hash(namespace);
	if (check->first_slot == 0) {
		check->first_slot = namespace_applied(namespace);
		check->first_hash = hash;
	}
	if (namespace_applied(namespace) != check->first_slot ||
	    hash.low != check->first_hash.low || hash.high != check->first_hash.high)
		world_fail(check->world, "restore", "%s starts with another slot or state",
		           host->name);
	check_nodes(check, host, namespace);
}

/* ---- one restore ---- */

static void
write_backup(struct check_restore *check, struct host *host)
{
	const struct backup_fetch *backup = check->world->backup;
	struct disk *disk = sim_disk_table(host->disk);
	char why[BACKUP_WHY_SIZE];
	struct backup_facts facts;
	struct disk_file *file;

	check->world->running = host;
	CHECK(disk->ops->open(disk, RESTORE_BACKUP_PATH, DISK_CREATE, &file) == SYNOD_OK);
	CHECK(file->ops->write(file, 0, backup->image.bytes, backup->image.size) == SYNOD_OK);
	file->ops->close(file);
	if (backup_complete_in(RESTORE_BACKUP_PATH, sim_vfs_name(host), &facts, why) != SYNOD_OK)
		world_fail(check->world, "restore", "the backup is not valid: %s", why);
	check->world->running = NULL;
}

static void
start_member(struct world *world, void *argument, uint64_t number)
{
	struct host *host = argument;

	(void)number;
	write_backup(world->restore, host);
	host->is_quarantined = false;
	host->must_restore = true;
	if (!world->has_failed)
		host_start(host);
}

static void
cut_power(struct world *world, void *argument, uint64_t number)
{
	struct host *host = argument;

	(void)number;
	world->statistics.restore_crashes += host->is_up;
	faults_crash(host, true);
}

static void
on_lock(void *context, const struct synod_result *result)
{
	struct check_restore *check = context;

	if (result->error != SYNOD_OK)
		world_fail(check->world, "restore", "the restored ensemble grants no lock: %s",
		           error_name(result->error));
	else
		check_new_token(check, LOCK_PATH, result->token, 0);
	check->has_lock = true;
}

static void
take_lock(struct world *world, void *argument, uint64_t number)
{
	struct check_restore *check = argument;
	struct host *client = workload_start_last(world);
	struct synod_contend_options options = {.call = {.done = on_lock, .context = check}};

	(void)number;
	CHECK(synod_contend(client->handle, LOCK_PATH, &options, NULL) == SYNOD_OK);
	host_wake(client);
}

/* Count the slots that are not chosen yet too. */
static uint64_t
last_revision(const struct member *member)
{
	return feed_chosen_revision(member) - member->view.chosen + member->view.length;
}

static void
destroy_ensemble(struct check_restore *check)
{
	for (unsigned i = 0; i < HOSTS_LIMIT; i++) {
		struct host *host = check->world->hosts[i];

		if (host->member != NULL && last_revision(host->member) > check->highest_revision)
			check->highest_revision = last_revision(host->member);
		host_crash(host, true);
		host->is_quarantined = true; /* restarts that are still scheduled do nothing */
		if (!host->is_member)
			continue;
		sim_disk_wipe(host->disk);
		sim_disk_heal(host->disk);
		host->is_wiped = host->is_rotten = false;
		host->has_disk_fault = host->has_database_fault = false;
		host->base = 0;
	}
}

void
check_restore_begin(struct check_restore *check)
{
	struct world *world = check->world;
	struct random *random = &check->random;

	destroy_ensemble(check);
	world_trace(world, NULL, "the backup is restored");
	world->options.newcomer = world->options.leaves = 0;
	world->statistics.backups_restored++;
	check->round++;
	check->first_slot = 0;
	check->has_lock = false;
	memset(check->is_checked, 0, sizeof check->is_checked);
	for (unsigned i = 0; i < world->options.members; i++) {
		struct host *host = world->hosts[i];
		uint64_t start_us = random_below(random, SECOND_US);

		/* A day later each time, on clocks that differ by up to an hour. */
		host->wall_offset_ms =
			check->round * 24 * HOUR_MS + (int64_t)random_below(random, HOUR_MS);
		world_schedule(world, start_us, start_member, host, 0);
		if (random_below(random, 3) == 0)
			world_schedule(world, start_us + random_below(random, SECOND_US), cut_power,
			               host, 0);
	}
	world_schedule(world, 2 * SECOND_US, take_lock, check, 0);
}

bool
check_restore_is_done(struct check_restore *check)
{
	for (unsigned i = 0; i < check->world->options.members; i++)
		if (!check->is_checked[i])
			return false;
	return check->has_lock && check_state_is_equal(check->world);
}
