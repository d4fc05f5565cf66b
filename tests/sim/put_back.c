/*
 * A disk is put back to an earlier state.
 *
 * The member stops, its disk is copied, it goes on.  No new faults come until everything
 * works again and the others have had the time to hear and to write down what it has
 * accepted since: that is what they are promised to know (server/member/pledges.c).
 * Then it crashes, and most of the others with it; the copy takes the place of its disk,
 * and whoever it meets first must be enough to keep it out.
 */
#include "tests/sim/put_back.h"

#include <stdlib.h>

#include "server/member/pledges.h"
#include "server/member/state.h"
#include "server/paxos/pace.h"
#include "shared/base/check.h"
#include "tests/sim/disk.h"
#include "tests/sim/faults.h"
#include "tests/sim/host.h"
#include "tests/support/disk_memory.h"

/* Outages are over, links are up, a leader is found. */
#define HEAL_US(world) (3 * SECOND_US + (world)->options.outage_ms * 2500)
/* Everybody has heard and written down what was said before, at the second attempt if need be. */
#define SPREAD_US (4 * SECOND_US)
#define AGAIN_US  SECOND_US
/* A power failure resets no link.  The others dial again only after a silence, and each of their
 * dials may take two more; all of these can be extended PACE_MAX times. */
#define NOTICE_US (UINT64_C(1000) * 4 * PACE_MAX * LINKS_SILENCE_MS)

struct put_back {
	struct world *world;
	struct host *host;
	struct memory_copy *copy;
	struct durable_state copied;
	uint64_t incarnations[MEMBERS_LIMIT];
};

struct put_back *
put_back_new(struct world *world)
{
	struct put_back *put_back = check_calloc(1, sizeof *put_back);

	put_back->world = world;
	return put_back;
}

void
put_back_free(struct put_back *put_back)
{
	memory_copy_free(put_back->copy);
	free(put_back);
}

static void begin(struct world *world, void *argument, uint64_t number);

/* Something else went wrong meanwhile. */
static void
try_again(struct put_back *put_back)
{
	struct world *world = put_back->world;

	world->is_calm = false;
	memory_copy_free(put_back->copy);
	put_back->copy = NULL;
	put_back->host = NULL;
	world_schedule(world, AGAIN_US, begin, put_back, 0);
}

static bool
is_away_for_good(const struct host *host)
{
	return host->is_wiped || host->is_quarantined;
}

static bool
has_links(const struct world *world, const struct host *host)
{
	for (unsigned i = 0; i < world->options.members; i++)
		if (world->hosts[i] != host && !is_away_for_good(world->hosts[i]) &&
		    !links_is_up(host->member->links, i + 1))
			return false;
	return true;
}

static bool
everything_works(const struct world *world)
{
	for (unsigned i = 0; i < world->options.members; i++) {
		struct host *host = world->hosts[i];

		if (!is_away_for_good(host) &&
		    (!host->is_up || host_is_paused(host) || !has_links(world, host)))
			return false;
	}
	return true;
}

static bool
has_more(const struct durable_state *now, const struct durable_state *before)
{
	int order = ballot_compare(now->accepted, before->accepted);

	return order > 0 || (order == 0 && now->length > before->length);
}

static void
crash_others(struct put_back *put_back)
{
	struct world *world = put_back->world;

	for (unsigned i = 0; i < world->options.members; i++)
		if (world->hosts[i] != put_back->host && random_below(&world->fault_random, 3) != 0)
			faults_crash(world->hosts[i], random_below(&world->fault_random, 2) == 0);
}

static void
replace_disk(struct world *world, void *argument, uint64_t number)
{
	struct put_back *put_back = argument;
	struct host *host = put_back->host;

	(void)number;
	if (world->is_quiet)
		return;
	for (unsigned i = 0; i < world->options.members; i++) {
		if (is_away_for_good(world->hosts[i]) ||
		    world->hosts[i]->incarnation == put_back->incarnations[i])
			continue;
		try_again(put_back);
		return;
	}
	if (!faults_may_damage(world, host)) {
		try_again(put_back);
		return;
	}
	world->is_calm = false;
	world->damaged_count++;
	world->statistics.put_backs++;
	world_trace(world, host, "its disk is put back to slot %lu at %lu.%lu",
	            (unsigned long)put_back->copied.length,
	            (unsigned long)put_back->copied.accepted.round,
	            (unsigned long)put_back->copied.accepted.member);
	faults_crash(host, true);
	host->is_wiped = host->is_rotten = true;
	sim_disk_put_back(host->disk, put_back->copy);
	crash_others(put_back);
}

static void
look(struct world *world, void *argument, uint64_t number)
{
	struct put_back *put_back = argument;

	(void)number;
	if (world->is_quiet)
		return;
	if (!everything_works(world) || is_away_for_good(put_back->host) ||
	    !has_more(paxos_durable(put_back->host->member->paxos), &put_back->copied)) {
		try_again(put_back);
		return;
	}
	for (unsigned i = 0; i < world->options.members; i++)
		put_back->incarnations[i] = world->hosts[i]->incarnation;
	world_schedule(world, SPREAD_US, replace_disk, put_back, 0);
}

static void
go_on(struct world *world, void *argument, uint64_t incarnation)
{
	struct put_back *put_back = argument;
	struct host *host = put_back->host;

	if (world->is_quiet)
		return;
	if (!host->is_up && !host->is_quarantined && host->incarnation == incarnation)
		host_start(host);
	if (!host->is_up || host->incarnation != incarnation + 1) {
		try_again(put_back);
		return;
	}
	put_back->copied = *paxos_durable(host->member->paxos);
	world_schedule(world, HEAL_US(world), look, put_back, 0);
}

static void
begin(struct world *world, void *argument, uint64_t number)
{
	struct put_back *put_back = argument;
	struct host *host =
		world->hosts[random_below(&world->fault_random, world->options.members)];

	(void)number;
	if (world->is_quiet)
		return;
	if (!host->is_up || !faults_may_damage(world, host)) {
		world_schedule(world, AGAIN_US, begin, put_back, 0);
		return;
	}
	world->is_calm = true;
	put_back->host = host;
	host_crash(host, random_below(&world->fault_random, 2) == 0);
	put_back->copy = sim_disk_copy(host->disk);
	world_schedule(world, AGAIN_US / 10, go_on, put_back, host->incarnation);
}

void
put_back_begin(struct put_back *put_back)
{
	struct world *world = put_back->world;

	if (world->options.put_back > 0)
		world_schedule(world, random_below(&world->fault_random, 4 * SECOND_US), begin,
		               put_back, 0);
}

/* ---- the promise ---- */

/* It may ask, and say again what it has said before. */
static bool
is_harmless(const struct put_back *put_back, const struct paxos_message *message)
{
	if (message->type == MESSAGE_PREVOTE || message->type == MESSAGE_PREPARE)
		return true;
	return message->type == MESSAGE_ACCEPTED &&
	       ballot_equal(message->ballot, put_back->copied.accepted) &&
	       message->length <= put_back->copied.length;
}

void
put_back_on_message(const struct host *host, const struct paxos_message *message)
{
	if (!is_harmless(host->world->put_back, message))
		world_fail(host->world, "outsider",
		           "%s takes part on a disk that others know better: %s", host->name,
		           paxos_message_name(message->type));
}

static bool
is_unnoticed(const struct put_back *put_back)
{
	const struct host *host = put_back->host;

	return host && host->is_wiped && !host->is_quarantined;
}

bool
put_back_is_pending(const struct put_back *put_back, uint64_t since_us)
{
	return is_unnoticed(put_back) && put_back->world->now_us < since_us + NOTICE_US;
}

void
put_back_at_end(const struct put_back *put_back)
{
	if (is_unnoticed(put_back))
		world_fail(put_back->world, "outsider",
		           "%s has not noticed that its disk was put back", put_back->host->name);
}
