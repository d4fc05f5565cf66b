/* What disks have held: packed for others, and in a file of which nothing depends. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "server/storage/pledge.h"
#include "shared/base/error.h"
#include "tests/support/disk_memory.h"

#define PLACE_SIZE 4096

static struct disk *disk;
static struct pledge found[PLEDGE_PLACES * MEMBERS_MAX];

static int
set_up(void **state)
{
	(void)state;
	disk = memory_disk_new(7);
	disk->ops->make_directory(disk, "data");
	disk->ops->sync_directory(disk, ".");
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	memory_disk_free(disk);
	return 0;
}

static struct pledge
pledge_of(uint8_t id, uint64_t length)
{
	struct pledge pledge = {
		.held = {.promised = {1, 9, 2}, .accepted = {1, 8, 3}, .length = length}};

	memset(pledge.disk_id, id, sizeof pledge.disk_id);
	return pledge;
}

static void
write_one(enum pledge_place place, uint64_t length)
{
	struct pledge pledge = pledge_of(5, length);

	assert_int_equal(pledges_write(disk, "data", place, &pledge, 1), SYNOD_OK);
}

static void
every_place_that_can_be_read_counts(void **state)
{
	struct pledge many[MEMBERS_MAX];

	(void)state;
	assert_int_equal(pledges_read(disk, "data", found), 0); /* no file */
	write_one(PLEDGE_PLACE_LAST, 3);
	assert_int_equal(pledges_read(disk, "data", found), 1);
	for (unsigned i = 0; i < MEMBERS_MAX; i++)
		many[i] = pledge_of((uint8_t)i, UINT64_MAX);
	assert_int_equal(pledges_write(disk, "data", PLEDGE_PLACE_A, many, MEMBERS_MAX), SYNOD_OK);
	assert_int_equal(pledges_read(disk, "data", found), MEMBERS_MAX + 1);
	assert_memory_equal(found, many, sizeof many);
	assert_int_equal(found[MEMBERS_MAX].held.length, 3);
	assert_int_equal(found[MEMBERS_MAX].held.promised.round, 9);
	assert_int_equal(found[MEMBERS_MAX].held.accepted.member, 3);
}

static void
damage_costs_one_place(void **state)
{
	(void)state;
	write_one(PLEDGE_PLACE_A, 1);
	write_one(PLEDGE_PLACE_B, 2);
	for (uint64_t offset = 0; offset < 24 + 29; offset++) { /* header and one pledge */
		memory_disk_flip(disk, "data/pledges", PLACE_SIZE + offset, 1);
		assert_int_equal(pledges_read(disk, "data", found), 1);
		assert_int_equal(found[0].held.length, 1);
		memory_disk_flip(disk, "data/pledges", PLACE_SIZE + offset, 1);
	}
	memory_disk_break(disk, "data/pledges", 100);
	assert_int_equal(pledges_read(disk, "data", found), 1);
	assert_int_equal(found[0].held.length, 2);
}

/* Whenever the power goes, what was written before is there. */
static void
a_write_that_is_interrupted_loses_nothing_but_itself(void **state)
{
	struct pledge pledge = pledge_of(5, 3);

	(void)state;
	for (uint64_t operation = 1; operation < 4; operation++) {
		write_one(PLEDGE_PLACE_A, 1);
		write_one(PLEDGE_PLACE_B, 2);
		memory_disk_power_off_at(disk, operation);
		pledges_write(disk, "data", PLEDGE_PLACE_A, &pledge, 1);
		memory_disk_crash(disk, CRASH_RANDOM);
		assert_in_range(pledges_read(disk, "data", found), 1, 2);
		assert_in_range(found[0].held.length, 1, 3);
	}
}

static void
a_failed_write_can_be_tried_again(void **state)
{
	struct pledge pledge = pledge_of(5, 3);

	(void)state;
	memory_disk_fail_at(disk, 1, SYNOD_NO_SPACE);
	assert_int_equal(pledges_write(disk, "data", PLEDGE_PLACE_A, &pledge, 1), SYNOD_NO_SPACE);
	write_one(PLEDGE_PLACE_A, 3);
	memory_disk_crash(disk, CRASH_LOSE);
	assert_int_equal(pledges_read(disk, "data", found), 1);
}

static void
later_versions_may_say_more_of_each_disk(void **state)
{
	struct buffer packed = BUFFER_EMPTY;
	struct pledge pledge = pledge_of(5, 3);
	unsigned count;

	(void)state;
	pack_array(&packed, 1);
	pack_array(&packed, 5);
	pack_binary(&packed, (struct slice){pledge.disk_id, DISK_ID_SIZE});
	for (unsigned i = 0; i < 2; i++) {
		pack_array(&packed, 3);
		for (uint64_t k = 1; k <= 3; k++)
			pack_u64(&packed, k);
	}
	pack_u64(&packed, 77);
	pack_string(&packed, slice_of("more"));
	assert_int_equal(pledges_decode(buffer_slice(&packed), found, &count), SYNOD_OK);
	assert_int_equal(count, 1);
	assert_int_equal(found[0].held.length, 77);
	assert_int_equal(found[0].held.accepted.round, 2);
	buffer_fini(&packed);
}

static void
what_is_no_table_is_refused(void **state)
{
	struct buffer packed = BUFFER_EMPTY;
	struct pledge pledge = pledge_of(5, 3);
	unsigned count;

	(void)state;
	pledges_encode(&packed, &pledge, 1);
	for (size_t size = 0; size < packed.size; size++) {
		struct slice cut = {packed.bytes, size};

		assert_int_equal(pledges_decode(cut, found, &count), SYNOD_BAD_MESSAGE);
		assert_int_equal(count, 0);
	}
	pack_nil(&packed); /* more than the table */
	assert_int_equal(pledges_decode(buffer_slice(&packed), found, &count), SYNOD_BAD_MESSAGE);
	assert_int_equal(count, 0);
	packed.size--;
	packed.bytes[3] = 15; /* the size of the id */
	assert_int_equal(pledges_decode(buffer_slice(&packed), found, &count), SYNOD_BAD_MESSAGE);
	buffer_clear(&packed);
	pack_array(&packed, MEMBERS_MAX + 1);
	for (unsigned i = 0; i <= MEMBERS_MAX; i++)
		pack_nil(&packed);
	assert_int_equal(pledges_decode(buffer_slice(&packed), found, &count), SYNOD_BAD_MESSAGE);
	buffer_fini(&packed);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(every_place_that_can_be_read_counts, set_up,
	                                        tear_down),
		cmocka_unit_test_setup_teardown(damage_costs_one_place, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			a_write_that_is_interrupted_loses_nothing_but_itself, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_failed_write_can_be_tried_again, set_up,
	                                        tear_down),
		cmocka_unit_test(later_versions_may_say_more_of_each_disk),
		cmocka_unit_test(what_is_no_table_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
