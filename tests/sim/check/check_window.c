/*
 * The write window follows the round trip.  The members move apart, and one client streams large
 * writes, first alone and then beside another's occasional small one.  It must keep its rate.  On
 * thin links its queue must not count as distance; there the leader must first replicate a quick
 * series of small writes, however many are in flight.
 */
#include "client/synod.h"
#include "server/member/state.h"
#include "server/paxos/core.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/network.h"
#include "tests/sim/sites.h"

#define ROUND_TRIP_US    UINT64_C(160000)
#define THIN_BYTES_PER_S 400000
#define LARGE_BYTES      8000
#define OUTSTANDING      16

#define SERIES_AT_US     (6 * SECOND_US) /* earlier single writes no longer limit the window */
#define SERIES_COUNT     380
#define SERIES_EVERY_US  200

#define SETTLE_US        (7 * SECOND_US) /* the distance is learned, earlier writes are forgotten */
#define RAMP_US          (3 * SECOND_US / 2)
#define ALONE_US         (4 * SECOND_US)
#define SMALL_EVERY_US   SECOND_US
#define KEPT_PERCENT     80

struct check_window {
	struct world *world;
	uint64_t begun_us;
	uint64_t small_us; /* when the last small write was sent */
	unsigned outstanding;
	uint64_t counts[2]; /* of large writes: alone, and beside small ones */
};

/* 0: the stream is alone; 1: it is beside small writes; 2: it is over; -1: it is not measured. */
static int
period_of(const struct check_window *check)
{
	uint64_t passed_us = check->world->now_us - check->begun_us;

	if (passed_us < SETTLE_US + RAMP_US)
		return -1;
	return (int)((passed_us - SETTLE_US - RAMP_US) / ALONE_US);
}

static void
put(struct check_window *check, unsigned client, size_t size, synod_done *done)
{
	static const uint8_t data[LARGE_BYTES];
	const struct synod_write_options options = {.call = {.done = done, .context = check}};
	struct host *host = check->world->hosts[MEMBERS_LIMIT + client];

	check->outstanding++;
	CHECK(synod_put(host->handle, size == LARGE_BYTES ? "/large" : "/small", data, size,
	                &options, NULL) == SYNOD_OK);
	host_wake(host);
}

static void
on_small(void *context, const struct synod_result *result)
{
	struct check_window *check = context;

	check->outstanding--;
	if (result->error != SYNOD_OK)
		world_fail(check->world, "window", "a write between distant members failed: %s",
		           error_name(result->error));
}

static void
on_large(void *context, const struct synod_result *result)
{
	struct check_window *check = context;
	int period = period_of(check);

	on_small(context, result);
	if (period == 0 || period == 1)
		check->counts[period]++;
	if (period < 2)
		put(check, 0, LARGE_BYTES, on_large);
}

/* A leader whose table of flights is full keeps sending, and keeps counting the bytes. */
static void
check_flights(struct world *world, const struct host *leader)
{
	const struct paxos *paxos = leader->member->paxos;

	for (unsigned i = 0; i < paxos->proposer.fed_count; i++) {
		const struct voter *voter = &paxos->proposer.voters[i];
		size_t bytes = 0;

		if (voter->flight_count < FLIGHTS_MAX || voter->deferral.first != 0)
			continue;
		world->statistics.full_flights++;
		for (unsigned k = 0; k < FLIGHTS_MAX; k++)
			bytes += voter->flights[k].bytes;
		if (voter->next <= paxos->log.length || bytes != voter->flight_bytes)
			world_fail(world, "window",
			           "%s withholds or miscounts values with %zu bytes in flight",
			           leader->name, voter->flight_bytes);
	}
}

static void
send_series(struct world *world, void *argument, uint64_t left)
{
	const struct host *leader = sites_leader(world);

	if (leader != NULL)
		check_flights(world, leader);
	put(argument, CLIENTS_LIMIT - 1, 1, on_small);
	if (left > 1)
		world_schedule(world, SERIES_EVERY_US, send_series, argument, left - 1);
}

/* The writes start one by one.  A single batch would leave the links empty between rounds. */
static void
start_large(struct world *world, void *argument, uint64_t left)
{
	put(argument, 0, LARGE_BYTES, on_large);
	if (left > 1)
		world_schedule(world, ROUND_TRIP_US / OUTSTANDING, start_large, argument, left - 1);
}

static void
check_distances(struct world *world)
{
	uint64_t most_us = ROUND_TRIP_US * 5 / 4;

	for (unsigned i = 0; i < world->options.members; i++) {
		const struct host *host = world->hosts[i];
		uint64_t us = host->is_up ? host->member->membership.report.quorum_us : 0;

		if (us > most_us)
			world_fail(world, "window",
			           "%s mistakes a round trip of %lu ms for one of %lu ms",
			           host->name, (unsigned long)ROUND_TRIP_US / 1000,
			           (unsigned long)us / 1000);
	}
}

static void
check_rates(const struct check_window *check)
{
	struct world *world = check->world;

	world->statistics.wide_streams++;
	world_trace(world, NULL, "large writes: %lu alone, %lu beside small ones",
	            (unsigned long)check->counts[0], (unsigned long)check->counts[1]);
	if (check->counts[0] == 0 || check->counts[1] * 100 < check->counts[0] * KEPT_PERCENT)
		world_fail(world, "window", "%lu large writes alone, but %lu beside small ones",
		           (unsigned long)check->counts[0], (unsigned long)check->counts[1]);
}

static struct check_window *
begin(struct world *world)
{
	struct check_window *check = check_calloc(1, sizeof *check);

	check->world = world;
	check->begun_us = world->now_us;
	sites_prefer(world, "nowhere"); /* the leader must not move during the measurement */
	world_trace(world, NULL, "the members move apart");
	network_set_distance(world->network, ROUND_TRIP_US / 2,
	                     world->options.wide == WIDE_THIN_LINKS ? THIN_BYTES_PER_S : 0);
	/* The series also enlarges the window, which would hide a stream's loss of rate. */
	if (world->options.wide == WIDE_THIN_LINKS)
		world_schedule(world, SERIES_AT_US, send_series, check, SERIES_COUNT);
	world_schedule(world, SETTLE_US, start_large, check, OUTSTANDING);
	return check;
}

bool
check_window_advance(struct world *world, void **state)
{
	struct check_window *check = *state != NULL ? *state : begin(world);
	int period = period_of(check);

	*state = check;
	if (world->now_us < check->begun_us + SETTLE_US)
		return false;
	check_distances(world);
	if (period == 1 && world->now_us >= check->small_us + SMALL_EVERY_US) {
		check->small_us = world->now_us;
		put(check, CLIENTS_LIMIT - 1, 1, on_small);
	}
	if (period < 2 || check->outstanding > 0)
		return false;
	check_rates(check);
	return true;
}
