/* Charges the work and memory of a command, and refuses it past its budget. */
#include "server/namespace/meter.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "server/namespace/access/rules.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"

#define PATHS_MIN           32 /* a power of two */

#define PATH_BYTES_PER_COST 128 /* each adds the cost of the lookup, row or change once more */
#define DATA_BYTES_PER_UNIT 64
#define CUTS_PER_UNIT       8    /* each row is compared with every tombstone */
#define PINNED_BYTES_MIN    4096 /* a smaller value is cheap to load again */

/* Bytes of memory: an entry of `paths`; an undo image and a history entry. */
#define LOOKUP_BYTES 24
#define CHANGE_BYTES 256
#define PATH_COPIES  5
#define DATA_COPIES  3
/* A longer path takes pages of its own in SQLite's table and indexes. */
#define INLINE_PATH_MAX 512
#define OVERFLOW_BYTES  6144

static bool
is_exceeded(const struct meter *meter)
{
	return meter->work > meter->work_max || meter->memory > meter->memory_max;
}

/* ---- commands ---- */

int
meter_begin(struct namespace *namespace, bool is_enforced)
{
	struct meter *meter = &namespace->meter;
	int error = access_refresh(namespace); /* a restarted member still has to load the rules */

	meter->mode = METER_COUNTING;
	meter->is_enforced = is_enforced;
	meter->work = meter->memory = 0;
	meter->work_max = namespace->options.work_max;
	meter->memory_max = METER_MEMORY_MAX;
	meter->seed = namespace->hash.low; /* so that clients cannot prepare colliding paths */
	return error;
}

int
meter_end(struct namespace *namespace, int error)
{
	struct meter *meter = &namespace->meter;

	meter->mode = METER_OFF;
	if (meter->path_capacity > PATHS_MIN)
		meter_fini(meter);
	else if (meter->path_count > 0)
		memset(meter->paths, 0, PATHS_MIN * sizeof *meter->paths);
	meter->path_count = 0;
	if (namespace->cache.pinned_count == 0)
		return error;
	cache_unpin_all(&namespace->cache);
	return error == SYNOD_OK ? nodes_trim(namespace) : error;
}

void
meter_fini(struct meter *meter)
{
	free(meter->paths);
	meter->paths = NULL;
	meter->path_capacity = 0;
}

uint64_t
namespace_work(const struct namespace *namespace)
{
	return namespace->meter.work + namespace->meter.memory;
}

/* ---- refusing and slicing ---- */

void
meter_allow_refusal(struct namespace *namespace)
{
	if (namespace->meter.is_enforced)
	namespace->meter.mode = METER_REFUSING;
}

int
meter_accept(struct namespace *namespace)
{
	struct meter *meter = &namespace->meter;

	if (meter->mode != METER_REFUSING)
		return SYNOD_OK;
	if (is_exceeded(meter))
		return METER_EXCEEDED;
	meter->mode = METER_COUNTING;
	return SYNOD_OK;
}

int
meter_conclude(struct namespace *namespace, int error, struct answer *answer, size_t start)
{
	struct meter *meter = &namespace->meter;

	if (error == SYNOD_OK)
		error = meter_accept(namespace);
	if (error != METER_EXCEEDED)
		return error;
	/* Members may stop at different steps of a loop whose order is not replicated.  So neither
	 * the response nor the rest of the command may depend on where that was. */
	meter->mode = METER_COUNTING;
	meter->work = meter->work_max;
	meter->memory = meter->memory_max;
	meter->path_count = 0;
	meter_fini(meter);
	statements_reset(namespace);
	answer->result->size = start;
	answer_error(
		answer, SYNOD_TOO_LARGE,
		"the request exceeds the budget of one command (10000000 units of work, 96 MiB "
		"of memory), and nothing was changed: split it into smaller requests");
	return namespace->undo.is_active ? undo_rollback(namespace) : SYNOD_OK;
}

void
meter_begin_slice(struct namespace *namespace, unsigned fraction)
{
	struct meter *meter = &namespace->meter;

	CHECK(meter->mode != METER_REFUSING);

	if (!meter->is_enforced)
		return;
	meter->work_max = meter->work + (namespace->options.work_max / fraction);
	meter->memory_max = meter->memory + (METER_MEMORY_MAX / fraction);
}

bool
meter_slice_is_full(const struct namespace *namespace)
{
	const struct meter *meter = &namespace->meter;

	return meter->mode == METER_COUNTING && meter->is_enforced && is_exceeded(meter);
}

/* ---- the paths that were looked up ---- */

static uint64_t *
entry_for(uint64_t *paths, size_t capacity, uint64_t hash)
{
	size_t at = (hash >> 1) & (capacity - 1);

	while (paths[at] != 0 && paths[at] != hash)
		at = (at + 1) & (capacity - 1);
	return &paths[at];
}

static void
grow_paths(struct meter *meter)
{
	size_t capacity = meter->path_capacity > 0 ? 2 * meter->path_capacity : PATHS_MIN;
	uint64_t *paths = check_calloc(capacity, sizeof *paths);

	for (size_t i = 0; i < meter->path_capacity; i++)
		if (meter->paths[i] != 0)
			*entry_for(paths, capacity, meter->paths[i]) = meter->paths[i];
	free(meter->paths);
	meter->paths = paths;
	meter->path_capacity = capacity;
}

/* Return false if PATH was added before. */
static bool
add_path(struct meter *meter, struct slice path)
{
	uint64_t hash = XXH3_64bits_withSeed(path.bytes, path.size, meter->seed) | 1;
	uint64_t *entry;

	if (4 * meter->path_count >= 3 * meter->path_capacity)
		grow_paths(meter);
	entry = entry_for(meter->paths, meter->path_capacity, hash);
	if (*entry != 0)
		return false;
	*entry = hash;
	meter->path_count++;
	return true;
}

/* ---- charging ---- */

int
meter_charge(struct namespace *namespace, uint64_t work, uint64_t memory)
{
	struct meter *meter = &namespace->meter;

	if (meter->mode == METER_OFF)
		return SYNOD_OK;
	meter->work += work;
	meter->memory += memory;
	return meter->mode == METER_REFUSING && is_exceeded(meter) ? METER_EXCEEDED : SYNOD_OK;
}

static uint64_t
work_of(const struct namespace *namespace, unsigned cost, size_t path_size, size_t data_size)
{
	return ((cost + (namespace->cuts.count / CUTS_PER_UNIT)) *
	        (1 + (path_size / PATH_BYTES_PER_COST))) +
	       (data_size / DATA_BYTES_PER_UNIT);
}

int
meter_on_operation(struct namespace *namespace, struct slice path)
{
	const struct access *access = &namespace->access;
	const struct access_place *place = access->is_closed ? rules_find(access, path) : NULL;

	return meter_charge(namespace,
	                    work_of(namespace, METER_COST_LOOKUP, path.size, 0) +
	                            (place != NULL ? place->descendants * METER_COST_RULE : 0),
	                    0);
}

int
meter_on_ancestors(struct namespace *namespace, struct slice path)
{
	uint64_t work = 0;

	for (size_t at = 1; at < path.size && at < PATH_SIZE_MAX; at++)
		if (path.bytes[at] == '/')
			work += work_of(namespace, METER_COST_INDEX, at, 0);
	return meter_charge(namespace, work, 0);
}

int
meter_on_lookup(struct namespace *namespace, struct slice path, struct node *node)
{
	struct meter *meter = &namespace->meter;
	size_t size = node != NULL ? node->stat.data_size : 0;
	uint64_t work;

	if (meter->mode == METER_OFF || is_exceeded(meter))
		return meter_charge(namespace, 0, 0);
	if (size >= PINNED_BYTES_MIN)
		cache_pin(&namespace->cache, node);
	if (!add_path(meter, path))
		return SYNOD_OK;
	work = work_of(namespace, METER_COST_LOOKUP, path.size, size);
	if (node != NULL && node->stat.kind == NODE_LOCK) /* its contenders may have to be loaded */
		work += node->stat.children * work_of(namespace, METER_COST_INDEX, path.size, 0);
	return meter_charge(namespace, work, LOOKUP_BYTES + size);
}

int
meter_on_row(struct namespace *namespace, unsigned cost, size_t path_size, size_t data_size)
{
	return meter_charge(namespace, work_of(namespace, cost, path_size, data_size), 0);
}

int
meter_on_change(struct namespace *namespace, size_t path_size, size_t data_size)
{
	return meter_charge(namespace, work_of(namespace, METER_COST_CHANGE, path_size, data_size),
	                    CHANGE_BYTES + (PATH_COPIES * path_size) + (DATA_COPIES * data_size) +
	                            (path_size > INLINE_PATH_MAX ? OVERFLOW_BYTES : 0));
}
