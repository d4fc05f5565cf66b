/* The registrations of the process: at most one for each handle and instance. */
#include <string.h>

#include "client/discovery/register/shell.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* taken before any monitor */
static struct hash_map by_handle;

/* A thread of the parent may have held the mutex, and the table has only inherited entries. */
static void
reset_in_child(void)
{
	pthread_mutex_init(&mutex, NULL);
	by_handle = (struct hash_map){0};
}

static void
watch_forks(void)
{
	pthread_atfork(NULL, NULL, reset_in_child);
}

static void
lock_table(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, watch_forks);
	pthread_mutex_lock(&mutex);
}

/* Find the registration of SYNOD for the same instance as LIKE, or any if that is NULL. */
static struct synod_service *
find(const struct synod *synod, const struct synod_service *like)
{
	HASH_MAP_EACH_MATCH (entry, &by_handle, hash_integer((uintptr_t)synod)) {
		struct synod_service *each = HASH_ITEM(entry, struct synod_service, by_handle);

		if (like == NULL || (strcmp(each->first_id, like->first_id) == 0 &&
		                     strcmp(each->name, like->name) == 0))
			return each;
	}
	return NULL;
}

static void
unlist(struct synod_service *service)
{
	hash_map_remove(&by_handle, &service->by_handle);
	service->is_listed = false;
	if (by_handle.count == 0)
		hash_map_fini(&by_handle);
}

static struct synod_service *
take(struct synod_service *service)
{
	if (service != NULL) {
		monitor_refer(&service->monitor);
		unlist(service);
	}
	return service;
}

int
registration_table_add(struct synod_service *service, struct synod_service **predecessor)
{
	struct synod_service *other;
	bool exists = false;

	lock_table();
	other = find(service->synod, service);
	if (other != NULL) {
		monitor_lock(&other->monitor);
		exists = other->machine.goal == GOAL_REGISTER;
		monitor_unlock(&other->monitor);
	}
	if (!exists) {
		*predecessor = take(other);
		hash_map_insert(&by_handle, &service->by_handle,
		                hash_integer((uintptr_t)service->synod));
		service->is_listed = true;
	}
	pthread_mutex_unlock(&mutex);
	return exists ? SYNOD_EXISTS : SYNOD_OK;
}

void
registration_table_remove(struct synod_service *service)
{
	lock_table();
	if (service->is_listed)
		unlist(service);
	pthread_mutex_unlock(&mutex);
}

struct synod_service *
registration_table_take(const struct synod *synod)
{
	struct synod_service *service;

	lock_table();
	service = take(find(synod, NULL));
	pthread_mutex_unlock(&mutex);
	return service;
}
