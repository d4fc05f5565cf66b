/* Pieces of a copy: read back whole, and refused where they lie. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shared/base/error.h"
#include "shared/protocol/piece.h"

/* [copy, 5, size, next, [[0, "ab"], [OFFSET, "cd"]]] */
static void
pack_piece(struct buffer *out, uint64_t copy, uint64_t size, uint64_t offset)
{
	pack_array(out, 5);
	pack_u64(out, copy);
	pack_u64(out, 5);
	pack_u64(out, size);
	pack_u64(out, 9);
	pack_array(out, 2);
	pack_array(out, 2);
	pack_u64(out, 0);
	pack_binary(out, slice_of("ab"));
	pack_array(out, 2);
	pack_u64(out, offset);
	pack_binary(out, slice_of("cd"));
}

static void
a_piece_is_read_run_by_run(void **state)
{
	struct buffer packed = BUFFER_EMPTY;
	struct piece piece;
	struct slice bytes;
	uint64_t offset;

	(void)state;
	pack_piece(&packed, 1, 10, 8);
	assert_int_equal(piece_decode(buffer_slice(&packed), &piece), SYNOD_OK);
	assert_int_equal(piece.copy, 1);
	assert_int_equal(piece.revision, 5);
	assert_int_equal(piece.size_bytes, 10);
	assert_int_equal(piece.next, 9);
	assert_true(piece_next_run(&piece, &offset, &bytes));
	assert_int_equal(offset, 0);
	assert_true(slice_equal(bytes, slice_of("ab")));
	assert_true(piece_next_run(&piece, &offset, &bytes));
	assert_int_equal(offset, 8);
	assert_true(slice_equal(bytes, slice_of("cd")));
	assert_false(piece_next_run(&piece, &offset, &bytes));
	buffer_fini(&packed);
}

static void
members_tell_each_other_what_they_have_promised(void **state)
{
	struct buffer packed = BUFFER_EMPTY;
	struct piece piece;

	(void)state;
	pack_array(&packed, 6);
	for (uint64_t i = 1; i <= 4; i++)
		pack_u64(&packed, i);
	pack_array(&packed, 0);
	pack_array(&packed, 3);
	for (uint64_t i = 7; i <= 9; i++)
		pack_u64(&packed, i);
	assert_int_equal(piece_decode(buffer_slice(&packed), &piece), SYNOD_OK);
	assert_int_equal(piece.promised[0], 7);
	assert_int_equal(piece.promised[1], 8);
	assert_int_equal(piece.promised[2], 9);
	buffer_fini(&packed);
}

static void
pieces_that_cannot_be_are_refused(void **state)
{
	static const struct {
		uint64_t copy, size, offset;
	} wrong[] = {
		{0, 10, 8},          /* of no copy */
		{1, 10, 9},          /* reaches beyond the file */
		{1, 10, 11},         /* begins beyond it */
		{1, 10, UINT64_MAX}, /* so that its end wraps around */
		{1, 1, 0},
	};
	struct piece piece;

	(void)state;
	for (unsigned i = 0; i < sizeof wrong / sizeof *wrong; i++) {
		struct buffer packed = BUFFER_EMPTY;

		pack_piece(&packed, wrong[i].copy, wrong[i].size, wrong[i].offset);
		assert_int_equal(piece_decode(buffer_slice(&packed), &piece), SYNOD_BAD_MESSAGE);
		for (size_t cut = 0; cut < packed.size; cut++)
			assert_int_equal(piece_decode((struct slice){packed.bytes, cut}, &piece),
			                 SYNOD_BAD_MESSAGE);
		buffer_fini(&packed);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_piece_is_read_run_by_run),
		cmocka_unit_test(members_tell_each_other_what_they_have_promised),
		cmocka_unit_test(pieces_that_cannot_be_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
