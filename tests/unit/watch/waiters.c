/* QUEUE watches: how many turns free items cause, for whom, and when. */
#include "tests/unit/watch/listening.h"

#define WAITERS 100
#define TICK_MS 100

static uint64_t now_ms;
static unsigned turns_of[PEERS][WAITERS + 1];

static int
wait_at(struct bench *bench, unsigned peer, uint64_t number)
{
	return start_watch(bench, peer,
	                   (struct watch_request){number, slice_of("/q"), WATCH_QUEUE, 0, 1, 0});
}

static void
add_waiters(struct bench *bench)
{
	for (unsigned number = 1; number <= WAITERS; number++)
		assert_int_equal(wait_at(bench, 0, number), SYNOD_OK);
}

static bool
has_work(const struct bench *bench)
{
	return watches_want_to_catch_up(bench->watches, bench->fixture.slot);
}

/* Return the number of turns that PEER has got since the last call, and note them in turns_of. */
static unsigned
turns(struct bench *bench, unsigned peer)
{
	unsigned count = 0;
	struct frame frame;

	while (has_work(bench))
		assert_int_equal(watches_catch_up(bench->watches, bench->fixture.namespace),
		                 SYNOD_OK);
	flusher_flush(&bench->flusher);
	memset(turns_of[peer], 0, sizeof turns_of[peer]);
	while (sink_frame(&bench->peers[peer].sink, &frame)) {
		struct event event;

		assert_int_equal(event_decode(frame.body, &event), SYNOD_OK);
		if (event.kind == EVENT_MARK)
			continue;
		assert_int_equal(event.kind, EVENT_STATE);
		assert_int_equal(event.item_count, 0);
		turns_of[peer][event.watch]++;
		count++;
	}
	return count;
}

static unsigned
turns_within(struct bench *bench, unsigned peer, unsigned duration_ms)
{
	unsigned count = 0;

	for (unsigned i = 0; i < duration_ms / TICK_MS; i++) {
		watches_tick(bench->watches, now_ms += TICK_MS);
		count += turns(bench, peer);
	}
	return count;
}

static int
set_up(void **state)
{
	now_ms = 0;
	return bench_set_up(state);
}

static int
put_unpublished(struct bench *bench)
{
	return write_node(&bench->fixture, OP_CREATE, OP_SEQUENTIAL | OP_PARENTS, "/q/item-", "");
}

static void
put_items(struct bench *bench, unsigned count)
{
	while (count-- > 0)
		publish(bench, put_unpublished(bench));
}

static void
consume(struct bench *bench, uint8_t op)
{
	publish(bench, write_node(&bench->fixture, op, 0, "/q", NULL));
}

static void
each_item_gives_one_turn_to_the_longest_waiter(void **state)
{
	struct bench *bench = *state;

	put_node(bench, "/q", "");
	add_waiters(bench);
	assert_int_equal(turns_within(bench, 0, 1000), 0);
	for (unsigned number = 1; number <= 3; number++) {
		put_items(bench, 1);
		assert_int_equal(turns(bench, 0), 1);
		assert_int_equal(turns_of[0][number], 1);
		assert_int_equal(turns_within(bench, 0, TICK_MS), 0);
		consume(bench, OP_CLAIM);
		assert_int_equal(turns_within(bench, 0, 1000), 0);
	}
	/* Between two checks, one item goes and another comes. */
	put_items(bench, 1);
	assert_int_equal(turns(bench, 0), 1);
	consume(bench, OP_TAKE);
	put_items(bench, 1);
	assert_int_equal(turns(bench, 0), 1);
}

static void
other_writes_cause_no_check(void **state)
{
	struct bench *bench = *state;

	put_items(bench, 1);
	add_waiters(bench);
	turns(bench, 0);
	put_node(bench, "/other/item-0000000000", "");
	put_node(bench, "/q/note", "");
	put_node(bench, "/q/note/item-0000000000", "");
	assert_false(has_work(bench));
}

static void
a_burst_wakes_every_waiter_at_once(void **state)
{
	struct bench *bench = *state;

	put_items(bench, 1);
	add_waiters(bench);
	assert_int_equal(turns(bench, 0), 1);
	put_items(bench, 1000);
	assert_int_equal(turns(bench, 0), WAITERS);
	for (unsigned number = 1; number <= WAITERS; number++)
		assert_int_equal(turns_of[0][number], 1);
}

static void
a_shared_watch_gets_turns_while_a_backlog_lasts(void **state)
{
	struct bench *bench = *state;

	put_items(bench, 200);
	assert_int_equal(wait_at(bench, 0, 1), SYNOD_OK);
	for (unsigned left = 200, count; left > 0; left -= count) {
		count = turns(bench, 0);
		assert_in_range(count, 1, 16);
		for (unsigned i = 0; i < count; i++)
			consume(bench, OP_TAKE);
	}
	assert_int_equal(turns_within(bench, 0, 1000), 0);
}

static void
unused_turns_spread_to_all_and_then_become_rare(void **state)
{
	struct bench *bench = *state;

	put_items(bench, 1);
	add_waiters(bench);
	assert_int_equal(turns(bench, 0), 1);
	assert_int_equal(turns_within(bench, 0, 800), 4 + 16 + 64 + WAITERS);
	turns_within(bench, 0, 30'000);
	assert_int_equal(turns_within(bench, 0, 60'000), 6 * WAITERS);
	put_items(bench, 1);
	assert_int_equal(turns(bench, 0), 1);
	assert_int_equal(turns_within(bench, 0, 200), WAITERS);
}

static void
the_turn_of_a_closed_watch_passes_on(void **state)
{
	struct bench *bench = *state;

	put_items(bench, 1);
	assert_int_equal(wait_at(bench, 0, 1), SYNOD_OK);
	assert_int_equal(wait_at(bench, 1, 1), SYNOD_OK);
	assert_int_equal(turns(bench, 1), 0);
	watches_forget(bench->watches, bench->peers[0].sink.connection->id);
	assert_int_equal(turns(bench, 1), 1);
}

static void
the_end_of_a_claim_gives_a_turn_if_an_item_stays(void **state)
{
	struct bench *bench = *state;

	put_items(bench, 1);
	consume(bench, OP_CLAIM);
	add_waiters(bench);
	assert_int_equal(turns(bench, 0), 0);
	delete_tree(bench, "/q/item+claim-0000000000");
	assert_int_equal(turns(bench, 0), 1);
	consume(bench, OP_CLAIM);
	/* A restore can add a twin, which the claim covers too. */
	put_node(bench, "/q/item-0000000000", "");
	assert_int_equal(turns(bench, 0), 0);
	delete_tree(bench, "/q/item+data-0000000000");
	delete_tree(bench, "/q/item+claim-0000000000");
	assert_int_equal(turns(bench, 0), 1);
}

static void
items_of_a_snapshot_give_turns(void **state)
{
	struct bench *bench = *state;

	put_node(bench, "/q", "");
	add_waiters(bench);
	assert_int_equal(turns(bench, 0), 0);
	assert_int_equal(put_unpublished(bench), SYNOD_OK);
	assert_int_equal(put_unpublished(bench), SYNOD_OK);
	watches_skip(bench->watches, bench->fixture.slot);
	assert_int_equal(turns(bench, 0), 2);
}

static void
a_tombstone_ends_the_turns(void **state)
{
	struct bench *bench = *state;

	put_items(bench, 2 * NAMESPACE_CUT_NODES);
	add_waiters(bench);
	assert_int_equal(turns(bench, 0), WAITERS);
	delete_tree(bench, "/q");
	assert_int_equal(turns_within(bench, 0, 1000), 0);
	put_items(bench, 1);
	assert_int_equal(turns(bench, 0), 1);
}

static void
set_rule(struct bench *bench, const char *path, const char *user, const char *rights)
{
	grant(&bench->fixture, path, user, rights);
	publish(bench, SYNOD_OK);
}

static void
only_users_who_may_see_an_item_get_its_turn(void **state)
{
	struct bench *bench = *state;
	struct person root = {.name = "root"};

	close_ensemble(&bench->fixture, &root);
	strcpy(bench->peers[0].client.user, "ann");
	strcpy(bench->peers[1].client.user, "root");
	set_rule(bench, "/q", "ann", "read");
	assert_int_equal(wait_at(bench, 0, 1), SYNOD_DENIED);
	set_rule(bench, "/q", "ann", "read,watch");
	set_rule(bench, "/q/item-0000000000", "ann", "none");
	assert_int_equal(wait_at(bench, 0, 1), SYNOD_OK);
	assert_int_equal(wait_at(bench, 1, 1), SYNOD_OK);
	put_items(bench, 1);
	assert_int_equal(turns(bench, 1), 1);
	assert_int_equal(turns_within(bench, 0, 5000), 0);
	watches_forget(bench->watches, bench->peers[1].sink.connection->id);
	assert_int_equal(turns(bench, 0), 0);
	set_rule(bench, "/q/item-0000000000", "ann", "read,watch");
	assert_int_equal(turns(bench, 0), 1);
	set_rule(bench, "/q", "ann", "none");
	assert_heard(bench, 0, "DENIED");
}

static void
an_acl_that_hides_the_queue_ends_the_watch(void **state)
{
	struct bench *bench = *state;

	put_node(bench, "/q", "");
	assert_int_equal(wait_at(bench, 0, 1), SYNOD_OK);
	assert_heard(bench, 0, "");
	write_acl(bench, OP_SET_ACL, "/q", SECRET_ACL);
	put_items(bench, 1);
	assert_heard(bench, 0, "DENIED");
	assert_int_equal(wait_at(bench, 0, 2), SYNOD_DENIED);
}

static void
an_initial_state_has_no_items(void **state)
{
	const struct watch_request request = {1, slice_of("/q"), WATCH_QUEUE, WATCH_INITIAL, 0, 0};
	struct bench *bench = *state;

	put_node(bench, "/q/note", "");
	assert_int_equal(start_watch(bench, 0, request), SYNOD_OK);
	assert_heard(bench, 0, "state");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, bench_tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(each_item_gives_one_turn_to_the_longest_waiter),
		TEST(other_writes_cause_no_check),
		TEST(a_burst_wakes_every_waiter_at_once),
		TEST(a_shared_watch_gets_turns_while_a_backlog_lasts),
		TEST(unused_turns_spread_to_all_and_then_become_rare),
		TEST(the_turn_of_a_closed_watch_passes_on),
		TEST(the_end_of_a_claim_gives_a_turn_if_an_item_stays),
		TEST(items_of_a_snapshot_give_turns),
		TEST(a_tombstone_ends_the_turns),
		TEST(only_users_who_may_see_an_item_get_its_turn),
		TEST(an_acl_that_hides_the_queue_ends_the_watch),
		TEST(an_initial_state_has_no_items),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
