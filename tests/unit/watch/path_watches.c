/* Path watches: which notifications a connection gets, in which order, and when it is closed. */
#include "tests/unit/watch/listening.h"

static struct path_watches *
paths_of(struct bench *bench)
{
	return watches_paths(bench->watches, bench->fixture.namespace);
}

/* Execute BODY, and free it.  Returns the count, or minus the error. */
static int64_t
execute_body(struct bench *bench, unsigned peer, struct buffer *body, bool sets_watch)
{
	struct pending pending = pending_of(&bench->peers[peer], OP_PATH_WATCH, body);
	struct cursor cursor;
	int error;

	pending.read.sets_watch = sets_watch;
	pending.read.watch_shares = PATH_WATCH_ENTRIES_MAX;
	buffer_clear(&bench->result);
	assert_int_equal(path_watches_request(paths_of(bench), bench->fixture.namespace, &pending,
	                                      &error, &bench->result),
	                 SYNOD_OK);
	buffer_fini(body);
	if (error != SYNOD_OK)
		return -error;
	cursor_init(&cursor, buffer_slice(&bench->result));
	assert_int_equal(cursor_array(&cursor), 1);
	return (int64_t)cursor_u64(&cursor);
}

static int64_t
request(struct bench *bench, unsigned peer, uint8_t action, uint64_t since,
        struct path_watch_entry entry)
{
	struct buffer body = BUFFER_EMPTY;

	path_watch_encode_head(&body, action, since, 1);
	path_watch_entry_encode(&body, entry.kind, entry.path);
	return execute_body(bench, peer, &body, action <= PATH_WATCH_RESTORE);
}

#define ENTRY(kind, path)          ((struct path_watch_entry){PATH_WATCH_##kind, slice_of(path)})
#define ASK(action, kind, path)    request(bench, 0, PATH_WATCH_##action, 0, ENTRY(kind, path))
#define RESTORE(since, kind, path) request(bench, 0, PATH_WATCH_RESTORE, since, ENTRY(kind, path))
#define ADD(peer, kind, path)                                                                      \
	assert_int_equal(request(bench, peer, PATH_WATCH_ADD, 0, ENTRY(kind, path)), 1)

/* Read as the first peer, with a watch.  Returns the error. */
static int
read_watching(struct bench *bench, uint8_t op, const char *path)
{
	struct operation operation = {.op = op, .flags = OP_WITH_WATCH, .path = slice_of(path)};
	struct buffer body = BUFFER_EMPTY;
	struct pending pending;
	int error;

	operation_encode(&body, &operation, NULL);
	pending = pending_of(&bench->peers[0], op, &body);
	pending.read.watch_shares = 1;
	error = read_operation(&bench->fixture, &operation, NULL);
	path_watches_after_read(paths_of(bench), bench->fixture.namespace, &pending, &error,
	                        &bench->fixture.result);
	buffer_fini(&body);
	return error;
}

static void
create_children(struct bench *bench, const char *parent, unsigned count)
{
	char path[64];

	put_node(bench, parent, "");
	for (unsigned i = 0; i < count; i++) {
		snprintf(path, sizeof path, "%s/child-with-a-long-name-%05u", parent, i);
		publish(bench, create(&bench->fixture, path));
	}
}

static void
reads_leave_watches_that_fire_once(void **state)
{
	struct bench *bench = *state;

	assert_int_equal(read_watching(bench, OP_GET, "/a"), SYNOD_NOT_FOUND);
	assert_int_equal(read_watching(bench, OP_LIST, "/a"), SYNOD_NOT_FOUND);
	assert_int_equal(watches_count(bench->watches), 0);
	assert_int_equal(read_watching(bench, OP_STAT, "/a"), SYNOD_NOT_FOUND);
	assert_int_equal(read_watching(bench, OP_LIST, "/"), SYNOD_OK);
	put_node(bench, "/a", "1");
	put_node(bench, "/a", "2");
	put_node(bench, "/b", "1");
	assert_heard(bench, 0, "+/a */");
	assert_int_equal(read_watching(bench, OP_GET, "/a"), SYNOD_OK);
	assert_int_equal(read_watching(bench, OP_STAT, "/a"), SYNOD_OK);
	assert_int_equal(read_watching(bench, OP_LIST, "/"), SYNOD_OK);
	assert_int_equal(watches_count(bench->watches), 2);
	put_node(bench, "/a/x", "1");
	assert_heard(bench, 0, "");
	put_node(bench, "/a", "3");
	assert_heard(bench, 0, "~/a");
	assert_int_equal(watches_count(bench->watches), 1);
}

static void
a_deletion_is_notified_once_per_connection_before_its_parent(void **state)
{
	struct bench *bench = *state;

	put_node(bench, "/a/b", "1");
	ADD(0, CHILDREN, "/a");
	ADD(0, DATA, "/a/b");
	ADD(0, CHILDREN, "/a/b");
	ADD(0, RECURSIVE, "/");
	ADD(1, CHILDREN, "/a/b");
	delete_tree(bench, "/a/b");
	assert_heard(bench, 0, "-/a/b */a");
	assert_heard(bench, 1, "-/a/b");
}

static void
a_transaction_is_notified_in_order_unless_it_fails(void **state)
{
	struct bench *bench = *state;
	struct batch batch = {0}, failing = {0};

	put_node(bench, "/d", "");
	ADD(0, RECURSIVE, "/d");
	ADD(1, PERSISTENT, "/d");
	batch_add(&failing, THEN, OP_CREATE, 0, "/d/x", "");
	batch_add(&failing, THEN, OP_DELETE, 0, "/missing", NULL);
	assert_int_not_equal(batch_run(&bench->fixture, &failing), SYNOD_OK);
	publish(bench, SYNOD_OK);
	batch_add(&batch, THEN, OP_CREATE, 0, "/d/a", "");
	batch_add(&batch, THEN, OP_CREATE, 0, "/d/b", "");
	batch_add(&batch, THEN, OP_SET, 0, "/d/a", "");
	batch_add(&batch, THEN, OP_SET, 0, "/d", "");
	batch_add(&batch, THEN, OP_DELETE, 0, "/d/a", NULL);
	publish(bench, batch_run(&bench->fixture, &batch));
	put_node(bench, "/dd", "");
	assert_heard(bench, 0, "+/d/a +/d/b ~/d/a ~/d -/d/a");
	assert_heard(bench, 1, "*/d */d ~/d */d");
}

static void
kinds_on_one_path_coexist_and_share_a_notification(void **state)
{
	struct bench *bench = *state;

	put_node(bench, "/a", "");
	ADD(0, DATA, "/a");
	ADD(0, PERSISTENT, "/a");
	ADD(1, PERSISTENT, "/a");
	ADD(1, DATA, "/a");
	ADD(2, RECURSIVE, "/a");
	ADD(2, DATA, "/a");
	ADD(2, CHILDREN, "/a");
	put_node(bench, "/a", "1");
	put_node(bench, "/a", "2");
	put_node(bench, "/a/b", "");
	delete_tree(bench, "/a/b");
	assert_heard(bench, 0, "~/a ~/a */a */a");
	assert_heard(bench, 1, "~/a ~/a */a */a");
	assert_heard(bench, 2, "~/a ~/a +/a/b */a -/a/b");
	assert_int_equal(watches_count(bench->watches), 3);
	ADD(2, PERSISTENT, "/a");
	put_node(bench, "/a/b", "");
	assert_heard(bench, 2, "+/a/b */a");
}

static void
watches_are_found_and_removed_by_their_own_connection(void **state)
{
	struct bench *bench = *state;
	struct buffer ended;

	ADD(1, DATA, "/a");
	assert_int_equal(ASK(CHECK, DATA, "/a"), 0);
	assert_int_equal(ASK(REMOVE, DATA, "/a"), 0);
	ADD(0, PERSISTENT, "/a");
	assert_int_equal(ASK(CHECK, RECURSIVE, "/a"), 0);
	assert_int_equal(ASK(CHECK, PERSISTENT, "/a"), 1);
	assert_int_equal(ASK(REMOVE, DATA, "/a"), 0);
	ADD(0, EXISTS, "/a");
	assert_int_equal(ASK(REMOVE, DATA, "/a"), 1);
	assert_int_equal(ASK(CHECK, EXISTS, "/a"), 0);
	assert_int_equal(ASK(CHECK, CHILDREN, "/a"), 0);
	put_node(bench, "/a/b", "");
	assert_heard(bench, 0, "+/a */a");
	assert_heard(bench, 1, "+/a");
	assert_int_equal(ASK(REMOVE, PERSISTENT, "/a"), 1);
	assert_int_equal(watches_path_counts(bench->watches).paths, 0);
	ended = watches_take_ended(bench->watches);
	assert_int_equal(ended.size, 3); /* one small connection id for each */
	buffer_fini(&ended);
}

static void
restore_reports_what_was_missed_and_sets_the_rest(void **state)
{
	struct bench *bench = *state;
	uint64_t since;

	put_node(bench, "/changed", "");
	put_node(bench, "/parent", "");
	put_node(bench, "/same", "");
	since = bench->fixture.slot;
	put_node(bench, "/changed", "1");
	put_node(bench, "/parent/child", "");
	assert_int_equal(RESTORE(since, DATA, "/changed") + RESTORE(since, DATA, "/gone") +
	                         RESTORE(since, EXISTS, "/same") +
	                         RESTORE(since, CHILDREN, "/gone") +
	                         RESTORE(since, CHILDREN, "/parent"),
	                 0);
	assert_heard(bench, 0, "~/changed -/gone +/same -/gone */parent");
	assert_int_equal(RESTORE(since, DATA, "/same") + RESTORE(since, DATA, "/parent") +
	                         RESTORE(since, EXISTS, "/new") +
	                         RESTORE(since, CHILDREN, "/same") +
	                         RESTORE(since, PERSISTENT, "/changed"),
	                 5);
	assert_heard(bench, 0, "");
	put_node(bench, "/new", "");
	put_node(bench, "/same", "1");
	put_node(bench, "/changed", "2");
	assert_heard(bench, 0, "+/new ~/same ~/changed");
}

static void
expiry_locks_and_suspects_are_notified(void **state)
{
	struct bench *bench = *state;
	struct fixture *fixture = &bench->fixture;
	struct command expire = {
		.type = COMMAND_EXPIRE, .session = fixture->session, .generation = 1};

	publish(bench, write_kind(fixture, OP_CREATE, "/service", NODE_SERVICE, 0, 0));
	publish(bench, create_ephemeral(fixture, "/service/a"));
	publish(bench, create_ttl(fixture, "/ttl", 1000));
	ADD(0, RECURSIVE, "/lock");
	ADD(1, DATA, "/service/a");
	ADD(1, CHILDREN, "/service");
	ADD(2, DATA, "/ttl");
	publish(bench, write_node(fixture, OP_ACQUIRE, 0, "/lock", NULL));
	assert_non_null(strstr(heard(bench, &bench->peers[0]), "+/lock +/lock/"));
	publish(bench, apply(fixture, &expire));
	assert_non_null(strstr(heard(bench, &bench->peers[0]), "-/lock/"));
	assert_heard(bench, 1, "~/service/a");
	collect_at(fixture, 100000);
	publish(bench, SYNOD_OK);
	assert_heard(bench, 1, "*/service");
	assert_heard(bench, 2, "-/ttl");
}

static bool
is_omitted(struct bench *bench, const char *path)
{
	struct cursor cursor;

	buffer_clear(&bench->result);
	assert_int_equal(path_watches_describe_suspect(paths_of(bench), bench->fixture.namespace,
	                                               slice_of(path), &bench->result),
	                 SYNOD_OK);
	cursor_init(&cursor, buffer_slice(&bench->result));
	return cursor_bool(&cursor);
}

static void
a_suspect_is_notified_when_lookups_begin_or_cease_to_return_it(void **state)
{
	static const char healthy[] = "{\"address\":\"h\",\"port\":2}";
	static const char suspect[] = "/services/web/a";
	struct bench *bench = *state;
	struct fixture *fixture = &bench->fixture;
	const struct operation instance = {.op = OP_CREATE,
	                                   .kind = NODE_EPHEMERAL,
	                                   .path = slice_of(suspect),
	                                   .data = slice_of("{\"address\":\"h\",\"port\":1}")};
	struct command expire = {
		.type = COMMAND_EXPIRE, .session = fixture->session, .generation = 1};

	put_node(bench, "/services/web/b", healthy);
	publish(bench, write_operation(fixture, &instance, NULL));
	ADD(0, PERSISTENT, suspect);
	publish(bench, apply(fixture, &expire));
	publish(bench, open_session_as(fixture, 10000, 2));
	fixture->session = fixture->applied.session_opened;
	fixture->seq = fixture->acknowledged = 0;
	assert_heard(bench, 0, "~/services/web/a");
	assert_true(is_omitted(bench, suspect));

	put_node(bench, "/services/web/c", healthy);
	delete_tree(bench, "/services/web/b");
	assert_heard(bench, 0, "");
	put_node(bench, "/services/web/c", "{\"address\":\"h\",\"port\":2,\"state\":\"critical\"}");
	assert_heard(bench, 0, "~/services/web/a");
	assert_false(is_omitted(bench, suspect));
	put_node(bench, "/services/web/b", healthy);
	assert_heard(bench, 0, "~/services/web/a");
	assert_true(is_omitted(bench, suspect));

	/* A client that reconnects may have missed such a change. */
	assert_int_equal(RESTORE(fixture->slot, DATA, suspect), 0);
	assert_heard(bench, 0, "~/services/web/a");
}

static void
a_subtree_behind_a_tombstone_is_notified_in_its_revision(void **state)
{
	struct bench *bench = *state;

	create_children(bench, "/tree", 3000);
	ADD(0, RECURSIVE, "/");
	ADD(1, DATA, "/tree/child-with-a-long-name-00007");
	ADD(1, EXISTS, "/tree/missing");
	ADD(1, CHILDREN, "/tree");
	ADD(1, CHILDREN, "/");
	delete_tree(bench, "/tree");
	assert_int_equal(bench->fixture.namespace->cuts.count, 1);
	heard(bench, &bench->peers[0]);
	assert_int_equal(bench->peers[0].item_count, 3001);
	assert_int_equal(bench->peers[0].more_count, 1);
	assert_heard(bench, 1, "*/tree -/tree/child-with-a-long-name-00007 */");
	collect_at(&bench->fixture, 1);
	publish(bench, SYNOD_OK);
	assert_heard(bench, 0, "");
}

static void
a_huge_deletion_closes_only_the_connections_that_watch_inside(void **state)
{
	struct bench *bench = *state;

	create_children(bench, "/tree", PATH_WATCH_TOMBSTONE_CHANGES_MAX);
	ADD(0, DATA, "/tree/child-with-a-long-name-00007");
	ADD(0, CHILDREN, "/");
	ADD(1, DATA, "/tree");
	ADD(1, CHILDREN, "/");
	ADD(2, PERSISTENT, "/tree/child-with-a-long-name-00007");
	delete_tree(bench, "/tree");
	assert_true(bench->peers[2].is_closed);
	assert_true(bench->peers[0].is_closed);
	assert_heard(bench, 0, "");
	assert_int_equal(ASK(ADD, DATA, "/a"), -SYNOD_RETRY);
	assert_false(bench->peers[1].is_closed);
	assert_heard(bench, 1, "-/tree */");
}

static void
a_snapshot_closes_connections_that_have_watches(void **state)
{
	struct bench *bench = *state;

	ADD(0, DATA, "/a");
	ADD(1, EXISTS, "/b");
	put_node(bench, "/b", "");
	watches_skip(bench->watches, bench->fixture.slot);
	assert_false(bench->peers[0].is_closed);
	watches_skip(bench->watches, bench->fixture.slot + 1);
	assert_true(bench->peers[0].is_closed);
	assert_false(bench->peers[1].is_closed);
}

static int64_t
add_batch(struct bench *bench, unsigned peer, unsigned first, int width)
{
	struct buffer body = BUFFER_EMPTY;
	char path[PATH_SIZE_MAX];

	path_watch_encode_head(&body, PATH_WATCH_ADD, 0, PATH_WATCH_ENTRIES_MAX);
	for (unsigned i = 0; i < PATH_WATCH_ENTRIES_MAX; i++) {
		snprintf(path, sizeof path, "/%0*u", width, first + i);
		path_watch_entry_encode(&body, PATH_WATCH_PERSISTENT, slice_of(path));
	}
	return execute_body(bench, peer, &body, true);
}

static void
memory_is_limited_and_freed_in_slices(void **state)
{
	struct bench *bench = *state;
	uint64_t count = 0;

	while (add_batch(bench, 0, (unsigned)count, 4000) == PATH_WATCH_ENTRIES_MAX)
		count += PATH_WATCH_ENTRIES_MAX;
	assert_int_equal(add_batch(bench, 0, (unsigned)count, 4000), -SYNOD_LIMIT);
	assert_int_equal(watches_count(bench->watches), count);
	assert_in_range(count * 4200, PATH_WATCH_CONNECTION_BYTES_MAX / 10 * 9,
	                PATH_WATCH_CONNECTION_BYTES_MAX);
	ADD(1, DATA, "/other");
	watches_forget(bench->watches, bench->peers[0].sink.connection->id);
	assert_int_equal(watches_count(bench->watches), 1);
	assert_in_range(watches_path_counts(bench->watches).paths, 2, count - 1);
	for (unsigned i = 0; i < 10; i++)
		watches_tick(bench->watches, i);
	assert_int_equal(watches_path_counts(bench->watches).paths, 1);
}

static void
access_rules_apply_when_a_watch_is_set_and_when_it_fires(void **state)
{
	struct bench *bench = *state;
	struct fixture *fixture = &bench->fixture;
	struct person admin = {.name = "admin"};

	admin.session = open_session_of(fixture, admin.name, 2);
	become(fixture, NULL, &admin);
	grant(fixture, "/", "admin", "admin");
	put_node(bench, ACCESS_CLOSED_PATH, "");
	grant(fixture, "/app", "ann", "read,watch");
	grant(fixture, "/app/hidden", "ann", "none");
	grant(fixture, "/plain", "ann", "read");
	put_node(bench, "/app/a", "");
	put_node(bench, "/plain", "");
	snprintf(bench->peers[0].client.user, sizeof bench->peers[0].client.user, "ann");
	assert_int_equal(read_watching(bench, OP_GET, "/plain"), SYNOD_DENIED);
	assert_int_equal(ASK(ADD, PERSISTENT, "/"), -SYNOD_DENIED);
	assert_int_equal(RESTORE(0, EXISTS, "/plain"), 0);
	assert_heard(bench, 0, "!/plain");
	ADD(0, RECURSIVE, "/");
	ADD(0, CHILDREN, "/app");
	put_node(bench, "/app/hidden", "");
	put_node(bench, "/other", "");
	put_node(bench, "/app/b", "");
	assert_heard(bench, 0, "+/app/b */app");
	ADD(0, DATA, "/app/a");
	ungrant(fixture, "/app", "ann");
	put_node(bench, "/app/a", "1");
	put_node(bench, "/app/a", "2");
	assert_heard(bench, 0, "!/app/a");
}

static void
node_acls_apply_with_the_current_identities(void **state)
{
	struct bench *bench = *state;

	put_node(bench, "/a", "");
	for (unsigned peer = 0; peer < 2; peer++) {
		ADD(peer, RECURSIVE, "/");
		ADD(peer, CHILDREN, "/a");
	}
	ADD(2, DATA, "/a");
	write_acl(bench, OP_SET_ACL, "/a", SECRET_ACL);
	assert_heard(bench, 0, "");
	add_secret_identity(&bench->peers[1]);
	write_acl(bench, OP_CREATE, "/a/secret", SECRET_ACL);
	put_node(bench, "/a", "1");
	publish(bench, delete_node(&bench->fixture, "/a/secret"));
	assert_heard(bench, 0, "!/a");
	assert_heard(bench, 1, "+/a/secret */a ~/a -/a/secret");
	assert_heard(bench, 2, "!/a");
	write_acl(bench, OP_SET_ACL, "/a", OPEN_ACL);
	put_node(bench, "/a", "2");
	assert_heard(bench, 0, "~/a");
	assert_heard(bench, 2, "");
}

static void
malformed_requests_are_refused(void **state)
{
	static const struct {
		uint8_t action, kind;
		const char *path;
		unsigned count;
		int error;
	} cases[] = {
		{PATH_WATCH_ADD, PATH_WATCH_DATA, "/", PATH_WATCH_ENTRIES_MAX, SYNOD_OK},
		{PATH_WATCH_ADD, PATH_WATCH_DATA, "/", PATH_WATCH_ENTRIES_MAX + 1, SYNOD_TOO_LARGE},
		{PATH_WATCH_CHECK + 1, PATH_WATCH_DATA, "/", 1, SYNOD_UNSUPPORTED},
		{PATH_WATCH_ADD, 0, "/", 1, SYNOD_UNSUPPORTED},
		{PATH_WATCH_ADD, PATH_WATCH_RECURSIVE + 1, "/", 1, SYNOD_UNSUPPORTED},
		{PATH_WATCH_REMOVE, PATH_WATCH_DATA, "/a/", 1, SYNOD_BAD_PATH},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct path_watch_request decoded;
		struct buffer body = BUFFER_EMPTY;

		path_watch_encode_head(&body, cases[i].action, 0, cases[i].count);
		for (unsigned entry = 0; entry < cases[i].count; entry++)
			path_watch_entry_encode(&body, cases[i].kind, slice_of(cases[i].path));
		assert_int_equal(path_watch_decode(buffer_slice(&body), &decoded, NULL),
		                 cases[i].error);
		body.size--;
		assert_int_equal(path_watch_decode(buffer_slice(&body), &decoded, NULL),
		                 SYNOD_BAD_MESSAGE);
		buffer_fini(&body);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		BENCH_TEST(reads_leave_watches_that_fire_once),
		BENCH_TEST(a_deletion_is_notified_once_per_connection_before_its_parent),
		BENCH_TEST(a_transaction_is_notified_in_order_unless_it_fails),
		BENCH_TEST(kinds_on_one_path_coexist_and_share_a_notification),
		BENCH_TEST(watches_are_found_and_removed_by_their_own_connection),
		BENCH_TEST(restore_reports_what_was_missed_and_sets_the_rest),
		BENCH_TEST(expiry_locks_and_suspects_are_notified),
		BENCH_TEST(a_suspect_is_notified_when_lookups_begin_or_cease_to_return_it),
		BENCH_TEST(a_subtree_behind_a_tombstone_is_notified_in_its_revision),
		BENCH_TEST(a_huge_deletion_closes_only_the_connections_that_watch_inside),
		BENCH_TEST(a_snapshot_closes_connections_that_have_watches),
		BENCH_TEST(memory_is_limited_and_freed_in_slices),
		BENCH_TEST(access_rules_apply_when_a_watch_is_set_and_when_it_fires),
		BENCH_TEST(node_acls_apply_with_the_current_identities),
		BENCH_TEST(malformed_requests_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
