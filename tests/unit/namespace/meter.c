/* The budget of a command: refusals, slices, and equal charges on differently configured members.
 */
#include "server/namespace/session/sessions_end.h"
#include "tests/unit/namespace/bulk.h"
#include "tests/unit/namespace/parties.h"

#define BUDGET 8000

static void
restart_with(struct fixture *fixture, struct namespace_options options)
{
	commit(fixture);
	fixture->options = options;
	crash(fixture);
}

static void
lower_budget(struct fixture *fixture)
{
	restart_with(fixture, (struct namespace_options){.work_max = BUDGET});
}

static void
assert_refused(struct fixture *fixture, int error, uint64_t revision)
{
	const char *text = "the budget of one command";

	assert_int_equal(error, SYNOD_TOO_LARGE);
	assert_non_null(memmem(fixture->result.bytes, fixture->result.size, text, strlen(text)));
	assert_int_equal(namespace_revision(fixture->namespace), revision);
	assert_hash_is_true(fixture);
}

/* ---- refusals ---- */

static void
writes_past_the_budget_change_nothing(void **state)
{
	struct fixture *fixture = *state;
	uint64_t revision;

	bulk_fill(fixture, bulk_put("/k/key#", 300, 1));
	lower_budget(fixture);
	revision = namespace_revision(fixture->namespace);
	assert_refused(fixture, bulk_run(fixture, bulk_put("/k/new#", 300, 1)), revision);
	assert_refused(fixture, put(fixture, numbered(deep_pattern(0, 200), 0), ""), revision);
	assert_refused(fixture, write_node(fixture, OP_DELETE, OP_RECURSIVE, "/k", NULL), revision);
	assert_refused(fixture, kv_do(fixture, KV_DELETE_TREE, "k/key", 0), revision);
	assert_int_equal(stat_of(fixture, "/k").children, 300);
	assert_false(exists(fixture, "/t"));
	assert_int_equal(bulk_run(fixture, bulk_put("/k/new#", 100, 1)), SYNOD_OK);
}

static void
deep_paths_exceed_the_default_budget(void **state)
{
	struct fixture *fixture = *state;
	uint64_t revision = namespace_revision(fixture->namespace);

	assert_refused(fixture, bulk_run(fixture, bulk_put(deep_pattern(3500, 249), 397, 0)),
	               revision);
	assert_int_equal(bulk_run(fixture, bulk_put(deep_pattern(3500, 249), 2, 0)), SYNOD_OK);
}

static void
a_rollback_of_many_nodes_restores_them(void **state)
{
	struct fixture *fixture = *state;
	struct batch batch = {0};

	assert_int_equal(bulk_run(fixture, bulk_put("/t/#/a/b", 9000, 1)), SYNOD_OK);
	for (unsigned i = 0; i < 9000; i++)
		bulk_add_one(&batch, bulk_of(OP_DELETE, OP_RECURSIVE, "/t/#", 1), i);
	assert_int_equal(bulk_run_after(fixture, &batch, bulk_of(OP_DELETE, 0, "/missing", 1)),
	                 SYNOD_NOT_FOUND);
	assert_true(fixture->namespace->undo.has_savepoint);
	assert_int_equal(stat_of(fixture, "/t").children, 9000);
	assert_hash_is_true(fixture);
}

static int
read_bulk(struct fixture *fixture, struct bulk bulk)
{
	struct buffer body = BUFFER_EMPTY;
	struct batch batch = {0};
	uint64_t revision;
	int error;

	for (unsigned i = 0; i < bulk.count; i++)
		bulk_add_one(&batch, bulk, i);
	batch_encode(&batch, &body);
	buffer_clear(&fixture->result);
	assert_int_equal(namespace_read(fixture->namespace, absent(), OP_READ_TXN,
	                                buffer_slice(&body), &error, &revision, &fixture->result),
	                 SYNOD_OK);
	buffer_fini(&body);
	buffer_fini(&batch.branches[THEN]);
	return error;
}

static void
large_values_count_once_and_only_if_they_are_read(void **state)
{
	struct fixture *fixture = *state;
	const struct node_cache *cache = &fixture->namespace->cache;
	struct bulk stats = bulk_of(OP_STAT, 0, "/t/#", 1000);
	uint64_t misses, revision;

	bulk_fill(fixture, bulk_put("/t/#", 110, MEGABYTE));
	revision = namespace_revision(fixture->namespace);
	misses = cache->lookups - cache->hits;
	stats.modulus = 12;
	assert_int_equal(read_bulk(fixture, stats), SYNOD_OK);
	assert_int_equal(cache->lookups - cache->hits - misses, 12);
	assert_true(cache->bytes <= cache->bytes_max);
	stats.modulus = 110;
	assert_refused(fixture, read_bulk(fixture, stats), revision);
	assert_refused(fixture, bulk_run(fixture, stats), revision);
	assert_int_equal(read_bulk(fixture, bulk_of(OP_LIST, OP_WITH_STAT, "/t", 100)), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "t/", 0), SYNOD_OK);
	assert_false(exists(fixture, "/t"));
}

static void
searches_of_the_history_count(void **state)
{
	struct fixture *fixture = *state;
	struct bulk lists = bulk_of(OP_LIST, OP_WITH_STAT, "/quiet", 2);

	create(fixture, "/quiet");
	lists.operation.as_of = namespace_revision(fixture->namespace);
	bulk_fill(fixture, bulk_put("/t/#", 500, 1));
	lower_budget(fixture);
	assert_int_equal(read_bulk(fixture, lists), SYNOD_OK);
	lists.count = 10;
	assert_int_equal(read_bulk(fixture, lists), SYNOD_TOO_LARGE);
}

static void
each_use_of_a_large_consul_session_counts(void **state)
{
	static char description[8000];
	struct fixture *fixture = *state;
	uint64_t lease = grant_lease(fixture);
	struct kv_operation locks[10];

	memset(description, ' ', sizeof description - 1);
	assert_int_equal(kv_describe_session(fixture, lease, description), SYNOD_OK);
	for (unsigned i = 0; i < 10; i++)
		locks[i] = (struct kv_operation){
			.verb = KV_LOCK, .key = slice_of("k"), .session = lease};
	lower_budget(fixture);
	assert_int_equal(kv_send(fixture, OP_KV_WRITE, &(struct kv_request){.count = 10}, locks),
	                 SYNOD_TOO_LARGE);
	assert_int_equal(kv_one(fixture, locks[0]), SYNOD_OK);
}

static void
a_rollback_after_a_grant_keeps_the_history(void **state)
{
	struct fixture *fixture = *state;
	struct batch batch = {0};
	struct told before;

	put(fixture, "/before", "v");
	before = (struct told){.revision = fixture->slot};
	bulk_add_one(&batch, bulk_put("/large", 1, MEGABYTE), 0);
	batch_add(&batch, THEN, OP_ACQUIRE, 0, "/lock", NULL);
	batch_add(&batch, THEN, OP_DELETE, 0, "/missing", NULL);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_NOT_FOUND);
	assert_int_equal(namespace_each_change(fixture->namespace, 1, tell, &before), SYNOD_OK);
	assert_told(&before, 0, CHANGE_CREATED, "/before");
	assert_int_equal(told(fixture).count, 0);
}

/* ---- slices ---- */

/* Return the number of COLLECTs that it takes until nothing is due, with a restart before each. */
static unsigned
collect_all(struct fixture *fixture)
{
	unsigned count = 0;

	for (; namespace_next_due_ms(fixture->namespace) <= fixture->uptime_ms + 1; count++) {
		assert_true(count < 1000);
		assert_hash_is_true(fixture);
		lower_budget(fixture);
		collect_at(fixture, fixture->uptime_ms + 1);
		assert_true(fixture->namespace->meter.work < BUDGET);
	}
	assert_hash_is_true(fixture);
	return count;
}

static void
own_many_nodes(struct fixture *fixture, struct party *owner)
{
	struct bulk owned = bulk_put("/t/#", 100, 1);

	owned.operation.kind = NODE_EPHEMERAL;
	act_as(fixture, owner);
	assert_int_equal(bulk_run(fixture, owned), SYNOD_OK);
	lower_budget(fixture);
}

static void
a_large_session_ends_at_once_and_loses_its_nodes_in_slices(void **state)
{
	const struct operation take_over = {
		.op = OP_PUT, .path = slice_of("/t/99"), .kind = NODE_EPHEMERAL};
	struct fixture *fixture = *state;
	struct party owner = join(fixture, 1), other = join(fixture, 2);

	take(fixture, &owner, "/z");
	wait_for(fixture, &other, "/z");
	own_many_nodes(fixture, &owner);
	assert_int_equal(expire(fixture, &owner), SYNOD_OK);
	assert_int_equal(fixture->applied.session_ended, owner.session);
	assert_in_range(stat_of(fixture, "/t").children, 2, 99);
	assert_int_equal(token_of(fixture, "/z/0000000001"), 0);
	lower_budget(fixture);
	assert_int_equal(namespace_sessions(fixture->namespace), 2);
	assert_int_equal(acquire(fixture, &owner, "/y"), SYNOD_SESSION_ENDED);
	assert_int_equal(act(fixture, &other, &take_over, NULL), SYNOD_OK);
	collect(fixture);
	assert_int_equal(told(fixture).changes[0].cause, CAUSE_EXPIRED);
	assert_true(collect_all(fixture) > 1);
	assert_int_equal(stat_of(fixture, "/t").children, 1);
	assert_int_not_equal(token_of(fixture, "/z/0000000001"), 0);
	assert_int_equal(number_of_sql(fixture, "SELECT count(*) FROM session"), 2);
}

static void
a_restore_finishes_the_end_of_a_session(void **state)
{
	struct fixture *fixture = *state;
	struct party owner = join(fixture, 1);

	own_many_nodes(fixture, &owner);
	assert_int_equal(leave(fixture, &owner), SYNOD_OK);
	assert_int_not_equal(stat_of(fixture, "/t").children, 0);
	assert_int_equal(namespace_end_sessions(fixture->namespace, 0), SYNOD_OK);
	assert_int_equal(stat_of(fixture, "/t").children, 0);
	assert_hash_is_true(fixture);
}

static void
a_large_consul_session_deletes_all_its_keys(void **state)
{
	struct fixture *fixture = *state;
	uint64_t session = kv_session(fixture, true, 0);

	for (unsigned i = 0; i < 40; i++)
		assert_int_equal(kv_do(fixture, KV_LOCK, numbered("t/#", i), session), SYNOD_OK);
	lower_budget(fixture);
	assert_int_equal(revoke_id(fixture, session, false), SYNOD_OK);
	assert_false(namespace_is_lease(fixture->namespace, session));
	assert_true(collect_all(fixture) > 1);
	assert_false(exists(fixture, "/t"));
	assert_int_equal(number_of_sql(fixture, "SELECT count(*) FROM node WHERE owner != 0"), 0);
}

static void
large_values_expire_in_slices(void **state)
{
	struct fixture *fixture = *state;
	struct bulk expiring = bulk_put("/t/#", 20, 40000);

	expiring.operation.kind = NODE_TTL;
	expiring.operation.ttl_ms = 1;
	bulk_fill(fixture, expiring);
	assert_true(collect_all(fixture) > 5);
	assert_int_equal(stat_of(fixture, "/t").children, 0);
}

static void
many_readers_get_their_lock_in_slices(void **state)
{
	struct fixture *fixture = *state;
	struct party writer = join(fixture, 1000);
	uint64_t holders, waiters;

	take(fixture, &writer, "/l");
	for (unsigned i = 0; i < 100; i++) {
		struct party reader = join(fixture, i);

		assert_int_equal(acquire_as(fixture, &reader, "/l", OP_SHARED, 0, 0), SYNOD_OK);
	}
	lower_budget(fixture);
	assert_int_equal(release(fixture, &writer, "/l"), SYNOD_OK);
	wait_for(fixture, &writer, "/l");
	assert_true(collect_all(fixture) > 1);
	namespace_locks(fixture->namespace, &holders, &waiters);
	assert_int_equal(holders, 100);
	assert_int_equal(waiters, 1);
}

/* ---- the costs are replicated ---- */

static int
run_step(struct fixture *fixture, unsigned step)
{
	switch (step) {
	case 0: return bulk_run(fixture, bulk_put("/t/#/value", 50, 5000));
	case 1: return bulk_run(fixture, bulk_of(OP_LIST, OP_WITH_DATA, "/t/#", 50));
	case 2: return bulk_run(fixture, bulk_of(OP_ACQUIRE, 0, "/locks/#", 50));
	case 3: return bulk_run(fixture, bulk_of(OP_RELEASE, 0, "/locks/#", 20));
	case 4: return kv_do(fixture, KV_LOCK, "t/1/value", kv_session(fixture, false, 1));
	case 5: return kv_do(fixture, KV_DELETE_TREE, "t/1", 0);
	case 6: return write_node(fixture, OP_DELETE, OP_RECURSIVE, "/t", NULL);
	default: return write_body(fixture, OP_SESSION_CLOSE, slice_of("\x90"));
	}
}

/* After the release of a level, other numbers need another level. */
static void
charges_are_as_recorded_whatever_is_cached(void **state)
{
	static const uint64_t recorded[LEVEL_NEWEST + 1][8] = {
		[3] = {790865, 7750, 61335, 9270, 8765, 63825, 227850, 15090},
		[4] = {790865, 7750, 61335, 9270, 8765, 63825, 227898, 15090},
		[5] = {790865, 7750, 61335, 9270, 8765, 63825, 227898, 15090},
		[6] = {790865, 7750, 61335, 9270, 8765, 63825, 227898, 15090},
		[7] = {790865, 7750, 61335, 9270, 8765, 63825, 227898, 15090},
		[8] = {790865, 7750, 61335, 9270, 8765, 63825, 227898, 15090},
		[9] = {790865, 7750, 61335, 9270, 8765, 63825, 227898, 15090},
	};
	struct fixture *warm = *state, cold;
	unsigned level = namespace_level(warm->namespace);

	fixture_open_at_level(&cold, level, NULL);
	for (unsigned i = 0; i < sizeof *recorded / sizeof **recorded; i++) {
		restart_with(&cold, (struct namespace_options){.cache_nodes = 1, .row_bytes = 10});
		assert_int_equal(run_step(warm, i), SYNOD_OK);
		assert_int_equal(run_step(&cold, i), SYNOD_OK);
		assert_int_equal(namespace_work(cold.namespace), namespace_work(warm->namespace));
		assert_int_equal(namespace_work(warm->namespace), recorded[level][i]);
	}
	fixture_close(&cold);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(writes_past_the_budget_change_nothing),
		TEST(deep_paths_exceed_the_default_budget),
		TEST(a_rollback_of_many_nodes_restores_them),
		TEST(large_values_count_once_and_only_if_they_are_read),
		TEST(searches_of_the_history_count),
		TEST(each_use_of_a_large_consul_session_counts),
		TEST(a_rollback_after_a_grant_keeps_the_history),
		TEST(a_large_session_ends_at_once_and_loses_its_nodes_in_slices),
		TEST(a_restore_finishes_the_end_of_a_session),
		TEST(a_large_consul_session_deletes_all_its_keys),
		TEST(large_values_expire_in_slices),
		TEST(many_readers_get_their_lock_in_slices),
		TEST_AT_LEVEL(charges_are_as_recorded_whatever_is_cached, 3),
		TEST_AT_LEVEL(charges_are_as_recorded_whatever_is_cached, 4),
		TEST_AT_LEVEL(charges_are_as_recorded_whatever_is_cached, 5),
		TEST_AT_LEVEL(charges_are_as_recorded_whatever_is_cached, 6),
		TEST_AT_LEVEL(charges_are_as_recorded_whatever_is_cached, 7),
		TEST_AT_LEVEL(charges_are_as_recorded_whatever_is_cached, 8),
		TEST(charges_are_as_recorded_whatever_is_cached),
	};

	alarm(240);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
