/* Queues over a small fake namespace. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "shared/protocol/recipe_nodes.h"
#include "tests/unit/client/fake_loop.h"

/* The queue has the items from FRONT up to BACK. */
static unsigned front, back;
static char values[1000][16];
static enum queue_retry retry;

static void
give_turn(void)
{
	struct synod_watch *watch = LIST_FIRST(&loop.watches);

	if (watch != NULL && watch->is_of_queue)
		loop_tell(watch, &(struct synod_event){.kind = SYNOD_EVENT_STATE});
}

static void
put(const char *data)
{
	snprintf(values[back], sizeof values[0], "%s", data);
	nodes_write("/q/item-listed", NULL);
	back++;
	give_turn();
}

static void
take_first(struct fake_result *made)
{
	made->result.id = retry;
	if (retry == QUEUE_RETRY_NOW)
		retry = QUEUE_RETRY_ON_ITEM;
	else if (front < back) {
		snprintf(made->path, sizeof made->path, "/q/item-%010u", front);
		made->result.node = (struct synod_node){.path = made->path,
		                                        .data = values[front],
		                                        .size = strlen(values[front]),
		                                        .has_stat = true};
		front++;
		nodes.revision++;
	}
}

static int
set_up(void **state)
{
	(void)state;
	loop_reset();
	loop.take = take_first;
	front = back = 0;
	retry = QUEUE_RETRY_ON_ITEM;
	return 0;
}

static void
assert_taken(const char *path, const char *data, unsigned timeout_ms)
{
	struct synod_result *result;

	assert_int_equal(synod_queue_take(&nodes.handle, "/q", timeout_ms, &result), SYNOD_OK);
	assert_string_equal(result->node.path, path);
	assert_string_equal(result->node.data, data);
	assert_int_equal(result->node.size, strlen(data));
	synod_result_free(result);
}

static void
first_in_is_first_out(void **state)
{
	(void)state;
	put("a");
	put("b");
	assert_taken("/q/item-0000000000", "a", 0);
	put("c");
	assert_taken("/q/item-0000000001", "b", 0);
	assert_int_equal(nodes.calls, 2);
	retry = QUEUE_RETRY_NOW;
	assert_taken("/q/item-0000000002", "c", 0);
}

static void
an_empty_queue_is_not_found(void **state)
{
	struct synod_result *result;

	(void)state;
	assert_int_equal(synod_queue_take(&nodes.handle, "/q", 0, &result), SYNOD_NOT_FOUND);
	assert_int_equal(result->error, SYNOD_NOT_FOUND);
	synod_result_free(result);
	assert_int_equal(synod_queue_take(&nodes.handle, "/q", 5, NULL), SYNOD_TIMEOUT);
}

static void
refuse_takes(const char *what, const char *path)
{
	(void)path;
	assert_string_not_equal(what, "take");
}

static void
polling_an_empty_queue_only_reads(void **state)
{
	(void)state;
	assert_int_equal(synod_queue_take(&nodes.handle, "/q", 0, NULL), SYNOD_NOT_FOUND);
	nodes.meanwhile = refuse_takes;
	assert_int_equal(synod_queue_take(&nodes.handle, "/q", 0, NULL), SYNOD_NOT_FOUND);
	assert_int_equal(synod_queue_take(&nodes.handle, "/q", 5, NULL), SYNOD_TIMEOUT);
	nodes.meanwhile = NULL;
	put("a");
	put("b");
	assert_taken("/q/item-0000000000", "a", 0);
	nodes.calls = 0;
	assert_taken("/q/item-0000000001", "b", 0);
	assert_int_equal(nodes.calls, 1);
}

static void
says_when_the_outcome_is_not_known(void **state)
{
	struct synod_result *result;

	(void)state;
	put("a");
	nodes.fail_with = SYNOD_NO_QUORUM;
	assert_int_equal(synod_queue_take(&nodes.handle, "/q", 0, &result), SYNOD_NO_QUORUM);
	assert_int_equal(result->error, SYNOD_NO_QUORUM);
	synod_result_free(result);
	nodes.fail_with = SYNOD_UNKNOWN;
	assert_int_equal(synod_queue_put(&nodes.handle, "/q", "b", 1), SYNOD_UNKNOWN);
}

static void
refuses_nonsense(void **state)
{
	(void)state;
	assert_int_equal(synod_queue_put(NULL, "/q", "a", 1), SYNOD_BAD_ARGUMENT);
	assert_int_equal(synod_queue_put(&nodes.handle, NULL, "a", 1), SYNOD_BAD_ARGUMENT);
	assert_int_equal(synod_queue_take(NULL, "/q", 0, NULL), SYNOD_BAD_ARGUMENT);
	assert_int_equal(synod_queue_take(&nodes.handle, NULL, 0, NULL), SYNOD_BAD_ARGUMENT);
	nodes.is_in_callback = true;
	assert_int_equal(synod_queue_take(&nodes.handle, "/q", 0, NULL), SYNOD_BAD_ARGUMENT);
	assert_int_equal(nodes.calls, 0);
}

/* ---- without blocking ---- */

#define MANY        400
#define TRACEPARENT "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"

static void
start_take(struct ending *ending, unsigned timeout_ms)
{
	const struct synod_call call = call_for(ending, timeout_ms);

	assert_int_equal(queue_take_start(&nodes.handle, "/q", false, &call), SYNOD_OK);
}

static void
many_takes_share_one_watch_and_are_served_in_order(void **state)
{
	static struct ending endings[MANY];
	char text[16];

	(void)state;
	for (unsigned i = 0; i < MANY; i++)
		start_take(&endings[i], RECIPE_FOREVER);
	loop_settle();
	assert_int_equal(loop.watch_count, 1);
	for (unsigned i = 0; i < MANY; i++) {
		snprintf(text, sizeof text, "%u", i);
		assert_int_equal(endings[i].count, 0);
		put(text);
		loop_settle();
		assert_ended(&endings[i], SYNOD_OK);
		assert_string_equal(endings[i].data, text);
	}
	assert_in_range(nodes.calls, MANY, 2 * MANY);
	assert_int_equal(loop.watch_count, 0);
}

static void
concurrent_takes_do_not_compete_for_an_item(void **state)
{
	static struct ending endings[MANY];
	const unsigned items = 60;

	(void)state;
	for (unsigned i = 0; i < items; i++)
		put("x");
	for (unsigned i = 0; i < MANY; i++)
		start_take(&endings[i], 0);
	loop_settle();
	for (unsigned i = 0; i < MANY; i++)
		assert_ended(&endings[i], i < items ? SYNOD_OK : SYNOD_NOT_FOUND);
	assert_int_equal(nodes.calls, MANY);
}

static void
each_waiting_take_ends_for_its_own_reason(void **state)
{
	struct ending cancelled, expired, served, closed;
	struct synod_cancel *cancel;

	(void)state;
	assert_int_equal(synod_cancel_new(&cancel), SYNOD_OK);
	synod_cancel_use(cancel);
	start_take(&cancelled, RECIPE_FOREVER);
	synod_cancel_use(NULL);
	start_take(&served, 3600000);
	start_take(&expired, 5);
	start_take(&closed, RECIPE_FOREVER);
	while (expired.count == 0)
		synod_dispatch(&nodes.handle);
	assert_ended(&expired, SYNOD_TIMEOUT);
	synod_cancel(cancel);
	synod_cancel_free(cancel);
	loop_settle();
	put("a");
	loop_settle();
	assert_ended(&cancelled, SYNOD_CANCELLED);
	assert_ended(&served, SYNOD_OK);
	assert_int_equal(closed.count, 0);
	loop_close();
	assert_ended(&closed, SYNOD_CLOSED);
}

static void
the_end_of_the_watch_ends_all_waiting_takes(void **state)
{
	struct ending endings[3];

	(void)state;
	for (unsigned i = 0; i < 3; i++)
		start_take(&endings[i], RECIPE_FOREVER);
	loop_settle();
	loop_tell(LIST_FIRST(&loop.watches),
	          &(struct synod_event){.kind = SYNOD_EVENT_END, .error = SYNOD_DENIED});
	for (unsigned i = 0; i < 3; i++)
		assert_ended(&endings[i], SYNOD_DENIED);
}

static void
a_take_asks_once_for_each_turn(void **state)
{
	struct ending ending;

	(void)state;
	start_take(&ending, RECIPE_FOREVER);
	loop_settle();
	nodes.calls = 0;
	give_turn();
	loop_settle();
	assert_int_equal(nodes.calls, 1);
	for (unsigned i = 0; i < 16; i++)
		give_turn();
	loop_settle();
	assert_int_equal(nodes.calls, 3);
	assert_int_equal(ending.count, 0);
	loop_close();
}

static void
a_turn_that_precedes_an_empty_response_is_used(void **state)
{
	struct ending ending;

	(void)state;
	start_take(&ending, RECIPE_FOREVER);
	loop_settle();
	give_turn();
	put("a");
	loop_settle();
	assert_ended(&ending, SYNOD_OK);
}

static void
the_next_take_inherits_the_turn_of_a_failed_one(void **state)
{
	struct ending failed, next;

	(void)state;
	start_take(&failed, RECIPE_FOREVER);
	start_take(&next, RECIPE_FOREVER);
	loop_settle();
	nodes.fail_with = SYNOD_NO_QUORUM;
	put("a");
	loop_settle();
	assert_ended(&failed, SYNOD_NO_QUORUM);
	assert_ended(&next, SYNOD_OK);
}

static void
takes_watch_the_children_if_a_member_lacks_the_scope(void **state)
{
	struct ending endings[3];

	(void)state;
	for (unsigned i = 0; i < 3; i++)
		start_take(&endings[i], RECIPE_FOREVER);
	loop_settle();
	back++; /* the refused watch misses an item */
	nodes.revision++;
	loop_tell(LIST_FIRST(&loop.watches),
	          &(struct synod_event){.kind = SYNOD_EVENT_END, .error = SYNOD_UNSUPPORTED});
	loop_settle();
	assert_ended(&endings[0], SYNOD_OK);
	put("a");
	put("b");
	loop_settle();
	assert_ended(&endings[1], SYNOD_OK);
	assert_ended(&endings[2], SYNOD_OK);
}

static void
assert_traced(const char *what, const char *path)
{
	(void)path;
	if (strcmp(what, "wait") != 0)
		assert_string_equal(traceparent_of_thread(), TRACEPARENT);
}

static void
requests_carry_the_traceparent_of_the_caller(void **state)
{
	struct ending ending;

	(void)state;
	put("a");
	synod_trace_use(TRACEPARENT);
	start_take(&ending, 0);
	synod_trace_use(NULL);
	nodes.meanwhile = assert_traced;
	loop_settle();
	assert_ended(&ending, SYNOD_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, loop_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(first_in_is_first_out),
		TEST(an_empty_queue_is_not_found),
		TEST(polling_an_empty_queue_only_reads),
		TEST(says_when_the_outcome_is_not_known),
		TEST(refuses_nonsense),
		TEST(many_takes_share_one_watch_and_are_served_in_order),
		TEST(concurrent_takes_do_not_compete_for_an_item),
		TEST(each_waiting_take_ends_for_its_own_reason),
		TEST(the_end_of_the_watch_ends_all_waiting_takes),
		TEST(a_take_asks_once_for_each_turn),
		TEST(a_turn_that_precedes_an_empty_response_is_used),
		TEST(the_next_take_inherits_the_turn_of_a_failed_one),
		TEST(takes_watch_the_children_if_a_member_lacks_the_scope),
		TEST(requests_carry_the_traceparent_of_the_caller),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
