/* Fetching a copy of everything: through broken connections, and from another member in the end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>
#include <unistd.h>

#include "client/synod.h"
#include "shared/base/error.h"
#include "tests/support/fake_local.h"

static struct fake_local local;
static struct synod *synod;
static struct buffer pieces[8];
static uint64_t file_size;
static char file[32];
static struct synod_copy copy;

static int
write_file(void *context, uint64_t offset, const void *bytes, size_t size)
{
	(void)context;
	assert_true(offset + size <= sizeof file);
	memcpy(file + offset, bytes, size);
	return 0;
}

static int
refuse(void *context, uint64_t offset, const void *bytes, size_t size)
{
	(void)context;
	(void)offset;
	(void)bytes;
	(void)size;
	return -1;
}

static int
set_up(void **state)
{
	(void)state;
	fake_local_start(&local, 2);
	synod = fake_local_open(&local, false);
	memset(file, 0, sizeof file);
	file_size = 8;
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	fake_local_stop(&local, synod);
	for (unsigned i = 0; i < sizeof pieces / sizeof pieces[0]; i++)
		buffer_fini(&pieces[i]);
	return 0;
}

static void
fault(unsigned member, enum fake_action action, int error, const char *text)
{
	fake_member_fault(local.members[member],
	                  (struct fake_fault){OP_BACKUP, 1, action, error, text, {NULL, 0}, 0});
}

/* MEMBER's next answer: TEXT at OFFSET of a file of file_size bytes. */
static void
give(unsigned member, unsigned piece, uint64_t next, uint64_t offset, const char *text)
{
	struct buffer *packed = &pieces[piece];

	buffer_clear(packed);
	pack_array(packed, 5);
	pack_u64(packed, 77 + member);
	pack_u64(packed, 1000 + member);
	pack_u64(packed, file_size);
	pack_u64(packed, next);
	pack_array(packed, 1);
	pack_array(packed, 2);
	pack_u64(packed, offset);
	pack_binary(packed, slice_of(text));
	fake_member_fault(local.members[member],
	                  (struct fake_fault){OP_BACKUP, 1, FAKE_RESULT, SYNOD_OK, NULL,
	                                      buffer_slice(packed), 0});
}

static int
fetch(int (*write)(void *context, uint64_t offset, const void *bytes, size_t size))
{
	const struct synod_copy_options options = {.write = write, .timeout_ms = 500};

	return synod_copy(synod, &options, &copy);
}

static void
a_broken_connection_is_made_again(void **state)
{
	(void)state;
	give(0, 0, 1, 0, "abcd");
	fault(0, FAKE_DROP, 0, NULL);
	fault(0, FAKE_DROP, 0, NULL);
	give(0, 1, 2, 4, "efgh");
	give(0, 2, 0, 2, "CD");
	assert_int_equal(fetch(write_file), SYNOD_OK);
	assert_string_equal(file, "abCDefgh");
	assert_int_equal(copy.size_bytes, 8);
	assert_int_equal(copy.revision, 1000);
	assert_int_equal(fake_member_requests(local.members[1], OP_BACKUP), 0);
}

/* Earlier releases send a short piece at the end of the main file, and then the WAL. */
static void
pieces_are_requested_ahead_and_wrong_guesses_dropped(void **state)
{
	(void)state;
	file_size = 7 * 4096ul;
	give(0, 0, 2, 0, "ab");
	give(0, 1, 3, 2, "cd");
	give(0, 2, 6, 0, "XX"); /* for position 4 */
	give(0, 3, 8, 2, "XX"); /* for position 6 */
	give(0, 4, 5, 4, "ef");
	give(0, 5, 0, 6, "gh");
	assert_int_equal(fetch(write_file), SYNOD_OK);
	assert_string_equal(file, "abcdefgh");
	assert_int_equal(fake_member_requests(local.members[0], OP_BACKUP), 6 + 1);
}

static void
another_member_begins_anew_when_the_first_one_lost_the_copy(void **state)
{
	(void)state;
	give(0, 0, 1, 0, "xxxx");
	fault(0, FAKE_ANSWER, SYNOD_NOT_FOUND, "started anew");
	give(1, 1, 1, 0, "abcd");
	give(1, 2, 0, 4, "efgh");
	assert_int_equal(fetch(write_file), SYNOD_OK);
	assert_string_equal(file, "abcdefgh");
	assert_int_equal(copy.revision, 1001);
}

static void
who_cannot_write_ends_it(void **state)
{
	(void)state;
	give(0, 0, 1, 0, "abcd");
	assert_int_equal(fetch(refuse), SYNOD_CANCELLED);
	assert_int_equal(fetch(NULL), SYNOD_BAD_ARGUMENT);
	assert_int_equal(synod_copy(synod, NULL, &copy), SYNOD_BAD_ARGUMENT);
	assert_int_equal(synod_copy(NULL, NULL, &copy), SYNOD_BAD_ARGUMENT);
}

static void
pieces_that_make_no_sense_are_refused(void **state)
{
	(void)state;
	give(0, 0, 0, 5, "abcd"); /* beyond the end of the file */
	assert_int_equal(fetch(write_file), SYNOD_BAD_MESSAGE);
	give(0, 0, 3, 0, "abcd");
	give(0, 1, 3, 0, "abcd"); /* it would go on for ever */
	assert_int_equal(fetch(write_file), SYNOD_BAD_MESSAGE);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_broken_connection_is_made_again),
		TEST(pieces_are_requested_ahead_and_wrong_guesses_dropped),
		TEST(another_member_begins_anew_when_the_first_one_lost_the_copy),
		TEST(who_cannot_write_ends_it),
		TEST(pieces_that_make_no_sense_are_refused),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
