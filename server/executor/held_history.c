/* The executor's duties for the held history: see server/namespace/history/holding.h. */
#include "server/base/heap.h"
#include "server/base/log.h"
#include "server/executor/internal.h"
#include "server/namespace/history/holding.h"
#include "shared/base/error.h"
#include "shared/net/budget.h"

/* Holding stays paused for this long after a request for a copy was last seen waiting. */
#define COPY_PAUSE_MS 1000

static bool
can_write(const struct executor *executor)
{
	return !executor->is_down && !executor->has_failed && !executor->lacks_room;
}

static bool
must_trim_journal(const struct executor *executor)
{
	return executor->is_space_low || executor->lacks_room || executor->held.is_journal_damaged;
}

void
executor_set_journal_damaged(struct executor *executor, bool is_damaged)
{
	executor->held.is_journal_damaged = is_damaged;
}

/* Return true if more is due. */
static bool
write_slice(struct executor *executor, uint64_t now_ms)
{
	bool has_more;
	int error = namespace_write_held(executor->namespace, now_ms, &has_more);

	if (error)
		recover_from_error(executor, error, "cannot write the change history");
	commit_if_large(executor);
	return has_more && can_write(executor);
}

static void
post_write(struct executor *executor)
{
	if (executor->held.is_posted)
		return;
	executor->held.is_posted = true;
	executor->held.item.kind = ITEM_WRITE_HISTORY;
	actor_post(executor->actor, &executor->held.item);
}

/* One slice per tick is enough, unless a request is waiting or TLS connections need the memory. */
void
held_history_tick(struct executor *executor)
{
	uint64_t now_ms = clock_now_ms(executor->options.clock);
	bool is_awaited =
		now_ms < executor->held.paused_until_ms || budget_tls_state() > budget_bytes();

	if (executor->is_down || executor->has_failed)
		return;
	if (executor->held.had_chunks && !namespace_has_held(executor->namespace) &&
	    executor->options.mode != ACTOR_MANUAL)
		heap_trim();
	executor->held.had_chunks = namespace_has_held(executor->namespace);
	namespace_pause_holding(executor->namespace, is_awaited || must_trim_journal(executor));
	if (!can_write(executor) || !namespace_has_held(executor->namespace))
		return;
	/* Slices must not pile up while a checkpoint holds commits back. */
	if (!namespace_wants_commit(executor->namespace) && write_slice(executor, now_ms) &&
	    is_awaited)
		post_write(executor);
}

void
held_history_on_item(struct executor *executor)
{
	executor->held.is_posted = false;
	stall_begin(&executor->meter);
	held_history_tick(executor);
	stall_end(&executor->meter, STALL_UPKEEP);
	read_serve_waiting(executor);
}

bool
held_history_blocks_copy(const struct executor *executor)
{
	return namespace_has_held(executor->namespace);
}

bool
held_history_delays_copy(struct executor *executor)
{
	uint64_t now_ms;

	if (!can_write(executor) || !held_history_blocks_copy(executor))
		return false;
	now_ms = clock_now_ms(executor->options.clock);
	if (now_ms >= executor->held.paused_until_ms)
		post_write(executor);
	executor->held.paused_until_ms = now_ms + COPY_PAUSE_MS;
	return true;
}

void
held_history_write_all(struct executor *executor)
{
	if (!can_write(executor) || !namespace_has_held(executor->namespace))
		return;
	namespace_pause_holding(executor->namespace, true);
	while (write_slice(executor, clock_now_ms(executor->options.clock)))
		continue;
}

void
held_history_detach(struct executor *executor)
{
	if (executor->namespace != NULL && executor->held.detached == NULL)
		executor->held.detached = namespace_detach_held(executor->namespace);
}

int
held_history_adopt(struct executor *executor)
{
	bool has_lost;
	int error = namespace_adopt_held(executor->namespace, executor->held.detached, &has_lost);

	held_chunks_free(executor->held.detached);
	executor->held.detached = NULL;
	if (has_lost)
		log_warning("the change history was shortened, because the database went back "
		            "before its last commit: it now starts at revision %lu",
		            (unsigned long)namespace_history_from(executor->namespace));
	return error;
}
