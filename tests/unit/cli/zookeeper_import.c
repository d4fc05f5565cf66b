/* What an import from ZooKeeper derives from a stat, and how its state file survives. */
/* test: subject=zookeeper */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/transfer/zookeeper_import.h"

static void
the_counter_survives_an_overflow_of_cversion(void **state)
{
	(void)state;
	assert_int_equal(zk_stat_counter(&(struct zk_stat){.cversion = -1, .num_children = 1}), 0);
	assert_int_equal(zk_stat_counter(&(struct zk_stat){.cversion = 7, .num_children = 3}), 5);
	assert_int_equal(zk_stat_counter(&(struct zk_stat){.cversion = -5, .num_children = 3}),
	                 INT32_MAX);
}

static void
the_owner_reveals_the_kind(void **state)
{
	const struct {
		uint64_t owner, ttl_ms;
		enum synod_node_kind kind;
	} cases[] = {
		{0, 0, SYNOD_PERSISTENT},
		{UINT64_C(0x8000000000000000), 0, SYNOD_CONTAINER},
		{UINT64_C(0xff00000000001388), 5000, SYNOD_TTL},
		{UINT64_C(0x0100018f3a2b0001), 0, SYNOD_EPHEMERAL},
		{UINT64_C(0xff00018f3a2b0001), 0, SYNOD_EPHEMERAL}, /* a session of server 255 */
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct zk_stat stat = {.ephemeral_owner = (int64_t)cases[i].owner};
		uint64_t ttl_ms;

		assert_int_equal(zk_stat_kind(&stat, &ttl_ms), cases[i].kind);
		assert_int_equal(ttl_ms, cases[i].ttl_ms);
	}
}

static struct fingerprint
content(unsigned number)
{
	return fingerprint_of((struct slice){(const uint8_t *)&number, sizeof number},
	                      (struct slice){0});
}

static void
the_state_file_stays_small_and_belongs_to_one_source_and_target(void **unused)
{
	char file[] = "/tmp/synod-import-XXXXXX";
	struct zk_state *state;
	struct stat info;

	(void)unused;
	close(mkstemp(file));
	assert_int_equal(zk_state_open(file, 10, content(1), &state), 0);
	zk_state_record(state, "/gone", content(0), content(0));
	zk_state_forget(state, "/gone");
	for (unsigned i = 1; i <= 30000; i++) {
		zk_state_record(state, "/a", content(i - 1), content(i));
		if (i % 100 == 0)
			assert_int_equal(zk_state_save(state, 20), 0);
	}
	zk_state_record(state, "/torn", content(0), content(0));
	assert_int_equal(zk_state_save(state, 20), 0);
	zk_state_close(state);
	assert_int_equal(stat(file, &info), 0);
	assert_true(info.st_size < 600000);
	assert_int_equal(truncate(file, info.st_size - 1), 0);

	assert_int_equal(zk_state_open(file, 20, content(1), &state), 0);
	assert_true(zk_state_is_copy(state, "/a", content(29999)));
	assert_true(zk_state_is_copy(state, "/a", content(30000)));
	assert_false(zk_state_is_copy(state, "/a", content(29998)));
	assert_false(zk_state_is_copy(state, "/gone", content(0)));
	assert_false(zk_state_is_copy(state, "/torn", content(0)));
	zk_state_close(state);

	assert_int_equal(zk_state_open(file, 19, content(1), &state), 0);
	assert_false(zk_state_is_copy(state, "/a", content(30000)));
	zk_state_record(state, "/stored", content(0), content(0));
	zk_state_record(state, "/pending", FINGERPRINT_NONE, content(0));
	assert_int_equal(zk_state_save(state, 19), 0);
	zk_state_close(state);

	for (unsigned target = 1; target <= 2; target++) {
		assert_int_equal(zk_state_open(file, 19, content(target), &state), 0);
		assert_int_equal(zk_state_was_stored(state, "/stored"), target == 1);
		assert_int_equal(zk_state_is_copy(state, "/pending", content(0)), target == 1);
		assert_false(zk_state_was_stored(state, "/pending"));
		zk_state_close(state);
	}
	unlink(file);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_counter_survives_an_overflow_of_cversion),
		cmocka_unit_test(the_owner_reveals_the_kind),
		cmocka_unit_test(the_state_file_stays_small_and_belongs_to_one_source_and_target),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
