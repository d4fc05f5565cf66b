/* Memory that changes hands, and is found by its address. */
#include "client/base/lock_path.h"

#include <pthread.h>
#include <search.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "shared/base/error.h"

/* Rooms have 64 bytes, 128, 256, ... */
#define ROOM_MIN 64
#define SIZES    32

struct room {
	LIST_ENTRY(room) link; /* among the free ones of its size */
	unsigned size_index;
	unsigned holds; /* guards that are being read */
	bool is_taken;  /* by a lock */
	uint64_t token; /* of that lock */
	char path[];
};

LIST_HEAD(room_list, room);

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct room_list unused[SIZES];
static void *rooms; /* all of them, by address */

static void
before_fork(void)
{
	pthread_mutex_lock(&mutex);
}

static void
after_fork(void)
{
	pthread_mutex_unlock(&mutex);
}

static void
watch_forks(void)
{
	pthread_atfork(before_fork, after_fork, after_fork);
}

/* ---- rooms; the mutex is held ---- */

static int
compare(const void *a, const void *b)
{
	uintptr_t first = (uintptr_t)a;
	uintptr_t second = (uintptr_t)b;

	return first < second ? -1 : first > second;
}

/* The room that PATH stands in; NULL: it is other memory, and must not be looked at. */
static struct room *
find(const char *path)
{
	const void *room = (const void *)((uintptr_t)path - offsetof(struct room, path));
	struct room **found = tfind(room, &rooms, compare);

	return found != NULL ? *found : NULL;
}

static struct room *
make(unsigned size_index)
{
	struct room *room = calloc(1, sizeof *room + ((size_t)ROOM_MIN << size_index));

	if (room == NULL)
		return NULL;
	room->size_index = size_index;
	if (tsearch(room, &rooms, compare) == NULL) {
		free(room);
		return NULL;
	}
	return room;
}

static struct room *
take(size_t size)
{
	unsigned size_index = 0;
	struct room *room;

	while (((size_t)ROOM_MIN << size_index) < size)
		size_index++;
	if (size_index >= SIZES)
		return NULL;
	room = LIST_FIRST(&unused[size_index]);
	if (room != NULL)
		LIST_REMOVE(room, link);
	else
		room = make(size_index);
	return room;
}

static void
leave_if_empty(struct room *room)
{
	if (!room->is_taken && room->holds == 0)
		LIST_INSERT_HEAD(&unused[room->size_index], room, link);
}

/* ---- for locks ---- */

const char *
lock_path_new(const char *path)
{
	size_t size = strlen(path) + 1;
	struct room *room;

	pthread_once(&once, watch_forks);
	pthread_mutex_lock(&mutex);
	room = take(size);
	if (room != NULL) {
		memcpy(room->path, path, size);
		room->is_taken = true;
		room->token = 0;
	}
	pthread_mutex_unlock(&mutex);
	return room != NULL ? room->path : NULL;
}

void
lock_path_set_token(const char *path, uint64_t token)
{
	pthread_mutex_lock(&mutex);
	find(path)->token = token;
	pthread_mutex_unlock(&mutex);
}

void
lock_path_free(const char *path)
{
	struct room *room;

	if (path == NULL)
		return;
	pthread_mutex_lock(&mutex);
	room = find(path);
	room->is_taken = false;
	leave_if_empty(room);
	pthread_mutex_unlock(&mutex);
}

/* ---- for guards ---- */

int
lock_path_hold(const char *path, uint64_t token)
{
	int error = SYNOD_OK;
	struct room *room;

	pthread_mutex_lock(&mutex);
	room = find(path);
	if (room != NULL && (!room->is_taken || room->token != token))
		error = SYNOD_FENCED;
	else if (room != NULL)
		room->holds++;
	pthread_mutex_unlock(&mutex);
	return error;
}

void
lock_path_release(const char *path)
{
	struct room *room;

	pthread_mutex_lock(&mutex);
	room = find(path);
	if (room != NULL) {
		room->holds--;
		leave_if_empty(room);
	}
	pthread_mutex_unlock(&mutex);
}

/* When the library is unloaded. */
__attribute__((destructor)) static void
forget_all(void)
{
	tdestroy(rooms, free);
	rooms = NULL;
}
