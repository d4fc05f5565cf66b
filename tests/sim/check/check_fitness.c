/*
 * Slow members, one situation after the other, while a client writes (server/member/fitness.h).
 *
 * A member that alone is slow must report that and give up leadership, and retire if its storage is
 * the cause.  Slow syncs must not delay what it applies.  No other member may do any of that at any
 * time.  If the slow ones are too many, or a member is only far away, nothing may change.
 * Afterwards every member must return to normal.
 */
#include <string.h>
#include <sys/param.h>

#include "client/synod.h"
#include "server/member/feed.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/oracle.h"
#include "tests/sim/sites.h"

#define STEP_US    (100 * UINT64_C(1000))
#define SETTLE_US  (12 * SECOND_US) /* the members forget the delays that they have seen */
#define FAULT_US   (20 * SECOND_US)
#define STALLS_US  (5 * SECOND_US) /* after that, renewals of default sessions come too late */
#define WRITES_MAX 8
#define LOAD_BYTES 3000 /* of each write, beside one member with a BACKLOG */

enum cause {
	SYNCS,
	READS,
	ONE_CHECKPOINT,
	PAUSES,
	CONGESTION,
	BACKLOG, /* links deliver steadily, but ever older messages */
	STALLS,  /* of links, as after lost packets */
	RARE_STALLS,
	DISTANCE,
	FAR_RESTART, /* a member starts at a round trip of more than the election timeout */
};

enum victims {
	THE_LEADER, /* as the situation begins */
	A_FOLLOWER,
	EACH_LEADER,
	A_MAJORITY, /* with the leader */
	ALL,
	THE_LEADER_OF_A_BARE_MAJORITY, /* the other voters are down */
};

enum outcome {
	UNCHANGED,
	RELIEVED,
	RETIRED,
	ONE_HANDOVER,
};

static const struct situation {
	enum cause cause;
	enum victims victims;
	enum outcome outcome;
} situations[] = {
	{READS, THE_LEADER, RETIRED},
	{SYNCS, THE_LEADER, RETIRED},
	{SYNCS, A_FOLLOWER, RETIRED},
	{PAUSES, THE_LEADER, RELIEVED},
	{PAUSES, A_FOLLOWER, RELIEVED},
	{CONGESTION, THE_LEADER, RELIEVED},
	{SYNCS, ALL, UNCHANGED},
	{READS, ALL, UNCHANGED},
	{PAUSES, ALL, UNCHANGED},
	{CONGESTION, ALL, UNCHANGED},
	{SYNCS, A_MAJORITY, UNCHANGED},
	{READS, THE_LEADER_OF_A_BARE_MAJORITY, UNCHANGED},
	{ONE_CHECKPOINT, THE_LEADER, UNCHANGED},
	{DISTANCE, THE_LEADER, UNCHANGED},
	{DISTANCE, A_FOLLOWER, UNCHANGED},
	{FAR_RESTART, A_FOLLOWER, UNCHANGED},
	{STALLS, THE_LEADER, RELIEVED},
	{STALLS, ALL, UNCHANGED},
	{RARE_STALLS, THE_LEADER, UNCHANGED},
	{BACKLOG, THE_LEADER, RELIEVED},
	{BACKLOG, A_FOLLOWER, RELIEVED},
	{READS, EACH_LEADER, ONE_HANDOVER},
	{BACKLOG, EACH_LEADER, ONE_HANDOVER},
};

struct check_fitness {
	struct world *world;
	const struct situation *situation;
	unsigned step; /* of the situation; 0: it has not begun */
	uint64_t next_us;
	struct host *leader;
	struct ballot ballot;
	unsigned handovers;
	unsigned writes;    /* in flight */
	uint64_t chosen[2]; /* by the leader, one and two steps ago */
};

/* Members are counted from the one that led at first. */
static struct host *
member_at(const struct check_fitness *check, unsigned rank)
{
	return check->world->hosts[(check->leader->index + rank) % check->world->options.members];
}

static bool
is_victim(const struct check_fitness *check, unsigned rank)
{
	switch (check->situation->victims) {
	case A_FOLLOWER: return rank == 1;
	case EACH_LEADER: return member_at(check, rank) == sites_leader(check->world);
	case A_MAJORITY: return rank <= check->world->options.members / 2;
	case ALL: return true;
	default: return rank == 0;
	}
}

/* Each delay is too short for the rules that replace a leader without comparing members. */
static void
slow_down(const struct check_fitness *check, struct host *host)
{
	uint64_t timeout_us = 2000 * check->world->options.election_ms;
	/* A link is late from a round trip of one timeout, and its traffic excuses a fifth more. */
	uint64_t queue_max_us = timeout_us * 7 / 10;

	switch (check->situation->cause) {
	case SYNCS: host->fixed_sync_us = timeout_us * 3 / 5; break;
	case READS:
		if (check->step % 5 == 1)
			host_stall(host, THREAD_EXECUTOR, STEP_US * 49 / 10);
		break;
	case ONE_CHECKPOINT:
		if (check->step == 1)
			host_stall(host, THREAD_EXECUTOR, 5 * timeout_us);
		break;
	case PAUSES:
		if (check->step % 2 == 1)
			host_pause(host, STEP_US * 3 / 2);
		break;
	case CONGESTION:
		host->link_delay_us = MIN(host->link_delay_us + STEP_US / 20, queue_max_us);
		break;
	case BACKLOG:
		host->link_delay_us = MIN(host->link_delay_us + STEP_US / 2, 2 * timeout_us);
		break;
	case STALLS: host->link_delay_us = check->step % 11 < 6 ? timeout_us * 2 / 5 : 0; break;
	case RARE_STALLS: host->link_delay_us = check->step % 30 < 5 ? timeout_us / 3 : 0; break;
	case DISTANCE: host->link_delay_us = timeout_us / 5; break;
	case FAR_RESTART:
		if (check->step == 1)
			host_crash(host, false);
		host->link_delay_us = timeout_us * 3 / 5;
		if (check->step == 2)
			host_start(host);
		break;
	}
}

static void
on_written(void *context, const struct synod_result *result)
{
	(void)result;
	((struct check_fitness *)context)->writes--;
}

static void
keep_writing(struct check_fitness *check)
{
	const struct synod_write_options options = {.call = {.done = on_written, .context = check}};
	struct host *client = check->world->hosts[MEMBERS_LIMIT];
	static const char value[LOAD_BYTES];
	bool is_loaded =
		check->situation->cause == BACKLOG && check->situation->outcome == RELIEVED;
	size_t size = is_loaded ? sizeof value : 0;

	if (check->writes == WRITES_MAX)
		return;
	check->writes++;
	CHECK(synod_set(client->handle, "/nothing", value, size, &options, NULL) == SYNOD_OK);
	host_wake(client);
}

static void
expect(const struct check_fitness *check, bool is_true, const struct host *host, const char *what)
{
	if (!is_true)
		world_fail(check->world, "fitness", "in situation %u, %s %s",
		           (unsigned)(check->situation - situations) + 1, host->name, what);
}

static void
expect_no_overreaction(struct check_fitness *check)
{
	const struct situation *situation = check->situation;
	const struct host *leader = sites_leader(check->world);
	bool may_hand_over = situation->outcome != UNCHANGED && situation->victims != A_FOLLOWER;

	if (leader != NULL && !ballot_equal(leader->member->view.ballot, check->ballot)) {
		check->ballot = leader->member->view.ballot;
		expect(check, ++check->handovers <= may_hand_over, leader,
		       "was elected needlessly");
	}
	for (unsigned rank = 0; rank < check->world->options.members; rank++) {
		const struct host *host = member_at(check, rank);
		bool is_odd = situation->outcome != UNCHANGED && is_victim(check, rank);

		if (!host->is_up || situation->outcome == ONE_HANDOVER)
			continue;
		expect(check, is_odd || host->member->fitness.decision.problem == NULL, host,
		       "is reported as slow");
		if (situation->cause == FAR_RESTART && is_victim(check, rank) &&
		    check->step < FAULT_US / STEP_US / 2)
			continue; /* it is catching up */
		expect(check,
		       (is_odd && (situation->outcome == RETIRED || situation->cause == BACKLOG)) ||
		               host->member->watchdog.state == READINESS_OK,
		       host, "is not ready");
	}
}

/* Also across the handover.  A sync takes longer than two steps. */
static void
expect_no_wait_for_syncs(struct check_fitness *check)
{
	const struct situation *situation = check->situation;
	const struct host *victim = member_at(check, situation->victims == A_FOLLOWER);
	const struct host *leader = sites_leader(check->world);

	if (situation->cause == SYNCS && situation->outcome == RETIRED &&
	    feed_stalled_ms(victim->member) == 0)
		expect(check, victim->member->applied >= check->chosen[1], victim,
		       "waits for its own disk");
	check->chosen[1] = check->chosen[0];
	if (leader != NULL)
		check->chosen[0] = leader->member->view.chosen;
}

static void
expect_timely_relief(const struct check_fitness *check)
{
	const struct situation *situation = check->situation;
	const struct host *victim = member_at(check, situation->victims == A_FOLLOWER);

	if ((situation->cause == STALLS || situation->cause == BACKLOG) &&
	    situation->victims == THE_LEADER)
		expect(check, check->handovers == 1, victim, "still leads over stalling links");
	if (situation->cause == BACKLOG && situation->outcome == RELIEVED)
		expect(check, fitness_has_stalled(victim->member), victim, "lets its clients wait");
}

static void
expect_relief(const struct check_fitness *check, const struct host *victim)
{
	const struct world *world = check->world;
	bool has_neighbour = false;

	expect(check, victim->member->view.role != ROLE_LEADER, victim, "still leads");
	expect(check, victim->member->fitness.decision.problem != NULL, victim,
	       "is not reported as slow");
	expect(check, !victim->member->fitness.is_on_trial, victim,
	       "would tolerate a late successor, although that has been prompt");
	if (check->situation->outcome != RETIRED)
		return;
	for (unsigned i = 0; i < world->options.members; i++)
		has_neighbour |= i != victim->index &&
		                 strcmp(sites_label(world, i), victim->member->site) == 0;
	expect(check, (victim->member->watchdog.state == READINESS_SLOW) == has_neighbour, victim,
	       has_neighbour ? "has not retired" : "has retired, although it is alone in its site");
	expect(check,
	       !has_neighbour ||
	               oracle_uplink_to(world->hosts[MEMBERS_LIMIT], victim->index) == NULL,
	       victim, "has kept its client");
}

static void
end_situation(struct check_fitness *check)
{
	const struct situation *situation = check->situation;
	struct world *world = check->world;

	if (situation->outcome == ONE_HANDOVER)
		expect(check, check->handovers == 1, check->leader, "still leads");
	if (situation->outcome == RELIEVED || situation->outcome == RETIRED)
		expect_relief(check, member_at(check, situation->victims == A_FOLLOWER));
	for (unsigned i = 0; i < world->options.members; i++) {
		host_relieve(world->hosts[i]);
		if (!world->hosts[i]->is_up)
			host_start(world->hosts[i]);
	}
	check->situation++;
	check->step = 0;
	check->next_us = world->now_us + SETTLE_US;
	world->statistics.slow_situations++;
}

static bool
begin_situation(struct check_fitness *check)
{
	struct world *world = check->world;
	unsigned members = world->options.members;

	check->leader = sites_leader(world);
	if (check->leader == NULL)
		return false;
	for (unsigned i = 0; i < members; i++) {
		const struct host *host = world->hosts[i];

		expect(check, host->member->fitness.decision.problem == NULL, host,
		       "has not recovered");
		/* It is so for a minute after it gave up leadership for its pauses. */
		if (fitness_avoids_leadership(host->member))
			return false;
	}
	check->ballot = check->leader->member->view.ballot;
	check->handovers = 0;
	world_trace(world, check->leader, "leads when slow situation %u begins",
	            (unsigned)(check->situation - situations) + 1);
	if (check->situation->victims == THE_LEADER_OF_A_BARE_MAJORITY)
		for (unsigned rank = members / 2 + 1; rank < members; rank++)
			host_crash(member_at(check, rank), false);
	return true;
}

bool
check_fitness_advance(struct world *world, void **state)
{
	struct check_fitness *check = *state;

	if (check == NULL) {
		*state = check = check_calloc(1, sizeof *check);
		*check = (struct check_fitness){.world = world,
		                                .situation = situations,
		                                .next_us = world->now_us + SETTLE_US};
		sites_prefer(world, "nowhere"); /* the leader must have no other reason to move */
	}
	if (world->now_us < check->next_us)
		return false;
	if (check->situation == situations + (sizeof situations / sizeof *situations))
		return check->writes == 0;
	check->next_us = world->now_us + STEP_US;
	if (check->step == 0 && !begin_situation(check))
		return false;
	check->step++;
	for (unsigned rank = 0; rank < world->options.members; rank++)
		if (is_victim(check, rank))
			slow_down(check, member_at(check, rank));
		else
			member_at(check, rank)->link_delay_us = 0;
	keep_writing(check);
	expect_no_overreaction(check);
	expect_no_wait_for_syncs(check);
	if (check->step == STALLS_US / STEP_US)
		expect_timely_relief(check);
	if (check->step == FAULT_US / STEP_US)
		end_situation(check);
	return false;
}
