/*
 * Queues: items are sequential children, and the client that deletes an item has taken it.  A claim
 * is a take that keeps the item until it is acknowledged: see queue_item.h.
 *
 * Each take starts with its own listing, so that it fails as a read would.  It then joins the
 * waiting takes of its handle, which share the listed names and one watch.  No two of them try to
 * delete the same item, and a change makes only the first of them list again.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/recipe_support.h"
#include "client/recipes/children.h"
#include "client/recipes/queue_item.h"
#include "client/recipes/task.h"

/* A claim with more time left gives its requests the handle's timeout, and then tries again. */
#define CLAIM_TIMED_MAX_MS 30000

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
	size_t requests;         /* listings and attempts in flight */
	size_t attempts;         /* deletions and claims in flight */
	size_t claim_names;      /* to list in addition, because they precede the items */
	size_t long_listings;    /* in flight for waiting takes, with their timeouts */
	uint64_t empty_listings; /* so far */
	bool is_empty;           /* in the latest listing */
	bool is_serving;
};

struct take {
	struct task task;
	bool claims;
	bool finishes_delete;
	bool is_parked;  /* in `trying` or `waiting` */
	bool was_parked; /* it returns to the front */
	uint64_t events; /* for children_on_listing() */
	unsigned misses;
	uint64_t empty_listings;   /* when `misses` was last reset */
	struct queue_item *item;   /* during an attempt */
	struct synod_result *read; /* during a claim's write: the item */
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

/* Return the index of the first available item, or the number of children. */
static size_t
first_available(const struct synod_result *listing)
{
	size_t index = 0;

	while (index < listing->child_count && !queue_item_is_available(listing, index))
		index++;
	return index;
}

static bool
may_have_more_items(const struct synod_result *listing)
{
	return listing->more && listing->child_count > 0 &&
	       strncmp(listing->children[listing->child_count - 1].path, ITEM, strlen(ITEM)) <= 0;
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
	if (queue->attempts > 0 || queue->next_name < queue->name_count)
		return true;
	drop_names(queue);
	for (size_t i = 0; i < listing->child_count && queue->name_count < NAMES_MAX; i++) {
		if (!queue_item_is_available(listing, i))
			continue;
		queue->names[queue->name_count] = strdup(listing->children[i].path);
		if (queue->names[queue->name_count] == NULL)
			return false;
		queue->name_count++;
	}
	return true;
}

/* ---- deleting or claiming one item ---- */

static void
finish_with_item(struct take *take, const struct synod_result *write)
{
	struct synod_result result = {.revision = write->revision, .failed_index = -1};

	if (take->claims) {
		result.node = take->read->node;
		result.token = write->revision;
	} else {
		result = *write;
		result.node = write->previous;
	}
	result.node.path = take->item->path;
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

/* A claim loses nothing in an outage, so it goes on waiting. */
static void
on_attempt_failed(struct take *take, const struct synod_result *result)
{
	int error = result->error;

	if (!take->claims ||
	    (error != SYNOD_UNKNOWN && error != SYNOD_TIMEOUT && error != SYNOD_NO_QUORUM)) {
		task_finish(&take->task, result);
		return;
	}
	if (error == SYNOD_UNKNOWN && take->read != NULL)
		queue_item_cancel_claim(take->task.synod, take->item, take->read->revision);
	if (take->task.call.timeout_ms != 0 || task_is_cancelled(&take->task))
		park_unless_interrupted(take);
	else
		task_finish_with(&take->task, error == SYNOD_UNKNOWN ? SYNOD_TIMEOUT : error);
}

static void
on_attempted(void *context, const struct synod_result *result)
{
	struct take *take = context;
	struct queue *queue = queue_of(take);
	struct queue_item *item = take->item;
	struct synod_result *read = take->read;

	task_group_refer(&queue->group);
	queue->requests--;
	queue->attempts--;
	if (result->error == SYNOD_OK) {
		finish_with_item(take, result);
	} else if (result->error == SYNOD_NOT_FOUND || result->error == SYNOD_CONFLICT) {
		on_missed(take);
	} else {
		drop_names(queue); /* this item may still be the first */
		on_attempt_failed(take, result);
	}
	free(item);
	synod_result_free(read);
	serve(queue);
	task_group_unrefer(&queue->group);
}

/* The deletion has the handle's timeout instead of the remaining time, because an item whose
 * deletion is interrupted may be lost. */
static void
delete_item(struct take *take)
{
	const struct synod_call call = task_request(&take->task, on_attempted,
	                                            take->finishes_delete ? 0 : TASK_CANCELLABLE);
	struct synod_result *refusal = NULL;
	int error = SYNOD_CANCELLED;

	if (!task_is_cancelled(&take->task))
		error = queue_item_take(take->task.synod, take->item, &call, &refusal);
	task_requested(&call, error, refusal);
}

static struct synod_call
claim_request(struct take *take, synod_done *done)
{
	bool is_timed = task_remaining_ms(&take->task) <= CLAIM_TIMED_MAX_MS;

	return task_request(&take->task, done, TASK_CANCELLABLE | (is_timed ? TASK_TIMED : 0));
}

static void
on_item_read(void *context, const struct synod_result *result)
{
	struct synod_result *refusal = NULL;
	struct take *take = context;
	struct synod_call call;
	int error = SYNOD_NO_MEMORY;

	if (result->error != SYNOD_OK) {
		on_attempted(take, result);
		return;
	}
	take->read = result_duplicate(result);
	call = claim_request(take, on_attempted);
	if (take->read != NULL)
		error = queue_item_claim(take->task.synod, take->item, &result->node, &call,
		                         &refusal);
	task_requested(&call, error, refusal);
}

/* The read needs no quorum, because the claim fails if the item has changed. */
static void
read_item(struct take *take)
{
	const struct synod_read_options options = {.call = claim_request(take, on_item_read),
	                                           .consistency = SYNOD_AT_LEAST};
	struct synod_result *refusal = NULL;
	int error = synod_get(take->task.synod, take->item->source, &options, &refusal);

	task_requested(&options.call, error, refusal);
}

static void
attempt_item(struct take *take, const char *name)
{
	struct queue *queue = queue_of(take);

	queue->requests++;
	queue->attempts++;
	take->item = queue_item_new(take->task.path, name);
	take->read = NULL;
	if (take->item == NULL)
		on_attempted(take,
		             &(struct synod_result){.error = SYNOD_NO_MEMORY, .failed_index = -1});
	else if (take->claims)
		read_item(take);
	else
		delete_item(take);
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
		size_t first = first_available(result);

		children_on_listing(&queue->children, result->revision, take->events);
		if (may_have_more_items(result) && first == result->child_count)
			queue->claim_names = 8 * first;
		if (may_have_more_items(result) || first < result->child_count)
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
	struct synod_read_options options = {.after = ITEM_CLAIM,
	                                     .limit = queue->claim_names +
	                                              (limit < NAMES_MAX ? limit : NAMES_MAX)};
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
		attempt_item(unpark(first), queue->names[queue->next_name++]);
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
	if (queue->attempts == 0)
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
