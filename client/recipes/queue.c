/*
 * Queues: the member takes or claims the first free item, so consumers of a backlog do not compete.
 *
 * The takes of a handle that have found the queue empty share one QUEUE watch.  For each turn that
 * it gets, the first of them asks again.
 */
#include "client/internal/recipe_support.h"
#include "client/recipes/task.h"
#include "shared/protocol/level.h"
#include "shared/protocol/recipe_nodes.h"

/* How long a claim waits for its response at least, so that a short wait can get an item. */
#define CLAIM_PATIENCE_MS 1000

struct queue {
	struct task_group group;
	struct task_list waiting;  /* takes without a request in flight */
	struct synod_watch *watch; /* NULL: no take has had to wait */
	uint64_t empty_revision;   /* of the latest response without an item */
	size_t turns;              /* that no take has used yet */
	bool watches_children;
	bool is_serving;
};

struct take {
	struct task task;
	bool claims;
	bool finishes_delete;
	bool is_waiting;
	bool is_retry; /* it has waited */
};

static void send_request(struct take *take);
static void serve(struct queue *queue);
static void open_watch(struct queue *queue);

int
queue_put_start(struct synod *synod, const char *path, const void *data, size_t size,
                const struct synod_call *call)
{
	const struct synod_write_options options = {
		.call = *call, .sequential = true, .make_parents = true};
	struct buffer prefix = BUFFER_EMPTY;
	int error = SYNOD_NO_MEMORY;

	if (synod == NULL || path == NULL)
		return SYNOD_BAD_ARGUMENT;
	item_path(&prefix, slice_of(path), ITEM_NEW, slice_of(""));
	if (!prefix.failed)
		error = synod_create(synod, (const char *)prefix.bytes, data, size, &options, NULL);
	buffer_fini(&prefix);
	return error;
}

/* ---- waiting ---- */

static struct queue *
queue_of(const struct take *take)
{
	return (struct queue *)take->task.group;
}

/* A take that has waited before returns to the front. */
static void
wait_unless_interrupted(struct take *take)
{
	struct queue *queue = queue_of(take);
	int error = task_interruption(&take->task);

	if (error != SYNOD_OK) {
		task_finish_with(&take->task, error);
		return;
	}
	take->is_waiting = true;
	if (take->is_retry)
		TAILQ_INSERT_HEAD(&queue->waiting, &take->task, link);
	else
		TAILQ_INSERT_TAIL(&queue->waiting, &take->task, link);
}

static struct take *
end_wait(struct task *task)
{
	struct take *take = (struct take *)task;
	struct queue *queue = queue_of(take);

	TAILQ_REMOVE(&queue->waiting, task, link);
	take->is_waiting = false;
	return take;
}

static void
fail_watch(struct queue *queue, int error, const char *message)
{
	const struct synod_result result = {.error = error, .message = message, .failed_index = -1};

	synod_watch_close(queue->watch);
	queue->watch = NULL;
	while (!TAILQ_EMPTY(&queue->waiting))
		task_finish(&end_wait(TAILQ_FIRST(&queue->waiting))->task, &result);
}

/* Members of 0.10.0 lack the scope.  Each event of a CHILDREN watch then counts as a turn. */
static void
watch_children(struct queue *queue)
{
	static_assert(LEVEL_FLOOR < 9, "remove watch_children()");
	synod_watch_close(queue->watch);
	queue->watch = NULL;
	queue->watches_children = true;
	open_watch(queue);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct queue *queue = context;

	(void)watch;
	task_group_refer(&queue->group);
	if (event->kind != SYNOD_EVENT_END)
		queue->turns++;
	else if (event->error == SYNOD_UNSUPPORTED && !queue->watches_children)
		watch_children(queue);
	else
		fail_watch(queue, event->error, event->message);
	serve(queue);
	task_group_unrefer(&queue->group);
}

static void
open_watch(struct queue *queue)
{
	const struct synod_watch_options options = {.scope = SYNOD_WATCH_CHILDREN,
	                                            .from = queue->empty_revision + 1,
	                                            .on_event = on_event,
	                                            .context = queue};
	int error = (queue->watches_children ? synod_watch_open : watch_open_queue)(
		queue->group.synod, queue->group.path, &options, &queue->watch);

	if (error != SYNOD_OK)
		fail_watch(queue, error, NULL);
}

/* ---- requests ---- */

/* The caller has been told SYNOD_UNKNOWN or SYNOD_TIMEOUT, so nobody has seen this item. */
static void
return_item(void *context, const struct synod_result *result)
{
	const struct synod_write_options options = {.call = {cleanup_done, NULL, RECIPE_FOREVER}};
	const struct synod_node *item = &result->node;

	if (result->token != 0)
		queue_end_claim_start(context, item->path, result->token, CLAIM_UNSEEN, NULL);
	else if (item->has_stat && item->stat.acl_summary == 0 &&
	         item->stat.kind == SYNOD_PERSISTENT) /* a copy would lose an ACL or a lifetime */
		synod_create(context, item->path, item->data, item->size, &options, NULL);
}

static void
retry_unless_interrupted(struct take *take)
{
	int error = task_interruption(&take->task);

	if (error != SYNOD_OK)
		task_finish_with(&take->task, error);
	else
		send_request(take);
}

static void
on_empty(struct take *take, const struct synod_result *result)
{
	struct queue *queue = queue_of(take);

	if (result->id == QUEUE_RETRY_NOW) {
		retry_unless_interrupted(take);
		return;
	}
	queue->empty_revision = result->revision;
	queue->group.hints->was_empty = true;
	if (take->task.call.timeout_ms == 0)
		task_finish_with(&take->task, SYNOD_NOT_FOUND);
	else
		wait_unless_interrupted(take);
	if (queue->watch == NULL && !TAILQ_EMPTY(&queue->waiting))
		open_watch(queue);
}

/* A claim with an unknown outcome is released or ends with its session, so it can be repeated. */
static void
on_failed(struct take *take, const struct synod_result *result)
{
	if (!take->claims || result->error != SYNOD_UNKNOWN)
		task_finish(&take->task, result);
	else if (task_remaining_ms(&take->task) > 1 || task_is_cancelled(&take->task))
		retry_unless_interrupted(take);
	else
		task_finish_with(&take->task, SYNOD_TIMEOUT);
}

static void
on_response(void *context, const struct synod_result *result)
{
	struct take *take = context;
	struct queue *queue = queue_of(take);

	task_group_refer(&queue->group);
	if (result->error != SYNOD_OK) {
		queue->turns += take->is_retry; /* the next take inherits its turn */
		on_failed(take, result);
	} else if (!result->node.has_stat) {
		on_empty(take, result);
	} else {
		queue->group.hints->was_empty = false;
		task_finish(&take->task, result);
	}
	serve(queue);
	task_group_unrefer(&queue->group);
}

/* An item whose deletion is interrupted may be lost, so a take waits as long as any other call. */
static void
send_request(struct take *take)
{
	const struct take_options options = {
		.call = task_request(&take->task, on_response, TASK_TIMED | TASK_CANCELLABLE),
		.claims = take->claims,
		.patience_ms = take->claims ? CLAIM_PATIENCE_MS : 0,
		.outlasts_cancel = take->finishes_delete,
		.on_late = return_item,
	};
	struct synod_result *refusal = NULL;
	int error;

	error = handle_take(take->task.synod, take->task.path, &options, &refusal);
	task_requested(&options.call, error, refusal);
}

static void
on_listed(void *context, const struct synod_result *result)
{
	const struct synod_result no_item = {.revision = result->revision,
	                                     .id = QUEUE_RETRY_ON_ITEM};

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		on_response(context, result);
	else if (result->child_count == 0)
		on_response(context, &no_item);
	else
		send_request(context);
}

/* A program that polls an empty queue should cause no writes, and fail in an outage like a read. */
static void
look_for_item(struct take *take)
{
	const struct synod_read_options options = {
		.call = task_request(&take->task, on_listed, TASK_TIMED | TASK_CANCELLABLE),
		.after = item_prefix(ITEM_CLAIM),
		.limit = 1};
	struct synod_result *refusal = NULL;
	int error;

	error = synod_list(take->task.synod, take->task.path, &options, &refusal);
	task_requested(&options.call, error, refusal);
}

/* ---- serving the waiting takes ---- */

/* The caller holds a reference.  A refused request calls this again, from inside the loop. */
static void
serve(struct queue *queue)
{
	if (queue->is_serving)
		return;
	queue->is_serving = true;
	while (queue->turns > 0 && !TAILQ_EMPTY(&queue->waiting)) {
		struct take *take = end_wait(TAILQ_FIRST(&queue->waiting));

		queue->turns--;
		take->is_retry = true;
		send_request(take);
	}
	/* A request in flight may miss the item of a turn, but one more request makes up for all.
	 */
	queue->turns = queue->turns > 0;
	queue->is_serving = false;
}

/* ---- the task ---- */

static void
queue_init(struct task_group *group)
{
	TAILQ_INIT(&((struct queue *)group)->waiting);
}

static void
queue_fini(struct task_group *group)
{
	synod_watch_close(((struct queue *)group)->watch);
}

/* Behind waiting takes, the watch already tells whether there is an item. */
static void
start_take(struct task *task)
{
	struct take *take = (struct take *)task;

	if (task->call.timeout_ms != 0 && !TAILQ_EMPTY(&queue_of(take)->waiting))
		wait_unless_interrupted(take);
	else if (task->group->hints->was_empty)
		look_for_item(take);
	else
		send_request(take);
}

static void
interrupt_take(struct task *task)
{
	if (((struct take *)task)->is_waiting)
		task_finish_with(&end_wait(task)->task, task_interruption(task));
}

static int
submit_take(struct synod *synod, const char *path, bool claims, bool finishes_delete,
            const struct synod_call *call)
{
	static const struct task_type type = {
		.size = sizeof(struct take),
		.start = start_take,
		.interrupt = interrupt_take,
		.group_size = sizeof(struct queue),
		.group_init = queue_init,
		.group_fini = queue_fini,
	};
	struct task *task;
	int error = task_new(&type, synod, path, call, &task);

	if (error != SYNOD_OK)
		return error;
	((struct take *)task)->finishes_delete = finishes_delete;
	((struct take *)task)->claims = claims;
	return task_submit(task);
}

int
queue_take_start(struct synod *synod, const char *path, bool finishes_delete,
                 const struct synod_call *call)
{
	return submit_take(synod, path, false, finishes_delete, call);
}

int
queue_claim_start(struct synod *synod, const char *path, const struct synod_call *call)
{
	return submit_take(synod, path, true, false, call);
}
