/* Watches: started, ended, told what is applied, and forgotten. */
#include "server/watch/watches.h"

#include <stdio.h>
#include <stdlib.h>

#include "server/namespace/revision.h"
#include "server/watch/node_acls.h"
#include "server/watch/table.h"
#include "server/watch/waiters.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* A tick checks one in MARK_TICKS connections, within these bounds, and sends up to MARKS_MAX
 * marks. */
#define MARK_TICKS     50
#define MARK_LOOKS_MIN 64
#define MARK_LOOKS_MAX 1024
#define MARKS_MAX      256

struct watches *
watches_new(struct flusher *flusher, struct transfer_queue *transfers, size_t output_max)
{
	struct watches *watches = check_calloc(1, sizeof *watches);

	watches->flusher = flusher;
	watches->transfers = transfers;
	watches->paths = path_watches_new(flusher, &watches->ended);
	watches->output_max = output_max > 0 ? output_max : WATCH_OUTPUT_MAX;
	watches->queue_end = &watches->queue;
	watches->released_end = &watches->released;
	return watches;
}

void
watches_allow_large_states(struct watches *watches, struct disk *disk, const char *directory)
{
	watches->state.spools = (struct spools){.disk = disk, .directory = directory};
}

void
watches_free(struct watches *watches)
{
	if (!watches)
		return;
	watches_end_all(watches);
	CHECK(!watches->released);
	path_watches_free(watches->paths);
	watch_table_fini(&watches->table);
	run_fini(&watches->run);
	buffer_fini(&watches->state.pieces);
	buffer_fini(&watches->state.scratch);
	buffer_fini(&watches->ended);
	buffer_fini(&watches->scratch);
	free(watches);
}

uint64_t
watches_count(const struct watches *watches)
{
	return watches->table.watches.count + watches_path_counts(watches).watches;
}

struct path_watch_counts
watches_path_counts(const struct watches *watches)
{
	return path_watches_counts(watches->paths);
}

struct path_watches *
watches_paths(struct watches *watches, const struct namespace *namespace)
{
	if (watches->told < namespace_applied_revision(namespace))
		watches->told = namespace_applied_revision(namespace);
	return watches->paths;
}

struct buffer
watches_take_ended(struct watches *watches)
{
	struct buffer ended = watches->ended;

	watches->ended = BUFFER_EMPTY;
	return ended;
}

/* ---- starting ---- */

/* Write WHY to RESULT, and return ERROR. */
static int
refuse(int error, const char *why, struct buffer *result)
{
	if (why)
		pack_string(result, slice_of(why));
	return error;
}

static int
refuse_state(int refusal, struct buffer *result)
{
	return refuse(refusal,
	              refusal == SYNOD_BUSY ? "the member is sending too many large states"
	                                    : "the initial state of the watch is too large to send",
	              result);
}

static int
deny(const struct namespace *namespace, const struct pending *pending, struct slice path,
     struct buffer *result)
{
	struct buffer why = BUFFER_EMPTY;

	namespace_explain_denial(namespace, pending_user(pending), ACCESS_READ | ACCESS_WATCH, path,
	                         &why);
	pack_string(result, buffer_slice(&why));
	buffer_fini(&why);
	return SYNOD_DENIED;
}

/* Return SYNOD_OK, or the request's error with its text in RESULT. */
static int
admit(const struct watches *watches, const struct namespace *namespace,
      const struct pending *pending, const struct watch_request *request, bool is_of_contender,
      struct buffer *result)
{
	const struct subscriber *subscriber =
		watch_table_subscriber(&watches->table, pending->connection->id);

	if (request->scope == WATCH_OWNED && pending->session == 0)
		return refuse(SYNOD_SESSION_ENDED, NO_SESSION_TEXT, result);
	if (request->scope != WATCH_OWNED && !is_of_contender &&
	    !namespace_permits(namespace, pending_user(pending), ACCESS_READ | ACCESS_WATCH,
	                       request->path))
		return deny(namespace, pending, request->path, result);
	if (watch_table_find(&watches->table, pending->connection->id, request->watch))
		return refuse(SYNOD_BAD_ARGUMENT,
		              "this connection already has a watch with that number", result);
	if (request->from > namespace_applied_revision(namespace) + 1)
		return refuse(SYNOD_BAD_ARGUMENT, "the watch's start revision is in the future",
		              result);
	if (subscriber && subscriber->count >= WATCHES_PER_CLIENT_MAX + WATCHES_ENDING_MAX)
		return refuse(SYNOD_LIMIT, "this connection has reached its limit of watches",
		              result);
	if (watches->table.watches.count >= WATCHES_MAX)
		return refuse(SYNOD_LIMIT, "this member has reached its limit of watches", result);
	return SYNOD_OK;
}

static void
remove_watch(struct watches *watches, struct watch *watch)
{
	queue_remove(watches, watch);
	watch_table_remove(&watches->table, watch);
}

static struct watch *
add(struct watches *watches, const struct pending *pending, const struct watch_request *request)
{
	struct subscriber *subscriber =
		watch_table_add_subscriber(&watches->table, pending->connection);

	if ((request->flags & WATCH_LOCKS) != 0 && subscriber->lock_watch != NULL) {
		event_end(watches, subscriber->lock_watch, SYNOD_CLOSED,
		          slice_of("a later watch with the flag LOCKS has replaced this one"));
		remove_watch(watches, subscriber->lock_watch);
	}
	subscriber->is_bare = false;
	snprintf(subscriber->user, sizeof subscriber->user, "%s", pending_user(pending).bytes);
	admission_release(subscriber->admission);
	subscriber->admission =
		pending->client ? admission_retain(pending->client->admission) : NULL;
	if (subscriber->identities == NULL && pending->client != NULL) {
		subscriber->identities = identities_retain(pending->client->identities);
		subscriber->identities_size = identities_current(subscriber->identities).size;
	}
	if (subscriber->count == 0) {
		subscriber->marked_ms = watches->now_ms;
		subscriber->marked = watches->told;
	}
	return watch_table_add(&watches->table, subscriber, request, pending->session);
}

/* Return as admit() does.  A watch that an UNWATCH has overtaken does not start. */
static int
decode(const struct watches *watches, const struct pending *pending, struct watch_request *request,
       struct buffer *result)
{
	struct subscriber *subscriber =
		watch_table_subscriber(&watches->table, pending->connection->id);
	struct slice body = {pending->body, pending->body_size};
	const char *why = NULL;
	int error = watch_request_decode(body, request, &why);

	if (error != SYNOD_OK)
		return refuse(error, why, result);
	if (subscriber && early_take(subscriber, request->watch, pending->watch.order))
		return refuse(SYNOD_CLOSED, "the watch was cancelled before it started", result);
	return SYNOD_OK;
}

int
watches_start(struct watches *watches, struct namespace *namespace, const struct pending *pending,
              int *error, uint64_t *revision, struct buffer *result)
{
	uint64_t applied = namespace_applied_revision(namespace);
	struct watch_request request;
	struct watch *watch;
	bool is_of_contender;
	uint64_t from;
	int failure;

	CHECK(!watches->begun);
	if (watches->told < applied)
		watches->told = applied;
	if (watches->table.watches.count == 0)
		watches->ruled = namespace_ruled(namespace);
	*revision = namespace_revision(namespace);
	*error = decode(watches, pending, &request, result);
	if (*error != SYNOD_OK)
		return SYNOD_OK;
	failure =
		watch_is_of_contender(namespace, pending_user(pending), &request, &is_of_contender);
	if (failure != SYNOD_OK)
		return failure;
	*error = admit(watches, namespace, pending, &request, is_of_contender, result);
	if (*error != SYNOD_OK)
		return SYNOD_OK;
	from = request.from && !(request.flags & WATCH_INITIAL) ? request.from : *revision + 1;
	watch = add(watches, pending, &request);
	watch->is_of_contender = is_of_contender;
	if (!watch_acl_permits(namespace, watch)) {
		remove_watch(watches, watch);
		*error = refuse(SYNOD_DENIED, WATCH_ACL_DENIAL, result);
		return namespace_acl_fault(namespace);
	}
	watch_acl_note_bypass(namespace, watch);
	watch->is_paid_for = pending->is_paid_for;
	watch->visibility = watch_visibility(namespace, watch);
	if (request.flags & WATCH_INITIAL) {
		failure = state_gather(watches, namespace, watch);
		if (failure == SYNOD_OK && watches->state.refusal == SYNOD_OK) {
			watches->begun = watch;
		} else {
			remove_watch(watches, watch);
			if (failure == SYNOD_OK)
				*error = refuse_state(watches->state.refusal, result);
			return failure;
		}
	} else if (from <= applied && from <= *revision && request.scope != WATCH_QUEUE) {
		queue_add(watches, watch, (struct position){from, request.ordinal});
		/* If nothing of the past is for it, only a mark tells how far it has come. */
		if (watch->subscriber->marked >= from)
			watch->subscriber->marked = from - 1;
	}
	pack_array(result, 1);
	pack_u64(result, from);
	return SYNOD_OK;
}

void
watches_begin(struct watches *watches)
{
	if (watches->begun)
		state_tell(watches, watches->begun, false);
	watches->begun = NULL;
	holding_release(watches);
}

/* Is the watch of this NUMBER perhaps still to begin?  Then it never will. */
static bool
end_early(struct watches *watches, const struct pending *pending, uint64_t number)
{
	struct subscriber *subscriber;

	if (!pending->client || atomic_load(&pending->client->starting) == 0)
		return false;
	subscriber = watch_table_add_subscriber(&watches->table, pending->connection);
	subscriber->is_bare = false; /* it is kept for as long as the connection */
	early_note(subscriber, number, pending->watch.order);
	return true;
}

int
watches_end(struct watches *watches, struct pending *pending, struct buffer *result)
{
	struct slice body = {pending->body, pending->body_size};
	struct operation unwatch;
	struct watch *watch = NULL;
	bool is_whole;

	is_whole = request_body_decode(OP_UNWATCH, body, &unwatch, NULL) == SYNOD_OK;
	if (is_whole)
		watch = watch_table_find(&watches->table, pending->connection->id, unwatch.watch);
	if (is_whole && !watch && end_early(watches, pending, unwatch.watch)) {
		pack_array(result, 0);
		return SYNOD_OK;
	}
	if (!watch) {
		pack_string(result, slice_of("this connection has no watch with that number"));
		return SYNOD_NOT_FOUND;
	}
	pending->watch.returns_share = watch->is_paid_for;
	remove_watch(watches, watch);
	holding_release(watches);
	pack_array(result, 0);
	return SYNOD_OK;
}

bool
watches_may_start(const struct watches *watches, const struct pending *pending)
{
	const struct subscriber *subscriber =
		watch_table_subscriber(&watches->table, pending->connection->id);

	/* A connection that is receiving a large state is slow most of the time. */
	return !subscriber || !subscriber->is_slow ||
	       connection_unsent(subscriber->connection) <= watches->output_max + FRAME_CLIENT_MAX;
}

/* ---- publishing ---- */

struct publication {
	struct watches *watches;
	const struct namespace *namespace;
	const struct change *change_told;
	uint32_t change;
};

static void
hit_if_live(void *context, struct watch *watch)
{
	struct publication *publication = context;
	enum watch_verdict verdict;

	if (watch->queue != QUEUE_NONE) {
		queue_fall_behind(publication->watches, watch, publication->change_told->revision);
		return;
	}
	if (!watch_may_know(publication->namespace, watch, publication->change_told)) {
		watch_miss(watch, publication->change_told->path);
		return;
	}
	verdict = watch_acl_verdict(publication->namespace, watch, publication->change_told);
	if (verdict == VERDICT_SEND_STATE)
		queue_for_state(publication->watches, watch);
	else if (verdict != VERDICT_SKIP)
		run_hit(&publication->watches->run, watch,
		        publication->change | (verdict == VERDICT_SEND ? 0 : HIT_WITHOUT_DATA));
}

static void
add_changes(struct watches *watches, const struct namespace *namespace, struct slice packed,
            uint64_t revision)
{
	struct publication publication = {.watches = watches, .namespace = namespace};
	struct cursor cursor;

	cursor_init(&cursor, packed);
	while (cursor.at < cursor.end) {
		struct change *change = run_add(&watches->run);

		change_decode(&cursor, change);
		CHECK(!cursor.failed);
		CHECK(change->revision == revision);
		publication.change_told = change;
		watch_table_match(&watches->table, change, hit_if_live, &publication);
		waiters_on_change(&watches->table, change);
		publication.change++;
	}
}

/* Watches of slow connections read it in the history, later. */
static void
tell_live(struct watches *watches, struct watch *watch, uint64_t revision)
{
	if (watch->queue != QUEUE_NONE) /* it gets the state instead */
		return;
	if (!watch_must_wait(watches, watch)) {
		run_tell(watches, watch);
		return;
	}
	run_forget(watch);
	queue_add(watches, watch, (struct position){revision, 0});
}

/* More changes than are kept in memory: whoever is told of any reads them in the history. */
static bool
mark_if_live(void *context, const struct change *change)
{
	struct publication *publication = context;

	publication->change_told = change;
	watch_table_match(&publication->watches->table, change, hit_if_live, publication);
	waiters_on_change(&publication->watches->table, change);
	return true;
}

static void
all_fall_behind(struct watches *watches, uint64_t revision)
{
	for (struct subscriber *at = watches->table.first; at; at = at->next) {
		for (struct watch *watch = at->watches; watch; watch = watch->next_of)
			queue_fall_behind(watches, watch, revision);
	}
}

/* Those for whom there is something of a large subtree that was deleted. */
static int
fall_behind_cuts(struct watches *watches, struct namespace *namespace, uint64_t revision)
{
	int failure = SYNOD_OK;

	for (struct subscriber *at = watches->table.first; at; at = at->next) {
		for (struct watch *watch = at->watches; watch && !failure; watch = watch->next_of) {
			uint64_t owner = 0;
			struct slice path = watch_path(watch, &owner);
			bool is_concerned = false;

			if (!watch_is_current(watch))
				continue;
			failure = namespace_cut_concerns(namespace, revision, path, watch->scope,
			                                 owner, &is_concerned);
			if (is_concerned)
				queue_fall_behind(watches, watch, revision);
		}
	}
	return failure;
}

static int
publish_large(struct watches *watches, struct namespace *namespace, uint64_t revision)
{
	struct publication publication = {.watches = watches, .namespace = namespace};
	int failure =
		namespace_each_written_change(namespace, revision, mark_if_live, &publication);

	for (uint32_t i = 0; i < watches->run.touched_count; i++) {
		struct watch *watch = watches->run.touched[i];

		run_forget(watch);
		queue_fall_behind(watches, watch, revision);
	}
	if (failure == SYNOD_OK)
		failure = namespace_acl_fault(namespace);
	if (failure == SYNOD_OK)
		failure = fall_behind_cuts(watches, namespace, revision);
	if (failure != SYNOD_OK)
		all_fall_behind(watches, revision);
	return failure;
}

/*
 * End WATCH if it has lost its permission.  If paths in its scope became hidden or visible, send
 * the present state: otherwise the client would keep stale copies of the hidden nodes, or never
 * learn of the visible ones.
 */
static void
apply_rules(struct watches *watches, const struct namespace *namespace, struct watch *watch)
{
	bool bypass_has_changed = watch_acl_note_bypass(namespace, watch);

	if (!watch_is_permitted(namespace, watch)) {
		watch_deny(watches, namespace, watch);
		return;
	}
	if (watch->scope == WATCH_QUEUE || bypass_has_changed ||
	    watch_may_make_up(namespace, watch) ||
	    watch_visibility(namespace, watch) != watch->visibility ||
	    (watch->is_of_locks && watch_told_from(namespace, watch) > watches->told))
		queue_for_state(watches, watch);
}

static void
apply_changed_rules(struct watches *watches, const struct namespace *namespace)
{
	struct watch *next;

	if (namespace_ruled(namespace) == watches->ruled)
		return;
	watches->ruled = namespace_ruled(namespace);
	for (struct subscriber *at = watches->table.first; at; at = at->next) {
		for (struct watch *watch = at->watches; watch; watch = next) {
			next = watch->next_of;
			apply_rules(watches, namespace, watch);
		}
	}
}

static int
publish(struct watches *watches, struct namespace *namespace, uint64_t revision)
{
	bool is_whole = true;
	struct slice packed = namespace_last_changes(namespace, &is_whole);
	int failure;

	run_clear(&watches->run);
	if (!is_whole)
		return publish_large(watches, namespace, revision);
	add_changes(watches, namespace, packed, revision);
	failure = namespace_acl_fault(namespace);
	if (failure != SYNOD_OK) {
		for (uint32_t i = 0; i < watches->run.touched_count; i++)
			run_forget(watches->run.touched[i]);
		all_fall_behind(watches, revision);
		return failure;
	}
	pacing_begin(watches);
	for (uint32_t i = 0; i < watches->run.touched_count; i++)
		tell_live(watches, watches->run.touched[i], revision);
	return SYNOD_OK;
}

int
watches_publish(struct watches *watches, struct namespace *namespace, uint64_t revision,
                bool has_changes)
{
	int failure;

	if (revision <= watches->told)
		return SYNOD_OK;
	watches->told = revision;
	if (!has_changes)
		return SYNOD_OK;
	failure = path_watches_publish(watches->paths, namespace, revision);
	if (watches->table.watches.count == 0)
		return failure;
	if (failure == SYNOD_OK)
		failure = publish(watches, namespace, revision);
	else
		all_fall_behind(watches, revision);
	apply_changed_rules(watches, namespace);
	return failure;
}

void
watches_skip(struct watches *watches, uint64_t revision)
{
	if (revision <= watches->told)
		return;
	path_watches_close_all(watches->paths, "the member has installed a snapshot");
	all_fall_behind(watches, watches->told + 1);
	watches->told = revision;
}

/* ---- marks ---- */

static bool
is_due(const struct watches *watches, const struct subscriber *subscriber)
{
	if (subscriber->count == 0 || subscriber->marked >= watches->told)
		return false;
	if (subscriber->behind_count > 0)
		return false;
	return watches->now_ms >= subscriber->marked_ms + WATCH_MARK_MS;
}

/* A part of all connections in each tick, so that a thousand marks do not leave at once.  A mark
 * leaves with the connection's next frame, usually ALIVE, or else at the next visit. */
static void
send_marks(struct watches *watches)
{
	size_t count = watches->table.subscribers.count;
	size_t looks = count / MARK_TICKS;
	unsigned marks = 0;

	if (looks < MARK_LOOKS_MIN)
		looks = count < MARK_LOOKS_MIN ? count : MARK_LOOKS_MIN;
	if (looks > MARK_LOOKS_MAX)
		looks = MARK_LOOKS_MAX;
	while (looks-- > 0 && marks < MARKS_MAX) {
		struct subscriber *subscriber =
			watches->mark_next ? watches->mark_next : watches->table.first;

		watches->mark_next = subscriber->next;
		subscriber_check_identities(watches, subscriber);
		connection_flush(subscriber->connection);
		if (!is_due(watches, subscriber))
			continue;
		event_mark(watches, subscriber, watches->told);
		subscriber->marked = watches->told;
		subscriber->marked_ms = watches->now_ms;
		marks++;
	}
}

void
watches_tick(struct watches *watches, uint64_t now_ms)
{
	watches->now_ms = now_ms;
	watches->state.tick_bytes = 0;
	watches->state.pause_ticks -= watches->state.pause_ticks > 0;
	path_watches_tick(watches->paths);
	pacing_tick(watches);
	watches_resume(watches);
	holding_release(watches);
	send_marks(watches);
}

/* ---- the end ---- */

static void
forget(struct watches *watches, struct subscriber *subscriber)
{
	while (subscriber->watches)
		remove_watch(watches, subscriber->watches);
	slow_forget(watches, subscriber);
	holding_forget(watches, subscriber);
	if (watches->mark_next == subscriber)
		watches->mark_next = subscriber->next;
	table_remove_subscriber(&watches->table, subscriber);
}

void
watches_forget(struct watches *watches, uint64_t connection)
{
	struct subscriber *subscriber = watch_table_subscriber(&watches->table, connection);

	path_watches_forget(watches->paths, connection);
	if (subscriber)
		forget(watches, subscriber);
}

void
watches_end_all(struct watches *watches)
{
	path_watches_drop_all(watches->paths);
	while (watches->table.first)
		forget(watches, watches->table.first);
}
