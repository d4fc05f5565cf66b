/* Runs the visits of an import from ZooKeeper in batches, and whole passes. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/transfer/zookeeper_import.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/revision.h"
#include "shared/base/array.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/protocol/revision_limit.h"

/* The upper half of a zxid is an epoch, which grows by one with each election. */
#define EPOCH_SHIFT      32
#define EPOCH_MARGIN     UINT64_C(1000)

#define SLOTS_PER_MINUTE (60000 * REVISION_SLOTS_PER_MS)

void
zk_tasks_push(struct zk_tasks *tasks, struct zk_task task)
{
	ARRAY_RESERVE(tasks->items, tasks->capacity, tasks->count + 1);
	tasks->items[tasks->count++] = task;
}

static int
save_state(struct zk_import *import)
{
	return import->state != NULL ? zk_state_save(import->state, zk_client_zxid(import->client))
	                             : 0;
}

/* Stop at an error that says nothing about the node, since every other call would get it too. */
static int
check_target(struct zk_import *import, const char *path, int error, const char *message)
{
	struct synod_result result = {.error = error, .message = message};

	switch (error) {
	case SYNOD_OK:
	case SYNOD_NOT_FOUND:
	case SYNOD_EXISTS:
	case SYNOD_NO_PARENT:
	case SYNOD_NOT_EMPTY:
	case SYNOD_CONFLICT:
	case SYNOD_NO_CHILDREN:
	case SYNOD_QUOTA:
	case SYNOD_LIMIT:
	case SYNOD_BAD_PATH:
	case SYNOD_BAD_ACL:
	case SYNOD_BAD_ARGUMENT:
	case SYNOD_RESERVED:
	case SYNOD_TOO_LARGE:
	case SYNOD_DENIED: return 0;
	default: import->target_error = error; return cli_fail(import->cli, path, error, &result);
	}
}

static int
await_target(struct zk_import *import, const struct zk_visit *visits, size_t count)
{
	int code = 0;

	pipeline_drain(&import->pipeline);
	for (size_t i = 0; i < count && !code; i++)
		code = check_target(import, visits[i].task.path,
		                    visits[i].write_error ? visits[i].write_error
		                                          : visits[i].target.error,
		                    visits[i].message);
	return code;
}

/* ---- one batch ---- */

static int
read_nodes(struct zk_import *import, struct zk_visit *visits, size_t count)
{
	for (size_t i = 0; i < count; i++)
		zk_target_read(&visits[i]);
	int code = zk_source_read(import, visits, count);
	int target_code = await_target(import, visits, count);

	return code ? code : target_code;
}

static int
list_nodes(struct zk_import *import, struct zk_visit *visits, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		zk_node_finish(&visits[i].target);
		zk_visit_plan_listings(&visits[i]);
		if (visits[i].lists_target)
			zk_target_list(&visits[i]);
	}
	int code = zk_source_list(import, visits, count);
	int target_code = await_target(import, visits, count);

	return code ? code : target_code;
}

static int
write_nodes(struct zk_import *import, struct zk_visit *visits, size_t count)
{
	int code;

	for (size_t i = 0; i < count; i++)
		zk_visit_decide(&visits[i]);
	code = save_state(import);
	for (size_t i = 0; i < count && !code; i++) {
		if (visits[i].write == ZK_WRITE_NONE)
			continue;
		free(visits[i].message);
		visits[i].message = NULL;
		zk_target_write(&visits[i]);
	}
	if (!code)
		code = await_target(import, visits, count);
	for (size_t i = 0; i < count && !code; i++)
		if (visits[i].write != ZK_WRITE_NONE)
			zk_visit_conclude(&visits[i]);
	return code;
}

static int
run_batch(struct zk_import *import, struct zk_tasks *tasks)
{
	size_t count = tasks->count < ZK_BATCH_VISITS ? tasks->count : ZK_BATCH_VISITS;
	struct zk_visit *visits = must_calloc(count, sizeof *visits);
	int code;

	for (size_t i = 0; i < count; i++) {
		visits[i].import = import;
		visits[i].task = tasks->items[--tasks->count];
	}
	code = read_nodes(import, visits, count);
	if (!code)
		code = list_nodes(import, visits, count);
	if (!code)
		code = write_nodes(import, visits, count);
	for (size_t i = 0; i < count; i++) {
		zk_node_fini(&visits[i].source);
		zk_node_fini(&visits[i].target);
		free(visits[i].task.path);
		free(visits[i].data);
		free(visits[i].message);
	}
	free(visits);
	if (import->activity != NULL)
		progress_show(&import->progress, import->counts.nodes, import->activity);
	zk_follow_is_stopping(import);
	return code;
}

/* ---- removals ---- */

static void
conclude_removal(struct zk_import *import, const struct zk_removal *removal)
{
	if (removal->error == SYNOD_OK || removal->error == SYNOD_NOT_FOUND) {
		zk_state_forget(import->state, removal->path);
		import->counts.changes++;
		import->deleted += removal->error == SYNOD_OK;
	} else if (removal->error == SYNOD_NOT_EMPTY || removal->error == SYNOD_CONFLICT) {
		zk_finding_add(import, removal->path, ZK_FINDING_NOTE,
		               "not deleted: another client has written at or below it in Synod");
	} else {
		zk_finding_add(import, removal->path, ZK_FINDING_NODE,
		               "cannot delete the outdated copy: %s (%s)",
		               error_text(removal->error), error_name(removal->error));
	}
}

/* Children first: the writes of one handle are applied in order. */
static int
run_removals(struct zk_import *import)
{
	size_t end = import->removal_count;
	size_t begin = end > ZK_BATCH_VISITS ? end - ZK_BATCH_VISITS : 0;
	int code = 0;

	for (size_t i = end; i-- > begin;)
		zk_target_remove(&import->removals[i]);
	pipeline_drain(&import->pipeline);
	for (size_t i = end; i-- > begin;) {
		struct zk_removal *removal = &import->removals[i];

		if (!code)
			code = check_target(import, removal->path, removal->error, NULL);
		if (!code)
			conclude_removal(import, removal);
		free(removal->path);
	}
	import->removal_count = begin;
	return code;
}

/* ---- walks ---- */

static void
drop_tasks(struct zk_tasks *tasks)
{
	while (tasks->count > 0)
		free(tasks->items[--tasks->count].path);
	free(tasks->items);
	*tasks = (struct zk_tasks){0};
}

void
zk_walk_fini(struct zk_import *import)
{
	drop_tasks(&import->tasks);
	drop_tasks(&import->stats);
	while (import->removal_count > 0)
		free(import->removals[--import->removal_count].path);
	free(import->removals);
	import->removals = NULL;
	import->removal_capacity = 0;
}

int
zk_walk_nodes(struct zk_import *import)
{
	int code = 0;

	while (!code && import->tasks.count > 0)
		code = run_batch(import, &import->tasks);
	return code;
}

int
zk_walk(struct zk_import *import)
{
	int code = zk_walk_nodes(import);

	while (!code && import->removal_count > 0)
		code = run_removals(import);
	while (!code && import->stats.count > 0) {
		code = run_batch(import, &import->stats);
		if (!code)
			code = zk_walk_nodes(import); /* those to be repeated */
	}
	return code ? code : save_state(import);
}

static int
create_ancestors(struct zk_import *import)
{
	int code = 0;

	for (const char *end = strchr(import->root + 1, '/'); end != NULL && !code;
	     end = strchr(end + 1, '/')) {
		char *path = must_format("%.*s", (int)(end - import->root), import->root);

		zk_tasks_push(&import->tasks,
		              (struct zk_task){.path = path, .kind = ZK_VISIT_ANCESTOR});
		code = zk_walk_nodes(import);
	}
	return code;
}

static void
explain_limit(const struct zk_import *import)
{
	uint64_t limit = revision_raise_limit(clock_wall_ms(clock_real()));

	if (import->zxid_max > limit)
		cli_warn(import->source,
		         "its zxid is ahead of the clock: import again in %" PRIu64 " minutes",
		         (import->zxid_max - limit) / SLOTS_PER_MINUTE + 1);
}

int
zk_raise_revision(struct zk_import *import)
{
	uint64_t epoch = zk_client_zxid(import->client) >> EPOCH_SHIFT;
	struct synod_result *result = NULL;
	int error, code = 0;

	if (import->compares || import->raised_for > epoch)
		return 0;
	error = revision_raise_with_margin(import->cli->synod, (epoch + 1) << EPOCH_SHIFT,
	                                   EPOCH_MARGIN << EPOCH_SHIFT, &import->zxid_max, &result);
	import->is_raise_refused = error == SYNOD_DENIED || error == SYNOD_BAD_ARGUMENT;
	if (error != SYNOD_OK)
		code = cli_fail(import->cli, "raising the revision above ZooKeeper's zxid", error,
		                result);
	if (error == SYNOD_BAD_ARGUMENT)
		explain_limit(import);
	if (error == SYNOD_OK || import->is_raise_refused)
		import->raised_for = epoch + 1;
	else
		import->target_error = error;
	synod_result_free(result);
	return import->is_raise_refused ? 0 : code;
}

/* Each pass asks until the answer is yes, because the permission may be granted during --follow. */
static int
check_stat_support(struct zk_import *import)
{
	const char *refusal = NULL;
	int error;

	if (import->compares || (import->sets_stats && !import->is_raise_refused))
		return 0;
	error = zk_target_probe(import);
	if (error == SYNOD_DENIED) {
		refusal = "this needs the admin permission on /";
	} else if (error != SYNOD_OK) {
		import->target_error = error;
		return cli_fail(import->cli, "preserving versions, times and zxids", error, NULL);
	} else if (import->is_raise_refused) {
		refusal = "the revision is not above ZooKeeper's zxid";
	}
	if (refusal != NULL && refusal != import->stat_refusal)
		cli_warn(import->root, "cannot preserve versions, times and zxids: %s", refusal);
	import->stat_refusal = refusal;
	import->sets_stats = refusal == NULL;
	return 0;
}

int
zk_pass(struct zk_import *import, const char *activity)
{
	bool exists = false;
	int code = zk_source_sync(import, &exists);

	zk_holders_begin_pass(import);
	import->needs_pass = false;
	import->pass++;
	import->pass_zxid = zk_client_zxid(import->client);
	import->counts = (struct zk_counts){0};
	zk_paths_clear(&import->ephemerals);
	import->activity = activity;
	progress_start(&import->progress, import->cli);
	if (!code)
		code = zk_raise_revision(import);
	if (!code)
		code = check_stat_support(import);
	if (!code && exists)
		code = create_ancestors(import);
	if (!code) {
		zk_reserved_begin(import);
		zk_tasks_push(&import->tasks, (struct zk_task){.path = must_copy(import->root),
		                                               .kind = ZK_VISIT_TREE});
		code = zk_walk(import);
	}
	progress_end(&import->progress);
	import->activity = NULL;
	import->has_all_events = import->follows && !import->lacks_watches;
	if (!code)
		zk_findings_expire(import, import->pass);
	return code;
}
