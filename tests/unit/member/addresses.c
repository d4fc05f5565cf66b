/* Members that join a copy.  The simulator's check `addresses` covers changes of all addresses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/addresses.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define SETTLE_MS 8000
#define ID_OF_C   3

static struct stage *stage;

static int
tear_down(void **state)
{
	(void)state;
	stage_free(stage);
	return 0;
}

/* All addresses change, and c stays behind. */
static void
start_copy(void)
{
	stage = stage_new(3);
	stage_run(stage, 2000);
	for (unsigned i = 0; i < 3; i++) {
		stage_stop(stage, i);
		snprintf(stage->members[i].peers, sizeof stage->members[i].peers, "127.0.0.1:%u",
		         7601 + i);
	}
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(stage_start(stage, i), SYNOD_OK);
	stage_run(stage, SETTLE_MS);
}

static void
administer(struct operation operation)
{
	struct caller caller;

	caller_open(&caller, stage, (unsigned)stage_leader(stage));
	caller_open_session(&caller, 60000);
	assert_int_equal(caller_result(&caller, caller_request(&caller, &operation)), SYNOD_OK);
	caller_close(&caller);
	stage_run(stage, SETTLE_MS);
}

static void
invite_d(void)
{
	administer((struct operation){.op = OP_MEMBER_ADD,
	                              .member = slice_of("d"),
	                              .address = slice_of(stage_next_peers(stage)),
	                              .secret = slice_of(STAGE_TOKEN)});
}

static bool
avoids_c(unsigned index)
{
	return address_book_is_former(addresses_book(stage->members[index].member), ID_OF_C);
}

static void
a_new_member_never_has_a_former_address_to_dial(void **state)
{
	(void)state;
	start_copy();
	invite_d();
	assert_int_equal(stage_join(stage), SYNOD_OK);
	assert_true(avoids_c(3));
	stage_stop(stage, 3); /* before it has applied the membership */
	assert_int_equal(stage_start(stage, 3), SYNOD_OK);
	assert_true(avoids_c(3));
	stage_run(stage, SETTLE_MS);
	assert_true(stage->members[3].member->view.is_voter);
	assert_true(avoids_c(3));
}

static void
a_move_ends_the_mark_on_every_member(void **state)
{
	(void)state;
	start_copy();
	invite_d();
	assert_int_equal(stage_join(stage), SYNOD_OK);
	stage_run(stage, SETTLE_MS);
	administer((struct operation){.op = OP_MEMBER_CHANGE,
	                              .member = slice_of("c"),
	                              .address = slice_of(stage->members[2].peers)});
	assert_false(avoids_c(0));
	assert_false(avoids_c(1));
	assert_false(avoids_c(3));
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_new_member_never_has_a_former_address_to_dial),
		TEST(a_move_ends_the_mark_on_every_member),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
