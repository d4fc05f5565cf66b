/* Damage in the journal that the database makes up for. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>

#include "server/storage/journal/journal_format.h"
#include "shared/base/error.h"
#include "tests/support/journal_fixture.h"

#define SEGMENT_BYTES ((size_t)12 << 10)
#define APPLIED       180

static struct journal_fixture *fixture;

static int
set_up(void **state)
{
	(void)state;
	fixture = calloc(1, sizeof *fixture);
	fixture_init(fixture, 1, SEGMENT_BYTES);
	int error = fixture_open(fixture, 0);
	fixture_fill(fixture, 40, 6);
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

static int
read_one(uint64_t slot)
{
	struct entry *entry;
	uint32_t count;
	int error = journal_read(fixture->journal, slot, 1, 100, &entry, &count);

	if (error == SYNOD_OK)
		entry_release(entry);
	return error;
}

/* Change what stands in SLOT. */
static void
damage(uint64_t slot)
{
	for (uint32_t number = 1;; number++) {
		struct slice bytes = memory_disk_content(fixture->disk, fixture_segment(number));
		struct journal_record record;

		assert_non_null(bytes.bytes);
		for (size_t at = JOURNAL_HEADER_SIZE; at + JOURNAL_RECORD_SIZE < bytes.size;
		     at += 8)
			if (journal_record_parse(bytes.bytes + at, bytes.size - at, &record) &&
			    record.type == RECORD_ENTRY && record.slot == slot &&
			    journal_record_verify(bytes.bytes + at,
			                          journal_seed(&fixture->identity), &record)) {
				memory_disk_flip(fixture->disk, fixture_segment(number), at + 40,
				                 1);
				return;
			}
	}
}

static void
check_left(uint64_t from, uint64_t to)
{
	uint64_t first, last;

	assert_int_equal(journal_leave_damage(fixture->journal, to - 1, &first, &last), SYNOD_OK);
	assert_int_equal(last, 0);
	assert_int_equal(journal_leave_damage(fixture->journal, APPLIED, &first, &last), SYNOD_OK);
	assert_int_equal(first, from);
	assert_int_equal(last, to);
	assert_int_equal(journal_base(fixture->journal), to);
	assert_int_equal(read_one(to), SYNOD_NOT_FOUND);
	assert_int_equal(read_one(to + 1), SYNOD_OK);
	assert_int_equal(journal_leave_damage(fixture->journal, APPLIED, &first, &last), SYNOD_OK);
	assert_int_equal(last, 0);
}

static void
check_left_for_good(uint64_t from, uint64_t to)
{
	check_left(from, to);
	assert_int_equal(fixture_open(fixture, APPLIED), SYNOD_OK);
	assert_int_equal(fixture->recovered.damaged_last, 0);
	assert_int_equal(fixture->recovered.first_slot, to + 1);
	assert_int_equal(fixture->recovered.length, fixture->committed.length);
}

/* A damaged batch is lost as a whole: six entries. */
static void
the_log_begins_behind_what_a_start_finds_damaged(void **state)
{
	(void)state;
	damage(100);
	assert_int_equal(fixture_open(fixture, APPLIED), SYNOD_OK);
	assert_int_equal(read_one(100), SYNOD_CORRUPT);
	check_left_for_good(97, 102);
}

static void
the_log_begins_behind_what_a_read_finds_damaged(void **state)
{
	(void)state;
	damage(100);
	assert_int_equal(read_one(99), SYNOD_OK);
	assert_int_equal(read_one(100), SYNOD_CORRUPT);
	check_left(100, 100);
}

static void
damage_in_several_places_is_left_at_once(void **state)
{
	(void)state;
	damage(30);
	damage(100);
	assert_int_equal(fixture_open(fixture, APPLIED), SYNOD_OK);
	check_left_for_good(25, 102);
}

static void
without_damage_nothing_changes(void **state)
{
	uint64_t first, last;

	(void)state;
	assert_int_equal(journal_leave_damage(fixture->journal, APPLIED, &first, &last), SYNOD_OK);
	assert_int_equal(last, 0);
	assert_int_equal(journal_base(fixture->journal), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_log_begins_behind_what_a_start_finds_damaged),
		TEST(the_log_begins_behind_what_a_read_finds_damaged),
		TEST(damage_in_several_places_is_left_at_once),
		TEST(without_damage_nothing_changes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
