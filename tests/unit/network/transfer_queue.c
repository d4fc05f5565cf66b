/* The limits of large transfers, on simulated links. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/param.h>

#include <cmocka.h>

#include "server/network/client/transfer_queue.h"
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
static unsigned timer_delay_ms; /* 0: it was not set */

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

static void
set_timer(struct timer *timer, unsigned delay_ms)
{
	(void)timer;
	timer_delay_ms = delay_ms;
}

static int
set_up(void **state)
{
	static const struct clock_ops clock_ops = {.now_us = read_clock};
	static struct clock clock = {&clock_ops};
	static struct transport_ops ops;
	static struct timer timer = {&ops};

	(void)state;
	now_ms = 1000000;
	shared_rate_bytes = UNLIMITED;
	most_moving = 0;
	timer_delay_ms = 0;
	queue = transfer_queue_new(&clock, &timer);
	for (struct peer *peer = peers; peer < peers + CLIENT_COUNT; peer++) {
		*peer = (struct peer){.rate_bytes = UNLIMITED,
		                      .delay = STREAM_DELAY_NETWORK,
		                      .message_bytes = MB};
		sink_init(&peer->sink);
		ops = *peer->sink.base.ops;
		ops.unacknowledged = unacknowledged;
		ops.timer_set = set_timer;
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
	return peer->queued_bytes > 0 && peer->delay != STREAM_DELAY_PEER &&
	       peer->delay != STREAM_DELAY_UNREACHABLE;
}

static bool
write_if_admitted(struct peer *peer)
{
	if (peer->wanted == 0 ||
	    !transfer_queue_admits(queue, peer->sink.connection, peer->message_bytes))
		return false;
	peer->wanted--;
	peer->queued_bytes += peer->message_bytes;
	peer->written_ms = now_ms;
	transfer_queue_note_write(queue, peer->sink.connection, peer->message_bytes);
	return true;
}

static void
step(void)
{
	size_t moving = 0;

	for (struct peer *peer = peers; peer < peers + CLIENT_COUNT; peer++) {
		while (write_if_admitted(peer))
			continue;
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
report(enum stream_delay delay)
{
	for (unsigned i = 0; i < CLIENT_COUNT; i++)
		peers[i].delay = delay;
}

static void
a_full_interface_stays_busy_and_delivers_each_message_quickly(void **state)
{
	(void)state;
	shared_rate_bytes = 20 * MB / 8;
	report(STREAM_DELAY_LEAVING);
	want(0, CLIENT_COUNT, 2, UNLIMITED);
	assert_in_range(finish(0, CLIENT_COUNT), 80000, 84000);
	for (unsigned i = 0; i < CLIENT_COUNT; i++)
		assert_in_range(peers[i].slowest_ms, 400, 500);
}

static void
clients_that_pipeline_their_reads_advance_together(void **state)
{
	(void)state;
	shared_rate_bytes = 32 * MB / 8;
	report(STREAM_DELAY_INTERFACE);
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
three_small_messages_share_a_full_interface(void **state)
{
	(void)state;
	shared_rate_bytes = 24 * MB / 8;
	report(STREAM_DELAY_INTERFACE);
	for (unsigned i = 0; i < 10; i++)
		peers[i].message_bytes = MB / 10;
	want(0, 10, 10, UNLIMITED);
	finish(0, 10);
	assert_int_equal(most_moving, 3);
}

static void
the_interface_counts_as_full_while_lost_packets_are_resent(void **state)
{
	(void)state;
	shared_rate_bytes = 20 * MB / 8;
	report(STREAM_DELAY_INTERFACE);
	want(0, 10, 1, UNLIMITED);
	while (peers[0].wanted > 0 || peers[0].queued_bytes > MB * 4 / 5)
		step();
	peers[0].delay = STREAM_DELAY_NETWORK;
	while (peers[0].queued_bytes > MB / 5)
		step();
	assert_int_equal(most_moving, 1);
}

static void
packets_that_only_pass_the_interface_delay_others_for_one_poll(void **state)
{
	(void)state;
	report(STREAM_DELAY_LEAVING);
	want(0, 2, 1, 1000);
	assert_true(write_if_admitted(&peers[0]));
	assert_false(write_if_admitted(&peers[1]));
	assert_int_equal(timer_delay_ms, 1);
	now_ms++;
	peers[0].delay = STREAM_DELAY_NETWORK;
	assert_true(write_if_admitted(&peers[1]));
}

static void
a_full_interface_does_not_delay_the_clients_of_another(void **state)
{
	(void)state;
	report(STREAM_DELAY_INTERFACE);
	peers[0].account.interface = 1;
	want(1, CLIENT_COUNT - 1, 1, MB);
	step();
	assert_int_equal(most_moving, 1);
	want(0, 1, 1, UNLIMITED);
	assert_true(transfer_queue_is_open(queue, peers[0].sink.connection));
	assert_true(write_if_admitted(&peers[0]));
}

static void
a_first_small_message_passes_larger_ones(void **state)
{
	(void)state;
	report(STREAM_DELAY_INTERFACE);
	peers[1].message_bytes = 20 * MB;
	want(1, CLIENT_COUNT - 1, 1, MB);
	step();
	peers[0].message_bytes = MB / 10;
	want(0, 1, 1, UNLIMITED);
	assert_true(write_if_admitted(&peers[0]));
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
	assert_int_equal(finish(0, CLIENT_COUNT), 2000);
}

static void
a_slow_site_never_delays_another_client(void **state)
{
	(void)state;
	shared_rate_bytes = 2 * MB / 8;
	want(1, CLIENT_COUNT - 1, 2, UNLIMITED);
	for (unsigned i = 0; i < 1000; i++) {
		step();
		assert_true(transfer_queue_is_open(queue, peers[0].sink.connection));
		want(0, 1, 1, UNLIMITED);
		assert_true(write_if_admitted(&peers[0]));
		peers[0].queued_bytes = 0;
	}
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
	report(STREAM_DELAY_INTERFACE);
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
	report(STREAM_DELAY_INTERFACE);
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
		TEST(a_full_interface_stays_busy_and_delivers_each_message_quickly),
		TEST(clients_that_pipeline_their_reads_advance_together),
		TEST(three_small_messages_share_a_full_interface),
		TEST(the_interface_counts_as_full_while_lost_packets_are_resent),
		TEST(packets_that_only_pass_the_interface_delay_others_for_one_poll),
		TEST(a_full_interface_does_not_delay_the_clients_of_another),
		TEST(a_first_small_message_passes_larger_ones),
		TEST(one_client_fills_its_link_with_little_in_transit),
		TEST(clients_with_slow_links_of_their_own_are_served_together),
		TEST(a_slow_site_never_delays_another_client),
		TEST(clients_that_do_not_read_delay_no_other),
		TEST(unreachable_clients_delay_no_other),
		TEST(a_small_message_never_waits),
		TEST(a_client_that_stops_asking_is_passed_over),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
