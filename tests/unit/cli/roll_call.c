/* Which addresses get a member's name, and which members get a row of their own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/cli/cluster/roll_call.h"

static struct synod_member listed[3];
static const struct synod_members members = {listed, 3};
static struct synod_member_status rows[2];
static const struct synod_status status = {rows, 2};
static struct roll_call roll_call;

/* a responds; b and c are down, and nothing is known of their client addresses. */
static int
begin(void **state)
{
	(void)state;
	listed[0] =
		(struct synod_member){1, "a", "10.0.0.1:7401", "10.0.0.1:7400", .reachable = true};
	listed[1] = (struct synod_member){2, "b", "10.0.0.2:7401", "", .standing = SYNOD_VOTER};
	listed[2] = (struct synod_member){3, "c", "10.0.0.3:7401", "", .standing = SYNOD_VOTER};
	rows[0] = (struct synod_member_status){
		.endpoint = "10.0.0.1:7400", .name = "a", .member_id = 1};
	rows[1] = (struct synod_member_status){
		.error = SYNOD_IO, .endpoint = "10.0.0.2:7400", .name = ""};
	return 0;
}

static int
end(void **state)
{
	(void)state;
	roll_call_fini(&roll_call);
	return 0;
}

static void
member_that_never_ran_is_found_by_its_peer_host(void **state)
{
	(void)state;
	roll_call_compare(&status, &members, &roll_call);
	assert_int_equal(roll_call.status.member_count, 3);
	assert_string_equal(roll_call.status.members[1].name, "b");
	assert_string_equal(roll_call.status.members[2].name, "c");
	assert_int_equal(roll_call.absent_count, 2);
	assert_false(roll_call.have_all_responded);
}

static void
address_that_fits_two_members_gets_no_name(void **state)
{
	(void)state;
	listed[2].peer_address = "10.0.0.2:7403";
	roll_call_compare(&status, &members, &roll_call);
	assert_string_equal(roll_call.status.members[1].name, "");
	assert_int_equal(roll_call.status.member_count, 4);
	assert_int_equal(roll_call.absent_count, 2);
}

static void
wildcard_address_fits_only_its_own_port(void **state)
{
	(void)state;
	listed[1].client_address = "0.0.0.0:7500";
	roll_call_compare(&status, &members, &roll_call);
	assert_string_equal(roll_call.status.members[1].name, "");
	assert_string_equal(roll_call.status.members[2].endpoint, "");
}

static void
connected_and_invited_members_are_not_down(void **state)
{
	(void)state;
	listed[1].standing = SYNOD_INVITED;
	listed[2].reachable = true;
	roll_call_compare(&status, &members, &roll_call);
	assert_int_equal(roll_call.status.member_count, 2);
	assert_int_equal(roll_call.absent_count, 0);
}

static void
without_a_list_nothing_is_concluded(void **state)
{
	(void)state;
	roll_call_compare(&status, NULL, &roll_call);
	assert_int_equal(roll_call.status.member_count, 2);
	assert_int_equal(roll_call.absent_count, 0);
	assert_false(roll_call.have_all_responded);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
	const struct CMUnitTest tests[] = {
		TEST(member_that_never_ran_is_found_by_its_peer_host),
		TEST(address_that_fits_two_members_gets_no_name),
		TEST(wildcard_address_fits_only_its_own_port),
		TEST(connected_and_invited_members_are_not_down),
		TEST(without_a_list_nothing_is_concluded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
