/* Feature levels: recorded in the state, kept across restarts, and never taken on trust. */
/* test: subject=upgrade */
#include "server/namespace/level.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/node.h"
#include "tests/unit/namespace/batch.h"

static int
raise_to(struct fixture *fixture, unsigned level)
{
	struct command command = level_command(level);

	return apply(fixture, &command);
}

static void
count_member(void *context, const struct command *member)
{
	(void)member;
	++*(unsigned *)context;
}

static void
the_level_is_a_part_of_the_state(void **state)
{
	struct state_hash before, recomputed;
	struct fixture fixture;
	unsigned members = 0;

	(void)state;
	fixture_open_at_level(&fixture, 0, NULL);
	assert_int_equal(namespace_level(fixture.namespace), 0);
	before = namespace_hash(fixture.namespace);
	assert_int_equal(raise_to(&fixture, 1), SYNOD_OK);
	assert_int_equal(namespace_level(fixture.namespace), 1);
	assert_true(namespace_hash(fixture.namespace).low != before.low);
	commit(&fixture);
	assert_int_equal(namespace_rehash(fixture.namespace, &recomputed), SYNOD_OK);
	assert_true(namespace_hash(fixture.namespace).low == recomputed.low);
	namespace_close(fixture.namespace);
	execute(fixture.db, "COMMIT");
	open_namespace(&fixture);
	assert_int_equal(namespace_level(fixture.namespace), 1);
	assert_int_equal(namespace_each_member(fixture.namespace, count_member, &members),
	                 SYNOD_OK);
	assert_int_equal(members, 0); /* it is nobody's */
	fixture_close(&fixture);
}

static void
a_delayed_proposal_does_not_lower_the_level(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open_at_level(&fixture, 0, NULL);
	assert_int_equal(raise_to(&fixture, 2), SYNOD_OK);
	assert_int_equal(raise_to(&fixture, 1), SYNOD_OK);
	assert_int_equal(namespace_level(fixture.namespace), 2);
	commit(&fixture);
	namespace_close(fixture.namespace);
	execute(fixture.db, "COMMIT");
	open_namespace(&fixture);
	assert_int_equal(namespace_level(fixture.namespace), 2);
	fixture_close(&fixture);
}

/* With that commit the database gets its checksums: a new one, before there is much in it. */
static void
a_commit_follows_at_once(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open_at_level(&fixture, 0, NULL);
	assert_false(namespace_wants_commit(fixture.namespace));
	raise_level(&fixture);
	assert_true(namespace_wants_commit(fixture.namespace));
	commit(&fixture);
	assert_false(namespace_wants_commit(fixture.namespace));
	fixture_close(&fixture);
}

static void
a_level_that_is_not_known_here_stops_the_member(void **state)
{
	const uint8_t number = LEVEL_NEWEST + 1;
	struct command command = level_command(LEVEL_NEWEST);
	struct buffer value = BUFFER_EMPTY;
	char release[LEVEL_RELEASE_SIZE];
	struct fixture fixture;

	(void)state;
	fixture_open(&fixture);
	command.name = slice_of("9.8.7");
	command.disk_id = (struct slice){&number, 1};
	command_encode(&value, &command);
	assert_int_equal(level_of_value(buffer_slice(&value), release), number);
	assert_string_equal(release, "9.8.7");
	assert_int_equal(namespace_apply(fixture.namespace, ++fixture.slot, buffer_slice(&value),
	                                 &fixture.applied, &fixture.result),
	                 SYNOD_WRONG_PROTOCOL);
	assert_non_null(strstr(namespace_why(fixture.namespace), "synod 9.8.7"));
	buffer_fini(&value);
	fixture_close(&fixture);
}

static void
no_other_value_raises_the_level(void **state)
{
	struct command member = level_command(1);
	struct buffer value = BUFFER_EMPTY;

	(void)state;
	assert_int_equal(level_of_value((struct slice){NULL, 0}, NULL), 0);
	assert_int_equal(level_of_value(slice_of("\x98\x03"), NULL), 0);
	member.member = 3;
	command_encode(&value, &member);
	assert_int_equal(level_of_value(buffer_slice(&value), NULL), 0);
	buffer_fini(&value);
}

static void
the_first_id_of_the_ensemble_holds_for_ever(void **state)
{
	uint8_t first[CLUSTER_ID_SIZE] = {1}, second[CLUSTER_ID_SIZE] = {2}, found[CLUSTER_ID_SIZE];
	struct command command = level_command(1);
	struct fixture fixture;

	(void)state;
	fixture_open(&fixture);
	command.member = RECORD_ENSEMBLE;
	command.disk_id = (struct slice){first, sizeof first};
	assert_int_equal(namespace_ensemble(fixture.namespace, found), ENSEMBLE_BY_PEERS);
	assert_int_equal(apply(&fixture, &command), SYNOD_OK);
	command.disk_id = (struct slice){second, sizeof second};
	assert_int_equal(apply(&fixture, &command), SYNOD_EXISTS);
	commit(&fixture);
	namespace_close(fixture.namespace);
	execute(fixture.db, "COMMIT");
	open_namespace(&fixture);
	assert_int_equal(namespace_ensemble(fixture.namespace, found), ENSEMBLE_NAMED);
	assert_memory_equal(found, first, sizeof first);
	fixture_close(&fixture);
}

static int
create_job(struct fixture *fixture)
{
	struct operation operation = {
		.op = OP_CREATE, .flags = OP_SEQUENTIAL, .path = slice_of("/q/job-")};
	struct command command = {.type = COMMAND_CLIENT,
	                          .op = OP_CREATE,
	                          .session = fixture->session,
	                          .seq = ++fixture->seq};
	struct buffer body = BUFFER_EMPTY;
	int error;

	operation_encode(&body, &operation, NULL);
	command.body = buffer_slice(&body);
	error = apply(fixture, &command);
	buffer_fini(&body);
	return error;
}

static bool
is_there(struct fixture *fixture, const char *path)
{
	struct node *node;

	assert_int_equal(node_find(fixture->namespace, slice_of(path), &node), SYNOD_OK);
	return node != NULL;
}

/* An import leaves such names: the nodes are there, the counter begins anew. */
static void
a_sequential_node_takes_the_next_free_number_from_level_1_on(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open_at_level(&fixture, 0, NULL);
	put(&fixture, "/q", "");
	put(&fixture, "/q/job-0000000002", "");
	put(&fixture, "/q/job-0000000003", "");
	assert_int_equal(create_job(&fixture), SYNOD_EXISTS);
	assert_int_equal(raise_to(&fixture, 1), SYNOD_OK);
	assert_int_equal(create_job(&fixture), SYNOD_OK);
	assert_true(is_there(&fixture, "/q/job-0000000004"));
	assert_int_equal(create_job(&fixture), SYNOD_OK);
	assert_true(is_there(&fixture, "/q/job-0000000005"));
	fixture_close(&fixture);
}

static int
write_counted(struct fixture *fixture, uint8_t op, const char *path, uint8_t kind, uint64_t least)
{
	const struct operation operation = {
		.op = op, .path = slice_of(path), .kind = kind, .sequence_min = least};

	return write_operation(fixture, &operation, NULL);
}

/* Members of the first release skip the field: until all know it, it changes nothing. */
static void
a_counter_is_taken_over_from_level_1_on(void **state)
{
	static const struct {
		uint8_t op, kind;
		const char *path;
	} rows[] = {
		{OP_CREATE, NODE_PERSISTENT, "/created"},
		{OP_PUT, NODE_PERSISTENT, "/put"},
		{OP_PUT, NODE_PERSISTENT, "/there"}, /* as it is */
		{OP_PUT, NODE_CONTAINER, "/there"},  /* and as another kind */
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
		for (unsigned level = 0; level <= LEVEL_NEWEST; level++) {
			struct fixture fixture;

			fixture_open_at_level(&fixture, 0, NULL);
			put(&fixture, "/there", "");
			if (level > 0)
				assert_int_equal(raise_to(&fixture, level), SYNOD_OK);
			assert_int_equal(
				write_counted(&fixture, rows[i].op, rows[i].path, rows[i].kind, 7),
				SYNOD_OK);
			assert_int_equal(stat_of(&fixture, rows[i].path).sequence,
			                 level > 0 ? 7 : 0);
			assert_hash_is_true(&fixture);
			fixture_close(&fixture);
		}
	}
}

static void
a_counter_never_goes_back_and_has_room_to_go_on(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open(&fixture);
	assert_int_equal(write_counted(&fixture, OP_PUT, "/q", 0, 7), SYNOD_OK);
	assert_int_equal(create_job(&fixture), SYNOD_OK);
	assert_true(is_there(&fixture, "/q/job-0000000007"));
	assert_int_equal(write_counted(&fixture, OP_PUT, "/q", 0, 3), SYNOD_OK);
	assert_int_equal(stat_of(&fixture, "/q").sequence, 8);
	assert_int_equal(write_counted(&fixture, OP_PUT, "/q", 0, UINT64_MAX), SYNOD_OK);
	assert_int_equal(create_job(&fixture), SYNOD_OK);
	assert_true(is_there(&fixture, "/q/job-1000000000000000000"));
	assert_true(stat_of(&fixture, "/q").sequence == SEQUENCE_MIN_MAX + 1);
	assert_hash_is_true(&fixture);
	fixture_close(&fixture);
}

static void
a_transaction_that_fails_puts_the_counter_back(void **state)
{
	struct operation counted = {.op = OP_PUT, .path = slice_of("/q"), .sequence_min = 7};
	struct batch batch = {0};
	struct fixture fixture;

	(void)state;
	fixture_open(&fixture);
	put(&fixture, "/q", "");
	batch_add_with(&batch, THEN, &counted, NULL);
	assert_int_equal(batch_run(&fixture, &batch), SYNOD_OK);
	assert_int_equal(stat_of(&fixture, "/q").sequence, 7);
	counted.sequence_min = 9;
	batch_add_with(&batch, THEN, &counted, NULL);
	batch_add(&batch, THEN, OP_DELETE, 0, "/missing", NULL);
	assert_int_equal(batch_run(&fixture, &batch), SYNOD_NOT_FOUND);
	assert_int_equal(stat_of(&fixture, "/q").sequence, 7);
	assert_hash_is_true(&fixture);
	fixture_close(&fixture);
}

static void
assert_child_of_lock_is_refused_with(struct fixture *fixture, const char *text)
{
	struct cursor cursor;

	assert_int_equal(create(fixture, "/lock/child"), SYNOD_BAD_ARGUMENT);
	cursor_init(&cursor, buffer_slice(&fixture->result));
	assert_true(slice_equal(cursor_string(&cursor), slice_of(text)));
}

static void
errors_keep_their_released_wording_below_level_2(void **state)
{
	const char *old_text = "children of a lock are made by acquiring it";
	struct fixture fixture;

	(void)state;
	fixture_open_at_level(&fixture, 0, NULL);
	assert_int_equal(write_node(&fixture, OP_ACQUIRE, 0, "/lock", NULL), SYNOD_OK);
	assert_child_of_lock_is_refused_with(&fixture, old_text);
	assert_int_equal(raise_to(&fixture, 1), SYNOD_OK);
	assert_child_of_lock_is_refused_with(&fixture, old_text);
	assert_int_equal(raise_to(&fixture, 2), SYNOD_OK);
	assert_child_of_lock_is_refused_with(
		&fixture, "cannot create a node below a lock: acquire the lock instead");
	fixture_close(&fixture);
}

static void
assert_next_below_root(struct fixture *fixture, const char *path)
{
	assert_int_equal(write_node(fixture, OP_CREATE, OP_SEQUENTIAL, "/n-", NULL), SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_DELETE, 0, path, NULL), SYNOD_OK);
}

static void
numbers_below_an_unused_root_start_at_0_from_level_2_on(void **state)
{
	struct state_hash recomputed;
	struct fixture fixture;

	(void)state;
	fixture_open_at_level(&fixture, 0, NULL);
	assert_int_equal(raise_to(&fixture, 2), SYNOD_OK);
	commit(&fixture);
	assert_int_equal(namespace_rehash(fixture.namespace, &recomputed), SYNOD_OK);
	assert_true(namespace_hash(fixture.namespace).low == recomputed.low);
	assert_next_below_root(&fixture, "/n-0000000000");
	assert_int_equal(raise_to(&fixture, 2), SYNOD_OK); /* a repeated proposal */
	assert_next_below_root(&fixture, "/n-0000000001");
	fixture_close(&fixture);

	fixture_open_at_level(&fixture, 0, NULL);
	assert_int_equal(raise_to(&fixture, 1), SYNOD_OK);
	assert_next_below_root(&fixture, "/n-0000000001");
	assert_int_equal(raise_to(&fixture, 2), SYNOD_OK);
	assert_next_below_root(&fixture, "/n-0000000002");
	fixture_close(&fixture);
}

static void
level_3_is_the_same_state_with_or_without_level_2_before_it(void **state)
{
	struct fixture direct, stepwise;

	(void)state;
	fixture_open_at_level(&direct, 0, NULL);
	fixture_open_at_level(&stepwise, 0, NULL);
	assert_int_equal(raise_to(&direct, 3), SYNOD_OK);
	assert_int_equal(raise_to(&direct, 2), SYNOD_OK); /* delayed */
	assert_int_equal(raise_to(&direct, 3), SYNOD_OK); /* repeated */
	for (unsigned level = 1; level <= 3; level++)
		assert_int_equal(raise_to(&stepwise, level), SYNOD_OK);
	commit(&direct);
	namespace_close(direct.namespace);
	execute(direct.db, "COMMIT");
	open_namespace(&direct);
	assert_int_equal(namespace_level(direct.namespace), 3);
	assert_true(namespace_hash(direct.namespace).low == namespace_hash(stepwise.namespace).low);
	assert_next_below_root(&direct, "/n-0000000000");
	fixture_close(&direct);
	fixture_close(&stepwise);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_level_is_a_part_of_the_state),
		cmocka_unit_test(a_commit_follows_at_once),
		cmocka_unit_test(a_level_that_is_not_known_here_stops_the_member),
		cmocka_unit_test(the_first_id_of_the_ensemble_holds_for_ever),
		cmocka_unit_test(a_sequential_node_takes_the_next_free_number_from_level_1_on),
		cmocka_unit_test(a_counter_is_taken_over_from_level_1_on),
		cmocka_unit_test(a_counter_never_goes_back_and_has_room_to_go_on),
		cmocka_unit_test(a_transaction_that_fails_puts_the_counter_back),
		cmocka_unit_test(a_delayed_proposal_does_not_lower_the_level),
		cmocka_unit_test(errors_keep_their_released_wording_below_level_2),
		cmocka_unit_test(level_3_is_the_same_state_with_or_without_level_2_before_it),
		cmocka_unit_test(numbers_below_an_unused_root_start_at_0_from_level_2_on),
		cmocka_unit_test(no_other_value_raises_the_level),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
