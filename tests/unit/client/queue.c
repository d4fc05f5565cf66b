/* Queues over a small fake namespace. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <unistd.h>

#include "client/recipes/queue_arrivals.h"
#include "shared/protocol/recipe_nodes.h"
#include "tests/unit/client/fake_loop.h"

/* The queue has the items from FRONT up to BACK. */
static unsigned front, back;
static char values[1000][16];
static enum queue_retry retry;

static void
tell(enum synod_change_kind kind, const char *prefix, unsigned number)
{
	char path[64];
	const struct synod_change change = {
		.revision = ++nodes.revision, .path = path, .kind = kind};

	snprintf(path, sizeof path, "/q/%s%010u", prefix, number);
	if (loop.watch_count > 0)
		loop_tell(LIST_FIRST(&loop.watches),
		          &(struct synod_event){.kind = SYNOD_EVENT_CHANGES,
		                                .revision = change.revision,
		                                .changes = &change,
		                                .change_count = 1});
}

static void
put(const char *data)
{
	snprintf(values[back], sizeof values[0], "%s", data);
	nodes_write("/q/item-listed", NULL);
	tell(SYNOD_CREATED, "item-", back++);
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
		tell(SYNOD_DELETED, "item-", front++);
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

/* What the watch shows when another consumer claims the first item. */
static void
claim_elsewhere(void)
{
	tell(SYNOD_CREATED, "item+claim-", front);
	tell(SYNOD_DELETED, "item-", front);
	tell(SYNOD_CREATED, "item+data-", front++);
}

static void
take_it_first(const char *what, const char *path)
{
	(void)path;
	if (strcmp(what, "take") == 0 && front < back)
		tell(SYNOD_DELETED, "item-", front++);
}

static void
lose_a_race(void)
{
	loop_settle();
	nodes.meanwhile = take_it_first;
	put("lost");
	loop_settle();
	nodes.meanwhile = NULL;
	nodes.calls = 0;
}

static void
await_calls(unsigned count)
{
	while (nodes.calls < count)
		loop_fire_hook();
	loop_settle();
}

/* The second take inherits the pause, so that a loop with short waits backs off too. */
static void
a_handle_that_lost_a_race_pauses_until_it_gets_an_item(void **state)
{
	struct ending loser, paused, prompt;
	struct synod_cancel *cancel;

	(void)state;
	assert_int_equal(synod_cancel_new(&cancel), SYNOD_OK);
	synod_cancel_use(cancel);
	start_take(&loser, RECIPE_FOREVER);
	synod_cancel_use(NULL);
	lose_a_race();
	synod_cancel(cancel);
	synod_cancel_free(cancel);
	loop_settle();
	assert_ended(&loser, SYNOD_CANCELLED);

	start_take(&paused, 3600000);
	loop_settle();
	nodes.calls = 0;
	put("a");
	assert_int_equal(nodes.calls, 0);
	assert_in_range(loop.hook.delay_ms, 0, 64);
	await_calls(1);
	assert_ended(&paused, SYNOD_OK);

	start_take(&prompt, RECIPE_FOREVER);
	loop_settle();
	put("b");
	loop_settle();
	assert_ended(&prompt, SYNOD_OK);
}

static void
the_pause_stays_short_after_many_lost_races(void **state)
{
	struct ending ending;

	(void)state;
	start_take(&ending, RECIPE_FOREVER);
	lose_a_race();
	nodes.meanwhile = take_it_first;
	for (unsigned i = 1; i <= 10; i++) {
		put("lost");
		assert_in_range(loop.hook.delay_ms, 0, 64);
		await_calls(i);
	}
	assert_int_equal(ending.count, 0);
	loop_close();
}

static void
a_paused_take_asks_only_for_an_item_that_stays_free(void **state)
{
	struct ending ending;

	(void)state;
	start_take(&ending, RECIPE_FOREVER);
	lose_a_race();
	for (unsigned i = 0; i < 2 * ARRIVALS_MAX; i++) {
		put("acknowledged");
		claim_elsewhere();
		tell(SYNOD_DELETED, "item+claim-", front - 1);
		tell(SYNOD_DELETED, "item+data-", front - 1);
		tell(SYNOD_CREATED, "other-", i);
	}
	put("abandoned");
	claim_elsewhere();
	while (loop.hook.delay_ms != UINT_MAX)
		loop_fire_hook();
	assert_int_equal(nodes.calls, 0);
	tell(SYNOD_DELETED, "item+claim-", --front);
	await_calls(1);
	assert_ended(&ending, SYNOD_OK);
	assert_string_equal(ending.data, "abandoned");
}

static void
a_take_asks_again_when_the_events_may_hide_an_item(void **state)
{
	struct ending ending;

	(void)state;
	start_take(&ending, RECIPE_FOREVER);
	lose_a_race();
	for (unsigned i = 0; i <= ARRIVALS_MAX; i++) {
		put("in progress");
		claim_elsewhere();
	}
	await_calls(1);
	retry = QUEUE_RETRY_ON_CHANGE;
	loop_tell(LIST_FIRST(&loop.watches), &(struct synod_event){.kind = SYNOD_EVENT_STATE});
	assert_in_range(loop.hook.delay_ms, 0, 64);
	await_calls(2);
	tell(SYNOD_DELETED, "item+claim-", 1);
	tell(SYNOD_DELETED, "item+data-", 1);
	await_calls(3);
	assert_int_equal(ending.count, 0);
	loop_close();
}

static void
an_item_whose_event_precedes_the_empty_response_is_taken(void **state)
{
	struct ending waiting, trying;

	(void)state;
	start_take(&waiting, RECIPE_FOREVER);
	lose_a_race();
	nodes_delete("/q/item-listed");
	start_take(&trying, 0);
	loop_fire_hook();
	put("a");
	loop_settle();
	assert_ended(&trying, SYNOD_NOT_FOUND);
	await_calls(2);
	assert_ended(&waiting, SYNOD_OK);
}

static void
the_next_take_inherits_the_item_of_a_cancelled_one(void **state)
{
	struct ending cancelled, next;
	struct synod_cancel *cancel;

	(void)state;
	assert_int_equal(synod_cancel_new(&cancel), SYNOD_OK);
	synod_cancel_use(cancel);
	start_take(&cancelled, RECIPE_FOREVER);
	synod_cancel_use(NULL);
	start_take(&next, RECIPE_FOREVER);
	lose_a_race();
	put("a");
	synod_cancel(cancel);
	synod_cancel_free(cancel);
	await_calls(1);
	assert_ended(&cancelled, SYNOD_CANCELLED);
	assert_ended(&next, SYNOD_OK);
}

static void
closing_ends_a_paused_take(void **state)
{
	struct ending ending;

	(void)state;
	start_take(&ending, RECIPE_FOREVER);
	lose_a_race();
	tell(SYNOD_DELETED, "item+claim-", 7);
	loop_close();
	assert_ended(&ending, SYNOD_CLOSED);
}

static void
a_take_still_expires_after_a_pause(void **state)
{
	struct ending ending;

	(void)state;
	start_take(&ending, 200);
	lose_a_race();
	tell(SYNOD_DELETED, "item+claim-", 7);
	while (ending.count == 0)
		synod_dispatch(&nodes.handle);
	assert_ended(&ending, SYNOD_TIMEOUT);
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
		TEST(a_handle_that_lost_a_race_pauses_until_it_gets_an_item),
		TEST(the_pause_stays_short_after_many_lost_races),
		TEST(a_paused_take_asks_only_for_an_item_that_stays_free),
		TEST(a_take_asks_again_when_the_events_may_hide_an_item),
		TEST(an_item_whose_event_precedes_the_empty_response_is_taken),
		TEST(the_next_take_inherits_the_item_of_a_cancelled_one),
		TEST(closing_ends_a_paused_take),
		TEST(a_take_still_expires_after_a_pause),
		TEST(requests_carry_the_traceparent_of_the_caller),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
