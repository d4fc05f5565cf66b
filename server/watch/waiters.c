/* Gives turns to the consumers that wait for items of a queue. */
#include "server/watch/waiters.h"

#include <stdlib.h>
#include <sys/param.h>

#include "server/namespace/acl/view.h"
#include "server/namespace/recipes/queue_index.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

/* Time advances in ticks of 100 ms, so a consumer has at least one whole tick to use its turn. */
#define ROUND_MS     150
#define ROUND_MAX_MS 10'000
#define ROUND_GROWTH 4

/* So many free items are a backlog, which is not counted further than there are watches.  A check
 * may give as many turns to one watch, which the consumers of a client can share. */
#define BACKLOG_ITEMS 16

#define CHECKS_MAX    64 /* in one step of the executor */

struct waiters {
	struct deadline check;
	struct spot *spot;
	TAILQ_HEAD(, watch) watches; /* in the order of their next turns */
	size_t count;
	size_t owed; /* items that may have become free, or lost their turn, since the last check */
	struct queue_count last; /* at the last check */
	bool must_check_permissions;

	/* While items are free: */
	uint64_t round_ms;    /* when the next round is due */
	uint64_t round_first; /* the first item at the last round */
	size_t round_turns;
	unsigned round_delay_ms;
};

/* ---- scheduling checks ---- */

static void
schedule(struct watch_table *table, struct waiters *waiters, size_t owed)
{
	waiters->owed += owed;
	deadlines_set(&table->queue_checks, &waiters->check, 0);
}

void
waiters_join(struct watch_table *table, struct watch *watch)
{
	struct waiters *waiters = watch->spot->waiters;

	if (waiters == NULL) {
		waiters = watch->spot->waiters = check_calloc(1, sizeof *waiters);
		waiters->spot = watch->spot;
		TAILQ_INIT(&waiters->watches);
		table->queue_count++;
	}
	TAILQ_INSERT_TAIL(&waiters->watches, watch, waiting);
	waiters->count++;
	schedule(table, waiters, 1);
}

void
waiters_leave(struct watch_table *table, struct watch *watch)
{
	struct waiters *waiters = watch->spot->waiters;

	TAILQ_REMOVE(&waiters->watches, watch, waiting);
	if (--waiters->count > 0) {
		if (watch->had_turn) /* it may not have used it */
			schedule(table, waiters, 1);
		return;
	}
	deadlines_remove(&table->queue_checks, &waiters->check);
	table->queue_count--;
	watch->spot->waiters = NULL;
	free(waiters);
}

static struct waiters *
waiters_at(const struct watch_table *table, struct slice path)
{
	const struct spot *spot = watch_table_spot(table, path);

	return spot != NULL ? spot->waiters : NULL;
}

static void
recheck(struct watch_table *table, struct waiters *waiters)
{
	waiters->must_check_permissions = true;
	schedule(table, waiters, 0);
}

void
waiters_recheck(struct watch_table *table, const struct watch *watch)
{
	recheck(table, watch->spot->waiters);
}

void
waiters_on_change(struct watch_table *table, const struct change *change)
{
	struct waiters *waiters;
	struct slice number;
	enum item_node node;
	bool frees;

	if (table->queue_count == 0)
		return;
	if (change->kind == CHANGE_ACL && (waiters = waiters_at(table, change->path)) != NULL)
		recheck(table, waiters);
	if (!item_parse_name(path_name(change->path), &node, &number))
		return;
	waiters = waiters_at(table, path_parent(change->path));
	if (waiters == NULL)
		return;
	frees = (node == ITEM_NEW && change->kind == CHANGE_CREATED) ||
	        (node == ITEM_CLAIM && change->kind == CHANGE_DELETED);
	/* When an item of a backlog goes, one that was not counted takes its place. */
	schedule(table, waiters, frees || waiters->last.count >= BACKLOG_ITEMS);
}

bool
waiters_need_check(const struct watches *watches)
{
	return deadlines_next(&watches->table.queue_checks) <= watches->now_ms;
}

/* ---- checks ---- */

static struct slice
path_of(const struct waiters *waiters)
{
	return (struct slice){waiters->spot->key, waiters->spot->key_size};
}

/* Give WATCH a turn, unless its client does not read or its user may see no free item. */
static int
offer(struct watches *watches, struct namespace *namespace, struct watch *watch, size_t *turns)
{
	struct waiters *waiters = watch->spot->waiters;
	struct slice user = slice_of(watch->subscriber->user);
	struct queue_count visible;
	int fault = queue_index_count(namespace, path_of(waiters), &user, 1, &visible);

	if (fault != SYNOD_OK || visible.count == 0 || watch_must_wait(watches, watch))
		return fault;
	event_write(watches, watch, EVENT_STATE, namespace_revision(namespace), false,
	            (struct slice){0}, 0, true);
	watch->had_turn = true;
	TAILQ_REMOVE(&waiters->watches, watch, waiting);
	TAILQ_INSERT_TAIL(&waiters->watches, watch, waiting);
	--*turns;
	return SYNOD_OK;
}

static int
distribute(struct watches *watches, struct namespace *namespace, struct waiters *waiters,
           size_t turns)
{
	struct watch *watch = TAILQ_FIRST(&waiters->watches);
	int fault = SYNOD_OK;

	/* A watch that gets a turn moves to the end, where the loop meets it again. */
	while (watch != NULL && turns > 0 && fault == SYNOD_OK) {
		struct watch *next = TAILQ_NEXT(watch, waiting);
		size_t before = turns;

		fault = offer(watches, namespace, watch, &turns);
		if (next != NULL || turns == before)
			watch = next;
	}
	return fault;
}

/* Return the number of turns for the ITEMS that are free now, and set the time of the next round.
 */
static size_t
plan(struct waiters *waiters, struct queue_count items, uint64_t now_ms)
{
	bool is_stuck = waiters->last.count > 0 && items.first == waiters->round_first;

	if (items.count == 0) {
		waiters->round_ms = DEADLINE_NEVER;
		return 0;
	}
	if (waiters->owed > 0 || !is_stuck) {
		waiters->round_delay_ms = ROUND_MS;
		waiters->round_ms = MIN(waiters->round_ms, now_ms + ROUND_MS);
	}
	if (waiters->last.count > 0 && now_ms < waiters->round_ms)
		return MIN(items.count, waiters->owed);
	if (is_stuck && waiters->round_turns >= waiters->count)
		waiters->round_delay_ms = MIN(2 * waiters->round_delay_ms, ROUND_MAX_MS);
	waiters->round_turns =
		is_stuck ? MIN(ROUND_GROWTH * waiters->round_turns, waiters->count) : 1;
	waiters->round_first = items.first;
	waiters->round_ms = now_ms + waiters->round_delay_ms;
	return MAX(items.count, waiters->round_turns);
}

static int
check_items(struct watches *watches, struct namespace *namespace, struct waiters *waiters)
{
	bool needs_all = waiters->last.count == 0 || watches->now_ms >= waiters->round_ms;
	size_t limit = needs_all ? waiters->count : MIN(waiters->owed, waiters->count);
	struct queue_count items;
	int fault = queue_index_count(namespace, path_of(waiters), NULL, MAX(limit, BACKLOG_ITEMS),
	                              &items);

	if (fault == SYNOD_OK)
		fault = distribute(watches, namespace, waiters,
		                   plan(waiters, items, watches->now_ms));
	if (fault != SYNOD_OK)
		return fault;
	waiters->last = items;
	waiters->owed = 0;
	deadlines_set(&watches->table.queue_checks, &waiters->check, waiters->round_ms);
	return SYNOD_OK;
}

/* This may free WAITERS.  Otherwise their check stays due. */
static int
check_permissions(struct watches *watches, struct namespace *namespace, struct waiters *waiters)
{
	struct watch *next;

	waiters->must_check_permissions = false;
	waiters->last.count = 0; /* any free item may be new to some user */
	for (struct watch *watch = TAILQ_FIRST(&waiters->watches); watch != NULL; watch = next) {
		bool is_permitted = watch_is_permitted(namespace, watch);
		int fault = namespace_acl_fault(namespace);

		next = TAILQ_NEXT(watch, waiting);
		if (fault != SYNOD_OK) {
			waiters_recheck(&watches->table, watch);
			return fault;
		}
		if (!is_permitted)
			watch_deny(watches, namespace, watch);
	}
	return SYNOD_OK;
}

int
waiters_check(struct watches *watches, struct namespace *namespace)
{
	int fault = SYNOD_OK;

	for (unsigned i = 0; i < CHECKS_MAX && fault == SYNOD_OK && waiters_need_check(watches);
	     i++) {
		struct waiters *waiters = CONTAINER_OF(
			deadlines_first(&watches->table.queue_checks), struct waiters, check);

		fault = waiters->must_check_permissions
		                ? check_permissions(watches, namespace, waiters)
		                : check_items(watches, namespace, waiters);
	}
	return fault;
}
