/* The crash record.  Closing it writes nothing, so that stands for the death of the process. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/storage/crash_record.h"
#include "shared/base/error.h"
#include "tests/support/disk_memory.h"

#define PATH "data/" CRASH_RECORD_NAME

static struct disk *disk;
static struct crash_record record;

static void
restart(uint64_t program_id)
{
	crash_record_close(&record);
	assert_int_equal(crash_record_open(&record, disk, "data", program_id), SYNOD_OK);
}

static void
crash_at(uint64_t slot)
{
	crash_record_set_running(&record, slot);
	restart(1);
}

static struct crash
entry_of(uint64_t slot)
{
	const struct crash *crash = crash_table_find(&record.table, slot);

	return crash != NULL ? *crash : (struct crash){0};
}

static int
set_up(void **state)
{
	(void)state;
	disk = memory_disk_new(7);
	disk->ops->make_directory(disk, "data");
	disk->ops->sync_directory(disk, ".");
	restart(1);
	return disk->ops->sync_directory(disk, "data");
}

static int
tear_down(void **state)
{
	(void)state;
	crash_record_close(&record);
	memory_disk_free(disk);
	return 0;
}

static void
crashes_count_per_slot_until_it_is_applied(void **state)
{
	(void)state;
	crash_at(9);
	crash_at(5);
	crash_at(9);
	restart(1);
	assert_int_equal(entry_of(5).count, 1);
	crash_record_set_running(&record, 5);
	crash_record_set_applied(&record, 5);
	restart(1);
	assert_int_equal(entry_of(5).count, 0);
	assert_int_equal(entry_of(9).count, 2);
}

static void
repeated_power_loss_counts_a_stale_slot_once(void **state)
{
	(void)state;
	crash_record_set_running(&record, 5);
	memory_disk_crash(disk, CRASH_KEEP);
	for (int i = 0; i < 3; i++) {
		restart(1);
		assert_int_equal(entry_of(5).count, 1);
		memory_disk_crash(disk, CRASH_LOSE);
	}
}

static void
retry_is_used_up_by_a_crash_and_granted_to_a_new_program(void **state)
{
	(void)state;
	crash_at(5);
	crash_record_allow_retry(&record, 5);
	restart(1);
	assert_true(entry_of(5).may_retry);
	crash_at(5);
	assert_false(entry_of(5).may_retry);
	restart(2);
	assert_true(entry_of(5).may_retry);
}

static void
two_crashed_commits_isolate_their_slots(void **state)
{
	(void)state;
	for (uint64_t slot = 8; slot <= 9; slot++) {
		assert_int_equal(record.table.isolate_until, 0);
		crash_record_begin_commit(&record, 3);
		crash_record_end_commit(&record, 3);
		crash_record_begin_commit(&record, slot);
		restart(1);
	}
	assert_int_equal(record.table.isolate_until, 9);
	crash_record_begin_commit(&record, 9);
	crash_record_end_commit(&record, 9);
	crash_record_set_applied(&record, 9);
	restart(1);
	assert_int_equal(record.table.isolate_until, 0);
}

static void
full_table_still_counts_the_latest_slot(void **state)
{
	(void)state;
	for (uint64_t slot = 1; slot <= CRASH_SLOTS_MAX + 1; slot++)
		crash_at(slot);
	crash_at(CRASH_SLOTS_MAX + 1);
	assert_int_equal(entry_of(CRASH_SLOTS_MAX + 1).count, 2);
}

static void
damaged_file_is_reset(void **state)
{
	(void)state;
	crash_at(5);
	memory_disk_crash(disk, CRASH_KEEP);
	memory_disk_flip(disk, PATH, offsetof(struct crash_table, count), 0x80);
	restart(1);
	assert_int_equal(record.table.count, 0);
	crash_record_close(&record);
	memory_disk_put(disk, PATH, slice_of("too short"));
	restart(1);
	crash_at(5);
	assert_int_equal(entry_of(5).count, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(crashes_count_per_slot_until_it_is_applied),
		TEST(repeated_power_loss_counts_a_stale_slot_once),
		TEST(retry_is_used_up_by_a_crash_and_granted_to_a_new_program),
		TEST(two_crashed_commits_isolate_their_slots),
		TEST(full_table_still_counts_the_latest_slot),
		TEST(damaged_file_is_reset),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
