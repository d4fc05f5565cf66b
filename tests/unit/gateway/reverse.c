/* The reverse index parses records in batches, and completes lookups only after the last one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "server/gateway/dns/reverse.h"

#define RECORDS 2600 /* of 100 services */

struct outcome {
	unsigned times;
	int error;
	size_t count;
};

static void
callback(void *context, int error, const char *const *services, size_t count)
{
	struct outcome *outcome = context;

	(void)services;
	outcome->times++;
	outcome->error = error;
	outcome->count = count;
}

/* Queue the initial state: 100 services, whose Nth instances share one address. */
static void
queue_state(struct reverse *reverse)
{
	static struct synod_node nodes[RECORDS];
	static char paths[RECORDS][40], records[RECORDS][40];
	struct synod_event event = {
		.kind = SYNOD_EVENT_STATE, .nodes = nodes, .node_count = RECORDS, .revision = 7};

	for (unsigned i = 0; i < RECORDS; i++) {
		snprintf(paths[i], sizeof paths[i], "/services/s%u/i%u", i % 100, i / 100);
		snprintf(records[i], sizeof records[i], "{\"address\":\"10.0.0.%u\"}", i / 100);
		nodes[i].path = paths[i];
		nodes[i].data = records[i];
		nodes[i].size = strlen(records[i]);
	}
	reverse_queue_event(reverse, &event);
	memset(records, 0, sizeof records); /* the index must have copied them */
}

static void
queue_delete(struct reverse *reverse, const char *path)
{
	const struct synod_change change = {.kind = SYNOD_DELETED, .path = path};
	const struct synod_event event = {
		.kind = SYNOD_EVENT_CHANGES, .changes = &change, .change_count = 1};

	reverse_queue_event(reverse, &event);
}

static void
indexes_many_records_in_batches(void **state)
{
	const struct synod_options options = {.endpoints = "127.0.0.1:1", .own_loop = true};
	struct reverse *reverse = reverse_new();
	struct synod *synod; /* its loop never runs, so it never connects */
	struct reverse_key key;
	struct outcome outcome = {0};
	unsigned turns = 0;

	(void)state;
	assert_int_equal(synod_open(&options, &synod), SYNOD_OK);
	assert_true(reverse_key_parse("10.0.0.25", &key));
	reverse_lookup(reverse, synod, &key, 1, callback, &outcome);
	queue_state(reverse);
	while (reverse_process(reverse)) {
		turns++;
		assert_int_equal(outcome.times, 0);
	}
	assert_true(turns >= 5);
	assert_int_equal(outcome.times, 1);
	assert_int_equal(outcome.error, SYNOD_OK);
	assert_int_equal(outcome.count, 100);

	queue_delete(reverse, "/services/s0/i25");
	assert_false(reverse_process(reverse));
	reverse_lookup(reverse, synod, &key, 2, callback, &outcome);
	assert_int_equal(outcome.times, 2);
	assert_int_equal(outcome.count, 99);
	reverse_free(reverse);
	synod_close(synod);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(indexes_many_records_in_batches),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
