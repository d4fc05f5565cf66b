/*
 * Counts of what operators ask for again and again: who holds a lock and who waits for one, and how
 * many instances of each service are suspect.
 *
 * They follow the rows, as the state hash does: whatever changes or removes one says so.  So all
 * members have the same at the same slot, and what is counted anew at a start is what was counted
 * before. Hidden rows (cut.c) count until they are purged.
 */
#include "server/namespace/internal.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

#define PLACES_MIN 16

struct suspected {
	struct suspected *next;
	uint64_t key, count;
	uint16_t path_size;
	char path[];
};

static void
drop_suspects(struct counts *counts)
{
	for (size_t i = 0; i < counts->place_count; i++) {
		while (counts->places[i] != NULL) {
			struct suspected *service = counts->places[i];

			counts->places[i] = service->next;
			free(service);
		}
	}
	counts->service_count = 0;
}

void
counts_fini(struct counts *counts)
{
	drop_suspects(counts);
	free(counts->places);
}

/* Twice as many places, or the first ones. */
static void
grow(struct counts *counts)
{
	struct suspected **old = counts->places;
	size_t old_count = counts->place_count;

	counts->place_count = old_count > 0 ? old_count * 2 : PLACES_MIN;
	counts->places = check_calloc(counts->place_count, sizeof(struct suspected *));
	for (size_t i = 0; i < old_count; i++) {
		struct suspected *service = old[i];

		while (service != NULL) {
			struct suspected *next = service->next;
			struct suspected **place =
				&counts->places[service->key & (counts->place_count - 1)];

			service->next = *place;
			*place = service;
			service = next;
		}
	}
	free(old);
}

static void
add_suspects(struct counts *counts, struct slice path, int64_t step)
{
	uint64_t key = XXH3_64bits(path.bytes, path.size);
	struct suspected **place, *service;

	if (counts->service_count >= counts->place_count)
		grow(counts);
	place = &counts->places[key & (counts->place_count - 1)];
	while (*place != NULL &&
	       ((*place)->key != key ||
	        !slice_equal((struct slice){(const uint8_t *)(*place)->path, (*place)->path_size},
	                     path)))
		place = &(*place)->next;
	service = *place;
	if (service == NULL) {
		CHECK(step > 0);
		service = *place = check_calloc(1, sizeof *service + path.size);
		service->key = key;
		service->path_size = (uint16_t)path.size;
		memcpy(service->path, path.bytes, path.size);
		counts->service_count++;
	}
	service->count += (uint64_t)step;
	if (service->count > 0)
		return;
	*place = service->next;
	free(service);
	counts->service_count--;
}

void
counts_add(struct namespace *namespace, struct slice path, const struct node_stat *stat, int step)
{
	struct counts *counts = &namespace->counts;

	if (stat->kind == NODE_SUSPECT)
		add_suspects(counts, path_parent(path), step);
	else if (stat->kind == NODE_CONTENDER && stat->token != 0)
		counts->lock_holders += (uint64_t)step;
	else if (stat->kind == NODE_CONTENDER)
		counts->lock_waiters += (uint64_t)step;
}

int
counts_load_suspects(struct namespace *namespace)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_SUSPECTS_EACH);
	bool has_row;
	int error;

	drop_suspects(&namespace->counts);
	while ((error = statement_step(namespace, STATEMENT_SUSPECTS_EACH, &has_row)) == SYNOD_OK &&
	       has_row)
		add_suspects(&namespace->counts, column_text(statement, 0),
		             (int64_t)column_u64(statement, 1));
	return error;
}

void
namespace_locks(const struct namespace *namespace, uint64_t *holders, uint64_t *waiters)
{
	*holders = namespace->counts.lock_holders;
	*waiters = namespace->counts.lock_waiters;
}

void
namespace_each_suspected(const struct namespace *namespace,
                         void (*each)(void *context, struct slice service, uint64_t count),
                         void *context)
{
	const struct counts *counts = &namespace->counts;

	for (size_t i = 0; i < counts->place_count; i++)
		for (const struct suspected *service = counts->places[i]; service != NULL;
		     service = service->next)
			each(context,
			     (struct slice){(const uint8_t *)service->path, service->path_size},
			     service->count);
}
