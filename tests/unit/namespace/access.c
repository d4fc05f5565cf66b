/* Who may do what: rules, roles, and that nothing tells hidden nodes from absent ones. */
/* test: subject=access */
#include "server/namespace/access/access.h"
#include "tests/support/random.h"
#include "tests/unit/namespace/rules.h"

static struct person root = {.name = "root"}, alice = {.name = "alice"};

/* root administers, and is who writes. */
static void
open_closed(struct fixture *fixture)
{
	fixture_open(fixture);
	close_ensemble(fixture, &root);
	alice.session = open_session_of(fixture, "alice", 3);
	alice.seq = 0;
}

static bool
permits(const struct fixture *fixture, const char *user, unsigned rights, const char *path)
{
	return namespace_permits(fixture->namespace, slice_of(user), rights, slice_of(path));
}

/* ---- which rule decides ---- */

static void
lets_everybody_do_everything_until_it_is_closed(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_open(&fixture);
	assert_false(namespace_is_closed(fixture.namespace));
	assert_true(permits(&fixture, "", ACCESS_ALL, "/synod"));
	fixture_close(&fixture);
	open_closed(&fixture);
	assert_true(namespace_is_closed(fixture.namespace));
	assert_false(permits(&fixture, "", ACCESS_READ, "/a"));
	assert_false(permits(&fixture, "alice", ACCESS_READ, "/"));
	assert_true(permits(&fixture, "root", ACCESS_ALL, "/synod/access"));
	assert_true(permits(&fixture, ACCESS_ENSEMBLE, ACCESS_ALL, "/synod"));
	assert_int_equal(delete_node(&fixture, ACCESS_CLOSED_PATH), SYNOD_OK);
	assert_true(permits(&fixture, "", ACCESS_ALL, "/a"));
	fixture_close(&fixture);
}

static void
has_the_nearest_rule_decide(void **state)
{
	struct fixture fixture;

	(void)state;
	open_closed(&fixture);
	grant(&fixture, "/app", "alice", "read,write");
	grant(&fixture, "/app/x", "alice", "read");
	grant(&fixture, "/app/x/y", "alice", "all");
	assert_true(permits(&fixture, "alice", ACCESS_WRITE, "/app/w"));
	assert_false(permits(&fixture, "alice", ACCESS_WRITE, "/app/x"));
	assert_false(permits(&fixture, "alice", ACCESS_WRITE, "/app/x/z"));
	assert_true(permits(&fixture, "alice", ACCESS_READ, "/app/x/z"));
	assert_true(permits(&fixture, "alice", ACCESS_ALL, "/app/x/y/z"));
	assert_false(permits(&fixture, "alice", ACCESS_READ, "/application"));
	fixture_close(&fixture);
}

static void
takes_nothing_from_one_by_giving_to_another(void **state)
{
	struct fixture fixture;

	(void)state;
	open_closed(&fixture);
	grant(&fixture, "/app", "alice", "read,write");
	grant(&fixture, "/app/x", "bob", "read");
	assert_true(permits(&fixture, "alice", ACCESS_WRITE, "/app/x"));
	grant(&fixture, "/app/x", ACCESS_EVERYONE, "none");
	assert_false(permits(&fixture, "alice", ACCESS_READ, "/app/x"));
	assert_true(permits(&fixture, "bob", ACCESS_READ, "/app/x"));
	ungrant(&fixture, "/app/x", ACCESS_EVERYONE);
	assert_true(permits(&fixture, "alice", ACCESS_WRITE, "/app/x"));
	fixture_close(&fixture);
}

static void
keeps_administrators_in_power(void **state)
{
	struct fixture fixture;

	(void)state;
	open_closed(&fixture);
	grant(&fixture, "/app", "alice", "admin");
	grant(&fixture, "/app/x", "alice", "none");
	grant(&fixture, "/app/x", ACCESS_EVERYONE, "none");
	assert_true(permits(&fixture, "alice", ACCESS_ALL, "/app/x"));
	assert_true(permits(&fixture, "root", ACCESS_ALL, "/app/x"));
	assert_false(permits(&fixture, "alice", ACCESS_READ, "/"));
	fixture_close(&fixture);
}

static void
adds_up_roles_at_one_place(void **state)
{
	struct fixture fixture;

	(void)state;
	open_closed(&fixture);
	put(&fixture, ACCESS_ROLES_PATH "/dev/alice", "");
	put(&fixture, ACCESS_ROLES_PATH "/ops/alice", "");
	grant(&fixture, "/app", "dev", "read");
	grant(&fixture, "/app", "ops", "lock");
	assert_true(permits(&fixture, "alice", ACCESS_READ | ACCESS_LOCK, "/app"));
	assert_false(permits(&fixture, "bob", ACCESS_READ, "/app"));
	assert_int_equal(delete_node(&fixture, ACCESS_ROLES_PATH "/ops/alice"), SYNOD_OK);
	assert_false(permits(&fixture, "alice", ACCESS_LOCK, "/app"));
	grant(&fixture, "/open", ACCESS_ANONYMOUS, "read");
	assert_true(permits(&fixture, "", ACCESS_READ, "/open/a"));
	assert_false(permits(&fixture, "alice", ACCESS_READ, "/open/a"));
	fixture_close(&fixture);
}

static void
lets_none_cancel_only_wider_subjects(void **state)
{
	struct fixture fixture;

	(void)state;
	open_closed(&fixture);
	put(&fixture, ACCESS_ROLES_PATH "/dev/alice", "");
	put(&fixture, ACCESS_ROLES_PATH "/dev/bob", "");
	grant(&fixture, "/app", ACCESS_EVERYONE, "read");
	grant(&fixture, "/app", ACCESS_ANONYMOUS, "none");
	assert_false(permits(&fixture, "", ACCESS_READ, "/app/a"));
	grant(&fixture, "/app", "dev", "none");
	grant(&fixture, "/app", "bob", "write");
	assert_false(permits(&fixture, "bob", ACCESS_READ, "/app/a"));
	assert_true(permits(&fixture, "bob", ACCESS_WRITE, "/app/a"));
	assert_true(permits(&fixture, "carol", ACCESS_READ, "/app/a"));
	grant(&fixture, "/app", ACCESS_EVERYONE, "none");
	grant(&fixture, "/app", "dev", "read");
	grant(&fixture, "/app", "alice", "none");
	assert_true(permits(&fixture, "bob", ACCESS_READ, "/app/a"));
	assert_false(permits(&fixture, "alice", ACCESS_READ, "/app/a"));
	grant(&fixture, "/app", "dev", "admin");
	assert_true(permits(&fixture, "alice", ACCESS_ALL, "/app/a"));
	fixture_close(&fixture);
}

/* Return true if the raise to level 9 reports a change, with RULED's `none` beside a role's rule.
 */
static bool
raise_beside_none(const char *ruled)
{
	struct fixture fixture;
	uint64_t version;
	bool is_reported;

	fixture_open_at_level(&fixture, 8, NULL);
	close_ensemble(&fixture, &root);
	put(&fixture, ACCESS_ROLES_PATH "/dev/alice", "");
	grant(&fixture, "/app", "dev", "read");
	grant(&fixture, "/app", ruled, "none");
	assert_true(permits(&fixture, "alice", ACCESS_READ, "/app/a"));
	version = stat_of(&fixture, ACCESS_CLOSED_PATH).version;
	raise_level_to(&fixture, 9);
	is_reported = last_change_count(&fixture) > 0;
	assert_int_equal(permits(&fixture, "alice", ACCESS_READ, "/app/a"), !is_reported);
	assert_int_equal(stat_of(&fixture, ACCESS_CLOSED_PATH).version, version + is_reported);
	assert_hash_is_true(&fixture);
	fixture_close(&fixture);
	return is_reported;
}

static void
reports_a_raise_only_if_it_changes_a_permission(void **state)
{
	(void)state;
	assert_true(raise_beside_none("alice"));
	assert_false(raise_beside_none("bob"));
}

/* What was decided for one node is remembered for those beside it. */
static void
decides_anew_when_a_rule_or_a_role_changes(void **state)
{
	struct fixture fixture;

	(void)state;
	open_closed(&fixture);
	grant(&fixture, "/app", "alice", "read");
	assert_true(permits(&fixture, "alice", ACCESS_READ, "/app/a"));
	assert_true(permits(&fixture, "alice", ACCESS_READ, "/app/b"));
	assert_false(permits(&fixture, "bob", ACCESS_READ, "/app/b"));
	grant(&fixture, "/app/b", "bob", "read");
	grant(&fixture, "/app/b", "alice", "write");
	assert_true(permits(&fixture, "alice", ACCESS_READ, "/app/a"));
	assert_false(permits(&fixture, "alice", ACCESS_READ, "/app/b"));
	assert_true(permits(&fixture, "bob", ACCESS_READ, "/app/b"));
	grant(&fixture, "/app", "dev", "delete");
	put(&fixture, ACCESS_ROLES_PATH "/dev/bob", "");
	assert_true(permits(&fixture, "bob", ACCESS_DELETE, "/app/a"));
	grant(&fixture, "/app", "alice", "none");
	assert_false(permits(&fixture, "alice", ACCESS_READ, "/app/a"));
	fixture_close(&fixture);
}

static void
gives_nothing_for_what_makes_no_sense(void **state)
{
	struct fixture fixture;
	struct buffer at = BUFFER_EMPTY;

	(void)state;
	open_closed(&fixture);
	put(&fixture, ACCESS_RULES_PATH "/0123/alice", "all");
	grant(&fixture, "/app", "alice", "reed");
	assert_false(permits(&fixture, "alice", ACCESS_READ, "/app"));
	/* The path is written behind its rules. */
	access_rule_path(&at, slice_of("/late"), slice_of("alice"));
	buffer_append(&at, "", 1);
	put(&fixture, (const char *)at.bytes, "read");
	assert_false(permits(&fixture, "alice", ACCESS_READ, "/late"));
	grant(&fixture, "/late", "bob", "read");
	assert_true(permits(&fixture, "alice", ACCESS_READ, "/late"));
	buffer_fini(&at);
	fixture_close(&fixture);
}

/* What is in memory is what the nodes say, after whatever happened to them. */
static void
follows_the_nodes(void **state)
{
	struct fixture fixture;
	struct buffer body = BUFFER_EMPTY;
	struct operation operations[3] = {{.op = OP_DELETE, .flags = OP_RECURSIVE}, {.op = OP_SET}};

	(void)state;
	open_closed(&fixture);
	grant(&fixture, "/app", "alice", "read");
	commit(&fixture);
	crash(&fixture);
	assert_true(permits(&fixture, "alice", ACCESS_READ, "/app"));
	/* A transaction that fails has taken all rules away for a moment. */
	operations[0].path = slice_of(ACCESS_RULES_PATH);
	operations[1].path = slice_of("/missing");
	pack_array(&body, 3);
	pack_array(&body, 0);
	pack_array(&body, 2);
	for (unsigned i = 0; i < 2; i++) {
		pack_array(&body, 2);
		pack_u64(&body, operations[i].op);
		operation_encode(&body, &operations[i], NULL);
	}
	pack_array(&body, 0);
	assert_int_not_equal(write_body(&fixture, OP_TXN, buffer_slice(&body)), SYNOD_OK);
	assert_true(permits(&fixture, "alice", ACCESS_READ, "/app"));
	assert_true(permits(&fixture, "root", ACCESS_ADMIN, "/"));
	assert_int_equal(write_node(&fixture, OP_DELETE, OP_RECURSIVE, ACCESS_RULES_PATH, NULL),
	                 SYNOD_OK);
	assert_false(permits(&fixture, "alice", ACCESS_READ, "/app"));
	assert_false(permits(&fixture, "root", ACCESS_READ, "/"));
	buffer_fini(&body);
	fixture_close(&fixture);
}

/* ---- a slow model ---- */

static const char *const ruled[] = {"/", "/a", "/a/b", "/a/b/c/d", "/a/e", "/f"};
static const char *const asked[] = {"/",          "/a",   "/a/b", "/a/b/c", "/a/b/c/d", "/a/b/c/x",
                                    "/a/b/c/d/x", "/a/e", "/a/x", "/f",     "/f/x",     "/x"};
static const char *const subjects[] = {
	ACCESS_EVERYONE, ACCESS_ANONYMOUS, "alice", "bob", "dev", "ops"};
static const char *const users[] = {"", "alice", "bob", "carol"};

#define COUNT(array) (sizeof(array) / sizeof *(array))

struct model {
	bool has_rules[COUNT(ruled)];              /* a node for them */
	int rights[COUNT(ruled)][COUNT(subjects)]; /* -1: no rule */
	bool has_role[COUNT(users)][COUNT(subjects)];
};

static bool
model_means(const struct model *model, size_t user, size_t subject)
{
	if (subject == 0)
		return true;
	return user == 0 ? subject == 1
	                 : strcmp(users[user], subjects[subject]) == 0 ||
	                           model->has_role[user][subject];
}

/* Return true if USER has `none` at the path number PATH through a subject narrower than SUBJECT.
 */
static bool
model_cancels(const struct model *model, size_t user, size_t path, size_t subject)
{
	static const int widths[] = {2, 1, 0, 0, 1, 1};

	for (size_t i = 0; i < COUNT(subjects); i++)
		if (model->rights[path][i] == 0 && model_means(model, user, i) &&
		    widths[i] < widths[subject])
			return true;
	return false;
}

static unsigned
model_rights(const struct model *model, size_t user, struct slice path)
{
	bool is_decided = false;
	unsigned result = 0;

	for (;; path = path_parent(path)) {
		bool is_named = false;

		for (size_t i = 0; i < COUNT(ruled); i++)
			for (size_t j = 0; j < COUNT(subjects); j++) {
				if (!slice_equal(slice_of(ruled[i]), path) ||
				    model->rights[i][j] < 0 || !model_means(model, user, j))
					continue;
				if ((model->rights[i][j] & ACCESS_ADMIN) != 0)
					return ACCESS_ALL;
				if (!is_decided && !model_cancels(model, user, i, j))
					result |= (unsigned)model->rights[i][j];
				is_named = true;
			}
		is_decided |= is_named;
		if (path_is_root(path))
			return result;
	}
}

static bool
model_shows_children(const struct model *model, size_t user, struct slice path)
{
	for (size_t i = 1; i < COUNT(ruled); i++) {
		struct slice child = slice_of(ruled[i]);

		if (model->has_rules[i] && slice_equal(path_parent(child), path) &&
		    (model_rights(model, user, child) & ACCESS_READ) == 0)
			return false;
	}
	return true;
}

static bool
model_permits_below(const struct model *model, size_t user, struct slice path)
{
	for (size_t i = 0; i < COUNT(ruled); i++)
		if (model->has_rules[i] && path_is_within(slice_of(ruled[i]), path) &&
		    (model_rights(model, user, slice_of(ruled[i])) & ACCESS_DELETE) == 0)
			return false;
	return true;
}

static void
compare_with_model(struct fixture *fixture, const struct model *model, size_t user,
                   const char *path)
{
	struct node_stat stat = {.children = 1};
	unsigned expected = model_rights(model, user, slice_of(path)), rights = 0;

	for (unsigned right = 1; right < ACCESS_ALL; right <<= 1)
		rights |= permits(fixture, users[user], right, path) ? right : 0;
	if (rights != expected)
		fail_msg("'%s' has %#x at %s, not %#x", users[user], rights, path, expected);
	namespace_mask(fixture->namespace, slice_of(users[user]), slice_of(path), &stat);
	if ((stat.children > 0) != model_shows_children(model, user, slice_of(path)))
		fail_msg("'%s' is shown %lu children of %s", users[user],
		         (unsigned long)stat.children, path);
	fixture->namespace->user = slice_of(users[user]);
	if ((expected & ACCESS_DELETE) != 0 &&
	    access_permits_below(fixture->namespace, ACCESS_DELETE, slice_of(path)) !=
	            model_permits_below(model, user, slice_of(path)))
		fail_msg("'%s' may delete %s, or not", users[user], path);
}

static void
change_rules(struct fixture *fixture, struct model *model, struct random *random)
{
	static const char *const given[] = {"none", "read", "read,delete", "write,delete", "admin"};
	static const int rights[] = {0, ACCESS_READ, ACCESS_READ | ACCESS_DELETE,
	                             ACCESS_WRITE | ACCESS_DELETE, ACCESS_ADMIN};
	size_t path = random_below(random, COUNT(ruled)),
	       subject = random_below(random, COUNT(subjects)),
	       right = random_below(random, COUNT(rights) - (random_below(random, 8) > 0)),
	       user = 1 + random_below(random, COUNT(users) - 1);
	struct buffer key = BUFFER_EMPTY;
	char role[64];

	access_rules_path(&key, slice_of(ruled[path]));
	buffer_append(&key, "", 1);
	snprintf(role, sizeof role, ACCESS_ROLES_PATH "/%s/%s", subjects[4 + subject % 2],
	         users[user]);
	if (random_below(random, 2) == 0) {
		grant(fixture, ruled[path], subjects[subject], given[right]);
		model->has_rules[path] = true;
		model->rights[path][subject] = rights[right];
	} else if (random_below(random, 3) > 0) {
		if (model->rights[path][subject] >= 0)
			ungrant(fixture, ruled[path], subjects[subject]);
		model->rights[path][subject] = -1;
	} else if (path > 0 && model->has_rules[path]) {
		assert_int_equal(
			write_node(fixture, OP_DELETE, OP_RECURSIVE, (const char *)key.bytes, NULL),
			SYNOD_OK);
		model->has_rules[path] = false;
		for (size_t i = 0; i < COUNT(subjects); i++)
			model->rights[path][i] = -1;
	} else if (model->has_role[user][4 + subject % 2]) {
		assert_int_equal(delete_node(fixture, role), SYNOD_OK);
		model->has_role[user][4 + subject % 2] = false;
	} else {
		assert_int_equal(put(fixture, role, ""), SYNOD_OK);
		model->has_role[user][4 + subject % 2] = true;
	}
	buffer_fini(&key);
}

static void
decides_like_a_slow_model_whatever_changes(void **state)
{
	struct model model = {.has_rules = {true}};
	struct random random = random_for(1, 0);
	struct fixture fixture;

	(void)state;
	open_closed(&fixture);
	memset(model.rights, -1, sizeof model.rights);
	for (unsigned i = 0; i < 3000; i++) {
		fixture.acknowledged = fixture.seq;
		change_rules(&fixture, &model, &random);
		for (unsigned j = 0; j < 12; j++)
			compare_with_model(&fixture, &model, random_below(&random, COUNT(users)),
			                   asked[random_below(&random, COUNT(asked))]);
	}
	fixture_close(&fixture);
}

/* ---- what is written below /synod/access ---- */

static void
lets_those_who_administer_a_path_write_its_rules(void **state)
{
	struct fixture fixture;
	struct buffer rule = BUFFER_EMPTY;

	(void)state;
	open_closed(&fixture);
	grant(&fixture, "/app", "alice", "admin");
	become(&fixture, &root, &alice);
	grant(&fixture, "/app/x", "bob", "read");
	assert_true(permits(&fixture, "bob", ACCESS_READ, "/app/x"));
	access_rule_path(&rule, slice_of("/"), slice_of("alice"));
	buffer_append(&rule, "", 1);
	assert_int_equal(put(&fixture, (const char *)rule.bytes, "admin"), SYNOD_DENIED);
	assert_int_equal(put(&fixture, ACCESS_ROLES_PATH "/root/alice", ""), SYNOD_DENIED);
	assert_int_equal(delete_node(&fixture, ACCESS_CLOSED_PATH), SYNOD_DENIED);
	assert_int_equal(write_node(&fixture, OP_DELETE, OP_RECURSIVE, ACCESS_RULES_PATH, NULL),
	                 SYNOD_DENIED);
	buffer_fini(&rule);
	fixture_close(&fixture);
}

static void
lets_users_change_their_passwords_and_shows_them_to_nobody(void **state)
{
	struct fixture fixture;
	struct node_stat stat;
	struct slice data;

	(void)state;
	open_closed(&fixture);
	become(&fixture, &root, &alice);
	assert_int_equal(put(&fixture, ACCESS_USERS_PATH "/alice/password", "x"), SYNOD_DENIED);
	become(&fixture, &alice, &root);
	put(&fixture, ACCESS_USERS_PATH "/alice", "");
	put(&fixture, ACCESS_USERS_PATH "/bob/password", "y");
	become(&fixture, &root, &alice);
	assert_int_equal(write_node(&fixture, OP_PUT, 0, ACCESS_USERS_PATH "/alice/password", "x"),
	                 SYNOD_OK);
	assert_int_equal(write_node(&fixture, OP_PUT, 0, ACCESS_USERS_PATH "/bob/password", "x"),
	                 SYNOD_DENIED);
	become(&fixture, &alice, &root);
	assert_int_equal(get(&fixture, ACCESS_USERS_PATH "/bob/password", &stat, &data), SYNOD_OK);
	assert_null(data.bytes);
	fixture_close(&fixture);
}

static void
keeps_sessions_and_leases_apart(void **state)
{
	struct fixture fixture;
	uint8_t secret[32];
	uint64_t lease;
	int error;

	(void)state;
	open_closed(&fixture);
	grant(&fixture, "/app", "alice", "create");
	lease = grant_lease(&fixture);
	become(&fixture, &root, &alice);
	assert_int_equal(create_leased(&fixture, "/app", lease), SYNOD_NO_LEASE);
	assert_int_equal(revoke_id(&fixture, lease, false), SYNOD_NO_LEASE);
	assert_int_equal(revoke_id(&fixture, root.session, true), SYNOD_NO_LEASE);
	memset(secret, 2, sizeof secret);
	buffer_clear(&fixture.result);
	assert_int_equal(namespace_attach(fixture.namespace, root.session,
	                                  (struct slice){secret, sizeof secret}, slice_of("alice"),
	                                  &error, &fixture.result),
	                 SYNOD_OK);
	assert_int_equal(error, SYNOD_DENIED);
	commit(&fixture);
	crash(&fixture);
	buffer_clear(&fixture.result);
	assert_int_equal(namespace_attach(fixture.namespace, root.session,
	                                  (struct slice){secret, sizeof secret}, slice_of("root"),
	                                  &error, &fixture.result),
	                 SYNOD_OK);
	assert_int_equal(error, SYNOD_OK);
	become(&fixture, &alice, &root);
	assert_int_equal(revoke_id(&fixture, alice.session, true), SYNOD_OK);
	fixture_close(&fixture);
}

static void
tells_nothing_of_before_the_last_change_of_rights(void **state)
{
	struct fixture fixture;
	struct operation log = {
		.op = OP_LOG, .flags = OP_RECURSIVE | OP_WITH_DATA, .path = slice_of("/app")};
	uint64_t before;

	(void)state;
	open_closed(&fixture);
	grant(&fixture, "/app/secret", ACCESS_EVERYONE, "none");
	grant(&fixture, "/app", "alice", "read");
	before = fixture.slot + 1;
	put(&fixture, "/app/secret", "hunter2");
	put(&fixture, "/app/other", "seen");
	become(&fixture, &root, &alice);
	log.from = before;
	assert_int_equal(read_operation(&fixture, &log, NULL), SYNOD_OK);
	assert_null(memmem(fixture.result.bytes, fixture.result.size, "hunter2", 7));
	assert_non_null(memmem(fixture.result.bytes, fixture.result.size, "seen", 4));
	become(&fixture, &alice, &root);
	assert_int_equal(write_node(&fixture, OP_DELETE, OP_RECURSIVE, "/app/secret", NULL),
	                 SYNOD_OK);
	ungrant(&fixture, "/app/secret", ACCESS_EVERYONE);
	become(&fixture, &root, &alice);
	assert_int_equal(read_operation(&fixture, &log, NULL), SYNOD_COMPACTED);
	log.from = 0;
	assert_int_equal(read_operation(&fixture, &log, NULL), SYNOD_OK);
	assert_null(memmem(fixture.result.bytes, fixture.result.size, "hunter2", 7));
	fixture_close(&fixture);
}

/* ---- hidden and absent ---- */

/* In one of two worlds /p/veiled is there, and something below it. */
struct worlds {
	struct fixture with, without;
	unsigned answers;
};

static const char *const places[] = {"/", "/p", "/p/veiled", "/p/veiled/a", "/p/other", "/p/new"};

static void
make_world(struct fixture *fixture, bool has_hidden)
{
	open_closed(fixture);
	put(fixture, "/p/other", "data");
	grant(fixture, "/p", "alice", "read,write,create,delete,lock,watch");
	grant(fixture, "/p/veiled", "alice", "none");
	assert_int_equal(put(fixture, has_hidden ? "/p/veiled/a" : "/elsewhere/a", "secret"),
	                 SYNOD_OK);
	become(fixture, &root, &alice);
}

/* Alone in the first branch of a transaction. */
static int
ask_inside(struct fixture *fixture, const struct operation *operation,
           const struct condition *conditions)
{
	struct buffer body = BUFFER_EMPTY;
	int error;

	pack_array(&body, 3);
	pack_array(&body, 0);
	pack_array(&body, 1);
	pack_array(&body, 2);
	pack_u64(&body, operation->op);
	operation_encode(&body, operation, conditions);
	pack_array(&body, 0);
	error = write_body(fixture, OP_TXN, buffer_slice(&body));
	buffer_fini(&body);
	return error;
}

static int
ask(struct fixture *fixture, const struct operation *operation, const struct condition *conditions,
    bool is_inside)
{
	if (is_inside)
		return ask_inside(fixture, operation, conditions);
	if (op_class(operation->op) == OP_CLASS_READ)
		return read_operation(fixture, operation, conditions);
	return write_operation(fixture, operation, conditions);
}

/* How many nodes were ever made below /p is told by the names that the ensemble chooses there. */
static bool
tells_by_design(const struct operation *operation)
{
	return (operation->flags & OP_SEQUENTIAL) != 0;
}

static void
compare(struct worlds *worlds, const struct operation *operation,
        const struct condition *conditions, bool is_inside)
{
	int with, without;

	if (tells_by_design(operation))
		return;
	with = ask(&worlds->with, operation, conditions, is_inside);
	without = ask(&worlds->without, operation, conditions, is_inside);
	if (with != without ||
	    !slice_equal(buffer_slice(&worlds->with.result), buffer_slice(&worlds->without.result)))
		fail_msg("%s %.*s flags=%#x kind=%u tells of a hidden node: %s, else %s",
		         op_name(operation->op), (int)operation->path.size,
		         (const char *)operation->path.bytes, operation->flags, operation->kind,
		         error_name(with), error_name(without));
	worlds->answers++;
}

static void
compare_with_conditions(struct worlds *worlds, struct operation *operation, bool is_inside)
{
	compare(worlds, operation, NULL, is_inside);
	operation->condition_count = 1;
	for (uint8_t kind = CONDITION_EXISTS; kind <= CONDITION_TOKEN; kind++)
		for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
			struct condition condition = {
				.kind = kind,
				.relation = RELATION_EQUAL,
				.path = slice_of(places[i]),
				.number = kind == CONDITION_EXISTS,
			};

			compare(worlds, operation, &condition, is_inside);
		}
	operation->condition_count = 0;
}

static void
answers_the_same_for_hidden_and_absent_nodes(void **state)
{
	struct worlds worlds = {0};

	(void)state;
	make_world(&worlds.with, true);
	make_world(&worlds.without, false);
	for (unsigned op = 0; op <= UINT8_MAX; op++) {
		const struct op_row *row = op_row(op);

		for (size_t i = 0; i < sizeof places / sizeof places[0]; i++)
			for (uint32_t flag = 0; flag <= row->flags; flag = flag > 0 ? flag * 2 : 1)
				for (uint8_t kind = 0; kind <= NODE_SERVICE; kind++) {
					struct operation operation = {
						.op = (uint8_t)op,
						.flags = row->flags & flag,
						.path = slice_of(places[i]),
						.kind = kind,
						.ttl_ms = kind == NODE_TTL ? 5000 : 0,
						.limit = kind == 1, /* of pages; others have none */
					};

					if (row->word == NULL)
						break;
					if ((row->traits & OP_ALONE) != 0)
						compare_with_conditions(&worlds, &operation, false);
					if ((row->traits & OP_INSIDE) != 0)
						compare_with_conditions(&worlds, &operation, true);
				}
	}
	assert_true(worlds.answers > 10000);
	fixture_close(&worlds.with);
	fixture_close(&worlds.without);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(lets_everybody_do_everything_until_it_is_closed),
		cmocka_unit_test(has_the_nearest_rule_decide),
		cmocka_unit_test(takes_nothing_from_one_by_giving_to_another),
		cmocka_unit_test(keeps_administrators_in_power),
		cmocka_unit_test(adds_up_roles_at_one_place),
		cmocka_unit_test(lets_none_cancel_only_wider_subjects),
		cmocka_unit_test(reports_a_raise_only_if_it_changes_a_permission),
		cmocka_unit_test(decides_anew_when_a_rule_or_a_role_changes),
		cmocka_unit_test(gives_nothing_for_what_makes_no_sense),
		cmocka_unit_test(follows_the_nodes),
		cmocka_unit_test(decides_like_a_slow_model_whatever_changes),
		cmocka_unit_test(lets_those_who_administer_a_path_write_its_rules),
		cmocka_unit_test(lets_users_change_their_passwords_and_shows_them_to_nobody),
		cmocka_unit_test(keeps_sessions_and_leases_apart),
		cmocka_unit_test(tells_nothing_of_before_the_last_change_of_rights),
		cmocka_unit_test(answers_the_same_for_hidden_and_absent_nodes),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
