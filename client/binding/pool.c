/* Worker threads for blocking functions.  They start on demand, and exit when they are idle. */
#include <limits.h>
#include <pthread.h>
#include <signal.h>

#include "client/binding/internal.h"
#include "shared/base/thread.h"

#define IDLE_MS 100

STAILQ_HEAD(tasks, binding_task);

struct pool {
	unsigned threads_max;
	unsigned tasks_max;
	unsigned generation; /* process_generation() + 1 of the following; 0: not yet used */
	struct tasks tasks;
	unsigned task_count;
	unsigned thread_count;
	unsigned idle_count;
	atomic_uint changes; /* a futex */
};

/* An object has at most one closing task, so their number needs no limit. */
static struct pool pools[] = {
	[BINDING_POOL_JOBS] = {.threads_max = 8, .tasks_max = 4096},
	[BINDING_POOL_CLOSING] = {.threads_max = 32, .tasks_max = UINT_MAX},
};

/* Lock the mutex.  A forked child has neither the threads nor the tasks of its parent. */
static struct pool *
lock_pool(enum binding_pool which)
{
	struct pool *pool = &pools[which];

	binding_mutex_lock();
	if (pool->generation != process_generation() + 1) {
		pool->generation = process_generation() + 1;
		pool->task_count = pool->thread_count = pool->idle_count = 0;
		STAILQ_INIT(&pool->tasks);
	}
	return pool;
}

/* The mutex is held, except while a task runs. */
static void
run_tasks(struct pool *pool)
{
	struct binding_task *task;

	while ((task = STAILQ_FIRST(&pool->tasks)) != NULL) {
		STAILQ_REMOVE_HEAD(&pool->tasks, link);
		pool->task_count--;
		binding_mutex_unlock();
		task->run(task->object);
		binding_mutex_lock();
	}
}

static void *
worker_main(void *context)
{
	struct pool *pool = context;

	binding_mutex_lock();
	do {
		run_tasks(pool);
		pool->idle_count++;
		binding_futex_wait(&pool->changes, IDLE_MS);
		pool->idle_count--;
	} while (pool->task_count > 0);
	pool->thread_count--;
	binding_mutex_unlock();
	return NULL;
}

static void
start_worker(struct pool *pool)
{
	sigset_t all, before;
	pthread_t thread;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	if (thread_create(&thread, worker_main, pool) == 0) {
		pthread_detach(thread);
		pool->thread_count++;
	}
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}

static void
append(struct pool *pool, struct binding_task *task)
{
	STAILQ_INSERT_TAIL(&pool->tasks, task, link);
	pool->task_count++;
	if (pool->idle_count > 0)
		binding_futex_wake(&pool->changes, 1);
}

int
binding_pool_submit(enum binding_pool which, struct binding_task *task)
{
	struct pool *pool = lock_pool(which);
	int error = SYNOD_BUSY;

	if (pool->task_count < pool->tasks_max) {
		if (pool->task_count >= pool->idle_count && pool->thread_count < pool->threads_max)
			start_worker(pool);
		error = pool->thread_count > 0 ? SYNOD_OK : SYNOD_NO_MEMORY;
	}
	if (error == SYNOD_OK)
		append(pool, task);
	binding_mutex_unlock();
	return error;
}

void
binding_pool_defer(struct binding_task *task)
{
	append(lock_pool(BINDING_POOL_CLOSING), task);
	binding_mutex_unlock();
}

void
binding_pool_run_deferred(void)
{
	struct pool *pool = lock_pool(BINDING_POOL_CLOSING);

	if (pool->thread_count == 0 && !synod_in_callback())
		run_tasks(pool);
	binding_mutex_unlock();
}
