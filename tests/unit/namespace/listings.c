/* Listings of several pages show one revision while writes continue. */
#include "tests/unit/namespace/fixture.h"

#include "tests/support/random.h"
#include "tests/unit/namespace/batch.h"
#include "tests/unit/namespace/parties.h"
#include "tests/unit/namespace/rules.h"

#define CHILDREN   40
#define VALUE_SIZE 200000 /* five children fill a page */
#define BOTH       (OP_WITH_STAT | OP_WITH_DATA)

/* A client's progress through one listing. */
struct reader {
	uint32_t flags;
	uint64_t as_of;
	char after[32];
	bool more;
	unsigned count;
	struct buffer seen; /* the encoded parent and children of all pages */
};

static const char *
large_value(char letter)
{
	static char value[VALUE_SIZE + 1];

	memset(value, letter, VALUE_SIZE);
	return value;
}

static const char *
child_path(uint64_t number, const char *suffix)
{
	static char path[64];

	snprintf(path, sizeof path, "/p/c%05u%s", (unsigned)number, suffix);
	return path;
}

/* Every second name is left free for later writes. */
static void
populate(struct fixture *fixture, unsigned count, const char *value)
{
	for (unsigned i = 0; i < count; i++) {
		fixture->acknowledged = fixture->seq;
		assert_int_equal(put(fixture, child_path(2 * i, ""), value), SYNOD_OK);
	}
}

static struct operation
next_request(const struct reader *reader)
{
	return (struct operation){
		.op = OP_LIST,
		.flags = reader->flags,
		.path = slice_of("/p"),
		.after = reader->after[0] != '\0' ? slice_of(reader->after) : absent(),
		.as_of = reader->as_of,
	};
}

static int
read_page(struct fixture *fixture, struct reader *reader)
{
	struct operation operation = next_request(reader);
	int error = read_operation(fixture, &operation, NULL);
	struct node_stat stat;
	struct cursor cursor;

	if (error != SYNOD_OK)
		return error;
	if (reader->as_of == 0)
		reader->as_of = namespace_revision(fixture->namespace);
	cursor_init(&cursor, buffer_slice(&fixture->result));
	assert_int_equal(cursor_array(&cursor), 3);
	stat_decode(&cursor, &stat);
	stat_encode(&reader->seen, &stat);
	for (uint32_t left = cursor_array(&cursor); left > 0; left--) {
		const uint8_t *start = cursor.at;
		struct slice name;

		assert_int_equal(cursor_array(&cursor), 3);
		name = cursor_string(&cursor);
		snprintf(reader->after, sizeof reader->after, "%.*s", (int)name.size, name.bytes);
		if (!cursor_nil(&cursor))
			stat_decode(&cursor, &stat);
		cursor_binary(&cursor);
		cursor_leave(&cursor);
		buffer_append(&reader->seen, start, (size_t)(cursor.at - start));
		reader->count++;
	}
	cursor_leave(&cursor);
	reader->more = cursor_bool(&cursor);
	assert_false(cursor.failed);
	return SYNOD_OK;
}

static void
read_rest(struct fixture *fixture, struct reader *reader)
{
	do
		assert_int_equal(read_page(fixture, reader), SYNOD_OK);
	while (reader->more);
}

static void
assert_same_listing(struct reader *expected, struct reader *actual)
{
	assert_int_equal(actual->count, expected->count);
	assert_true(slice_equal(buffer_slice(&expected->seen), buffer_slice(&actual->seen)));
	buffer_fini(&expected->seen);
	buffer_fini(&actual->seen);
}

/* Changes a child, deletes another with its subtree, and is rolled back. */
static void
fail_transaction(struct fixture *fixture, uint64_t number)
{
	struct batch batch = {0};

	batch_add(&batch, THEN, OP_PUT, 0, child_path(number, ""), "rolled back");
	batch_add(&batch, THEN, OP_DELETE, OP_RECURSIVE, child_path(number + 1, ""), NULL);
	batch_add(&batch, THEN, OP_SET, 0, "/absent", "x");
	assert_int_equal(batch_run(fixture, &batch), SYNOD_NOT_FOUND);
}

static void
write_at_random(struct fixture *fixture, struct random *random)
{
	uint64_t number = random_below(random, 2 * CHILDREN);

	fixture->acknowledged = fixture->seq;
	switch (random_below(random, 7)) {
	case 0: put(fixture, child_path(number, ""), large_value('b')); break;
	case 1: put(fixture, child_path(number, ""), NULL); break;
	case 2: put(fixture, child_path(number, "/below"), "x"); break;
	case 3: write_node(fixture, OP_DELETE, OP_RECURSIVE, child_path(number, ""), NULL); break;
	case 4: put(fixture, "/p", "the parent's data"); break;
	case 5: fail_transaction(fixture, number); break;
	default: commit(fixture); break;
	}
}

static void
overlapping_listings_each_show_the_revision_of_their_first_page(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 5; seed++) {
		struct random random = random_for(seed, 0);
		struct reader expected[3], actual[3];
		struct fixture fixture;
		bool more = true;

		fixture_open(&fixture);
		populate(&fixture, CHILDREN, large_value('a'));
		for (unsigned round = 0; more; round++) {
			if (round < 3) {
				expected[round] = (struct reader){.flags = BOTH};
				actual[round] = (struct reader){.flags = BOTH, .more = true};
				read_rest(&fixture, &expected[round]);
			}
			more = round < 2;
			for (unsigned i = 0; i < 3 && i <= round; i++) {
				if (actual[i].more)
					assert_int_equal(read_page(&fixture, &actual[i]), SYNOD_OK);
				more |= actual[i].more;
			}
			for (unsigned i = 0; i < 20; i++)
				write_at_random(&fixture, &random);
		}
		for (unsigned i = 0; i < 3; i++)
			assert_same_listing(&expected[i], &actual[i]);
		assert_int_equal(fixture.namespace->listings.count, 0);
		assert_int_equal(fixture.namespace->listings.size_bytes, 0);
		fixture_close(&fixture);
	}
}

static void
names_are_listed_while_children_are_added_and_removed(void **state)
{
	struct fixture *fixture = *state;
	struct reader expected = {0}, actual = {0}, second = {0};

	populate(fixture, LIST_LIMIT_MAX + 10, "x");
	read_rest(fixture, &expected);
	assert_int_equal(read_page(fixture, &actual), SYNOD_OK);
	assert_int_equal(read_page(fixture, &second), SYNOD_OK);
	assert_int_equal(fixture->namespace->listings.count, 1); /* shared */
	assert_int_equal(create(fixture, "/p/new"), SYNOD_OK);
	assert_int_equal(delete_node(fixture, child_path(2 * (LIST_LIMIT_MAX + 9), "")), SYNOD_OK);
	read_rest(fixture, &second);
	read_rest(fixture, &actual);
	assert_int_equal(second.count, LIST_LIMIT_MAX + 10);
	assert_same_listing(&expected, &actual);
	buffer_fini(&second.seen);
}

/* Read the first page of a listing, and change a child of a later page. */
static struct reader
interrupted_listing(struct fixture *fixture)
{
	struct reader reader = {.flags = BOTH};

	assert_int_equal(read_page(fixture, &reader), SYNOD_OK);
	assert_true(reader.more);
	assert_int_equal(put(fixture, child_path(18, ""), "changed"), SYNOD_OK);
	buffer_fini(&reader.seen);
	return reader;
}

/* Other members have no such snapshot, and all members must apply a transaction alike. */
/* Levels above 2 reject the transaction. */
static void
a_transaction_does_not_use_a_snapshot(void **state)
{
	struct fixture *fixture = *state;
	struct batch batch = {0};
	struct operation operation;
	struct reader reader;

	populate(fixture, 10, large_value('a'));
	reader = interrupted_listing(fixture);
	operation = next_request(&reader);
	batch_add(&batch, THEN, OP_PUT, 0, "/other", "x");
	batch_add_with(&batch, THEN, &operation, NULL);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_CONFLICT);
}

static void
an_abandoned_snapshot_expires(void **state)
{
	struct fixture *fixture = *state;
	struct reader reader;

	populate(fixture, 10, large_value('a'));
	fixture->uptime_ms += 10 * LISTING_IDLE_MS; /* an idle ensemble: this does not count */
	reader = interrupted_listing(fixture);
	assert_int_equal(fixture->namespace->listings.count, 1);
	fixture->uptime_ms += LISTING_IDLE_MS + 1;
	assert_int_equal(put(fixture, "/other", "x"), SYNOD_OK);
	assert_int_equal(fixture->namespace->listings.count, 0);
	assert_int_equal(read_page(fixture, &reader), SYNOD_CONFLICT);
}

static void
a_recreated_parent_restarts_the_listing(void **state)
{
	struct fixture *fixture = *state;
	struct reader reader;

	populate(fixture, 10, large_value('a'));
	reader = interrupted_listing(fixture);
	assert_int_equal(write_node(fixture, OP_DELETE, OP_RECURSIVE, "/p", NULL), SYNOD_OK);
	assert_int_equal(read_page(fixture, &reader), SYNOD_NOT_FOUND);
	assert_int_equal(create(fixture, "/p"), SYNOD_OK);
	assert_int_equal(read_page(fixture, &reader), SYNOD_CONFLICT);
}

static void
a_new_permission_does_not_reveal_an_overwritten_value(void **state)
{
	struct fixture *fixture = *state;
	struct person admin = {.name = "root"};
	struct reader reader;

	populate(fixture, 12, large_value('a'));
	fixture->acknowledged = 0;
	close_ensemble(fixture, &admin);
	grant(fixture, "/p", "ann", "read");
	grant(fixture, child_path(18, ""), "ann", "none");
	fixture->user = "ann";
	reader = interrupted_listing(fixture);
	grant(fixture, "/elsewhere", "ann", "read");
	assert_int_equal(read_page(fixture, &reader), SYNOD_OK);
	ungrant(fixture, child_path(18, ""), "ann");
	assert_int_equal(read_page(fixture, &reader), SYNOD_CONFLICT);
	buffer_fini(&reader.seen);
}

static void
a_page_that_the_caller_limits_opens_no_snapshot(void **state)
{
	struct fixture *fixture = *state;
	struct operation operation = {.op = OP_LIST, .path = slice_of("/p"), .limit = 2};

	populate(fixture, 10, "x");
	assert_int_equal(read_operation(fixture, &operation, NULL), SYNOD_OK);
	assert_int_equal(fixture->namespace->listings.count, 0);
}

static void
the_number_and_size_of_snapshots_are_limited(void **state)
{
	struct slice parent = slice_of("/p"), value = slice_of(large_value('a'));
	struct listings listings = {0};
	struct node_stat stat = {0};

	(void)state;
	for (uint64_t revision = 1; revision <= LISTINGS_MAX + 1; revision++)
		listings_open(&listings, parent, revision, revision == 5, &stat);
	assert_int_equal(listings.count, LISTINGS_MAX);
	assert_null(listings_find(&listings, parent, 1, false));
	assert_non_null(listings_find(&listings, parent, 2, false));
	listings_fini(&listings);

	listings_open(&listings, parent, 1, true, &stat);
	listings_open(&listings, parent, 1, false, &stat);
	for (unsigned i = 0; i <= LISTINGS_BYTES_MAX / VALUE_SIZE; i++)
		listings_on_change(&listings, slice_of(child_path(i, "")), &stat, value, 1);
	assert_null(listings_find(&listings, parent, 1, true));
	assert_non_null(listings_find(&listings, parent, 1, false));
	listings_fini(&listings);
}

#define WITH_FIXTURE(test) cmocka_unit_test_setup_teardown(test, fixture_set_up, fixture_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(overlapping_listings_each_show_the_revision_of_their_first_page),
		WITH_FIXTURE(names_are_listed_while_children_are_added_and_removed),
		TEST_AT_LEVEL(a_transaction_does_not_use_a_snapshot, 2),
		WITH_FIXTURE(an_abandoned_snapshot_expires),
		WITH_FIXTURE(a_recreated_parent_restarts_the_listing),
		WITH_FIXTURE(a_new_permission_does_not_reveal_an_overwritten_value),
		WITH_FIXTURE(a_page_that_the_caller_limits_opens_no_snapshot),
		cmocka_unit_test(the_number_and_size_of_snapshots_are_limited),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
