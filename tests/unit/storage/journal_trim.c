/* The journal's front: trimming it, beginning it anew, and telling either from a loss. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "server/storage/journal/journal_format.h"
#include "shared/base/error.h"
#include "tests/support/journal_fixture.h"

#define SEGMENT_BYTES ((size_t)12 << 10)

static struct journal_fixture *fixture;

static int
set_up(void **state)
{
	(void)state;
	fixture = calloc(1, sizeof *fixture);
	fixture_init(fixture, 1, SEGMENT_BYTES);
	return fixture_open(fixture, 0);
}

static int
tear_down(void **state)
{
	(void)state;
	fixture_fini(fixture);
	free(fixture);
	return 0;
}

static bool
has_segment(uint32_t number)
{
	return memory_disk_content(fixture->disk, fixture_segment(number)).bytes != NULL;
}

static uint32_t
first_segment(void)
{
	uint32_t number = 1;

	while (!has_segment(number))
		number++;
	return number;
}

static void
reopen(uint64_t applied)
{
	assert_int_equal(fixture_open(fixture, applied), SYNOD_OK);
	assert_string_equal(fixture->why, "");
	assert_int_equal(fixture->recovered.first_slot, journal_base(fixture->journal) + 1);
	assert_true(fixture_holds(fixture, &fixture->committed, 64, 1 << 20));
}

static void
removes_what_lies_wholly_below_the_slot(void **state)
{
	struct entry *entry;
	uint32_t count;

	(void)state;
	fixture_fill(fixture, 30, 6);
	assert_int_equal(fixture_trim(fixture, 90, 0), SYNOD_OK);
	uint64_t base = journal_base(fixture->journal);
	assert_true(base > 0);
	assert_true(base <= 90);
	assert_true(first_segment() > 1);
	assert_int_equal(journal_read(fixture->journal, base, 1, 100, &entry, &count),
	                 SYNOD_NOT_FOUND);
	reopen(90);
	assert_int_equal(journal_base(fixture->journal), base);
	fixture_fill(fixture, 10, 6);
	reopen(90);
}

static void
keeps_as_much_as_it_is_told(void **state)
{
	(void)state;
	fixture_fill(fixture, 60, 6);
	uint64_t before = journal_bytes(fixture->journal);
	assert_int_equal(fixture_trim(fixture, 360, before), SYNOD_OK);
	assert_true(has_segment(1));
	assert_int_equal(fixture_trim(fixture, 360, before / 2), SYNOD_OK);
	uint64_t after = journal_bytes(fixture->journal);
	assert_true(after >= before / 2);
	assert_true(after < before / 2 + 2 * SEGMENT_BYTES);
	reopen(360);
	assert_int_equal(journal_bytes(fixture->journal), after);
}

/* The first release reads the journal as long as nothing has been trimmed. */
static void
a_journal_that_was_never_trimmed_has_nothing_new_in_it(void **state)
{
	struct journal_record record;

	(void)state;
	fixture_fill(fixture, 30, 6);
	assert_int_equal(fixture_trim(fixture, 0, 0), SYNOD_OK);
	assert_int_equal(fixture_trim(fixture, 180, SIZE_MAX), SYNOD_OK);
	struct slice bytes = memory_disk_content(fixture->disk, fixture_segment(1));
	for (size_t at = JOURNAL_HEADER_SIZE;
	     journal_record_parse(bytes.bytes + at, bytes.size - at, &record);
	     at = (size_t)journal_record_end(at, &record)) {
		assert_true(record.type <= RECORD_CONTINUE);
		if (record.type == RECORD_END)
			assert_true(journal_is_zero(record.payload.bytes + 24, 8));
	}
}

static void
a_lost_segment_is_not_taken_for_a_trimmed_one(void **state)
{
	(void)state;
	fixture_fill(fixture, 40, 6);
	assert_int_equal(fixture_trim(fixture, 100, 0), SYNOD_OK);
	uint32_t first = first_segment();
	fixture_close(fixture);
	assert_int_equal(fixture->disk->ops->remove(fixture->disk, fixture_segment(first)),
	                 SYNOD_OK);
	assert_int_equal(fixture_open(fixture, 100), SYNOD_CORRUPT);
	assert_non_null(strstr(fixture->why, fixture_segment(first)));
	assert_non_null(strstr(fixture->why, "missing"));
}

static void
a_trimmed_segment_that_comes_back_goes_again(void **state)
{
	(void)state;
	fixture_fill(fixture, 60, 6);
	struct slice content = memory_disk_content(fixture->disk, fixture_segment(1));
	uint8_t *copy = malloc(content.size);
	memcpy(copy, content.bytes, content.size);
	assert_int_equal(fixture_trim(fixture, 300, 0), SYNOD_OK);
	assert_true(first_segment() > 2);
	fixture_close(fixture);
	memory_disk_put(fixture->disk, fixture_segment(1), (struct slice){copy, content.size});
	free(copy);
	reopen(300);
	assert_false(has_segment(1));
}

static void
begins_anew_behind_a_snapshot_that_goes_further(void **state)
{
	(void)state;
	fixture_fill(fixture, 5, 6);
	fixture_begin(fixture, 1000);
	assert_int_equal(fixture_commit(fixture), SYNOD_OK);
	assert_int_equal(journal_length(fixture->journal), 1000);
	reopen(1000);
	assert_int_equal(fixture->recovered.length, 1000);
	assert_int_equal(fixture->recovered.first_slot, 1001);
	assert_true(ballot_equal(fixture->recovered.accepted, fixture->committed.accepted));
	fixture_fill(fixture, 30, 6);
	assert_int_equal(fixture_trim(fixture, 1000, 0), SYNOD_OK);
	assert_true(first_segment() > 1);
	reopen(1000);
}

static void
keeps_what_a_snapshot_does_not_reach(void **state)
{
	(void)state;
	fixture_fill(fixture, 5, 6);
	fixture_begin(fixture, 13);
	assert_int_equal(fixture_commit(fixture), SYNOD_OK);
	assert_int_equal(journal_length(fixture->journal), 30);
	reopen(13);
	assert_int_equal(fixture->recovered.tail_first, 14);
}

static void
learns_of_a_snapshot_when_it_is_opened(void **state)
{
	(void)state;
	fixture_fill(fixture, 5, 6);
	fixture->options.base = 20;
	fixture->committed.base_min = fixture->committed.base_max = 20;
	reopen(20);
	assert_int_equal(fixture->recovered.tail_first, 21);
	assert_int_equal(fixture->recovered.length, 30);
	fixture->options.base = 500;
	fixture->committed.base_min = fixture->committed.base_max = 500;
	fixture->committed.length = 500;
	reopen(500);
	assert_int_equal(fixture->recovered.length, 500);
	assert_int_equal(fixture->recovered.tail_first, 501);
	fixture->options.base = 0;
	reopen(500);
	fixture_fill(fixture, 2, 6);
	reopen(500);
}

/* The end mark says what the damaged batch had begun behind. */
static void
survives_damage_to_the_beginning_itself(void **state)
{
	struct journal_record record = {0};
	size_t at = JOURNAL_HEADER_SIZE;

	(void)state;
	fixture_fill(fixture, 1, 6);
	fixture_begin(fixture, 1000);
	assert_int_equal(fixture_commit(fixture), SYNOD_OK);
	fixture_fill(fixture, 1, 3);
	fixture_close(fixture);
	struct slice bytes = memory_disk_content(fixture->disk, fixture_segment(1));
	while (journal_record_parse(bytes.bytes + at, bytes.size - at, &record) &&
	       record.type != RECORD_BEGIN)
		at = (size_t)journal_record_end(at, &record);
	assert_int_equal(record.type, RECORD_BEGIN);
	memory_disk_flip(fixture->disk, fixture_segment(1), at + 33, 4);
	reopen(1000);
	assert_int_equal(fixture->recovered.damaged_first, 0);
}

/* Its first batch, which says where the journal begins, is not there yet. */
static void
a_fault_right_after_a_segment_was_made_is_no_loss(void **state)
{
	unsigned made = 0;

	for (unsigned operation = 1; operation <= 40; operation++) {
		tear_down(state);
		set_up(state);
		fixture->options.passes_over = true;
		fixture_fill(fixture, 30, 6);
		assert_int_equal(fixture_trim(fixture, 150, 0), SYNOD_OK);
		uint32_t last = first_segment();
		while (has_segment(last + 1))
			last++;
		memory_disk_fail_at(fixture->disk, operation, SYNOD_IO);
		for (int error = SYNOD_OK; error == SYNOD_OK;) {
			fixture_append(fixture, 6);
			error = fixture_commit(fixture);
		}
		made += has_segment(last + 1);
		memory_disk_crash(fixture->disk, CRASH_KEEP);
		if (fixture_open(fixture, fixture->committed.length) != SYNOD_OK)
			fail_msg("operation %u: %s", operation, fixture->why);
	}
	assert_true(made > 0);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(removes_what_lies_wholly_below_the_slot),
		TEST(keeps_as_much_as_it_is_told),
		TEST(a_journal_that_was_never_trimmed_has_nothing_new_in_it),
		TEST(a_lost_segment_is_not_taken_for_a_trimmed_one),
		TEST(a_trimmed_segment_that_comes_back_goes_again),
		TEST(begins_anew_behind_a_snapshot_that_goes_further),
		TEST(keeps_what_a_snapshot_does_not_reach),
		TEST(learns_of_a_snapshot_when_it_is_opened),
		TEST(survives_damage_to_the_beginning_itself),
		TEST(a_fault_right_after_a_segment_was_made_is_no_loss),
	};
#undef TEST
	return cmocka_run_group_tests_name("storage/journal_trim", tests, NULL, NULL);
}
