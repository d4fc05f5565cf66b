/* Which connections keep their slots on the member's link. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/gateway/http/link_slots.h"
#include "shared/net/budget.h"

#define NOW_MS 1000

static struct peer {
	struct stream stream; /* first */
	struct budget_account account;
	enum stream_delay delay;
} peers[LINK_SLOT_COUNT];
static struct link_slots slots;

static size_t
unacknowledged(struct stream *stream, enum stream_delay *delay)
{
	*delay = ((struct peer *)stream)->delay;
	return *delay != STREAM_DELAY_NONE;
}

/* Each peer takes a slot, and the first one waits for the interface. */
static int
fill(void **state)
{
	static const struct transport_ops ops = {.unacknowledged = unacknowledged};

	(void)state;
	slots = (struct link_slots){0};
	for (struct peer *peer = peers; peer < peers + LINK_SLOT_COUNT; peer++) {
		peer->stream.ops = &ops;
		peer->stream.account = &peer->account;
		peer->account.socket = &peer->stream;
		peer->delay = peer == peers ? STREAM_DELAY_INTERFACE : STREAM_DELAY_NETWORK;
		assert_true(link_slots_have_room(&slots, NOW_MS));
		link_slots_take(&slots, &peer->stream);
	}
	assert_false(link_slots_have_room(&slots, NOW_MS));
	return 0;
}

static void
only_a_chunk_on_its_way_keeps_a_slot(void **state)
{
	(void)state;
	peers[1].delay = STREAM_DELAY_NONE;
	peers[2].delay = STREAM_DELAY_PEER;
	peers[3].delay = STREAM_DELAY_UNREACHABLE;
	assert_true(link_slots_have_room(&slots, NOW_MS));
	assert_int_equal(slots.count, LINK_SLOT_COUNT - 3);
}

static void
slow_links_elsewhere_keep_no_slot(void **state)
{
	(void)state;
	peers[0].delay = STREAM_DELAY_NETWORK;
	assert_false(link_slots_have_room(&slots, NOW_MS + 10));
	assert_true(link_slots_have_room(&slots, NOW_MS + 1000));
	assert_int_equal(slots.count, 0);
}

static void
a_connection_holds_one_slot(void **state)
{
	(void)state;
	link_slots_release(&slots, &peers[1].stream);
	link_slots_take(&slots, &peers[0].stream);
	assert_true(link_slots_have_room(&slots, NOW_MS));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(only_a_chunk_on_its_way_keeps_a_slot, fill),
		cmocka_unit_test_setup(slow_links_elsewhere_keep_no_slot, fill),
		cmocka_unit_test_setup(a_connection_holds_one_slot, fill),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
