/* The present state of what a watch is about, in pieces between which other messages can pass. */
#include <string.h>

#include "server/watch/node_acls.h"
#include "server/watch/table.h"
#include "shared/base/check.h"
#include "shared/base/deadlines.h"
#include "shared/base/error.h"
#include "shared/net/budget.h"

/* Fractions of the bound of a connection's output. */
#define PIECE_SHARE   16
#define AT_ONCE_SHARE 4 /* a state up to this size is one event, and needs no spool */

/* A state is read in one step.  So much takes a few tenths of a second, and a pause follows. */
#define TICK_BYTES_MAX (64U << 20)
#define PAUSE_TICKS    2 /* the first one is overdue by then */

static bool
is_gateway(const struct watch *watch)
{
	return stream_is_in_process(watch->subscriber->connection->stream);
}

size_t
state_piece_bytes(const struct watches *watches)
{
	return watches->output_max / PIECE_SHARE;
}

/* ---- sizes ---- */

static uint32_t *
size_hint(struct state *state, struct slice path, bool with_data)
{
	return &state->size_hints[(hash_bytes(path) + with_data) % STATE_HINT_COUNT];
}

struct estimate {
	size_t size;
	bool with_data;
};

static bool
estimate_item(void *context, const struct state_item *item)
{
	struct estimate *estimate = context;

	estimate->size +=
		EVENT_ITEM_BYTES + item->path.size + (estimate->with_data ? item->data.size : 0);
	return estimate->size < BUDGET_LARGE;
}

/* A failure repeats when the watch starts. */
size_t
watches_initial_size(struct watches *watches, struct namespace *namespace,
                     const struct pending *pending)
{
	struct slice body = {pending->body, pending->body_size};
	struct estimate estimate = {0};
	struct watch_request request;
	const char *why;
	size_t hint;

	if (watch_request_decode(body, &request, &why) != SYNOD_OK ||
	    !(request.flags & WATCH_INITIAL) || request.scope == WATCH_QUEUE)
		return 0;
	estimate.with_data = (request.flags & WATCH_WITH_DATA) != 0;
	if (request.scope != WATCH_OWNED)
		namespace_each_node(namespace, request.path, request.scope, estimate_item,
		                    &estimate);
	else if (pending->session != 0)
		namespace_each_owned(namespace, pending->session, estimate_item, &estimate);
	hint = *size_hint(&watches->state, request.path, estimate.with_data);
	return estimate.size >= BUDGET_LARGE && hint > estimate.size ? hint : estimate.size;
}

bool
watches_spools_are_busy(const struct watches *watches)
{
	return watches->state.spools.count == SPOOLS_MAX ||
	       watches->state.spools.size_bytes + WATCH_LARGE_STATE_SIZE_MAX > SPOOLS_BYTES_MAX;
}

bool
watches_pause_large_states(const struct watches *watches)
{
	return watches->state.pause_ticks > 0;
}

bool
watches_admit_state(struct watches *watches, struct connection *connection, size_t size)
{
	const struct spools *spools = &watches->state.spools;

	if (size <= watches->output_max / AT_ONCE_SHARE || stream_is_in_process(connection->stream))
		return transfer_queue_admits(watches->transfers, connection, size);
	if (size > WATCH_STATE_SIZE_MAX)
		return !watches_spools_are_busy(watches) ||
		       spools_check_room(spools, size) != SYNOD_BUSY;
	if (budget_admits(connection->stream, size) ||
	    (size >= BUDGET_LARGE && spools_check_room(spools, size) == SYNOD_OK))
		return true;
	budget_note_wait(connection->stream);
	return false;
}

/* ---- gathering ---- */

static void
encode_item(struct buffer *out, const struct state_item *item, bool with_data)
{
	bool is_shown = with_data && !access_hides_data(item->path);

	pack_array(out, 3);
	pack_string(out, item->path);
	stat_encode(out, &item->stat);
	pack_binary(out, is_shown ? item->data : (struct slice){0});
}

static void
begin_piece(struct state *state)
{
	state->piece = (struct piece_header){0};
	state->piece_at = state->pieces.size;
	buffer_append(&state->pieces, &state->piece, sizeof state->piece);
}

/*
 * Send the complete pieces that the connection takes at once, so that the client decodes them while
 * the rest is read.  The response waits behind them, so a large piece or a slow client ends this.
 */
static void
send_early(struct watches *watches, struct watch *watch)
{
	struct state *state = &watches->state;
	struct connection *connection = watch->subscriber->connection;
	struct spool ready = {.memory = state->pieces, .size_bytes = state->pieces.size};
	struct slice items;
	uint32_t count;

	if (state->piece.size_bytes > 2 * state->piece_bytes || ready.size_bytes >= EVENT_SIZE_MAX)
		watch->takes_early_state = false;
	if (!watch->takes_early_state || state->size_bytes <= state->at_once_bytes)
		return;
	while (spool_has_more(&ready) && connection_unsent(connection) < state->piece_bytes &&
	       transfer_queue_admits(watches->transfers, connection, state->piece_bytes)) {
		CHECK(spool_read(&ready, NULL, &items, &count) == SYNOD_OK);
		event_write(watches, watch, EVENT_STATE, state->revision, true, items, count,
		            false);
		transfer_queue_note_write(watches->transfers, connection, items.size);
	}
	state->pieces.size -= ready.read_bytes;
	memmove(state->pieces.bytes, state->pieces.bytes + ready.read_bytes, state->pieces.size);
}

/* Only a file can take a state beyond WATCH_STATE_SIZE_MAX, and it is written in large steps. */
static bool
end_piece(struct state *state, bool is_last)
{
	int error;

	CHECK(!state->pieces.failed);
	memcpy(state->pieces.bytes + state->piece_at, &state->piece, sizeof state->piece);
	if (!is_last)
		send_early(CONTAINER_OF(state, struct watches, state), state->watch);
	if (!state->needs_file || (!is_last && state->pieces.size < EVENT_SIZE_MAX))
		return true;
	error = spool_write(&state->spools, &state->watch->spool, buffer_slice(&state->pieces));
	state->pieces.size = 0;
	if (error != SYNOD_OK)
		state->refusal = error == SYNOD_BUSY ? SYNOD_BUSY : SYNOD_TOO_LARGE;
	return error == SYNOD_OK;
}

/* Add an item of about SIZE bytes.  Returns false if the state is refused. */
static bool
add_item(struct state *state, const struct state_item *item, size_t size)
{
	size_t begin;

	state->node_count++;
	state->needs_file |= state->size_bytes + size > WATCH_STATE_SIZE_MAX;
	/* A gateway would hold the whole state in this process's memory. */
	if (state->needs_file &&
	    (is_gateway(state->watch) || state->size_bytes + size > WATCH_LARGE_STATE_SIZE_MAX ||
	     state->node_count > WATCH_LARGE_STATE_NODES_MAX)) {
		state->refusal = SYNOD_TOO_LARGE;
		return false;
	}
	if ((state->piece.size_bytes >= state->piece_bytes &&
	     (state->size_bytes > state->at_once_bytes || state->watch->takes_early_state)) ||
	    (state->piece.count > 0 && state->piece.size_bytes + size > EVENT_SIZE_MAX)) {
		if (!end_piece(state, false))
			return false;
		begin_piece(state);
	}
	begin = state->pieces.size;
	encode_item(&state->pieces, item, state->with_data);
	state->piece.count++;
	state->piece.size_bytes += (uint32_t)(state->pieces.size - begin);
	state->size_bytes += state->pieces.size - begin;
	return true;
}

static bool
gather_item(void *context, const struct state_item *item)
{
	struct state *state = context;
	struct state_item shown = *item;
	size_t size = item->path.size + (state->with_data ? item->data.size : 0);
	enum acl_view view;

	if (!namespace_permits(state->namespace, state->user, ACCESS_READ, item->path)) {
		if (!state->is_owned)
			return true;
		shown.data = (struct slice){0};
	}
	view = watch_acl_view(state->namespace, state->watch, item->path);
	if (view == ACL_VIEW_NOTHING)
		return true;
	if (view == ACL_VIEW_STAT) {
		shown.data = (struct slice){0};
		size = item->path.size;
	}
	namespace_mask(state->namespace, state->user, item->path, &shown.stat);
	return add_item(state, &shown, size);
}

static bool
gather_contender(void *context, const struct state_item *item)
{
	struct state *state = context;

	if (item->stat.kind != NODE_CONTENDER)
		return true;
	if (watch_permits_contender(state->namespace, state->user, item->path))
		return gather_item(state, item);
	state->refusal = SYNOD_DENIED;
	return false;
}

int
state_gather(struct watches *watches, struct namespace *namespace, struct watch *watch)
{
	struct state *state = &watches->state;
	uint64_t session = 0;
	struct slice path = watch_path(watch, &session);
	int failure = SYNOD_OK;

	CHECK(watch->spool == NULL);
	buffer_clear(&state->pieces);
	begin_piece(state);
	state->piece_bytes = is_gateway(watch) ? EVENT_SIZE_MAX : state_piece_bytes(watches);
	state->at_once_bytes = watches->output_max / AT_ONCE_SHARE;
	state->size_bytes = state->node_count = 0;
	state->namespace = namespace;
	state->watch = watch;
	watch->was_withheld = false;
	state->user = slice_of(watch->subscriber->user);
	state->is_owned = watch->scope == WATCH_OWNED || watch->is_of_contender;
	state->with_data = watch->with_data;
	state->needs_file = false;
	state->refusal = SYNOD_OK;
	state->revision = namespace_revision(namespace);
	if (watch->is_of_locks)
		failure = namespace_each_owned(namespace, session, gather_contender, state);
	else if (watch->scope == WATCH_OWNED)
		failure = namespace_each_owned(namespace, session, gather_item, state);
	else if (watch->scope != WATCH_QUEUE)
		failure = namespace_each_node(namespace, path, watch->scope, gather_item, state);
	if (failure == SYNOD_OK)
		failure = namespace_acl_fault(namespace);
	if (failure == SYNOD_OK && state->refusal == SYNOD_OK)
		end_piece(state, true);
	watch->takes_early_state = false;
	state->tick_bytes += state->size_bytes;
	if (state->tick_bytes >= TICK_BYTES_MAX)
		state->pause_ticks = PAUSE_TICKS;
	if (state->refusal == SYNOD_BUSY) /* the rest was not read */
		state->size_bytes = WATCH_LARGE_STATE_SIZE_MAX;
	if (state->size_bytes >= BUDGET_LARGE)
		*size_hint(state, path, watch->with_data) = (uint32_t)state->size_bytes;
	if (failure != SYNOD_OK || state->refusal != SYNOD_OK)
		state_discard(watch);
	return failure;
}

void
state_discard(struct watch *watch)
{
	spool_free(watch->spool);
	watch->spool = NULL;
}

/* ---- sending ---- */

static int
send_piece(struct watches *watches, struct watch *watch, struct spool *spool)
{
	struct slice items = {0};
	uint32_t count = 0;
	int error = spool_read(spool, &watches->state.scratch, &items, &count);

	if (error == SYNOD_OK)
		event_write(watches, watch, EVENT_STATE, spool->revision, spool_has_more(spool),
		            items, count, spool->is_compacted);
	return error;
}

/* Memory is quicker, but a file leaves the budget to transfers that have no choice. */
static void
spool_pieces(struct state *state, struct watch *watch)
{
	if (budget_bytes() > 0 && budget_total() + state->pieces.size > budget_bytes() / 2 &&
	    spool_write(&state->spools, &watch->spool, buffer_slice(&state->pieces)) == SYNOD_OK)
		return;
	state_discard(watch);
	watch->spool = spool_keep(&state->pieces, watch->subscriber->connection->stream);
}

void
state_tell(struct watches *watches, struct watch *watch, bool compacted)
{
	struct state *state = &watches->state;
	struct spool whole = {.memory = state->pieces,
	                      .size_bytes = state->pieces.size,
	                      .revision = state->revision,
	                      .is_compacted = compacted};

	watch->owes_rest = false;
	if (is_gateway(watch) || state->size_bytes <= state->at_once_bytes) {
		while (spool_has_more(&whole))
			send_piece(watches, watch, &whole);
		transfer_queue_note_write(watches->transfers, watch->subscriber->connection,
		                          state->size_bytes);
		return;
	}
	if (watch->spool == NULL)
		spool_pieces(state, watch);
	watch->spool->revision = state->revision;
	watch->spool->next_revision =
		(state->revision > watches->told ? state->revision : watches->told) + 1;
	watch->spool->is_compacted = compacted;
	queue_add(watches, watch, (struct position){NOTHING_MISSED, 0});
}

/* Each piece is a transfer of its own, so large states advance together. */
void
state_send_spooled(struct watches *watches, struct watch *watch)
{
	uint64_t begin = watch->spool->read_bytes;
	int error = send_piece(watches, watch, watch->spool);

	if (error != SYNOD_OK) {
		event_end(watches, watch, error,
		          slice_of("the member cannot read the state from its disk"));
		queue_remove(watches, watch);
		watch_table_remove(&watches->table, watch);
		return;
	}
	transfer_queue_note_write(watches->transfers, watch->subscriber->connection,
	                          watch->spool->read_bytes - begin);
	budget_note_delay(watch->subscriber->connection->stream);
	queue_rotate(watches, watch);
	if (spool_has_more(watch->spool))
		return;
	state_discard(watch);
	if (watch->position.revision > watches->told)
		queue_remove(watches, watch);
}
