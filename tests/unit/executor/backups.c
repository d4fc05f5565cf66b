/* Backups that clients fetch from whole members, piece by piece. */
/* test: subject=backup */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/executor/backups.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

struct piece {
	int64_t error;
	uint64_t copy;
	uint64_t revision;
	uint64_t size;
	uint64_t next;
	uint64_t bytes; /* in all runs */
};

static struct piece
fetch(struct caller *caller, uint64_t copy, uint64_t position, uint64_t at_least)
{
	struct operation backup = {
		.op = OP_BACKUP, .copy = copy, .position = position, .at_least = at_least};
	struct buffer body = BUFFER_EMPTY;
	const struct told *told;
	struct cursor cursor;
	struct piece piece;

	request_body_encode(&body, &backup);
	told = caller_await(
		caller,
		caller_ask(caller, (struct request){.op = OP_BACKUP, .body = buffer_slice(&body)}),
		10000);
	buffer_fini(&body);
	assert_non_null(told);
	piece = (struct piece){.error = told->error};
	if (told->error != SYNOD_OK)
		return piece;
	cursor_init(&cursor, buffer_slice(&told->result));
	assert_int_equal(cursor_array(&cursor), 5);
	piece.copy = cursor_u64(&cursor);
	piece.revision = cursor_u64(&cursor);
	piece.size = cursor_u64(&cursor);
	piece.next = cursor_u64(&cursor);
	for (uint32_t runs = cursor_array(&cursor); runs > 0; runs--) {
		assert_int_equal(cursor_array(&cursor), 2);
		cursor_u64(&cursor);
		piece.bytes += cursor_binary(&cursor).size;
		cursor_leave(&cursor);
	}
	assert_false(cursor.failed);
	return piece;
}

/* Larger than one piece. */
static void
write_much(struct caller *caller)
{
	char *data = malloc(600001);

	assert_non_null(data);
	memset(data, 'x', 600000);
	data[600000] = '\0';
	caller_open_session(caller, 10000);
	assert_int_equal(caller_result(caller, caller_write(caller, OP_PUT, "/large", data)),
	                 SYNOD_OK);
	free(data);
}

static void
a_follower_gives_what_was_written_through_the_leader(void **state)
{
	struct stage *stage = stage_new(3);
	struct caller leader, follower;
	struct piece first, again, last;
	uint64_t bytes;

	(void)state;
	caller_open(&leader, stage, 0);
	caller_open(&follower, stage, 1);
	stage_run(stage, 500); /* a follower refuses backups until it has caught up once */
	write_much(&leader);
	first = fetch(&follower, 0, 0, 0);
	assert_int_equal(first.error, SYNOD_OK);
	assert_int_not_equal(first.next, 0);
	assert_true(first.size > 600000);
	/* What is written later is not in it, and a lost answer is asked for again. */
	assert_int_equal(caller_result(&leader, caller_write(&leader, OP_PUT, "/later", "1")),
	                 SYNOD_OK);
	last = fetch(&follower, first.copy, first.next, 0);
	again = fetch(&follower, first.copy, first.next, 0);
	assert_memory_equal(&last, &again, sizeof last);
	for (bytes = first.bytes + last.bytes; last.next != 0; bytes += last.bytes)
		last = fetch(&follower, first.copy, last.next, 0);
	assert_int_equal(last.revision, first.revision);
	assert_true(bytes >= first.size);
	assert_int_equal(fetch(&follower, first.copy, UINT64_MAX, 0).error, SYNOD_NOT_FOUND);
	assert_int_equal(fetch(&follower, first.copy, 0, 0).error, SYNOD_NOT_FOUND);
	caller_close(&leader);
	caller_close(&follower);
	stage_free(stage);
}

static void
without_a_quorum_a_revision_has_to_be_named(void **state)
{
	struct stage *stage = stage_new(3);
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 0);
	stage_stop(stage, 1);
	stage_stop(stage, 2);
	stage_run(stage, 2000);
	assert_int_not_equal(fetch(&caller, 0, 0, 0).error, SYNOD_OK);
	assert_int_equal(fetch(&caller, 0, 0, 1).error, SYNOD_OK);
	caller_close(&caller);
	stage_free(stage);
}

static void
copies_are_bounded_and_given_up_when_nobody_asks(void **state)
{
	struct stage *stage = stage_new(1);
	struct piece piece;
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 0);
	for (unsigned i = 0; i < BACKUPS_MAX; i++) {
		piece = fetch(&caller, 0, 0, 0);
		assert_int_equal(piece.error, SYNOD_OK);
	}
	assert_int_equal(fetch(&caller, 0, 0, 0).error, SYNOD_BUSY);
	stage_run(stage, BACKUP_IDLE_MS + 2000);
	caller_close(&caller);
	caller_open(&caller, stage, 0);
	assert_int_equal(fetch(&caller, piece.copy, 0, 0).error, SYNOD_NOT_FOUND);
	assert_int_equal(fetch(&caller, 0, 0, 0).error, SYNOD_OK);
	caller_close(&caller);
	stage_free(stage);
}

static void
a_backup_must_be_asked_for_properly(void **state)
{
	static const uint8_t nil[] = {0xc0};
	struct request request = {.op = OP_BACKUP, .body = {nil, sizeof nil}};
	struct stage *stage = stage_new(1);
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 0);
	assert_int_equal(caller_result(&caller, caller_ask(&caller, request)), SYNOD_BAD_MESSAGE);
	caller_close(&caller);
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_follower_gives_what_was_written_through_the_leader),
		cmocka_unit_test(without_a_quorum_a_revision_has_to_be_named),
		cmocka_unit_test(copies_are_bounded_and_given_up_when_nobody_asks),
		cmocka_unit_test(a_backup_must_be_asked_for_properly),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
