/*
 * The write window follows the round trip.  The members move apart; one client then streams large
 * writes, first alone and then beside another client's occasional small one.  On long links the
 * stream keeps its rate.  On thin links its queue does not count as distance.
 */
#include "client/synod.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/network.h"
#include "tests/sim/sites.h"

#define ROUND_TRIP_US    UINT64_C(160000)
#define THIN_BYTES_PER_S 400000
#define LARGE_BYTES      8000
#define OUTSTANDING      16

#define SETTLE_US        (6 * SECOND_US) /* the distance is learned, earlier writes are forgotten */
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
	bool is_streaming;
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

static void
check_distances(struct world *world)
{
	uint64_t most_us = ROUND_TRIP_US * 5 / 4;

	for (unsigned i = 0; i < world->options.members; i++) {
		const struct host *host = world->hosts[i];
		uint64_t us = host->is_up ? host->member->membership.report.quorum_us : 0;

		if (us > most_us)
			world_fail(world, "window",
			           "%s takes a round trip of %lu ms for one of %lu ms", host->name,
			           (unsigned long)ROUND_TRIP_US / 1000, (unsigned long)us / 1000);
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
	for (unsigned i = 0; i < OUTSTANDING && !check->is_streaming; i++)
		put(check, 0, LARGE_BYTES, on_large);
	check->is_streaming = true;
	if (period == 1 && world->now_us >= check->small_us + SMALL_EVERY_US) {
		check->small_us = world->now_us;
		put(check, CLIENTS_LIMIT - 1, 1, on_small);
	}
	if (period < 2 || check->outstanding > 0)
		return false;
	check_rates(check);
	return true;
}
