/* The configuration in the state: recorded once, kept across restarts, changed by requests and by
 * STOP. */
#include "server/namespace/membership/readdress.h"
#include "tests/unit/namespace/batch.h"

static const uint8_t secret[TOKEN_HASH_SIZE] = {5};
static const uint8_t disk[DISK_ID_SIZE] = {6};

static int
found(struct fixture *fixture)
{
	struct configuration first = {
		.version = 1,
		.epoch = 1,
		.next_id = 2,
		.count = 1,
		.members = {{.id = 1,
	                     .standing = STANDING_VOTER,
	                     .aim = STANDING_VOTER,
	                     .name = "a",
	                     .address = "a:7401"}},
	};
	struct buffer packed = BUFFER_EMPTY;
	struct command command = {
		.type = COMMAND_MEMBER,
		.member = RECORD_CONFIGURATION,
		.name = slice_of("configuration"),
		.peer_address = slice_of(""),
		.client_address = slice_of(""),
	};
	int error;

	configuration_encode(&packed, &first);
	command.disk_id = buffer_slice(&packed);
	error = apply(fixture, &command);
	buffer_fini(&packed);
	return error;
}

static void
open_founded(struct fixture *fixture)
{
	fixture_open(fixture);
	assert_int_equal(found(fixture), SYNOD_OK);
}

static int
ask(struct fixture *fixture, struct operation operation)
{
	struct buffer body = BUFFER_EMPTY;
	int error;

	request_body_encode(&body, &operation);
	error = write_body(fixture, operation.op, buffer_slice(&body));
	buffer_fini(&body);
	return error;
}

static int
add(struct fixture *fixture)
{
	return ask(fixture, (struct operation){
				    .op = OP_MEMBER_ADD,
				    .member = slice_of("b"),
				    .address = slice_of("b:7401"),
				    .secret = {secret, sizeof secret},
			    });
}

/* Nobody who joins has a session. */
static int
join(struct fixture *fixture)
{
	const struct operation operation = {
		.op = OP_JOIN,
		.member = slice_of("b"),
		.secret = {secret, sizeof secret},
		.disk = {disk, sizeof disk},
	};
	struct command command = {.type = COMMAND_CLIENT, .op = OP_JOIN};
	struct buffer body = BUFFER_EMPTY;
	int error;

	request_body_encode(&body, &operation);
	command.body = buffer_slice(&body);
	error = apply(fixture, &command);
	buffer_fini(&body);
	return error;
}

static bool
nobody_is_ready(const void *context, uint64_t id)
{
	(void)context;
	(void)id;
	return false;
}

static int
stop(struct fixture *fixture, uint64_t epoch)
{
	struct buffer packed = BUFFER_EMPTY;
	struct configuration next;
	int error;

	configuration_next(namespace_configuration(fixture->namespace), nobody_is_ready, NULL,
	                   &next);
	next.epoch = epoch;
	configuration_encode(&packed, &next);
	error = namespace_apply_stop(fixture->namespace, ++fixture->slot, buffer_slice(&packed));
	buffer_fini(&packed);
	return error;
}

static void
the_members_cannot_be_changed_before_everybody_knows_how(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open(&fixture);
	assert_int_equal(add(&fixture), SYNOD_UNSUPPORTED);
	assert_int_equal(join(&fixture), SYNOD_UNSUPPORTED);
	assert_int_equal(namespace_configuration(fixture.namespace)->version, 0);
	fixture_close(&fixture);
}

static void
the_founders_are_recorded_once(void **state)
{
	struct fixture fixture;

	(void)state;
	open_founded(&fixture);
	assert_int_equal(found(&fixture), SYNOD_EXISTS);
	assert_int_equal(add(&fixture), SYNOD_OK);
	assert_int_equal(found(&fixture), SYNOD_EXISTS);
	assert_int_equal(namespace_configuration(fixture.namespace)->count, 2);
	fixture_close(&fixture);
}

static void
changes_are_kept_across_restarts_and_hashed(void **state)
{
	struct configuration before;
	struct fixture fixture;

	(void)state;
	open_founded(&fixture);
	assert_int_equal(add(&fixture), SYNOD_OK);
	assert_int_equal(join(&fixture), SYNOD_OK);
	assert_int_equal(stop(&fixture, 2), SYNOD_OK);
	before = *namespace_configuration(fixture.namespace);
	assert_int_equal(before.members[1].standing, STANDING_LEARNER);
	assert_int_equal(before.begin, fixture.slot);
	assert_hash_is_true(&fixture);
	commit(&fixture);
	namespace_close(fixture.namespace);
	execute(fixture.db, "COMMIT");
	open_namespace(&fixture);
	assert_memory_equal(namespace_configuration(fixture.namespace), &before, sizeof before);
	fixture_close(&fixture);
}

static void
whoever_joins_hears_who_is_there_but_no_token(void **state)
{
	struct configuration heard;
	struct fixture fixture;

	(void)state;
	open_founded(&fixture);
	assert_int_equal(add(&fixture), SYNOD_OK);
	assert_int_equal(join(&fixture), SYNOD_OK);
	assert_int_equal(configuration_decode(buffer_slice(&fixture.result), &heard), SYNOD_OK);
	assert_int_equal(heard.count, 2);
	assert_true(heard.members[1].has_disk_id);
	assert_false(heard.members[1].has_token);
	assert_true(namespace_configuration(fixture.namespace)->members[1].has_token);
	fixture_close(&fixture);
}

static void
an_epoch_that_does_not_follow_stops_the_member(void **state)
{
	struct fixture fixture;

	(void)state;
	open_founded(&fixture);
	assert_int_equal(stop(&fixture, 3), SYNOD_CORRUPT);
	fixture_close(&fixture);
}

/* Propose addresses for members a and b, as a leader that knows VERSION. */
static int
readdress(struct fixture *fixture, uint64_t version, const char *a, const char *b)
{
	struct configuration present = *namespace_configuration(fixture->namespace), next = present;
	struct buffer packed = BUFFER_EMPTY;
	struct command command = {
		.type = COMMAND_MEMBER,
		.member = RECORD_ADDRESSES,
		.name = slice_of("addresses"),
		.peer_address = slice_of(""),
		.client_address = slice_of(""),
	};
	int error;

	present.version = version;
	strcpy(next.members[0].address, a);
	strcpy(next.members[1].address, b);
	readdress_encode(&packed, &present, &next);
	command.disk_id = buffer_slice(&packed);
	error = apply(fixture, &command);
	buffer_fini(&packed);
	return error;
}

static void
addresses_change_together_or_not_at_all(void **state)
{
	const struct configuration *configuration;
	struct fixture fixture;

	(void)state;
	fixture_open_at_level(&fixture, 1, NULL);
	assert_int_equal(found(&fixture), SYNOD_OK);
	assert_int_equal(add(&fixture), SYNOD_OK);
	configuration = namespace_configuration(fixture.namespace);
	raise_level(&fixture);
	assert_int_equal(readdress(&fixture, 1, "x:7401", "y:7401"), SYNOD_BAD_ARGUMENT);
	assert_int_equal(readdress(&fixture, 2, "x:7401", "no port"), SYNOD_BAD_ARGUMENT);
	assert_int_equal(readdress(&fixture, 2, "b:7401", "b:7401"), SYNOD_IS_MEMBER);
	assert_int_equal(configuration->version, 2);
	assert_string_equal(configuration->members[0].address, "a:7401");

	assert_int_equal(readdress(&fixture, 2, "b:7401", "a:7401"), SYNOD_OK);
	assert_int_equal(configuration->version, 3);
	assert_string_equal(configuration->members[0].address, "b:7401");
	assert_string_equal(configuration->members[1].address, "a:7401");
	fixture_close(&fixture);
}

static void
a_former_address_is_recorded(void **state)
{
	struct buffer packed = BUFFER_EMPTY;
	struct configuration next;
	struct fixture fixture;

	(void)state;
	fixture_open_at_level(&fixture, LEVEL_NEWEST, NULL);
	assert_int_equal(found(&fixture), SYNOD_OK);
	next = *namespace_configuration(fixture.namespace);
	next.members[0].is_former = true;
	readdress_encode(&packed, namespace_configuration(fixture.namespace), &next);
	assert_int_equal(apply(&fixture, &(struct command){.type = COMMAND_MEMBER,
	                                                   .member = RECORD_ADDRESSES,
	                                                   .name = slice_of("addresses"),
	                                                   .peer_address = slice_of(""),
	                                                   .client_address = slice_of(""),
	                                                   .disk_id = buffer_slice(&packed)}),
	                 SYNOD_OK);
	commit(&fixture);
	crash(&fixture);
	assert_true(namespace_configuration(fixture.namespace)->members[0].is_former);
	buffer_fini(&packed);
	fixture_close(&fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_members_cannot_be_changed_before_everybody_knows_how),
		cmocka_unit_test(the_founders_are_recorded_once),
		cmocka_unit_test(addresses_change_together_or_not_at_all),
		cmocka_unit_test(a_former_address_is_recorded),
		cmocka_unit_test(changes_are_kept_across_restarts_and_hashed),
		cmocka_unit_test(whoever_joins_hears_who_is_there_but_no_token),
		cmocka_unit_test(an_epoch_that_does_not_follow_stops_the_member),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
