/* Pieces of a copy of the database, as they arrive. */
#include "shared/protocol/piece.h"

#include "shared/base/error.h"
#include "shared/protocol/fields.h"

static void
read_run(struct cursor *cursor, uint64_t *offset, struct slice *bytes)
{
	struct fields fields = fields_enter(cursor, 2);

	*offset = field_u64(&fields);
	*bytes = field_binary(&fields);
	fields_leave(&fields);
}

static void
read_ballot(struct fields *fields, uint64_t ballot[3])
{
	struct fields numbers;

	if (!fields_next(fields))
		return;
	numbers = fields_enter(fields->cursor, 3);
	for (unsigned i = 0; i < 3; i++)
		ballot[i] = field_u64(&numbers);
	fields_leave(&numbers);
}

/* Go over all runs, so that nobody has to doubt them later. */
static void
check_runs(struct cursor *cursor, struct piece *piece)
{
	piece->run_count = cursor_array(cursor);
	piece->runs = *cursor;
	for (uint32_t i = 0; i < piece->run_count && !cursor->failed; i++) {
		struct slice bytes;
		uint64_t offset;

		read_run(cursor, &offset, &bytes);
		if (offset > piece->size_bytes || bytes.size > piece->size_bytes - offset)
			cursor_fail(cursor);
	}
	cursor_leave(cursor);
}

int
piece_decode(struct slice result, struct piece *piece)
{
	struct cursor cursor;
	struct fields fields;

	*piece = (struct piece){0};
	cursor_init(&cursor, result);
	fields = fields_enter(&cursor, 5);
	piece->copy = field_u64(&fields);
	piece->revision = field_u64(&fields);
	piece->size_bytes = field_u64(&fields);
	piece->next = field_u64(&fields);
	if (fields_next(&fields))
		check_runs(&cursor, piece);
	read_ballot(&fields, piece->promised);
	fields_leave(&fields);
	if (piece->copy == 0)
		cursor_fail(&cursor);
	return cursor_finish(&cursor);
}

bool
piece_next_run(struct piece *piece, uint64_t *offset, struct slice *bytes)
{
	if (piece->run_count == 0)
		return false;
	piece->run_count--;
	read_run(&piece->runs, offset, bytes);
	return true;
}
