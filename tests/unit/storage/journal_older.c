/* Segments that a start passes over: they are as good as read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>

#include "server/storage/journal/journal_internal.h"
#include "shared/base/error.h"
#include "tests/support/journal_fixture.h"
#include "tests/support/random.h"

#define SEGMENT_BYTES ((size_t)12 << 10)

static struct journal_fixture *fixture;

static int
set_up(void **state)
{
	(void)state;
	fixture = calloc(1, sizeof *fixture);
	fixture_init(fixture, 1, SEGMENT_BYTES);
	fixture->options.passes_over = true;
	fixture->options.tail_entries = 8;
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

/* How often SLOT has to be asked for; ERROR is what comes in the end. */
static unsigned
ask_for(uint64_t slot, int *error)
{
	struct entry *entry = NULL;
	unsigned asked = 0;
	uint32_t count;

	do {
		*error = journal_read(fixture->journal, slot, 1, 100, &entry, &count);
		asked++;
	} while (*error == SYNOD_NOT_FOUND && asked < 100);
	if (*error == SYNOD_OK)
		entry_release(entry);
	return asked;
}

static void
one_segment_is_read_at_a_time_when_it_is_asked_for(void **state)
{
	int error;

	(void)state;
	fixture_fill(fixture, 80, 6);
	assert_int_equal(fixture_open(fixture, 470), SYNOD_OK);
	assert_int_equal(fixture->recovered.first_slot, 1);
	assert_int_equal(fixture->recovered.length, 480);
	assert_int_equal(ask_for(475, &error), 1);
	assert_int_equal(error, SYNOD_OK);
	assert_true(ask_for(1, &error) > 3);
	assert_int_equal(error, SYNOD_OK);
	assert_true(fixture_holds(fixture, &fixture->committed, 64, 1 << 20));
	fixture_fill(fixture, 10, 6);
	assert_true(fixture_holds(fixture, &fixture->committed, 64, 1 << 20));
}

/* Leaders come and go, and replace what was not chosen, also across the ends of segments. */
static void
what_was_replaced_stays_replaced(void **state)
{
	struct random chance = {.state = 7};

	(void)state;
	fixture_fill(fixture, 1, 1);
	for (uint64_t round = 2; round < 150; round++) {
		uint64_t length = fixture->pending.length;
		uint64_t cut = random_below(&chance, 12);
		uint64_t chosen = length > 12 ? length - 12 : 0;
		int error;

		fixture_sync(fixture, round, length > cut ? length - cut : length);
		fixture_append(fixture, 1 + (uint32_t)random_below(&chance, 16));
		assert_int_equal(fixture_commit(fixture), SYNOD_OK);
		if (round % 10 != 0)
			continue;
		assert_int_equal(fixture_open(fixture, chosen), SYNOD_OK);
		ask_for(1, &error);
		assert_int_equal(error, SYNOD_OK);
		if (!fixture_holds(fixture, &fixture->committed, 64, 1 << 20))
			fail_msg("round %d", (int)round);
	}
}

/* A leader has replaced almost everything, also what the first segment had that a trim has left. */
static void
a_journal_may_begin_before_its_oldest_segment(void **state)
{
	(void)state;
	fixture->entry_size_max = 3000;
	fixture_fill(fixture, 6, 6);
	fixture_sync(fixture, 2, 6);
	fixture_append(fixture, 31);
	assert_int_equal(fixture_commit(fixture), SYNOD_OK);
	uint64_t bytes = journal_bytes(fixture->journal);
	assert_int_equal(fixture_trim(fixture, 6, bytes - 4 * SEGMENT_BYTES), SYNOD_OK);
	assert_true(journal_bytes(fixture->journal) < bytes);
	assert_int_equal(fixture_open(fixture, 36), SYNOD_OK);
	assert_int_equal(fixture->recovered.first_slot, 7);
	assert_true(fixture_holds(fixture, &fixture->committed, 64, 1 << 20));
}

static void
damage_in_them_is_found_when_they_are_read(void **state)
{
	int error;

	(void)state;
	fixture_fill(fixture, 80, 6);
	fixture_close(fixture);
	memory_disk_flip(fixture->disk, fixture_segment(2), JOURNAL_HEADER_SIZE + 100, 1);
	assert_int_equal(fixture_open(fixture, 470), SYNOD_OK);
	assert_int_equal(fixture->recovered.damaged_first, 0);
	ask_for(480, &error);
	assert_int_equal(error, SYNOD_OK);
	ask_for(1, &error);
	assert_int_equal(error, SYNOD_OK);
	unsigned damaged = 0;
	for (uint64_t slot = 1; slot <= 480; slot++) {
		ask_for(slot, &error);
		damaged += error == SYNOD_CORRUPT;
	}
	assert_in_range(damaged, 1, 12);
}

static void
they_are_trimmed_without_being_read(void **state)
{
	int error;

	(void)state;
	fixture_fill(fixture, 80, 6);
	assert_int_equal(fixture_open(fixture, 470), SYNOD_OK);
	assert_int_equal(fixture_trim(fixture, 300, 0), SYNOD_OK);
	uint64_t base = journal_base(fixture->journal);
	assert_in_range(base, 200, 300);
	assert_true(ask_for(base + 1, &error) > 1);
	assert_int_equal(error, SYNOD_OK);
	assert_true(fixture_holds(fixture, &fixture->committed, 64, 1 << 20));
	assert_int_equal(fixture_open(fixture, 470), SYNOD_OK);
	assert_int_equal(journal_base(fixture->journal), base);
	assert_int_equal(fixture_trim(fixture, 470, 0), SYNOD_OK);
	assert_in_range(journal_base(fixture->journal), 450, 470);
	assert_true(fixture_holds(fixture, &fixture->committed, 64, 1 << 20));
}

/* The newest of several leaders' logs counts, whatever the headers of older segments say. */
static void
trimming_keeps_what_leaders_have_replaced_behind_the_slot(void **state)
{
	struct random chance = {.state = 11};

	(void)state;
	fixture_fill(fixture, 1, 1);
	for (uint64_t round = 2; round < 400; round++) {
		uint64_t length = fixture->pending.length;
		uint64_t cut = random_below(&chance, 12);
		uint64_t chosen = length > 12 ? length - 12 : 0;
		int error;

		fixture_sync(fixture, round, length > cut ? length - cut : length);
		fixture_append(fixture, 1 + (uint32_t)random_below(&chance, 16));
		assert_int_equal(fixture_commit(fixture), SYNOD_OK);
		if (round % 10 != 0)
			continue;
		assert_int_equal(fixture_open(fixture, chosen), SYNOD_OK);
		assert_int_equal(fixture_trim(fixture, chosen, 4 * SEGMENT_BYTES), SYNOD_OK);
		assert_true(journal_base(fixture->journal) <= chosen);
		ask_for(journal_base(fixture->journal) + 1, &error);
		assert_int_equal(error, SYNOD_OK);
		if (!fixture_holds(fixture, &fixture->committed, 64, 1 << 20))
			fail_msg("round %d", (int)round);
	}
	assert_true(journal_base(fixture->journal) > 1000);
}

/* As after a snapshot: the base is 100, and no segment has been trimmed. */
static void
begin_after_snapshot(void)
{
	fixture_fill(fixture, 1, 6);
	fixture_begin(fixture, 100);
	assert_int_equal(fixture_commit(fixture), SYNOD_OK);
}

static void
the_base_survives_a_crash_that_leaves_an_empty_segment(void **state)
{
	for (unsigned operation = 1; operation <= 60; operation++) {
		tear_down(state);
		set_up(state);
		begin_after_snapshot();
		memory_disk_power_off_at(fixture->disk, operation);
		do
			fixture_append(fixture, 6);
		while (fixture_commit(fixture) == SYNOD_OK);
		memory_disk_crash(fixture->disk, CRASH_LOSE);
		assert_int_equal(fixture_open(fixture, fixture->committed.length), SYNOD_OK);
		assert_int_equal(journal_base(fixture->journal), 100);
		assert_int_equal(fixture->journal->batch.base, 100);
	}
}

/* After such a crash, 0.2.0 wrote end marks without the base, and could trim to a lower one. */
static void
a_lower_base_in_later_records_is_ignored(void **state)
{
	(void)state;
	begin_after_snapshot();
	fixture->journal->log.base = fixture->journal->batch.base = 0;
	fixture_fill(fixture, 2, 6);
	journal_begin(fixture->journal, 6);
	fixture_fill(fixture, 2, 6);
	assert_int_equal(fixture_open(fixture, 0), SYNOD_OK);
	assert_int_equal(journal_base(fixture->journal), 100);
	assert_true(fixture_holds(fixture, &fixture->committed, 64, 1 << 20));
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(one_segment_is_read_at_a_time_when_it_is_asked_for),
		TEST(what_was_replaced_stays_replaced),
		TEST(a_journal_may_begin_before_its_oldest_segment),
		TEST(damage_in_them_is_found_when_they_are_read),
		TEST(they_are_trimmed_without_being_read),
		TEST(trimming_keeps_what_leaders_have_replaced_behind_the_slot),
		TEST(the_base_survives_a_crash_that_leaves_an_empty_segment),
		TEST(a_lower_base_in_later_records_is_ignored),
	};
#undef TEST
	return cmocka_run_group_tests_name("storage/journal_older", tests, NULL, NULL);
}
