/*
 * Locks: who contends for which.
 *
 * The rows are the truth.  What is here is an index over them that spares every
 * hand-off a query: for each lock in use its contenders, in the order of their
 * sequence.  Holders come before those who wait, since grants are given in order
 * and to nobody out of it (lock_grant.c).
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/namespace/lock/lock.h"
#include "server/namespace/lock/lock_grant.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/node.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

/* ---- the table ---- */

static void
lock_free(struct lock *lock)
{
	free(lock->contenders);
	free(lock);
}

/* All of them; what was touched is left to the caller. */
static void
drop_all(struct lock_table *locks)
{
	HASH_MAP_EACH (entry, &locks->by_path)
		lock_free(HASH_ITEM(entry, struct lock, by_path));
	hash_map_fini(&locks->by_path);
	locks->contender_count = 0;
}

void
locks_fini(struct lock_table *locks)
{
	drop_all(locks);
	free(locks->touched);
}

static struct slice
lock_path(const struct lock *lock)
{
	return (struct slice){(const uint8_t *)lock->path, lock->path_size};
}

static struct lock *
table_find(struct lock_table *locks, struct slice path)
{
	HASH_MAP_EACH_MATCH (entry, &locks->by_path, hash_bytes(path)) {
		struct lock *lock = HASH_ITEM(entry, struct lock, by_path);

		if (slice_equal(lock_path(lock), path))
			return lock;
	}
	return NULL;
}

/* An entry whose contenders are not known yet. */
static struct lock *
table_add(struct lock_table *locks, struct slice path)
{
	struct lock *lock = check_calloc(1, sizeof *lock + path.size);

	lock->path_size = (uint16_t)path.size;
	memcpy(lock->path, path.bytes, path.size);
	hash_map_insert(&locks->by_path, &lock->by_path, hash_bytes(path));
	return lock;
}

static void
table_remove(struct lock_table *locks, struct lock *lock)
{
	CHECK(!lock->is_touched);

	hash_map_remove(&locks->by_path, &lock->by_path);
	locks->contender_count -= lock->count;
	lock_free(lock);
}

static void
touch(struct lock_table *locks, struct lock *lock)
{
	if (lock->is_touched)
		return;
	lock->is_touched = true;
	ARRAY_RESERVE(locks->touched, locks->touched_capacity, locks->touched_count + 1);
	locks->touched[locks->touched_count++] = lock;
}

/* ---- contenders ---- */

static void
contender_append(struct lock_table *locks, struct lock *lock, const struct contender *contender)
{
	ARRAY_RESERVE(lock->contenders, lock->capacity, lock->count + 1);
	lock->contenders[lock->count++] = *contender;
	locks->contender_count++;
}

static void
contender_remove(struct lock_table *locks, struct lock *lock, struct contender *contender)
{
	const struct contender *end = &lock->contenders[lock->count];

	memmove(contender, contender + 1, (size_t)((end - contender) - 1) * sizeof *contender);
	lock->count--;
	locks->contender_count--;
}

static uint64_t
sequence_of(struct slice name)
{
	uint64_t sequence = 0;

	for (size_t i = 0; i < name.size; i++)
		sequence = sequence * 10 + (uint64_t)(name.bytes[i] - '0');
	return sequence;
}

static int
compare_sequences(const void *a, const void *b)
{
	const struct contender *left = a;
	const struct contender *right = b;

	return (left->sequence > right->sequence) - (left->sequence < right->sequence);
}

/* From the rows, in the order of the numbers: that of the names is another beyond ten digits. */
static int
load_contenders(struct namespace *namespace, struct lock *lock)
{
	uint64_t horizon = cuts_horizon(namespace, lock_path(lock));
	enum statement which = horizon != 0 ? STATEMENT_CONTENDERS_OF_ERA : STATEMENT_CONTENDERS;
	sqlite3_stmt *statement = statement_of(namespace, which);
	bool has_row;
	int error = nodes_write_back(namespace);

	if (error != SYNOD_OK)
		return error;
	bind_text(statement, 1, lock_path(lock));
	if (horizon != 0)
		bind_u64(statement, 2, horizon);
	while ((error = statement_step(namespace, which, &has_row)) == SYNOD_OK && has_row) {
		struct contender contender = {
			.sequence = sequence_of(column_text(statement, 0)),
			.owner = column_u64(statement, 1),
			.token = column_u64(statement, 2),
			.mode = (uint8_t)column_u64(statement, 3),
		};

		contender_append(&namespace->locks, lock, &contender);
	}
	if (lock->count > 1)
		qsort(lock->contenders, lock->count, sizeof lock->contenders[0], compare_sequences);
	return error;
}

int
lock_find_node(struct namespace *namespace, struct slice path, struct node **node)
{
	int error = node_find(namespace, path, node);

	if (error == SYNOD_OK && *node != NULL && (*node)->stat.kind != NODE_LOCK)
		*node = NULL;
	return error;
}

int
lock_find(struct namespace *namespace, struct slice path, struct lock **result)
{
	struct lock *lock = table_find(&namespace->locks, path);
	struct node *node;
	/* Also if the index has the lock: every member must charge the same lookups. */
	int error = lock_find_node(namespace, path, &node);

	*result = NULL;
	if (error != SYNOD_OK || node == NULL)
		return error;
	if (lock == NULL)
		lock = table_add(&namespace->locks, path);
	if (!lock->is_loaded && node->stat.children > 0)
		error = load_contenders(namespace, lock);
	lock->is_loaded = true;
	*result = lock;
	return error;
}

int
lock_has_holder(struct namespace *namespace, struct slice path, uint64_t token, bool *has)
{
	struct lock *lock;
	int error = lock_find(namespace, path, &lock);

	*has = false;
	if (error != SYNOD_OK || lock == NULL)
		return error;
	for (uint32_t i = 0; i < lock->count && lock->contenders[i].token != 0; i++)
		if (lock->contenders[i].token == token)
			*has = true;
	if (lock->count == 0 && !lock->is_touched)
		table_remove(&namespace->locks, lock);
	return SYNOD_OK;
}

struct contender *
lock_contender_of(const struct lock *lock, uint64_t owner)
{
	for (uint32_t i = 0; i < lock->count; i++)
		if (lock->contenders[i].owner == owner)
			return &lock->contenders[i];
	return NULL;
}

uint64_t
lock_owner(const struct namespace *namespace, const struct operation *operation)
{
	if (!level_has(namespace->level, RULE_LEASE_CONTENDERS) || operation->lease == 0)
		return namespace->session;
	return operation->lease;
}

void
lock_contender_path(struct buffer *out, const struct lock *lock, uint64_t sequence)
{
	char name[24];

	snprintf(name, sizeof name, "%010" PRIu64, sequence);
	path_join(out, lock_path(lock), slice_of(name));
	CHECK(!out->failed);
}

/* ---- gaining and losing ---- */

void
lock_gain(struct namespace *namespace, struct lock *lock, const struct node *node)
{
	struct contender contender = {
		.sequence = sequence_of(path_name(node_path(node))),
		.owner = node->stat.owner,
		.mode = (uint8_t)node->stat.mode,
	};

	CHECK(lock->is_loaded);
	if (lock->count > 0)
		CHECK(lock->contenders[lock->count - 1].sequence < contender.sequence);

	contender_append(&namespace->locks, lock, &contender);
}

/* A revoked lease counts even if its own client revoked it: the server cannot tell. */
bool
lock_loss_starts_delay(const struct namespace *namespace, const struct node_stat *stat,
                       enum change_cause cause)
{
	if (stat->token == 0 || stat->delay_ms == 0)
		return false;
	if (!level_has(namespace->level, RULE_DELAY_AFTER_ANY_LOSS))
		return cause == CAUSE_EXPIRED;
	if (cause == CAUSE_REQUEST)
		return stat->owner != namespace->session && !namespace->locks.is_releasing;
	return cause != CAUSE_CLOSED;
}

int
lock_lose(struct namespace *namespace, struct slice path, const struct node_stat *stat,
          enum change_cause cause)
{
	struct lock_table *locks = &namespace->locks;
	struct lock *lock = table_find(locks, path_parent(path));
	struct contender *contender;

	CHECK(stat->kind == NODE_CONTENDER);

	if (lock == NULL)
		lock = table_add(locks, path_parent(path));
	contender = lock_contender_of(lock, stat->owner);
	if (lock->is_loaded)
		CHECK(contender != NULL);
	if (contender != NULL)
		contender_remove(locks, lock, contender);
	touch(locks, lock);
	if (lock_loss_starts_delay(namespace, stat, cause))
		return lock_delay(namespace, path_parent(path), stat->delay_ms);
	return SYNOD_OK;
}

int
lock_wake(struct namespace *namespace, struct slice path)
{
	struct lock_table *locks = &namespace->locks;
	struct lock *lock = table_find(locks, path);
	struct node *node;
	int error = lock_find_node(namespace, path, &node);

	if (error == SYNOD_OK && node != NULL && node->stat.children > 0)
		touch(locks, lock != NULL ? lock : table_add(locks, path));
	return error;
}

void
locks_forget(struct namespace *namespace)
{
	struct lock_table *locks = &namespace->locks;

	locks->touched_count = 0;
	drop_all(locks);
}

/* One that was touched is looked at once more at the end of the command. */
static void
cut_off_one(struct lock_table *locks, struct lock *lock)
{
	if (!lock->is_touched) {
		table_remove(locks, lock);
		return;
	}
	locks->contender_count -= lock->count;
	lock->count = 0;
	lock->is_loaded = false;
}

void
locks_cut_off(struct namespace *namespace, struct slice path)
{
	struct lock_table *locks = &namespace->locks;

	HASH_MAP_EACH (entry, &locks->by_path) {
		struct lock *lock = HASH_ITEM(entry, struct lock, by_path);

		if (path_is_within(lock_path(lock), path))
			cut_off_one(locks, lock);
	}
}

/* ---- settling ---- */

static int
settle_touched(struct namespace *namespace, struct lock *touched)
{
	struct lock *lock = NULL;
	struct node *node;
	int error = nodes_trim(namespace);

	if (error == SYNOD_OK)
		error = lock_find(namespace, lock_path(touched), &lock);
	if (error == SYNOD_OK && lock != NULL)
		error = lock_find_node(namespace, lock_path(lock), &node);
	if (error == SYNOD_OK && lock != NULL && lock->count > 0)
		error = lock_let_in(namespace, lock, node);
	touched->is_touched = false;
	if (touched->count == 0)
		table_remove(&namespace->locks, touched);
	return error;
}

static int
compare_paths(const void *a, const void *b)
{
	const struct lock *const *left = a;
	const struct lock *const *right = b;

	return slice_compare(lock_path(*left), lock_path(*right));
}

/* The index is no larger than the cache of nodes. */
static void
trim(struct namespace *namespace)
{
	struct lock_table *locks = &namespace->locks;

	if (locks->by_path.count + locks->contender_count > locks->size_max)
		drop_all(locks);
}

int
locks_settle(struct namespace *namespace)
{
	struct lock_table *locks = &namespace->locks;

	if (locks->touched_count > 1)
		qsort(locks->touched, locks->touched_count, sizeof(struct lock *), compare_paths);
	for (size_t i = 0; i < locks->touched_count; i++) {
		int error = settle_touched(namespace, locks->touched[i]);

		if (error != SYNOD_OK)
			return error;
	}
	locks->touched_count = 0;
	trim(namespace);
	return SYNOD_OK;
}
