/*
 * Stores the outlines of held chunks, and gets the chunks back after the namespace is opened.
 *
 * The table change_outline exists once a chunk has been held.  Each row has the outlines of one
 * commit, under the id of its last chunk, and is deleted when all of its chunks are retired.
 */
#include <stdlib.h>

#include "server/namespace/history/held.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* ---- writing ---- */

static int
write_outlines(struct namespace *namespace)
{
	struct holding *holding = &namespace->holding;
	sqlite3_stmt *statement;
	int error =
		holding->has_table ? SYNOD_OK : statement_run(namespace, STATEMENT_OUTLINE_CREATE);

	if (error != SYNOD_OK)
		return error;
	holding->has_table = true;
	statement = statement_of(namespace, STATEMENT_OUTLINE_WRITE);
	bind_u64(statement, 1, holding->outlines_last_id);
	bind_bytes(statement, 2, buffer_slice(&holding->outlines));
	return statement_run(namespace, STATEMENT_OUTLINE_WRITE);
}

int
held_write_back(struct namespace *namespace)
{
	struct holding *holding = &namespace->holding;
	const struct held_chunk *oldest = held_find(namespace, 0, 0);
	int error = SYNOD_OK;

	if (holding->has_table && holding->queue.first > holding->written_first) {
		bind_u64(statement_of(namespace, STATEMENT_OUTLINE_DELETE), 1,
		         oldest != NULL ? oldest->head.chunk.id : INT64_MAX);
		error = statement_run(namespace, STATEMENT_OUTLINE_DELETE);
	}
	if (error == SYNOD_OK && oldest != NULL && holding->outlines.size > 0)
		error = write_outlines(namespace);
	if (error != SYNOD_OK)
		return error;
	holding->written_first = holding->queue.first;
	buffer_clear(&holding->outlines);
	return SYNOD_OK;
}

/* ---- loading ---- */

typedef int outline_visitor(struct namespace *namespace, const struct outline *outline,
                            void *context);

static int
each_in_row(struct namespace *namespace, struct slice row, outline_visitor *visit, void *context)
{
	struct cursor cursor;
	int error = SYNOD_OK;

	cursor_init(&cursor, row);
	while (cursor.at < cursor.end && error == SYNOD_OK) {
		struct outline outline;

		outline_decode(&cursor, &outline);
		if (cursor.failed)
			return fault_corrupt(namespace,
			                     "an outline of the change history is damaged");
		error = visit(namespace, &outline, context);
	}
	return error;
}

static int
each_outline(struct namespace *namespace, outline_visitor *visit, void *context)
{
	sqlite3_stmt *statement;
	bool has_row = true;
	int error = SYNOD_OK;

	if (!namespace->holding.has_table)
		return SYNOD_OK;
	statement = statement_of(namespace, STATEMENT_OUTLINE_EACH);
	while (error == SYNOD_OK && has_row) {
		error = statement_step(namespace, STATEMENT_OUTLINE_EACH, &has_row);
		if (error == SYNOD_OK && has_row)
			error = each_in_row(namespace, column_bytes(statement, 0), visit, context);
	}
	statement_reset(namespace, STATEMENT_OUTLINE_EACH);
	return error;
}

static int
has_row(struct namespace *namespace, enum statement statement, bool *result)
{
	int error = statement_step(namespace, statement, result);

	statement_reset(namespace, statement);
	return error;
}

/* The first row may begin with chunks that were retired. */
static int
load_head(struct namespace *namespace, const struct outline *outline, void *context)
{
	const struct change_chunk *chunk = &outline->head.chunk;
	struct held_chunks *queue = context;
	bool is_retired = chunk->last_revision < namespace->history.from;
	int error = SYNOD_OK;

	if (chunk->id >= namespace->history.open.id ||
	    (queue->count > 0 && chunk->id <= queue->chunks[queue->count - 1].head.chunk.id))
		return fault_corrupt(namespace,
		                     "the outlines of the change history are out of order");
	if (!is_retired && queue->count == 0) {
		sqlite3_stmt *statement = statement_of(namespace, STATEMENT_CHANGE_FIRST);

		bind_u64(statement, 1, chunk->id);
		bind_u64(statement, 2, chunk->id + 1);
		error = has_row(namespace, STATEMENT_CHANGE_FIRST, &is_retired);
	}
	if (error != SYNOD_OK || is_retired)
		return error;
	held_append(queue, &outline->head);
	namespace->history.closed_revision = chunk->last_revision;
	return SYNOD_OK;
}

int
held_load(struct namespace *namespace)
{
	struct holding *holding = &namespace->holding;
	int error = has_row(namespace, STATEMENT_OUTLINE_TABLE, &holding->has_table);

	holding->row_id = namespace->history.open.id;
	return error == SYNOD_OK ? each_outline(namespace, load_head, &holding->queue) : error;
}

/* ---- getting the changes back ---- */

/* The history has no gaps, so everything before a lost chunk is dropped too. */
static int
drop_lost(struct namespace *namespace, bool *has_lost)
{
	const struct held_chunks *queue = &namespace->holding.queue;
	size_t end = queue->count;

	while (end > queue->first && queue->chunks[end - 1].changes != NULL)
		end--;
	*has_lost = end > queue->first;
	return *has_lost ? history_trim_to(namespace, queue->chunks[end - 1].head.chunk.id)
	                 : SYNOD_OK;
}

struct rebuild {
	command_reader *read;
	void *context;
	size_t next; /* in the queue */
};

static int
expand(struct namespace *namespace, const struct outline *outline, void *context)
{
	struct held_chunks *queue = &namespace->holding.queue;
	struct rebuild *rebuild = context;

	if (rebuild->next < queue->count &&
	    queue->chunks[rebuild->next].head.chunk.id == outline->head.chunk.id)
		queue->chunks[rebuild->next++].changes =
			outline_expand(outline, rebuild->read, rebuild->context);
	return SYNOD_OK;
}

int
namespace_rebuild_held(struct namespace *namespace, command_reader *read, void *context,
                       bool *has_lost)
{
	int error = each_outline(namespace, expand, &(struct rebuild){read, context, 0});

	*has_lost = false;
	return error == SYNOD_OK ? drop_lost(namespace, has_lost) : error;
}

struct held_chunks *
namespace_detach_held(struct namespace *namespace)
{
	struct held_chunks *chunks = check_malloc(sizeof *chunks);

	*chunks = namespace->holding.queue;
	namespace->holding.queue = (struct held_chunks){0};
	return chunks;
}

int
namespace_adopt_held(struct namespace *namespace, struct held_chunks *old, bool *has_lost)
{
	struct held_chunks *queue = &namespace->holding.queue;
	size_t next = 0;

	for (size_t i = 0; old != NULL && i < old->count; i++) {
		struct held_chunk *from = &old->chunks[i];

		while (next < queue->count &&
		       queue->chunks[next].head.chunk.id < from->head.chunk.id)
			next++;
		if (next == queue->count ||
		    queue->chunks[next].head.checksum != from->head.checksum ||
		    queue->chunks[next].head.chunk.size != from->head.chunk.size)
			continue;
		queue->chunks[next++].changes = from->changes;
		from->changes = NULL;
	}
	return drop_lost(namespace, has_lost);
}

void
held_chunks_free(struct held_chunks *chunks)
{
	if (chunks == NULL)
		return;
	held_chunks_fini(chunks);
	free(chunks);
}
