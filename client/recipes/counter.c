/*
 * Counters: a number in a node, changed by comparing and setting.
 *
 * Each addition starts with its own read, so that it fails as a read would.  It then joins the
 * waiting additions of its handle.  These would only make each other's writes fail, so one write
 * at a time adds a batch of them, and each gets the sum up to its place in the batch.
 */
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "client/recipes/task.h"

/* Each try that fails means that somebody else's succeeded; so many in a row are no accident. */
#define TRIES     10000

#define BATCH_MAX 1024

/* How long a cancelled addition waits for a write that it shares, as any cancelled write does. */
#define CANCEL_GRACE_MS 1000

#define NUMBER_SIZE     24

struct counter {
	struct task_group group;
	struct task_list waiting;
	struct task_list batch; /* of the write in flight */
	size_t reads;           /* in flight */
	bool is_writing;
	bool is_shared; /* the write has several additions, and the token of none */
	bool is_serving;
	bool is_known; /* the next two fields are from the latest result */
	int64_t value;
	uint64_t modified; /* 0: the node does not exist */
};

struct addition {
	struct task task;
	struct task_list *list; /* `waiting` or `batch`; NULL while it reads */
	int64_t delta;
	int64_t sum;
	unsigned tries;
};

static void serve(struct counter *counter);

/* Decimal digits, with a '-' perhaps, and nothing else. */
static bool
parse(const char *text, size_t size, int64_t *value)
{
	bool is_negative = size > 0 && text[0] == '-';
	size_t i = is_negative ? 1 : 0;

	*value = 0;
	if (i == size)
		return false;
	for (; i < size; i++) {
		int digit = text[i] - '0';

		if (digit < 0 || digit > 9 || __builtin_mul_overflow(*value, 10, value) ||
		    __builtin_add_overflow(*value, is_negative ? -digit : digit, value))
			return false;
	}
	return true;
}

static size_t
format_number(int64_t value, char text[NUMBER_SIZE])
{
	return (size_t)snprintf(text, NUMBER_SIZE, "%lld", (long long)value);
}

static struct counter *
counter_of(const struct addition *addition)
{
	return (struct counter *)addition->task.group;
}

static struct addition *
unlink_addition(struct task *task)
{
	struct addition *addition = (struct addition *)task;

	TAILQ_REMOVE(addition->list, task, link);
	addition->list = NULL;
	return addition;
}

static void
finish_with_sum(struct addition *addition, int64_t sum, uint64_t revision)
{
	char text[NUMBER_SIZE];
	struct synod_result result = {.revision = revision, .failed_index = -1};

	result.node = (struct synod_node){
		.path = addition->task.path, .data = text, .size = format_number(sum, text)};
	task_finish(&addition->task, &result);
}

static void
refuse(struct addition *addition, const char *message)
{
	const struct synod_result result = {
		.error = SYNOD_BAD_ARGUMENT, .message = message, .failed_index = -1};

	task_finish(&addition->task, &result);
}

/* An addition that has been tried returns to the front. */
static void
wait_unless_interrupted(struct addition *addition)
{
	int error = task_interruption(&addition->task);

	if (error != SYNOD_OK) {
		task_finish_with(&addition->task, error);
		return;
	}
	addition->list = &counter_of(addition)->waiting;
	if (addition->tries > 0)
		TAILQ_INSERT_HEAD(addition->list, &addition->task, link);
	else
		TAILQ_INSERT_TAIL(addition->list, &addition->task, link);
}

/* ---- reading ---- */

static void read_counter(struct task *task);

static void
on_value(struct addition *addition, const struct synod_result *result)
{
	struct counter *counter = counter_of(addition);
	const struct synod_node *node = result->error == SYNOD_OK ? &result->node : NULL;
	int64_t value = 0;

	if (node != NULL && node->data != NULL && !parse(node->data, node->size, &value)) {
		refuse(addition, "the node's data is not a 64-bit decimal number");
		return;
	}
	if (!counter->is_writing) {
		counter->is_known = true;
		counter->value = value;
		counter->modified = node != NULL ? node->stat.modified : 0;
	}
	if (addition->delta == 0)
		finish_with_sum(addition, value, result->revision);
	else
		wait_unless_interrupted(addition);
}

/* The waiting additions read together, so that they do not wait for one timeout after another. */
static void
on_read_failed(struct addition *addition, const struct synod_result *result)
{
	struct counter *counter = counter_of(addition);

	task_finish(&addition->task, result);
	if (counter->is_serving || counter->is_writing || result->error == SYNOD_CANCELLED)
		return;
	counter->is_serving = true;
	while (!TAILQ_EMPTY(&counter->waiting))
		read_counter(&unlink_addition(TAILQ_FIRST(&counter->waiting))->task);
	counter->is_serving = false;
}

static void
on_read(void *context, const struct synod_result *result)
{
	struct counter *counter = counter_of(context);

	task_group_refer(&counter->group);
	counter->reads--;
	if (result->error == SYNOD_OK || result->error == SYNOD_NOT_FOUND)
		on_value(context, result);
	else
		on_read_failed(context, result);
	serve(counter);
	task_group_unrefer(&counter->group);
}

static void
read_counter(struct task *task)
{
	const struct synod_read_options options = {
		.call = task_request(task, on_read, TASK_TIMED | TASK_CANCELLABLE)};
	struct synod_result *refusal = NULL;
	int error;

	((struct counter *)task->group)->reads++;
	error = synod_get(task->synod, task->path, &options, &refusal);
	task_requested(&options.call, error, refusal);
}

/* ---- writing ---- */

static void
retry_batch(struct counter *counter, const struct synod_result *result)
{
	while (!TAILQ_EMPTY(&counter->batch)) {
		struct addition *addition = unlink_addition(TAILQ_LAST(&counter->batch, task_list));

		if (++addition->tries == TRIES)
			task_finish(&addition->task, result);
		else
			wait_unless_interrupted(addition);
	}
}

static void
on_written(void *context, const struct synod_result *result)
{
	struct counter *counter = context;
	int error = result->error;

	counter->is_writing = false;
	counter->is_known = error == SYNOD_OK;
	counter->modified = result->revision;
	if (error == SYNOD_CONFLICT || error == SYNOD_EXISTS || error == SYNOD_NOT_FOUND)
		retry_batch(counter, result);
	while (!TAILQ_EMPTY(&counter->batch)) {
		struct addition *addition = unlink_addition(TAILQ_FIRST(&counter->batch));

		if (error == SYNOD_OK)
			finish_with_sum(addition, addition->sum, result->revision);
		else
			task_finish(&addition->task, result);
	}
	serve(counter);
	task_group_unrefer(&counter->group);
}

/* A write has one traceparent. */
static bool
can_share_write(const struct task *first, const struct task *task)
{
	return strcmp(first->trace.text, task->trace.text) == 0 && !task_is_cancelled(task);
}

/* Move additions into the batch and add them to the value.  Returns the longest of their
 * timeouts.  The batch stays empty if the first addition overflows. */
static unsigned
fill_batch(struct counter *counter)
{
	const struct task *first = TAILQ_FIRST(&counter->waiting);
	unsigned timeout_ms = 0;

	for (unsigned i = 0; i < BATCH_MAX && !TAILQ_EMPTY(&counter->waiting); i++) {
		struct task *task = TAILQ_FIRST(&counter->waiting);
		struct addition *addition = (struct addition *)task;
		unsigned remaining_ms = task_remaining_ms(task);

		if ((i > 0 && !can_share_write(first, task)) ||
		    __builtin_add_overflow(counter->value, addition->delta, &addition->sum))
			break;
		counter->value = addition->sum;
		counter->is_shared = i > 0;
		unlink_addition(task)->list = &counter->batch;
		TAILQ_INSERT_TAIL(&counter->batch, task, link);
		timeout_ms = remaining_ms > timeout_ms ? remaining_ms : timeout_ms;
	}
	return timeout_ms;
}

/* Write the value if the node is as it was read, or still does not exist. */
static void
write_batch(struct counter *counter, unsigned timeout_ms)
{
	const struct synod_condition unchanged = {.kind = SYNOD_IF_MODIFIED,
	                                          .number = counter->modified};
	struct task *first = TAILQ_FIRST(&counter->batch);
	struct synod_write_options options = {.make_parents = counter->modified == 0};
	struct synod_result *refusal = NULL;
	char text[NUMBER_SIZE];
	size_t size = format_number(counter->value, text);
	int error;

	counter->is_writing = true;
	task_group_refer(&counter->group); /* the write may outlast its additions */
	options.call = task_request(first, on_written, counter->is_shared ? 0 : TASK_CANCELLABLE);
	options.call.context = counter;
	options.call.timeout_ms = timeout_ms;
	if (counter->modified == 0) {
		error = synod_create(first->synod, first->path, text, size, &options, &refusal);
	} else {
		options.conditions = &unchanged;
		options.condition_count = 1;
		error = synod_set(first->synod, first->path, text, size, &options, &refusal);
	}
	task_requested(&options.call, error, refusal);
}

/* Make one request for the waiting additions.  Returns false if there is nothing more to do. */
static bool
serve_first(struct counter *counter)
{
	struct task *first = TAILQ_FIRST(&counter->waiting);
	unsigned timeout_ms;

	if (first == NULL || counter->is_writing || (!counter->is_known && counter->reads > 0))
		return false;
	if (task_is_cancelled(first)) {
		task_finish_with(&unlink_addition(first)->task, SYNOD_CANCELLED);
		return true;
	}
	if (!counter->is_known) {
		read_counter(&unlink_addition(first)->task);
		return true;
	}
	timeout_ms = fill_batch(counter);
	if (TAILQ_EMPTY(&counter->batch))
		refuse(unlink_addition(first), "the sum does not fit in 64 bits");
	else
		write_batch(counter, timeout_ms);
	return true;
}

/* The caller holds a reference.  A refused request calls this again, from inside the loop. */
static void
serve(struct counter *counter)
{
	if (counter->is_serving)
		return;
	counter->is_serving = true;
	while (serve_first(counter))
		continue;
	counter->is_serving = false;
}

/* ---- the task ---- */

static void
counter_init(struct task_group *group)
{
	struct counter *counter = (struct counter *)group;

	TAILQ_INIT(&counter->waiting);
	TAILQ_INIT(&counter->batch);
}

static void
interrupt_addition(struct task *task)
{
	const struct addition *addition = (struct addition *)task;
	const struct counter *counter = counter_of(addition);

	if (addition->list == &counter->waiting)
		task_finish_with(&unlink_addition(task)->task, task_interruption(task));
	else if (addition->list == NULL || !counter->is_shared)
		return;
	else if (task->is_expired)
		task_finish_with(&unlink_addition(task)->task, SYNOD_UNKNOWN);
	else
		task_expire_within(task, CANCEL_GRACE_MS);
}

#define ADDITION_TYPE                                                                              \
	{                                                                                          \
		.size = sizeof(struct addition), .start = read_counter,                            \
		.interrupt = interrupt_addition, .group_size = sizeof(struct counter),             \
		.group_init = counter_init                                                         \
	}

/* Additions with the handle's timeout have no deadline, so they must not wait for a request with a
 * longer one.  A type of their own puts them in a separate group. */
int
counter_add_start(struct synod *synod, const char *path, int64_t delta,
                  const struct synod_call *call)
{
	static const struct task_type types[] = {ADDITION_TYPE, ADDITION_TYPE};
	struct task *task;
	int error =
		task_new(&types[call != NULL && call->timeout_ms != 0], synod, path, call, &task);

	if (error != SYNOD_OK)
		return error;
	((struct addition *)task)->delta = delta;
	return task_submit(task);
}
