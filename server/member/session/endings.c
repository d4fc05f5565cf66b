/* Maps each session or lease to the connections that renew it. */
#include "server/member/session/endings.h"

#include <stdlib.h>

#include "shared/base/check.h"
#include "shared/base/hash_map.h"

#define SWEEP_COUNT_MIN 64

/* One connection's interest in the end of one owner. */
struct subscriber {
	struct hash_entry by_owner;
	uint64_t connection;
	uint64_t until_ms;
};

struct endings {
	struct hash_map subscribers;
	size_t sweep_count; /* expired subscribers are dropped when the map reaches this size */
};

struct endings *
endings_new(void)
{
	struct endings *endings = check_calloc(1, sizeof *endings);

	endings->sweep_count = SWEEP_COUNT_MIN;
	return endings;
}

static void
drop_expired(struct endings *endings, uint64_t now_ms)
{
	HASH_MAP_EACH (entry, &endings->subscribers) {
		struct subscriber *subscriber = HASH_ITEM(entry, struct subscriber, by_owner);

		if (subscriber->until_ms > now_ms)
			continue;
		hash_map_remove(&endings->subscribers, entry);
		free(subscriber);
	}
	if (endings->subscribers.count > endings->sweep_count / 2)
		endings->sweep_count *= 2;
}

void
endings_free(struct endings *endings)
{
	if (!endings)
		return;
	drop_expired(endings, UINT64_MAX);
	hash_map_fini(&endings->subscribers);
	free(endings);
}

void
endings_note(struct endings *endings, uint64_t owner, uint64_t connection, uint64_t until_ms,
             uint64_t now_ms)
{
	struct subscriber *subscriber;

	HASH_MAP_EACH_MATCH (entry, &endings->subscribers, hash_integer(owner)) {
		subscriber = HASH_ITEM(entry, struct subscriber, by_owner);
		if (subscriber->connection == connection) {
			subscriber->until_ms = until_ms;
			return;
		}
	}
	if (endings->subscribers.count >= endings->sweep_count)
		drop_expired(endings, now_ms);
	subscriber = check_malloc(sizeof *subscriber);
	*subscriber = (struct subscriber){.connection = connection, .until_ms = until_ms};
	hash_map_insert(&endings->subscribers, &subscriber->by_owner, hash_integer(owner));
}

void
endings_tell(struct endings *endings, uint64_t owner,
             void (*each)(void *context, uint64_t owner, uint64_t connection), void *context)
{
	struct hash_entry *entry;

	while ((entry = hash_map_find(&endings->subscribers, hash_integer(owner))) != NULL) {
		struct subscriber *subscriber = HASH_ITEM(entry, struct subscriber, by_owner);

		hash_map_remove(&endings->subscribers, entry);
		each(context, owner, subscriber->connection);
		free(subscriber);
	}
}
