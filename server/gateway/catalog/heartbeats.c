/* Counts the heartbeats of watched hosts. */
#include "server/gateway/catalog/heartbeats.h"

#include <ctype.h>
#include <pthread.h>
#include <stdlib.h>
#include <strings.h>

#include "server/base/member_hosts.h"
#include "shared/base/check.h"
#include "shared/base/hash_map.h"

struct watched_host {
	struct hash_entry by_name;
	char *name;
	size_t watches;
	uint64_t heartbeats;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct hash_map hosts;

static uint64_t
hash_name(const char *name)
{
	uint64_t hash = 0;

	for (; *name != '\0'; name++)
		hash = hash_integer(hash + (uint64_t)tolower((unsigned char)*name));
	return hash;
}

/* The caller unlocks the mutex. */
static struct watched_host *
lock_and_find(const char *name)
{
	pthread_mutex_lock(&mutex);
	HASH_MAP_EACH_MATCH (entry, &hosts, hash_name(name)) {
		struct watched_host *found = HASH_ITEM(entry, struct watched_host, by_name);

		if (strcasecmp(found->name, name) == 0)
			return found;
	}
	return NULL;
}

void
heartbeats_watch(const char *host)
{
	struct watched_host *found = lock_and_find(host);

	if (found == NULL) {
		found = check_calloc(1, sizeof *found);
		found->name = check_strdup(host);
		hash_map_insert(&hosts, &found->by_name, hash_name(host));
	}
	found->watches++;
	pthread_mutex_unlock(&mutex);
}

void
heartbeats_unwatch(const char *host)
{
	struct watched_host *found = lock_and_find(host);

	CHECK(found != NULL);
	if (--found->watches == 0) {
		hash_map_remove(&hosts, &found->by_name);
		free(found->name);
		free(found);
	}
	if (hosts.count == 0)
		hash_map_fini(&hosts);
	pthread_mutex_unlock(&mutex);
}

bool
heartbeats_is_watched(const char *host)
{
	bool is_watched = lock_and_find(host) != NULL;

	pthread_mutex_unlock(&mutex);
	return is_watched;
}

static void
count_heartbeat(const char *host)
{
	struct watched_host *found = lock_and_find(host);

	if (found != NULL)
		found->heartbeats++;
	pthread_mutex_unlock(&mutex);
}

void
heartbeats_add(const char *ip)
{
	struct host_node node;

	count_heartbeat(ip);
	member_hosts_find(ip, &node);
	if (node.is_member)
		count_heartbeat(node.name);
}

uint64_t
heartbeats_count(const char *host)
{
	const struct watched_host *found = lock_and_find(host);
	uint64_t count = found != NULL ? found->heartbeats : 0;

	pthread_mutex_unlock(&mutex);
	return count;
}
