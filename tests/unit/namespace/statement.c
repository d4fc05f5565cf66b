/* The prepared statements. */
#include "server/namespace/sql/statement.h"
#include "tests/unit/namespace/fixture.h"

/* They are prepared when they are needed, so nobody else would notice a mistake in a rare one. */
static void
each_can_be_prepared(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(statement_run(fixture->namespace, STATEMENT_OUTLINE_CREATE), SYNOD_OK);
	for (unsigned i = 0; i < STATEMENT_COUNT; i++)
		if (!statement_of(fixture->namespace, i))
			fail_msg("statement %u: %s", i, sqlite3_errmsg(fixture->db));
}

/* Most callers stop after a few rows, but a sort reads all first.  Only the ACLs are loaded whole.
 */
static void
none_sorts_its_rows(void **state)
{
	struct fixture *fixture = *state;
	unsigned sorting = 0;

	assert_int_equal(statement_run(fixture->namespace, STATEMENT_OUTLINE_CREATE), SYNOD_OK);
	for (unsigned i = 0; i < STATEMENT_COUNT; i++) {
		const char *sql = sqlite3_sql(statement_of(fixture->namespace, i));
		char *explain = sqlite3_mprintf("EXPLAIN QUERY PLAN %s", sql);
		sqlite3_stmt *plan;

		assert_int_equal(sqlite3_prepare_v2(fixture->db, explain, -1, &plan, NULL),
		                 SQLITE_OK);
		while (sqlite3_step(plan) == SQLITE_ROW) {
			const char *step = (const char *)sqlite3_column_text(plan, 3);

			if (strstr(step, "TEMP B-TREE") != NULL && i != STATEMENT_ACL_EACH) {
				print_error("%s: %s\n", sql, step);
				sorting++;
			}
		}
		sqlite3_finalize(plan);
		sqlite3_free(explain);
	}
	assert_int_equal(sorting, 0);
}

static int
last_change(struct namespace *namespace)
{
	bool has_row;

	bind_u64(statement_of(namespace, STATEMENT_CHANGE_LAST), 1, 1);
	int error = statement_step(namespace, STATEMENT_CHANGE_LAST, &has_row);
	statement_reset(namespace, STATEMENT_CHANGE_LAST);
	return error;
}

static void
one_that_cannot_be_prepared_fails_when_it_is_run_and_is_tried_again(void **state)
{
	struct fixture *fixture = *state;

	assert_null(fixture->namespace->statements[STATEMENT_CHANGE_LAST]);
	execute(fixture->db, "SAVEPOINT whole; DROP TABLE change");
	assert_int_equal(last_change(fixture->namespace), SYNOD_IO);
	assert_non_null(strstr(namespace_why(fixture->namespace), "no such table"));
	execute(fixture->db, "ROLLBACK TO whole");
	assert_int_equal(last_change(fixture->namespace), SYNOD_OK);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(each_can_be_prepared, fixture_set_up,
	                                        fixture_tear_down),
		cmocka_unit_test_setup_teardown(none_sorts_its_rows, fixture_set_up,
	                                        fixture_tear_down),
		cmocka_unit_test_setup_teardown(
			one_that_cannot_be_prepared_fails_when_it_is_run_and_is_tried_again,
			fixture_set_up, fixture_tear_down),
	};

	alarm(60);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
