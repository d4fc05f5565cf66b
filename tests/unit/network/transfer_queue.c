/* The turns of large transfers, on simulated links. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/param.h>

#include <cmocka.h>

#include "server/network/transfer_queue.h"
#include "shared/net/budget.h"
#include "tests/support/sink.h"

#define MB           ((size_t)1000000)
#define CLIENT_COUNT 100
#define STEP_MS      20
#define UNLIMITED    (1000 * MB)

struct peer {
	struct sink sink; /* first */
	struct budget_account account;
	size_t rate_bytes; /* of its own link, per second */
	enum stream_delay delay;
	size_t message_bytes;
	unsigned wanted; /* messages that have not been written */
	size_t queued_bytes;
	uint64_t written_ms;
	uint64_t slowest_ms; /* from the write of a message to its arrival */
};

static struct peer peers[CLIENT_COUNT];
static struct transfer_queue *queue;
static size_t shared_rate_bytes;
static size_t most_moving;
static uint64_t now_ms;

static uint64_t
read_clock(struct clock *clock)
{
	(void)clock;
	return now_ms * 1000;
}

static size_t
unacknowledged(struct stream *stream, enum stream_delay *delay)
{
	const struct peer *peer = (struct peer *)stream;

	*delay = peer->delay;
	return peer->queued_bytes;
}

static int
set_up(void **state)
{
	static const struct clock_ops clock_ops = {.now_us = read_clock};
	static struct clock clock = {&clock_ops};
	static struct transport_ops ops;

	(void)state;
	now_ms = 1000000;
	shared_rate_bytes = UNLIMITED;
	most_moving = 0;
	queue = transfer_queue_new(&clock);
	for (struct peer *peer = peers; peer < peers + CLIENT_COUNT; peer++) {
		*peer = (struct peer){.rate_bytes = UNLIMITED,
		                      .delay = STREAM_DELAY_NETWORK,
		                      .message_bytes = MB};
		sink_init(&peer->sink);
		ops = *peer->sink.base.ops;
		ops.unacknowledged = unacknowledged;
		peer->sink.base.ops = &ops;
		peer->sink.base.account = &peer->account;
		peer->account.socket = &peer->sink.base;
	}
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	transfer_queue_free(queue);
	for (unsigned i = 0; i < CLIENT_COUNT; i++)
		sink_fini(&peers[i].sink);
	return 0;
}

static bool
is_moving(const struct peer *peer)
{
	return peer->queued_bytes > 0 &&
	       (peer->delay == STREAM_DELAY_NETWORK || peer->delay == STREAM_DELAY_INTERFACE);
}

static void
step(void)
{
	size_t moving = 0;

	for (struct peer *peer = peers; peer < peers + CLIENT_COUNT; peer++) {
		while (peer->wanted > 0 &&
		       transfer_queue_admits(queue, peer->sink.connection, peer->message_bytes)) {
			peer->wanted--;
			peer->queued_bytes += peer->message_bytes;
			peer->written_ms = now_ms;
			transfer_queue_note_write(queue, peer->sink.connection,
			                          peer->message_bytes);
		}
		moving += is_moving(peer);
	}
	most_moving = MAX(most_moving, moving);
	now_ms += STEP_MS;
	for (struct peer *peer = peers; moving > 0 && peer < peers + CLIENT_COUNT; peer++) {
		size_t bytes = MIN(peer->rate_bytes, shared_rate_bytes / moving) * STEP_MS / 1000;

		if (!is_moving(peer))
			continue;
		peer->queued_bytes -= MIN(bytes, peer->queued_bytes);
		peer->slowest_ms = MAX(peer->slowest_ms, now_ms - peer->written_ms);
	}
	if (now_ms % 100 == 0)
		transfer_queue_tick(queue);
}

/* Return the time until COUNT peers, from FIRST on, have received all that they want. */
static uint64_t
finish(unsigned first, unsigned count)
{
	uint64_t began_ms = now_ms;

	for (const struct peer *peer = peers + first; peer < peers + first + count; peer++) {
		while (peer->wanted > 0 || peer->queued_bytes > 0) {
			assert_true(now_ms < began_ms + 600000);
			step();
		}
	}
	return now_ms - began_ms;
}

static void
want(unsigned first, unsigned count, unsigned messages, size_t rate_bytes)
{
	for (struct peer *peer = peers + first; peer < peers + first + count; peer++) {
		peer->wanted = messages;
		peer->rate_bytes = rate_bytes;
	}
}

static void
a_slow_shared_link_stays_busy_and_delivers_each_message_quickly(void **state)
{
	(void)state;
	shared_rate_bytes = 20 * MB / 8;
	want(0, CLIENT_COUNT, 2, UNLIMITED);
	assert_in_range(finish(0, CLIENT_COUNT), 80000, 84000);
	for (unsigned i = 0; i < CLIENT_COUNT; i++)
		assert_in_range(peers[i].slowest_ms, 400, 2500);
}

static void
clients_that_pipeline_their_reads_advance_together(void **state)
{
	(void)state;
	shared_rate_bytes = 32 * MB / 8;
	for (unsigned i = 0; i < 12; i++)
		peers[i].message_bytes = MB / 10;
	want(0, 8, 1000, UNLIMITED);
	for (unsigned i = 0; i < 20000 / STEP_MS; i++) {
		if (i == 5000 / STEP_MS)
			want(8, 4, 1000, UNLIMITED);
		step();
		for (unsigned k = 0; i >= 7000 / STEP_MS && k < 12; k++)
			assert_true(now_ms - peers[k].written_ms < 2000);
	}
}

static void
load_through_full_interface(size_t message_bytes)
{
	shared_rate_bytes = 100 * MB / 8;
	for (unsigned i = 0; i < 10; i++) {
		peers[i].delay = STREAM_DELAY_INTERFACE;
		peers[i].message_bytes = message_bytes;
	}
	want(0, 10, (unsigned)(10 * MB / message_bytes), UNLIMITED);
	finish(0, 10);
}

static void
few_large_values_share_a_full_interface(void **state)
{
	(void)state;
	load_through_full_interface(MB - 100000);
	assert_int_equal(most_moving, 2); /* with one, the link would be idle between them */
}

static void
few_states_share_a_full_interface(void **state)
{
	(void)state;
	load_through_full_interface(MB / 10);
	assert_in_range(most_moving, 3, 4);
}

static void
the_interface_counts_as_full_while_lost_packets_are_resent(void **state)
{
	(void)state;
	shared_rate_bytes = 20 * MB / 8;
	for (unsigned i = 0; i < 10; i++)
		peers[i].delay = STREAM_DELAY_INTERFACE;
	want(0, 10, 1, UNLIMITED);
	step();
	peers[0].delay = STREAM_DELAY_NETWORK;
	while (peers[0].queued_bytes > MB / 5)
		step();
	assert_int_equal(most_moving, 1);
}

static void
a_fast_link_is_soon_full(void **state)
{
	(void)state;
	shared_rate_bytes = 1000 * MB / 8;
	want(0, CLIENT_COUNT, 10, UNLIMITED);
	assert_in_range(finish(0, CLIENT_COUNT), 8000, 8600);
}

static void
one_client_fills_its_link_with_little_in_transit(void **state)
{
	(void)state;
	peers[0].message_bytes = 70000;
	want(0, 1, 100, MB / 8);
	for (unsigned i = 0; i < 56000 / STEP_MS; i++) {
		step();
		assert_true(peers[0].queued_bytes < 140000);
	}
	assert_true(finish(0, 1) < 1000);
}

static void
clients_with_slow_links_of_their_own_are_served_together(void **state)
{
	(void)state;
	want(0, CLIENT_COUNT, 1, MB / 2);
	assert_true(finish(0, CLIENT_COUNT) < 16000); /* in turn they would need 200 s */
}

static void
slow_clients_do_not_delay_a_fast_one(void **state)
{
	(void)state;
	want(1, 8, 1000, MB / 3);
	peers[0].message_bytes = 300000;
	step();
	want(0, 1, 1, UNLIMITED);
	assert_true(finish(0, 1) < 100);
	for (unsigned i = 0; i < 30000 / STEP_MS; i++)
		step();
	peers[0].message_bytes = MB;
	want(0, 1, 100, UNLIMITED);
	assert_true(finish(0, 1) < 1000);
}

static void
assert_that_others_pass(enum stream_delay delay)
{
	want(0, CLIENT_COUNT, 1, UNLIMITED);
	for (unsigned i = 0; i < CLIENT_COUNT - 1; i++)
		peers[i].delay = delay;
	assert_true(finish(CLIENT_COUNT - 1, 1) < 200);
}

static void
clients_that_do_not_read_delay_no_other(void **state)
{
	(void)state;
	assert_that_others_pass(STREAM_DELAY_PEER);
}

static void
unreachable_clients_delay_no_other(void **state)
{
	(void)state;
	assert_that_others_pass(STREAM_DELAY_UNREACHABLE);
}

static void
a_small_message_never_waits(void **state)
{
	(void)state;
	want(0, CLIENT_COUNT, 1, MB);
	step();
	for (unsigned i = 0; i < CLIENT_COUNT; i++) {
		assert_false(transfer_queue_is_open(queue, peers[i].sink.connection));
		assert_true(
			transfer_queue_admits(queue, peers[i].sink.connection, BUDGET_ORDINARY));
	}
}

static void
a_client_that_stops_asking_is_passed_over(void **state)
{
	(void)state;
	want(0, CLIENT_COUNT, 1, UNLIMITED);
	step();
	want(0, CLIENT_COUNT - 1, 0, UNLIMITED);
	assert_true(finish(CLIENT_COUNT - 1, 1) < 200);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_slow_shared_link_stays_busy_and_delivers_each_message_quickly),
		TEST(clients_that_pipeline_their_reads_advance_together),
		TEST(few_large_values_share_a_full_interface),
		TEST(few_states_share_a_full_interface),
		TEST(the_interface_counts_as_full_while_lost_packets_are_resent),
		TEST(a_fast_link_is_soon_full),
		TEST(one_client_fills_its_link_with_little_in_transit),
		TEST(clients_with_slow_links_of_their_own_are_served_together),
		TEST(slow_clients_do_not_delay_a_fast_one),
		TEST(clients_that_do_not_read_delay_no_other),
		TEST(unreachable_clients_delay_no_other),
		TEST(a_small_message_never_waits),
		TEST(a_client_that_stops_asking_is_passed_over),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
