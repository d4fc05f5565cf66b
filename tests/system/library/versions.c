/* Stored versions through libsynod: scopes, a guarded rollback, and forgetting. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "tests/support/ensemble.h"

constexpr unsigned NODES = 3000; /* more than one page of any operation */

static struct ensemble ensemble;
static char paths[NODES][24];

/* Put DATA at all paths in one transaction, if /app has not changed after SINCE. */
static int
put_all(struct synod *synod, const char *data, uint64_t since, uint64_t *revision)
{
	static const struct synod_write_options with_parents = {.make_parents = true};
	static struct synod_operation operations[1 + NODES];
	const struct synod_read_options guard = {.from = since};
	struct synod_result *result;

	operations[0] =
		(struct synod_operation){.op = SYNOD_OP_UNCHANGED, .path = "/app", .read = &guard};
	for (unsigned i = 0; i < NODES; i++) {
		snprintf(paths[i], sizeof paths[i], "/app/%u/%u", i % 10, i);
		operations[1 + i] = (struct synod_operation){.op = SYNOD_OP_PUT,
		                                             .path = paths[i],
		                                             .data = data,
		                                             .size = strlen(data),
		                                             .write = &with_parents};
	}
	int error = synod_txn(
		synod,
		&(struct synod_transaction){.then_operations = operations, .then_count = 1 + NODES},
		nullptr, &result);

	*revision = result->revision;
	synod_result_free(result);
	return error;
}

/* Return the number of nodes that were in STATE at REVISION, and are different now. */
static size_t
count_differences(struct synod *synod, uint64_t revision, enum synod_old_state state,
                  uint64_t *read_at)
{
	const struct synod_past_options options = {
		.recursive = true, .with_data = true, .only_differences = true};
	struct synod_result *result;
	size_t count = 0;

	assert_int_equal(synod_read_at(synod, "/app", revision, &options, &result), SYNOD_OK);
	for (size_t i = 0; i < result->past->node_count; i++)
		count += result->past->nodes[i].state == state;
	*read_at = result->revision;
	synod_result_free(result);
	return count;
}

static uint64_t
keep_app(struct synod *synod)
{
	struct synod_result *result;

	assert_int_equal(synod_keep_versions(synod, "/app", 8 << 20, 0, nullptr), SYNOD_OK);
	assert_int_equal(synod_version_scopes(synod, "/", nullptr, &result), SYNOD_OK);
	assert_int_equal(result->past->scope_count, 2);
	assert_string_equal(result->past->scopes[0].path, "/app");
	assert_int_equal(result->past->scopes[0].bytes_max, 8 << 20);
	assert_string_equal(result->past->scopes[1].path, "/config");
	uint64_t oldest = result->past->scopes[0].oldest_revision;

	synod_result_free(result);
	return oldest;
}

static void
a_deletion_is_undone_and_then_forgotten(void **)
{
	struct synod *synod = ensemble_open(&ensemble);
	struct synod_result *result;
	uint64_t good, planned, revision;

	assert_int_equal(put_all(synod, "secret", keep_app(synod), &good), SYNOD_OK);
	assert_int_equal(synod_delete(synod, "/app",
	                              &(struct synod_write_options){.recursive = true}, nullptr),
	                 SYNOD_OK);
	assert_int_equal(count_differences(synod, good, SYNOD_OLD_EXISTS, &planned), NODES + 11);
	assert_int_equal(put_all(synod, "secret", good, &revision), SYNOD_CONFLICT);
	assert_int_equal(put_all(synod, "secret", planned, &revision), SYNOD_OK);
	assert_int_equal(count_differences(synod, good, SYNOD_OLD_EXISTS, &planned), 0);

	assert_int_equal(put_all(synod, "rotated", planned, &revision), SYNOD_OK);
	assert_int_equal(synod_forget_versions(synod, "/app", true, 0, &result), SYNOD_OK);
	assert_int_equal(result->deleted, 2 * NODES);
	synod_result_free(result);
	assert_int_equal(count_differences(synod, good, SYNOD_OLD_GONE, &planned), NODES);
	assert_int_equal(
		synod_log(synod, paths[0], &(struct synod_read_options){.from = good}, nullptr),
		SYNOD_COMPACTED);
	synod_close(synod);
}

static int
set_up(void **state)
{
	(void)state;
	ensemble_init(&ensemble, 3);
	assert_true(ensemble_start_all(&ensemble));
	return ensemble_leader(&ensemble, 30000) >= 0 ? 0 : -1;
}

static int
tear_down(void **state)
{
	return ensemble_teardown(state);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(
		a_deletion_is_undone_and_then_forgotten, set_up, tear_down)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
