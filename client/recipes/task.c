/* The scheduler that starts, interrupts and ends the tasks of a handle. */
#include "client/recipes/task.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/internal/recipe_support.h"
#include "shared/base/clock.h"
#include "shared/base/descriptor.h"

#define TASKS_MAX 65536

/* Tasks that start or expire before the handle does other work, such as sending keepalives. */
#define TASKS_PER_TURN 1024

#define HINT_SLOTS     64

/* Created with a handle's first task, and freed with the handle. */
struct scheduler {
	struct hash_entry entry;
	struct synod_hook *hook;
	unsigned generation;

	pthread_mutex_t mutex;    /* taken after a token's lock */
	struct task_list pending; /* submitted or cancelled since the last turn */
	struct task_list running;
	size_t count;
	bool is_closed; /* written only in callbacks */

	/* Used only in callbacks. */
	struct deadlines deadlines;
	struct hash_map groups;
	size_t started_count;
	struct task_hints hints[HINT_SLOTS]; /* by the hash of a group's path */
};

static struct {
	pthread_mutex_t mutex; /* held while the process forks */
	pthread_once_t once;
	struct hash_map by_handle;
} schedulers = {.mutex = PTHREAD_MUTEX_INITIALIZER, .once = PTHREAD_ONCE_INIT};

static uint64_t
now_ms(void)
{
	return clock_now_ms(clock_real());
}

static unsigned
ms_until(uint64_t due_ms)
{
	uint64_t now = now_ms();

	return due_ms > now ? (unsigned)(due_ms - now) : 0;
}

/* ---- groups ---- */

static struct task_group *
group_new(const struct task *task, uint64_t hash)
{
	size_t path_size = strlen(task->path) + 1;
	struct task_group *group = calloc(1, task->type->group_size + path_size);

	if (group == NULL)
		return NULL;
	group->type = task->type;
	group->scheduler = task->scheduler;
	group->synod = task->synod;
	group->path = memcpy((char *)group + task->type->group_size, task->path, path_size);
	group->references = 1;
	group->hints = &task->scheduler->hints[hash % HINT_SLOTS];
	hash_map_insert(&task->scheduler->groups, &group->entry, hash);
	group->type->group_init(group);
	return group;
}

static struct task_group *
group_join(const struct task *task)
{
	uint64_t hash = hash_bytes(slice_of(task->path));

	HASH_MAP_EACH_MATCH (entry, &task->scheduler->groups, hash) {
		struct task_group *group = HASH_ITEM(entry, struct task_group, entry);

		if (group->type == task->type && strcmp(group->path, task->path) == 0) {
			task_group_refer(group);
			return group;
		}
	}
	return group_new(task, hash);
}

void
task_group_refer(struct task_group *group)
{
	group->references++;
}

void
task_group_unrefer(struct task_group *group)
{
	if (--group->references > 0)
		return;
	hash_map_remove(&group->scheduler->groups, &group->entry);
	if (group->type->group_fini != NULL)
		group->type->group_fini(group);
	free(group);
}

/* ---- turns ---- */

/* The mutex is held.  LIST may be NULL. */
static void
move_task(struct task *task, struct task_list *list)
{
	if (task->list != NULL)
		TAILQ_REMOVE(task->list, task, scheduler_link);
	task->list = list;
	if (list != NULL)
		TAILQ_INSERT_TAIL(list, task, scheduler_link);
}

static struct task *
move_first(struct scheduler *scheduler, struct task_list *from, struct task_list *to)
{
	struct task *task;

	pthread_mutex_lock(&scheduler->mutex);
	task = TAILQ_FIRST(from);
	if (task != NULL)
		move_task(task, to);
	pthread_mutex_unlock(&scheduler->mutex);
	return task;
}

/* The mutex keeps this from replacing the immediate turn that another thread has asked for. */
static void
schedule_turn(struct scheduler *scheduler)
{
	uint64_t due_ms = deadlines_next(&scheduler->deadlines);

	pthread_mutex_lock(&scheduler->mutex);
	if (!TAILQ_EMPTY(&scheduler->pending))
		synod_hook_after(scheduler->hook, 0);
	else if (due_ms != DEADLINE_NEVER && !scheduler->is_closed)
		synod_hook_after(scheduler->hook, ms_until(due_ms));
	pthread_mutex_unlock(&scheduler->mutex);
}

static void
start_task(struct task *task)
{
	struct scheduler *scheduler = task->scheduler;
	bool has_groups = task->type->group_size != 0;

	task->is_started = true;
	scheduler->started_count++;
	if (has_groups)
		task->group = group_join(task);
	if ((has_groups && task->group == NULL) ||
	    !deadlines_reserve(&scheduler->deadlines, scheduler->started_count)) {
		task_finish_with(task, SYNOD_NO_MEMORY);
		return;
	}
	if (task->end_ms != UINT64_MAX)
		deadlines_set(&scheduler->deadlines, &task->deadline, task->end_ms);
	task->type->start(task);
}

static bool
run_pending(struct scheduler *scheduler)
{
	struct task *task = move_first(scheduler, &scheduler->pending, &scheduler->running);

	if (task == NULL)
		return false;
	if (task->is_started)
		task->type->interrupt(task);
	else
		start_task(task);
	return true;
}

static bool
expire_first(struct scheduler *scheduler)
{
	struct task *task = (struct task *)deadlines_take(&scheduler->deadlines, now_ms());

	if (task == NULL)
		return false;
	task->is_expired = true;
	task->type->interrupt(task);
	return true;
}

static void
on_time(void *context)
{
	struct scheduler *scheduler = context;

	for (unsigned i = 0; i < TASKS_PER_TURN && run_pending(scheduler); i++)
		continue;
	for (unsigned i = 0; i < TASKS_PER_TURN && expire_first(scheduler); i++)
		continue;
	schedule_turn(scheduler);
}

/* All requests have ended, and new ones are refused, so an interruption ends each task. */
static void
on_gone(void *context)
{
	struct scheduler *scheduler = context;
	struct task *task;

	pthread_mutex_lock(&scheduler->mutex);
	scheduler->is_closed = true;
	pthread_mutex_unlock(&scheduler->mutex);
	while (run_pending(scheduler))
		continue;
	while ((task = move_first(scheduler, &scheduler->running, NULL)) != NULL)
		task->type->interrupt(task);
}

/* ---- the scheduler of a handle ---- */

static void
lock_schedulers(void)
{
	pthread_mutex_lock(&schedulers.mutex);
}

static void
unlock_schedulers(void)
{
	pthread_mutex_unlock(&schedulers.mutex);
}

static void
watch_forks(void)
{
	pthread_atfork(lock_schedulers, unlock_schedulers, unlock_schedulers);
}

static void
scheduler_free(struct scheduler *scheduler)
{
	deadlines_fini(&scheduler->deadlines);
	hash_map_fini(&scheduler->groups);
	pthread_mutex_destroy(&scheduler->mutex);
	free(scheduler);
}

static void
on_free(void *context)
{
	struct scheduler *scheduler = context;

	lock_schedulers();
	hash_map_remove(&schedulers.by_handle, &scheduler->entry);
	if (schedulers.by_handle.count == 0)
		hash_map_fini(&schedulers.by_handle);
	unlock_schedulers();
	scheduler_free(scheduler);
}

static int
scheduler_new(struct synod *synod, struct scheduler **result)
{
	struct scheduler *scheduler = calloc(1, sizeof *scheduler);
	const struct synod_hook_options options = {
		.on_time = on_time, .on_gone = on_gone, .on_free = on_free, .context = scheduler};
	int error;

	if (scheduler == NULL)
		return SYNOD_NO_MEMORY;
	scheduler->generation = process_generation();
	pthread_mutex_init(&scheduler->mutex, NULL);
	TAILQ_INIT(&scheduler->pending);
	TAILQ_INIT(&scheduler->running);
	error = synod_hook_add(synod, &options, &scheduler->hook);
	if (error != SYNOD_OK) {
		scheduler_free(scheduler);
		return error;
	}
	hash_map_insert(&schedulers.by_handle, &scheduler->entry, hash_integer((uintptr_t)synod));
	*result = scheduler;
	return SYNOD_OK;
}

static int
scheduler_of(struct synod *synod, struct scheduler **result)
{
	unsigned generation = process_generation();
	struct hash_entry *entry;
	int error;

	pthread_once(&schedulers.once, watch_forks);
	lock_schedulers();
	entry = hash_map_find(&schedulers.by_handle, hash_integer((uintptr_t)synod));
	*result = HASH_ITEM(entry, struct scheduler, entry);
	if (*result == NULL)
		error = scheduler_new(synod, result);
	else
		error = (*result)->generation == generation ? SYNOD_OK : SYNOD_FORKED;
	unlock_schedulers();
	return error;
}

/* ---- submitting ---- */

/* The mutex is held. */
static void
make_pending(struct task *task)
{
	struct scheduler *scheduler = task->scheduler;

	if (TAILQ_EMPTY(&scheduler->pending))
		synod_hook_after(scheduler->hook, 0);
	move_task(task, &scheduler->pending);
}

/* A task that has not started yet is ended by its first request, which carries the token. */
static void
on_cancel(void *context)
{
	struct task *task = context;
	struct scheduler *scheduler = task->scheduler;

	pthread_mutex_lock(&scheduler->mutex);
	if (task->list == &scheduler->running && !scheduler->is_closed)
		make_pending(task);
	pthread_mutex_unlock(&scheduler->mutex);
}

int
task_new(const struct task_type *type, struct synod *synod, const char *path,
         const struct synod_call *call, struct task **result)
{
	struct task *task;
	size_t path_size;

	if (synod == NULL || path == NULL || call == NULL || call->done == NULL)
		return SYNOD_BAD_ARGUMENT;
	path_size = strlen(path) + 1;
	task = calloc(1, type->size + path_size);
	if (task == NULL)
		return SYNOD_NO_MEMORY;
	task->type = type;
	task->synod = synod;
	task->path = memcpy((char *)task + type->size, path, path_size);
	task->call = *call;
	task->cancel = (struct cancel_link){.wake = on_cancel, .context = task};
	snprintf(task->trace.text, sizeof task->trace.text, "%s", traceparent_of_thread());
	task->end_ms = UINT64_MAX;
	if (call->timeout_ms != 0 && call->timeout_ms != RECIPE_FOREVER)
		task->end_ms = now_ms() + call->timeout_ms;
	*result = task;
	return SYNOD_OK;
}

static int
admit(struct scheduler *scheduler, struct task *task)
{
	int error = SYNOD_OK;

	pthread_mutex_lock(&scheduler->mutex);
	if (scheduler->is_closed) {
		error = SYNOD_CLOSED;
	} else if (scheduler->count == TASKS_MAX) {
		error = SYNOD_BUSY;
	} else {
		scheduler->count++;
		make_pending(task);
	}
	pthread_mutex_unlock(&scheduler->mutex);
	return error;
}

int
task_submit(struct task *task)
{
	int error = scheduler_of(task->synod, &task->scheduler);

	if (error == SYNOD_OK)
		error = cancel_join(&task->cancel, cancel_of_thread());
	if (error == SYNOD_OK)
		error = admit(task->scheduler, task);
	if (error != SYNOD_OK) {
		cancel_part(&task->cancel);
		free(task);
	}
	return error;
}

/* ---- running ---- */

static void
use_trace(const struct trace *trace)
{
	synod_trace_use(trace->text[0] != '\0' ? trace->text : NULL);
}

void
task_finish(struct task *task, const struct synod_result *result)
{
	struct scheduler *scheduler = task->scheduler;

	cancel_part(&task->cancel);
	deadlines_remove(&scheduler->deadlines, &task->deadline);
	scheduler->started_count--;
	pthread_mutex_lock(&scheduler->mutex);
	move_task(task, NULL);
	scheduler->count--;
	pthread_mutex_unlock(&scheduler->mutex);
	use_trace(&task->trace);
	task->call.done(task->call.context, result);
	synod_trace_use(NULL);
	if (task->group != NULL)
		task_group_unrefer(task->group);
	free(task);
}

void
task_finish_with(struct task *task, int error)
{
	task_finish(task, &(struct synod_result){.error = error, .failed_index = -1});
}

bool
task_is_cancelled(const struct task *task)
{
	return cancel_is_called(&task->cancel);
}

int
task_interruption(const struct task *task)
{
	if (task_is_cancelled(task))
		return SYNOD_CANCELLED;
	if (task->scheduler->is_closed)
		return SYNOD_CLOSED;
	return task->is_expired ? SYNOD_TIMEOUT : SYNOD_OK;
}

unsigned
task_remaining_ms(const struct task *task)
{
	unsigned remaining_ms;

	if (task->end_ms == UINT64_MAX)
		return task->call.timeout_ms;
	remaining_ms = ms_until(task->end_ms);
	return remaining_ms > 0 ? remaining_ms : 1;
}

struct synod_call
task_request(struct task *task, synod_done *done, unsigned flags)
{
	cancel_use((flags & TASK_CANCELLABLE) != 0 ? task->cancel.cancel : NULL);
	use_trace(&task->trace);
	return (struct synod_call){done, task,
	                           (flags & TASK_TIMED) != 0 ? task_remaining_ms(task) : 0};
}

void
task_requested(const struct synod_call *call, int error, struct synod_result *refusal)
{
	const struct synod_result bare = {.error = error, .failed_index = -1};

	cancel_use(NULL);
	synod_trace_use(NULL);
	if (error != SYNOD_OK)
		call->done(call->context, refusal != NULL ? refusal : &bare);
	synod_result_free(refusal);
}
