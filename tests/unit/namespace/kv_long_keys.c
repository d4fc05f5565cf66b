/* Consul's keys with long segments and deep paths, and their move to the long layout. */
/* test: subject=consul */
#include "tests/unit/namespace/keys.h"

/* Return START, COUNT times UNIT, and END. */
static struct kv_text
repeated(const char *start, const char *unit, unsigned count, const char *end)
{
	struct kv_text text = {0};

	for (unsigned i = 0; i < count + 2; i++) {
		const char *part = i <= count ? unit : end;

		text.size += (size_t)snprintf(text.bytes + text.size, sizeof text.bytes - text.size,
		                              "%s", i == 0 ? start : part);
	}
	return text;
}

static unsigned
count_keys(struct fixture *fixture, const char *prefix)
{
	struct kv_result result;
	struct kv_entry entry;
	unsigned count = 0;

	assert_int_equal(kv_do(fixture, KV_GET_TREE, prefix, 0), SYNOD_OK);
	result = kv_result(fixture);
	while (kv_entry_next(&result.entries, &entry))
		count++;
	return count;
}

static void
every_long_or_deep_node_is_a_key_from_level_3(void **state)
{
	struct fixture *fixture = *state;
	const struct kv_text paths[] = {
		repeated("/app/", "n", 256, ""),
		repeated("/app/", "m", 300, "/below"),
		repeated("/app/", "o", PATH_SIZE_MAX - 5, ""),
		repeated("/app", "/d", PATH_DEPTH_MAX - 1, ""),
		repeated("/app", "p", 300, ""),
	};
	const unsigned count = sizeof paths / sizeof paths[0];

	for (unsigned i = 0; i < count; i++)
		assert_int_equal(put(fixture, paths[i].bytes, "native"), SYNOD_OK);
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "app", 0), SYNOD_OK); /* as in 0.3.0 */
	raise_level(fixture);
	assert_int_equal(count_keys(fixture, "app"), count);
	for (unsigned i = 0; i < count; i++) {
		const char *key = paths[i].bytes + 1;

		assert_true(slice_equal(kv_get(fixture, key).value, slice_of("native")));
		assert_int_equal(count_keys(fixture, key), 1);
		assert_int_equal(kv_do(fixture, KV_DELETE, key, 0), SYNOD_OK);
		assert_false(exists(fixture, paths[i].bytes));
		assert_int_equal(kv_do(fixture, KV_SET, key, 0), SYNOD_OK);
		assert_data(fixture, paths[i].bytes, "v");
	}
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, "app", 0), SYNOD_OK);
	for (unsigned i = 0; i < count; i++)
		assert_false(exists(fixture, paths[i].bytes));
	assert_hash_is_true(fixture);
}

static void
key_beyond_the_limits_is_refused(void **state)
{
	struct fixture *fixture = *state;
	struct kv_text keys[] = {repeated("", "n", PATH_SIZE_MAX, ""),
	                         repeated("d", "/d", PATH_DEPTH_MAX, "")};

	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(kv_do(fixture, KV_SET, keys[i].bytes, 0), SYNOD_BAD_PATH);
		assert_int_equal(kv_get(fixture, keys[i].bytes).failure, KV_MISSING);
		assert_int_equal(kv_do(fixture, KV_DELETE_TREE, keys[i].bytes, 0), SYNOD_OK);
		keys[i].bytes[keys[i].size - 2] = '\0'; /* too long only for metadata */
		assert_int_equal(kv_do(fixture, KV_SET, keys[i].bytes, 0), SYNOD_OK);
		assert_int_equal(
			kv_do(fixture, KV_LOCK, keys[i].bytes, kv_session(fixture, false, 0)),
			SYNOD_BAD_PATH);
	}
}

static void
lock_and_lock_delay_hold_in_both_layouts(void **state)
{
	struct fixture *fixture = *state;

	for (unsigned level = 2; level <= 3; level++) {
		const struct kv_text key = repeated("app/", "n", 300 + level, "/leader");
		uint64_t holder, other;

		holder = kv_session(fixture, true, 15);
		other = kv_session(fixture, false, 0);
		assert_int_equal(kv_do(fixture, KV_LOCK, key.bytes, holder), SYNOD_OK);
		if (level == 2)
			raise_level(fixture);
		kv_do(fixture, KV_LOCK, key.bytes, other);
		assert_int_equal(count_keys(fixture, key.bytes), 1);
		assert_int_equal(kv_first(fixture).session, holder);
		assert_int_equal(revoke_id(fixture, holder, false), SYNOD_OK);
		kv_do(fixture, KV_LOCK, key.bytes, other);
		assert_int_equal(kv_get(fixture, key.bytes).failure, KV_MISSING);
	}
}

static void
prefix_covers_both_layouts(void **state)
{
	struct fixture *fixture = *state;
	const struct kv_text prefix = repeated("app/", "n", 300, "/"),
			     path = repeated("/app/", "n", 300, "/old");
	uint64_t index;

	assert_int_equal(kv_do(fixture, KV_SET, path.bytes + 1, 0), SYNOD_OK);
	assert_int_equal(put(fixture, path.bytes, "native"), SYNOD_OK);
	raise_level(fixture);
	for (unsigned i = 1; i <= 1100; i++) /* enough for a tombstone */
		assert_int_equal(
			kv_do(fixture, KV_SET, repeated(prefix.bytes, "x", i, "").bytes, 0),
			SYNOD_OK);
	assert_true(slice_equal(kv_get(fixture, path.bytes + 1).value, slice_of("v")));
	assert_int_equal(count_keys(fixture, prefix.bytes), 1101);
	assert_true(slice_equal(kv_first(fixture).value, slice_of("v")));
	index = kv_result(fixture).index;
	assert_int_equal(kv_do(fixture, KV_DELETE_TREE, prefix.bytes, 0), SYNOD_OK);
	assert_int_equal(count_keys(fixture, prefix.bytes), 0);
	assert_true(kv_result(fixture).index > index);
	assert_false(exists(fixture, "/app"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST_AT_LEVEL(every_long_or_deep_node_is_a_key_from_level_3, 2),
		TEST(key_beyond_the_limits_is_refused),
		TEST_AT_LEVEL(lock_and_lock_delay_hold_in_both_layouts, 2),
		TEST_AT_LEVEL(prefix_covers_both_layouts, 2),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
