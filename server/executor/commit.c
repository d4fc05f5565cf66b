/* Decides when to commit the database, commits it, and schedules WAL checkpoints. */
#include "server/base/heap.h"
#include "server/base/log.h"
#include "server/executor/internal.h"
#include "server/namespace/deferred/sweep.h"
#include "server/namespace/history_limit.h"
#include "shared/base/error.h"

#define SHRINK_INTERVAL_MS 100
#define COMMIT_WAIT_MAX_MS 10000 /* while the disk is full */

/* On a nearly full disk, the WAL is checkpointed after this long without a commit. */
#define IDLE_CHECKPOINT_MS 2000

/* The target duration of a commit.  All requests wait while it runs. */
#define COMMIT_MS 12

/* The write buffer is emptied once no row has entered it for this many commit intervals. */
#define DRAIN_AFTER_INTERVALS 100

/* An attempt that finds the disk full loses everything applied since the last commit. */
void
commit_back_off(struct executor *executor)
{
	executor->commit_wait_ms *= 2;
	if (executor->commit_wait_ms > COMMIT_WAIT_MAX_MS)
		executor->commit_wait_ms = COMMIT_WAIT_MAX_MS;
}

/*
 * If a commit finds the disk full, the transaction stays open and readable, and the next interval
 * tries again.
 */
static void
record_commit_result(struct executor *executor, bool has_room)
{
	if (has_room == !executor->lacks_room)
		return;
	executor->lacks_room = !has_room;
	if (has_room)
		log_info("database commits have resumed");
	else
		log_error("cannot commit the database: disk full; all writes are safe in the "
		          "journal");
}

void
commit_on_checkpoint(struct executor *executor, int error)
{
	if (error)
		recover_from_error(executor, error, "cannot checkpoint the database WAL");
	else
		executor->checkpointed = executor->copying.settled;
}

static enum sweep_mode
sweep_mode_at(const struct executor *executor, uint64_t now_ms)
{
	uint64_t wait_ms = (uint64_t)executor->options.commit_interval_ms * DRAIN_AFTER_INTERVALS;

	if (executor->is_space_low)
		return namespace_sweep_frees_space(executor->namespace) ? SWEEP_LOW_SPACE
		                                                        : SWEEP_NO_SPACE;
	if (executor->lacks_deferring_space)
		return SWEEP_LOW_SPACE;
	return now_ms >= executor->deferred_ms + wait_ms ? SWEEP_DRAIN : SWEEP_EXCESS;
}

static int
write_back(struct executor *executor)
{
	struct namespace *namespace = executor->namespace;
	uint64_t now_ms = clock_now_ms(executor->options.clock);
	bool had_deferred = namespace_has_deferred(namespace);
	bool has_dropped = false;
	int error = SYNOD_OK;

	/* The new history then reuses the pages of the old, and the file need not grow. */
	if (executor->is_space_low || executor->lacks_room)
		error = namespace_limit_history(namespace, HISTORY_BYTES_WHEN_FULL, &has_dropped);
	if (has_dropped)
		database_want_checkpoint(executor->database);
	executor->lacks_deferring_space =
		database_free_bytes(executor->database) < namespace_deferring_space(namespace);
	if (error == SYNOD_OK)
		error = namespace_sweep(namespace, sweep_mode_at(executor, now_ms));
	if (had_deferred && !namespace_has_deferred(namespace) &&
	    executor->options.mode != ACTOR_MANUAL)
		heap_trim();
	if (namespace_deferred_total(namespace) != executor->deferred_total) {
		executor->deferred_total = namespace_deferred_total(namespace);
		executor->deferred_ms = now_ms;
	}
	return error == SYNOD_OK ? namespace_write_back(namespace) : error;
}

/* The member's own WAL and journal may be what fills the disk, and only a checkpoint frees them. */
static void
make_room(struct executor *executor)
{
	copying_on_full_disk(&executor->copying);
	commit_on_checkpoint(executor, SYNOD_OK);
	if (!executor->copying.is_under_way && database_reopening_makes_room(executor->database))
		recover_from_error(executor, SYNOD_NO_SPACE, "cannot commit the database");
}

static void
try_to_commit(struct executor *executor)
{
	int error;

	stall_begin(&executor->meter);
	error = write_back(executor);
	stall_end(&executor->meter, STALL_WRITE_BACK);
	if (error) {
		recover_from_error(executor, error, "cannot write to the database");
		return;
	}
	error = database_commit(executor->database);
	stall_end(&executor->meter,
	          database_is_settled(executor->database) ? STALL_CHECKPOINT : STALL_COMMIT);
	if (error == SYNOD_CLOSED) {
		recover_from_error(executor, SYNOD_NO_SPACE, "cannot commit the database");
		return;
	}
	if (error != SYNOD_OK && error != SYNOD_NO_SPACE) {
		recover_from_error(executor, error, "cannot commit the database");
		return;
	}
	record_commit_result(executor, error == SYNOD_OK);
	if (error != SYNOD_OK) {
		make_room(executor);
		return;
	}
	executor->commit_wait_ms = executor->options.commit_interval_ms;
	namespace_committed(executor->namespace);
	executor->committed = namespace_applied(executor->namespace);
	error = copying_on_commit(&executor->copying,
	                          namespace_journal_needed_after(executor->namespace));
	stall_end(&executor->meter, STALL_CHECKPOINT);
	commit_on_checkpoint(executor, error);
}

/*
 * Adapt the commit size: the cost of a node depends on the disk and on whether its neighbours
 * change too.
 */
static void
size_next_commit(struct executor *executor, unsigned nodes, uint64_t took_us)
{
	uint64_t most = COMMIT_NODES_MAX;

	if (nodes < COMMIT_NODES_MIN)
		return;
	if (took_us > 0)
		most = nodes * (COMMIT_MS * UINT64_C(1000)) / took_us;
	most = (executor->commit_nodes * 3 + most) / 4;
	if (most < COMMIT_NODES_MIN)
		most = COMMIT_NODES_MIN;
	executor->commit_nodes = most < COMMIT_NODES_MAX ? (unsigned)most : COMMIT_NODES_MAX;
}

/*
 * Repeated writes to a node share the cost of a commit, so commit early only if most writes are to
 * different nodes.
 */
static bool
has_enough_to_commit(const struct executor *executor)
{
	const struct namespace *namespace = executor->namespace;
	uint64_t nodes = namespace_changed_nodes(namespace);
	uint64_t slots = namespace_applied(namespace) - namespace_committed_slot(namespace);

	return namespace_wants_commit(namespace) ||
	       (nodes >= executor->commit_nodes && nodes * 4 >= slots * 3);
}

bool
commit_is_ahead_of_journal(const struct executor *executor)
{
	return namespace_applied(executor->namespace) > executor->journaled;
}

void
commit_now(struct executor *executor)
{
	unsigned nodes = namespace_changed_nodes(executor->namespace);
	uint64_t slot = namespace_applied(executor->namespace);
	uint64_t begun_us = clock_now_us(executor->options.clock);
	bool was_deferring = namespace_is_deferring(executor->namespace);

	if (commit_is_ahead_of_journal(executor)) {
		/* Only a commit lets a full journal be trimmed, so neither would ever go on. */
		if (executor->is_journal_full)
			recover_from_error(executor, SYNOD_NO_SPACE, "cannot extend the journal");
		return;
	}
	executor->awaits_journal = false;
	if (atomic_exchange(&executor->wants_checkpoint, false))
		database_want_checkpoint(executor->database);
	crash_record_begin_commit(&executor->crash_loop.record, slot);
	try_to_commit(executor);
	crash_record_end_commit(&executor->crash_loop.record, slot);
	size_next_commit(executor, nodes, clock_now_us(executor->options.clock) - begun_us);
	/* A row costs far more in place, especially if its page must be read from the disk. */
	if (was_deferring && executor->namespace != NULL &&
	    !namespace_is_deferring(executor->namespace))
		executor->commit_nodes = COMMIT_NODES_MIN;
	executor->committed_ms = clock_now_ms(executor->options.clock);
}

/*
 * On a full disk, this tries once for each timed attempt.  If that has rolled back, the first part
 * of the replayed writes may fit although all of them did not, and then frees its journal.
 */
void
commit_if_large(struct executor *executor)
{
	if (executor->is_down || copying_hold_commits(&executor->copying) ||
	    !has_enough_to_commit(executor))
		return;
	if (executor->lacks_room &&
	    !(executor->may_commit_part && namespace_has_large_changes(executor->namespace)))
		return;
	executor->may_commit_part = false;
	commit_now(executor);
}

static bool
is_draining(const struct executor *executor, uint64_t now_ms)
{
	enum sweep_mode mode = sweep_mode_at(executor, now_ms);

	return namespace_has_deferred(executor->namespace) &&
	       (mode == SWEEP_DRAIN || mode == SWEEP_LOW_SPACE);
}

void
commit_if_due(struct executor *executor, uint64_t now_ms)
{
	if (!executor->is_down && !copying_hold_commits(&executor->copying) &&
	    (namespace_is_dirty(executor->namespace) || executor->wants_checkpoint ||
	     database_is_shrinking(executor->database) || is_draining(executor, now_ms)) &&
	    now_ms >= executor->committed_ms + executor->commit_wait_ms) {
		commit_now(executor);
		executor->may_commit_part = executor->is_down;
	}
}

/*
 * Only a commit starts a checkpoint or truncates the WAL.  If the last one overlapped a checkpoint,
 * its space is still allocated, and no other commit may follow while writes are refused.
 */
static bool
needs_idle_checkpoint(const struct executor *executor)
{
	uint64_t now_ms = clock_now_ms(executor->options.clock);

	return now_ms >= executor->committed_ms + IDLE_CHECKPOINT_MS &&
	       (!database_is_settled(executor->database) ||
	        database_is_log_oversized(executor->database));
}

/* On a nearly full disk, writes are refused until the database has shrunk. */
void
commit_reclaim_space(struct executor *executor)
{
	bool has_dropped;

	if (executor->is_down || executor->has_failed)
		return;
	database_save_room(executor->database, executor->is_space_low);
	if (!executor->is_space_low || executor->lacks_room)
		return;
	int error =
		namespace_limit_history(executor->namespace, HISTORY_BYTES_WHEN_FULL, &has_dropped);
	if (error) {
		recover_from_error(executor, error, "cannot trim the change history");
		return;
	}
	if (has_dropped || needs_idle_checkpoint(executor))
		executor->wants_checkpoint = true;
	if (database_is_shrinking(executor->database) &&
	    executor->commit_wait_ms > SHRINK_INTERVAL_MS)
		executor->commit_wait_ms = SHRINK_INTERVAL_MS;
}

/* Runs on the checkpointer's thread. */
static void
on_copied(void *context)
{
	struct executor *executor = context;

	if (atomic_exchange(&executor->is_copied_posted, true))
		return;
	executor->copied_item.kind = ITEM_COPIED;
	actor_post(executor->actor, &executor->copied_item);
}

void
commit_open_checkpointer(struct executor *executor)
{
	copying_open(&executor->copying, executor->database, executor->options.mode, on_copied,
	             executor);
	executor->copying.committed = namespace_journal_needed_after(executor->namespace);
}
