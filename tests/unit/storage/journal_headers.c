/* Segment headers that are damaged, written by a newer release, or do not fit their neighbours. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "server/storage/bytes.h"
#include "server/storage/journal/journal_format.h"
#include "shared/base/error.h"
#include "tests/support/journal_fixture.h"

#define SEGMENT_BYTES   ((size_t)12 << 10)
#define LENGTH          480
#define APPLIED         470
#define FORMAT_OFFSET   8
#define CHECKSUM_OFFSET 120

static struct journal_fixture *fixture;

static int
set_up(void **state)
{
	(void)state;
	fixture = calloc(1, sizeof *fixture);
	assert_non_null(fixture);
	fixture_init(fixture, 1, SEGMENT_BYTES);
	fixture->options.tail_entries = 8;
	int error = fixture_open(fixture, 0);
	fixture_fill(fixture, LENGTH / 6, 6);
	fixture_close(fixture);
	return error;
}

static int
tear_down(void **state)
{
	(void)state;
	fixture_fini(fixture);
	free(fixture);
	return 0;
}

static struct journal_header
header_of(uint32_t segment)
{
	struct slice content = memory_disk_content(fixture->disk, fixture_segment(segment));
	struct journal_header header;

	assert_int_equal(journal_header_decode(content.bytes, &header), SYNOD_OK);
	return header;
}

static void
write_header(uint32_t segment, const uint8_t bytes[JOURNAL_HEADER_SIZE])
{
	memory_disk_poke(fixture->disk, fixture_segment(segment), 0,
	                 (struct slice){bytes, JOURNAL_HEADER_SIZE});
}

static void
assert_refused(const char *file, const char *reason)
{
	assert_int_equal(fixture_open(fixture, APPLIED), SYNOD_CORRUPT);
	if (!strstr(fixture->why, file) || !strstr(fixture->why, reason))
		fail_msg("expected %s and '%s' in: %s", file, reason, fixture->why);
}

/* SYNOD_NOT_FOUND means that one more skipped segment was loaded. */
static int
read_slot(uint64_t slot)
{
	struct entry *entry = NULL;
	int error = SYNOD_NOT_FOUND;
	uint32_t count;

	for (unsigned i = 0; i < 100 && error == SYNOD_NOT_FOUND; i++)
		error = journal_read(fixture->journal, slot, 1, 100, &entry, &count);
	if (error == SYNOD_OK)
		entry_release(entry);
	return error;
}

static void
a_newer_format_asks_for_an_upgrade(void **state)
{
	struct journal_header header = header_of(2);
	uint8_t bytes[JOURNAL_HEADER_SIZE];

	(void)state;
	journal_header_encode(&header, bytes);
	bytes[FORMAT_OFFSET]++;
	put_u64(bytes + CHECKSUM_OFFSET, XXH3_64bits(bytes, CHECKSUM_OFFSET));
	write_header(2, bytes);
	assert_refused("00000002.seg", "newer format: upgrade synodd");

	/* The refusal has changed nothing. */
	journal_header_encode(&header, bytes);
	write_header(2, bytes);
	assert_int_equal(fixture_open(fixture, APPLIED), SYNOD_OK);
	assert_true(fixture_holds(fixture, &fixture->committed, 64, 1 << 20));
}

static void
a_first_segment_must_begin_with_the_first_record(void **state)
{
	struct journal_header header = header_of(1);
	uint8_t bytes[JOURNAL_HEADER_SIZE];

	(void)state;
	header.number++;
	journal_header_encode(&header, bytes);
	write_header(1, bytes);
	assert_refused("00000001.seg", "is not the start of a journal");
}

static void
overlapping_segments_are_refused(void **state)
{
	struct journal_header header = header_of(3);
	uint8_t bytes[JOURNAL_HEADER_SIZE];

	(void)state;
	header.number--;
	journal_header_encode(&header, bytes);
	write_header(3, bytes);
	assert_refused("00000002.seg", "but the next segment begins with record");
}

static void
a_damaged_header_is_found_in_a_segment_that_would_be_skipped(void **state)
{
	(void)state;
	fixture->options.passes_over = true;
	memory_disk_flip(fixture->disk, fixture_segment(2), CHECKSUM_OFFSET, 1);
	assert_refused("00000002.seg", "header (offset 0) is damaged");
}

static void
a_skipped_segment_that_is_lost_later_costs_only_the_slots_up_to_its_end(void **state)
{
	uint64_t kept = header_of(3).first_slot;

	(void)state;
	fixture->options.passes_over = true;
	assert_int_equal(fixture_open(fixture, APPLIED), SYNOD_OK);
	memory_disk_flip(fixture->disk, fixture_segment(2), CHECKSUM_OFFSET, 1);
	assert_int_equal(read_slot(1), SYNOD_CORRUPT);
	for (uint64_t slot = 1; slot < kept; slot++)
		assert_int_equal(read_slot(slot), SYNOD_CORRUPT);
	fixture_fill(fixture, 10, 6);
	assert_true(
		fixture_has_slots(fixture, &fixture->committed, kept, LENGTH + 60, 64, 1 << 20));
}

static void
only_an_untrimmed_journal_can_rebuild_a_database(void **state)
{
	const char *directory = fixture->options.directory;

	(void)state;
	assert_true(journal_begins_at_first(fixture->disk, directory));
	memory_disk_flip(fixture->disk, fixture_segment(1), CHECKSUM_OFFSET, 1);
	assert_false(journal_begins_at_first(fixture->disk, directory));
	memory_disk_flip(fixture->disk, fixture_segment(1), CHECKSUM_OFFSET, 1);
	assert_int_equal(fixture_open(fixture, APPLIED), SYNOD_OK);
	assert_int_equal(fixture_trim(fixture, 300, 0), SYNOD_OK);
	fixture_close(fixture);
	assert_false(journal_begins_at_first(fixture->disk, directory));
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_newer_format_asks_for_an_upgrade),
		TEST(a_first_segment_must_begin_with_the_first_record),
		TEST(overlapping_segments_are_refused),
		TEST(a_damaged_header_is_found_in_a_segment_that_would_be_skipped),
		TEST(a_skipped_segment_that_is_lost_later_costs_only_the_slots_up_to_its_end),
		TEST(only_an_untrimmed_journal_can_rebuild_a_database),
	};
#undef TEST
	return cmocka_run_group_tests_name("storage/journal_headers", tests, NULL, NULL);
}
