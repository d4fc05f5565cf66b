/*
 * Queues: items are sequential children, and the client that deletes an item has taken it.
 *
 * Each take starts with its own listing, so that it fails as a read would.  It then joins the
 * waiting takes of its handle, which share the listed names and one watch.  No two of them try to
 * delete the same item, and a change makes only the first of them list again.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/recipes/children.h"
#include "client/recipes/task.h"
#include "shared/protocol/path.h"

#define ITEM "item-"

/* Longer paths are refused by the calls that they are given to. */
#define ITEM_PATH_SIZE (PATH_SIZE_MAX + 64)

/* Names to list beyond those that this handle needs, because other clients take items too. */
#define SPARE_NAMES 16
#define NAMES_MAX   256

/* Items that other clients took first, while the queue was never seen empty. */
#define MISSES_MAX (10000 * SPARE_NAMES)

struct queue {
	struct task_group group;
	struct children children;
	struct task_list trying;  /* takes that end when the queue is empty */
	struct task_list waiting; /* takes that wait for an item */
	char *names[NAMES_MAX];   /* listed items; those before next_name have been tried */
	size_t name_count;
	size_t next_name;
	size_t requests;         /* listings and deletions in flight */
	size_t deletions;        /* in flight */
	size_t long_listings;    /* in flight for waiting takes, with their timeouts */
	uint64_t empty_listings; /* so far */
	bool is_empty;           /* in the latest listing */
	bool is_serving;
};

struct take {
	struct task task;
	bool finishes_delete;
	bool is_parked;  /* in `trying` or `waiting` */
	bool was_parked; /* it returns to the front */
	uint64_t events; /* for children_on_listing() */
	unsigned misses;
	uint64_t empty_listings; /* when `misses` was last reset */
};

static void serve(struct queue *queue);

static bool
path_of(const char *path, const char *name, char *item, size_t size)
{
	int length = snprintf(item, size, "%s/%s", strcmp(path, "/") != 0 ? path : "", name);

	return length >= 0 && (size_t)length < size;
}

int
queue_put_start(struct synod *synod, const char *path, const void *data, size_t size,
                const struct synod_call *call)
{
	const struct synod_write_options options = {
		.call = *call, .sequential = true, .make_parents = true};
	char item[ITEM_PATH_SIZE];

	if (synod == NULL || path == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (!path_of(path, ITEM, item, sizeof item))
		return SYNOD_BAD_PATH;
	return synod_create(synod, item, data, size, &options, NULL);
}

/* ---- takes without a request in flight ---- */

static struct queue *
queue_of(const struct take *take)
{
	return (struct queue *)take->task.group;
}

static struct task_list *
list_of(const struct take *take)
{
	struct queue *queue = queue_of(take);

	return take->task.call.timeout_ms == 0 ? &queue->trying : &queue->waiting;
}

static void
park(struct take *take)
{
	struct task_list *list = list_of(take);

	if (take->was_parked)
		TAILQ_INSERT_HEAD(list, &take->task, link);
	else
		TAILQ_INSERT_TAIL(list, &take->task, link);
	take->is_parked = true;
	take->was_parked = true;
}

static struct take *
unpark(struct task *task)
{
	struct take *take = (struct take *)task;

	TAILQ_REMOVE(list_of(take), task, link);
	take->is_parked = false;
	return take;
}

static void
park_unless_interrupted(struct take *take)
{
	int error = task_interruption(&take->task);

	if (error != SYNOD_OK)
		task_finish_with(&take->task, error);
	else
		park(take);
}

static void
finish_all(struct task_list *list, const struct synod_result *result)
{
	while (!TAILQ_EMPTY(list))
		task_finish(&unpark(TAILQ_FIRST(list))->task, result);
}

/* ---- listed names ---- */

static bool
is_item(const struct synod_result *listing, size_t index)
{
	return index < listing->child_count &&
	       strncmp(listing->children[index].path, ITEM, strlen(ITEM)) == 0;
}

static void
drop_names(struct queue *queue)
{
	while (queue->name_count > 0)
		free(queue->names[--queue->name_count]);
	queue->next_name = 0;
}

/* Keep the listed names, unless some of them may be in use.  Returns false if memory ran out. */
static bool
keep_names(struct queue *queue, const struct synod_result *listing)
{
	if (queue->deletions > 0 || queue->next_name < queue->name_count)
		return true;
	drop_names(queue);
	for (size_t i = 0; i < NAMES_MAX && is_item(listing, i); i++) {
		queue->names[i] = strdup(listing->children[i].path);
		if (queue->names[i] == NULL)
			return false;
		queue->name_count++;
	}
	return true;
}

/* ---- deleting ---- */

static void
finish_with_item(struct take *take, const struct synod_result *deletion)
{
	struct synod_result result = *deletion;

	result.node = deletion->previous;
	result.node.path = deletion->node.path;
	result.node.has_stat = true;
	task_finish(&take->task, &result);
}

static void
on_missed(struct take *take)
{
	const struct queue *queue = queue_of(take);

	if (take->empty_listings != queue->empty_listings)
		take->misses = 0;
	take->empty_listings = queue->empty_listings;
	if (++take->misses == MISSES_MAX)
		task_finish_with(&take->task, SYNOD_CONFLICT);
	else
		park_unless_interrupted(take);
}

static void
on_deleted(void *context, const struct synod_result *result)
{
	struct take *take = context;
	struct queue *queue = queue_of(take);

	task_group_refer(&queue->group);
	queue->requests--;
	queue->deletions--;
	if (result->error == SYNOD_OK) {
		finish_with_item(take, result);
	} else if (result->error == SYNOD_NOT_FOUND) {
		on_missed(take);
	} else {
		drop_names(queue); /* this item may still be the first */
		task_finish(&take->task, result);
	}
	serve(queue);
	task_group_unrefer(&queue->group);
}

/* The deletion has the handle's timeout instead of the remaining time, because an item whose
 * deletion is interrupted may be lost. */
static void
delete_item(struct take *take, const char *name)
{
	struct queue *queue = queue_of(take);
	struct synod_write_options options = {.want_previous = true};
	struct synod_result *refusal = NULL;
	char item[ITEM_PATH_SIZE];
	int error = SYNOD_BAD_PATH;

	queue->requests++;
	queue->deletions++;
	options.call =
		task_request(&take->task, on_deleted, take->finishes_delete ? 0 : TASK_CANCELLABLE);
	if (task_is_cancelled(&take->task))
		error = SYNOD_CANCELLED;
	else if (path_of(take->task.path, name, item, sizeof item))
		error = synod_delete(take->task.synod, item, &options, &refusal);
	task_requested(&options.call, error, refusal);
}

/* ---- listing ---- */

static void list_items(struct take *take, size_t limit);

static void
on_items(struct take *take, const struct synod_result *listing)
{
	struct queue *queue = queue_of(take);

	queue->is_empty = false;
	if (keep_names(queue, listing))
		park_unless_interrupted(take);
	else
		task_finish_with(&take->task, SYNOD_NO_MEMORY);
}

static void
on_empty(struct take *take, const struct synod_result *listing)
{
	struct queue *queue = queue_of(take);
	struct synod_result result = *listing;

	queue->is_empty = true;
	queue->empty_listings++;
	drop_names(queue);
	park_unless_interrupted(take);
	result.error = SYNOD_NOT_FOUND;
	result.child_count = 0;
	finish_all(&queue->trying, &result);
}

/* The takes in `trying` have no deadline.  They list together, so that they do not wait for one
 * timeout after another. */
static void
on_listing_failed(struct take *take, const struct synod_result *result)
{
	struct queue *queue = queue_of(take);
	bool was_serving = queue->is_serving;

	task_finish(&take->task, result);
	if (was_serving || result->error == SYNOD_CANCELLED)
		return;
	queue->is_serving = true;
	while (!TAILQ_EMPTY(&queue->trying))
		list_items(unpark(TAILQ_FIRST(&queue->trying)), SPARE_NAMES);
	queue->is_serving = false;
}

static void
on_listed(void *context, const struct synod_result *result)
{
	struct take *take = context;
	struct queue *queue = queue_of(take);

	task_group_refer(&queue->group);
	queue->requests--;
	queue->long_listings -= list_of(take) == &queue->waiting;
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		on_listing_failed(take, result);
	} else {
		children_on_listing(&queue->children, result->revision, take->events);
		if (is_item(result, 0))
			on_items(take, result);
		else
			on_empty(take, result);
	}
	serve(queue);
	task_group_unrefer(&queue->group);
}

static void
list_items(struct take *take, size_t limit)
{
	struct queue *queue = queue_of(take);
	struct synod_read_options options = {.after = ITEM,
	                                     .limit = limit < NAMES_MAX ? limit : NAMES_MAX};
	struct synod_result *refusal = NULL;
	int error;

	queue->requests++;
	queue->long_listings += list_of(take) == &queue->waiting;
	take->events = queue->children.events;
	options.call = task_request(&take->task, on_listed, TASK_TIMED | TASK_CANCELLABLE);
	error = synod_list(take->task.synod, take->task.path, &options, &refusal);
	task_requested(&options.call, error, refusal);
}

/* ---- serving the parked takes ---- */

static void
watch_queue(struct queue *queue)
{
	const struct synod_result failure = {.error = children_watch(&queue->children),
	                                     .failed_index = -1};

	if (failure.error != SYNOD_OK)
		finish_all(&queue->waiting, &failure);
}

/* Make one request for the first parked take.  Returns false if there is nothing more to do. */
static bool
serve_first(struct queue *queue)
{
	struct task *first = TAILQ_EMPTY(&queue->trying) ? TAILQ_FIRST(&queue->waiting)
	                                                 : TAILQ_FIRST(&queue->trying);

	if (first == NULL)
		return false;
	if (queue->next_name < queue->name_count) {
		delete_item(unpark(first), queue->names[queue->next_name++]);
		return true;
	}
	/* A take in `trying` has no deadline, so it must not wait for a request with a long one. */
	if (queue->requests > (TAILQ_EMPTY(&queue->trying) ? 0 : queue->long_listings))
		return false;
	if (queue->is_empty && TAILQ_EMPTY(&queue->trying) &&
	    !children_have_changed(&queue->children)) {
		watch_queue(queue);
		return false;
	}
	list_items(unpark(first), SPARE_NAMES + queue->group.references);
	return true;
}

/* The caller holds a reference.  A refused request calls this again, from inside the loop. */
static void
serve(struct queue *queue)
{
	if (queue->is_serving)
		return;
	queue->is_serving = true;
	while (serve_first(queue))
		continue;
	queue->is_serving = false;
	if (queue->deletions == 0)
		drop_names(queue); /* a later take has a newer listing */
}

static void
on_change(void *context)
{
	struct queue *queue = context;

	task_group_refer(&queue->group);
	serve(queue);
	task_group_unrefer(&queue->group);
}

/* ---- the task ---- */

static void
queue_init(struct task_group *group)
{
	struct queue *queue = (struct queue *)group;

	queue->children = (struct children){.synod = group->synod,
	                                    .path = group->path,
	                                    .on_change = on_change,
	                                    .context = queue};
	TAILQ_INIT(&queue->trying);
	TAILQ_INIT(&queue->waiting);
}

static void
queue_fini(struct task_group *group)
{
	struct queue *queue = (struct queue *)group;

	children_fini(&queue->children);
	drop_names(queue);
}

static void
start_take(struct task *task)
{
	list_items((struct take *)task, SPARE_NAMES);
}

static void
interrupt_take(struct task *task)
{
	if (((struct take *)task)->is_parked)
		task_finish_with(&unpark(task)->task, task_interruption(task));
}

int
queue_take_start(struct synod *synod, const char *path, bool finishes_delete,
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
	return task_submit(task);
}
