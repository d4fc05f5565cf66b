/*
 * Arriving bytes show that a member is alive.  The members move behind links that need several
 * election timeouts for one value, and the clients write such values, one at a time and as a burst
 * of small ones.  The leader must stay, no link may close, and no member may send its clients away.
 * Then the leader is cut off in the middle of a value: the part that has arrived must not keep the
 * others from replacing it.
 */
#include "client/synod.h"
#include "server/member/request/requests.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/network.h"
#include "tests/sim/sites.h"

#define ROUND_TRIP_US UINT64_C(150000)
#define BYTES_PER_S   40000
#define LARGE_BYTES   60000
#define SMALL_BYTES   300
#define SMALL_COUNT   150
#define ROUNDS        4 /* the last but one is the burst */

#define SETTLE_US     (7 * SECOND_US)
#define PAUSE_US      (11 * SECOND_US) /* the members forget the delays that they have seen */
#define CUT_AFTER_US  SECOND_US
#define REPLACED_US   (8 * SECOND_US)

struct check_receiving {
	struct world *world;
	struct host *leader;
	struct ballot ballot;
	uint64_t links[MEMBERS_LIMIT]; /* the ids of the leader's connections */
	unsigned round, outstanding;
	uint64_t next_us;
	uint64_t cut_us; /* 0: the leader has not been cut off */
};

static void
on_written(void *context, const struct synod_result *result)
{
	struct check_receiving *check = context;

	if (result->error != SYNOD_OK)
		world_fail(check->world, "receiving", "a write over slow links failed: %s",
		           error_name(result->error));
	check->outstanding--;
	check->next_us = check->world->now_us + PAUSE_US;
}

static void
put(struct check_receiving *check, size_t size)
{
	static const uint8_t data[LARGE_BYTES];
	const struct synod_write_options options = {
		.call = {.done = on_written, .context = check, .timeout_ms = 60000}};
	unsigned client = check->round % 2 == 0 ? 0 : CLIENTS_LIMIT - 1;
	struct host *host = check->world->hosts[MEMBERS_LIMIT + client];

	check->outstanding++;
	CHECK(synod_put(host->handle, "/large", data, size, &options, NULL) == SYNOD_OK);
	host_wake(host);
}

static uint64_t
link_id(const struct check_receiving *check, unsigned index)
{
	const struct member *other = check->world->hosts[index]->member;
	struct connection *link =
		links_connection(check->leader->member->links, other->identity.self);
	uint64_t id = link != NULL ? link->id : 0;

	connection_release(link);
	return id;
}

static void
note_leader(struct check_receiving *check)
{
	check->leader = sites_leader(check->world);
	if (check->leader == NULL)
		return;
	check->ballot = check->leader->member->view.ballot;
	for (unsigned i = 0; i < check->world->options.members; i++)
		check->links[i] = link_id(check, i);
}

static void
expect_same_leader(const struct check_receiving *check)
{
	struct world *world = check->world;
	const struct paxos_view *view = &check->leader->member->view;

	if (!view->is_serving || !ballot_equal(view->ballot, check->ballot))
		world_fail(world, "receiving", "%s lost its leadership to a slow value",
		           check->leader->name);
	for (unsigned i = 0; i < world->options.members; i++) {
		if (link_id(check, i) != check->links[i])
			world_fail(world, "receiving", "the link to %s closed during a slow value",
			           world->hosts[i]->name);
		if (requests_handler.away_ms(world->hosts[i]->member) >= AWAY_NOTICE_MS)
			world_fail(world, "receiving",
			           "%s sends its clients away during a slow value",
			           world->hosts[i]->name);
	}
}

static void
write_next(struct check_receiving *check)
{
	check->round++;
	check->world->statistics.slow_values++;
	check->next_us = check->world->now_us + CUT_AFTER_US;
	if (check->round != ROUNDS - 1)
		put(check, LARGE_BYTES);
	for (unsigned i = 0; check->round == ROUNDS - 1 && i < SMALL_COUNT; i++)
		put(check, SMALL_BYTES);
}

/* Return true while the leader has a value that is not chosen. */
static bool
is_replicating(const struct check_receiving *check)
{
	return check->leader->member->view.length > check->leader->member->view.chosen;
}

static void
cut_off_leader(struct check_receiving *check)
{
	struct world *world = check->world;

	world_trace(world, check->leader, "is cut off in the middle of a value");
	check->cut_us = world->now_us;
	for (unsigned i = 0; i < world->options.members; i++) {
		network_block(world->network, check->leader->index, i, true);
		network_block(world->network, i, check->leader->index, true);
	}
}

/* Return true when another member leads, and the interrupted write has succeeded. */
static bool
await_successor(struct check_receiving *check)
{
	struct world *world = check->world;
	const struct host *leader = sites_leader(world);

	if (check->leader != NULL && leader != NULL && leader != check->leader) {
		network_unblock_all(world->network);
		check->leader = NULL;
	}
	if (check->leader != NULL && world->now_us > check->cut_us + REPLACED_US)
		world_fail(world, "receiving", "%s is cut off, and has not been replaced",
		           check->leader->name);
	return check->leader == NULL && check->outstanding == 0;
}

static struct check_receiving *
begin(struct world *world)
{
	struct check_receiving *check = check_calloc(1, sizeof *check);

	check->world = world;
	check->next_us = world->now_us + SETTLE_US;
	sites_prefer(world, "nowhere"); /* the leader must have no reason to move */
	world_trace(world, NULL, "the members move apart");
	network_set_distance(world->network, ROUND_TRIP_US / 2, BYTES_PER_S);
	return check;
}

bool
check_receiving_advance(struct world *world, void **state)
{
	struct check_receiving *check = *state != NULL ? *state : begin(world);
	bool is_due = world->now_us >= check->next_us;

	*state = check;
	if (check->cut_us != 0)
		return await_successor(check);
	if (check->leader == NULL && is_due)
		note_leader(check);
	if (check->leader == NULL)
		return false;
	expect_same_leader(check);
	if (is_due && check->round < ROUNDS && check->outstanding == 0)
		write_next(check);
	else if (is_due && check->round == ROUNDS && is_replicating(check))
		cut_off_leader(check);
	return false;
}
