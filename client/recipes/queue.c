/*
 * Queues: the member takes or claims the first free item, so consumers of a backlog do not compete.
 *
 * The takes of a handle that have found the queue empty share one watch, and ask again only while
 * its events show a free item.  Every idle handle sees that item, so one that has lost the race for
 * it pauses for a random time from then on, until it gets an item.  If the item goes during the
 * pause, the handle sends nothing.  No consumer relies on another, which may die at any time.
 */
#include "client/internal/local.h"
#include "client/internal/recipe_support.h"
#include "client/recipes/queue_arrivals.h"
#include "client/recipes/task.h"
#include "shared/protocol/recipe_nodes.h"

/* An item can wait this long although consumers are idle, so a longer pause would save requests at
 * the cost of latency. */
#define PAUSE_MIN_MS 8
#define PAUSE_MAX_MS 64

/* How long a claim waits for its response at least, so that a short wait can get an item. */
#define CLAIM_PATIENCE_MS 1000

struct queue {
	struct task_group group;
	struct task_list waiting;  /* takes without a request in flight */
	struct task *paused;       /* the one of them whose timer ends the pause, or NULL */
	size_t retries;            /* requests in flight for items that the watch has shown */
	struct synod_watch *watch; /* NULL: no take has had to wait */
	struct arrivals arrivals;
	bool is_serving;
};

struct take {
	struct task task;
	bool claims;
	bool finishes_delete;
	bool is_waiting;
	bool is_retry; /* it has waited */
	uint64_t gaps; /* for arrivals_on_empty() */
};

static void send_request(struct take *take);
static void serve(struct queue *queue);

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
	if (queue->paused == task)
		queue->paused = NULL;
	return take;
}

static void
fail_watch(struct queue *queue, int error)
{
	synod_watch_close(queue->watch);
	queue->watch = NULL;
	queue->arrivals.count = 0;
	while (!TAILQ_EMPTY(&queue->waiting))
		task_finish_with(&end_wait(TAILQ_FIRST(&queue->waiting))->task, error);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct queue *queue = context;

	(void)watch;
	task_group_refer(&queue->group);
	arrivals_on_event(&queue->arrivals, queue->group.path, event);
	if (event->kind == SYNOD_EVENT_END)
		fail_watch(queue, event->error);
	serve(queue);
	task_group_unrefer(&queue->group);
}

static void
watch_after(struct queue *queue, uint64_t revision)
{
	const struct synod_watch_options options = {.scope = SYNOD_WATCH_CHILDREN,
	                                            .from = revision + 1,
	                                            .on_event = on_event,
	                                            .context = queue};
	int error =
		synod_watch_open(queue->group.synod, queue->group.path, &options, &queue->watch);

	if (error != SYNOD_OK)
		fail_watch(queue, error);
}

/* ---- requests ---- */

/* The caller has been told SYNOD_UNKNOWN or SYNOD_TIMEOUT, so nobody has seen this item. */
static void
return_item(void *context, const struct synod_result *result)
{
	const struct synod_write_options options = {.call = {cleanup_done, NULL, RECIPE_FOREVER}};
	const struct synod_node *item = &result->node;

	if (result->token != 0)
		queue_end_claim_start(context, item->path, result->token, false, NULL);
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
	struct task_hints *hints = queue->group.hints;

	if (result->id == QUEUE_RETRY_NOW) {
		retry_unless_interrupted(take);
		return;
	}
	arrivals_on_empty(&queue->arrivals, result->revision, take->gaps,
	                  result->id != QUEUE_RETRY_ON_ITEM);
	hints->was_empty = true;
	hints->has_lost |= take->is_retry;
	if (take->task.call.timeout_ms == 0)
		task_finish_with(&take->task, SYNOD_NOT_FOUND);
	else
		wait_unless_interrupted(take);
	if (queue->watch == NULL && !TAILQ_EMPTY(&queue->waiting))
		watch_after(queue, result->revision);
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
	queue->retries -= take->is_retry;
	if (result->error != SYNOD_OK) {
		on_failed(take, result);
	} else if (!result->node.has_stat) {
		on_empty(take, result);
	} else {
		*queue->group.hints = (struct task_hints){0};
		task_finish(&take->task, result);
	}
	serve(queue);
	task_group_unrefer(&queue->group);
}

/* An item whose deletion is interrupted may be lost, so a take waits as long as any other call. */
static void
send_request(struct take *take)
{
	struct queue *queue = queue_of(take);
	const struct take_options options = {
		.call = task_request(&take->task, on_response, TASK_TIMED | TASK_CANCELLABLE),
		.claims = take->claims,
		.patience_ms = take->claims ? CLAIM_PATIENCE_MS : 0,
		.outlasts_cancel = take->finishes_delete,
		.on_late = return_item,
	};
	struct synod_result *refusal = NULL;
	int error;

	queue->retries += take->is_retry;
	take->gaps = queue->arrivals.gaps;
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

	take->gaps = queue_of(take)->arrivals.gaps;
	error = synod_list(take->task.synod, take->task.path, &options, &refusal);
	task_requested(&options.call, error, refusal);
}

/* ---- serving the waiting takes ---- */

static bool
has_item_to_ask_for(const struct queue *queue)
{
	return !TAILQ_EMPTY(&queue->waiting) &&
	       arrivals_count_free(&queue->arrivals) > queue->retries;
}

static void
ask_for_item(struct task *task)
{
	struct take *take = end_wait(task);

	take->is_retry = true;
	send_request(take);
}

/* Half of the take's time remains for getting an item. */
static void
pause_take(struct queue *queue, struct task *task)
{
	unsigned delay_ms = PAUSE_MIN_MS + (unsigned)(handle_random(task->synod) %
	                                              (PAUSE_MAX_MS - PAUSE_MIN_MS + 1));
	unsigned most_ms = task_remaining_ms(task) / 2;

	queue->paused = task;
	task_wake_after(task, delay_ms < most_ms ? delay_ms : most_ms);
}

/* The caller holds a reference.  A refused request calls this again, from inside the loop. */
static void
serve(struct queue *queue)
{
	if (queue->is_serving)
		return;
	queue->is_serving = true;
	while (!queue->group.hints->has_lost && has_item_to_ask_for(queue))
		ask_for_item(TAILQ_FIRST(&queue->waiting));
	queue->is_serving = false;
	if (!has_item_to_ask_for(queue))
		queue->paused = NULL;
	else if (queue->paused == NULL)
		pause_take(queue, TAILQ_FIRST(&queue->waiting));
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

/* The timer of a pause that has been called off ends here too. */
static void
interrupt_take(struct task *task)
{
	struct take *take = (struct take *)task;
	struct queue *queue = queue_of(take);
	int error = task_interruption(task);

	if (!take->is_waiting)
		return;
	task_group_refer(&queue->group);
	if (error != SYNOD_OK)
		task_finish_with(&end_wait(task)->task, error);
	else if (queue->paused == task)
		ask_for_item(task);
	serve(queue);
	task_group_unrefer(&queue->group);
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
