/* A table of lists, by owner.  What has run out goes before the table grows. */
#include "server/member/session/endings.h"

#include <stdlib.h>

#include "shared/base/check.h"

#define CAPACITY_MIN 64

struct keeping {
	struct keeping *next;
	uint64_t owner;
	uint64_t connection;
	uint64_t until_ms;
};

struct endings {
	struct keeping **lists;
	size_t capacity; /* a power of two */
	size_t count;
};

struct endings *
endings_new(void)
{
	struct endings *endings = check_calloc(1, sizeof *endings);

	endings->capacity = CAPACITY_MIN;
	endings->lists = check_calloc(endings->capacity, sizeof(struct keeping *));
	return endings;
}

void
endings_free(struct endings *endings)
{
	if (!endings)
		return;
	for (size_t i = 0; i < endings->capacity; i++) {
		while (endings->lists[i]) {
			struct keeping *keeping = endings->lists[i];

			endings->lists[i] = keeping->next;
			free(keeping);
		}
	}
	free(endings->lists);
	free(endings);
}

static struct keeping **
list_of(const struct endings *endings, uint64_t owner)
{
	return &endings->lists[(owner * 0x9e3779b97f4a7c15u >> 20) & (endings->capacity - 1)];
}

static void
put_in(struct endings *endings, struct keeping *keeping)
{
	struct keeping **list = list_of(endings, keeping->owner);

	keeping->next = *list;
	*list = keeping;
}

/* Every keeping into a table of CAPACITY, but for those that have run out. */
static void
rebuild(struct endings *endings, size_t capacity, uint64_t now_ms)
{
	struct endings old = *endings;

	endings->capacity = capacity;
	endings->lists = check_calloc(capacity, sizeof(struct keeping *));
	for (size_t i = 0; i < old.capacity; i++) {
		struct keeping *next;

		for (struct keeping *keeping = old.lists[i]; keeping; keeping = next) {
			next = keeping->next;
			if (keeping->until_ms > now_ms) {
				put_in(endings, keeping);
				continue;
			}
			endings->count--;
			free(keeping);
		}
	}
	free(old.lists);
}

static void
make_room(struct endings *endings, uint64_t now_ms)
{
	if (endings->count < endings->capacity)
		return;
	rebuild(endings, endings->capacity, now_ms);
	if (endings->count > endings->capacity / 2)
		rebuild(endings, endings->capacity * 2, now_ms);
}

void
endings_note(struct endings *endings, uint64_t owner, uint64_t connection, uint64_t until_ms,
             uint64_t now_ms)
{
	struct keeping *keeping = *list_of(endings, owner);

	while (keeping && (keeping->owner != owner || keeping->connection != connection))
		keeping = keeping->next;
	if (!keeping) {
		make_room(endings, now_ms);
		keeping = check_calloc(1, sizeof *keeping);
		keeping->owner = owner;
		keeping->connection = connection;
		put_in(endings, keeping);
		endings->count++;
	}
	keeping->until_ms = until_ms;
}

void
endings_tell(struct endings *endings, uint64_t owner,
             void (*each)(void *context, uint64_t owner, uint64_t connection), void *context)
{
	struct keeping **link = list_of(endings, owner);

	while (*link) {
		struct keeping *keeping = *link;

		if (keeping->owner != owner) {
			link = &keeping->next;
			continue;
		}
		*link = keeping->next;
		endings->count--;
		each(context, owner, keeping->connection);
		free(keeping);
	}
}
