/* The executor's actor: its inbox, and the functions that post to it. */
#include "server/executor/executor.h"

#include <stdlib.h>
#include <sys/param.h>

#include "server/executor/internal.h"
#include "server/executor/lease_guard.h"
#include "server/executor/summary.h"
#include "server/namespace/usage.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define COMMIT_INTERVAL_MS 100

/* A network thread applies only batches that cost about as much as waking a thread.  One that uses
 * much CPU time is scheduled late on a busy host, which delays every connection. */
#define OFFERED_BYTES_MAX 4096

/* Larger values are stored apart from their nodes. */
#define NODE_ROW_BYTES_MAX 1024

struct install_item {
	struct actor_item item;
	struct snapshot_facts facts;
};

struct forget_item {
	struct actor_item item;
	uint64_t connection;
};

static void
publish_memory(const struct executor *executor)
{
	struct tallies *tallies = executor->options.tallies;
	struct memory_usage usage;

	if (tallies == NULL || executor->is_down)
		return;
	usage = namespace_memory_usage(executor->namespace);
	tallies->node_cache = usage.cache_bytes;
	tallies->write_buffer = usage.write_buffer_bytes;
	tallies->held_history = usage.held_history_bytes;
}

/* The cache is for the rows of nodes.  The history would fill any size without a gain. */
static void
size_page_cache(struct executor *executor)
{
	if (executor->is_down || executor->has_failed)
		return;
	database_size_cache(executor->database,
	                    MIN(namespace_nodes(executor->namespace) * NODE_ROW_BYTES_MAX,
	                        executor->options.page_cache_bytes));
}

static void
on_tick(struct executor *executor)
{
	executor->is_ticking = false;
	stall_begin(&executor->meter);
	if (atomic_exchange(&executor->has_space_again, false)) {
		executor->commit_wait_ms = executor->options.commit_interval_ms;
		executor->reopen_ms = 0;
	}
	if (executor->is_down && clock_now_ms(executor->options.clock) >= executor->reopen_ms)
		recover_reopen(executor);
	crash_loop_tick(executor);
	commit_reclaim_space(executor);
	held_history_tick(executor);
	size_page_cache(executor);
	publish_memory(executor);
	recover_scrub(executor);
	backups_tick(&executor->backups, clock_now_ms(executor->options.clock));
	backups_tick(&executor->snapshots, clock_now_ms(executor->options.clock));
	if (!executor->is_down)
		apply_notify_member(executor);
	if (admissions_expire(&executor->admissions, clock_wall_ms(executor->options.clock)))
		executor->has_ended_logins = executor->must_report = true;
	transfer_queue_tick(executor->transfers);
	watches_tick(executor->watches, clock_now_ms(executor->options.clock));
	stall_end(&executor->meter, STALL_UPKEEP);
	respond_released(executor);
	read_unpark(executor, clock_now_ms(executor->options.clock));
	read_serve_waiting(executor);
	ordered_expire(executor, clock_now_ms(executor->options.clock));
}

static void
on_item(void *owner, struct actor_item *item)
{
	struct executor *executor = owner;

	stall_enter(&executor->meter);
	switch (item->kind) {
	case ITEM_APPLY:
		apply_batch(executor, (struct apply_item *)item);
		read_serve_waiting(executor);
		read_serve_queue(executor);
		commit_if_large(executor);
		report_progress(executor);
		return;
	case ITEM_READ: read_take(executor, (struct pending *)item); return;
	case ITEM_SCAN: report_scan(executor, (struct scan_item *)item); return;
	case ITEM_SUMMARY: summary_fill(executor, (struct summary_item *)item); return;
	case ITEM_WRITE_HISTORY: held_history_on_item(executor); return;
	case ITEM_TICK: on_tick(executor); return;
	case ITEM_RESUME_READS:
		executor->is_resume_reads_posted = false;
		watches_resume(executor->watches);
		read_unpark(executor, clock_now_ms(executor->options.clock));
		read_serve_waiting(executor);
		return;
	case ITEM_NEXT_READS:
		executor->is_next_reads_posted = false;
		return; /* on_idle() follows */
	case ITEM_FORGET:
		read_forget_connection(executor, ((struct forget_item *)item)->connection);
		free(item);
		return;
	case ITEM_CATCH_UP: read_catch_up_watches(executor); return;
	case ITEM_INSTALL:
		recover_install_snapshot(executor, &((struct install_item *)item)->facts);
		free(item);
		return;
	case ITEM_ANNOUNCE:
		recover_announce_snapshot(executor, &((struct install_item *)item)->facts);
		free(item);
		return;
	case ITEM_COPIED:
		executor->is_copied_posted = false;
		if (!executor->is_down && !executor->has_failed)
			commit_on_checkpoint(executor, copying_tick(&executor->copying));
		return;
	default: CHECK(!"unknown executor item");
	}
}

static void
on_idle(void *owner)
{
	struct executor *executor = owner;
	uint64_t now_ms = clock_now_ms(executor->options.clock);

	if (executor->has_failed)
		return;
	read_serve_queue(executor);
	if (executor->waiting)
		read_expire_waiting(executor, now_ms);
	read_schedule_catch_up(executor);
	flusher_flush(&executor->flusher);
	read_resume_if_drained(executor);
	if (watches_are_waiting(executor->watches) || executor->parked != NULL)
		executor->awaits_client = true;
	report_progress(executor);
	commit_if_due(executor, now_ms);
	stall_leave(&executor->meter);
}

static void
on_poll_timer(void *executor)
{
	executor_resume_reads(executor);
}

/* ---- the public interface ---- */

struct executor *
executor_new(const struct executor_options *options)
{
	static const struct actor_handler handler = {on_item, on_idle};
	struct executor *executor = check_calloc(1, sizeof *executor);
	struct transport *transport = options->transport;

	executor->options = *options;
	executor->promised = options->promised;
	executor->journaled = UINT64_MAX;
	if (executor->options.commit_interval_ms == 0)
		executor->options.commit_interval_ms = COMMIT_INTERVAL_MS;
	executor->commit_wait_ms = executor->options.commit_interval_ms;
	executor->namespace = options->namespace;
	executor->database = options->database;
	executor->reported = namespace_applied(options->namespace);
	executor->scrub.interval_ms = options->scrub_interval_ms;
	executor->waiting_end = &executor->waiting;
	executor->parked_end = &executor->parked;
	ordered_init(&executor->ordered);
	if (options->mode == ACTOR_THREAD && transport != NULL) {
		executor->poll_timer =
			transport->ops->timer_new(transport, on_poll_timer, executor);
		CHECK(executor->poll_timer);
	}
	executor->transfers = transfer_queue_new(options->clock, executor->poll_timer);
	executor->watches =
		watches_new(&executor->flusher, executor->transfers, options->watch_output_max);
	watches_allow_large_states(executor->watches, options->disk, options->directory);
	watches_tick(executor->watches, clock_now_ms(options->clock));
	stall_meter_init(&executor->meter, options->stalls, options->mode == ACTOR_THREAD);
	executor->actor = actor_new("executor", options->mode, &handler, executor);
	CHECK(executor->actor);
	executor->commit_nodes = COMMIT_NODES_MAX;
	executor->copying.clock = options->clock;
	executor->copying.log_pages = options->log_pages;
	if (options->tallies != NULL)
		executor->copying.tally = &options->tallies->checkpoints;
	commit_open_checkpointer(executor);
	apply_publish_access_mode(executor);
	executor->lease_guard = lease_guard_new();
	apply_update_lease_guard(executor, 0, 0);
	crash_loop_open(executor);
	return executor;
}

struct apply_item *
apply_item_new(uint64_t first, uint32_t capacity, uint64_t generation)
{
	struct apply_item *item = check_malloc(sizeof *item + capacity * sizeof item->rows[0]);

	*item = (struct apply_item){.item.kind = ITEM_APPLY,
	                            .first = first,
	                            .generation = generation,
	                            .capacity = capacity};
	return item;
}

void
executor_apply(struct executor *executor, struct apply_item *item)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < item->count; i++)
		bytes += item->rows[i].entry->size;
	atomic_fetch_add(&executor->fed_bytes, bytes);
	if (bytes <= OFFERED_BYTES_MAX)
		actor_offer(executor->actor, &item->item);
	else
		actor_post(executor->actor, &item->item);
}

size_t
executor_fed_bytes(const struct executor *executor)
{
	return executor->fed_bytes;
}

void
executor_read(struct executor *executor, struct pending *pending)
{
	pending->item.kind = ITEM_READ;
	actor_offer(executor->actor, &pending->item);
}

void
executor_relay(struct executor *executor, struct pending *pending)
{
	CHECK(pending->response.size > 0);
	executor_read(executor, pending);
}

void
executor_forget(struct executor *executor, uint64_t connection)
{
	struct forget_item *item = check_calloc(1, sizeof *item);

	item->item.kind = ITEM_FORGET;
	item->connection = connection;
	actor_post(executor->actor, &item->item);
}

void
executor_scan(struct executor *executor, uint64_t slot)
{
	struct scan_item *item = check_calloc(1, sizeof *item);

	item->item.kind = ITEM_SCAN;
	item->asked_at = slot;
	actor_post(executor->actor, &item->item);
}

uint64_t
executor_checkpointed(const struct executor *executor)
{
	return executor->checkpointed;
}

struct lease_guard *
executor_lease_guard(const struct executor *executor)
{
	return executor->lease_guard;
}

uint64_t
executor_generation(const struct executor *executor)
{
	return executor->generation;
}

bool
executor_is_corrupt(const struct executor *executor)
{
	return executor->is_corrupt;
}

void
executor_request_checkpoint(struct executor *executor)
{
	executor->wants_checkpoint = true;
}

void
executor_set_low_space(struct executor *executor, bool is_space_low)
{
	if (atomic_exchange(&executor->is_space_low, is_space_low) && !is_space_low)
		executor->has_space_again = true;
}

void
executor_set_journaled(struct executor *executor, uint64_t slot)
{
	/* This runs after each step of Paxos, and a store costs more than a load. */
	if (executor->journaled != slot)
		executor->journaled = slot;
}

void
executor_set_journal_full(struct executor *executor, bool is_full)
{
	executor->is_journal_full = is_full;
}

uint64_t
executor_committed(const struct executor *executor)
{
	return executor->committed;
}

bool
executor_awaits_journal(const struct executor *executor)
{
	return executor->awaits_journal;
}

static void
post_snapshot_item(struct executor *executor, int kind, const struct snapshot_facts *facts)
{
	struct install_item *item = check_calloc(1, sizeof *item);

	item->item.kind = kind;
	item->facts = *facts;
	actor_post(executor->actor, &item->item);
}

void
executor_announce(struct executor *executor, const struct snapshot_facts *facts)
{
	post_snapshot_item(executor, ITEM_ANNOUNCE, facts);
}

void
executor_install(struct executor *executor, const struct snapshot_facts *facts)
{
	post_snapshot_item(executor, ITEM_INSTALL, facts);
}

void
executor_tick(struct executor *executor)
{
	if (atomic_exchange(&executor->is_ticking, true))
		return;
	executor->tick_item.kind = ITEM_TICK;
	actor_post(executor->actor, &executor->tick_item);
}

void
executor_resume_reads(struct executor *executor)
{
	if (!executor->awaits_client || atomic_exchange(&executor->is_resume_reads_posted, true))
		return;
	executor->resume_reads_item.kind = ITEM_RESUME_READS;
	actor_post(executor->actor, &executor->resume_reads_item);
}

bool
executor_run(struct executor *executor)
{
	return actor_run(executor->actor);
}

bool
executor_copy(struct executor *executor)
{
	struct checkpointer *checkpointer = executor->copying.checkpointer;

	return checkpointer && checkpointer_run(checkpointer);
}

bool
executor_is_copying(const struct executor *executor)
{
	return copying_is_copying(&executor->copying);
}

const struct namespace *
executor_namespace(const struct executor *executor)
{
	return executor->is_down ? NULL : executor->namespace;
}

void
executor_stop(struct executor *executor)
{
	actor_stop(executor->actor);
	copying_close(&executor->copying);
	read_fail_all(executor);
	watches_end_all(executor->watches);
	respond_released(executor);
	flusher_flush(&executor->flusher);
	report_progress(executor);
	held_history_write_all(executor);
	if (!executor->has_failed && !executor->is_down && namespace_is_dirty(executor->namespace))
		commit_now(executor);
}

void
executor_free(struct executor *executor)
{
	if (!executor)
		return;
	actor_stop(executor->actor);
	if (executor->poll_timer != NULL)
		transport_timer_free(executor->poll_timer);
	actor_free(executor->actor);
	flusher_flush(&executor->flusher);
	recover_close_database(executor);
	crash_record_close(&executor->crash_loop.record);
	held_chunks_free(executor->held.detached);
	ordered_fini(&executor->ordered);
	readers_fini(&executor->readers);
	watches_free(executor->watches);
	transfer_queue_free(executor->transfers);
	admissions_fini(&executor->admissions);
	lease_guard_free(executor->lease_guard);
	free(executor->session_events);
	buffer_fini(&executor->result);
	buffer_fini(&executor->scratch);
	free(executor);
}
