/* A transaction that fails leaves nothing behind. */
#include "server/namespace/history/change.h"
#include "server/namespace/session/session.h"
#include "server/namespace/tree/node.h"
#include "tests/unit/namespace/living.h"
#include "tests/unit/namespace/random.h"

struct picture {
	struct state_hash nodes;
	struct state_hash changes;
	uint64_t node_count;
	uint64_t revision;
	uint64_t change_count;
	uint64_t change_bytes;
	uint64_t contenders; /* of the session */
};

static struct picture
picture_of(struct fixture *fixture)
{
	struct picture picture = {0};

	assert_int_equal(nodes_write_back(fixture->namespace), SYNOD_OK);
	assert_int_equal(history_write_back(fixture->namespace), SYNOD_OK);
	picture.nodes = digest(fixture->db, "SELECT * FROM node ORDER BY parent, name");
	picture.changes = digest(fixture->db, "SELECT * FROM change ORDER BY id");
	picture.node_count = namespace_nodes(fixture->namespace);
	picture.revision = namespace_revision(fixture->namespace);
	picture.change_count = fixture->namespace->history.count;
	picture.change_bytes = fixture->namespace->history.bytes;
	picture.contenders = session_find(fixture->namespace, fixture->session)->contender_count;
	return picture;
}

/* Random operations, and in the end one that cannot succeed. */
static void
fail_transaction(struct fixture *fixture, struct chance *chance)
{
	struct batch batch = {0};
	unsigned count = 1 + chance_below(chance, 8);

	for (unsigned i = 0; i < count; i++) {
		struct random_operation random;

		random_operation_or_lock(chance, &random, 400);
		if (chance_one_in(chance, 2)) { /* so that some get far */
			random.operation.condition_count = 0;
			if (random.operation.op == OP_CREATE || random.operation.op == OP_SET)
				random.operation.op = OP_PUT;
			if (random.operation.op == OP_PUT)
				random.operation.flags = OP_PARENTS;
			if (random.operation.op == OP_DELETE)
				random.operation.flags = OP_RECURSIVE;
		}
		batch_add_with(&batch, THEN, &random.operation, &random.condition);
	}
	batch_add(&batch, THEN, OP_DELETE, 0, "/missing", NULL);
	fixture->acknowledged = fixture->seq;
	assert_int_not_equal(batch_run(fixture, &batch), SYNOD_OK);
}

static void
disturb(struct fixture *fixture, struct chance *chance)
{
	struct random_operation random;

	for (unsigned i = 0; i < 3; i++) {
		random_operation_or_lock(chance, &random, 400);
		fixture->acknowledged = fixture->seq;
		write_operation(fixture, &random.operation, &random.condition);
	}
	if (chance_one_in(chance, 4))
		commit(fixture);
	if (chance_one_in(chance, 20)) {
		commit(fixture);
		crash(fixture);
	}
}

static void
run(unsigned cache_nodes, uint64_t seed)
{
	struct namespace_options options = {.cache_nodes = cache_nodes, .change_count_max = 300};
	struct chance chance = {.random.state = seed, .has_kinds = true};
	struct fixture fixture;

	fixture_open_with(&fixture, ":memory:", &options);
	for (unsigned i = 0; i < RANDOM_LEASES; i++)
		chance.leases[i] = grant_lease(&fixture);
	for (unsigned round = 0; round < 300; round++) {
		struct picture before;
		struct picture after;

		disturb(&fixture, &chance);
		before = picture_of(&fixture);
		fail_transaction(&fixture, &chance);
		assert_hash_is_true(&fixture);
		after = picture_of(&fixture);
		assert_memory_equal(&before, &after, sizeof before);
	}
	fixture_close(&fixture);
}

static void
leaves_rows_and_hash_as_they_were(void **state)
{
	(void)state;
	run(65536, 1);
	run(65536, 2);
}

static void
leaves_them_so_with_hardly_any_cache(void **state)
{
	(void)state;
	run(1, 3);
	run(4, 4);
}

/* ---- with SQLite's log ---- */

static void
copy_file(const char *directory, const char *from, const char *to)
{
	char command[200];

	snprintf(command, sizeof command, "cd %s && cp %s %s", directory, from, to);
	assert_int_equal(system(command), 0);
}

/* What would be found after a power failure, whose pages are no newer than FIXTURE's last commit.
 */
static void
assert_is_kept(struct fixture *fixture, const char *directory)
{
	static const char nodes[] = "SELECT * FROM node ORDER BY parent, name";
	struct state_hash expected = digest(fixture->db, nodes), found;
	char path[100];
	sqlite3 *db;

	copy_file(directory, "db", "copy");
	copy_file(directory, "db-wal", "copy-wal");
	snprintf(path, sizeof path, "%s/copy", directory);
	assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
	found = digest(db, nodes);
	sqlite3_close(db);
	assert_memory_equal(&expected, &found, sizeof found);
}

#define BIG_NODES 60

/* Data that fills a fourth of a page. */
static void
name_node(char path[32], char data[1000], struct chance *chance)
{
	snprintf(path, 32, "/big/%u", chance_below(chance, BIG_NODES));
	memset(data, 'a' + (int)chance_below(chance, 26), 999);
	data[999] = '\0';
}

/* From the deletion on there is a savepoint. */
static void
fail_behind_savepoint(struct fixture *fixture, struct chance *chance)
{
	struct batch batch = {0};
	char path[32], data[1000];

	batch_add(&batch, THEN, OP_DELETE, OP_RECURSIVE, "/parent", NULL);
	for (unsigned i = 0; i < 20 + chance_below(chance, 40); i++) {
		name_node(path, data, chance);
		batch_add(&batch, THEN, OP_PUT, OP_PARENTS, path, data);
	}
	batch_add(&batch, THEN, OP_DELETE, 0, "/missing", NULL);
	assert_int_not_equal(batch_run(fixture, &batch), SYNOD_OK);
}

/* Pages that do not fit into SQLite's cache are in its log before the commit. */
static void
keeps_what_is_committed_after_it(void **state)
{
	static const struct namespace_options options = {.cache_nodes = 4};
	char directory[] = "/tmp/synod-undo-XXXXXX", path[100], data[1000];
	struct chance chance = {.random.state = 5};
	struct fixture fixture;
	sqlite3 *db;

	(void)state;
	assert_non_null(mkdtemp(directory));
	snprintf(path, sizeof path, "%s/db", directory);
	assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
	execute(db, "PRAGMA journal_mode=WAL; CREATE TABLE first (one)");
	sqlite3_close(db);
	fixture_open_with(&fixture, path, &options);
	execute(fixture.db, "PRAGMA cache_size=3; PRAGMA wal_autocheckpoint=0");
	put(&fixture, "/parent/child", "1");
	for (unsigned round = 0; round < 20; round++) {
		fail_behind_savepoint(&fixture, &chance);
		for (unsigned i = 0; i < 10 + chance_below(&chance, 30); i++) {
			name_node(path, data, &chance);
			assert_int_equal(put(&fixture, path, data), SYNOD_OK);
		}
		commit(&fixture);
		assert_is_kept(&fixture, directory);
	}
	fixture_close(&fixture);
	snprintf(path, sizeof path, "rm -r %s", directory);
	assert_int_equal(system(path), 0);
}

static int
take_spill_count(sqlite3 *db)
{
	int count, highest;

	assert_int_equal(sqlite3_db_status(db, SQLITE_DBSTATUS_CACHE_SPILL, &count, &highest, true),
	                 SQLITE_OK);
	return count;
}

/* Whether a spilled page is lost depends on the page layout and on SQLite's version. */
static void
spills_no_page_inside_a_savepoint(void **state)
{
	static const struct namespace_options options = {.cache_nodes = 4, .cut_nodes = 1};
	struct chance chance = {.random.state = 5};
	struct fixture fixture;
	char path[32], data[1000];

	(void)state;
	fixture_open_with(&fixture, "" /* a temporary file */, &options);
	execute(fixture.db, "PRAGMA cache_size=10");
	put(&fixture, "/parent/child", "1");
	commit(&fixture);
	sqlite3_db_cacheflush(fixture.db);
	take_spill_count(fixture.db);
	fail_behind_savepoint(&fixture, &chance);
	assert_int_equal(take_spill_count(fixture.db), 0);
	for (unsigned i = 0; i < BIG_NODES; i++) {
		name_node(path, data, &chance);
		assert_int_equal(put(&fixture, path, data), SYNOD_OK);
	}
	assert_true(take_spill_count(fixture.db) > 0);
	fixture_close(&fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(leaves_rows_and_hash_as_they_were),
		cmocka_unit_test(leaves_them_so_with_hardly_any_cache),
		cmocka_unit_test(keeps_what_is_committed_after_it),
		cmocka_unit_test(spills_no_page_inside_a_savepoint),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
