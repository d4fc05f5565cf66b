/*
 * Counts of what operators ask for again and again: who holds a lock and who waits for one, and how
 * many instances of each service are suspect.
 *
 * They follow the rows, as the state hash does: whatever changes or removes one says so.  So all
 * members have the same at the same slot, and what is counted anew at a start is what was counted
 * before. Hidden rows (cut.c) count until they are purged.
 */
#include "server/namespace/counts.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"

#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

struct suspected {
	struct hash_entry by_path;
	uint64_t count;
	uint16_t path_size;
	char path[];
};

static struct slice
service_path(const struct suspected *service)
{
	return (struct slice){(const uint8_t *)service->path, service->path_size};
}

static void
drop_suspects(struct counts *counts)
{
	HASH_MAP_EACH (entry, &counts->services)
		free(HASH_ITEM(entry, struct suspected, by_path));
	hash_map_fini(&counts->services);
}

void
counts_fini(struct counts *counts)
{
	drop_suspects(counts);
}

static struct suspected *
find_service(const struct counts *counts, struct slice path)
{
	HASH_MAP_EACH_MATCH (entry, &counts->services, hash_bytes(path)) {
		struct suspected *service = HASH_ITEM(entry, struct suspected, by_path);

		if (slice_equal(service_path(service), path))
			return service;
	}
	return NULL;
}

static void
add_suspects(struct counts *counts, struct slice path, int64_t step)
{
	struct suspected *service = find_service(counts, path);

	if (service == NULL) {
		CHECK(step > 0);
		service = check_calloc(1, sizeof *service + path.size);
		service->path_size = (uint16_t)path.size;
		memcpy(service->path, path.bytes, path.size);
		hash_map_insert(&counts->services, &service->by_path, hash_bytes(path));
	}
	service->count += (uint64_t)step;
	if (service->count > 0)
		return;
	hash_map_remove(&counts->services, &service->by_path);
	free(service);
}

void
counts_add(struct namespace *namespace, struct slice path, const struct node_stat *stat, int step)
{
	struct counts *counts = &namespace->counts;

	if (suspect_is_counted(stat))
		add_suspects(counts, path_parent(path), step);
	else if (stat->kind == NODE_CONTENDER && stat->token != 0)
		counts->lock_holders += (uint64_t)step;
	else if (stat->kind == NODE_CONTENDER)
		counts->lock_waiters += (uint64_t)step;
}

uint64_t
counts_suspects(const struct namespace *namespace, struct slice path)
{
	const struct suspected *service = find_service(&namespace->counts, path);

	return service != NULL ? service->count : 0;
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
	HASH_MAP_EACH (entry, &namespace->counts.services) {
		const struct suspected *service = HASH_ITEM(entry, struct suspected, by_path);

		each(context, service_path(service), service->count);
	}
}
