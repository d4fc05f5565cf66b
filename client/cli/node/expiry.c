/* Warns of writes to nodes that expire, and implements --persistent. */
#include "client/cli/node/expiry.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/node/node_state.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/pipeline.h"
#include "client/internal/register_call.h"
#include "shared/protocol/check_nodes.h"

#define ATTEMPTS_MAX 5

bool
expiry_applies(const struct synod_stat *stat)
{
	return stat->kind != SYNOD_PERSISTENT && stat->kind != SYNOD_LOCK &&
	       stat->kind != SYNOD_SERVICE;
}

/* Return why a node of this kind cannot become persistent, or NULL. */
static const char *
obstacle(const struct synod_stat *stat)
{
	if (stat->kind == SYNOD_CONTENDER)
		return "it is a contender of a lock";
	if (stat->kind == SYNOD_SUSPECT)
		return "it is an expired instance; register it with `synod service add`";
	return stat->children > 0 ? "it has children" : NULL;
}

void
expiry_warn(const char *path, const struct synod_stat *stat)
{
	char when[96] = "after its grace period";

	if (!expiry_applies(stat))
		return;
	if (stat->kind == SYNOD_TTL)
		snprintf(when, sizeof when, "%.13g s after its last write (TTL)%s",
		         (double)stat->ttl_ms / 1000,
		         stat->children > 0 ? ", once it has no children" : "");
	else if (stat->kind == SYNOD_CONTAINER)
		snprintf(when, sizeof when, "after its last child is deleted");
	else if (stat->kind == SYNOD_CONTENDER)
		snprintf(when, sizeof when, "when the lock is released");
	else if (stat->owner != 0)
		snprintf(when, sizeof when, "with %s %" PRIu64,
		         stat->kind == SYNOD_LEASED ? "lease" : "session", stat->owner);
	if (obstacle(stat) != NULL)
		cli_warn(path, "the node keeps its lifetime, and expires %s", when);
	else
		cli_warn(path,
		         "the node keeps its lifetime, and expires %s\n"
		         "  to keep it, use put or import with --persistent",
		         when);
}

/* ---- making nodes persistent ---- */

struct removal {
	const struct cli *cli;
	const char *path;
	struct pipeline *pipeline;
	struct node_state current;
	int error;                  /* SYNOD_CONFLICT: not finished */
	uint64_t revision, version; /* of the write; revision 0: there was none */
};

static void
on_read(void *context, const struct synod_result *result)
{
	struct removal *removal = context;
	const struct node_state *current = &removal->current;
	const struct synod_result *failure = node_state_parse(&removal->current, result);
	const char *why = !current->exists   ? "it has expired or was deleted"
	                  : current->is_held ? "a Consul session holds it"
	                                     : obstacle(&current->stat);

	if (failure != NULL) {
		removal->error = failure->error;
		cli_fail(removal->cli, removal->path, failure->error, failure);
	} else if (current->exists && !expiry_applies(&current->stat)) {
		removal->error = SYNOD_OK;
	} else if (why != NULL) {
		removal->error = SYNOD_BAD_ARGUMENT;
		cli_warn(removal->path, "cannot change the node's kind: %s", why);
	}
	pipeline_leave(removal->pipeline, 0);
}

static int
start_read(struct removal *removal, struct synod_call call)
{
	return node_state_read(removal->cli->synod, removal->path, call, NULL);
}

static void
on_written(void *context, const struct synod_result *result)
{
	struct removal *removal = context;

	removal->error = result->error;
	if (result->error == SYNOD_OK) {
		removal->revision = result->revision;
		removal->version = result->node.stat.version;
	} else if (result->error != SYNOD_CONFLICT) {
		cli_fail(removal->cli, removal->path, result->error, result);
	}
	pipeline_leave(removal->pipeline, 0);
}

static int
start_write(struct removal *removal, struct synod_call call)
{
	const struct node_state *current = &removal->current;
	const struct synod_condition unchanged = {.kind = SYNOD_IF_MODIFIED,
	                                          .number = current->stat.modified};
	const struct synod_write_options options = {
		.call = call, .conditions = &unchanged, .condition_count = 1};
	const struct register_request record = {.path = removal->path,
	                                        .data = current->data.bytes,
	                                        .size = current->data.size,
	                                        .sets_kind = true};
	struct node_state wanted = *current;

	/* Deleting a record would delete the definitions of its checks. */
	if (check_is_record_path(slice_of(removal->path)))
		return register_call(removal->cli->synod, &record, &options, NULL);
	wanted.stat.kind = SYNOD_PERSISTENT;
	return node_state_write(removal->cli->synod, removal->path, current, &wanted, call, NULL);
}

static void
run_step(struct removal *removals, size_t count, int (*start)(struct removal *, struct synod_call),
         void (*done)(void *, const struct synod_result *))
{
	struct pipeline pipeline;

	pipeline_init(&pipeline, count, 0);
	for (struct removal *removal = removals; removal < removals + count; removal++) {
		int error;

		if (removal->error != SYNOD_CONFLICT)
			continue;
		removal->pipeline = &pipeline;
		pipeline_enter(&pipeline, 0);
		error = start(removal, (struct synod_call){.done = done, .context = removal});
		if (error != SYNOD_OK)
			done(removal, &(struct synod_result){.error = error});
	}
	pipeline_drain(&pipeline);
	pipeline_fini(&pipeline);
}

/* Returns how many have failed. */
static size_t
run_removals(struct removal *removals, size_t count)
{
	size_t failures = 0;

	for (int i = 0; i < ATTEMPTS_MAX; i++) {
		run_step(removals, count, start_read, on_read);
		run_step(removals, count, start_write, on_written);
	}
	for (struct removal *removal = removals; removal < removals + count; removal++) {
		node_state_fini(&removal->current);
		if (removal->error == SYNOD_OK)
			continue;
		failures++;
		cli_warn(removal->path,
		         "the value was written, but making the node persistent failed (%s)",
		         synod_error_name(removal->error));
	}
	return failures;
}

int
expiry_remove(const struct cli *cli, const char *path, struct synod_result *written)
{
	struct removal removal = {.cli = cli, .path = path, .error = SYNOD_CONFLICT};

	if (run_removals(&removal, 1) > 0)
		return EXIT_ERROR;
	if (removal.revision != 0) {
		written->revision = removal.revision;
		written->node.stat.version = removal.version;
	}
	return 0;
}

size_t
expiry_remove_all(const struct cli *cli, const char *const *paths, size_t count, uint64_t *revision)
{
	struct removal *removals = must_calloc(count + 1, sizeof *removals);
	size_t failures;

	for (size_t i = 0; i < count; i++)
		removals[i] =
			(struct removal){.cli = cli, .path = paths[i], .error = SYNOD_CONFLICT};
	failures = run_removals(removals, count);
	for (size_t i = 0; i < count; i++)
		if (removals[i].revision > *revision)
			*revision = removals[i].revision;
	free(removals);
	return failures;
}
