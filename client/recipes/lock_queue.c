/* The queues of lock requests, by handle and path. */
#include "client/recipes/lock_queue.h"

#include <stdlib.h>
#include <string.h>

#include "client/recipes/lock.h"
#include "shared/base/hash_map.h"

/* About half of the leases that a handle can renew. */
#define TURNS_MAX 512

struct lock_queue {
	struct hash_entry entry;
	TAILQ_HEAD(, synod_lock) locks; /* never empty */
	unsigned turn_count;
	bool is_session_used;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* of all queues and places */
static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct hash_map queues;

/* A thread of the parent may have held the mutex.  Inherited locks never leave their queues. */
static void
in_child(void)
{
	pthread_mutex_init(&mutex, NULL);
	queues = (struct hash_map){0};
}

static void
watch_forks(void)
{
	pthread_atfork(NULL, NULL, in_child);
}

/* Return the queue for LOCK, which is empty if it is new; NULL when memory ran out. */
static struct lock_queue *
queue_for(const struct synod_lock *lock)
{
	uint64_t hash = hash_bytes(slice_of(lock->path)) ^ hash_integer((uintptr_t)lock->synod);
	struct lock_queue *queue;

	HASH_MAP_EACH_MATCH (entry, &queues, hash) {
		const struct synod_lock *first;

		queue = HASH_ITEM(entry, struct lock_queue, entry);
		first = TAILQ_FIRST(&queue->locks);
		if (first->synod == lock->synod && strcmp(first->path, lock->path) == 0)
			return queue;
	}
	queue = calloc(1, sizeof *queue);
	if (queue == NULL)
		return NULL;
	TAILQ_INIT(&queue->locks);
	hash_map_insert(&queues, &queue->entry, hash);
	return queue;
}

static void
free_if_empty(struct lock_queue *queue)
{
	if (!TAILQ_EMPTY(&queue->locks))
		return;
	hash_map_remove(&queues, &queue->entry);
	free(queue);
	if (queues.count == 0)
		hash_map_fini(&queues);
}

/* Return how many locks may have a turn if LOCK and OTHER are among them. */
static unsigned
turns_max(const struct synod_lock *lock, const struct synod_lock *other)
{
	const struct synod_lock_options *a = &lock->options, *b = &other->options;

	if (a->concurrent == 0 || b->concurrent == 0 || a->shared != b->shared ||
	    a->limit != b->limit)
		return 1;
	if (a->shared || a->limit > TURNS_MAX)
		return TURNS_MAX;
	return a->limit > 0 ? a->limit : 1;
}

/* Give a turn to the locks of QUEUE that may have one now, in order. */
static void
admit(struct lock_queue *queue, struct lock_list *admitted)
{
	struct synod_lock *first = TAILQ_FIRST(&queue->locks);

	for (struct synod_lock *lock = first; lock != NULL; lock = TAILQ_NEXT(lock, place.link)) {
		if (lock->place.turn >= TURN_WITH_SESSION)
			continue;
		if (queue->turn_count >= turns_max(lock, first) ||
		    (lock->place.turn == TURN_AWAITS_SESSION && queue->is_session_used))
			return;
		lock->place.turn = queue->is_session_used ? TURN_WITH_LEASE : TURN_WITH_SESSION;
		queue->is_session_used = true;
		queue->turn_count++;
		lock->references++;
		STAILQ_INSERT_TAIL(admitted, lock, place.admitted_link);
	}
}

/* Even try_only waits for a lock that is about to leave. */
static int
check_wait(const struct synod_lock *lock, const struct lock_queue *queue)
{
	bool is_blocking = lock->options.on_acquired == NULL;
	const struct synod_lock *other = TAILQ_FIRST(&queue->locks);
	unsigned ahead = 0;
	int error = SYNOD_OK;

	if (!is_blocking && !lock->options.try_only)
		return SYNOD_OK;
	for (; other != NULL; other = TAILQ_NEXT(other, place.link)) {
		enum lock_intent intent = other->place.intent;

		if (is_blocking && intent == INTENT_STAYS && other->thread == lock->thread)
			return SYNOD_EXISTS;
		if (!lock->options.try_only || intent == INTENT_LEAVES_SOON)
			continue;
		if (++ahead >= turns_max(lock, other) || other->place.turn == TURN_AWAITS_SESSION)
			error = SYNOD_HELD;
	}
	return error;
}

int
lock_queue_join(struct synod_lock *lock)
{
	struct lock_queue *queue;
	int error;

	pthread_once(&once, watch_forks);
	pthread_mutex_lock(&mutex);
	queue = queue_for(lock);
	error = queue != NULL ? check_wait(lock, queue) : SYNOD_NO_MEMORY;
	if (error == SYNOD_OK) {
		lock->place.queue = queue;
		TAILQ_INSERT_TAIL(&queue->locks, lock, place.link);
		admit(queue, &lock->admitted);
	}
	pthread_mutex_unlock(&mutex);
	return error;
}

void
lock_queue_await_session(struct synod_lock *lock)
{
	pthread_mutex_lock(&mutex);
	lock->place.turn = TURN_AWAITS_SESSION;
	lock->place.queue->turn_count--;
	admit(lock->place.queue, &lock->admitted);
	pthread_mutex_unlock(&mutex);
}

void
lock_queue_leave(struct synod_lock *lock)
{
	struct lock_queue *queue = lock->place.queue;

	if (queue == NULL)
		return;
	pthread_mutex_lock(&mutex);
	lock->place.queue = NULL;
	TAILQ_REMOVE(&queue->locks, lock, place.link);
	if (lock->place.turn >= TURN_WITH_SESSION)
		queue->turn_count--;
	if (lock->place.turn == TURN_WITH_SESSION)
		queue->is_session_used = false;
	if (lock->machine.use != LOCK_CLOSED)
		admit(queue, &lock->admitted);
	free_if_empty(queue);
	pthread_mutex_unlock(&mutex);
}
