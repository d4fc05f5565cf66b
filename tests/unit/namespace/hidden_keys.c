/* A raise from below level 8 reveals no key that a rule of the catalog hid. */
/* test: subject=access,upgrade */
#include "server/namespace/access/hidden_keys.h"

#include "tests/support/random.h"
#include "tests/unit/namespace/acls.h"

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))
#define WEB             KV_SERVICES_PATH "/web"

static struct person admin;

static void
enable_access_control(struct fixture *fixture)
{
	admin = (struct person){.name = "admin"};
	close_ensemble(fixture, &admin);
}

static void
give_role(struct fixture *fixture, const char *role, const char *user)
{
	struct batch batch = {};
	char path[128];

	snprintf(path, sizeof path, ACCESS_ROLES_PATH "/%s/%s", role, user);
	batch_add(&batch, THEN, OP_PUT, OP_PARENTS, path, "");
	assert_int_equal(batch_run(fixture, &batch), SYNOD_OK);
}

static bool
reads(const struct fixture *fixture, const char *user, const char *node)
{
	return namespace_permits(fixture->namespace, slice_of(user), ACCESS_READ, slice_of(node));
}

static void
a_grant_takes_effect_except_for_the_hidden_key(void **state)
{
	struct fixture *fixture = *state;

	enable_access_control(fixture);
	grant(fixture, "/services/web", "registrar", "read,write");
	grant(fixture, "/services/web/password", "intern", "none");
	grant(fixture, "/services/web/password/hint", "intern", "read");
	assert_int_equal(level_first_safe(fixture->namespace), 0);
	give_role(fixture, "staff", "intern");
	give_role(fixture, "staff", "ann");
	grant(fixture, KV_SERVICES_PATH, "staff", "read");
	assert_int_equal(level_first_safe(fixture->namespace), RULE_HIDDEN_KEYS_STAY);

	raise_level(fixture);
	assert_int_equal(level_first_safe(fixture->namespace), 0);
	assert_false(reads(fixture, "intern", WEB "/password"));
	assert_true(reads(fixture, "intern", WEB "/password/hint"));
	assert_true(reads(fixture, "intern", WEB "/port"));
	assert_true(reads(fixture, "ann", WEB "/password"));
	assert_false(reads(fixture, "registrar", WEB "/port"));
}

static void
one_role_still_hides_what_another_grants(void **state)
{
	struct fixture *fixture = *state;

	enable_access_control(fixture);
	give_role(fixture, "staff", "ann");
	give_role(fixture, "staff", "bob");
	give_role(fixture, "interns", "bob");
	grant(fixture, "/services/web/password", "interns", "none");
	grant(fixture, WEB, "staff", "read");
	raise_level(fixture);
	assert_false(reads(fixture, "bob", WEB "/password"));
	assert_true(reads(fixture, "ann", WEB "/password"));
}

static void
a_rule_at_the_keys_own_node_is_kept(void **state)
{
	struct fixture *fixture = *state;

	enable_access_control(fixture);
	grant(fixture, "/services/web/password", "intern", "none");
	grant(fixture, WEB, "intern", "read");
	grant(fixture, WEB "/password", "intern", "read");
	raise_level(fixture);
	assert_true(reads(fixture, "intern", WEB "/password"));
}

/* At level 8, the operator has seen the grant take effect. */
static void
a_raise_from_level_8_adds_no_rule(void **state)
{
	struct fixture *fixture = *state;

	enable_access_control(fixture);
	grant(fixture, "/services/web/password", "intern", "none");
	grant(fixture, WEB, "intern", "read");
	assert_int_equal(level_first_safe(fixture->namespace), 0);
	raise_level(fixture);
	assert_true(reads(fixture, "intern", WEB "/password"));
}

#define PICK(random, array) (array)[random_next(random) % COUNT_OF(array)]

static const char *const users[] = {"ann", "bob", "cy"};

/* Every rule of the catalog is deeper than every grant on the keys. */
static void
add_random_rules(struct fixture *fixture, struct random *random)
{
	static const char *const roles[] = {"dev", "ops"};
	static const char *const subjects[] = {"ann", "bob", "dev", "ops", "everyone", "anonymous"};
	static const char *const rights[] = {"none", "none", "read", "write", "read,write"};
	static const char *const hiding[] = {"/services/web/a", "/services/web/a/b"};
	static const char *const granting[] = {KV_SERVICES_PATH, WEB};

	for (int i = 0; i < 3; i++) {
		const char *role = PICK(random, roles), *path = PICK(random, hiding);
		const char *subject = PICK(random, subjects);

		give_role(fixture, role, PICK(random, users));
		grant(fixture, path, subject, PICK(random, rights));
		path = PICK(random, granting);
		subject = PICK(random, subjects);
		grant(fixture, path, subject, PICK(random, rights));
	}
}

/* A rule hides the key from a user to whom a grant on /services would otherwise show it. */
static unsigned
check_seed(uint64_t seed)
{
	static const char *const askers[] = {"ann", "bob", "cy", "stranger", ""};
	struct random random = random_for(seed, 0);
	bool was_hidden[COUNT_OF(askers)];
	struct fixture fixture;
	unsigned hidden = 0;

	fixture_open_at_level(&fixture, 7, nullptr);
	enable_access_control(&fixture);
	grant(&fixture, "/services", "everyone", "read");
	add_random_rules(&fixture, &random);
	for (size_t i = 0; i < COUNT_OF(askers); i++)
		was_hidden[i] = !reads(&fixture, askers[i], WEB "/a/b/key");
	raise_level(&fixture);
	for (size_t i = 0; i < COUNT_OF(askers); i++) {
		if (was_hidden[i] && reads(&fixture, askers[i], WEB "/a/b/key"))
			fail_msg("seed %u reveals the key to '%s'", (unsigned)seed, askers[i]);
		hidden += was_hidden[i];
	}
	fixture_close(&fixture);
	return hidden;
}

static void
no_combination_of_rules_and_roles_reveals_a_key(void **)
{
	unsigned hidden = 0;

	for (uint64_t seed = 1; seed <= 200; seed++)
		hidden += check_seed(seed);
	assert_true(hidden > 200);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST_AT_LEVEL(a_grant_takes_effect_except_for_the_hidden_key, 7),
		TEST_AT_LEVEL(one_role_still_hides_what_another_grants, 7),
		TEST_AT_LEVEL(a_rule_at_the_keys_own_node_is_kept, 7),
		TEST_AT_LEVEL(a_raise_from_level_8_adds_no_rule, 8),
		cmocka_unit_test(no_combination_of_rules_and_roles_reveals_a_key),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
