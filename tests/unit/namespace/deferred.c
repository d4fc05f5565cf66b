/* Deferred rows: when they are used, their limits, and the cost of queries that merge them. */
#include "server/namespace/deferred/sweep.h"
#include "server/namespace/session/owned_count.h"
#include "tests/support/random.h"
#include "tests/support/scratch.h"
#include "tests/unit/namespace/fixture.h"

#define NODES        4000
#define COMMIT_NODES 100
#define BUFFER_BYTES (512u << 10)

struct scene {
	struct fixture fixture;
	struct random random;
	char directory[64];
	char file[80];
};

static void
sweep_and_commit(struct fixture *fixture, enum sweep_mode mode)
{
	assert_int_equal(namespace_sweep(fixture->namespace, mode), SYNOD_OK);
	commit(fixture);
}

static void
put_number(struct fixture *fixture, uint64_t number)
{
	char path[32], data[257];

	snprintf(path, sizeof path, "/p/%06u", (unsigned)number);
	snprintf(data, sizeof data, "%0256u", (unsigned)fixture->slot);
	fixture->acknowledged = fixture->seq;
	assert_int_equal(put(fixture, path, data), SYNOD_OK);
}

/* Random writes to the first RANGE nodes. */
static void
scatter(struct scene *scene, unsigned commits, unsigned range)
{
	for (unsigned i = 0; i < commits; i++) {
		for (unsigned k = 0; k < COMMIT_NODES; k++)
			put_number(&scene->fixture, random_below(&scene->random, range));
		sweep_and_commit(&scene->fixture, SWEEP_EXCESS);
	}
}

/* In a file, because SQLite counts no page writes in memory. */
static void
open_scene(struct scene *scene)
{
	const struct namespace_options options = {
		.cache_nodes = 200, .write_buffer_bytes = BUFFER_BYTES, .defer_nodes = 1000};
	struct fixture *fixture = &scene->fixture;

	*scene = (struct scene){.random.state = 1};
	snprintf(scene->directory, sizeof scene->directory, "%s/synod-deferred-XXXXXX",
	         scratch_root());
	assert_non_null(mkdtemp(scene->directory));
	snprintf(scene->file, sizeof scene->file, "%s/db", scene->directory);
	fixture_open_file(fixture, scene->file, LEVEL_NEWEST, &options);
	execute(fixture->db, "COMMIT; PRAGMA synchronous=OFF; PRAGMA journal_mode=WAL; BEGIN");
	for (unsigned i = 1; i <= NODES; i++) {
		put_number(fixture, i - 1);
		if (i % COMMIT_NODES == 0)
			sweep_and_commit(fixture, SWEEP_EXCESS);
	}
}

static void
close_scene(struct scene *scene)
{
	assert_hash_is_true(&scene->fixture);
	fixture_close(&scene->fixture);
	assert_int_equal(unlink(scene->file), 0);
	assert_int_equal(rmdir(scene->directory), 0);
}

static uint64_t
log_bytes(struct fixture *fixture)
{
	return number_of_sql(fixture, "SELECT total(length(records)) FROM deferred_log");
}

static void
only_scattered_writes_are_deferred(void **state)
{
	struct scene scene;
	uint64_t total;

	(void)state;
	open_scene(&scene);
	assert_int_equal(namespace_deferred_total(scene.fixture.namespace), 0);
	scatter(&scene, 3, NODES);
	assert_true(namespace_has_deferred(scene.fixture.namespace));
	assert_int_equal(number_of_sql(&scene.fixture, "SELECT format FROM meta"), 4);

	sweep_and_commit(&scene.fixture, SWEEP_EXCESS); /* a pause ends it */
	total = namespace_deferred_total(scene.fixture.namespace);
	scatter(&scene, 1, NODES);
	assert_int_equal(namespace_deferred_total(scene.fixture.namespace), total);
	close_scene(&scene);
}

/* In the second half, a few hot nodes fill the log while old entries keep it from being trimmed. */
static void
memory_log_and_sweeps_are_bounded(void **state)
{
	struct scene scene;
	const struct deferred *deferred;
	size_t most = 0;

	(void)state;
	open_scene(&scene);
	deferred = &scene.fixture.namespace->deferred;
	for (unsigned i = 0; i < 200; i++) {
		size_t count = deferred->set.by_key.count, bytes;

		scatter(&scene, 1, i < 60 ? NODES : 300);
		bytes = entry_set_bytes(&deferred->set);
		most = bytes > most ? bytes : most;
		assert_true(deferred->set.by_key.count + 2 * (size_t)COMMIT_NODES >= count);
		assert_in_range(log_bytes(&scene.fixture), 0, 4 * BUFFER_BYTES);
	}
	assert_in_range(most, BUFFER_BYTES * 9 / 10, BUFFER_BYTES);
	close_scene(&scene);
}

static void
a_restart_finds_the_buffer_and_draining_empties_it(void **state)
{
	struct scene scene;
	struct fixture *fixture = &scene.fixture;
	unsigned commits = 0;
	size_t count;

	(void)state;
	open_scene(&scene);
	scatter(&scene, 50, NODES);
	count = fixture->namespace->deferred.set.by_key.count;
	crash(fixture);
	assert_int_equal(fixture->namespace->deferred.set.by_key.count, count);
	assert_hash_is_true(fixture);
	for (; namespace_has_deferred(fixture->namespace) && commits < 100; commits++)
		sweep_and_commit(fixture, SWEEP_DRAIN);
	assert_in_range(commits, 3, 20);
	assert_int_equal(log_bytes(fixture), 0);
	assert_int_equal(entry_set_bytes(&fixture->namespace->deferred.set), 0);
	assert_int_equal(number_of_sql(fixture, "SELECT format FROM meta"), 3);
	close_scene(&scene);
}

static void
low_space_ends_deferring_and_a_retried_commit_does_not_grow(void **state)
{
	struct scene scene;
	struct namespace *namespace;
	size_t count;

	(void)state;
	open_scene(&scene);
	scatter(&scene, 20, NODES);
	namespace = scene.fixture.namespace;
	count = namespace->deferred.set.by_key.count;
	assert_int_equal(namespace_sweep(namespace, SWEEP_LOW_SPACE), SYNOD_OK);
	assert_in_range(namespace->deferred.set.by_key.count, 1, count - 1);
	count = namespace->deferred.set.by_key.count;
	put_number(&scene.fixture, NODES);
	sweep_and_commit(&scene.fixture, SWEEP_LOW_SPACE);
	assert_int_equal(namespace->deferred.set.by_key.count, count);
	sweep_and_commit(&scene.fixture, SWEEP_NO_SPACE);
	assert_int_equal(namespace->deferred.set.by_key.count, count);
	assert_int_equal(namespace->deferred.commits_left, 0);
	close_scene(&scene);
}

static void
a_malformed_log_is_corruption(void **state)
{
	static const char *const changes[] = {
		"UPDATE deferred_log SET records = substr(records, 1, length(records) - 1)",
		"UPDATE deferred_log SET records = x'0301c40100'",
		"UPDATE deferred_log SET records = x'0001c40100'",
		"UPDATE deferred_log SET id = id + 1 WHERE id = (SELECT max(id) FROM deferred_log)",
	};
	struct scene scene;
	struct namespace *other;
	char why[256];

	(void)state;
	open_scene(&scene);
	scatter(&scene, 4, NODES);
	for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
		execute(scene.fixture.db, changes[i]);
		assert_int_equal(namespace_open(&other, scene.fixture.db, NULL, why),
		                 SYNOD_CORRUPT);
		assert_non_null(strstr(why, "deferred_log"));
		crash(&scene.fixture);
	}
	close_scene(&scene);
}

static void
a_deferred_row_is_listed_once_by_name(void **state)
{
	const struct operation operation = {.op = OP_LIST, .path = slice_of("/p")};
	struct node_stat parent;
	struct cursor cursor;
	struct scene scene;
	sqlite3_stmt *rows;

	(void)state;
	open_scene(&scene);
	scatter(&scene, 3, 2 * NODES); /* both changed and new rows */
	assert_true(namespace_has_deferred(scene.fixture.namespace));
	rows = statement_of(scene.fixture.namespace, STATEMENT_CHILDREN);
	sqlite3_stmt_status(rows, SQLITE_STMTSTATUS_RUN, true);
	assert_int_equal(read_operation(&scene.fixture, &operation, NULL), SYNOD_OK);
	assert_int_equal(sqlite3_stmt_status(rows, SQLITE_STMTSTATUS_RUN, false), 0);
	cursor_init(&cursor, buffer_slice(&scene.fixture.result));
	cursor_array(&cursor);
	stat_decode(&cursor, &parent);
	assert_true(parent.children > NODES);
	assert_int_equal(cursor_array(&cursor), parent.children);
	close_scene(&scene);
}

/* A sort would read the whole range for the first row. */
static void
merged_range_queries_do_not_sort(void **state)
{
	static const enum statement ranges[] = {
		STATEMENT_NODE_EACH,  STATEMENT_CHILDREN, STATEMENT_SUBTREE,    STATEMENT_CUT_ROWS,
		STATEMENT_QUOTA_ROWS, STATEMENT_OWNED,    STATEMENT_CHILD_NAMES};
	struct fixture *fixture = *state;
	bool has_row;

	sweep_start_deferring(fixture->namespace);
	for (size_t i = 0; i < sizeof ranges / sizeof ranges[0]; i++) {
		sqlite3_stmt *statement = statement_of(fixture->namespace, ranges[i]);

		assert_non_null(strstr(sqlite3_sql(statement), "deferred("));
		for (int k = 1; k <= sqlite3_bind_parameter_count(statement); k++)
			bind_text(statement, k, slice_of("/"));
		assert_int_equal(statement_step(fixture->namespace, ranges[i], &has_row), SYNOD_OK);
		statement_reset(fixture->namespace, ranges[i]);
		assert_int_equal(sqlite3_stmt_status(statement, SQLITE_STMTSTATUS_SORT, 0), 0);
	}
}

static void
a_deferred_ephemeral_node_is_counted_and_ends_with_its_session(void **state)
{
	struct operation ephemeral = {
		.op = OP_CREATE, .kind = NODE_EPHEMERAL, .path = slice_of("/e")};
	struct fixture *fixture = *state;
	struct buffer body = BUFFER_EMPTY;
	uint64_t count;

	sweep_start_deferring(fixture->namespace);
	assert_int_equal(write_operation(fixture, &ephemeral, NULL), SYNOD_OK);
	commit(fixture);
	crash(fixture);
	assert_int_equal(number_of_sql(fixture, "SELECT count(*) FROM node WHERE owner != 0"), 0);
	assert_int_equal(namespace_owned_count(fixture->namespace, &count), SYNOD_OK);
	assert_int_equal(count, 1);
	assert_true(session_find(fixture->namespace, fixture->session)->has_owned);
	pack_array(&body, 0);
	assert_int_equal(write_body(fixture, OP_SESSION_CLOSE, buffer_slice(&body)), SYNOD_OK);
	buffer_fini(&body);
	assert_int_equal(namespace_nodes(fixture->namespace), 2);
	assert_hash_is_true(fixture);
}

/* Both versions of the row have the same size. */
static void
a_deferred_row_that_gets_an_owner_is_indexed(void **state)
{
	struct operation create = {.op = OP_CREATE, .path = slice_of("/e")};
	struct fixture *fixture = *state;
	uint64_t count;

	sweep_start_deferring(fixture->namespace);
	assert_int_equal(write_operation(fixture, &create, NULL), SYNOD_OK);
	assert_int_equal(namespace_owned_count(fixture->namespace, &count), SYNOD_OK);
	assert_int_equal(count, 0);
	delete_node(fixture, "/e");
	create.kind = NODE_EPHEMERAL;
	assert_int_equal(write_operation(fixture, &create, NULL), SYNOD_OK);
	assert_int_equal(namespace_owned_count(fixture->namespace, &count), SYNOD_OK);
	assert_int_equal(count, 1);
	assert_int_equal(number_of_sql(fixture, "SELECT count(*) FROM node WHERE owner != 0"), 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_scattered_writes_are_deferred),
		cmocka_unit_test(a_deferred_row_is_listed_once_by_name),
		cmocka_unit_test(memory_log_and_sweeps_are_bounded),
		cmocka_unit_test(a_restart_finds_the_buffer_and_draining_empties_it),
		cmocka_unit_test(low_space_ends_deferring_and_a_retried_commit_does_not_grow),
		cmocka_unit_test(a_malformed_log_is_corruption),
		cmocka_unit_test_setup_teardown(merged_range_queries_do_not_sort, fixture_set_up,
	                                        fixture_tear_down),
		cmocka_unit_test_setup_teardown(
			a_deferred_ephemeral_node_is_counted_and_ends_with_its_session,
			fixture_set_up, fixture_tear_down),
		cmocka_unit_test_setup_teardown(a_deferred_row_that_gets_an_owner_is_indexed,
	                                        fixture_set_up, fixture_tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
