/*
 * Queues: items are sequential children, and the client that deletes an item has taken it.  A claim
 * is a take that keeps the item until it is acknowledged: see queue_item.h.
 *
 * Each take starts with its own listing, so that it fails as a read would.  It then joins the
 * waiting takes of its handle, which share the listed names and one watch.  No two of them try to
 * delete the same item, and a change makes only the first of them list again.
 *
 * Every idle handle is notified of a new item, and each failed attempt is a proposal.  So a handle
 * that has lost such a race pauses for a random time before it lists again, until it gets an item.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/internal/local.h"
#include "client/internal/recipe_support.h"
#include "client/recipes/children.h"
#include "client/recipes/queue_item.h"
#include "client/recipes/queue_scan.h"
#include "client/recipes/task.h"

/* A claim with more time left gives its requests the handle's timeout, and then tries again. */
#define CLAIM_TIMED_MAX_MS 30000

/* Names to list beyond those that this handle needs, because other clients take items too. */
#define SPARE_NAMES 16

/* A larger item is reserved first, so that only one consumer reads and sends its data. */
#define SMALL_ITEM_MAX_BYTES 4096

/* The longest pause after one lost race, and after several. */
#define BACKOFF_FIRST_MS 32
#define BACKOFF_MAX_MS   256

/* Items that other clients took first, while the queue was never seen empty. */
#define MISSES_MAX (10000 * SPARE_NAMES)

struct queue {
	struct task_group group;
	struct children children;
	struct task_list trying;  /* takes that end when the queue is empty */
	struct task_list waiting; /* takes that wait for an item */
	struct queue_scan *scan;  /* the items to try; may be NULL */
	size_t requests;          /* listings, pauses and attempts in flight */
	size_t attempts;          /* deletions and claims in flight */
	size_t long_listings;     /* in flight for waiting takes, with their timeouts */
	uint64_t empty_listings;  /* so far */
	bool is_empty;            /* in the latest listing */
	bool has_lost;            /* a write for an item since the last empty listing */
	bool is_serving;
};

struct take {
	struct task task;
	bool claims;
	bool finishes_delete;
	bool is_parked;  /* in `trying` or `waiting` */
	bool was_parked; /* it returns to the front */
	bool is_paused;  /* it is about to list, and counts as a listing */
	uint64_t events; /* for children_on_listing() */
	unsigned misses;
	uint64_t empty_listings;   /* when `misses` was last reset */
	struct queue_scan *scan;   /* during a listing */
	uint64_t read_revision;    /* of the read before a claim's first write; 0: none yet */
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

static void
drop_names(struct queue *queue)
{
	queue_scan_free(queue->scan);
	queue->scan = NULL;
}

/* Names from another listing could be the same as those that are in use. */
static bool
has_names_in_use(const struct queue *queue)
{
	return queue->attempts > 0 || queue_scan_has_next(queue->scan);
}

/* ---- deleting or claiming one item ---- */

static void
finish_with_item(struct take *take, const struct synod_result *write)
{
	struct synod_result result = {.revision = write->revision, .failed_index = -1};

	if (take->claims) {
		result.node = take->read->node;
		result.token = write->revision;
		result.deliveries = queue_item_deliveries(take->item);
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
	if (take->task.call.timeout_ms != 0 || task_is_cancelled(&take->task))
		park_unless_interrupted(take);
	else
		task_finish_with(&take->task, error == SYNOD_UNKNOWN ? SYNOD_TIMEOUT : error);
}

/* Remove the nodes that an attempt which has ended with ERROR would leave behind. */
static void
clean_up(const struct take *take, int error)
{
	const struct queue_item *item = take->item;
	bool is_gone = error == SYNOD_NOT_FOUND || (error == SYNOD_OK && !take->claims);

	if (error != SYNOD_OK && take->read_revision != 0 &&
	    (error == SYNOD_UNKNOWN || item->reservation != 0))
		queue_item_cancel_claim(take->task.synod, item, take->read_revision);
	if (is_gone && item->counter == item->count_path)
		queue_item_remove_counter(take->task.synod, item);
}

/* Return whether an attempt that missed its item has cost a proposal. */
static bool
has_written(const struct take *take)
{
	return !take->claims || take->read_revision != 0 ||
	       (take->item != NULL && take->item->counter == take->item->count_path);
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
	if (item != NULL)
		clean_up(take, result->error);
	if (result->error == SYNOD_OK) {
		queue->has_lost = false;
		*queue->group.backoff_ms = 0;
		finish_with_item(take, result);
	} else if (result->error == SYNOD_NOT_FOUND || result->error == SYNOD_CONFLICT) {
		queue->has_lost |= has_written(take);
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
	if (take->read_revision == 0)
		take->read_revision = result->revision;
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
on_reserved(void *context, const struct synod_result *result)
{
	struct take *take = context;

	if (result->error != SYNOD_OK) {
		on_attempted(take, result);
		return;
	}
	take->item->reservation = result->revision;
	read_item(take);
}

static void
on_stat_read(void *context, const struct synod_result *result)
{
	struct synod_result *refusal = NULL;
	struct take *take = context;
	struct synod_call call;
	int error;

	if (result->error != SYNOD_OK) {
		on_attempted(take, result);
		return;
	}
	take->read_revision = result->revision;
	call = claim_request(take, on_reserved);
	error = queue_item_reserve(take->task.synod, take->item, &result->node, &call, &refusal);
	task_requested(&call, error, refusal);
}

/* The listing's revision cannot serve as read_revision, because it may precede an earlier claim. */
static void
reserve_item(struct take *take)
{
	const struct synod_read_options options = {.call = claim_request(take, on_stat_read),
	                                           .consistency = SYNOD_AT_LEAST};
	struct synod_result *refusal = NULL;
	int error = synod_stat(take->task.synod, take->item->source, &options, &refusal);

	task_requested(&options.call, error, refusal);
}

static void
attempt_item(struct take *take, const struct queue_candidate *candidate)
{
	struct queue *queue = queue_of(take);

	queue->requests++;
	queue->attempts++;
	take->item = queue_item_new(take->task.path, candidate);
	take->read = NULL;
	take->read_revision = 0;
	if (take->item == NULL)
		on_attempted(take,
		             &(struct synod_result){.error = SYNOD_NO_MEMORY, .failed_index = -1});
	else if (take->claims && candidate->stat.data_size > SMALL_ITEM_MAX_BYTES)
		reserve_item(take);
	else if (take->claims)
		read_item(take);
	else
		delete_item(take);
}

/* ---- listing ---- */

static void list_items(struct take *take, size_t limit);
static void list_page(struct take *take);

static void
count_listing(const struct take *take, int change)
{
	struct queue *queue = queue_of(take);

	queue->requests += (size_t)change;
	if (list_of(take) == &queue->waiting)
		queue->long_listings += (size_t)change;
}

static void
on_empty(struct take *take, const struct synod_result *listing)
{
	struct queue *queue = queue_of(take);
	struct synod_result result = *listing;
	unsigned *backoff_ms = queue->group.backoff_ms;

	queue->is_empty = true;
	queue->empty_listings++;
	if (queue->has_lost)
		*backoff_ms = *backoff_ms == 0 ? BACKOFF_FIRST_MS : BACKOFF_MAX_MS;
	queue->has_lost = false;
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

/* LISTING is the last page of SCAN, which this function takes over. */
static void
on_scanned(struct take *take, struct queue_scan *scan, const struct synod_result *listing)
{
	struct queue *queue = queue_of(take);
	/* A scan of several pages can end after one that began later. */
	bool is_outdated = queue_scan_revision(scan) < queue->children.listed;

	children_on_listing(&queue->children, queue_scan_revision(scan), take->events);
	if (queue_scan_is_done(scan) && !queue_scan_has_next(scan) && !is_outdated) {
		queue_scan_free(scan);
		on_empty(take, listing);
		return;
	}
	queue->is_empty = false;
	if (has_names_in_use(queue)) {
		queue_scan_free(scan);
	} else {
		drop_names(queue);
		queue->scan = scan;
	}
	park_unless_interrupted(take);
}

static void
on_listed(void *context, const struct synod_result *result)
{
	static const struct synod_result no_memory = {.error = SYNOD_NO_MEMORY, .failed_index = -1};
	struct take *take = context;
	struct queue *queue = queue_of(take);
	struct queue_scan *scan = take->scan;
	bool is_listed = result->error == SYNOD_OK || result->error == SYNOD_NOT_FOUND;
	bool is_added = is_listed && queue_scan_add(scan, result);

	if (is_added && !queue_scan_is_done(scan) && !has_names_in_use(queue)) {
		list_page(take);
		return;
	}
	task_group_refer(&queue->group);
	count_listing(take, -1);
	if (is_added) {
		on_scanned(take, scan, result);
	} else {
		queue_scan_free(scan);
		on_listing_failed(take, is_listed ? &no_memory : result);
	}
	serve(queue);
	task_group_unrefer(&queue->group);
}

static void
list_page(struct take *take)
{
	struct synod_read_options options = {0};
	struct synod_result *refusal = NULL;
	int error = SYNOD_NO_MEMORY;

	if (take->scan != NULL)
		options = queue_scan_request(take->scan);
	options.call = task_request(&take->task, on_listed, TASK_TIMED | TASK_CANCELLABLE);
	if (take->scan != NULL)
		error = synod_list(take->task.synod, take->task.path, &options, &refusal);
	task_requested(&options.call, error, refusal);
}

static void
list_items(struct take *take, size_t limit)
{
	count_listing(take, 1);
	take->events = queue_of(take)->children.events;
	take->scan = queue_scan_new(limit, handle_random(take->task.synod));
	list_page(take);
}

/* ---- backing off ---- */

/* Half of the take's time remains for getting an item. */
static void
pause_take(struct take *take, unsigned backoff_ms)
{
	unsigned least_ms = backoff_ms / 8;
	unsigned delay_ms =
		least_ms + (unsigned)(handle_random(take->task.synod) % (backoff_ms - least_ms));
	unsigned most_ms = task_remaining_ms(&take->task) / 2;

	count_listing(take, 1);
	take->is_paused = true;
	task_wake_after(&take->task, delay_ms < most_ms ? delay_ms : most_ms);
}

static void
end_pause(struct take *take)
{
	struct queue *queue = queue_of(take);

	task_group_refer(&queue->group);
	count_listing(take, -1);
	take->is_paused = false;
	queue->is_empty = false; /* so that it lists without another pause */
	park_unless_interrupted(take);
	serve(queue);
	task_group_unrefer(&queue->group);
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
	bool is_idle = queue->is_empty && TAILQ_EMPTY(&queue->trying);

	if (first == NULL)
		return false;
	if (queue_scan_has_next(queue->scan)) {
		attempt_item(unpark(first), queue_scan_next(queue->scan));
		return true;
	}
	/* A take in `trying` has no deadline, so it must not wait for a request with a long one. */
	if (queue->requests > (TAILQ_EMPTY(&queue->trying) ? 0 : queue->long_listings))
		return false;
	if (is_idle && !children_have_changed(&queue->children)) {
		watch_queue(queue);
		return false;
	}
	if (is_idle && *queue->group.backoff_ms > 0)
		pause_take(unpark(first), *queue->group.backoff_ms);
	else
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
	if (((struct take *)task)->is_paused)
		end_pause((struct take *)task);
	else if (((struct take *)task)->is_parked)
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
