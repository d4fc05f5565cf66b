/* Lists a subtree level by level, with many listings in flight. */
#include "client/cli/transfer/snapshot_listing.h"

#include <stdlib.h>

#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/pipeline.h"
#include "shared/base/array.h"

#define BATCH_MAX  256
#define LISTED_MAX 1024 /* children with data at a time, if nobody writes to them meanwhile */

/* The listing of one parent, or its continuation. */
struct job {
	struct pipeline *pipeline;
	size_t index; /* of the parent in the snapshot */
	const char *path;
	uint64_t depth;
	uint64_t limit;    /* 0: none */
	const char *after; /* the name of a node in the snapshot, or NULL */
	/* The result. */
	struct snapshot children;
	bool has_more;
	int error;
	char *message;
};

struct walk {
	const struct snapshot_listing *listing;
	struct snapshot *snapshot;
	struct job *jobs; /* a queue */
	size_t count, capacity;
};

static void
add_job(struct walk *walk, struct job job)
{
	ARRAY_RESERVE(walk->jobs, walk->capacity, walk->count + 1);
	walk->jobs[walk->count++] = (struct job){.index = job.index,
	                                         .path = walk->snapshot->nodes[job.index].path,
	                                         .depth = job.depth,
	                                         .limit = job.limit,
	                                         .after = job.after};
}

static void
add_parent(struct walk *walk, size_t index, uint64_t depth)
{
	add_job(walk, (struct job){.index = index,
	                           .depth = depth,
	                           .limit = walk->listing->read.with_data ? LISTED_MAX : 0});
}

static void
on_listed(void *context, const struct synod_result *result)
{
	struct job *job = context;

	job->error = result->error;
	if (result->error != SYNOD_OK && result->message != NULL)
		job->message = must_copy(result->message);
	for (size_t i = 0; result->error == SYNOD_OK && i < result->child_count; i++)
		snapshot_add(&job->children, files_join(job->path, result->children[i].path),
		             &result->children[i]);
	job->children.revision = result->revision;
	job->has_more = result->more && job->children.count > 0;
	pipeline_leave(job->pipeline, 0);
}

static void
run_batch(struct cli *cli, const struct synod_read_options *read, struct job *jobs, size_t count)
{
	struct pipeline pipeline;

	pipeline_init(&pipeline, BATCH_MAX, 0);
	for (struct job *job = jobs; job < jobs + count; job++) {
		struct synod_read_options options = *read;
		int error;

		options.call.done = on_listed;
		options.call.context = job;
		options.with_stat = true;
		options.limit = job->limit;
		options.after = job->after;
		job->pipeline = &pipeline;
		pipeline_enter(&pipeline, 0);
		error = synod_list(cli->synod, job->path, &options, NULL);
		if (error != SYNOD_OK)
			on_listed(job, &(struct synod_result){.error = error});
	}
	pipeline_drain(&pipeline);
	pipeline_fini(&pipeline);
}

static void
take_children(struct walk *walk, struct job *job)
{
	struct snapshot *snapshot = walk->snapshot;

	snapshot->nodes[job->index].is_listed = true;
	if (job->children.revision > snapshot->revision)
		snapshot->revision = job->children.revision;
	ARRAY_RESERVE(snapshot->nodes, snapshot->capacity, snapshot->count + job->children.count);
	for (size_t i = 0; i < job->children.count; i++) {
		snapshot->nodes[snapshot->count++] = job->children.nodes[i];
		if (job->children.nodes[i].stat.children > 0 &&
		    job->depth + 1 < walk->listing->depth_max)
			add_parent(walk, snapshot->count - 1, job->depth + 1);
	}
	job->children.count = 0;
	if (job->has_more) {
		job->after = snapshot_name(&snapshot->nodes[snapshot->count - 1]);
		add_job(walk, *job);
	}
}

/* A listing is of one revision, which it may never reach while its nodes are written all the time.
 * It then gets smaller; one child is always of one revision. */
static int
finish_job(struct walk *walk, struct job *job)
{
	const struct synod_result failure = {.error = job->error, .message = job->message};

	if (job->error == SYNOD_OK) {
		take_children(walk, job);
	} else if (job->error == SYNOD_CONFLICT && job->limit != 1) {
		job->limit = job->limit == 0 ? LISTED_MAX : job->limit / 2;
		add_job(walk, *job);
	} else if (!walk->listing->on_error(walk->listing->context, job->path, job->depth,
	                                    &failure)) {
		return job->error;
	}
	return SYNOD_OK;
}

int
snapshot_list(struct cli *cli, const struct snapshot_listing *listing, struct snapshot *snapshot)
{
	struct walk walk = {.listing = listing, .snapshot = snapshot};
	int error = SYNOD_OK;

	add_parent(&walk, 0, 0);
	for (size_t next = 0; next < walk.count && error == SYNOD_OK;) {
		size_t end = walk.count - next < BATCH_MAX ? walk.count : next + BATCH_MAX;

		run_batch(cli, &listing->read, walk.jobs + next, end - next);
		for (; next < end; next++) {
			struct job job = walk.jobs[next]; /* the queue may move */

			if (error == SYNOD_OK)
				error = finish_job(&walk, &job);
			snapshot_fini(&job.children);
			free(job.message);
		}
	}
	free(walk.jobs);
	return error;
}
