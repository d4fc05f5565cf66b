/* Node ACLs in each operation, in the history and in the database. */
/* test: subject=access */
#include "server/namespace/history_limit.h"
#include "tests/unit/namespace/acls.h"

#define SECRET "the secret"

static int
set_up(void **state)
{
	const struct namespace_options options = {
		.cut_nodes = 4, .purge_nodes = 2, .page_bytes = 64};
	struct fixture *fixture = check_calloc(1, sizeof *fixture);

	fixture_open_with(fixture, ":memory:", &options);
	*state = fixture;
	return 0;
}

static int
tear_down(void **state)
{
	assert_hash_is_true(*state);
	return fixture_tear_down(state);
}

static bool
result_has(const struct fixture *fixture, const char *text)
{
	return memmem(fixture->result.bytes, fixture->result.size, text, strlen(text)) != NULL;
}

static int
ask(struct fixture *fixture, uint8_t op, uint32_t flags, const char *path)
{
	const struct operation operation = {.op = op, .flags = flags, .path = slice_of(path)};

	return read_operation(fixture, &operation, NULL);
}

static bool
log_has(struct fixture *fixture, const char *text)
{
	assert_int_equal(ask(fixture, OP_LOG, OP_RECURSIVE | OP_WITH_DATA, "/"), SYNOD_OK);
	return result_has(fixture, text);
}

static void
assert_acl(struct fixture *fixture, const char *path, const char *expected)
{
	struct buffer text = BUFFER_EMPTY;
	struct node_stat stat;
	struct cursor cursor;

	assert_int_equal(ask(fixture, OP_GET_ACL, 0, path), SYNOD_OK);
	cursor_init(&cursor, buffer_slice(&fixture->result));
	assert_int_equal(cursor_array(&cursor), 2);
	stat_decode(&cursor, &stat);
	acl_format(&text, cursor_binary(&cursor));
	buffer_append(&text, "", 1);
	assert_string_equal((const char *)text.bytes, expected);
	buffer_fini(&text);
}

/* Alice owns /p, which has the open child /p/hidden, and the secret is in the node itself. */
static struct fixture *
protect(void **state)
{
	struct fixture *fixture = *state;

	identify(fixture, ALICE);
	assert_int_equal(create_with_acl(fixture, "/p", SECRET, "auth::cdrwa"), SYNOD_OK);
	assert_int_equal(put(fixture, "/p/hidden", "open"), SYNOD_OK);
	identify(fixture, BOB);
	return fixture;
}

static void
set_acl_changes_only_the_acl_and_its_version(void **state)
{
	struct fixture *fixture = protect(state);
	struct node_stat before, after;

	identify(fixture, ALICE);
	before = stat_of(fixture, "/p");
	assert_int_equal(before.acl_summary, ACL_SUMMARY_SET | ACL_ALL);
	assert_int_equal(set_acl(fixture, "/p", "auth::a,world:anyone:r,auth::a"), SYNOD_OK);
	assert_int_equal(fixture->applied.revision, fixture->slot);
	assert_int_equal(last_change(fixture, 0).kind, CHANGE_ACL);
	after = stat_of(fixture, "/p");
	assert_int_equal(after.access_version, 1);
	assert_int_equal(after.version, before.version);
	assert_int_equal(after.modified, before.modified);
	assert_int_equal(after.acl_summary, ACL_SUMMARY_SET | (ACL_ALL & ~ACL_READ));
	assert_acl(fixture, "/p", "digest:alice:A:a,world:anyone:r");
	identify(fixture, BOB);
	assert_acl(fixture, "/p", "digest:alice:x:a,world:anyone:r");
	assert_acl(fixture, "/", OPEN);
	assert_int_equal(set_acl(fixture, "/", "digest:bob:B:a"), SYNOD_OK);
	assert_acl(fixture, "/", "digest:bob:B:a");
	assert_int_equal(create(fixture, "/q"), SYNOD_DENIED);
	assert_int_equal(write_node(fixture, OP_CREATE, OP_SEQUENTIAL, "/", NULL), SYNOD_DENIED);
}

static void
errors_have_the_order_of_zookeeper(void **state)
{
	const struct condition wrong = {
		.kind = CONDITION_ACL_VERSION, .relation = RELATION_EQUAL, .number = 9};
	struct fixture *fixture = protect(state);
	struct operation operation = acl_change("/p", OPEN);

	operation.condition_count = 1;
	assert_int_equal(write_operation(fixture, &operation, &wrong), SYNOD_DENIED);
	identify(fixture, ALICE);
	assert_int_equal(write_operation(fixture, &operation, &wrong), SYNOD_CONFLICT);
	identify(fixture, NOBODY);
	assert_int_equal(create_with_acl(fixture, "/missing/x", "", "auth::r"), SYNOD_BAD_ACL);
	assert_int_equal(set_acl(fixture, "/missing", "auth::r"), SYNOD_BAD_ACL);
	assert_int_equal(set_acl(fixture, "/missing", OPEN), SYNOD_NOT_FOUND);
	assert_int_equal(create(fixture, "/p/missing/x"), SYNOD_NO_PARENT);
	assert_int_equal(create(fixture, "/p/hidden"), SYNOD_DENIED);
	assert_true(result_has(fixture, "the ACL of /p does not give this client the create"));
	assert_int_equal(delete_node(fixture, "/p/missing/x"), SYNOD_NOT_FOUND);
	assert_int_equal(delete_node(fixture, "/p/missing"), SYNOD_DENIED);
	assert_int_equal(delete_node(fixture, "/p"), SYNOD_NOT_EMPTY);
	assert_int_equal(ask(fixture, OP_GET, 0, "/p/missing"), SYNOD_NOT_FOUND);
}

static void
every_read_needs_the_read_permission_but_stat(void **state)
{
	static const uint8_t reads[] = {OP_GET, OP_LIST, OP_LOG, OP_COUNT, OP_GET_ACL};
	struct condition condition = {.kind = CONDITION_VERSION_32, .relation = RELATION_EQUAL};
	struct operation check = {.op = OP_STAT, .path = slice_of("/p"), .condition_count = 1};
	struct fixture *fixture = protect(state);

	for (size_t i = 0; i < sizeof reads; i++) {
		identify(fixture, BOB);
		assert_int_equal(ask(fixture, reads[i], 0, "/p"), SYNOD_DENIED);
		identify(fixture, BOB ALICE);
		assert_int_equal(ask(fixture, reads[i], 0, "/p"), SYNOD_OK);
	}
	identify(fixture, BOB);
	assert_int_equal(ask(fixture, OP_STAT, 0, "/p"), SYNOD_OK);
	assert_int_equal(read_operation(fixture, &check, &condition), SYNOD_DENIED);
	assert_data(fixture, "/p/hidden", "open");
	assert_int_equal(ask(fixture, OP_LIST, OP_WITH_DATA, "/"), SYNOD_OK);
	assert_true(result_has(fixture, "\xa1p"));
	assert_false(result_has(fixture, SECRET));
}

static void
the_write_permission_does_not_reveal_data(void **state)
{
	struct condition condition = {.kind = CONDITION_DATA,
	                              .relation = RELATION_EQUAL,
	                              .path = slice_of("/p"),
	                              .data = slice_of(SECRET)};
	struct operation set = {.op = OP_SET, .path = slice_of("/p"), .condition_count = 1};
	struct fixture *fixture = *state;
	struct batch batch = {0};

	assert_int_equal(create_with_acl(fixture, "/p", SECRET, "world:anyone:w"), SYNOD_OK);
	assert_int_equal(write_operation(fixture, &set, &condition), SYNOD_DENIED);
	batch_if(&batch, &condition);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_DENIED);
	batch_add(&batch, THEN, OP_GET, 0, "/p", NULL);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_DENIED);
	assert_int_equal(write_node(fixture, OP_SET, OP_PREVIOUS, "/p", ""), SYNOD_DENIED);
	assert_int_equal(write_node(fixture, OP_PUT, OP_PREVIOUS, "/p", ""), SYNOD_DENIED);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_PREVIOUS, "/p", NULL), SYNOD_DENIED);
	condition = (struct condition){.kind = CONDITION_VERSION, .relation = RELATION_EQUAL};
	assert_int_equal(write_operation(fixture, &set, &condition), SYNOD_OK);
}

static void
every_way_to_create_needs_the_create_permission(void **state)
{
	const struct operation writes[] = {
		{.op = OP_PUT, .path = slice_of("/services/a")},
		{.op = OP_PUT, .flags = OP_PARENTS, .path = slice_of("/services/b/c")},
		{.op = OP_CREATE, .flags = OP_PARENTS, .path = slice_of("/services/d/e/f")},
		{.op = OP_CREATE, .flags = OP_SEQUENTIAL, .path = slice_of("/services/")},
		{.op = OP_CREATE_ONCE,
	         .flags = OP_SEQUENTIAL,
	         .path = slice_of("/services/g"),
	         .key = slice_of("key")},
		{.op = OP_ACQUIRE, .path = slice_of("/services/h/lock")},
		{.op = OP_REGISTER,
	         .path = slice_of("/services/web/1"),
	         .data = slice_of("{}"),
	         .checks = slice_of("\x90")},
	};
	struct fixture *fixture = *state;

	assert_int_equal(
		create_with_acl(fixture, "/services", "", "world:anyone:drwa,digest:alice:A:c"),
		SYNOD_OK);
	for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
		identify(fixture, BOB);
		assert_int_equal(write_operation(fixture, &writes[i], NULL), SYNOD_DENIED);
		identify(fixture, ALICE);
		assert_int_equal(write_operation(fixture, &writes[i], NULL), SYNOD_OK);
	}
	assert_int_equal(set_acl(fixture, "/services/web/1", "world:anyone:r"), SYNOD_OK);
	assert_int_equal(write_operation(fixture, &writes[6], NULL), SYNOD_DENIED);
}

static void
a_session_can_leave_a_protected_lock(void **state)
{
	struct fixture *fixture = *state;
	uint64_t lease = grant_lease(fixture);
	struct operation leased = {.op = OP_ACQUIRE, .path = slice_of("/lock"), .lease = lease};

	assert_int_equal(write_node(fixture, OP_ACQUIRE, 0, "/lock", NULL), SYNOD_OK);
	assert_int_equal(write_operation(fixture, &leased, NULL), SYNOD_OK);
	assert_int_equal(set_acl(fixture, "/lock", ONLY_ALICE), SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_RELEASE, 0, "/lock", NULL), SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_ACQUIRE, 0, "/lock", NULL), SYNOD_DENIED);
	leased.op = OP_RELEASE;
	assert_int_equal(write_operation(fixture, &leased, NULL), SYNOD_DENIED);
	assert_int_equal(revoke_id(fixture, lease, false), SYNOD_DENIED);
}

static void
a_protected_ephemeral_node_cannot_be_taken_from_its_session(void **state)
{
	struct fixture *fixture = protect(state);
	struct operation ephemeral = creation_with_acl("/e", "", "world:anyone:rw,auth::cdrwa");
	struct party alice = join(fixture, 1), bob = join(fixture, 2);
	const struct operation owned = {
		.op = OP_OWNED, .path = slice_of("/"), .owner = alice.session};

	identify(fixture, ALICE);
	ephemeral.kind = NODE_EPHEMERAL;
	assert_int_equal(act(fixture, &alice, &ephemeral, NULL), SYNOD_OK);
	act_as(fixture, &alice);
	assert_int_equal(create_ephemeral(fixture, "/p/own"), SYNOD_OK);
	identify(fixture, NOBODY);
	assert_int_equal(read_operation(fixture, &owned, NULL), SYNOD_OK);
	assert_true(result_has(fixture, "/p/own"));
	act_as(fixture, &bob);
	assert_int_equal(write_kind(fixture, OP_PUT, "/e", NODE_EPHEMERAL, 0, 0), SYNOD_DENIED);
	assert_int_equal(write_kind(fixture, OP_PUT, "/p/own", NODE_TTL, 0, 1000), SYNOD_DENIED);
	assert_int_equal(put(fixture, "/e", "only the data"), SYNOD_OK);
	assert_int_equal(read_operation(fixture, &owned, NULL), SYNOD_OK);
	assert_true(result_has(fixture, "/e"));
	assert_false(result_has(fixture, "/p/own"));
	assert_int_equal(revoke_id(fixture, alice.session, true), SYNOD_DENIED);
	identify(fixture, ALICE);
	assert_int_equal(revoke_id(fixture, alice.session, true), SYNOD_OK);
	assert_false(exists(fixture, "/e"));
}

static void
only_super_the_ensemble_and_administrators_bypass_acls(void **state)
{
	struct fixture *fixture = protect(state);
	struct person root = {.name = "root"};

	fixture->user = "root";
	assert_int_equal(ask(fixture, OP_GET, 0, "/p"), SYNOD_DENIED);
	fixture->user = ACCESS_ENSEMBLE;
	assert_data(fixture, "/p", SECRET);
	identify(fixture, SUPER);
	close_ensemble(fixture, &root);
	grant(fixture, "/p", "ann", "admin");
	assert_int_equal(set_acl(fixture, ACCESS_CLOSED_PATH, ONLY_ALICE), SYNOD_RESERVED);
	fixture->user = "bob"; /* the rules must allow it too */
	assert_int_equal(ask(fixture, OP_GET, 0, "/p"), SYNOD_DENIED);
	identify(fixture, NOBODY);
	fixture->user = "ann";
	assert_int_equal(ask(fixture, OP_GET, 0, "/p"), SYNOD_DENIED);
	fixture->user = "root";
	assert_data(fixture, "/p", SECRET);
	assert_true(log_has(fixture, SECRET));
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/p", NULL), SYNOD_OK);
}

static void
assert_only_alice_sees_the_history(struct fixture *fixture)
{
	identify(fixture, BOB);
	assert_true(log_has(fixture, "/p"));
	assert_false(log_has(fixture, SECRET));
	assert_false(log_has(fixture, "hidden"));
	identify(fixture, ALICE);
	assert_true(log_has(fixture, SECRET));
	assert_true(log_has(fixture, "hidden"));
}

static void
the_history_stays_hidden_whatever_happens_to_the_node(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(put(fixture, "/top/p", SECRET), SYNOD_OK);
	assert_int_equal(put(fixture, "/top/p/a/b/hidden", ""), SYNOD_OK);
	assert_true(log_has(fixture, SECRET));
	assert_int_equal(set_acl(fixture, "/top/p", ONLY_ALICE), SYNOD_OK);
	assert_only_alice_sees_the_history(fixture);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/top", NULL), SYNOD_OK);
	assert_int_equal(fixture->namespace->cuts.count, 1);
	assert_only_alice_sees_the_history(fixture);
	assert_int_equal(put(fixture, "/top/p", "public"), SYNOD_OK);
	while (fixture->namespace->cuts.count > 0) {
		assert_only_alice_sees_the_history(fixture);
		collect(fixture);
	}
	commit(fixture);
	crash(fixture);
	assert_int_equal(namespace_acl_count(fixture->namespace), 0);
	assert_only_alice_sees_the_history(fixture);
	identify(fixture, BOB);
	assert_true(log_has(fixture, "public"));
}

static void
a_listing_snapshot_keeps_what_was_protected(void **state)
{
	static const char padding[] = "so long that each child fills a page of its own: " SECRET;
	struct operation page = {.op = OP_LIST, .flags = OP_WITH_DATA, .path = slice_of("/d")};
	struct fixture *fixture = *state;

	assert_int_equal(put(fixture, "/d/a", padding), SYNOD_OK);
	assert_int_equal(put(fixture, "/d/b", padding), SYNOD_OK);
	assert_int_equal(create_with_acl(fixture, "/d/c", padding, ONLY_ALICE), SYNOD_OK);
	assert_int_equal(read_operation(fixture, &page, NULL), SYNOD_OK);
	page.as_of = namespace_revision(fixture->namespace);
	page.after = slice_of("a");
	identify(fixture, ALICE);
	assert_int_equal(set_acl(fixture, "/d/b", ONLY_ALICE), SYNOD_OK);
	assert_int_equal(put(fixture, "/d/c", "public"), SYNOD_OK);
	assert_int_equal(set_acl(fixture, "/d/c", OPEN), SYNOD_OK);
	identify(fixture, BOB);
	assert_int_equal(read_operation(fixture, &page, NULL), SYNOD_OK);
	assert_true(result_has(fixture, "\xa1"
	                                "c"));
	assert_false(result_has(fixture, SECRET));
}

static void
keys_of_consul_obey_acls(void **state)
{
	struct fixture *fixture = protect(state);
	uint64_t session = kv_session(fixture, true, 0);

	assert_int_equal(kv_do(fixture, KV_SET, "public", 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_GET, "p", 0), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_CHECK_INDEX, "p", 0), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_SET, "p", 0), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_SET, "p/new/key", 0), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_LOCK, "p", session), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_LOCK, "p/hidden", session), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_DELETE, "p", 0), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_DELETE, "p/hidden", 0), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_GET_TREE, "p/", 0), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_GET_TREE, "p/hid", 0), SYNOD_OK);
	assert_false(result_has(fixture, "hidden"));
	assert_int_equal(kv_do(fixture, KV_GET_TREE, "", 0), SYNOD_OK);
	assert_true(result_has(fixture, "public"));
	assert_false(result_has(fixture, SECRET) || result_has(fixture, "hidden"));
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "", 0), SYNOD_DENIED);
	assert_true(exists(fixture, "/public"));
	identify(fixture, ALICE);
	assert_int_equal(set_acl(fixture, "/p", "world:anyone:rw,auth::cdrwa"), SYNOD_OK);
	identify(fixture, BOB);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "p", 0), SYNOD_DENIED);
	identify(fixture, ALICE);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "p", 0), SYNOD_OK);
	assert_false(exists(fixture, "/p/hidden"));
}

/* Any client can create the node that makes a session the holder of a key. */
static void
a_forged_lock_does_not_change_a_protected_key(void **state)
{
	struct fixture *fixture = protect(state);
	struct operation holder = {.op = OP_CREATE, .flags = OP_PARENTS, .kind = NODE_LEASED};
	static const char *const holders[] = {KV_METADATA_PATH "/p/!lock/h0000000000",
	                                      KV_METADATA_PATH "/p/hidden/!lock/h0000000000"};

	for (int deletes = 1; deletes >= 0; deletes--) {
		identify(fixture, BOB);
		holder.lease = kv_session(fixture, deletes, 0);
		for (size_t i = 0; i < 2; i++) {
			holder.path = slice_of(holders[i]);
			assert_int_equal(write_operation(fixture, &holder, NULL), SYNOD_OK);
		}
		assert_int_equal(kv_get(fixture, "p/hidden").session, holder.lease);
		identify(fixture, ALICE); /* who ends the session does not matter */
		assert_int_equal(revoke_id(fixture, holder.lease, false), SYNOD_OK);
		assert_int_equal(stat_of(fixture, "/p").version, 0);
		assert_int_equal(kv_get(fixture, "p/hidden").session, 0);
		write_node(fixture, OP_DELETE, OP_RECURSIVE, KV_METADATA_PATH, NULL);
	}
}

static void
a_large_prefix_delete_keeps_protected_folders(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(create_with_acl(fixture, "/p", NULL, "world:anyone:cr"), SYNOD_OK);
	for (char key[] = "p/dir/a"; key[6] < 'j'; key[6]++)
		assert_int_equal(kv_do(fixture, KV_SET, key, 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "p/dir/", 0), SYNOD_OK);
	assert_int_equal(stat_of(fixture, "/p/dir").children, 0);
}

static void
lists_are_stored_once_and_end_with_the_history(void **state)
{
	static char filler[20000];
	struct fixture *fixture = protect(state);
	bool has_dropped;

	assert_int_equal(create_with_acl(fixture, "/q", "", ONLY_ALICE), SYNOD_OK);
	commit(fixture);
	assert_int_equal(number_of_sql(fixture, "SELECT count(*) FROM acl"), 1);
	assert_int_equal(namespace_acl_nodes(fixture->namespace), 2);
	identify(fixture, ALICE);
	assert_int_equal(set_acl(fixture, "/p", OPEN), SYNOD_OK);
	assert_int_equal(delete_node(fixture, "/q"), SYNOD_OK);
	assert_only_alice_sees_the_history(fixture);
	memset(filler, 'x', sizeof filler - 1);
	assert_int_equal(put(fixture, "/filler", filler), SYNOD_OK);
	assert_int_equal(namespace_limit_history(fixture->namespace, 0, &has_dropped), SYNOD_OK);
	assert_int_equal(put(fixture, "/filler", ""), SYNOD_OK);
	commit(fixture);
	assert_false(namespace_acl_hides(fixture->namespace));
	assert_int_equal(
		number_of_sql(fixture,
	                      "SELECT (SELECT count(*) FROM acl) + count(*) FROM past_acl"),
		0);
}

static void
the_bytes_of_distinct_lists_are_limited(void **state)
{
	struct fixture *fixture = protect(state);

	fixture->namespace->acls->used_bytes += ACL_USED_BYTES_MAX - 200;
	assert_int_equal(create_with_acl(fixture, "/q", "", "auth::r"), SYNOD_LIMIT);
	assert_int_equal(set_acl(fixture, "/p/hidden", "auth::r"), SYNOD_LIMIT);
	assert_int_equal(create_with_acl(fixture, "/q", "", ONLY_ALICE), SYNOD_OK);
	assert_int_equal(create_with_acl(fixture, "/r", "", OPEN), SYNOD_OK);
}

static void
set_acl_makes_no_room_on_a_full_disk(void **state)
{
	static char large[5000];
	struct command command = {.type = COMMAND_CLIENT, .op = OP_TXN, .space = COMMAND_SPACE_LOW};
	const struct operation change = acl_change("/large", OPEN);
	struct fixture *fixture = *state;
	struct buffer body = BUFFER_EMPTY;
	struct batch batch = {0};

	memset(large, 'x', sizeof large - 1);
	assert_int_equal(put(fixture, "/large", large), SYNOD_OK);
	assert_int_equal(put(fixture, "/small", ""), SYNOD_OK);
	batch_add(&batch, THEN, OP_DELETE, 0, "/small", NULL);
	batch_add_with(&batch, THEN, &change, NULL);
	batch_add(&batch, THEN, OP_CREATE, 0, "/copy", large);
	batch_encode(&batch, &body);
	command.body = buffer_slice(&body);
	command.session = fixture->session;
	command.seq = ++fixture->seq;
	assert_int_equal(apply(fixture, &command), SYNOD_NO_SPACE);
	buffer_fini(&body);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_OK);
}

static void
a_damaged_or_missing_list_is_found(void **state)
{
	static const char *const damage[] = {
		"UPDATE acl SET list = CAST(replace(list, 'alice', 'Alice') AS BLOB)",
		"DELETE FROM acl"};
	struct fixture *fixture = protect(state);
	struct namespace *other;
	char why[256];

	commit(fixture);
	for (size_t i = 0; i < sizeof damage / sizeof *damage; i++) {
		execute(fixture->db, damage[i]);
		assert_int_equal(namespace_open(&other, fixture->db, NULL, why), SYNOD_CORRUPT);
		assert_non_null(strstr(why, "ACL"));
		crash(fixture);
	}
}

/* Backups and snapshots are verified in a file that is opened for reading only. */
static void
assert_read_only_copy_has_hash(struct fixture *fixture, struct state_hash expected)
{
	char path[] = "/tmp/synod-acl-XXXXXX", why[256] = "";
	sqlite3_int64 size;
	uint8_t *bytes = sqlite3_serialize(fixture->db, "main", &size, 0);
	int file = mkstemp(path);
	struct namespace *copy;
	struct state_hash hash;
	sqlite3 *db;

	assert_int_equal(write(file, bytes, (size_t)size), size);
	close(file);
	sqlite3_free(bytes);
	assert_int_equal(sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, NULL), SQLITE_OK);
	execute(db, "BEGIN");
	if (namespace_open(&copy, db, NULL, why) != SYNOD_OK)
		fail_msg("%s", why);
	assert_int_equal(namespace_hash_rows(copy, &hash), SYNOD_OK);
	assert_true(hash_equal(hash, expected));
	namespace_close(copy);
	sqlite3_close(db);
	unlink(path);
}

static void
a_database_without_the_tables_gets_them_and_keeps_its_hash(void **state)
{
	struct fixture *fixture = *state;
	struct state_hash hash;

	assert_int_equal(put(fixture, "/old", "data"), SYNOD_OK);
	hash = namespace_hash(fixture->namespace);
	commit(fixture);
	execute(fixture->db, "DROP TABLE acl; DROP TABLE past_acl; DROP INDEX node_acl;"
	                     "ALTER TABLE node DROP COLUMN zxids;"
	                     "ALTER TABLE node DROP COLUMN acl; COMMIT; BEGIN");
	assert_read_only_copy_has_hash(fixture, hash);
	crash(fixture);
	assert_hash_is_true(fixture);
	assert_true(hash_equal(hash, namespace_hash(fixture->namespace)));
	assert_acl(fixture, "/old", OPEN);
	assert_int_equal(set_acl(fixture, "/old", ONLY_ALICE), SYNOD_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#define CERTIFICATE                                                                                \
	"\x92\xa4x509\xa6"                                                                         \
	"CN=app"

static void
certificates_count_from_level_3(void **state)
{
	struct fixture *fixture = *state;

	identify(fixture, CERTIFICATE ALICE);
	assert_int_equal(create_with_acl(fixture, "/named", "", "x509:CN=app:a"), SYNOD_BAD_ACL);
	assert_int_equal(create_with_acl(fixture, "/early", "", "auth:x509:a"), SYNOD_OK);
	raise_level_to(fixture, 3);
	assert_int_equal(create_with_acl(fixture, "/named", "", "x509:CN=app:a"), SYNOD_OK);
	assert_int_equal(create_with_acl(fixture, "/both", "", "auth:x509:a"), SYNOD_OK);
	assert_int_equal(create_with_acl(fixture, "/digest", "", "auth::a"), SYNOD_OK);
	identify(fixture, ALICE);
	assert_int_equal(set_acl(fixture, "/named", OPEN), SYNOD_DENIED);
	identify(fixture, CERTIFICATE);
	assert_int_equal(set_acl(fixture, "/early", OPEN), SYNOD_DENIED);
	assert_int_equal(set_acl(fixture, "/digest", OPEN), SYNOD_DENIED);
	assert_int_equal(set_acl(fixture, "/named", OPEN), SYNOD_OK);
	assert_int_equal(set_acl(fixture, "/both", OPEN), SYNOD_OK);
}

#define KAFKA                                                                                      \
	"\x92\xa4sasl\xa5"                                                                         \
	"kafka"
#define AS_ANN                                                                                     \
	"\x92\xa4user\xa3"                                                                         \
	"ann"

static void
sasl_logins_count_from_level_5(void **state)
{
	struct fixture *fixture = *state;

	identify(fixture, KAFKA AS_ANN);
	assert_int_equal(create_with_acl(fixture, "/named", "", "sasl:kafka:r"), SYNOD_BAD_ACL);
	assert_int_equal(create_with_acl(fixture, "/own", "", "auth::r"), SYNOD_BAD_ACL);
	raise_level_to(fixture, 5);
	assert_int_equal(create_with_acl(fixture, "/named", "", "sasl:kafka:r"), SYNOD_OK);
	assert_int_equal(create_with_acl(fixture, "/own", "", "auth::r"), SYNOD_OK);
	assert_acl(fixture, "/own", "sasl:kafka:r");
	identify(fixture, ALICE);
	assert_int_equal(ask(fixture, OP_GET, 0, "/named"), SYNOD_DENIED);
}

static void
a_write_runs_as_the_mapped_user_from_level_5(void **state)
{
	struct fixture *fixture = *state;
	struct person root = {.name = "root"};

	close_ensemble(fixture, &root);
	grant(fixture, "/ann", "ann", "create,write");
	identify(fixture, AS_ANN);
	assert_int_equal(put(fixture, "/other", ""), SYNOD_OK);
	raise_level_to(fixture, 5);
	assert_int_equal(put(fixture, "/other", ""), SYNOD_DENIED);
	assert_int_equal(put(fixture, "/ann", ""), SYNOD_OK);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(set_acl_changes_only_the_acl_and_its_version),
		TEST(errors_have_the_order_of_zookeeper),
		TEST(every_read_needs_the_read_permission_but_stat),
		TEST(the_write_permission_does_not_reveal_data),
		TEST(every_way_to_create_needs_the_create_permission),
		TEST(a_session_can_leave_a_protected_lock),
		TEST(a_protected_ephemeral_node_cannot_be_taken_from_its_session),
		TEST(only_super_the_ensemble_and_administrators_bypass_acls),
		TEST(the_history_stays_hidden_whatever_happens_to_the_node),
		TEST(a_listing_snapshot_keeps_what_was_protected),
		TEST_AT_LEVEL(certificates_count_from_level_3, 2),
		TEST_AT_LEVEL(sasl_logins_count_from_level_5, 4),
		TEST_AT_LEVEL(a_write_runs_as_the_mapped_user_from_level_5, 4),
		TEST(keys_of_consul_obey_acls),
		TEST_AT_LEVEL(a_forged_lock_does_not_change_a_protected_key, 8),
		TEST(a_large_prefix_delete_keeps_protected_folders),
		TEST(lists_are_stored_once_and_end_with_the_history),
		TEST(the_bytes_of_distinct_lists_are_limited),
		TEST(set_acl_makes_no_room_on_a_full_disk),
		TEST(a_damaged_or_missing_list_is_found),
		TEST(a_database_without_the_tables_gets_them_and_keeps_its_hash),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
