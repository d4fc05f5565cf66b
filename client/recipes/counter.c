/* Counters: a decimal number in a node, to which the member adds. */
#include "client/internal/recipe_support.h"
#include "client/recipes/task.h"
#include "shared/protocol/recipe_nodes.h"

struct addition {
	struct task task;
	int64_t delta;
};

static void
on_added(void *context, const struct synod_result *result)
{
	task_finish(context, result);
}

static void
on_read(void *context, const struct synod_result *read)
{
	struct synod_result result = {.revision = read->revision, .failed_index = -1};
	struct task *task = context;
	char text[COUNTER_TEXT_SIZE];
	int64_t value;

	if (read->error != SYNOD_OK && read->error != SYNOD_NOT_FOUND) {
		result = *read;
	} else if (counter_parse(counter_trim((struct slice){read->node.data, read->node.size}),
	                         &value)) {
		result.node = (struct synod_node){
			.path = task->path, .data = text, .size = counter_format(value, text).size};
	} else {
		result.error = SYNOD_BAD_ARGUMENT;
		result.message = COUNTER_NOT_A_NUMBER;
	}
	task_finish(task, &result);
}

/* Adding 0 is a read, so that it needs no permission to write and creates no node. */
static void
start_addition(struct task *task)
{
	int64_t delta = ((struct addition *)task)->delta;
	const struct synod_read_options options = {
		.call = task_request(task, delta != 0 ? on_added : on_read,
	                             TASK_TIMED | TASK_CANCELLABLE)};
	struct synod_result *refusal = NULL;
	int error = delta != 0 ? handle_add(task->synod, task->path, delta, &options.call, &refusal)
	                       : synod_get(task->synod, task->path, &options, &refusal);

	task_requested(&options.call, error, refusal);
}

/* Its one request has the task's token and deadline. */
static void
interrupt_addition(struct task *task)
{
	(void)task;
}

int
counter_add_start(struct synod *synod, const char *path, int64_t delta,
                  const struct synod_call *call)
{
	static const struct task_type type = {.size = sizeof(struct addition),
	                                      .start = start_addition,
	                                      .interrupt = interrupt_addition};
	struct task *task;
	int error = task_new(&type, synod, path, call, &task);

	if (error != SYNOD_OK)
		return error;
	((struct addition *)task)->delta = delta;
	return task_submit(task);
}
