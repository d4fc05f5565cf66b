/*
 * The history: every change of every node, in order, packed into chunks of about
 * options.chunk_bytes, one row each.  Some have no row yet: see history/holding.h.
 *
 * Which changes share a chunk, and what is trimmed when, depends on the commands
 * alone and not on when they are committed, so that members have the same rows.
 */
#include <stdlib.h>
#include <string.h>

#include "server/namespace/history/change.h"
#include "server/namespace/history/held.h"
#include "server/namespace/history_limit.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cut.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/path.h"

/* Within one command chunks stay open, so that undoing is cheap, up to this size. */
#define CHUNK_SIZE_MAX (256 * 1024)

/* Full chunks wait for the commit up to this size: it should not have all of them to write. */
#define WAITING_SIZE_MAX (1u << 20)

/* Chunks trimmed after one command at most: two for each one that can be added. */
#define TRIM_SLICE 2

/* Chunks dropped by one call of namespace_limit_history() at most. */
#define LIMIT_SLICE 256

/* Fewer changes than this are skipped faster by decoding them than by searching. */
#define SEEK_ORDINAL_MIN 1000

static bool
concerns_keys(struct slice path)
{
	if (path_is_within(path, slice_of("/consul")))
		return path_is_within(path, slice_of(KV_METADATA_PATH)) ||
		       path_is_within(path, slice_of(KV_RELOCATED_PATH));
	return !path_is_reserved(path) && !path_is_within(path, slice_of(SERVICES_PATH));
}

void
history_append(struct namespace *namespace, enum change_kind kind, struct slice path,
               const struct node_stat *stat, struct slice data)
{
	struct history *history = &namespace->history;
	size_t before = history->changes.size;
	struct change change = {
		.revision = revision_of_command(namespace),
		.ordinal = history->ordinal++,
		.path = path,
		.kind = (uint8_t)kind,
		.version = stat->version,
		.owner = stat->owner,
		.cause = (uint8_t) namespace->cause,
		.data = data,
		.previous_owner = namespace->previous_owner,
		.acl_summary = stat->acl_summary,
	};

	meter_on_change(namespace, path.size, data.size);
	change_encode(&history->changes, &change);
	CHECK(!history->changes.failed);
	held_note_change(namespace, &change, before);
	history->open.last_revision = revision_of_command(namespace);
	history->open.uptime_ms = namespace->uptime_ms;
	history->open.count++;
	history->count++;
	history->bytes += history->changes.size - before;
	history->is_dirty = true;
	namespace->revision = revision_of_command(namespace);
	if (concerns_keys(path)) {
		namespace->keys_modified = namespace->revision;
	}
	if (stat->has_data)
		kv_old_folders_note(namespace, path);
}

int
history_write_chunk(struct namespace *namespace, const struct change_chunk *chunk,
                    struct slice changes)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_CHANGE_WRITE);

	bind_u64(statement, 1, chunk->id);
	bind_u64(statement, 2, chunk->last_revision);
	bind_u64(statement, 3, chunk->count);
	bind_u64(statement, 4, chunk->uptime_ms);
	bind_bytes(statement, 5, changes);
	namespace->long_bytes += changes.size;
	return statement_run(namespace, STATEMENT_CHANGE_WRITE);
}

static int
delete_chunks(struct namespace *namespace, uint64_t first, uint64_t last)
{
	bind_u64(statement_of(namespace, STATEMENT_CHANGE_DELETE), 1, first);
	bind_u64(statement_of(namespace, STATEMENT_CHANGE_DELETE), 2, last);
	return statement_run(namespace, STATEMENT_CHANGE_DELETE);
}

static int
write_waiting(struct namespace *namespace)
{
	struct history_rows *rows = &namespace->history_rows;
	const uint8_t *at = rows->changes.bytes;
	int error = SYNOD_OK;

	for (size_t i = 0; i < rows->chunk_count && error == SYNOD_OK; i++) {
		error = history_write_chunk(namespace, &rows->chunks[i],
		                            (struct slice){at, rows->chunks[i].size});
		at += rows->chunks[i].size;
	}
	if (rows->trimmed_end > 0 && error == SYNOD_OK)
		error = delete_chunks(namespace, rows->trimmed_first, rows->trimmed_end - 1);
	rows->chunk_count = 0;
	rows->trimmed_first = rows->trimmed_end = 0;
	buffer_clear(&rows->changes);
	return error;
}

int
history_write_back(struct namespace *namespace)
{
	struct history *history = &namespace->history;
	int error = write_waiting(namespace);

	if (error != SYNOD_OK || !history->is_dirty)
		return error;
	history->is_dirty = false;
	if (history->open.id > namespace->holding.row_id)
	namespace->holding.row_id = history->open.id;
	/* Empty but dirty: it was written with changes that have been undone. */
	if (history->open.count == 0)
		return delete_chunks(namespace, history->open.id, history->open.id);
	return history_write_chunk(namespace, &history->open, buffer_slice(&history->changes));
}

static void
keep_chunk(struct namespace *namespace)
{
	struct history *history = &namespace->history;
	struct history_rows *rows = &namespace->history_rows;

	ARRAY_RESERVE(rows->chunks, rows->chunk_capacity, rows->chunk_count + 1);
	rows->chunks[rows->chunk_count++] = history->open;
	buffer_append(&rows->changes, history->changes.bytes, history->changes.size);
	CHECK(!rows->changes.failed);
	history->is_dirty = false;
}

static int
close_chunk(struct namespace *namespace, bool may_wait)
{
	struct history *history = &namespace->history;
	struct buffer swapped;
	int error = SYNOD_OK;

	history->open.size = history->changes.size;
	if (may_wait && held_take_open(namespace))
		history->is_dirty = false;
	else if (may_wait && namespace->history_rows.changes.size < WAITING_SIZE_MAX)
		keep_chunk(namespace);
	else
		error = history_write_back(namespace);
	if (history->oldest.id == 0)
		history->oldest = history->open;
	history->closed_revision = history->open.last_revision;
	history->open = (struct change_chunk){.id = history->open.id + 1};
	swapped = history->closed; /* what was in it stays for namespace_last_changes() */
	history->closed = history->changes;
	history->changes = swapped;
	buffer_clear(&history->changes);
	held_prune_sources(namespace);
	return error;
}

int
history_relieve(struct namespace *namespace)
{
	if (namespace->history.changes.size < CHUNK_SIZE_MAX ||
	    (namespace->undo.is_active && !namespace->undo.has_savepoint))
		return SYNOD_OK;
	namespace->history.is_relieved = true;
	namespace->history.start = 0;
	return close_chunk(namespace, false);
}

/* ---- trimming ---- */

/* The first chunk from ID on whose changes are still to be written down, and its cut. */
static const struct cut *
find_unwritten(const struct namespace *namespace, uint64_t id)
{
	for (size_t i = 0; i < namespace->cuts.count; i++)
		if (namespace->cuts.cuts[i].chunk != 0 && namespace->cuts.cuts[i].chunk >= id)
			return &namespace->cuts.cuts[i];
	return NULL;
}

/* The first chunk from ID on, before END, that waits for the commit: they are in order. */
static const struct change_chunk *
find_waiting(const struct namespace *namespace, uint64_t id, uint64_t end)
{
	const struct history_rows *rows = &namespace->history_rows;

	for (size_t i = 0; i < rows->chunk_count; i++)
		if (rows->chunks[i].id >= id)
			return rows->chunks[i].id < end ? &rows->chunks[i] : NULL;
	return NULL;
}

/* The same for all chunks that are only in memory. */
static const struct change_chunk *
find_in_memory(const struct namespace *namespace, uint64_t id, uint64_t end)
{
	const struct held_chunk *held = held_find(namespace, id, 0);
	const struct change_chunk *waiting;

	if (held == NULL || held->head.chunk.id >= end)
		return find_waiting(namespace, id, end);
	waiting = find_waiting(namespace, id, held->head.chunk.id);
	return waiting != NULL ? waiting : &held->head.chunk;
}

/* What the first chunk from ID on is, of those that are full or will be; id 0: there is none. */
static int
describe(struct namespace *namespace, uint64_t id, struct change_chunk *chunk)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_CHANGE_FIRST);
	const struct cut *cut = find_unwritten(namespace, id);
	uint64_t end = cut != NULL ? cut->chunk : namespace->history.open.id;
	const struct change_chunk *waiting = find_in_memory(namespace, id, end);
	bool has_row;
	int error;

	*chunk = (struct change_chunk){0};
	bind_u64(statement, 1, id);
	bind_u64(statement, 2, waiting != NULL ? waiting->id : end);
	error = statement_step(namespace, STATEMENT_CHANGE_FIRST, &has_row);
	if (error != SYNOD_OK)
		return error;
	if (has_row) {
		chunk->id = column_u64(statement, 0);
		chunk->last_revision = column_u64(statement, 1);
		chunk->count = column_u64(statement, 2);
		chunk->uptime_ms = column_u64(statement, 3);
		chunk->size = (size_t)column_u64(statement, 4);
		statement_reset(namespace, STATEMENT_CHANGE_FIRST);
	} else if (waiting != NULL) {
		*chunk = *waiting;
	} else if (cut != NULL) {
		chunk->id = cut->chunk;
		chunk->last_revision = cut->revision;
		chunk->uptime_ms = cut->uptime_ms;
	}
	return SYNOD_OK;
}

static bool
is_due(const struct namespace *namespace)
{
	const struct history *history = &namespace->history;
	const struct namespace_options *options = &namespace->options;

	if (history->oldest.id == 0)
		return false;
	/* The chunk goes when what is left without it is still as much as is to be kept. */
	return history->count - history->oldest.count >= options->change_count_max ||
	       history->bytes - history->oldest.size >= options->change_bytes_max ||
	       namespace->uptime_ms - history->oldest.uptime_ms > options->change_age_ms_max;
}

/* Nobody is told what cuts before history.from have not written down yet. */
static int
stop_writing(struct namespace *namespace)
{
	for (size_t i = 0; i < namespace->cuts.count; i++) {
		struct cut *cut = &namespace->cuts.cuts[i];
		int error;

		if (cut->chunk == 0 || cut->revision >= namespace->history.from)
			continue;
		cut->chunk = 0;
		error = cut_write(namespace, cut);
		if (error != SYNOD_OK)
			return error;
	}
	return SYNOD_OK;
}

static int
trim_oldest(struct namespace *namespace)
{
	struct history *history = &namespace->history;
	struct history_rows *rows = &namespace->history_rows;
	uint64_t id = history->oldest.id;
	int error;

	if (rows->trimmed_end == 0)
		rows->trimmed_first = id;
	rows->trimmed_end = id + 1;
	held_retire(namespace, id);
	history->count -= history->oldest.count;
	history->bytes -= history->oldest.size;
	history->from = history->oldest.last_revision + 1;
	error = stop_writing(namespace);
	return error == SYNOD_OK ? describe(namespace, id + 1, &history->oldest) : error;
}

int
namespace_limit_history(struct namespace *namespace, uint64_t bytes, bool *has_dropped)
{
	const struct history *history = &namespace->history;
	unsigned count = 0;
	int error = SYNOD_OK;

	for (; error == SYNOD_OK && count < LIMIT_SLICE && history->oldest.id != 0 &&
	       history->bytes - history->oldest.size >= bytes;
	     count++)
		error = trim_oldest(namespace);
	*has_dropped = count > 0;
	return error;
}

int
history_trim_to(struct namespace *namespace, uint64_t id)
{
	const struct change_chunk *oldest = &namespace->history.oldest;
	int error = SYNOD_OK;

	while (error == SYNOD_OK && oldest->id != 0 && oldest->id <= id)
		error = trim_oldest(namespace);
	return error;
}

int
history_drop(struct namespace *namespace)
{
	struct history *history = &namespace->history;
	int error = history->open.count > 0 ? close_chunk(namespace, false) : SYNOD_OK;

	history->start = 0;
	listings_fini(&namespace->listings);
	kv_results_fini(&namespace->kv_results);
	return error == SYNOD_OK ? history_trim_to(namespace, UINT64_MAX) : error;
}

/* ---- what cuts write later ---- */

int
history_leave_room(struct namespace *namespace, uint64_t count, uint64_t *chunk, uint64_t *ordinal)
{
	struct history *history = &namespace->history;
	int error = history->open.count > 0 ? close_chunk(namespace, false)
	                                    : history_write_back(namespace);

	if (error != SYNOD_OK)
		return error;
	buffer_clear(&history->closed); /* it is not followed by the open one */
	*chunk = history->open.id;
	*ordinal = history->ordinal;
	history->open.id += count; /* a slice has one change at least */
	history->ordinal += count;
	history->closed_revision = revision_of_command(namespace);
	history->is_relieved = true;
	history->start = 0;
	namespace->revision = revision_of_command(namespace);
	return history->oldest.id == 0 ? describe(namespace, *chunk, &history->oldest) : SYNOD_OK;
}

int
history_fill(struct namespace *namespace, struct cut *cut, uint64_t count, struct slice changes)
{
	struct history *history = &namespace->history;
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_CHANGE_WRITE);
	struct change_chunk chunk = {
		.id = cut->chunk,
		.last_revision = cut->revision,
		.count = count,
		.uptime_ms = cut->uptime_ms,
		.size = changes.size,
	};

	bind_u64(statement, 1, chunk.id);
	bind_u64(statement, 2, chunk.last_revision);
	bind_u64(statement, 3, chunk.count);
	bind_u64(statement, 4, chunk.uptime_ms);
	bind_bytes(statement, 5, changes);
	history->count += count;
	history->bytes += changes.size;
	if (history->oldest.id == cut->chunk)
		history->oldest = chunk;
	cut->chunk++;
	return statement_run(namespace, STATEMENT_CHANGE_WRITE);
}

/* ---- the end of a command ---- */

void
history_begin_command(struct namespace *namespace)
{
	struct history *history = &namespace->history;

	history->start = history->changes.size;
	history->is_relieved = false;
}

void
history_note_command(struct namespace *namespace, struct slice command)
{
	namespace->holding.command = command;
}

int
history_end_command(struct namespace *namespace)
{
	struct history *history = &namespace->history;
	int error = SYNOD_OK;

	namespace->holding.command = (struct slice){NULL, 0};
	history->ordinal = 0;
	history->last = (struct slice){NULL, history->changes.size - history->start};
	if (history->last.size > 0)
		history->last.bytes = history->changes.bytes + history->start;
	if (history->changes.size >= namespace->options.chunk_bytes)
		error = close_chunk(namespace, true);
	for (unsigned i = 0; i < TRIM_SLICE && error == SYNOD_OK && is_due(namespace); i++)
		error = trim_oldest(namespace);
	return error;
}

void
history_fini(struct namespace *namespace)
{
	buffer_fini(&namespace->history.changes);
	buffer_fini(&namespace->history.closed);
	buffer_fini(&namespace->history_rows.changes);
	free(namespace->history_rows.chunks);
	held_fini(&namespace->holding);
}

/* ---- reading ---- */

static int
load_open_chunk(struct namespace *namespace)
{
	struct history *history = &namespace->history;
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_CHANGE_READ);
	struct slice changes;
	bool has_row;
	int error;

	bind_u64(statement, 1, history->open.id);
	error = statement_step(namespace, STATEMENT_CHANGE_READ, &has_row);
	if (error != SYNOD_OK || !has_row)
		return error;
	history->open.last_revision = column_u64(statement, 0);
	history->open.count = column_u64(statement, 1);
	history->open.uptime_ms = column_u64(statement, 2);
	changes = column_bytes(statement, 3);
	buffer_append(&history->changes, changes.bytes, changes.size);
	CHECK(!history->changes.failed);
	statement_reset(namespace, STATEMENT_CHANGE_READ);
	return SYNOD_OK;
}

int
history_load(struct namespace *namespace)
{
	struct history *history = &namespace->history;
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_CHANGE_LAST);
	const struct cut_table *cuts = &namespace->cuts;
	bool has_row;
	int error = load_open_chunk(namespace);

	if (error == SYNOD_OK)
		error = held_load(namespace);
	if (error == SYNOD_OK)
		error = describe(namespace, 0, &history->oldest);
	if (error != SYNOD_OK)
		return error;
	bind_u64(statement, 1, history->open.id);
	error = statement_step(namespace, STATEMENT_CHANGE_LAST, &has_row);
	if (error != SYNOD_OK)
		return error;
	if (has_row && column_u64(statement, 0) > history->closed_revision)
		history->closed_revision = column_u64(statement, 0);
	statement_reset(namespace, STATEMENT_CHANGE_LAST);
	if (cuts->count > 0 && cuts->cuts[cuts->count - 1].revision > history->closed_revision)
		history->closed_revision = cuts->cuts[cuts->count - 1].revision;
	return SYNOD_OK;
}

struct reading {
	struct history_range range;
	bool (*each)(void *context, const struct change *change);
	void *context;
	bool go_on; /* until EACH has seen enough */
};

static bool
is_before(const struct change *change, const struct history_range *range)
{
	return change->revision < range->from ||
	       (change->revision == range->from && change->ordinal < range->ordinal);
}

static int
each_in_chunk(struct namespace *namespace, struct slice packed, struct reading *reading)
{
	const struct history_range *range = &reading->range;
	struct cursor cursor;

	cursor_init(&cursor, packed);
	while (reading->go_on && cursor.at < cursor.end) {
		struct change change;

		change_decode(&cursor, &change);
		if (cursor.failed)
			return fault_corrupt(namespace, "a chunk of the change history is damaged");
		if (!is_before(&change, range))
			reading->go_on = reading->each(reading->context, &change);
	}
	return SYNOD_OK;
}

/* Read the held chunks from *NEXT on whose ids are below END, and advance *NEXT. */
static int
each_held(struct namespace *namespace, const struct held_chunk **next, uint64_t end,
          struct reading *reading)
{
	int error = SYNOD_OK;

	while (error == SYNOD_OK && reading->go_on && *next != NULL &&
	       (*next)->head.chunk.id < end) {
		struct slice changes = {(*next)->changes, (*next)->head.chunk.size};

		if (changes.bytes == NULL)
			return fault_corrupt(namespace, "the change history has not been rebuilt");
		error = each_in_chunk(namespace, changes, reading);
		*next = held_next(namespace, *next);
	}
	return error;
}

/* Advance *FIRST to the last row below END that begins before the start of RANGE.  Otherwise
 * reading a large revision in parts would take quadratic time. */
static int
seek_chunk(struct namespace *namespace, const struct history_range *range, uint64_t *first,
           uint64_t end)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_CHANGE_EACH);

	if (end > namespace->history.open.id)
		end = namespace->history.open.id;
	while (range->ordinal >= SEEK_ORDINAL_MIN && *first + 1 < end) {
		uint64_t middle = *first + ((end - *first) / 2);
		struct change change = {0};
		struct cursor cursor;
		bool has_row;
		int error;

		bind_u64(statement, 1, range->from);
		bind_u64(statement, 2, middle);
		bind_u64(statement, 3, end);
		error = statement_step(namespace, STATEMENT_CHANGE_EACH, &has_row);
		if (error != SYNOD_OK)
			return error;
		if (has_row) {
			cursor_init(&cursor, column_bytes(statement, 0));
			change_decode(&cursor, &change);
		}
		if (has_row && is_before(&change, range))
			*first = column_u64(statement, 1);
		else
			end = middle;
		statement_reset(namespace, STATEMENT_CHANGE_EACH);
	}
	return SYNOD_OK;
}

/* Those that are written down or held, with ids from FIRST up to END, exclusive. */
static int
each_chunk(struct namespace *namespace, uint64_t first, uint64_t end, struct reading *reading)
{
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_CHANGE_EACH);
	int error = seek_chunk(namespace, &reading->range, &first, end);
	const struct held_chunk *next = held_find(namespace, first, reading->range.from);
	bool has_row = true;

	bind_u64(statement, 1, reading->range.from);
	bind_u64(statement, 2, first);
	bind_u64(statement, 3, end);
	while (reading->go_on && error == SYNOD_OK && has_row) {
		error = statement_step(namespace, STATEMENT_CHANGE_EACH, &has_row);
		if (error == SYNOD_OK)
			error = each_held(namespace, &next,
			                  has_row ? column_u64(statement, 1) : end, reading);
		if (error == SYNOD_OK && has_row)
			error = each_in_chunk(namespace, column_bytes(statement, 0), reading);
	}
	statement_reset(namespace, STATEMENT_CHANGE_EACH);
	return error;
}

static bool
is_wanted(const struct cut *cut, const struct history_range *range)
{
	struct slice path = {(const uint8_t *)cut->path, cut->path_size};

	if (cut->chunk == 0 || cut->revision < range->from || range->is_written)
		return false;
	return range->path.bytes == NULL || path_is_within(range->path, path) ||
	       path_is_within(path, range->path);
}

/* The chunks, and where room was left among them the changes that cuts have not written yet. */
static int
each_in_rows(struct namespace *namespace, struct reading *reading)
{
	uint64_t first = 0;
	int error = history_write_back(namespace);

	for (size_t i = 0; i < namespace->cuts.count && error == SYNOD_OK && reading->go_on; i++) {
		const struct cut *cut = &namespace->cuts.cuts[i];
		bool is_first = cut->revision == reading->range.from;

		if (!is_wanted(cut, &reading->range))
			continue;
		error = each_chunk(namespace, first, cut->chunk, reading);
		if (error == SYNOD_OK && reading->go_on)
			error = cut_each_change(namespace, cut,
			                        is_first ? reading->range.ordinal : 0,
			                        reading->each, reading->context, &reading->go_on);
		first = cut->chunk;
	}
	if (error == SYNOD_OK && reading->go_on)
		error = each_chunk(namespace, first, INT64_MAX, reading);
	return error;
}

int
history_each_in(struct namespace *namespace, const struct history_range *range,
                bool (*each)(void *context, const struct change *change), void *context)
{
	struct reading reading = {.range = *range, .each = each, .context = context, .go_on = true};

	/* Most look for what has just happened: that is in memory. */
	if (range->from > namespace->history.closed_revision)
		return each_in_chunk(namespace, buffer_slice(&namespace->history.changes),
		                     &reading);
	return each_in_rows(namespace, &reading);
}

int
history_each(struct namespace *namespace, uint64_t from,
             bool (*each)(void *context, const struct change *change), void *context)
{
	return history_each_in(namespace, &(struct history_range){.from = from}, each, context);
}

/* ---- for watches ---- */

struct slice
namespace_last_changes(const struct namespace *namespace, bool *is_whole)
{
	*is_whole = !namespace->history.is_relieved;
	return namespace->history.last;
}

uint64_t
namespace_history_from(const struct namespace *namespace)
{
	return namespace->history.from;
}

int
namespace_each_change(struct namespace *namespace, uint64_t from,
                      bool (*each)(void *context, const struct change *change), void *context)
{
	return history_each(namespace, from, each, context);
}

int
namespace_each_change_at(struct namespace *namespace, uint64_t from, uint64_t ordinal,
                         bool (*each)(void *context, const struct change *change), void *context)
{
	return history_each_in(namespace, &(struct history_range){.from = from, .ordinal = ordinal},
	                       each, context);
}

int
namespace_each_written_change(struct namespace *namespace, uint64_t from,
                              bool (*each)(void *context, const struct change *change),
                              void *context)
{
	return history_each_in(namespace, &(struct history_range){.from = from, .is_written = true},
	                       each, context);
}
