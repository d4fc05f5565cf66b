/* Catching up: watches that are behind read the history together, a slice at a time. */
#include "server/namespace/revision.h"
#include "server/watch/node_acls.h"
#include "server/watch/table.h"
#include "server/watch/waiters.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* What a change costs beside its path and its data. */
#define CHANGE_OVERHEAD 64

struct scan {
	struct watches *watches;
	const struct namespace *namespace;
	struct position begin;
	size_t size;       /* looked at */
	uint64_t revision; /* of the last change looked at */
	const struct change *change;
	bool is_kept; /* is it in the run? */
	bool is_over; /* the slice ended before the history did */
};

/* Is WATCH among those that read this slice? */
static bool
is_reading(const struct namespace *namespace, const struct watch *watch, struct position begin)
{
	return watch->queue == QUEUE_CATCHING && watch->spool == NULL &&
	       !position_is_before(watch->position, begin) &&
	       watch->position.revision >= watch_told_from(namespace, watch);
}

static void
hit_if_reading(void *context, struct watch *watch)
{
	struct scan *scan = context;
	struct run *run = &scan->watches->run;
	struct position at = {scan->change->revision, scan->change->ordinal};
	enum watch_verdict verdict;

	if (!is_reading(scan->namespace, watch, scan->begin) ||
	    position_is_before(at, watch->position))
		return;
	if (!watch_may_know(scan->namespace, watch, scan->change)) {
		watch_miss(watch, scan->change->path);
		return;
	}
	verdict = watch_acl_verdict(scan->namespace, watch, scan->change);
	if (verdict == VERDICT_SEND_STATE)
		queue_for_state(scan->watches, watch);
	if (verdict == VERDICT_SEND_STATE || verdict == VERDICT_SKIP)
		return;
	/* A change is valid only while it is looked at. */
	if (!scan->is_kept)
		change_encode(&run->bytes, scan->change);
	if (!scan->is_kept)
		run_add(run);
	scan->is_kept = true;
	run_hit(run, watch, (run->count - 1) | (verdict == VERDICT_SEND ? 0 : HIT_WITHOUT_DATA));
}

/* A slice ends between two revisions, unless one is very large. */
static bool
is_enough(const struct scan *scan, const struct change *change)
{
	if (change->revision != scan->revision)
		return scan->size >= WATCH_SLICE_BYTES;
	return scan->size >= EVENT_SIZE_MAX;
}

static bool
look_at(void *context, const struct change *change)
{
	struct scan *scan = context;
	struct position at = {change->revision, change->ordinal};

	if (position_is_before(at, scan->begin))
		return true;
	if (is_enough(scan, change)) {
		scan->is_over = true;
		scan->watches->run.ends_inside = change->revision == scan->revision;
		scan->watches->run.end = scan->watches->run.ends_inside
		                                 ? at
		                                 : (struct position){scan->revision + 1, 0};
		return false;
	}
	scan->size += change->path.size + change->data.size + CHANGE_OVERHEAD;
	scan->revision = change->revision;
	scan->change = change;
	scan->is_kept = false;
	watch_table_match(&scan->watches->table, change, hit_if_reading, scan);
	return true;
}

static void
decode_kept(struct run *run)
{
	struct cursor cursor;

	CHECK(!run->bytes.failed);
	cursor_init(&cursor, buffer_slice(&run->bytes));
	for (uint32_t i = 0; i < run->count; i++)
		change_decode(&cursor, &run->changes[i]);
	CHECK(cursor_finish(&cursor) == SYNOD_OK);
}

/* The rest of the revision that was begun holds nothing for WATCH, or has all been told. */
static void
tell_end_of_revision(struct watches *watches, struct watch *watch, uint64_t revision)
{
	if (!watch->owes_rest ||
	    position_is_before(watches->run.end, (struct position){revision + 1, 0}))
		return;
	watch->owes_rest = false;
	event_write(watches, watch, EVENT_CHANGES, revision, false, (struct slice){0}, 0, false);
}

/* WATCH has been part of the slice: it is told, and stands at its end. */
static void
advance(struct watches *watches, struct watch *watch, bool is_live)
{
	if (watch->first_hit != NO_HIT)
		run_tell(watches, watch);
	else
		tell_end_of_revision(watches, watch, watch->position.revision);
	watch->position = watches->run.end;
	if (is_live)
		queue_remove(watches, watch);
}

static void
tell_slice(struct watches *watches, const struct namespace *namespace, struct position begin,
           bool is_live)
{
	struct watch *next;

	for (struct watch *watch = watches->queue; watch; watch = next) {
		next = watch->queue_next;
		if (!is_reading(namespace, watch, begin) ||
		    !position_is_before(watch->position, watches->run.end))
			continue;
		if (watch_must_wait(watches, watch)) {
			run_forget(watch);
			queue_park(watches, watch);
		} else {
			advance(watches, watch, is_live);
		}
	}
}

static int
read_slice(struct watches *watches, struct namespace *namespace, struct watch *first)
{
	struct scan scan = {.watches = watches, .namespace = namespace, .begin = first->position};
	int failure;

	run_clear(&watches->run);
	queue_rotate(watches, first);
	failure = namespace_each_change_at(namespace, scan.begin.revision, scan.begin.ordinal,
	                                   look_at, &scan);
	if (failure == SYNOD_OK)
		failure = namespace_acl_fault(namespace);
	if (failure != SYNOD_OK) {
		for (uint32_t i = 0; i < watches->run.touched_count; i++)
			run_forget(watches->run.touched[i]);
		return failure;
	}
	if (!scan.is_over)
		watches->run.end = (struct position){watches->told + 1, 0};
	decode_kept(&watches->run);
	tell_slice(watches, namespace, scan.begin, !scan.is_over);
	return SYNOD_OK;
}

/* What WATCH missed is not kept any more: it gets the present state instead. */
static int
make_up(struct watches *watches, struct namespace *namespace, struct watch *watch)
{
	const struct state *state = &watches->state;
	int failure = state_gather(watches, namespace, watch);

	if (failure != SYNOD_OK)
		return failure;
	queue_for_state(watches, watch);
	if (state->refusal == SYNOD_BUSY ||
	    (!state->needs_file &&
	     !watches_admit_state(watches, watch->subscriber->connection, state->size_bytes))) {
		watch->awaited_bytes = (uint32_t)state->size_bytes;
		queue_park(watches, watch);
		return SYNOD_OK;
	}
	queue_remove(watches, watch);
	watch_miss_nothing(watch);
	watch->visibility = watch_visibility(namespace, watch);
	if (state->refusal == SYNOD_OK) {
		state_tell(watches, watch, true);
		return SYNOD_OK;
	}
	if (state->refusal == SYNOD_DENIED)
		event_end(
			watches, watch, SYNOD_DENIED,
			slice_of("the user lacks the lock permission for a lock of this session"));
	else
		event_end(watches, watch, SYNOD_COMPACTED, (struct slice){0});
	watch_table_remove(&watches->table, watch);
	return SYNOD_OK;
}

int
watches_catch_up(struct watches *watches, struct namespace *namespace)
{
	struct watch *first = watches->queue;
	bool is_permitted;
	int failure;

	CHECK(namespace_applied_revision(namespace) == watches->told);
	failure = waiters_check(watches, namespace);
	if (failure != SYNOD_OK)
		return failure;
	while (first && watch_must_wait(watches, first)) {
		queue_park(watches, first);
		first = watches->queue;
	}
	if (!first)
		return SYNOD_OK;
	is_permitted = watch_is_permitted(namespace, first);
	failure = namespace_acl_fault(namespace);
	if (failure != SYNOD_OK)
		return failure;
	if (!is_permitted) /* by an ACL, or by rules that came with a snapshot */
		watch_deny(watches, namespace, first);
	else if (first->spool != NULL)
		state_send_spooled(watches, first);
	else if (first->position.revision < watch_told_from(namespace, first))
		failure = make_up(watches, namespace, first);
	else
		failure = read_slice(watches, namespace, first);
	holding_release(watches);
	return failure;
}

bool
watches_want_to_catch_up(const struct watches *watches, uint64_t applied)
{
	return (watches->queue != NULL || waiters_need_check(watches)) && applied == watches->told;
}
