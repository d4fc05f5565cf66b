/* The deletion of a record shows whether its program has deregistered, from feature level 8 on. */
/* test: subject=discovery */
#include "tests/unit/namespace/living.h"

#define PATH    "/services/web/a"
#define PLAIN   "{\"port\":80}"
#define LEAVING "{\"sharing\":{\"leaving\":true,\"own_drain\":true},\"port\":80}"
#define STAYING "{\"port\":80,\"sharing\":{\"own_drain\":true}}"

static struct party
start(struct fixture *fixture, const char *path, const char *text)
{
	struct party process = join(fixture, 100 + fixture->slot);
	const struct operation put = {.op = OP_PUT,
	                              .flags = OP_PARENTS,
	                              .path = slice_of(path),
	                              .data = slice_of(text),
	                              .kind = NODE_EPHEMERAL};

	assert_int_equal(act(fixture, &process, &put, NULL), SYNOD_OK);
	return process;
}

/* With an OWNER, the deletion has that condition. */
static void
delete_as(struct fixture *fixture, struct party *party, const char *path, uint64_t owner)
{
	const struct condition is_owner = {
		.kind = CONDITION_OWNER, .relation = RELATION_EQUAL, .number = owner};
	const struct operation deletion = {.op = OP_DELETE,
	                                   .flags = OP_RECURSIVE,
	                                   .path = slice_of(path),
	                                   .condition_count = owner != 0};

	assert_int_equal(act(fixture, party, &deletion, &is_owner), SYNOD_OK);
	assert_hash_is_true(fixture);
}

static void
assert_deleted(const struct fixture *fixture, unsigned index, enum change_cause cause)
{
	assert_int_equal(last_change(fixture, index).kind, CHANGE_DELETED);
	assert_int_equal(last_change(fixture, index).cause, cause);
}

static void
a_deregistration_has_the_cause_closed(void **state)
{
	static const char *const records[] = {PLAIN, LEAVING};

	for (size_t i = 0; i < sizeof records / sizeof records[0]; i++) {
		struct party owner = start(*state, PATH, records[i]);

		delete_as(*state, &owner, PATH, owner.session);
		assert_int_equal(last_change_count(*state), 1);
		assert_deleted(*state, 0, CAUSE_CLOSED);
	}
}

static void
other_deletions_have_the_cause_request(void **state)
{
	struct party other = join(*state, 1), owner = start(*state, PATH, PLAIN);

	delete_as(*state, &other, PATH, owner.session);
	assert_deleted(*state, 0, CAUSE_REQUEST);
	owner = start(*state, PATH, PLAIN);
	delete_as(*state, &owner, PATH, 0);
	assert_deleted(*state, 0, CAUSE_REQUEST);
	owner = start(*state, "/no/instance/a", LEAVING);
	delete_as(*state, &owner, "/no/instance/a", owner.session);
	assert_deleted(*state, 0, CAUSE_REQUEST);
}

static void
a_removal_first_cancels_the_handover(void **state)
{
	static const char *const removed[] = {PATH, "/services/web"};
	struct party other = join(*state, 1);

	for (size_t i = 0; i < sizeof removed / sizeof removed[0]; i++) {
		struct party owner = start(*state, PATH, LEAVING);

		delete_as(*state, &other, removed[i], 0);
		assert_int_equal(last_change(*state, 0).kind, CHANGE_MODIFIED);
		assert_int_equal(last_change(*state, 0).owner, owner.session);
		assert_true(slice_equal(last_change(*state, 0).data, slice_of(STAYING)));
		assert_deleted(*state, 1, CAUSE_REQUEST);
	}
}

static bool
judge_first_change(void *is_cancelled, const struct change *change)
{
	*(bool *)is_cancelled =
		change->kind == CHANGE_MODIFIED && slice_equal(change->data, slice_of(STAYING));
	return false;
}

static void
a_tombstone_first_cancels_the_handover(void **)
{
	static const char *const removed[] = {"/services/web", "/services"};
	struct fixture fixture;
	struct party owner;

	fixture_open_with(&fixture, ":memory:", &(struct namespace_options){.cut_nodes = 1});
	for (size_t i = 0; i < sizeof removed / sizeof removed[0]; i++) {
		uint64_t registered;
		bool is_cancelled = false;

		owner = start(&fixture, PATH, LEAVING);
		registered = namespace_revision(fixture.namespace);
		delete_as(&fixture, &owner, removed[i], 0);
		assert_int_equal(fixture.namespace->cuts.count, i + 1);
		assert_int_equal(namespace_each_change(fixture.namespace, registered + 1,
		                                       judge_first_change, &is_cancelled),
		                 SYNOD_OK);
		assert_true(is_cancelled);
	}
	fixture_close(&fixture);
}

static void
both_look_alike_at_level_7(void **)
{
	struct fixture fixture;
	struct party owner;

	fixture_open_at_level(&fixture, 7, NULL);
	owner = start(&fixture, PATH, PLAIN);
	delete_as(&fixture, &owner, PATH, owner.session);
	assert_deleted(&fixture, 0, CAUSE_REQUEST);
	owner = start(&fixture, PATH, LEAVING);
	delete_as(&fixture, &owner, PATH, 0);
	assert_deleted(&fixture, 0, CAUSE_REQUEST);
	fixture_close(&fixture);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_deregistration_has_the_cause_closed),
		TEST(other_deletions_have_the_cause_request),
		TEST(a_removal_first_cancels_the_handover),
		cmocka_unit_test(a_tombstone_first_cancels_the_handover),
		cmocka_unit_test(both_look_alike_at_level_7),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
