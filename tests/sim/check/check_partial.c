/*
 * Faults that affect a member only in part, one after the other.  Packet loss is modelled as TCP
 * shows it: a link holds its bytes back, each time for longer, and then delivers them all.
 *
 *   1. The leader's links do that.  It must be replaced, although it is heard again each time.
 *   2. A minority is down, and all other links pause for up to two timeouts.  The leader must stay.
 *   3. A follower waits for its slow journal, as before a backup, and its link fails for 3 s of
 *      every 4.  It must not be ready while it has not applied for 5 s what it knows to be chosen.
 *   4. A member is stopped.  That takes at most 5 s, and no client loses its connection.
 */
#include "client/api/handle.h"
#include "server/executor/internal.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/network.h"
#include "tests/sim/oracle.h"
#include "tests/sim/sites.h"

#define SETTLE_US    (12 * SECOND_US) /* the members forget the delays that they have seen */
#define SLOW_SYNC_US (3500 * UINT64_C(1000))
#define FLAPS        5
#define STOP_US      (5 * SECOND_US)
#define WATCHDOG_MS  (WATCHDOG_LIMIT_MS + 10 * HOUSEKEEPING_MS)

enum fault {
	FAULT_LOSS,
	FAULT_PAUSES,
	FAULT_LAG,
	FAULT_STOP,
	FAULT_COUNT
};

struct check_partial {
	struct world *world;
	enum fault fault;
	unsigned step; /* of the fault; 0: it has not begun */
	uint64_t next_us;
	struct host *leader, *victim;
	struct ballot ballot;
	uint64_t failures; /* of all clients' connections */
	unsigned writes;   /* in flight */
};

static void
hold_links(const struct check_partial *check, const struct host *host)
{
	for (unsigned i = 0; i < check->world->options.members; i++) {
		network_block(check->world->network, host->index, i, true);
		network_block(check->world->network, i, host->index, true);
	}
}

/* Odd steps hold the leader's links for the next of PERCENTS of the election timeout, and even ones
 * release them.  Returns true after the last. */
static bool
pause_leader(struct check_partial *check, const unsigned *percents)
{
	struct world *world = check->world;
	unsigned percent = percents[(check->step - 1) / 2];

	if (percent == 0)
		return true;
	if (check->step % 2 == 1) {
		hold_links(check, check->leader);
		check->next_us = world->now_us + (10 * world->options.election_ms * percent);
	} else {
		network_unblock_all(world->network);
		check->next_us = world->now_us + (3000 * world->options.heartbeat_ms);
	}
	return false;
}

static bool
has_same_leader(const struct check_partial *check)
{
	const struct paxos_view *view = &check->leader->member->view;

	return view->is_serving && ballot_equal(view->ballot, check->ballot);
}

static bool
advance_loss(struct check_partial *check)
{
	static const unsigned percents[] = {60, 120, 200, 380, 650, 0};

	if (!has_same_leader(check))
		return true;
	if (pause_leader(check, percents))
		world_fail(check->world, "partial", "%s is ever later, and has not been replaced",
		           check->leader->name);
	return false;
}

static bool
advance_pauses(struct check_partial *check)
{
	static const unsigned percents[] = {60, 120, 210, 210, 210, 0};
	struct world *world = check->world;

	for (unsigned i = 1; check->step == 1 && i <= (world->options.members - 1) / 2; i++)
		host_crash(world->hosts[(check->leader->index + i) % world->options.members],
		           false);
	if (!has_same_leader(check))
		world_fail(world, "partial", "%s lost its leadership to short pauses",
		           check->leader->name);
	return pause_leader(check, percents);
}

static void
on_written(void *context, const struct synod_result *result)
{
	(void)result;
	((struct check_partial *)context)->writes--;
}

static bool
advance_lag(struct check_partial *check)
{
	const struct synod_write_options options = {.call = {.done = on_written, .context = check}};
	struct world *world = check->world;
	struct host *client = world->hosts[MEMBERS_LIMIT];

	if (check->step == 1)
		check->victim = world->hosts[(check->leader->index + 1) % world->options.members];
	check->victim->fixed_sync_us = check->step <= 2 * FLAPS ? SLOW_SYNC_US : 0;
	if (check->step % 2 == 1)
		network_unblock_all(world->network);
	else
		hold_links(check, check->victim);
	check->next_us = world->now_us + (check->step % 2 == 1 ? SECOND_US : 3 * SECOND_US);
	check->writes++;
	CHECK(synod_delete(client->handle, "/nothing", &options, NULL) == SYNOD_OK);
	host_wake(client);
	return check->step > 2 * FLAPS;
}

static void
expect_unready_if_behind(const struct check_partial *check)
{
	const struct member *member = check->victim->member;

	member->executor->awaits_journal = check->victim->fixed_sync_us > 0;
	if (member->watchdog.state == READINESS_OK &&
	    paxos_behind_ms(member->paxos, member->now_ms) > WATCHDOG_MS)
		world_fail(check->world, "partial", "%s is ready, although it applies nothing",
		           check->victim->name);
}

static uint64_t
count_failures(const struct world *world)
{
	uint64_t count = 0;

	for (unsigned i = 0; i < world->options.clients; i++) {
		const struct host *client = world->hosts[MEMBERS_LIMIT + i];

		if (client->handle != NULL)
			count += meter_get(&client->handle->session->meter.failures);
	}
	return count;
}

static bool
advance_stop(struct check_partial *check)
{
	struct world *world = check->world;

	if (check->step == 1) {
		check->victim = check->leader;
		for (unsigned i = 0; i < world->options.members; i++)
			if (oracle_uplink_to(world->hosts[MEMBERS_LIMIT], i) != NULL)
				check->victim = world->hosts[i];
		check->failures = count_failures(world);
		check->next_us = world->now_us + STOP_US;
		host_stop(check->victim, 2 * STOP_US);
		return false;
	}
	if (check->victim->is_up)
		world_fail(world, "partial", "%s has not stopped in time", check->victim->name);
	if (count_failures(world) != check->failures)
		world_fail(world, "partial", "%s stopped without moving its clients",
		           check->victim->name);
	return true;
}

static void
repair(struct check_partial *check)
{
	struct world *world = check->world;

	network_unblock_all(world->network);
	for (unsigned i = 0; check->fault == FAULT_PAUSES && i < world->options.members; i++)
		if (!world->hosts[i]->is_up)
			host_start(world->hosts[i]);
	check->step = 0;
	check->next_us = world->now_us + SETTLE_US;
	world->statistics.partial_faults++;
}

bool
check_partial_advance(struct world *world, void **state)
{
	static bool (*const advance[FAULT_COUNT])(struct check_partial *) = {
		advance_loss, advance_pauses, advance_lag, advance_stop};
	struct check_partial *check = *state;

	if (check == NULL) {
		*state = check = check_calloc(1, sizeof *check);
		*check = (struct check_partial){.world = world,
		                                .next_us = world->now_us + SETTLE_US};
		sites_prefer(world, "nowhere"); /* the leader must have no reason to move */
	}
	if (check->fault == FAULT_LAG && check->step > 0)
		expect_unready_if_behind(check);
	if (world->now_us < check->next_us)
		return false;
	if (check->fault == FAULT_COUNT)
		return check->writes == 0;
	if (check->step == 0) {
		check->leader = sites_leader(world);
		if (check->leader == NULL)
			return false;
		check->ballot = check->leader->member->view.ballot;
		world_trace(world, check->leader, "leads when partial fault %u begins",
		            check->fault + 1);
	}
	check->step++;
	if (advance[check->fault](check)) {
		repair(check);
		check->fault++;
	}
	return false;
}
