/* READ_TXN: an error for each operation, branches, permissions and limits. */
#include "tests/unit/namespace/batch.h"
#include "tests/unit/namespace/rules.h"

struct read_results {
	int error;
	bool is_then;
	uint32_t count;
	int errors[READ_TXN_OPERATIONS_MAX];
	struct slice results[READ_TXN_OPERATIONS_MAX];
};

static void
decode(const struct fixture *fixture, struct read_results *read)
{
	struct cursor cursor;

	cursor_init(&cursor, buffer_slice(&fixture->result));
	assert_int_equal(cursor_array(&cursor), 3);
	read->is_then = cursor_bool(&cursor);
	assert_true(cursor_nil(&cursor));
	read->count = cursor_array(&cursor);
	for (uint32_t i = 0; i < read->count; i++) {
		assert_int_equal(cursor_array(&cursor), 2);
		read->errors[i] = (int)cursor_u64(&cursor);
		read->results[i] = cursor_raw(&cursor);
		cursor_leave(&cursor);
	}
	cursor_leave(&cursor);
	cursor_leave(&cursor);
	assert_int_equal(cursor_finish(&cursor), SYNOD_OK);
}

/* Run BATCH as a READ_TXN and reset it.  The result is valid until the next call. */
static const struct read_results *
read_batch(struct fixture *fixture, struct batch *batch)
{
	static struct read_results read;
	struct buffer body = BUFFER_EMPTY;
	uint64_t revision;

	batch_encode(batch, &body);
	buffer_clear(&fixture->result);
	assert_int_equal(namespace_read(fixture->namespace,
	                                slice_of(fixture->user != NULL ? fixture->user : ""),
	                                OP_READ_TXN, buffer_slice(&body), &read.error, &revision,
	                                &fixture->result),
	                 SYNOD_OK);
	assert_int_equal(revision, namespace_revision(fixture->namespace));
	if (read.error == SYNOD_OK)
		decode(fixture, &read);
	buffer_fini(&body);
	buffer_fini(&batch->conditions);
	buffer_fini(&batch->branches[THEN]);
	buffer_fini(&batch->branches[ELSE]);
	*batch = (struct batch){0};
	return &read;
}

static struct condition
exists_at(const char *path)
{
	return (struct condition){CONDITION_EXISTS, RELATION_EQUAL, slice_of(path), 1, {NULL, 0}};
}

static void
failed_read_does_not_stop_the_others(void **state)
{
	const struct operation check = {
		.op = OP_CHECK, .path = slice_of("/"), .condition_count = 1};
	const struct condition missing = exists_at("/missing");
	struct fixture *fixture = *state;
	const struct read_results *read;
	struct batch batch = {0};

	put(fixture, "/dir/child", "value");
	batch_add(&batch, THEN, OP_GET, 0, "/missing", NULL);
	batch_add_with(&batch, THEN, &check, &missing);
	batch_add(&batch, THEN, OP_GET, 0, "/dir/child", NULL);
	batch_add(&batch, THEN, OP_LIST, 0, "/dir", NULL);
	read = read_batch(fixture, &batch);
	assert_int_equal(read->error, SYNOD_OK);
	assert_int_equal(read->count, 4);
	assert_int_equal(read->errors[0], SYNOD_NOT_FOUND);
	assert_int_equal(read->errors[1], SYNOD_CONFLICT);
	assert_non_null(memmem(read->results[2].bytes, read->results[2].size, "value", 5));
	assert_non_null(memmem(read->results[3].bytes, read->results[3].size, "child", 5));
}

static void
conditions_choose_the_branch(void **state)
{
	const struct condition condition = exists_at("/flag");
	struct fixture *fixture = *state;

	for (unsigned is_there = 0; is_there < 2; is_there++) {
		const struct read_results *read;
		struct batch batch = {0};

		batch_if(&batch, &condition);
		batch_add(&batch, THEN, OP_STAT, 0, "/flag", NULL);
		read = read_batch(fixture, &batch);
		assert_int_equal(read->is_then, is_there);
		assert_int_equal(read->count, is_there);
		create(fixture, "/flag");
	}
}

static void
each_read_needs_its_permission(void **state)
{
	const struct condition hidden = exists_at("/theirs");
	struct person admin = {.name = "admin"};
	struct fixture *fixture = *state;
	const struct read_results *read;
	struct batch batch = {0};

	close_ensemble(fixture, &admin);
	put(fixture, "/mine", "1");
	put(fixture, "/theirs", "secret");
	grant(fixture, "/mine", "ann", "read");
	fixture->user = "ann";
	batch_add(&batch, THEN, OP_GET, 0, "/theirs", NULL);
	batch_add(&batch, THEN, OP_GET, 0, "/absent", NULL);
	batch_add(&batch, THEN, OP_GET, 0, "/mine", NULL);
	batch_add(&batch, THEN, OP_ACCESS, 0, "/theirs", NULL);
	read = read_batch(fixture, &batch);
	assert_int_equal(read->errors[0], SYNOD_DENIED);
	assert_int_equal(read->errors[1], SYNOD_DENIED);
	assert_int_equal(read->errors[2], SYNOD_OK);
	assert_int_equal(read->errors[3], SYNOD_OK);
	assert_null(memmem(fixture->result.bytes, fixture->result.size, "secret", 6));
	batch_if(&batch, &hidden);
	assert_int_equal(read_batch(fixture, &batch)->error, SYNOD_DENIED);
}

static void
writes_are_refused_and_logged_transactions_are_unchanged(void **state)
{
	struct fixture *fixture = *state;
	struct batch batch = {0};

	batch_add(&batch, ELSE, OP_PUT, 0, "/a", "1");
	assert_int_equal(read_batch(fixture, &batch)->error, SYNOD_BAD_ARGUMENT);
	batch_add(&batch, THEN, OP_LOG, 0, "/", NULL);
	assert_int_equal(read_batch(fixture, &batch)->error, SYNOD_BAD_ARGUMENT);
	batch_add(&batch, THEN, OP_ACCESS, 0, "/", NULL);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_BAD_ARGUMENT);
}

static const struct read_results *
get_times(struct fixture *fixture, const char *path, unsigned times)
{
	struct batch batch = {0};

	for (unsigned i = 0; i < times; i++)
		batch_add(&batch, THEN, OP_GET, 0, path, NULL);
	return read_batch(fixture, &batch);
}

static void
operations_and_response_are_limited(void **state)
{
	static char large[100001];
	struct fixture *fixture = *state;

	assert_int_equal(get_times(fixture, "/", 10000)->count, 10000);
	assert_int_equal(get_times(fixture, "/", 10001)->error, SYNOD_BAD_ARGUMENT);
	memset(large, 'x', sizeof large - 1);
	put(fixture, "/large", large);
	assert_int_equal(get_times(fixture, "/large", 20)->error, SYNOD_OK);
	assert_int_equal(get_times(fixture, "/large", 21)->error, SYNOD_TOO_LARGE);
	assert_true(fixture->result.size < 100);
}

static void
conditions_of_a_branch_are_limited(void **state)
{
	const struct operation check = {
		.op = OP_CHECK, .path = slice_of("/"), .condition_count = CONDITIONS_MAX};
	struct condition conditions[CONDITIONS_MAX];

	for (unsigned i = 0; i < CONDITIONS_MAX; i++)
		conditions[i] = exists_at("/");
	for (unsigned count = 312; count <= 313; count++) {
		struct batch batch = {0};

		for (unsigned i = 0; i < count; i++)
			batch_add_with(&batch, THEN, &check, conditions);
		assert_int_equal(read_batch(*state, &batch)->error,
		                 count == 312 ? SYNOD_OK : SYNOD_BAD_ARGUMENT);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(failed_read_does_not_stop_the_others),
		TEST_AT_LEVEL(failed_read_does_not_stop_the_others, 0),
		TEST(conditions_choose_the_branch),
		TEST(each_read_needs_its_permission),
		TEST(writes_are_refused_and_logged_transactions_are_unchanged),
		TEST(operations_and_response_are_limited),
		TEST(conditions_of_a_branch_are_limited),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
