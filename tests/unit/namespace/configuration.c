/* The configuration: what people may ask for, and how the ensemble follows. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "server/namespace/membership/configuration.h"
#include "shared/base/error.h"

static const uint8_t token[TOKEN_HASH_SIZE] = {7};
static const uint8_t other_token[TOKEN_HASH_SIZE] = {8};
static const uint8_t disk[DISK_ID_SIZE] = {1, 2, 3};
static const uint8_t other_disk[DISK_ID_SIZE] = {3, 2, 1};

static const char *why;

/* a, b, c, ... with the ids 1, 2, 3, ... */
static struct configuration
found(unsigned count)
{
	struct configuration configuration = {
		.version = 1, .epoch = 1, .next_id = count + 1, .count = count};

	for (unsigned i = 0; i < count; i++) {
		struct configured *member = &configuration.members[i];

		*member = (struct configured){
			.id = i + 1, .standing = STANDING_VOTER, .aim = STANDING_VOTER};
		snprintf(member->name, sizeof member->name, "%c", 'a' + i);
		snprintf(member->address, sizeof member->address, "host-%c:7401", 'a' + i);
	}
	return configuration;
}

static int
add_with(struct configuration *configuration, const char *name, const char *address, uint64_t aim,
         const char *replaced)
{
	const struct operation add = {
		.op = OP_MEMBER_ADD,
		.member = slice_of(name),
		.address = slice_of(address),
		.secret = {token, sizeof token},
		.aim = aim,
		.replaced = slice_of(replaced),
	};
	uint64_t id = 0, version = configuration->version;
	int error = configuration_add(configuration, &add, &id, &why);

	assert_true(error == SYNOD_OK ? id > 0 : configuration->version == version);
	return error;
}

static int
add(struct configuration *configuration, const char *name)
{
	char address[32];

	snprintf(address, sizeof address, "host-%s:7401", name);
	return add_with(configuration, name, address, 0, "");
}

static int
join_from(struct configuration *configuration, const char *name, const uint8_t *secret,
          const uint8_t *from)
{
	const struct operation join = {
		.op = OP_JOIN,
		.member = slice_of(name),
		.secret = {secret, TOKEN_HASH_SIZE},
		.disk = {from, DISK_ID_SIZE},
	};

	return configuration_join(configuration, &join, &why);
}

static int
join(struct configuration *configuration, const char *name)
{
	return join_from(configuration, name, token, disk);
}

static int
aim(struct configuration *configuration, const char *name, enum standing standing)
{
	const struct operation change = {
		.op = OP_MEMBER_CHANGE, .member = slice_of(name), .aim = standing};

	return configuration_change(configuration, &change, &why);
}

static int
move(struct configuration *configuration, const char *name, const char *address)
{
	const struct operation change = {
		.op = OP_MEMBER_CHANGE, .member = slice_of(name), .address = slice_of(address)};

	return configuration_change(configuration, &change, &why);
}

static bool
everybody_is_ready(const void *context, uint64_t id)
{
	(void)id;
	return context == NULL;
}

/* Choose what is due, with learners that are ready or not. */
static bool
follow(struct configuration *configuration, bool are_ready)
{
	struct configuration next;

	if (!configuration_next(configuration, everybody_is_ready, are_ready ? NULL : "", &next))
		return false;
	configuration_enter(configuration, &next, 77);
	assert_int_equal(configuration->begin, 77);
	return true;
}

/* "a:voter d:learner" */
static const char *
show(struct configuration *configuration)
{
	static const char *const names[] = {"?", "gone", "invited", "learner", "voter"};
	static char text[512];
	size_t used = 0;

	text[0] = '\0';
	for (unsigned i = 0; i < configuration->count; i++)
		used += (size_t)snprintf(text + used, sizeof text - used, "%s%s:%s",
		                         i > 0 ? " " : "", configuration->members[i].name,
		                         names[configuration->members[i].standing]);
	return text;
}

static void
a_new_member_learns_first_and_votes_once_it_has_caught_up(void **state)
{
	struct configuration configuration = found(3);

	(void)state;
	assert_int_equal(add(&configuration, "d"), SYNOD_OK);
	assert_false(follow(&configuration, true)); /* it has not come yet */
	assert_int_equal(join(&configuration, "d"), SYNOD_OK);
	assert_true(follow(&configuration, true));
	assert_string_equal(show(&configuration), "a:voter b:voter c:voter d:learner");
	assert_false(follow(&configuration, false));
	assert_true(follow(&configuration, true));
	assert_string_equal(show(&configuration), "a:voter b:voter c:voter d:voter");
	assert_false(follow(&configuration, true));
	assert_int_equal(configuration.epoch, 3);
}

static void
a_learner_stays_one_until_it_is_promoted(void **state)
{
	struct configuration configuration = found(1);

	(void)state;
	assert_int_equal(add_with(&configuration, "d", "d:1", STANDING_LEARNER, ""), SYNOD_OK);
	assert_int_equal(join(&configuration, "d"), SYNOD_OK);
	assert_true(follow(&configuration, true));
	assert_false(follow(&configuration, true));
	assert_int_equal(aim(&configuration, "d", STANDING_VOTER), SYNOD_OK);
	assert_true(follow(&configuration, true));
	assert_int_equal(aim(&configuration, "a", STANDING_LEARNER), SYNOD_OK);
	assert_true(follow(&configuration, true));
	assert_string_equal(show(&configuration), "a:learner d:voter");
}

static void
a_replacement_swaps_two_voters_in_one_change(void **state)
{
	struct configuration configuration = found(3);

	(void)state;
	assert_int_equal(add_with(&configuration, "d", "d:1", 0, "b"), SYNOD_OK);
	assert_int_equal(add_with(&configuration, "e", "e:1", 0, "b"), SYNOD_CHANGING);
	assert_int_equal(add_with(&configuration, "e", "e:1", 0, "x"), SYNOD_NO_MEMBER);
	assert_int_equal(join(&configuration, "d"), SYNOD_OK);
	assert_true(follow(&configuration, true));
	assert_string_equal(show(&configuration), "a:voter b:voter c:voter d:learner");
	assert_true(follow(&configuration, true));
	assert_string_equal(show(&configuration), "a:voter c:voter d:voter");
	assert_int_equal(add(&configuration, "b"), SYNOD_OK);
	assert_int_equal(configuration_named(&configuration, slice_of("b"))->id, 5);
}

static void
a_single_member_can_be_replaced_but_not_removed(void **state)
{
	struct configuration configuration = found(1);

	(void)state;
	assert_int_equal(aim(&configuration, "a", STANDING_GONE), SYNOD_LAST_VOTER);
	assert_int_equal(aim(&configuration, "a", STANDING_LEARNER), SYNOD_LAST_VOTER);
	assert_int_equal(add_with(&configuration, "d", "d:1", 0, "a"), SYNOD_OK);
	assert_int_equal(join(&configuration, "d"), SYNOD_OK);
	assert_int_equal(aim(&configuration, "a", STANDING_GONE), SYNOD_CHANGING);
	assert_true(follow(&configuration, true));
	assert_true(follow(&configuration, true));
	assert_string_equal(show(&configuration), "d:voter");
}

static void
one_change_at_a_time(void **state)
{
	struct configuration configuration = found(3);

	(void)state;
	assert_int_equal(add(&configuration, "d"), SYNOD_OK);
	assert_int_equal(join(&configuration, "d"), SYNOD_OK);
	assert_int_equal(aim(&configuration, "a", STANDING_GONE), SYNOD_CHANGING);
	assert_int_equal(aim(&configuration, "d", STANDING_LEARNER), SYNOD_OK); /* taken back */
	assert_true(follow(&configuration, false));
	assert_int_equal(aim(&configuration, "a", STANDING_GONE), SYNOD_OK);
	assert_int_equal(aim(&configuration, "b", STANDING_GONE), SYNOD_CHANGING);
	assert_true(follow(&configuration, false));
	assert_string_equal(show(&configuration), "b:voter c:voter d:learner");
}

/* The request comes between the STOP's proposal and its slot. */
static void
the_last_voter_stays_whatever_was_asked_meanwhile(void **state)
{
	struct configuration configuration = found(1), next;

	(void)state;
	add_with(&configuration, "d", "d:1", 0, "a");
	join(&configuration, "d");
	assert_true(follow(&configuration, true));
	assert_true(configuration_next(&configuration, everybody_is_ready, NULL, &next));
	assert_int_equal(aim(&configuration, "d", STANDING_GONE), SYNOD_OK);
	assert_int_equal(add(&configuration, "e"), SYNOD_OK);
	assert_int_equal(move(&configuration, "d", "moved:1"), SYNOD_OK);
	configuration_enter(&configuration, &next, 9);
	assert_string_equal(show(&configuration), "d:voter e:invited");
	assert_string_equal(configuration.members[0].address, "moved:1");
	assert_false(follow(&configuration, true));
}

static void
whoever_joins_needs_the_token_and_keeps_its_disk(void **state)
{
	struct configuration configuration = found(3);

	(void)state;
	assert_int_equal(join(&configuration, "d"), SYNOD_NO_MEMBER);
	assert_int_equal(join(&configuration, "a"), SYNOD_WRONG_TOKEN);
	assert_int_equal(add(&configuration, "d"), SYNOD_OK);
	assert_int_equal(join_from(&configuration, "d", other_token, disk), SYNOD_WRONG_TOKEN);
	assert_int_equal(add(&configuration, "d"), SYNOD_OK); /* the command was lost */
	assert_int_equal(configuration.count, 4);
	assert_int_equal(join(&configuration, "d"), SYNOD_OK);
	assert_int_equal(join(&configuration, "d"), SYNOD_OK); /* the answer was lost */
	assert_int_equal(join_from(&configuration, "d", token, other_disk), SYNOD_JOINED);
	assert_int_equal(add(&configuration, "d"), SYNOD_IS_MEMBER);
}

static void
an_invitation_can_be_taken_back(void **state)
{
	struct configuration configuration = found(3);

	(void)state;
	assert_int_equal(add(&configuration, "d"), SYNOD_OK);
	assert_int_equal(aim(&configuration, "d", STANDING_VOTER), SYNOD_BAD_ARGUMENT);
	assert_int_equal(aim(&configuration, "d", STANDING_GONE), SYNOD_OK);
	assert_int_equal(join(&configuration, "d"), SYNOD_NO_MEMBER);
	assert_int_equal(configuration.next_id, 5); /* its id is not used again */
}

static void
who_replaces_a_member_may_have_its_address(void **state)
{
	struct configuration configuration = found(3);

	(void)state;
	assert_int_equal(add_with(&configuration, "d", "host-a:7401", 0, "b"), SYNOD_IS_MEMBER);
	assert_int_equal(add_with(&configuration, "d", "host-b:7401", 0, "b"), SYNOD_OK);
	assert_int_equal(add_with(&configuration, "d", "host-b:7401", 0, "b"), SYNOD_OK);
	assert_int_equal(add_with(&configuration, "e", "host-b:7401", 0, ""), SYNOD_IS_MEMBER);
	assert_int_equal(move(&configuration, "d", "d:1"), SYNOD_OK);
	assert_int_equal(move(&configuration, "d", "host-b:7401"), SYNOD_OK);
	assert_int_equal(join(&configuration, "d"), SYNOD_OK);
	assert_true(follow(&configuration, true));
	assert_true(follow(&configuration, true));
	assert_string_equal(show(&configuration), "a:voter c:voter d:voter");
}

/* It would never vote, and so the other would never go. */
static void
a_learner_replaces_nobody(void **state)
{
	struct configuration configuration = found(3);

	(void)state;
	assert_int_equal(add_with(&configuration, "d", "d:1", STANDING_LEARNER, "b"),
	                 SYNOD_BAD_ARGUMENT);
	assert_non_null(strstr(why, "add the learner separately"));
}

static void
a_mistake_in_an_invitation_is_taken_back_first(void **state)
{
	struct configuration configuration = found(3);

	(void)state;
	assert_int_equal(add_with(&configuration, "d", "mistake:1", 0, ""), SYNOD_OK);
	assert_int_equal(add_with(&configuration, "d", "d:1", 0, ""), SYNOD_IS_MEMBER);
	assert_non_null(strstr(why, "synod member remove"));
	assert_int_equal(aim(&configuration, "d", STANDING_GONE), SYNOD_OK);
	assert_int_equal(add_with(&configuration, "d", "d:1", 0, ""), SYNOD_OK);
}

static void
names_and_addresses_are_good_and_used_once(void **state)
{
	static const char *const bad[] = {"",       "host",     "0.0.0.0:7401", "[::]:7401",
	                                  "host:0", "a,b:7401", "host:70000"};
	struct configuration configuration = found(2);
	char long_name[80] = "";

	(void)state;
	memset(long_name, 'x', 64);
	assert_int_equal(add_with(&configuration, "d", "host-a:7401", 0, ""), SYNOD_IS_MEMBER);
	assert_int_equal(add_with(&configuration, "a", "d:1", 0, ""), SYNOD_IS_MEMBER);
	assert_int_equal(add_with(&configuration, "a b", "d:1", 0, ""), SYNOD_BAD_ARGUMENT);
	assert_int_equal(add_with(&configuration, "", "d:1", 0, ""), SYNOD_BAD_ARGUMENT);
	assert_int_equal(add_with(&configuration, long_name, "d:1", 0, ""), SYNOD_BAD_ARGUMENT);
	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
		assert_int_equal(add_with(&configuration, "d", bad[i], 0, ""), SYNOD_BAD_ARGUMENT);
		assert_non_null(why);
	}
	assert_int_equal(move(&configuration, "b", "host-a:7401"), SYNOD_IS_MEMBER);
	assert_int_equal(move(&configuration, "b", "host-b:7401"), SYNOD_OK);
	assert_int_equal(move(&configuration, "x", "host-x:7401"), SYNOD_NO_MEMBER);
	assert_int_equal(move(&configuration, "b", ""), SYNOD_BAD_ARGUMENT);
}

static void
there_is_a_limit_to_voters_and_to_members(void **state)
{
	struct configuration configuration = found(VOTERS_MAX);
	char name[8];

	(void)state;
	assert_int_equal(add(&configuration, "x"), SYNOD_LIMIT);
	assert_int_equal(add_with(&configuration, "x", "x:1", 0, "a"), SYNOD_OK);
	while (configuration.count < CONFIGURED_MAX) {
		char address[16];

		snprintf(name, sizeof name, "m%u", configuration.count);
		snprintf(address, sizeof address, "%s:1", name);
		assert_int_equal(add_with(&configuration, name, address, STANDING_LEARNER, ""),
		                 SYNOD_OK);
	}
	assert_int_equal(add_with(&configuration, "y", "y:1", STANDING_LEARNER, ""), SYNOD_LIMIT);
}

static void
comes_back_as_it_was_packed(void **state)
{
	struct configuration configuration = found(3), decoded;
	struct buffer packed = BUFFER_EMPTY;

	(void)state;
	add_with(&configuration, "d", "[::1]:7401", 0, "b");
	join(&configuration, "d");
	configuration_encode(&packed, &configuration);
	assert_int_equal(configuration_decode(buffer_slice(&packed), &decoded), SYNOD_OK);
	assert_memory_equal(&decoded, &configuration, sizeof decoded);
	for (size_t size = 0; size < packed.size; size++)
		assert_int_equal(configuration_decode((struct slice){packed.bytes, size}, &decoded),
		                 SYNOD_BAD_MESSAGE);
	buffer_fini(&packed);
}

static int
decode_changed(const struct configuration *configuration)
{
	struct configuration decoded;
	struct buffer packed = BUFFER_EMPTY;
	int error;

	configuration_encode(&packed, configuration);
	error = configuration_decode(buffer_slice(&packed), &decoded);
	buffer_fini(&packed);
	return error;
}

static void
what_no_configuration_can_be_is_refused(void **state)
{
	struct configuration good = found(3), bad = good;

	(void)state;
	assert_int_equal(decode_changed(&good), SYNOD_OK);
	bad.members[1].id = 1;
	assert_int_equal(decode_changed(&bad), SYNOD_BAD_MESSAGE);
	bad = good;
	bad.next_id = 3;
	assert_int_equal(decode_changed(&bad), SYNOD_BAD_MESSAGE);
	bad = good;
	bad.version = 0;
	assert_int_equal(decode_changed(&bad), SYNOD_BAD_MESSAGE);
	bad = good;
	bad.members[0].standing = STANDING_GONE;
	assert_int_equal(decode_changed(&bad), SYNOD_BAD_MESSAGE);
	bad = found(VOTERS_MAX + 1);
	assert_int_equal(decode_changed(&bad), SYNOD_BAD_MESSAGE);
	bad = found(0);
	assert_int_equal(decode_changed(&bad), SYNOD_BAD_MESSAGE);
}

static int
rejoin(struct configuration *configuration, const char *name, uint64_t former, const uint8_t *from)
{
	const struct operation request = {.op = OP_REJOIN,
	                                  .member = slice_of(name),
	                                  .disk = {from, DISK_ID_SIZE},
	                                  .member_id = former};
	uint64_t version = configuration->version;
	int error = configuration_rejoin(configuration, &request, &why);

	assert_true(error == SYNOD_OK || configuration->version == version);
	return error;
}

static void
a_member_can_rejoin_any_number_of_times(void **state)
{
	struct configuration configuration = found(3);

	(void)state;
	for (uint64_t former = 3; former < 100; former++) {
		const uint8_t empty[DISK_ID_SIZE] = {(uint8_t)former};

		assert_int_equal(rejoin(&configuration, "c", former, empty), SYNOD_OK);
		assert_int_equal(rejoin(&configuration, "c", former, empty), SYNOD_OK);
		assert_true(follow(&configuration, true));
		assert_int_equal(configuration.count, 3);
		assert_int_equal(configuration.members[2].id, former + 1);
		assert_int_equal(configuration.members[2].standing, STANDING_LEARNER);
		assert_string_equal(configuration.members[2].address, "host-c:7401");
		assert_true(follow(&configuration, true));
		assert_int_equal(configuration.members[2].standing, STANDING_VOTER);
		assert_int_equal(rejoin(&configuration, "c", former + 1, empty), SYNOD_WRONG_DISK);
	}
}

static void
a_learner_that_rejoins_stays_a_learner(void **state)
{
	struct configuration configuration = found(3);

	(void)state;
	assert_int_equal(aim(&configuration, "c", STANDING_LEARNER), SYNOD_OK);
	assert_true(follow(&configuration, true));
	assert_int_equal(rejoin(&configuration, "c", 3, disk), SYNOD_OK);
	assert_true(follow(&configuration, true));
	assert_false(follow(&configuration, true));
	assert_int_equal(configuration.members[2].id, 4);
	assert_int_equal(configuration.members[2].standing, STANDING_LEARNER);
}

static void
a_delayed_rejoin_does_not_displace_a_later_one(void **state)
{
	struct configuration configuration = found(3);

	(void)state;
	assert_int_equal(rejoin(&configuration, "b", 2, disk), SYNOD_OK);
	assert_int_equal(rejoin(&configuration, "b", 4, other_disk), SYNOD_CHANGING);
	assert_true(follow(&configuration, false));
	assert_int_equal(rejoin(&configuration, "b", 4, other_disk), SYNOD_OK);
	assert_true(follow(&configuration, false));
	assert_int_equal(rejoin(&configuration, "b", 2, disk), SYNOD_CHANGING);
	assert_int_equal(configuration.members[2].id, 5);
	assert_int_equal(configuration.members[2].aim, STANDING_VOTER);
}

static void
rejoining_respects_the_operator_and_the_limits(void **state)
{
	struct configuration configuration = found(3);

	(void)state;
	assert_int_equal(aim(&configuration, "c", STANDING_GONE), SYNOD_OK);
	assert_int_equal(rejoin(&configuration, "c", 3, disk), SYNOD_NO_MEMBER);
	assert_true(follow(&configuration, true));
	assert_int_equal(rejoin(&configuration, "c", 3, disk), SYNOD_NO_MEMBER);
	assert_int_equal(add_with(&configuration, "d", "host-d:7401", 0, "b"), SYNOD_OK);
	assert_int_equal(rejoin(&configuration, "b", 2, disk), SYNOD_CHANGING);

	configuration = found(1);
	assert_int_equal(rejoin(&configuration, "a", 1, disk), SYNOD_LAST_VOTER);
	configuration = found(CONFIGURED_MAX);
	assert_int_equal(rejoin(&configuration, "a", 1, disk), SYNOD_LIMIT);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_member_learns_first_and_votes_once_it_has_caught_up),
		cmocka_unit_test(a_learner_stays_one_until_it_is_promoted),
		cmocka_unit_test(a_replacement_swaps_two_voters_in_one_change),
		cmocka_unit_test(a_single_member_can_be_replaced_but_not_removed),
		cmocka_unit_test(one_change_at_a_time),
		cmocka_unit_test(the_last_voter_stays_whatever_was_asked_meanwhile),
		cmocka_unit_test(whoever_joins_needs_the_token_and_keeps_its_disk),
		cmocka_unit_test(an_invitation_can_be_taken_back),
		cmocka_unit_test(who_replaces_a_member_may_have_its_address),
		cmocka_unit_test(a_learner_replaces_nobody),
		cmocka_unit_test(a_mistake_in_an_invitation_is_taken_back_first),
		cmocka_unit_test(names_and_addresses_are_good_and_used_once),
		cmocka_unit_test(there_is_a_limit_to_voters_and_to_members),
		cmocka_unit_test(a_member_can_rejoin_any_number_of_times),
		cmocka_unit_test(a_learner_that_rejoins_stays_a_learner),
		cmocka_unit_test(a_delayed_rejoin_does_not_displace_a_later_one),
		cmocka_unit_test(rejoining_respects_the_operator_and_the_limits),
		cmocka_unit_test(comes_back_as_it_was_packed),
		cmocka_unit_test(what_no_configuration_can_be_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
