/* The blocking queue, barrier and counter of synod.h: each starts a task and waits for it. */
#include <stdlib.h>

#include "client/internal/recipe_support.h"
#include "client/recipes/monitor.h"
#include "client/recipes/recipes.h"

struct blocked {
	struct monitor monitor;
	struct synod_call call;
	struct synod_result **result; /* NULL: not wanted */
	int64_t *sum;                 /* NULL: not wanted */
	int error;
	bool is_done;
};

static void
keep_result(struct blocked *blocked, const struct synod_result *result)
{
	blocked->error = result->error;
	if (blocked->sum != NULL && result->error == SYNOD_OK)
		*blocked->sum = strtoll(result->node.data, NULL, 10);
	if (blocked->result == NULL)
		return;
	*blocked->result = result_duplicate(result);
	if (*blocked->result == NULL && result->error == SYNOD_OK)
		blocked->error = SYNOD_NO_MEMORY;
	if (*blocked->result == NULL && result->token != 0)
		queue_end_claim_start(blocked->monitor.synod, result->node.path, result->token,
		                      CLAIM_UNSEEN, NULL);
}

static void
on_done(void *context, const struct synod_result *result)
{
	struct blocked *blocked = context;

	monitor_lock(&blocked->monitor);
	keep_result(blocked, result);
	blocked->is_done = true;
	monitor_signal(&blocked->monitor);
	monitor_unlock(&blocked->monitor);
}

static int
begin(struct blocked *blocked, struct synod *synod, const char *path, unsigned timeout_ms)
{
	int error = path != NULL ? synod_enter(synod) : SYNOD_BAD_ARGUMENT;

	if (error != SYNOD_OK)
		return error;
	blocked->call = (struct synod_call){on_done, blocked, timeout_ms};
	error = monitor_init(&blocked->monitor, synod);
	if (error != SYNOD_OK)
		synod_leave(synod);
	return error;
}

/* Wait for the task, unless starting it has failed with ERROR.  The task handles cancellation. */
static int
await_task(struct blocked *blocked, int error)
{
	struct synod *synod = blocked->monitor.synod;

	if (error != SYNOD_OK)
		on_done(blocked, &(struct synod_result){.error = error});
	monitor_lock(&blocked->monitor);
	while (!blocked->is_done)
		monitor_wait(&blocked->monitor);
	monitor_unlock(&blocked->monitor);
	monitor_fini(&blocked->monitor);
	synod_leave(synod);
	return blocked->error;
}

int
synod_queue_put(struct synod *synod, const char *path, const void *data, size_t size)
{
	return queue_put_start(synod, path, data, size, &(struct synod_call){0});
}

int
synod_queue_take(struct synod *synod, const char *path, unsigned timeout_ms,
                 struct synod_result **result)
{
	struct blocked blocked = {.result = result};
	int error = begin(&blocked, synod, path, timeout_ms);

	if (result != NULL)
		*result = NULL;
	if (error != SYNOD_OK)
		return error;
	return await_task(&blocked, queue_take_start(synod, path, false, &blocked.call));
}

int
synod_queue_claim(struct synod *synod, const char *path, unsigned timeout_ms,
                  struct synod_result **result)
{
	struct blocked blocked = {.result = result};
	int error;

	if (result == NULL)
		return SYNOD_BAD_ARGUMENT;
	*result = NULL;
	error = begin(&blocked, synod, path, timeout_ms);
	if (error != SYNOD_OK)
		return error;
	return await_task(&blocked, queue_claim_start(synod, path, &blocked.call));
}

static int
end_claim(struct synod *synod, const char *item, uint64_t token, enum claim_outcome outcome,
          unsigned timeout_ms)
{
	struct blocked blocked = {0};
	int error = begin(&blocked, synod, item, timeout_ms);

	if (error != SYNOD_OK)
		return error;
	return await_task(&blocked,
	                  queue_end_claim_start(synod, item, token, outcome, &blocked.call));
}

int
synod_queue_ack(struct synod *synod, const char *item, uint64_t token, unsigned timeout_ms)
{
	return end_claim(synod, item, token, CLAIM_ACKED, timeout_ms);
}

int
synod_queue_release(struct synod *synod, const char *item, uint64_t token, unsigned timeout_ms)
{
	return end_claim(synod, item, token, CLAIM_RELEASED, timeout_ms);
}

int
synod_barrier_enter(struct synod *synod, const char *path, unsigned count, unsigned timeout_ms)
{
	struct blocked blocked = {0};
	int error = begin(&blocked, synod, path, timeout_ms);

	if (error != SYNOD_OK)
		return error;
	return await_task(&blocked, barrier_enter_start(synod, path, count, false, &blocked.call));
}

int
synod_barrier_leave(struct synod *synod, const char *path, unsigned timeout_ms)
{
	struct blocked blocked = {0};
	int error = begin(&blocked, synod, path, timeout_ms);

	if (error != SYNOD_OK)
		return error;
	return await_task(&blocked, barrier_leave_start(synod, path, false, false, &blocked.call));
}

static int
await_addition(struct blocked *blocked, struct synod *synod, const char *path, int64_t delta)
{
	int error = begin(blocked, synod, path, 0);

	if (error != SYNOD_OK)
		return error;
	return await_task(blocked, counter_add_start(synod, path, delta, &blocked->call));
}

int
counter_add(struct synod *synod, const char *path, int64_t delta, struct synod_result **result)
{
	*result = NULL;
	return await_addition(&(struct blocked){.result = result}, synod, path, delta);
}

int
synod_counter_add(struct synod *synod, const char *path, int64_t delta, int64_t *value)
{
	return await_addition(&(struct blocked){.sum = value}, synod, path, delta);
}
