/* Consul's keys beside native nodes: locks, state of 0.2.0, permissions, quotas and large results.
 */
/* test: subject=consul */
#include "server/namespace/safety.h"
#include "shared/protocol/quota.h"
#include "tests/unit/namespace/keys.h"

static uint64_t
index_of(struct fixture *fixture, enum kv_verb verb, const char *key)
{
	assert_int_equal(kv_do(fixture, verb, key, 0), SYNOD_OK);
	return kv_result(fixture).index;
}

static void
assert_refused(struct fixture *fixture, enum kv_verb verb, const char *key, uint64_t session,
               enum kv_failure failure)
{
	assert_int_equal(kv_do(fixture, verb, key, session), SYNOD_CONFLICT);
	assert_int_equal(kv_first(fixture).failure, failure);
}

static void
put_leased(struct fixture *fixture, const char *path, uint64_t lease)
{
	const struct operation operation = {.op = OP_PUT,
	                                    .flags = OP_PARENTS,
	                                    .path = slice_of(path),
	                                    .data = slice_of("old"),
	                                    .kind = NODE_LEASED,
	                                    .lease = lease};

	assert_int_equal(write_operation(fixture, &operation, NULL), SYNOD_OK);
}

/* ---- native nodes ---- */

static void
deleting_keys_spares_native_locks_and_nodes_without_data(void **state)
{
	struct fixture *fixture = *state;
	const struct operation acquire = {
		.op = OP_ACQUIRE, .path = slice_of("/jobs/nightly"), .data = slice_of("holder")};
	struct acquired held;

	assert_int_equal(write_operation(fixture, &acquire, NULL), SYNOD_OK);
	held = acquired(fixture);
	create(fixture, "/jobs/empty");
	assert_int_equal(kv_do(fixture, KV_SET, "jobs/nightly", 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_SET, held.path + 1, 0), SYNOD_BAD_ARGUMENT);
	assert_int_equal(kv_do(fixture, KV_DELETE, held.path + 1, 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "", 0), SYNOD_OK);
	assert_int_equal(kv_get(fixture, "jobs/nightly").failure, KV_MISSING);
	assert_int_equal(token_of(fixture, held.path), held.token);
	assert_true(exists(fixture, "/jobs/empty"));
}

static void
only_a_native_delete_ends_a_held_key(void **state)
{
	struct fixture *fixture = *state;
	uint64_t session = kv_session(fixture, false, 0);

	create_ttl(fixture, "/ttl", 1000);
	create_leased(fixture, "/leased", grant_lease(fixture));
	assert_int_equal(kv_do(fixture, KV_LOCK, "ttl", session), SYNOD_BAD_ARGUMENT);
	assert_int_equal(kv_do(fixture, KV_LOCK, "leased", session), SYNOD_BAD_ARGUMENT);
	assert_int_equal(kv_do(fixture, KV_LOCK, "held", session), SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_SET, 0, "/held", NULL), SYNOD_BAD_ARGUMENT);
	assert_int_equal(kv_get(fixture, "held").session, session);
	assert_int_equal(delete_node(fixture, "/held"), SYNOD_OK);
	assert_int_equal(stat_of(fixture, KV_METADATA_PATH).children, 0);
	put(fixture, "/held", "new");
	assert_int_equal(kv_get(fixture, "held").session, 0);
	assert_int_equal(kv_get(fixture, "held").flags, 0);
	assert_hash_is_true(fixture);
}

static void
key_that_goes_natively_takes_its_lock_and_flags_along(void **state)
{
	struct fixture *fixture = *state;
	static const char *const keys[] = {"ttl", "leased", "cleared"};
	uint64_t session, lease;

	session = kv_session(fixture, false, 0);
	lease = grant_lease(fixture);
	create_ttl(fixture, "/ttl", 1000);
	create_leased(fixture, "/leased", lease);
	for (size_t i = 0; i < 3; i++)
		assert_int_equal(kv_do(fixture, KV_LOCK, keys[i], session), SYNOD_OK);
	collect_at(fixture, 2000);
	revoke_id(fixture, lease, false);
	write_node(fixture, OP_SET, 0, "/cleared", NULL);
	assert_int_equal(stat_of(fixture, KV_METADATA_PATH).children, 0);
	put(fixture, "/ttl", "new");
	assert_int_equal(kv_get(fixture, "ttl").session, 0);
	assert_hash_is_true(fixture);
}

static void
native_node_with_the_name_of_metadata_does_not_affect_its_parent_key(void **state)
{
	static const char *const paths[] = {"/a/!lock", "/a/!delay", "/a/!flags"};
	struct fixture *fixture = *state;
	uint64_t holder, other;

	holder = kv_session(fixture, false, 10);
	other = kv_session(fixture, false, 0);
	assert_int_equal(kv_do(fixture, KV_LOCK, "a", holder), SYNOD_OK);
	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(create(fixture, paths[i]), SYNOD_OK);
		assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, paths[i], NULL),
		                 SYNOD_OK);
	}
	assert_int_equal(kv_get(fixture, "a").session, holder);
	assert_int_equal(kv_get(fixture, "a").flags, 7);
	revoke_id(fixture, holder, false);
	for (size_t i = 0; i < 6; i++) {
		assert_int_equal(create(fixture, paths[i / 2]), SYNOD_OK);
		assert_int_equal(write_node(fixture, OP_DELETE, i % 2 ? OP_RECURSIVE : 0,
		                            paths[i / 2], NULL),
		                 SYNOD_OK);
	}
	assert_int_equal(kv_get(fixture, "a").lock_index, 1);
	assert_refused(fixture, KV_LOCK, "a", other, KV_DELAYED);

	/* As the first segment, these names are ordinary keys. */
	assert_int_equal(kv_do(fixture, KV_LOCK, "!lock", other), SYNOD_OK);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/!lock", NULL), SYNOD_OK);
	assert_false(exists(fixture, KV_METADATA_PATH "/!lock"));
}

static void
unchanged_value_and_other_keys_leave_the_index_alone(void **state)
{
	struct fixture *fixture = *state;
	uint64_t index;

	kv_do(fixture, KV_SET, "app/a", 0);
	index = fixture->slot;
	kv_do(fixture, KV_SET, "app/a", 0);
	assert_int_equal(last_change_count(fixture), 0);
	kv_do(fixture, KV_LOCK, "other/b", kv_session(fixture, false, 0));
	assert_int_equal(index_of(fixture, KV_GET, "app/a"), index);
	assert_int_equal(index_of(fixture, KV_GET_TREE, "app/"), index);
	assert_int_equal(index_of(fixture, KV_GET_TREE, "ap"), index);
}

static void
empty_result_has_the_current_revision(void **state)
{
	struct fixture *fixture = *state;

	kv_do(fixture, KV_SET, "config/shop/a", 0);
	kv_do(fixture, KV_SET, "config/shop/b", 0);
	assert_int_equal(index_of(fixture, KV_GET_TREE, "config/all/"), fixture->slot);
	assert_int_equal(index_of(fixture, KV_GET_TREE, "config/a.yml"), fixture->slot);
	kv_do(fixture, KV_GET, "config/all", 0);
	assert_int_equal(kv_result(fixture).index, fixture->slot);
}

/* kv_long_keys.c tests the limits of later levels. */
static void
key_that_cannot_be_stored_is_missing(void **state)
{
	struct fixture *fixture = *state;
	char key[2000] = "";

	memset(key, 'x', sizeof key - 1);
	assert_int_equal(kv_get(fixture, key).failure, KV_MISSING);
	assert_int_equal(kv_do(fixture, KV_DELETE, key, 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, key, 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_SET, key, 0), SYNOD_BAD_PATH);
	key[990] = '\0'; /* too long only for metadata */
	assert_int_equal(kv_do(fixture, KV_SET, key, 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_LOCK, key, kv_session(fixture, false, 0)),
	                 SYNOD_BAD_PATH);
}

/* ---- state of 0.2.0 ---- */

static void
locks_of_the_previous_release_survive_the_upgrade(void **state)
{
	struct fixture *fixture = *state;
	uint64_t session, shadow, next;

	session = kv_session(fixture, true, 5);
	shadow = grant_lease(fixture);
	put_leased(fixture, "/leader", session);
	put_leased(fixture, "/consul/keys/leader/!lock/h0000000000", session);
	put_leased(fixture, "/consul/keys/leader/!delay", shadow);
	put_leased(fixture, "/kept", session);
	put_leased(fixture, "/consul/keys/kept/!lock/h0000000000", session);
	put_leased(fixture, "/consul/keys/kept/!delay", shadow);
	assert_int_equal(kv_get(fixture, "leader").session, session);
	assert_int_equal(kv_do(fixture, KV_SET, "x", 0), SYNOD_UNSUPPORTED);
	raise_level(fixture);

	next = kv_session(fixture, false, 0);
	assert_refused(fixture, KV_LOCK, "leader", next, KV_WRONG_SESSION);
	assert_int_equal(kv_do(fixture, KV_SET, "leader/below", 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_UNLOCK, "kept", session), SYNOD_OK);
	revoke_id(fixture, session, false);
	assert_int_equal(kv_do(fixture, KV_LOCK, "kept", next), SYNOD_OK);
	assert_int_equal(kv_first(fixture).lock_index, 2);
	revoke_id(fixture, shadow, false);
	assert_int_equal(kv_get(fixture, "leader").failure, KV_MISSING);
	assert_data(fixture, "/leader/below", "v");
	assert_refused(fixture, KV_LOCK, "leader", next, KV_DELAYED);
	fixture->uptime_ms += 5000;
	assert_int_equal(kv_do(fixture, KV_LOCK, "leader", next), SYNOD_OK);
	assert_hash_is_true(fixture);
}

static void
folder_keys_of_the_previous_release_stay_where_they_are(void **state)
{
	struct fixture *fixture = *state;
	uint64_t index;

	put(fixture, "/dir/a", "a");
	put(fixture, "/consul/keys/dir/!folder", "old");
	put(fixture, "/consul/keys/dir/!folder/!flags", "42");
	put(fixture, "/consul/keys/gone/!flags", "9"); /* its key was deleted natively */
	raise_level(fixture);
	assert_int_equal(kv_get(fixture, "dir/").flags, 42);
	assert_int_equal(kv_do(fixture, KV_LOCK, "dir/", kv_session(fixture, false, 0)), SYNOD_OK);
	assert_data(fixture, "/consul/keys/dir/!folder", "v");
	index = index_of(fixture, KV_GET_TREE, "dir/");
	assert_int_equal(index, fixture->slot);
	assert_int_equal(kv_first(fixture).flags, 7);
	assert_int_equal(kv_do(fixture, KV_DELETE, "dir/", 0), SYNOD_OK);
	assert_true(index_of(fixture, KV_GET_TREE, "dir/") > index);
	assert_true(index_of(fixture, KV_GET, "dir/") > index);
	kv_do(fixture, KV_SET, "gone", 0);
	assert_int_equal(stat_of(fixture, KV_METADATA_PATH).children, 0);
}

static void
folder_key_of_the_previous_release_is_listed_whenever_it_appears(void **state)
{
	struct fixture *fixture = *state;

	put(fixture, "/dir/a", "a");
	index_of(fixture, KV_GET_TREE, "dir/");
	assert_true(slice_equal(kv_first(fixture).key, slice_of("dir/a")));
	put(fixture, "/consul/keys/dir/!folder", "old"); /* as an import would */
	for (unsigned i = 0; i < 2; i++) {
		index_of(fixture, KV_GET_TREE, "dir/");
		assert_true(slice_equal(kv_first(fixture).key, slice_of("dir/")));
		fixture->namespace->old_folders =
			(struct kv_old_folders){0}; /* as after a restart */
	}
	index_of(fixture, KV_GET_TREE, "dir/");
	assert_int_equal(kv_do(fixture, KV_DELETE, "dir/", 0), SYNOD_OK);
	index_of(fixture, KV_GET_TREE, "dir/");
	assert_true(fixture->namespace->old_folders.are_absent);
}

/* Return how many nodes a listing of PREFIX looks up one by one. */
static uint64_t
lookups_to_list(struct fixture *fixture, const char *prefix, enum kv_verb other_verb)
{
	const struct kv_operation operations[] = {{.verb = KV_GET_TREE, .key = slice_of(prefix)},
	                                          {.verb = other_verb, .key = slice_of("none")}};
	uint64_t before = fixture->namespace->cache.lookups;

	assert_int_equal(kv_send(fixture, other_verb < KV_GET ? OP_KV_WRITE : OP_KV_READ,
	                         &(struct kv_request){.count = 2}, operations),
	                 SYNOD_OK);
	assert_int_not_equal(kv_first(fixture).session, 0);
	assert_int_equal(kv_first(fixture).flags, 7);
	return fixture->namespace->cache.lookups - before;
}

/* The lookups of a write are charged, which decides its outcome, so they must stay. */
static void
only_a_read_merges_keys_with_their_metadata(void **state)
{
	struct fixture *fixture = *state;
	uint64_t session = kv_session(fixture, false, 0);
	char key[32];

	for (unsigned i = 0; i < 100; i++) {
		snprintf(key, sizeof key, "held/dir/%u", i);
		assert_int_equal(kv_do(fixture, KV_LOCK, key, session), SYNOD_OK);
	}
	assert_in_range(lookups_to_list(fixture, "held/", KV_GET_OR_EMPTY), 0, 50);
	assert_in_range(lookups_to_list(fixture, "held/", KV_DELETE), 400, 500);
}

/* ---- permissions ---- */

static void
permissions_follow_from_the_key(void **state)
{
	struct fixture *fixture = *state;
	struct person ann = {.name = "ann"}, web = {.name = "web"};
	struct kv_text path;
	uint64_t foreign, own;

	close_ensemble(fixture, &ann);
	grant(fixture, "/web", "web", "read,write,create,delete");
	grant(fixture, "/web/secret", "web", "watch");
	grant(fixture, KV_SERVICES_PATH "/web", "web", "read,write,create,delete");
	grant(fixture, "/consul", "web", "read,write,create,delete");
	foreign = kv_session(fixture, false, 0);
	kv_do(fixture, KV_LOCK, "payroll/leader", foreign);
	kv_do(fixture, KV_SET, "web/secret/x", 0);
	web.session = open_session_of(fixture, "web", 3);
	become(fixture, &ann, &web);

	own = kv_session(fixture, false, 0);
	assert_int_equal(kv_do(fixture, KV_LOCK, "web/x//y", own), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_LOCK, "services/web/port", own), SYNOD_OK);
	assert_refused(fixture, KV_LOCK, "web/z", foreign, KV_NO_SESSION);
	assert_int_equal(kv_do(fixture, KV_SET, "services/db/port", 0), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_SET, "/web/x", 0), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_UNLOCK, "payroll/leader", foreign), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_GET_TREE, "pay", 0), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_GET_TREE, "web/se", 0), SYNOD_OK);
	assert_null(kv_first(fixture).key.bytes);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "web/", 0), SYNOD_DENIED);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "web/se", 0), SYNOD_OK);
	/* The grant above the metadata reveals and changes nothing. */
	assert_int_equal(read_operation(fixture,
	                                &(struct operation){.op = OP_LIST,
	                                                    .path = slice_of(KV_METADATA_PATH)},
	                                NULL),
	                 SYNOD_DENIED);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/consul", NULL),
	                 SYNOD_DENIED);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/consul/keys/payroll", NULL),
	                 SYNOD_DENIED);
	assert_int_equal(put(fixture, "/consul/keys/web/big", "x"), SYNOD_DENIED);
	assert_int_equal(put(fixture, "/consul/kv/services/web/big", "x"), SYNOD_DENIED);
	kv_session_node(foreign, &path);
	assert_int_equal(put(fixture, path.bytes, "{\"Behavior\":\"delete\"}"), SYNOD_DENIED);
	assert_int_equal(delete_node(fixture, path.bytes), SYNOD_DENIED);
	become(fixture, &web, &ann);
	assert_true(exists(fixture, "/web/secret/x"));
	assert_false(exists(fixture, "/services"));
}

static void
writer_may_create_only_the_session_node_of_its_lease(void **state)
{
	struct fixture *fixture = *state;
	struct person ann = {.name = "ann"}, web = {.name = "web"}, reader = {.name = "reader"};
	struct operation other = {.op = OP_CREATE, .flags = OP_PARENTS, .kind = NODE_LEASED};
	static char large[17000];
	struct kv_text path;
	uint64_t foreign, own;

	close_ensemble(fixture, &ann);
	grant(fixture, "/web", "web", "write");
	grant(fixture, "/", "reader", "read");
	foreign = grant_lease(fixture);
	web.session = open_session_of(fixture, "web", 3);
	reader.session = open_session_of(fixture, "reader", 4);
	become(fixture, &ann, &web);
	other.lease = own = grant_lease(fixture);
	assert_int_equal(kv_describe_session(fixture, own, "{}"), SYNOD_DENIED);
	raise_level(fixture);
	kv_session_node(foreign, &path);
	other.path = kv_slice(&path);
	assert_int_equal(write_operation(fixture, &other, NULL), SYNOD_DENIED);
	assert_int_equal(kv_describe_session(fixture, foreign, "{}"), SYNOD_NO_LEASE);
	memset(large, ' ', sizeof large - 1);
	assert_int_equal(kv_describe_session(fixture, own, large), SYNOD_DENIED);
	assert_int_equal(kv_describe_session(fixture, own, "{}"), SYNOD_OK);
	become(fixture, &web, &reader);
	assert_int_equal(kv_describe_session(fixture, grant_lease(fixture), "{}"), SYNOD_DENIED);
}

/* ---- limits ---- */

static void
limit_nodes(struct fixture *fixture, const char *path, uint64_t nodes)
{
	const struct quota_limits limits = {
		.path = slice_of(path), .nodes = nodes, .bytes = QUOTA_NONE, .soft_percent = 100};
	struct buffer at = BUFFER_EMPTY, text = BUFFER_EMPTY;

	quota_path(&at, limits.path);
	quota_format(&text, &limits);
	buffer_append(&at, "", 1);
	buffer_append(&text, "", 1);
	assert_int_equal(put(fixture, (char *)at.bytes, (char *)text.bytes), SYNOD_OK);
	buffer_fini(&at);
	buffer_fini(&text);
}

static void
quota_covers_every_form_of_key(void **state)
{
	struct fixture *fixture = *state;
	uint64_t session;

	session = kv_session(fixture, false, 0);
	limit_nodes(fixture, "/team", 2);
	limit_nodes(fixture, "/services/web", 2);
	assert_int_equal(kv_do(fixture, KV_LOCK, "team/a", session), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_LOCK, "team/b", session), SYNOD_QUOTA);
	assert_int_equal(kv_do(fixture, KV_SET, "team/", 0), SYNOD_QUOTA);
	assert_int_equal(kv_do(fixture, KV_SET, "team//b", 0), SYNOD_QUOTA);
	assert_false(exists(fixture, "/consul/keys/team/b"));
	assert_int_equal(kv_do(fixture, KV_SET, "services/web/a", 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_SET, "services/web/b", 0), SYNOD_QUOTA);
	assert_int_equal(kv_do(fixture, KV_UNLOCK, "team/a", session), SYNOD_OK);
	assert_hash_is_true(fixture);
}

/* Write as a leader does whose disk is nearly full. */
static int
write_on_low_disk(struct fixture *fixture, struct kv_operation verb)
{
	struct operation operation = {.op = OP_KV_WRITE, .path = slice_of("/")};
	struct command command = {.type = COMMAND_CLIENT, .op = OP_KV_WRITE};
	struct buffer bytes = BUFFER_EMPTY, body = BUFFER_EMPTY;
	enum safety_screening screening;
	int error = SYNOD_NO_SPACE;

	kv_request_encode(&bytes, &(struct kv_request){.count = 1}, &verb);
	operation.key = buffer_slice(&bytes);
	operation_encode(&body, &operation, NULL);
	command.body = buffer_slice(&body);
	screening = safety_screen(OP_KV_WRITE, command.body);
	if (screening != SAFETY_REFUSE) {
		command.space = screening == SAFETY_ADMIT ? COMMAND_SPACE_AMPLE : COMMAND_SPACE_LOW;
		command.session = fixture->session;
		command.seq = ++fixture->seq;
		error = apply(fixture, &command);
	}
	buffer_fini(&bytes);
	buffer_fini(&body);
	return error;
}

static void
full_disk_admits_only_deletes_and_releases(void **state)
{
	struct fixture *fixture = *state;
	static const uint8_t large[5000];
	struct kv_operation verb = {.verb = KV_SET, .key = slice_of("a")};

	verb.session = kv_session(fixture, false, 0);
	kv_do(fixture, KV_LOCK, "a", verb.session);
	assert_int_equal(write_on_low_disk(fixture, verb), SYNOD_NO_SPACE);
	verb.verb = KV_UNLOCK;
	verb.value = (struct slice){large, sizeof large};
	assert_int_equal(write_on_low_disk(fixture, verb), SYNOD_NO_SPACE);
	verb.value = slice_of("released");
	assert_int_equal(write_on_low_disk(fixture, verb), SYNOD_OK);
	verb.verb = KV_DELETE_TREE;
	assert_int_equal(write_on_low_disk(fixture, verb), SYNOD_OK);
	assert_false(exists(fixture, "/a"));
}

static void
pages_of_a_result_show_its_first_revision_to_its_user_only(void **state)
{
	struct fixture *fixture = *state;
	static const uint8_t value[DATA_SIZE_MAX];
	static const char *const keys[] = {"big/a", "big/b", "big/c", "big/d"};
	struct kv_operation tree = {.verb = KV_GET_TREE, .key = slice_of("big/")};
	struct buffer whole = BUFFER_EMPTY;
	struct kv_request next = {0};
	struct kv_result result;
	struct kv_entry entry;

	for (size_t i = 0; i < 4; i++)
		kv_one(fixture, (struct kv_operation){.key = slice_of(keys[i]),
		                                      .value = {value, sizeof value}});
	assert_int_equal(kv_send(fixture, OP_KV_WRITE, &(struct kv_request){.count = 1}, &tree),
	                 SYNOD_TOO_LARGE);
	kv_send(fixture, OP_KV_READ, &(struct kv_request){.count = 1, .limit = 9}, &tree);
	assert_true(kv_result(fixture).is_truncated);
	assert_int_equal(kv_one(fixture, tree), SYNOD_OK);
	for (struct kv_page page = kv_page(fixture);; page = kv_page(fixture)) {
		buffer_append(&whole, page.bytes.bytes, page.bytes.size);
		if (page.remaining == 0)
			break;
		next = (struct kv_request){.result_id = page.result_id, .offset = whole.size};
		kv_do(fixture, KV_DELETE_TREE, "big/", 0);
		fixture->user = "other";
		assert_int_equal(kv_send(fixture, OP_KV_READ, &next, NULL), SYNOD_NOT_FOUND);
		fixture->user = NULL;
		assert_int_equal(kv_send(fixture, OP_KV_READ, &next, NULL), SYNOD_OK);
	}
	assert_int_equal(kv_send(fixture, OP_KV_READ, &next, NULL), SYNOD_NOT_FOUND);
	assert_true(kv_result_decode(buffer_slice(&whole), &result));
	for (size_t i = 0; i < 4; i++) {
		assert_true(kv_entry_next(&result.entries, &entry));
		assert_true(slice_equal(entry.key, slice_of(keys[i])));
		assert_int_equal(entry.value.size, sizeof value);
	}
	buffer_fini(&whole);
}

static void
large_tree_is_deleted_with_a_tombstone(void **state)
{
	struct fixture *fixture = *state;

	for (unsigned i = 0; i < NAMESPACE_CUT_NODES; i++) {
		char key[32];

		snprintf(key, sizeof key, "tree/%u", i);
		kv_do(fixture, KV_SET, key, 0);
	}
	create(fixture, "/trellis"); /* not a key, so it stays */
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "tre", 0), SYNOD_OK);
	assert_int_equal(fixture->namespace->cuts.count, 1);
	assert_int_equal(index_of(fixture, KV_GET_TREE, "tree/"), fixture->slot);
	assert_null(kv_first(fixture).key.bytes);
	assert_true(exists(fixture, "/trellis"));
}

static void
prefix_delete_is_refused_if_it_would_leave_unreadable_keys(void **state)
{
	struct person root = {.name = "root"}, ann = {.name = "ann"};
	struct fixture *fixture = *state;

	close_ensemble(fixture, &root);
	grant(fixture, "/app", "ann", "read,delete");
	grant(fixture, "/app/secret", "ann", "delete");
	put(fixture, "/app/open/key", "v");
	put(fixture, "/app/secret/key", "v");
	ann.session = open_session_of(fixture, "ann", 3);
	become(fixture, &root, &ann);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "app/", 0), SYNOD_DENIED);
	assert_true(exists(fixture, "/app/open/key"));
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "app/open/", 0), SYNOD_OK);
	assert_false(exists(fixture, "/app/open/key"));
}

/* ---- the work of one request ---- */

#define BUDGET 1000

/* Level 2 counts the rows of a request.  Later levels count them in the units of the meter. */
static void
set_budget(struct fixture *fixture)
{
	fixture->namespace->options.kv_work_max = BUDGET;
	fixture->namespace->options.work_max = (uint64_t)BUDGET * METER_COST_ROW;
}

static void
set_keys(struct fixture *fixture, const char *prefix, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		char key[64];

		snprintf(key, sizeof key, "%s%u", prefix, i);
		assert_int_equal(kv_do(fixture, KV_SET, key, 0), SYNOD_OK);
	}
}

static void
assert_delete_too_large(struct fixture *fixture, const char *prefix)
{
	uint64_t nodes = fixture->namespace->nodes;
	size_t cuts = fixture->namespace->cuts.count;

	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, prefix, 0), SYNOD_TOO_LARGE);
	assert_int_equal(fixture->namespace->nodes, nodes);
	assert_int_equal(fixture->namespace->cuts.count, cuts);
	assert_hash_is_true(fixture);
}

static void
prefix_delete_beyond_the_meter_undoes_its_tombstone(void **state)
{
	struct fixture *fixture = *state;

	set_keys(fixture, "tree/", NAMESPACE_CUT_NODES + 10);
	set_keys(fixture, "trunk", 1000);
	fixture->namespace->options.work_max = 70000; /* enough for either of them */
	assert_delete_too_large(fixture, "tr");
	assert_int_equal(kv_get(fixture, "tree/7").value.size, 1);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "tre", 0), SYNOD_OK);
	assert_int_equal(fixture->namespace->cuts.count, 1);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "tr", 0), SYNOD_OK);
	assert_false(exists(fixture, "/trunk7"));
}

static void
prefix_delete_beyond_the_budget_changes_nothing(void **state)
{
	struct fixture *fixture = *state;

	set_budget(fixture);
	set_keys(fixture, "tree/", NAMESPACE_CUT_NODES + 10);
	set_keys(fixture, "trunk", 250);
	assert_delete_too_large(fixture, "trunk"); /* key by key */
	assert_delete_too_large(fixture, "tr");    /* after the tombstone of /tree */
	assert_int_equal(kv_get(fixture, "tree/7").value.size, 1);
	set_keys(fixture, "trek", 80);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "tre", 0), SYNOD_OK);
	assert_false(exists(fixture, "/tree"));
	assert_false(exists(fixture, "/trek7"));
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "trunk1", 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "trunk", 0), SYNOD_OK);

	set_keys(fixture, "whole/", BUDGET + 1);
	assert_delete_too_large(fixture, "whole/");
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "whole/1", 0), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "whole/", 0), SYNOD_OK);
	assert_false(exists(fixture, "/whole"));
}

static void
listing_is_limited_by_what_it_visits(void **state)
{
	const struct kv_operation list = {.verb = KV_GET_TREE, .key = slice_of("")};
	const struct kv_operation twice[] = {list, list};
	struct kv_request request = {.count = 1, .keys_only = true, .separator = slice_of("/")};
	struct fixture *fixture = *state;
	char path[32];

	set_budget(fixture);
	set_keys(fixture, "a/", BUDGET * 2 / 3);
	assert_int_equal(kv_send(fixture, OP_KV_READ, &request, twice), SYNOD_OK);
	request.count = 2;
	assert_int_equal(kv_send(fixture, OP_KV_READ, &request, twice), SYNOD_TOO_LARGE);
	create(fixture, "/b");
	for (unsigned i = 0; i < BUDGET / 2; i++) { /* no keys */
		snprintf(path, sizeof path, "/b/%u", i);
		create(fixture, path);
	}
	request.count = 1;
	assert_int_equal(kv_send(fixture, OP_KV_READ, &request, twice), SYNOD_TOO_LARGE);
	assert_int_equal(kv_do(fixture, KV_GET_TREE, "a/", 0), SYNOD_OK);
}

static void
recounts_for_a_quota_share_the_budget(void **state)
{
	struct fixture *fixture = *state;
	const struct kv_operation sets[] = {
		{.verb = KV_SET, .key = slice_of("services/web/a"), .value = slice_of("v")},
		{.verb = KV_SET, .key = slice_of("services/web/b"), .value = slice_of("v")},
	};

	set_budget(fixture);
	set_keys(fixture, "services/web/", BUDGET * 2 / 3);
	limit_nodes(fixture, "/services/web", BUDGET);
	assert_int_equal(kv_send(fixture, OP_KV_WRITE, &(struct kv_request){.count = 2}, sets),
	                 SYNOD_TOO_LARGE);
	assert_int_equal(kv_get(fixture, "services/web/a").failure, KV_MISSING);
	assert_int_equal(kv_one(fixture, sets[0]), SYNOD_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(deleting_keys_spares_native_locks_and_nodes_without_data),
		TEST_AT_LEVEL(deleting_keys_spares_native_locks_and_nodes_without_data, 2),
		TEST_AT_LEVEL(key_that_goes_natively_takes_its_lock_and_flags_along, 2),
		TEST(only_a_native_delete_ends_a_held_key),
		TEST(native_node_with_the_name_of_metadata_does_not_affect_its_parent_key),
		TEST(unchanged_value_and_other_keys_leave_the_index_alone),
		TEST(empty_result_has_the_current_revision),
		TEST_AT_LEVEL(key_that_cannot_be_stored_is_missing, 2),
		TEST_AT_LEVEL(locks_of_the_previous_release_survive_the_upgrade, 1),
		TEST_AT_LEVEL(folder_keys_of_the_previous_release_stay_where_they_are, 1),
		TEST(folder_key_of_the_previous_release_is_listed_whenever_it_appears),
		TEST(only_a_read_merges_keys_with_their_metadata),
		TEST(permissions_follow_from_the_key),
		TEST_AT_LEVEL(writer_may_create_only_the_session_node_of_its_lease, 1),
		TEST(quota_covers_every_form_of_key),
		TEST(full_disk_admits_only_deletes_and_releases),
		TEST(pages_of_a_result_show_its_first_revision_to_its_user_only),
		TEST(large_tree_is_deleted_with_a_tombstone),
		TEST(prefix_delete_is_refused_if_it_would_leave_unreadable_keys),
		TEST(prefix_delete_beyond_the_meter_undoes_its_tombstone),
		TEST_AT_LEVEL(prefix_delete_beyond_the_budget_changes_nothing, 2),
		TEST(listing_is_limited_by_what_it_visits),
		TEST_AT_LEVEL(listing_is_limited_by_what_it_visits, 2),
		TEST(recounts_for_a_quota_share_the_budget),
		TEST_AT_LEVEL(recounts_for_a_quota_share_the_budget, 2),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
