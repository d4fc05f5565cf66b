/* Stored versions: recording, reading at a revision, trimming, permissions and forgetting. */
#include "server/namespace/acl/view.h"
#include "server/namespace/history/change.h"
#include "shared/protocol/fields.h"
#include "tests/unit/namespace/acls.h"
#include "tests/unit/namespace/parties.h"
#include "tests/unit/namespace/rules.h"

#define ABSENT      "(absent)"
#define GONE        "(gone)"
#define UNVERSIONED "(unversioned)"

constexpr uint64_t MIB = 1 << 20;

/* ---- requests ---- */

static uint64_t
now(const struct fixture *fixture)
{
	return namespace_revision(fixture->namespace);
}

static int
keep(struct fixture *fixture, const char *path, uint64_t size)
{
	return write_operation(
		fixture,
		&(struct operation){.op = OP_KEEP, .path = slice_of(path), .size_bytes = size},
		nullptr);
}

/* Return the revision. */
static uint64_t
store(struct fixture *fixture, const char *path, const char *data)
{
	fixture->acknowledged = fixture->seq;
	assert_int_equal(put(fixture, path, data), SYNOD_OK);
	return now(fixture);
}

static uint64_t
remove_tree(struct fixture *fixture, const char *path)
{
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, path, nullptr), SYNOD_OK);
	return now(fixture);
}

static void
collect_all(struct fixture *fixture)
{
	while (namespace_next_due_ms(fixture->namespace) == 0)
		assert_int_equal(apply(fixture, &(struct command){.type = COMMAND_COLLECT}),
		                 SYNOD_OK);
}

static void
append_text(struct buffer *out, struct slice text, const char *suffix)
{
	buffer_append(out, text.bytes, text.size);
	buffer_append(out, suffix, strlen(suffix));
}

/* Append "PATH=VALUE ". */
static void
describe_node(struct buffer *out, struct fields *fields)
{
	static const char *const names[] = {
		[OLD_ABSENT] = ABSENT, [OLD_GONE] = GONE, [OLD_UNVERSIONED] = UNVERSIONED};

	append_text(out, field_string(fields), "=");
	uint64_t state = field_u64(fields);
	struct slice data = field_binary(fields);

	append_text(out, state == OLD_EXISTS ? data : slice_of(names[state]), " ");
}

/* Append "USER:+PATH=VALUE ", with ~ for a write and - for a deletion. */
static void
describe_version(struct buffer *out, struct fields *fields)
{
	struct slice path = field_string(fields);

	field_u64(fields);
	uint64_t kind = field_u64(fields);

	for (unsigned i = 0; i < 3; i++)
		field_u64(fields);
	append_text(out, field_optional_string(fields), "");
	field_optional_string(fields);
	struct slice address = field_optional_string(fields);

	if (address.size > 0)
		append_text(out, slice_of("@"), "");
	append_text(out, address,
	            kind == CHANGE_CREATED   ? ":+"
	            : kind == CHANGE_DELETED ? ":-"
	                                     : ":~");
	append_text(out, path, "=");
	bool is_gone = fields_next(fields) && cursor_bool(fields->cursor);
	struct slice data = field_binary(fields);

	append_text(out, is_gone ? slice_of(GONE) : data, " ");
}

/* Read all pages of OPERATION.  Return their items as text, or the name of an error. */
static const char *
pages_of(struct fixture *fixture, struct operation operation)
{
	static struct buffer text, after;
	bool is_partial = false;

	buffer_clear(&text);
	operation.flags |= OP_WITH_DATA;
	do {
		struct cursor cursor;
		int error = read_operation(fixture, &operation, nullptr);

		if (error != SYNOD_OK)
			return error_name(error);
		cursor_init(&cursor, buffer_slice(&fixture->result));
		assert_int_equal(cursor_array(&cursor), 4);
		for (uint32_t left = cursor_array(&cursor); left > 0; left--) {
			struct fields fields = fields_enter(&cursor, 9);

			(operation.op == OP_READ_AT ? describe_node : describe_version)(&text,
			                                                                &fields);
			fields_leave(&fields);
		}
		cursor_leave(&cursor);
		buffer_clear(&after);
		append_text(&after, cursor_nil(&cursor) ? absent() : cursor_string(&cursor), "");
		operation.after = buffer_slice(&after);
		cursor_u64(&cursor);
		is_partial |= cursor_bool(&cursor);
	} while (after.size > 0);
	append_text(&text, absent(), is_partial ? "..." : "");
	buffer_append(&text, "", 1);
	return (const char *)text.bytes;
}

static const char *
node_at(struct fixture *fixture, const char *path, uint64_t revision)
{
	return pages_of(
		fixture,
		(struct operation){.op = OP_READ_AT, .path = slice_of(path), .as_of = revision});
}

/* Small pages, so that every test also continues some. */
static const char *
tree_at(struct fixture *fixture, const char *path, uint64_t revision)
{
	return pages_of(fixture, (struct operation){.op = OP_READ_AT,
	                                            .flags = OP_RECURSIVE,
	                                            .path = slice_of(path),
	                                            .as_of = revision,
	                                            .limit = 2});
}

static const char *
versions_of(struct fixture *fixture, const char *path, uint32_t flags)
{
	return pages_of(fixture, (struct operation){.op = OP_VERSIONS,
	                                            .flags = flags,
	                                            .path = slice_of(path),
	                                            .limit = 2});
}

static int
forget(struct fixture *fixture, const char *path, uint32_t flags)
{
	struct operation operation = {.op = OP_FORGET, .flags = flags, .path = slice_of(path)};
	char next[64];

	for (;;) {
		struct cursor cursor;
		int error = write_operation(fixture, &operation, nullptr);

		cursor_init(&cursor, buffer_slice(&fixture->result));
		cursor_array(&cursor);
		cursor_u64(&cursor);
		if (error != SYNOD_OK || cursor_nil(&cursor))
			return error;
		operation.after = cursor_string(&cursor);
		operation.after.bytes = memcpy(next, operation.after.bytes, operation.after.size);
	}
}

static int
unchanged(struct fixture *fixture, const char *path, uint64_t revision)
{
	struct batch batch = {};

	batch_add_with(
		&batch, THEN,
		&(struct operation){.op = OP_UNCHANGED, .path = slice_of(path), .from = revision},
		nullptr);
	return batch_run(fixture, &batch);
}

static uint64_t
revision_at(struct fixture *fixture, uint64_t time_ms)
{
	const struct operation operation = {
		.op = OP_REVISION_AT, .path = slice_of("/c"), .time_ms = time_ms};
	struct cursor cursor;

	if (read_operation(fixture, &operation, nullptr) != SYNOD_OK)
		return 0;
	cursor_init(&cursor, buffer_slice(&fixture->result));
	cursor_array(&cursor);
	return cursor_u64(&cursor);
}

/* Two descendants are enough for a tombstone, and a page examines only a few rows. */
static int
set_up(void **state)
{
	const struct namespace_options options = {
		.cut_nodes = 2, .purge_nodes = 1, .work_max = 20000};

	*state = check_calloc(1, sizeof(struct fixture));
	fixture_open_with(*state, ":memory:", &options);
	return keep(*state, "/c", MIB);
}

static int
tear_down(void **state)
{
	assert_hash_is_true(*state);
	return fixture_tear_down(state);
}

/* ---- reading ---- */

static void
every_past_state_can_be_read_after_a_restart(void **state)
{
	struct fixture *f = *state;
	uint64_t empty = now(f), first = store(f, "/c/a", "1");
	uint64_t second = store(f, "/c/a", "2"), third = store(f, "/c/b/x", "3");

	assert_int_equal(delete_node(f, "/c/a"), SYNOD_OK);
	store(f, "/c-other", "no");
	commit(f);
	crash(f);
	assert_string_equal(tree_at(f, "/c", empty), "");
	assert_string_equal(tree_at(f, "/c", first), "/c= /c/a=1 ");
	assert_string_equal(tree_at(f, "/c", third), "/c= /c/a=2 /c/b= /c/b/x=3 ");
	assert_string_equal(tree_at(f, "/c", now(f)), "/c= /c/b= /c/b/x=3 ");
	assert_string_equal(node_at(f, "/c/a", second), "/c/a=2 ");
	assert_string_equal(node_at(f, "/c/a", now(f)), "NOT_FOUND");
	assert_string_equal(node_at(f, "/c/a", now(f) + 1), "BAD_ARGUMENT");
	assert_string_equal(node_at(f, "/c-other", now(f)), "COMPACTED");
	assert_string_equal(versions_of(f, "/c/a", 0),
	                    "anonymous:+/c/a=1 anonymous:~/c/a=2 anonymous:-/c/a= ");
	assert_string_equal(pages_of(f, (struct operation){.op = OP_VERSIONS,
	                                                   .flags = OP_RECURSIVE,
	                                                   .path = slice_of("/"),
	                                                   .from = third,
	                                                   .is_newest_first = true}),
	                    "anonymous:-/c/a= anonymous:+/c/b/x=3 anonymous:+/c/b= ");
}

static void
differences_are_what_a_rollback_must_change(void **state)
{
	struct fixture *f = *state;

	store(f, "/c/same", "1");
	store(f, "/c/changed", "1");
	uint64_t good = store(f, "/c/deleted", "1");

	store(f, "/c/same", "1");
	store(f, "/c/changed", "2");
	store(f, "/c/added", "1");
	assert_int_equal(delete_node(f, "/c/deleted"), SYNOD_OK);
	assert_int_equal(create_ephemeral(f, "/c/owned"), SYNOD_OK);
	assert_string_equal(pages_of(f, (struct operation){.op = OP_READ_AT,
	                                                   .flags = OP_RECURSIVE,
	                                                   .path = slice_of("/c"),
	                                                   .as_of = good,
	                                                   .only_differences = true}),
	                    "/c/added=" ABSENT " /c/changed=1 /c/deleted=1 ");
}

static void
differences_name_what_has_no_versions(void **state)
{
	struct fixture *f = *state;
	struct operation differences = {.op = OP_READ_AT,
	                                .flags = OP_RECURSIVE,
	                                .path = slice_of("/c"),
	                                .limit = 1,
	                                .only_differences = true};

	store(f, "/c/key", "1");
	store(f, "/c/t/a", "1");
	store(f, "/consul/keys/c/t/a/!flags", "7");
	store(f, "/consul/keys/c/t/b/!flags", "7");
	assert_int_equal(write_kind(f, OP_CREATE, "/c/t/ttl", NODE_TTL, 0, 60000), SYNOD_OK);
	assert_int_equal(write_kind(f, OP_CREATE, "/c/same", NODE_TTL, 0, 60000), SYNOD_OK);
	assert_int_equal(write_kind(f, OP_CREATE, "/c/box", NODE_CONTAINER, 0, 0), SYNOD_OK);
	differences.as_of = now(f);
	store(f, "/c/key", "2");
	store(f, "/consul/keys/c/key/!flags", "7");
	remove_tree(f, "/c/t");
	remove_tree(f, "/c/box");
	for (unsigned i = 0; i < 3; i++) {
		assert_int_equal(write_kind(f, OP_CREATE, "/c/brief", NODE_TTL, 0, 9000), SYNOD_OK);
		remove_tree(f, "/c/brief");
	}
	collect_all(f);
	commit(f);
	crash(f);
	assert_string_equal(pages_of(f, differences),
	                    "/c/box=" UNVERSIONED " /c/key=1 /c/key=" UNVERSIONED " /c/t= /c/t/a=1 "
	                    "/c/t/a=" UNVERSIONED " /c/t/b=" UNVERSIONED " /c/t/ttl=" UNVERSIONED
	                    " ");
	assert_string_equal(tree_at(f, "/c", differences.as_of), "/c= /c/key=1 /c/t= /c/t/a=1 ");
	assert_string_equal(versions_of(f, "/c/box", OP_RECURSIVE), "");
	assert_int_equal(number_of_sql(f, "SELECT count(*) FROM version WHERE name = 'brief'"), 1);
	differences.as_of = now(f);
	assert_string_equal(pages_of(f, differences), "");
}

static void
a_transaction_is_one_version_or_none(void **state)
{
	struct fixture *f = *state;
	struct batch batch = {};

	store(f, "/c/a", "1");
	batch_add(&batch, THEN, OP_PUT, 0, "/c/a", "undone");
	batch_add(&batch, THEN, OP_SET, 0, "/c/missing", "");
	assert_int_equal(batch_run(f, &batch), SYNOD_NOT_FOUND);
	batch_add(&batch, THEN, OP_DELETE, 0, "/c/a", nullptr);
	batch_add(&batch, THEN, OP_PUT, 0, "/c/a", "2");
	batch_add(&batch, THEN, OP_PUT, 0, "/c/a", "3");
	batch_add(&batch, THEN, OP_PUT, 0, "/c/brief", "");
	batch_add(&batch, THEN, OP_DELETE, 0, "/c/brief", nullptr);
	assert_int_equal(batch_run(f, &batch), SYNOD_OK);
	assert_string_equal(versions_of(f, "/c", OP_RECURSIVE),
	                    "anonymous:+/c= anonymous:+/c/a=1 anonymous:~/c/a=3 ");
}

static void
a_change_of_kind_is_a_deletion_and_locks_leave_no_trace(void **state)
{
	struct fixture *f = *state;
	uint64_t persistent = store(f, "/c/a", "1");
	struct party party = join(f, 7);

	take(f, &party, "/c/locks/one");
	assert_int_equal(write_kind(f, OP_PUT, "/c/a", NODE_EPHEMERAL, 0, 0), SYNOD_OK);
	assert_string_equal(tree_at(f, "/c", now(f)), "/c= ");
	assert_string_equal(tree_at(f, "/c", persistent), "/c= /c/a=1 ");
	assert_int_equal(number_of_sql(f, "SELECT count(*) FROM version"), 3);
}

static void
a_large_deletion_is_recorded_when_it_is_purged(void **state)
{
	struct fixture *f = *state;
	struct batch batch = {};

	store(f, "/c/t/a", "1");
	store(f, "/c/t/b", "2");
	uint64_t before = store(f, "/c/t/c", "3");

	batch_add(&batch, THEN, OP_PUT, 0, "/c/t/a", "overwritten first");
	batch_add(&batch, THEN, OP_DELETE, OP_RECURSIVE, "/c/t", nullptr);
	batch_add(&batch, THEN, OP_PUT, OP_PARENTS, "/c/t/b", "again");
	assert_int_equal(batch_run(f, &batch), SYNOD_OK);
	assert_string_equal(tree_at(f, "/c", before), "RETRY");
	assert_int_equal(unchanged(f, "/c/t/c", before), SYNOD_CONFLICT);
	assert_hash_is_true(f);
	commit(f);
	crash(f);
	collect_all(f);
	assert_string_equal(tree_at(f, "/c/t", before), "/c/t= /c/t/a=1 /c/t/b=2 /c/t/c=3 ");
	assert_string_equal(tree_at(f, "/c/t", now(f)), "/c/t= /c/t/b=again ");
	assert_string_equal(versions_of(f, "/c/t/b", 0),
	                    "anonymous:+/c/t/b=2 anonymous:-/c/t/b= anonymous:+/c/t/b=again ");
}

static void
a_time_resolves_to_the_last_version_up_to_it(void **state)
{
	struct fixture *f = *state;
	uint64_t revisions[20], floor = now(f);

	for (unsigned i = 0; i < 20; i++) {
		f->wall_ms = 2000 + (10 * i);
		revisions[i] = store(f, "/c/a", "");
		store(f, "/elsewhere", "");
	}
	assert_int_equal(revision_at(f, 999), 0);
	assert_int_equal(revision_at(f, 1999), floor);
	for (unsigned i = 0; i < 200; i++)
		assert_int_equal(revision_at(f, 2000 + i), revisions[i / 10]);
}

static void
unchanged_detects_any_change_in_the_subtree(void **state)
{
	struct fixture *f = *state;
	uint64_t planned = store(f, "/c/app/a", "1");

	store(f, "/c/other", "1");
	assert_int_equal(unchanged(f, "/c/app", planned), SYNOD_OK);
	store(f, "/c/app/deep/new", "1");
	assert_int_equal(unchanged(f, "/c/app", planned), SYNOD_CONFLICT);
	assert_int_equal(unchanged(f, "/c/app", now(f)), SYNOD_OK);
	assert_int_equal(unchanged(f, "/uncovered", now(f)), SYNOD_COMPACTED);
}

/* ---- trimming ---- */

static void
a_full_scope_loses_its_oldest_versions(void **state)
{
	struct fixture *f = *state;
	uint64_t first = store(f, "/c/deleted", "1"), stable = store(f, "/c/stable", "1");
	char path[32];

	assert_int_equal(delete_node(f, "/c/deleted"), SYNOD_OK);
	assert_int_equal(keep(f, "/c", 4096), SYNOD_OK);
	for (unsigned i = 0; i < 100; i++) {
		snprintf(path, sizeof path, "/c/%u", i);
		store(f, path, "");
	}
	assert_in_range(number_of_sql(f, "SELECT sum(size) FROM version"), 3800, 4096);
	assert_string_equal(node_at(f, "/c/deleted", first), "COMPACTED");
	assert_string_equal(tree_at(f, "/c", first), "COMPACTED");
	assert_string_equal(node_at(f, "/c/stable", stable), "/c/stable=1 ");
	assert_string_equal(node_at(f, "/c/99", now(f) - 1), "NOT_FOUND");
}

static void
a_busy_node_loses_only_its_own_versions(void **state)
{
	struct fixture *f = *state;
	static char large[20000];
	uint64_t quiet = store(f, "/c/quiet", "old"), early = 0;

	memset(large, 'x', sizeof large - 1);
	store(f, "/c/quiet", "new");
	assert_int_equal(keep(f, "/c", MIB / 4), SYNOD_OK);
	for (unsigned i = 0; i < 1000; i++) {
		store(f, "/c/written", "");
		store(f, "/c/recreated", "");
		early = i == 5 ? now(f) : early;
		remove_tree(f, "/c/recreated");
		if (i % 20 == 0)
			store(f, "/c/large", large);
	}
	assert_string_equal(tree_at(f, "/c", quiet), "/c= /c/quiet=old ");
	assert_string_equal(tree_at(f, "/c", early), "/c= /c/large=" GONE " /c/quiet=new "
	                                             "/c/recreated=" GONE " /c/written=" GONE " ");
	assert_in_range(number_of_sql(f, "SELECT count(*) FROM version WHERE name = 'written'"),
	                100, 117);
}

static void
the_nearest_scope_decides_and_a_gap_is_never_bridged(void **state)
{
	struct fixture *f = *state;

	assert_int_equal(keep(f, "/c/tmp", 0), SYNOD_OK);
	uint64_t unrecorded = store(f, "/c/tmp/a", "1");

	assert_int_equal(delete_node(f, "/c/tmp/a"), SYNOD_OK);
	assert_string_equal(tree_at(f, "/c", unrecorded), "/c= ");
	assert_int_equal(keep(f, "/c/tmp", MIB), SYNOD_OK);
	assert_string_equal(node_at(f, "/c/tmp/a", unrecorded), "COMPACTED");
	assert_string_equal(tree_at(f, "/c", unrecorded), "COMPACTED");
	assert_int_equal(keep(f, "/services", MIB), SYNOD_BAD_ARGUMENT);
	assert_int_equal(keep(f, "/c", 1), SYNOD_BAD_ARGUMENT);
}

static void
a_stopped_scope_is_emptied_in_slices(void **state)
{
	struct fixture *f = *state;
	char path[32];

	for (unsigned i = 0; i < 1200; i++) {
		snprintf(path, sizeof path, "/c/%u", i);
		store(f, path, "");
	}
	assert_int_equal(keep(f, "/c", 0), SYNOD_OK);
	assert_int_equal(number_of_sql(f, "SELECT count(*) FROM version"), 701);
	commit(f);
	crash(f);
	collect_all(f);
	commit(f);
	assert_int_equal(number_of_sql(f, "SELECT count(*) FROM version"), 0);
	assert_int_equal(number_of_sql(f, "SELECT count(*) FROM version_scope"), 0);
}

static void
a_full_disk_admits_what_frees_versions(void **)
{
	assert_int_equal(safety_screen(OP_KEEP, absent()), SAFETY_ADMIT);
	assert_int_equal(safety_screen(OP_FORGET, absent()), SAFETY_ADMIT);
}

/* ---- secrets ---- */

static bool
has_secret(void *context, const struct change *change)
{
	*(bool *)context |= slice_equal(change->data, slice_of("secret"));
	return true;
}

static void
a_forgotten_value_is_nowhere(void **state)
{
	struct fixture *f = *state;
	bool is_in_history = false;

	store(f, "/c/kept", "old");
	for (unsigned i = 0; i < 30; i++)
		store(f, "/c/t/a", "secret");
	uint64_t leaked = store(f, "/c/t/b", "secret");

	store(f, "/c/kept", "new");
	remove_tree(f, "/c/t");
	assert_int_equal(forget(f, "/c/t", OP_RECURSIVE), SYNOD_OK);
	collect_all(f);
	assert_string_equal(tree_at(f, "/c", leaked),
	                    "/c= /c/kept=old /c/t= /c/t/a=" GONE " /c/t/b=" GONE " ");
	assert_string_equal(versions_of(f, "/c/t/b", 0),
	                    "anonymous:+/c/t/b=" GONE " anonymous:-/c/t/b= ");
	assert_int_equal(history_each(f->namespace, 0, has_secret, &is_in_history), SYNOD_OK);
	assert_false(is_in_history);
	assert_true(namespace_history_from(f->namespace) > now(f));
	commit(f);
	assert_int_equal(number_of_sql(f, "SELECT (SELECT count(*) FROM change) + (SELECT count(*)"
	                                  " FROM version WHERE CAST(data AS TEXT) = 'secret')"),
	                 0);
}

static void
old_values_need_the_history_permission_on_each_path(void **state)
{
	struct fixture *f = *state;
	struct person root = {.name = "root"}, ann = {.name = "ann"};
	struct buffer caller = {};

	ann.session = open_session_of(f, ann.name, 3);
	close_ensemble(f, &root);
	acl_identity_encode(&caller, &(struct acl_identity){slice_of(ACL_CALLER), slice_of("::2")});
	f->identities = buffer_slice(&caller);
	store(f, "/c/open", "1");
	uint64_t past = store(f, "/c/private", "1");

	grant(f, "/c", "ann", "read,write");
	become(f, &root, &ann);
	assert_string_equal(node_at(f, "/c/open", past), "DENIED");
	assert_string_equal(versions_of(f, "/c/open", 0), "DENIED");
	become(f, &ann, &root);
	assert_string_equal(versions_of(f, "/c/open", 0), "root@::2:+/c/open=1 ");
	grant(f, "/c", "ann", "read,history");
	grant(f, "/c/private", "ann", "read");
	become(f, &root, &ann);
	assert_string_equal(tree_at(f, "/c", past), "/c= /c/open=1 ...");
	assert_string_equal(versions_of(f, "/c", OP_RECURSIVE), "root:+/c= root:+/c/open=1 ...");
	f->acknowledged = 0;
	assert_int_equal(forget(f, "/c/open", 0), SYNOD_DENIED);
	assert_int_equal(keep(f, "/c", 0), SYNOD_DENIED);
	f->identities = absent();
	buffer_fini(&caller);
}

static void
an_acl_hides_the_past_even_after_its_node_is_gone(void **state)
{
	struct fixture *f = *state;
	struct batch batch = {};

	store(f, "/c/own", "public once");
	store(f, "/c/t/hidden/a", "1");
	store(f, "/c/opened", "1");
	uint64_t past = store(f, "/c/t/open", "1");

	assert_int_equal(set_acl(f, "/c/own", ONLY_ALICE), SYNOD_OK);
	assert_int_equal(set_acl(f, "/c/t/hidden", ONLY_ALICE), SYNOD_OK);
	assert_int_equal(set_acl(f, "/c/opened", ONLY_ALICE), SYNOD_OK);
	assert_string_equal(node_at(f, "/c/own", past), "DENIED");

	f->identities = slice_of("\x92\xa5super\xa0");
	const struct operation opening = acl_change("/c/opened", OPEN);

	batch_add_with(&batch, THEN, &opening, nullptr);
	batch_add(&batch, THEN, OP_SET, 0, "/c/opened", "2");
	assert_int_equal(batch_run(f, &batch), SYNOD_OK);
	remove_tree(f, "/c/own");
	remove_tree(f, "/c/t");
	collect_all(f);
	assert_string_equal(node_at(f, "/c/t/hidden/a", past), "/c/t/hidden/a=1 ");
	assert_int_equal(forget(f, "/elsewhere", 0), SYNOD_OK); /* no past ACL remains */
	store(f, "/elsewhere", "");
	commit(f);
	crash(f);
	f->identities = absent();
	assert_string_equal(tree_at(f, "/c", past), "/c= /c/t= /c/t/open=1 ...");
	assert_string_equal(versions_of(f, "/c/own", 0), "DENIED");
	assert_true(namespace_acl_backup_needs_key(f->namespace, &(struct requester){}));
}

/* ---- levels ---- */

static void
name_ensemble(struct fixture *fixture, uint64_t record, const char *mark)
{
	assert_int_equal(apply(fixture, &(struct command){.type = COMMAND_MEMBER,
	                                                  .member = record,
	                                                  .name = slice_of(""),
	                                                  .peer_address = slice_of(mark),
	                                                  .client_address = slice_of(""),
	                                                  .disk_id = slice_of("0123456789abcdef")}),
	                 SYNOD_OK);
}

static void
a_new_ensemble_keeps_config_from_level_9_on(void **state)
{
	struct fixture *f = *state;

	name_ensemble(f, RECORD_ENSEMBLE, ENSEMBLE_KEEPS_VERSIONS);
	assert_string_equal(versions_of(f, "/config", 0), "UNSUPPORTED");
	raise_level(f);
	store(f, "/config", "1");
	assert_string_equal(versions_of(f, "/config", 0), "anonymous:+/config=1 ");
	assert_int_equal(keep(f, "/config", 0), SYNOD_OK);
	name_ensemble(f, 1, "");
	assert_string_equal(versions_of(f, "/config", 0), "COMPACTED");
}

static void
an_upgraded_ensemble_keeps_nothing(void **state)
{
	name_ensemble(*state, RECORD_ENSEMBLE, "");
	raise_level(*state);
	assert_string_equal(versions_of(*state, "/config", 0), "COMPACTED");
}

static void
a_restored_ensemble_gains_no_scope(void **state)
{
	name_ensemble(*state, RECORD_RESTORED, "");
	name_ensemble(*state, RECORD_ENSEMBLE, ENSEMBLE_KEEPS_VERSIONS);
	assert_string_equal(versions_of(*state, "/config", 0), "COMPACTED");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(every_past_state_can_be_read_after_a_restart),
		TEST(differences_are_what_a_rollback_must_change),
		TEST(differences_name_what_has_no_versions),
		TEST(a_transaction_is_one_version_or_none),
		TEST(a_change_of_kind_is_a_deletion_and_locks_leave_no_trace),
		TEST(a_large_deletion_is_recorded_when_it_is_purged),
		TEST(a_time_resolves_to_the_last_version_up_to_it),
		TEST(unchanged_detects_any_change_in_the_subtree),
		TEST(a_full_scope_loses_its_oldest_versions),
		TEST(a_busy_node_loses_only_its_own_versions),
		TEST(the_nearest_scope_decides_and_a_gap_is_never_bridged),
		TEST(a_stopped_scope_is_emptied_in_slices),
		cmocka_unit_test(a_full_disk_admits_what_frees_versions),
		TEST(a_forgotten_value_is_nowhere),
		TEST(old_values_need_the_history_permission_on_each_path),
		TEST(an_acl_hides_the_past_even_after_its_node_is_gone),
		TEST_AT_LEVEL(a_new_ensemble_keeps_config_from_level_9_on, 8),
		TEST_AT_LEVEL(an_upgraded_ensemble_keeps_nothing, 8),
		TEST_AT_LEVEL(a_restored_ensemble_gains_no_scope, 9),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
