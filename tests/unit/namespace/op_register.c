/* REGISTER: check nodes, their lifetime, permissions, limits, quotas and a full disk. */
/* test: subject=discovery */
#include "server/namespace/discovery/check_tree.h"
#include "server/namespace/safety.h"
#include "server/namespace/tree/node.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/quota.h"
#include "tests/unit/namespace/batch.h"
#include "tests/unit/namespace/rules.h"

#define RECORD   "/services/web/a"
#define CHECKS   "/synod/checks/web/a"
#define ORIGIN   "10.0.0.7\n"
#define PASSING  "{\"state\":\"passing\"}"
#define CRITICAL "{\"state\":\"critical\"}"
#define PROBED   "{\"checks\": [{\"source\": \"report\"}, {\"source\" : \"probe\"}]}"
#define DRAINING(status)                                                                           \
	"{\"state\":\"draining\",\"checks\":[{\"status\":\"passing\"},{\"status\":\"" status "\"}" \
	"]}"

struct registration {
	struct operation operation; /* zero fields get defaults */
	const struct condition *condition;
	struct check_node_change changes[CHECK_CHANGES_MAX];
	uint32_t count;
	uint8_t space; /* enum command_space */
};

static struct person admin = {.name = "admin"};

static int
set_up(void **state)
{
	const struct namespace_options options = {
		.cut_nodes = 10, .purge_nodes = 4, .count_nodes = 3};
	struct fixture *fixture = check_calloc(1, sizeof *fixture);

	fixture_open_with(fixture, ":memory:", &options);
	close_ensemble(fixture, &admin);
	*state = fixture;
	return 0;
}

static int
tear_down(void **state)
{
	assert_hash_is_true(*state);
	return fixture_tear_down(state);
}

static void
change(struct registration *registration, uint8_t action, const char *name, const char *content,
       uint64_t lease)
{
	registration->changes[registration->count++] = (struct check_node_change){
		action, slice_of(name), content != NULL ? slice_of(content) : absent(), lease};
}

/* Apply REGISTRATION as a leader with its `space` would propose it, and reset it. */
static int
run(struct fixture *fixture, struct registration *registration, const char *path, const char *data)
{
	struct operation *operation = &registration->operation;
	struct buffer checks = BUFFER_EMPTY, body = BUFFER_EMPTY;
	struct command command = {.type = COMMAND_CLIENT,
	                          .op = OP_REGISTER,
	                          .session = fixture->session,
	                          .space = registration->space};
	int error = SYNOD_NO_SPACE;

	check_changes_encode(&checks, registration->changes, registration->count);
	operation->op = OP_REGISTER;
	operation->path = slice_of(path);
	operation->data = slice_of(data);
	operation->checks = buffer_slice(&checks);
	operation->condition_count = registration->condition != NULL;
	if (operation->address.bytes == NULL)
		operation->address = slice_of("10.0.0.7");
	operation_encode(&body, operation, registration->condition);
	command.body = buffer_slice(&body);
	if (command.space == COMMAND_SPACE_AMPLE ||
	    safety_screen(OP_REGISTER, command.body) != SAFETY_REFUSE) {
		command.seq = ++fixture->seq;
		error = apply(fixture, &command);
	}
	buffer_fini(&checks);
	buffer_fini(&body);
	*registration = (struct registration){0};
	return error;
}

static int
register_with(struct fixture *fixture, const char *path, const char *definition)
{
	struct registration registration = {0};

	change(&registration, CHECK_NODE_SET, "http", definition, 0);
	return run(fixture, &registration, path, PASSING);
}

static uint64_t
total(struct fixture *fixture)
{
	uint64_t count;

	assert_int_equal(check_tree_count(fixture->namespace, slice_of(CHECK_NODES_PATH), &count),
	                 SYNOD_OK);
	assert_int_equal(exists(fixture, CHECK_NODES_PATH), count > 0);
	return count;
}

static void
set_byte_quota(struct fixture *fixture, const char *at, uint64_t bytes)
{
	const struct quota_limits limits = {slice_of(at), QUOTA_NONE, bytes, QUOTA_SOFT_PERCENT};
	struct buffer path = BUFFER_EMPTY, text = BUFFER_EMPTY;
	struct operation quota = {.op = OP_PUT, .flags = OP_PARENTS};

	quota_path(&path, limits.path);
	quota_format(&text, &limits);
	quota.path = buffer_slice(&path);
	quota.data = buffer_slice(&text);
	assert_int_equal(write_operation(fixture, &quota, NULL), SYNOD_OK);
	while (quotas_are_counting(fixture->namespace))
		collect(fixture);
	buffer_fini(&path);
	buffer_fini(&text);
}

static void
register_many(struct fixture *fixture, const char *service, unsigned count)
{
	char path[64];

	for (unsigned i = 0; i < count; i++) {
		snprintf(path, sizeof path, "/services/%s/%u", service, i);
		assert_int_equal(register_with(fixture, path, "GET /"), SYNOD_OK);
	}
}

static void
service_record_and_checks_appear_in_one_revision(void **state)
{
	struct fixture *fixture = *state;
	uint64_t lease = grant_lease(fixture);
	struct registration registration = {
		.operation = {.brake_percent = 70, .member = slice_of("m1")}};

	change(&registration, CHECK_NODE_SET, "http", "GET /", 0);
	change(&registration, CHECK_NODE_SET, "ttl", NULL, lease);
	assert_int_equal(run(fixture, &registration, RECORD, PASSING), SYNOD_OK);
	assert_int_equal(stat_of(fixture, "/services/web").kind, NODE_SERVICE);
	assert_int_equal(stat_of(fixture, "/services/web").brake_percent, 70);
	assert_data(fixture, RECORD, PASSING);
	assert_int_equal(stat_of(fixture, RECORD).token, 0);
	assert_data(fixture, CHECKS "/http", "10.0.0.7 m1\nGET /");
	assert_int_equal(stat_of(fixture, CHECKS "/http").created,
	                 stat_of(fixture, RECORD).created);
	assert_int_equal(stat_of(fixture, CHECKS "/ttl").owner, lease);
	assert_int_equal(revoke_id(fixture, lease, false), SYNOD_OK);
	assert_false(exists(fixture, CHECKS "/ttl"));
	assert_true(exists(fixture, CHECKS "/http"));
	assert_int_equal(delete_node(fixture, RECORD), SYNOD_OK);
	assert_int_equal(total(fixture), 0);
}

static void
checks_are_set_kept_removed_and_replaced(void **state)
{
	struct fixture *fixture = *state;
	struct registration registration = {0};

	change(&registration, CHECK_NODE_SET, "a", "1", 0);
	change(&registration, CHECK_NODE_SET, "b", "2", 0);
	change(&registration, CHECK_NODE_SET, "c", "3", 0);
	assert_int_equal(run(fixture, &registration, RECORD, PASSING), SYNOD_OK);
	change(&registration, CHECK_NODE_REMOVE, "a", NULL, 0);
	change(&registration, CHECK_NODE_REMOVE, "missing", NULL, 0);
	assert_int_equal(run(fixture, &registration, RECORD, PASSING), SYNOD_OK);
	assert_int_equal(total(fixture), 2);
	registration.operation.replaces_checks = true;
	change(&registration, CHECK_NODE_KEEP, "b", NULL, 0);
	change(&registration, CHECK_NODE_KEEP, "missing", NULL, 0);
	change(&registration, CHECK_NODE_SET, "d", "4", 0);
	assert_int_equal(run(fixture, &registration, RECORD, PASSING), SYNOD_OK);
	assert_data(fixture, CHECKS "/b", ORIGIN "2");
	assert_data(fixture, CHECKS "/d", ORIGIN "4");
	assert_int_equal(stat_of(fixture, CHECKS).children, 2);
	registration.operation.replaces_checks = true;
	assert_int_equal(run(fixture, &registration, RECORD, PASSING), SYNOD_OK);
	assert_int_equal(total(fixture), 0);
}

static void
only_what_differs_is_written(void **state)
{
	struct fixture *fixture = *state;
	struct registration moved = {.operation.address = slice_of("10.0.0.8")}, report = {0};
	uint64_t first;

	register_with(fixture, RECORD, "GET /");
	first = fixture->slot;
	assert_int_equal(register_with(fixture, RECORD, "GET /"), SYNOD_OK);
	assert_int_equal(namespace_revision(fixture->namespace), first);
	change(&report, CHECK_NODE_SET, "http", "GET /", 0);
	assert_int_equal(run(fixture, &report, RECORD, CRITICAL), SYNOD_OK);
	assert_int_equal(stat_of(fixture, CHECKS "/http").modified, first);
	change(&moved, CHECK_NODE_SET, "http", "GET /", 0);
	assert_int_equal(run(fixture, &moved, RECORD, CRITICAL), SYNOD_OK);
	assert_data(fixture, CHECKS "/http", "10.0.0.8\nGET /");
	assert_int_equal(stat_of(fixture, RECORD).modified, fixture->slot);
}

static void
refused_registration_changes_nothing(void **state)
{
	const struct condition present = {
		.kind = CONDITION_EXISTS, .relation = RELATION_EQUAL, .number = 1};
	struct fixture *fixture = *state;
	struct registration registration = {.condition = &present};
	uint64_t revision = namespace_revision(fixture->namespace);

	assert_int_equal(run(fixture, &registration, RECORD, PASSING), SYNOD_CONFLICT);
	change(&registration, CHECK_NODE_SET, "http", "GET /", 0);
	change(&registration, CHECK_NODE_SET, "ttl", NULL, 12345);
	assert_int_equal(run(fixture, &registration, RECORD, PASSING), SYNOD_NO_LEASE);
	registration.operation.address = slice_of("");
	change(&registration, CHECK_NODE_SET, "http", "GET /", 0);
	assert_int_equal(run(fixture, &registration, RECORD, PASSING), SYNOD_DENIED);
	registration.operation.address = slice_of("10.0.0.7 m1");
	assert_int_equal(run(fixture, &registration, RECORD, PASSING), SYNOD_BAD_ARGUMENT);
	change(&registration, CHECK_NODE_SET, "a/b", "GET /", 0);
	assert_int_equal(run(fixture, &registration, RECORD, PASSING), SYNOD_BAD_PATH);
	change(&registration, CHECK_NODE_SET, "a", "GET /", 0);
	change(&registration, CHECK_NODE_REMOVE, "a", NULL, 0);
	assert_int_equal(run(fixture, &registration, RECORD, PASSING), SYNOD_BAD_ARGUMENT);
	registration.operation.kind = NODE_CONTAINER;
	assert_int_equal(run(fixture, &registration, RECORD, PASSING), SYNOD_BAD_ARGUMENT);
	assert_int_equal(register_with(fixture, "/services/web", "x"), SYNOD_BAD_PATH);
	assert_int_equal(register_with(fixture, "/other/web/a", "x"), SYNOD_BAD_PATH);
	assert_int_equal(namespace_revision(fixture->namespace), revision);
	assert_int_equal(write_node(fixture, OP_ACQUIRE, 0, RECORD, NULL), SYNOD_OK);
	assert_int_equal(register_with(fixture, RECORD, "x"), SYNOD_BAD_ARGUMENT);
	assert_int_equal(register_with(fixture, "/services/web/b", "x"), SYNOD_OK);
}

static void
checks_go_in_the_revision_that_deletes_their_record(void **state)
{
	struct fixture *fixture = *state;
	uint64_t lease = grant_lease(fixture);
	struct registration leased = {.operation = {.kind = NODE_LEASED, .lease = lease}};

	register_many(fixture, "small", 2);
	register_many(fixture, "large", 30);
	register_many(fixture, "rest", 30);
	change(&leased, CHECK_NODE_SET, "http", "GET /", 0);
	change(&leased, CHECK_NODE_SET, "ttl", NULL, lease);
	assert_int_equal(run(fixture, &leased, RECORD, PASSING), SYNOD_OK);
	assert_int_equal(total(fixture), 64);
	assert_int_equal(revoke_id(fixture, lease, false), SYNOD_OK);
	assert_int_equal(last_change(fixture, last_change_count(fixture) - 1).cause, CAUSE_REQUEST);
	assert_false(exists(fixture, "/synod/checks/web"));
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/services/small", NULL), 0);
	assert_int_equal(total(fixture), 60);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/services/large", NULL), 0);
	assert_int_equal(fixture->namespace->cuts.count, 2);
	assert_int_equal(total(fixture), 30);
	assert_int_equal(put(fixture, "/services/large/0", PASSING), SYNOD_OK);
	assert_false(exists(fixture, "/synod/checks/large/0/http"));
	assert_int_equal(register_with(fixture, "/services/large/1", "new"), SYNOD_OK);
	commit(fixture);
	crash(fixture);
	while (fixture->namespace->cuts.count > 0)
		collect(fixture);
	assert_data(fixture, "/synod/checks/large/1/http", ORIGIN "new");
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/services", NULL), SYNOD_OK);
	assert_int_equal(total(fixture), 0);
}

static void
revoking_the_lease_of_a_whole_service_leaves_one_tombstone(void **state)
{
	struct fixture *fixture = *state;
	uint64_t lease = grant_lease(fixture);

	register_many(fixture, "shared", 2);
	for (unsigned i = 0; i < 60; i++) {
		struct registration leased = {.operation = {.kind = NODE_LEASED, .lease = lease}};
		char path[64];

		snprintf(path, sizeof path, "/services/%s/x%u", i % 2 ? "shared" : "whole", i);
		change(&leased, CHECK_NODE_SET, "http", "GET /", 0);
		assert_int_equal(run(fixture, &leased, path, PASSING), SYNOD_OK);
	}
	assert_int_equal(revoke_id(fixture, lease, false), SYNOD_OK);
	assert_int_equal(fixture->namespace->cuts.count, 1);
	assert_false(exists(fixture, "/synod/checks/whole"));
	assert_int_equal(stat_of(fixture, "/synod/checks/shared").children, 2);
	assert_int_equal(total(fixture), 2);
}

static void
transaction_deletes_checks_only_if_it_commits(void **state)
{
	struct fixture *fixture = *state;
	struct batch batch = {0};

	register_with(fixture, RECORD, "GET /");
	register_many(fixture, "large", 30);
	batch_add(&batch, THEN, OP_DELETE, 0, RECORD, NULL);
	batch_add(&batch, THEN, OP_DELETE, OP_RECURSIVE, "/services/large", NULL);
	batch_add(&batch, THEN, OP_DELETE, 0, "/missing", NULL);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_NOT_FOUND);
	assert_int_equal(total(fixture), 31);
	batch_add(&batch, THEN, OP_DELETE, 0, RECORD, NULL);
	batch_add(&batch, THEN, OP_CREATE, 0, RECORD, PASSING);
	batch_add(&batch, THEN, OP_DELETE, OP_RECURSIVE, "/services/large", NULL);
	batch_add(&batch, THEN, OP_CREATE, OP_PARENTS, "/services/large/0", PASSING);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_OK);
	assert_int_equal(total(fixture), 0);
}

static void
suspect_keeps_its_checks_until_it_is_deleted(void **state)
{
	struct fixture *fixture = *state;
	uint64_t lease = grant_lease(fixture);
	struct command expire = {.type = COMMAND_EXPIRE, .session = lease};
	struct registration registration = {0};
	static const char *const paths[] = {RECORD, "/services/web/b"};

	for (unsigned i = 0; i < 2; i++) {
		registration.operation = (struct operation){.kind = NODE_LEASED, .lease = lease};
		change(&registration, CHECK_NODE_SET, "http", "GET /", 0);
		assert_int_equal(run(fixture, &registration, paths[i], PASSING), SYNOD_OK);
	}
	expire.generation = session_find(fixture->namespace, lease)->generation;
	expire.ballot = fixture->namespace->ballot;
	assert_int_equal(apply(fixture, &expire), SYNOD_OK);
	assert_int_equal(run(fixture, &registration, RECORD, CRITICAL), SYNOD_OK);
	assert_int_equal(stat_of(fixture, RECORD).kind, NODE_SUSPECT);
	assert_int_equal(total(fixture), 2);
	registration.operation.sets_kind = true;
	assert_int_equal(run(fixture, &registration, paths[1], PASSING), SYNOD_OK);
	assert_int_equal(stat_of(fixture, paths[1]).kind, NODE_PERSISTENT);
	collect_at(fixture, SUSPECT_MAX_MS);
	assert_false(exists(fixture, RECORD));
	assert_false(exists(fixture, CHECKS));
	assert_int_equal(total(fixture), 1);
}

static void
permission_on_the_record_is_enough_and_reveals_no_definition(void **state)
{
	struct fixture *fixture = *state;
	struct person ann = {.name = "ann"};
	uint64_t foreign = grant_lease(fixture);
	struct registration marker = {0};
	struct node_stat stat;
	struct slice data;

	grant(fixture, RECORD, "ann", "read,write,create,delete");
	grant(fixture, "/services/web/b", "ann", "write");
	assert_int_equal(put(fixture, CHECKS "/http", "x"), SYNOD_RESERVED);
	assert_int_equal(put(fixture, CHECKERS_PATH "/m1", "x"), SYNOD_RESERVED);
	ann.session = open_session_of(fixture, ann.name, 3);
	become(fixture, &admin, &ann);
	assert_int_equal(register_with(fixture, RECORD, "secret"), SYNOD_OK);
	assert_int_equal(get(fixture, CHECKS "/http", &stat, &data), SYNOD_DENIED);
	assert_int_equal(register_with(fixture, "/services/web/b", "x"), SYNOD_DENIED);
	assert_int_equal(register_with(fixture, "/services/web/c", "x"), SYNOD_DENIED);
	change(&marker, CHECK_NODE_SET, "ttl", NULL, foreign);
	assert_int_equal(run(fixture, &marker, RECORD, PASSING), SYNOD_NO_LEASE);
	assert_int_equal(delete_node(fixture, RECORD), SYNOD_OK);
	become(fixture, &ann, &admin);
	assert_int_equal(total(fixture), 0);
}

static void
checks_are_limited_per_instance_and_in_the_ensemble(void **state)
{
	struct fixture *fixture = *state;
	struct registration registration = {0};
	char names[CHECK_NODES_PER_KIND_MAX][8];
	struct node *root;

	for (unsigned i = 0; i < CHECK_NODES_PER_KIND_MAX; i++) {
		snprintf(names[i], sizeof names[i], "%u", i);
		change(&registration, CHECK_NODE_SET, names[i], "x", 0);
	}
	assert_int_equal(run(fixture, &registration, RECORD, PASSING), SYNOD_OK);
	assert_int_equal(register_with(fixture, RECORD, "one more"), SYNOD_LIMIT);
	/* Pretend that other services have all but one of the remaining checks. */
	assert_int_equal(node_find(fixture->namespace, slice_of(CHECK_NODES_PATH), &root),
	                 SYNOD_OK);
	node_begin_change(fixture->namespace, root);
	root->stat.token = CHECK_NODES_MAX - 1;
	node_end_change(fixture->namespace, root);
	assert_int_equal(register_with(fixture, "/services/web/b", "x"), SYNOD_OK);
	assert_int_equal(register_with(fixture, "/services/web/c", "x"), SYNOD_LIMIT);
	assert_int_equal(register_with(fixture, "/services/web/b", "changed"), SYNOD_OK);
	assert_int_equal(delete_node(fixture, RECORD), SYNOD_OK);
	assert_int_equal(register_with(fixture, "/services/web/c", "x"), SYNOD_OK);
}

static void
definitions_count_against_the_quota_of_their_record(void **state)
{
	const uint64_t each = strlen(PASSING "http" ORIGIN "GET /");
	struct fixture *fixture = *state;
	const struct quota *quota;

	register_many(fixture, "web", 20);
	set_byte_quota(fixture, "/services", 21 * each);
	quota = fixture->namespace->quotas.quotas[0];
	assert_int_equal(quota->use.bytes, 20 * each);
	assert_int_equal(register_with(fixture, RECORD, "GET /x"), SYNOD_QUOTA);
	assert_false(exists(fixture, CHECKS));
	assert_int_equal(register_with(fixture, RECORD, "GET /"), SYNOD_OK);
	assert_int_equal(register_with(fixture, RECORD, "GET /x"), SYNOD_QUOTA);
	assert_data(fixture, CHECKS "/http", ORIGIN "GET /");
	assert_int_equal(delete_node(fixture, RECORD), SYNOD_OK);
	assert_int_equal(quota->use.bytes, 20 * each);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/services/web", NULL), 0);
	assert_int_equal(quota->use.bytes, 0);
}

/* RECORD is passing and has one check; every write that adds data fails with REFUSAL. */
static void
assert_only_safety_writes_pass(struct fixture *fixture, uint8_t space, int refusal)
{
	struct person ensemble = {.name = ACCESS_ENSEMBLE};
	struct registration registration = {.space = space};

	change(&registration, CHECK_NODE_SET, "more", "GET /", 0);
	assert_int_equal(run(fixture, &registration, RECORD, CRITICAL), refusal);
	registration.space = space;
	assert_int_equal(run(fixture, &registration, "/services/web/b", CRITICAL), refusal);
	registration.space = space;
	assert_int_equal(run(fixture, &registration, RECORD, PROBED), refusal);
	registration.space = space;
	change(&registration, CHECK_NODE_SET, "http", "GET /", 0);
	assert_int_equal(run(fixture, &registration, RECORD, CRITICAL), SYNOD_OK);
	ensemble.session = open_session_of(fixture, ensemble.name, 4);
	become(fixture, &admin, &ensemble);
	registration.space = space;
	assert_int_equal(run(fixture, &registration, RECORD, PROBED), SYNOD_OK);
	assert_int_equal(put(fixture, CHECKERS_PATH "/m1", "vote"), SYNOD_OK);
	assert_int_equal(total(fixture), 1);
}

static void
withdrawals_and_check_results_pass_a_full_quota(void **state)
{
	register_with(*state, RECORD, "GET /");
	set_byte_quota(*state, "/services", 1);
	assert_only_safety_writes_pass(*state, COMMAND_SPACE_AMPLE, SYNOD_QUOTA);
}

static void
withdrawals_and_check_results_pass_a_full_disk(void **state)
{
	const struct operation vote = {
		.op = OP_PUT, .flags = OP_PARENTS, .path = slice_of(CHECKERS_PATH "/m2/vote")};
	struct fixture *fixture = *state;
	struct command command = {
		.type = COMMAND_CLIENT, .op = OP_PUT, .space = COMMAND_SPACE_NO_RESERVE};
	struct buffer body = BUFFER_EMPTY;

	register_with(fixture, RECORD, "GET /");
	assert_only_safety_writes_pass(fixture, COMMAND_SPACE_NO_RESERVE, SYNOD_NO_SPACE);
	operation_encode(&body, &vote, NULL);
	command.body = buffer_slice(&body);
	command.session = fixture->session;
	command.seq = ++fixture->seq;
	assert_int_equal(safety_screen(OP_PUT, command.body), SAFETY_JUDGE);
	assert_int_equal(apply(fixture, &command), SYNOD_OK);
	buffer_fini(&body);
}

static void
draining_instance_can_fail_on_a_full_disk(void **state)
{
	const struct registration full = {.space = COMMAND_SPACE_NO_RESERVE};
	struct registration registration = {0};

	assert_int_equal(run(*state, &registration, RECORD, DRAINING("passing")), SYNOD_OK);
	registration = full;
	assert_int_equal(run(*state, &registration, RECORD, DRAINING("warning")), SYNOD_NO_SPACE);
	registration = full;
	assert_int_equal(run(*state, &registration, RECORD, DRAINING("critical")), SYNOD_OK);
	registration = full; /* a third check is new data */
	assert_int_equal(
		run(*state, &registration, RECORD, DRAINING("critical\"},{\"status\":\"critical")),
		SYNOD_NO_SPACE);
}

static void
register_needs_feature_level_2(void **state)
{
	close_ensemble(*state, &admin);
	assert_int_equal(register_with(*state, RECORD, "GET /"), SYNOD_UNSUPPORTED);
}

/* The directory of its checks would be longer than any path may be. */
static void
record_with_a_long_path_is_refused(void **state)
{
	struct fixture *fixture = *state;
	char path[PATH_SIZE_MAX + 1] = "/services/";
	size_t size = strlen(path);

	memset(path + size, 's', PATH_SIZE_MAX - size);
	path[PATH_SIZE_MAX - 2] = '/';
	for (int id = 'a'; id <= 'z'; id++) {
		path[PATH_SIZE_MAX - 1] = id;
		register_with(fixture, path, "{}");
	}
	assert_int_equal(write_node(fixture, OP_PUT, OP_PARENTS, path, PASSING), SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_DELETE, 0, path, NULL), SYNOD_OK);
	path[PATH_SIZE_MAX - 2] = '\0';
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, path, NULL), SYNOD_OK);
	path[PATH_SIZE_MAX - 2] = '/';
	assert_int_equal(register_with(fixture, path, "{}"), SYNOD_BAD_PATH);
	assert_int_equal(total(fixture), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(service_record_and_checks_appear_in_one_revision),
		TEST(checks_are_set_kept_removed_and_replaced),
		TEST(only_what_differs_is_written),
		TEST(refused_registration_changes_nothing),
		TEST(record_with_a_long_path_is_refused),
		TEST(checks_go_in_the_revision_that_deletes_their_record),
		TEST(revoking_the_lease_of_a_whole_service_leaves_one_tombstone),
		TEST(transaction_deletes_checks_only_if_it_commits),
		TEST(suspect_keeps_its_checks_until_it_is_deleted),
		TEST(permission_on_the_record_is_enough_and_reveals_no_definition),
		TEST(checks_are_limited_per_instance_and_in_the_ensemble),
		TEST(definitions_count_against_the_quota_of_their_record),
		TEST(withdrawals_and_check_results_pass_a_full_quota),
		TEST(withdrawals_and_check_results_pass_a_full_disk),
		TEST(draining_instance_can_fail_on_a_full_disk),
		TEST_AT_LEVEL(register_needs_feature_level_2, 1),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
