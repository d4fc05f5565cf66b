/*
 * Lists a subtree level by level, with many listings in flight.
 *
 * That would cost a deep subtree one round trip per level, and a bushy one a request per parent.
 * When the walk meets either, it reads the state with which a watch begins, and takes from it every
 * listing that is certainly complete.  The others are still requested, so permissions have the same
 * effect with and without the state.
 */
#include "client/cli/transfer/snapshot_listing.h"

#include <stdlib.h>

#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "client/internal/multicall.h"
#include "client/json/node.h"
#include "shared/base/array.h"
#include "shared/protocol/path.h"

#define LISTED_MAX           1024 /* children with data at a time, if nobody writes to them meanwhile */

#define LEVELS_WITHOUT_STATE 3
#define STATE_NODES_MAX      50000 /* a member reads a state in one step, while others wait */

/* The listing of one parent, or its continuation. */
struct job {
	size_t index; /* of the parent in the snapshot */
	uint64_t depth;
	uint64_t limit;    /* 0: none */
	const char *after; /* the name of a node in the snapshot, or NULL */
};

struct jobs {
	struct job *each;
	size_t count, capacity;
};

struct walk {
	struct cli *cli;
	const struct snapshot_listing *listing;
	struct snapshot *snapshot;
	struct jobs running, next;
	struct snapshot state; /* sorted; may be empty */
	int error;
};

static void
add_job(struct jobs *jobs, struct job job)
{
	ARRAY_RESERVE(jobs->each, jobs->capacity, jobs->count + 1);
	jobs->each[jobs->count++] = job;
}

static void
add_parent(struct walk *walk, size_t index, uint64_t depth)
{
	add_job(&walk->next, (struct job){.index = index,
	                                  .depth = depth,
	                                  .limit = walk->listing->read.with_data ? LISTED_MAX : 0});
}

/* PATH becomes the snapshot's. */
static void
add_child(struct walk *walk, const struct job *job, char *path, const struct synod_node *node)
{
	const struct snapshot_listing *listing = walk->listing;
	struct snapshot *snapshot = walk->snapshot;
	size_t index = snapshot->count;

	snapshot_add(snapshot, path, node);
	if (job->depth + 1 < listing->depth_max &&
	    (listing->descends != NULL
	             ? listing->descends(listing->context, snapshot->nodes[job->index].path,
	                                 &snapshot->nodes[index])
	             : node->stat.children > 0))
		add_parent(walk, index, job->depth + 1);
}

static void
note_listed(struct walk *walk, const struct job *job, uint64_t revision)
{
	if (!walk->snapshot->nodes[0].is_listed)
		walk->snapshot->first_revision = revision;
	walk->snapshot->nodes[job->index].is_listed = true;
	if (revision > walk->snapshot->revision)
		walk->snapshot->revision = revision;
}

/* ---- from the state ---- */

static void
read_state(struct walk *walk)
{
	const struct synod_read_options *read = &walk->listing->read;
	const char *top = walk->snapshot->nodes[0].path;
	const struct synod_watch_options options = {.allow_stale = 1}; /* the count dates it */
	struct synod_result *count = NULL;

	if (synod_count(walk->cli->synod, top, read, &count) == SYNOD_OK &&
	    count->descendants <= STATE_NODES_MAX &&
	    (snapshot_read_state(walk->cli, top, options, &walk->state) != SYNOD_OK ||
	     walk->state.revision < count->revision)) {
		snapshot_fini(&walk->state);
		walk->state = (struct snapshot){0};
	}
	snapshot_sort(&walk->state);
	synod_result_free(count);
}

/* Return true if the state has all children of its node PARENT, with the stats of a listing. */
static bool
is_complete(const struct snapshot *state, size_t parent, size_t end)
{
	uint64_t count = 0;

	for (size_t i = parent + 1; i < end; i = snapshot_end(state, i), count++)
		if (!slice_equal(path_parent(slice_of(state->nodes[i].path)),
		                 slice_of(state->nodes[parent].path)) ||
		    stat_hides_children(&state->nodes[i].stat))
			return false;
	return count > 0 && count == state->nodes[parent].stat.children;
}

static bool
list_from_state(struct walk *walk, const struct job *job)
{
	const struct snapshot *state = &walk->state;
	const struct snapshot_node *found =
		state->count > 0 ? snapshot_find(state, walk->snapshot->nodes[job->index].path)
				 : NULL;
	size_t parent = found != NULL ? (size_t)(found - state->nodes) : 0;
	size_t end = found != NULL ? snapshot_end(state, parent) : 0;

	if (found == NULL || job->after != NULL || !is_complete(state, parent, end))
		return false;
	note_listed(walk, job, state->revision);
	for (size_t i = parent + 1; i < end; i = snapshot_end(state, i))
		add_child(walk, job, must_copy(state->nodes[i].path),
		          &(struct synod_node){.stat = state->nodes[i].stat});
	return true;
}

/* ---- from the member ---- */

static int
start_listing(void *context, size_t index, const struct synod_call *call,
              struct synod_result **refusal)
{
	const struct walk *walk = context;
	const struct job *job = &walk->running.each[index];
	struct synod_read_options options = walk->listing->read;

	options.call = *call;
	options.with_stat = true;
	options.limit = job->limit;
	options.after = job->after;
	return synod_list(walk->cli->synod, walk->snapshot->nodes[job->index].path, &options,
	                  refusal);
}

static void
take_children(struct walk *walk, struct job job, const struct synod_result *result)
{
	const struct snapshot *snapshot = walk->snapshot;

	note_listed(walk, &job, result->revision);
	for (size_t i = 0; i < result->child_count; i++)
		add_child(walk, &job,
		          files_join(snapshot->nodes[job.index].path, result->children[i].path),
		          &result->children[i]);
	if (result->more && result->child_count > 0) {
		job.after = snapshot_name(&snapshot->nodes[snapshot->count - 1]);
		add_job(&walk->next, job);
	}
}

/* A listing is of one revision, which it may never reach while its nodes are written all the time.
 * It then gets smaller; one child is always of one revision. */
static bool
finish_listing(void *context, size_t index, int error, struct synod_result *result)
{
	struct walk *walk = context;
	struct job job = walk->running.each[index];
	const struct synod_result failure = {.error = error};

	if (error == SYNOD_OK) {
		take_children(walk, job, result);
	} else if (error == SYNOD_CONFLICT && job.limit != 1) {
		job.limit = job.limit == 0 ? LISTED_MAX : job.limit / 2;
		add_job(&walk->next, job);
	} else if (!walk->listing->on_error(walk->listing->context,
	                                    &walk->snapshot->nodes[job.index], job.depth,
	                                    result != NULL ? result : &failure)) {
		walk->error = error;
	}
	synod_result_free(result);
	return walk->error == SYNOD_OK;
}

/* The jobs that the state serves add more jobs to the same round. */
static void
run_round(struct walk *walk)
{
	struct multicall listings = {
		.start = start_listing, .finish = finish_listing, .context = walk};

	walk->running.count = 0;
	for (size_t i = 0; i < walk->next.count; i++) {
		struct job job = walk->next.each[i]; /* the array may move */

		if (!list_from_state(walk, &job))
			add_job(&walk->running, job);
	}
	walk->next.count = 0;
	listings.count = walk->running.count;
	multicall_run(walk->cli->synod, &listings);
}

int
snapshot_list(struct cli *cli, const struct snapshot_listing *listing, struct snapshot *snapshot)
{
	struct walk walk = {.cli = cli, .listing = listing, .snapshot = snapshot};
	bool may_read_state = !listing->read.with_data && listing->depth_max == UINT64_MAX;

	add_parent(&walk, 0, 0);
	for (unsigned level = 0; walk.next.count > 0 && walk.error == SYNOD_OK; level++) {
		if (may_read_state &&
		    (level == LEVELS_WITHOUT_STATE || walk.next.count > MULTICALL_READS_MAX)) {
			may_read_state = false;
			read_state(&walk);
		}
		run_round(&walk);
	}
	snapshot_fini(&walk.state);
	free(walk.running.each);
	free(walk.next.each);
	return walk.error;
}
