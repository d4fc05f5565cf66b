/*
 * Random writes with ACLs, against a model that keeps every ACL that a node has ever had.  A twin
 * with a tiny cache and restarts must give the same responses and state hash.
 */
/* test: subject=access */
#include "tests/support/random.h"
#include "tests/unit/namespace/acls.h"

#define SEEDS     8
#define STEPS     300
#define SPANS_MAX (4 * STEPS)
#define PATH_SIZE 8
#define PRESENT   UINT64_MAX

static const char *const clients[] = {NOBODY, ALICE, BOB, SUPER};

static const struct {
	const char *text;
	uint8_t permissions[4]; /* of each client */
} acls[] = {
	{OPEN, {31, 31, 31, 31}},
	{OPEN, {31, 31, 31, 31}},
	{ONLY_ALICE, {0, 31, 0, 31}},
	{"digest:bob:B:cdrwa,digest:alice:A:cw", {0, 6, 31, 31}},
	{"world:anyone:cr,digest:alice:A:dwa", {5, 31, 5, 31}},
	{"world:anyone:cdwa", {30, 30, 30, 31}},
};

#define COUNT_OF(array) (sizeof(array) / sizeof *(array))

/* A node had an ACL until a revision. */
struct span {
	char path[PATH_SIZE];
	uint64_t created, until;
	unsigned acl;
};

struct model {
	struct span spans[SPANS_MAX];
	size_t count;
};

struct step {
	uint8_t op;
	bool is_recursive;
	char path[PATH_SIZE];
	unsigned acl;
};

static struct span *
find(struct model *model, struct slice path)
{
	for (size_t i = 0; i < model->count; i++)
		if (model->spans[i].until == PRESENT &&
		    slice_equal(slice_of(model->spans[i].path), path))
			return &model->spans[i];
	return NULL;
}

static void
add_span(struct model *model, const char *path, uint64_t created, unsigned acl)
{
	struct span *span = &model->spans[model->count++];

	assert_true(model->count <= SPANS_MAX);
	*span = (struct span){.created = created, .until = PRESENT, .acl = acl};
	snprintf(span->path, sizeof span->path, "%s", path);
}

static bool
allows(const struct span *span, unsigned client, unsigned permissions)
{
	return (acls[span->acl].permissions[client] & permissions) == permissions;
}

static bool
is_present_within(const struct span *span, const char *top)
{
	return span->until == PRESENT && path_is_within(slice_of(span->path), slice_of(top));
}

static bool
has_children(const struct model *model, const struct span *node)
{
	for (size_t i = 0; i < model->count; i++)
		if (&model->spans[i] != node && is_present_within(&model->spans[i], node->path))
			return true;
	return false;
}

static int
model_delete(struct model *model, const struct step *step, const struct span *node, unsigned client,
             uint64_t revision)
{
	bool is_tree = has_children(model, node);

	if (is_tree && !step->is_recursive)
		return SYNOD_NOT_EMPTY;
	for (size_t i = 0; is_tree && i < model->count; i++) {
		const struct span *span = &model->spans[i];

		if (is_present_within(span, step->path) &&
		    !allows(span, client,
		            has_children(model, span) ? ACL_READ | ACL_DELETE : ACL_READ))
			return SYNOD_DENIED;
	}
	for (size_t i = 0; i < model->count; i++)
		if (is_present_within(&model->spans[i], step->path))
			model->spans[i].until = revision;
	return SYNOD_OK;
}

static int
model_run(struct model *model, const struct step *step, unsigned client, uint64_t revision)
{
	const struct span *parent = find(model, path_parent(slice_of(step->path)));
	struct span *node = find(model, slice_of(step->path));
	bool is_create = step->op == OP_CREATE;

	if (parent == NULL)
		return is_create ? SYNOD_NO_PARENT : SYNOD_NOT_FOUND;
	if ((is_create || step->op == OP_DELETE) &&
	    !allows(parent, client, is_create ? ACL_CREATE : ACL_DELETE))
		return SYNOD_DENIED;
	if (is_create && node == NULL)
		add_span(model, step->path, revision, step->acl);
	if (is_create || node == NULL)
		return !is_create ? SYNOD_NOT_FOUND : node != NULL ? SYNOD_EXISTS : SYNOD_OK;
	if (step->op == OP_DELETE)
		return model_delete(model, step, node, client, revision);
	if (!allows(node, client, step->op == OP_SET ? ACL_WRITE : ACL_ADMIN))
		return SYNOD_DENIED;
	if (step->op == OP_SET_ACL) {
		node->until = revision;
		add_span(model, step->path, node->created, step->acl);
	}
	return SYNOD_OK;
}

static bool
model_may_read(const struct model *model, unsigned client, struct slice path, uint64_t since)
{
	for (size_t i = 0; i < model->count; i++) {
		const struct span *span = &model->spans[i];

		if (span->created <= since && span->until >= since &&
		    !allows(span, client, ACL_READ) && slice_equal(slice_of(span->path), path))
			return false;
	}
	return true;
}

static enum acl_view
model_view(const struct model *model, unsigned client, struct slice path, uint64_t since)
{
	for (struct slice above = path_parent(path); !path_is_root(above);
	     above = path_parent(above))
		if (!model_may_read(model, client, above, since))
			return ACL_VIEW_NOTHING;
	return model_may_read(model, client, path, since) ? ACL_VIEW_ALL : ACL_VIEW_STAT;
}

/* ---- running ---- */

struct world {
	struct random random;
	struct model model;
	struct fixture fixtures[2];
	unsigned views[3], denials, cuts, rollbacks;
};

static struct step
random_step(struct random *random)
{
	static const uint8_t ops[] = {OP_CREATE, OP_CREATE, OP_CREATE,  OP_CREATE,
	                              OP_CREATE, OP_SET,    OP_SET_ACL, OP_DELETE};
	struct step step = {.op = ops[random_below(random, sizeof ops)],
	                    .is_recursive = random_below(random, 4) > 0,
	                    .acl = (unsigned)random_below(random, COUNT_OF(acls))};

	for (size_t i = 0, depth = 1 + random_below(random, 3); i < depth; i++) {
		step.path[2 * i] = '/';
		step.path[(2 * i) + 1] = (char)('a' + random_below(random, 2));
	}
	return step;
}

static void
add_to_batch(struct batch *batch, const struct step *step)
{
	struct operation operation = {.op = step->op, .path = slice_of(step->path)};

	if (step->op == OP_CREATE)
		operation = creation_with_acl(step->path, "data", acls[step->acl].text);
	else if (step->op == OP_SET_ACL)
		operation = acl_change(step->path, acls[step->acl].text);
	else if (step->op == OP_DELETE && step->is_recursive)
		operation.flags = OP_RECURSIVE;
	batch_add_with(batch, THEN, &operation, NULL);
}

static void
run_transaction(struct world *world)
{
	static struct model before;
	unsigned client = (unsigned)random_below(&world->random, COUNT_OF(clients));
	size_t count = random_below(&world->random, 3) > 0 ? 1 : 3;
	struct batch batches[2] = {0};
	int expected = SYNOD_OK;

	before = world->model;
	for (size_t i = 0; i < count && expected == SYNOD_OK; i++) {
		struct step step = random_step(&world->random);

		expected = model_run(&world->model, &step, client, world->fixtures[0].slot + 1);
		world->rollbacks += expected != SYNOD_OK && i > 0;
		add_to_batch(&batches[0], &step);
		add_to_batch(&batches[1], &step);
	}
	if (expected != SYNOD_OK)
		world->model = before;
	world->denials += expected == SYNOD_DENIED;
	for (size_t i = 0; i < 2; i++) {
		struct fixture *fixture = &world->fixtures[i];

		identify(fixture, clients[client]);
		fixture->acknowledged = fixture->seq;
		assert_int_equal(batch_run(fixture, &batches[i]), expected);
	}
}

struct comparison {
	struct world *world;
	struct namespace *namespace;
};

static bool
compare_views(void *context, const struct change *change)
{
	const struct comparison *comparison = context;
	const uint64_t revisions[] = {change->revision, ACL_PRESENT};

	for (unsigned i = 0; i < 2 * COUNT_OF(clients); i++) {
		const struct requester requester = {.identities = slice_of(clients[i / 2])};
		enum acl_view view =
			namespace_acl_view(comparison->namespace, &requester, slice_of("/"),
		                           change->path, revisions[i % 2]);

		assert_int_equal(view, model_view(&comparison->world->model, i / 2, change->path,
		                                  revisions[i % 2]));
		comparison->world->views[view]++;
	}
	return true;
}

/* A restart counts the uses of each list from the rows. */
static void
restart_and_compare(struct world *world)
{
	struct fixture *first = &world->fixtures[0], *twin = &world->fixtures[1];

	commit(twin);
	crash(twin);
	assert_hash_is_true(twin);
	assert_true(hash_equal(namespace_hash(first->namespace), namespace_hash(twin->namespace)));
	assert_int_equal(first->namespace->acls->uses, twin->namespace->acls->uses);
	assert_int_equal(first->namespace->acls->used_bytes, twin->namespace->acls->used_bytes);
	for (size_t i = 0; i < 2; i++) {
		struct comparison comparison = {world, world->fixtures[i].namespace};

		assert_int_equal(
			namespace_each_change(comparison.namespace, 1, compare_views, &comparison),
			SYNOD_OK);
		assert_int_equal(namespace_acl_fault(comparison.namespace), SYNOD_OK);
	}
}

static void
run_seed(struct world *world, uint64_t seed)
{
	struct namespace_options options = {.cut_nodes = 2, .purge_nodes = 1};

	world->random = random_for(seed, 0);
	world->model.count = 0;
	add_span(&world->model, "/", 0, 0);
	for (size_t i = 0; i < 2; i++, options.cache_nodes = 3) {
		fixture_open_with(&world->fixtures[i], ":memory:", &options);
	}
	for (unsigned step = 1; step <= STEPS; step++) {
		run_transaction(world);
		if (step % 10 > 0)
			continue;
		world->cuts += world->fixtures[0].namespace->cuts.count > 0;
		if (step % 100 == 0 || world->fixtures[0].namespace->cuts.count > 0)
			restart_and_compare(world);
		collect(&world->fixtures[0]);
		collect(&world->fixtures[1]);
	}
	fixture_close(&world->fixtures[0]);
	fixture_close(&world->fixtures[1]);
}

static void
writes_and_the_history_follow_the_model(void **state)
{
	static struct world world;

	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++)
		run_seed(&world, seed);
	assert_in_range(world.denials, 100, UINT32_MAX);
	assert_in_range(world.rollbacks, 100, UINT32_MAX);
	assert_in_range(world.cuts, 20, UINT32_MAX);
	assert_true(world.views[ACL_VIEW_NOTHING] > 1000 && world.views[ACL_VIEW_STAT] > 1000);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(writes_and_the_history_follow_the_model)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
