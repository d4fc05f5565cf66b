/* Which writes pass a full disk or a quota, and that they cannot be used to add data. */
#include "server/namespace/safety.h"

#include "tests/unit/namespace/batch.h"
#include "tests/unit/namespace/rules.h"

#define INSTANCE "/services/web/a"
#define PASSING  "{\"port\":80,\"state\":\"passing\"}"
#define CRITICAL "{\"port\":80,\"state\":\"critical\"}"
#define DRAINING "{\"port\": 80, \"state\" : \"draining\"}"

static struct person root = {.name = "root"};

static void
open_at_level(struct fixture *fixture, unsigned level)
{
	fixture_open_at_level(fixture, level, NULL);
	close_ensemble(fixture, &root);
	assert_int_equal(put(fixture, INSTANCE, PASSING), SYNOD_OK);
	assert_int_equal(put(fixture, "/dir/a", "12345"), SYNOD_OK);
	assert_int_equal(put(fixture, "/dir/b", "12345"), SYNOD_OK);
}

/* Screen, mark and apply a write as a leader with a low disk does.  Frees BODY. */
static int
write_low(struct fixture *fixture, uint8_t space, uint8_t op, struct buffer *body)
{
	enum safety_screening screening = safety_screen(op, buffer_slice(body));
	struct command command = {
		.type = COMMAND_CLIENT,
		.op = op,
		.body = buffer_slice(body),
		.session = fixture->session,
		.space = screening == SAFETY_ADMIT ? COMMAND_SPACE_AMPLE : space,
	};
	int error = SYNOD_NO_SPACE;

	if (screening != SAFETY_REFUSE) {
		command.seq = ++fixture->seq;
		error = apply(fixture, &command);
	}
	buffer_fini(body);
	assert_hash_is_true(fixture);
	return error;
}

static int
write_one(struct fixture *fixture, uint8_t space, uint8_t op, const char *path, const char *data)
{
	struct operation operation = {
		.op = op, .flags = op == OP_PUT ? OP_PARENTS : 0, .path = slice_of(path)};
	struct buffer body = BUFFER_EMPTY;

	if (data != NULL)
		operation.data = slice_of(data);
	operation_encode(&body, &operation, NULL);
	return write_low(fixture, space, op, &body);
}

static int
put_low(struct fixture *fixture, const char *path, const char *data)
{
	return write_one(fixture, COMMAND_SPACE_LOW, OP_PUT, path, data);
}

static int
run_low(struct fixture *fixture, uint8_t space, struct batch *batch)
{
	struct buffer body = BUFFER_EMPTY;

	batch_encode(batch, &body);
	buffer_fini(&batch->conditions);
	buffer_fini(&batch->branches[THEN]);
	buffer_fini(&batch->branches[ELSE]);
	*batch = (struct batch){0};
	return write_low(fixture, space, OP_TXN, &body);
}

/* A critical record of about SIZE bytes; valid until the next call. */
static const char *
padded_record(int size)
{
	static char text[10000];

	snprintf(text, sizeof text, "{\"state\":\"critical\",\"output\":\"%0*d\"}", size, 0);
	return text;
}

static void
reads_and_removals_pass_without_the_reserve(void **state)
{
	const uint8_t space = COMMAND_SPACE_NO_RESERVE;
	struct batch batch = {0};
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	assert_int_equal(run_low(&fixture, space, &batch),
	                 SYNOD_NO_SPACE); /* the readiness probe */
	batch_add(&batch, THEN, OP_GET, 0, "/dir/a", NULL);
	assert_int_equal(run_low(&fixture, space, &batch), SYNOD_OK);
	assert_int_equal(write_one(&fixture, space, OP_SET, "/dir/a", NULL), SYNOD_OK);
	assert_int_equal(write_one(&fixture, space, OP_SET, "/dir/a", NULL), SYNOD_NO_SPACE);
	batch_add(&batch, THEN, OP_PUT, OP_PARENTS, ACCESS_PATH, NULL);
	batch_add(&batch, THEN, OP_DELETE, OP_RECURSIVE, "/dir", NULL);
	assert_int_equal(run_low(&fixture, space, &batch), SYNOD_OK);
	assert_false(exists(&fixture, "/dir"));
	fixture_close(&fixture);
}

static void
a_removal_does_not_carry_growth_along(void **state)
{
	struct batch batch = {0};
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	batch_add(&batch, THEN, OP_DELETE, 0, "/dir/a", NULL);
	batch_add(&batch, THEN, OP_PUT, 0, "/dir/b", padded_record(1000));
	assert_int_equal(run_low(&fixture, COMMAND_SPACE_LOW, &batch), SYNOD_NO_SPACE);
	batch_add(&batch, THEN, OP_DELETE, 0, "/dir/a", NULL);
	batch_add(&batch, THEN, OP_PUT, OP_PARENTS, "/x/y/z", NULL);
	assert_int_equal(run_low(&fixture, COMMAND_SPACE_LOW, &batch), SYNOD_NO_SPACE);
	batch_add(&batch, THEN, OP_PUT, 0, "/dir/b", "1");
	batch_add(&batch, ELSE, OP_DELETE, 0, "/dir/a", NULL);
	assert_int_equal(run_low(&fixture, COMMAND_SPACE_LOW, &batch), SYNOD_NO_SPACE);
	assert_data(&fixture, "/dir/a", "12345");
	assert_data(&fixture, "/dir/b", "12345");
	for (uint8_t space = COMMAND_SPACE_NO_RESERVE; space >= COMMAND_SPACE_LOW; space--) {
		batch_add(&batch, THEN, OP_DELETE, 0, "/dir/a", NULL);
		batch_add(&batch, THEN, OP_PUT, 0, "/dir/b", "released");
		assert_int_equal(run_low(&fixture, space, &batch),
		                 space == COMMAND_SPACE_LOW ? SYNOD_OK : SYNOD_NO_SPACE);
	}
	fixture_close(&fixture);
}

static void
only_an_existing_instance_can_be_withdrawn(void **state)
{
	static const char *const in_service[] = {
		PASSING,
		"{\"metadata\":{\"state\":\"critical\"}}",
		"{\"tags\":[\"state\",\"critical\"]}",
		"{\"zone\":\"state\",\"version\":\"critical\"}",
		"{\"zone\":\"\\\",\\\"state\\\":\\\"critical\"}",
		"{\"state\":\"critical\\",
	};
	const uint8_t space = COMMAND_SPACE_NO_RESERVE;
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	for (size_t i = 0; i < sizeof in_service / sizeof in_service[0]; i++)
		assert_int_equal(put_low(&fixture, INSTANCE, in_service[i]), SYNOD_NO_SPACE);
	assert_int_equal(put_low(&fixture, "/services/web/new", CRITICAL), SYNOD_NO_SPACE);
	assert_int_equal(put_low(&fixture, "/dir/a", CRITICAL), SYNOD_NO_SPACE);
	assert_int_equal(put_low(&fixture, INSTANCE, padded_record(9000)), SYNOD_NO_SPACE);
	assert_int_equal(write_one(&fixture, space, OP_SET, INSTANCE, CRITICAL), SYNOD_OK);
	assert_int_equal(write_one(&fixture, space, OP_SET, INSTANCE, DRAINING), SYNOD_OK);
	assert_int_equal(write_one(&fixture, space, OP_SET, INSTANCE, CRITICAL), SYNOD_NO_SPACE);
	assert_int_equal(put_low(&fixture, INSTANCE, DRAINING), SYNOD_OK);
	assert_int_equal(put_low(&fixture, INSTANCE, PASSING), SYNOD_NO_SPACE);
	fixture_close(&fixture);
}

static void
access_writes_need_the_reserve_or_an_administrator(void **state)
{
	const uint8_t space = COMMAND_SPACE_NO_RESERVE;
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	put(&fixture, ACCESS_USERS_PATH "/ann/password", "old");
	assert_int_equal(write_one(&fixture, space, OP_PUT, "/synod/revoked/ab", "ann"), SYNOD_OK);
	assert_int_equal(put_low(&fixture, ACCESS_USERS_PATH "/ann/password", "new"), SYNOD_OK);
	assert_int_equal(put_low(&fixture, ACCESS_USERS_PATH "/bob/password", "new"),
	                 SYNOD_NO_SPACE);
	assert_int_equal(put_low(&fixture, ACCESS_TOKENS_PATH "/ab", "ann"), SYNOD_NO_SPACE);
	assert_int_equal(put_low(&fixture, "/synod/revoked/cd", padded_record(9000)),
	                 SYNOD_NO_SPACE);
	delete_node(&fixture, ACCESS_CLOSED_PATH);
	assert_int_equal(write_one(&fixture, space, OP_PUT, "/synod/revoked/cd", "x"),
	                 SYNOD_NO_SPACE);
	assert_int_equal(put_low(&fixture, "/synod/revoked/cd", "x"), SYNOD_OK);
	fixture_close(&fixture);
}

static void
fill_quota(struct fixture *fixture)
{
	const struct quota_limits limits = {slice_of("/services"), 100, strlen(PASSING),
	                                    QUOTA_SOFT_PERCENT};
	struct buffer path = BUFFER_EMPTY, text = BUFFER_EMPTY;

	quota_path(&path, limits.path);
	buffer_append(&path, "", 1);
	quota_format(&text, &limits);
	buffer_append(&text, "", 1);
	assert_int_equal(put(fixture, (const char *)path.bytes, (const char *)text.bytes),
	                 SYNOD_OK);
	buffer_fini(&path);
	buffer_fini(&text);
}

static void
a_quota_admits_withdrawals_only(void **state)
{
	struct batch batch = {0};
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, LEVEL_NEWEST);
	fill_quota(&fixture);
	assert_int_equal(put(&fixture, "/services/web/new", CRITICAL), SYNOD_QUOTA);
	assert_int_equal(put(&fixture, INSTANCE, padded_record(9000)), SYNOD_QUOTA);
	batch_add(&batch, THEN, OP_PUT, 0, INSTANCE, CRITICAL);
	batch_add(&batch, THEN, OP_PUT, 0, "/services/other", "data");
	assert_int_equal(batch_run(&fixture, &batch), SYNOD_QUOTA);
	assert_int_equal(put(&fixture, INSTANCE, CRITICAL), SYNOD_OK);
	assert_int_equal(put(&fixture, INSTANCE, padded_record(100)), SYNOD_QUOTA);
	assert_int_equal(put(&fixture, INSTANCE, DRAINING), SYNOD_OK);
	assert_int_equal(put(&fixture, INSTANCE,
	                     "{\"consul\":{\"status\":\"critical\"},\"state\":\"draining\"}"),
	                 SYNOD_OK);
	assert_hash_is_true(&fixture);
	fixture_close(&fixture);
}

/* Members of 0.2.0 skip the mark, and know no exemption from quotas. */
static void
level_1_is_unchanged(void **state)
{
	struct fixture fixture;

	(void)state;
	open_at_level(&fixture, 1);
	assert_int_equal(put_low(&fixture, ACCESS_USERS_PATH "/bob/password", "new"), SYNOD_OK);
	fill_quota(&fixture);
	assert_int_equal(put(&fixture, INSTANCE, CRITICAL), SYNOD_QUOTA);
	fixture_close(&fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(reads_and_removals_pass_without_the_reserve),
		cmocka_unit_test(a_removal_does_not_carry_growth_along),
		cmocka_unit_test(only_an_existing_instance_can_be_withdrawn),
		cmocka_unit_test(access_writes_need_the_reserve_or_an_administrator),
		cmocka_unit_test(a_quota_admits_withdrawals_only),
		cmocka_unit_test(level_1_is_unchanged),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
