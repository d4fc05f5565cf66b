/*
 * Deferred replication (server/paxos/defer.h) delays no value for longer than it may.
 *
 * A value is "withheld" when the leader could send it to a member and has not.  The leader's timer
 * may be late, so the limits apply to the time for which it is set.
 */
#include <stdlib.h>

#include "server/member/state.h"
#include "server/paxos/core.h"
#include "server/paxos/quorum.h"
#include "shared/base/check.h"
#include "tests/sim/oracle.h"
#include "tests/support/network_memory.h"

/* A slot, and when it was first seen in some state, on the leader's clock. */
struct sighting {
	uint64_t slot; /* 0: none */
	uint64_t since_ms;
};

struct observed {
	struct ballot ballot;
	struct sighting unchosen;
	struct sighting withheld[PAXOS_MEMBERS_MAX];
	/* Of its last ACCEPTED, if that allowed deferring and the link has stayed up. */
	struct ballot deferrable_at;
};

struct check_deferred {
	struct world *world;
	struct observed members[MEMBERS_LIMIT];
};

struct check_deferred *
check_deferred_new(struct world *world)
{
	struct check_deferred *check = check_calloc(1, sizeof *check);

	check->world = world;
	return check;
}

void
check_deferred_free(struct check_deferred *check)
{
	free(check);
}

void
check_deferred_on_start(struct check_deferred *check, const struct host *host)
{
	check->members[host->index] = (struct observed){0};
}

void
check_deferred_on_message(struct check_deferred *check, const struct host *host,
                          const struct paxos_message *message)
{
	if (message->type == MESSAGE_ACCEPTED)
		check->members[host->index].deferrable_at =
			(message->flags & MESSAGE_DEFERRABLE) != 0 ? message->ballot : BALLOT_NONE;
}

/* ---- the leader ---- */

static void
sight(struct sighting *sighting, uint64_t slot, uint64_t now_ms)
{
	if (sighting->slot != slot)
		*sighting = (struct sighting){slot, now_ms};
}

static bool
is_withheld(const struct paxos *paxos, const struct voter *voter)
{
	return voter->member != paxos->options.self && voter->state == VOTER_SYNCED &&
	       voter->next <= paxos->log.length && voter->load == 0 && !voter->no_space &&
	       !voter->is_behind && voter->flight_count == 0;
}

/* Count the leader, and the connected voters other than LATE that are at least as far. */
static unsigned
count_faster(const struct member *member, const struct voter *late)
{
	const struct paxos *paxos = member->paxos;
	uint64_t matched = proposer_is_voter(paxos, late) ? late->matched : 0;
	unsigned count = 1;

	for (unsigned i = 0; i < paxos->proposer.voter_count; i++) {
		const struct voter *voter = &paxos->proposer.voters[i];

		count += i != paxos->proposer.self && voter != late && voter->deferral.first == 0 &&
		         voter->matched >= matched && links_is_up(member->links, voter->member);
	}
	return count;
}

/* Return why VOTER must have been sent what has been withheld since SINCE_MS, or NULL. */
static const char *
find_violation(const struct member *member, const struct observed *observed,
               const struct voter *voter, uint64_t since_ms)
{
	const struct paxos *paxos = member->paxos;
	uint64_t wake_ms = member->ticks.armed_ms;

	if (wake_ms > since_ms + paxos->options.defer_ms)
		return "for longer than the interval of deferred batches";
	if (since_ms < observed->unchosen.since_ms)
		since_ms = observed->unchosen.since_ms;
	if (observed->unchosen.slot != 0 && wake_ms > since_ms + paxos->options.defer_stall_ms)
		return "although nothing is being chosen";
	if (paxos->election.transfer_target != 0 || paxos->log.stop != 0)
		return "although its leadership is ending";
	if (count_faster(member, voter) < quorum_size(paxos->proposer.voter_count))
		return "without a faster quorum of connected voters";
	return NULL;
}

static void
inspect_leader(struct check_deferred *check, const struct host *host)
{
	struct observed *observed = &check->members[host->index];
	const struct member *member = host->member;
	const struct paxos *paxos = member->paxos;

	if (!ballot_equal(observed->ballot, paxos->promised))
		*observed = (struct observed){.ballot = paxos->promised};
	sight(&observed->unchosen, paxos->chosen < paxos->log.length ? paxos->chosen + 1 : 0,
	      member->now_ms);
	for (unsigned i = 0; i < paxos->proposer.fed_count; i++) {
		const struct voter *voter = &paxos->proposer.voters[i];
		struct sighting *withheld = &observed->withheld[i];
		/* Values that a failed load left unsent are asked for again later. */
		bool is_late = is_withheld(paxos, voter) && voter->next >= paxos->log.first;
		const char *why;

		check->world->statistics.deferred += is_late && withheld->slot != voter->next;
		sight(withheld, is_late ? voter->next : 0, member->now_ms);
		why = is_late ? find_violation(member, observed, voter, withheld->since_ms) : NULL;
		if (why != NULL)
			world_fail(check->world, "deferred", "%s withholds slot %lu from m%lu %s",
			           host->name, (unsigned long)voter->next,
			           (unsigned long)voter->member, why);
	}
}

/* ---- a follower ---- */

/* A link that was reset or is being closed counts as up until the member has handled that. */
static bool
can_send(const struct member *member, member_id to)
{
	struct connection *connection = links_connection(member->links, to);
	bool is_open = connection != NULL && !connection->is_closing &&
	               !((const struct memory_stream *)connection->stream)->has_ended;

	if (connection != NULL)
		connection_release(connection);
	return is_open;
}

static void
inspect_follower(struct check_deferred *check, const struct host *host)
{
	struct ballot *ballot = &check->members[host->index].deferrable_at;
	const struct member *member = host->member;

	if (!ballot_equal(*ballot, member->view.ballot) || !can_send(member, ballot->member) ||
	    ballot->epoch != member->view.epoch)
		*ballot = BALLOT_NONE;
	if (!ballot_is_none(*ballot) && member->requests.watcher_count > 0)
		world_fail(check->world, "deferred",
		           "%s has watchers, and has not told the leader to stop deferring",
		           host->name);
}

void
check_deferred_on_run(struct check_deferred *check, const struct host *host)
{
	if (!host->member->startup.is_done || host->member->shutdown.is_closing)
		return;
	if (host->member->view.role == ROLE_LEADER)
		inspect_leader(check, host);
	else
		inspect_follower(check, host);
}
