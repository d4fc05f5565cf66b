/*
 * Tasks: operations of several requests that run as state machines in a handle's callbacks.
 *
 * Any thread submits a task.  Everything else happens in the callbacks of its handle, one at a
 * time, so a task needs no lock.  The tasks of a handle share one hook and one heap of deadlines.
 * Those of one type and path also share a group, in which they can avoid competing with each other.
 */
#ifndef CLIENT_RECIPES_TASK_H
#define CLIENT_RECIPES_TASK_H

#include <sys/queue.h>

#include "client/base/cancel.h"
#include "client/recipes/recipes.h"
#include "shared/base/deadlines.h"
#include "shared/base/hash_map.h"
#include "shared/protocol/trace.h"

struct scheduler;
struct task;
struct task_group;

TAILQ_HEAD(task_list, task);

struct task_type {
	size_t size; /* of a structure that starts with struct task */
	/* Make the first request. */
	void (*start)(struct task *task);
	/* task_interruption() has an error now.  A request in flight ends by itself. */
	void (*interrupt)(struct task *task);
	size_t group_size; /* of a structure that starts with struct task_group; 0: no groups */
	void (*group_init)(struct task_group *group);
	void (*group_fini)(struct task_group *group); /* may be NULL */
};

/* What the latest tasks of a type have learnt.  Only their cost may depend on it. */
struct task_hints {
	bool was_empty;
};

struct task_group {
	struct hash_entry entry;
	const struct task_type *type;
	struct scheduler *scheduler;
	struct synod *synod;
	const char *path;
	size_t references;
	/* They outlive the group, and some other paths of the handle share them. */
	struct task_hints *hints;
};

struct task {
	struct deadline deadline; /* first */
	const struct task_type *type;
	struct synod *synod;
	const char *path;
	struct task_group *group;
	struct synod_call call;
	struct trace trace;
	uint64_t end_ms; /* UINT64_MAX: none */
	bool is_expired;
	TAILQ_ENTRY(task) link; /* for the lists of its type */

	/* Private to task.c. */
	struct scheduler *scheduler;
	struct cancel_link cancel;
	struct task_list *list; /* `pending` or `running` of the scheduler, under its mutex */
	TAILQ_ENTRY(task) scheduler_link;
	bool is_started;
};

/* ---- any thread ---- */

/* Allocate a zeroed task with a copy of PATH.  Returns SYNOD_OK, BAD_ARGUMENT or NO_MEMORY. */
int task_new(const struct task_type *type, struct synod *synod, const char *path,
             const struct synod_call *call, struct task **result);

/* Start TASK soon, or free it and return SYNOD_CANCELLED, BUSY, CLOSED, FORKED or NO_MEMORY. */
int task_submit(struct task *task);

/* ---- in the handle's callbacks ---- */

/* Free TASK and call its callback. */
void task_finish(struct task *task, const struct synod_result *result);
void task_finish_with(struct task *task, int error);

/* Return why TASK must not wait any longer (SYNOD_CANCELLED, CLOSED, TIMEOUT), or SYNOD_OK. */
int task_interruption(const struct task *task);
bool task_is_cancelled(const struct task *task);

/*
 * Make a request for TASK between these two functions:
 *
 *     options.call = task_request(task, on_listed, TASK_TIMED | TASK_CANCELLABLE);
 *     error = synod_list(task->synod, task->path, &options, &refusal);
 *     task_requested(&options.call, error, refusal);
 *
 * DONE is called exactly once, with TASK as its context.  If the library refused the request,
 * task_requested() calls it, so TASK may be gone afterwards.  It also frees REFUSAL.
 */
enum task_request_flag {
	TASK_TIMED = 1,       /* it has the task's remaining time instead of the handle's timeout */
	TASK_CANCELLABLE = 2, /* it carries the task's token */
};

struct synod_call task_request(struct task *task, synod_done *done, unsigned flags);
void task_requested(const struct synod_call *call, int error, struct synod_result *refusal);

/* Return the timeout of a TASK_TIMED request. */
unsigned task_remaining_ms(const struct task *task);

/* A group exists while it has tasks or other references. */
void task_group_refer(struct task_group *group);
void task_group_unrefer(struct task_group *group);

#endif
