/* Failover drills, and the check `failover`. */
#include "tests/sim/drills.h"

#include <string.h>

#include "client/synod.h"
#include "server/member/leadership.h"
#include "server/member/state.h"
#include "server/paxos/failover.h"
#include "shared/base/check.h"
#include "tests/sim/host.h"
#include "tests/sim/network.h"

#define STEADY_POLL_US 40000
#define STEADY_POLLS   3 /* in a row, before a drill begins */
#define POLL_US        250
#define DELAY_US       30000 /* of messages between followers, at most */
#define FLAPS          6     /* in one drill */

typedef void drill_step(struct drills *drills);

struct drills {
	struct world *world;
	struct random random;
	drill_step *next;
	unsigned steady_polls;

	/* The current drill. */
	struct host *leader;
	struct ballot ballot; /* the leader's */
	uint64_t begun_us;
	uint64_t allowance_us;             /* beyond the usual bound of a failover */
	struct ballot candidate;           /* the first later ballot that was promised */
	unsigned followers[MEMBERS_LIMIT]; /* indexes of hosts, in random order */
	unsigned victim;                   /* the follower whose link is down */
	unsigned flaps_left;
	uint64_t sync_us;   /* of the slow disks */
	uint64_t session;   /* of the silent client */
	uint64_t served_us; /* by the leaders since it fell silent */
};

void
drills_draw(struct options *options, uint64_t seed)
{
	struct random random = random_for(seed, 'F');

	if (options->members < 3 || options->put_back || options->change_every_ms > 0 ||
	    options->newcomer > 0 || options->laden_ms > 0 || options->f_hang > 0 ||
	    options->f_cut_off > 0 || random_below(&random, 8) != 0)
		return;
	options->drills = (1U << DRILL_SLOW_DISK) - 1;
	for (unsigned i = 0; i < OPTION_COUNT; i++)
		if (strncmp(option_infos[i].name, "f_", 2) == 0)
			*options_at(options, i) = 0;
	options->spike = options->drop = options->corrupt = 0;
	options->reorder = options->replay = 0;
	/* An election must take much less than a timeout, or the two cannot be told apart. */
	options->heartbeat_ms = 50;
	options->election_ms = 400;
	options->delay_us = random_between(&random, 20, 2000);
	options->jitter_us = random_below(&random, 1000);
	options->sync_us = random_between(&random, 50, 2000);
	options->apply_us = random_between(&random, 20, 1000);
	options->cache = 1024;
	options->clients = 4;
	options->readers = 1;
	options->pipeline = 1;
	options->operations = 100;
	options->duration_ms = 10000;
	if (random_below(&random, 2) == 0) { /* these two take much longer than the others */
		options->drills = 1U << random_between(&random, DRILL_SLOW_DISK, DRILL_CHURN);
		options->duration_ms = 25000;
		options->session_timeout_ms = 3000;
	}
	options->think_us = 2000 * options->duration_ms / options->operations;
	if (options->backup_at_ms > options->duration_ms)
		options->backup_at_ms = options->duration_ms;
}

/* ---- steps ---- */

static void
run_step(struct world *world, void *argument, uint64_t number)
{
	struct drills *drills = argument;

	(void)number;
	if (!world->is_quiet)
		drills->next(drills);
}

static void
after(struct drills *drills, uint64_t us, drill_step *next)
{
	drills->next = next;
	world_schedule(drills->world, us, run_step, drills, 0);
}

static void await_steady(struct drills *drills);

static void
finish(struct drills *drills)
{
	network_unblock_all(drills->world->network);
	drills->steady_polls = 0;
	after(drills, STEADY_POLL_US, await_steady);
}

/* ---- the ensemble ---- */

static unsigned
minority(const struct world *world)
{
	return (unsigned)(world->options.members - 1) / 2;
}

/* The longest time that a message takes, with the delay of the member that handles it. */
static uint64_t
hop_us(const struct world *world)
{
	return world->options.delay_us + world->options.jitter_us + 100;
}

static bool
is_linked(const struct host *a, const struct host *b)
{
	return links_is_up(a->member->links, b->index + 1) &&
	       links_is_up(b->member->links, a->index + 1);
}

/* Return a member other than EXCLUDED that accepts writes, or NULL. */
static struct host *
find_leader(const struct world *world, const struct host *excluded)
{
	for (unsigned i = 0; i < world->options.members; i++) {
		struct host *host = world->hosts[i];

		if (host != excluded && host->is_up && member_leads(host->member))
			return host;
	}
	return NULL;
}

static bool
is_steady(const struct world *world, const struct host *leader)
{
	for (unsigned i = 0; i < world->options.members; i++) {
		const struct host *host = world->hosts[i];

		if (!host->is_up || host->member->view.leader != leader->index + 1 ||
		    !ballot_equal(host->member->view.accepted, leader->member->view.ballot) ||
		    paxos_stale_ms(host->member->paxos, host->member->now_ms) >
		            world->options.election_ms / 2)
			return false;
		for (unsigned k = 0; k < i; k++)
			if (!is_linked(host, world->hosts[k]))
				return false;
	}
	return true;
}

/* Fail, and return false, if any member has promised a ballot above the leader's. */
static bool
check_undisturbed(struct drills *drills, const char *fault)
{
	struct world *world = drills->world;

	for (unsigned i = 0; i < world->options.members; i++) {
		struct ballot promised = world->hosts[i]->member->view.ballot;

		if (!ballot_equal(promised, drills->ballot)) {
			world_fail(world, "failover",
			           "m%lu became a candidate after %s, although %s kept its quorum",
			           (unsigned long)promised.member, fault, drills->leader->name);
			return false;
		}
	}
	return true;
}

/* ---- a killed leader is replaced quickly, by the only candidate ---- */

/* Noticing, the pre-vote, both phases and the start take nine hops, six syncs and three turns of
 * the executor.  Allow twice that, and a round of turns: all voters may have stalled lately. */
static uint64_t
failover_bound_us(const struct world *world)
{
	const struct options *options = &world->options;
	uint64_t turn_us = 1000 * (options->heartbeat_ms / FAILOVER_TURNS_PER_HEARTBEAT + 3) +
	                   2 * hop_us(world);

	return 2 * (9 * hop_us(world) + 6 * options->sync_us + 3 * options->apply_us) +
	       options->members * turn_us;
}

static void
check_one_candidate(struct drills *drills)
{
	struct world *world = drills->world;

	for (unsigned i = 0; i < world->options.members; i++) {
		const struct host *host = world->hosts[i];

		if (!host->is_up || ballot_equal(host->member->view.ballot, drills->ballot))
			continue;
		if (ballot_is_none(drills->candidate))
			drills->candidate = host->member->view.ballot;
		if (!ballot_equal(drills->candidate, host->member->view.ballot))
			world_fail(world, "failover", "m%lu and m%lu both ran to replace %s",
			           (unsigned long)drills->candidate.member,
			           (unsigned long)host->member->view.ballot.member,
			           drills->leader->name);
	}
}

static void
restart_killed(struct drills *drills)
{
	for (unsigned i = 0; i < drills->world->options.members; i++)
		if (!drills->world->hosts[i]->is_up)
			host_start(drills->world->hosts[i]);
	finish(drills);
}

static void
await_successor(struct drills *drills)
{
	struct world *world = drills->world;
	uint64_t took_us = world->now_us - drills->begun_us;

	check_one_candidate(drills);
	if (find_leader(world, drills->leader) != NULL) {
		world->statistics.drill_kills++;
		world_trace(world, NULL, "the failover took %lu us", (unsigned long)took_us);
		after(drills, random_below(&drills->random, 200000), restart_killed);
	} else if (took_us > failover_bound_us(world) + drills->allowance_us) {
		world_fail(world, "failover", "%s was killed %lu us ago and has no successor",
		           drills->leader->name, (unsigned long)took_us);
	} else {
		after(drills, POLL_US, await_successor);
	}
}

static void
release_followers(struct world *world, void *argument, uint64_t link)
{
	(void)argument;
	network_block(world->network, (unsigned)(link / MEMBERS_LIMIT),
	              (unsigned)(link % MEMBERS_LIMIT), false);
}

/* Hold back messages between the followers for several turns, so that their requests cross.  A
 * refused candidate may then have to ask again. */
static void
delay_followers(struct drills *drills)
{
	struct world *world = drills->world;

	for (unsigned from = 0; from < world->options.members; from++) {
		for (unsigned to = 0; to < world->options.members; to++) {
			if (from == drills->leader->index || to == drills->leader->index)
				continue;
			network_block(world->network, from, to, true);
			world_schedule(world, random_below(&drills->random, DELAY_US),
			               release_followers, NULL,
			               (uint64_t)from * MEMBERS_LIMIT + to);
		}
	}
	drills->allowance_us = 2 * (uint64_t)DELAY_US + 1000 * world->options.heartbeat_ms;
}

/* Where a quorum remains, a follower may die too.  It may be the one whose turn is first. */
static void
begin_kill(struct drills *drills)
{
	struct world *world = drills->world;

	host_crash(drills->leader, false);
	if (minority(world) > 1 && random_below(&drills->random, 2) == 0)
		host_crash(world->hosts[drills->followers[0]], false);
	drills->allowance_us = 0;
	if (random_below(&drills->random, 2) == 0)
		delay_followers(drills);
	after(drills, POLL_US, await_successor);
}

/* ---- a live leader outlasts a reset of all its links ---- */

static void
end_reset(struct drills *drills)
{
	if (!check_undisturbed(drills, "a reset of all links"))
		return;
	drills->world->statistics.drill_resets++;
	finish(drills);
}

static void
begin_reset(struct drills *drills)
{
	network_reset(drills->world->network, drills->leader->index, -1);
	after(drills, failover_bound_us(drills->world), end_reset);
}

/* ---- a leader outlasts links that fail in turn ---- */

static void flap(struct drills *drills);

static void
await_link(struct drills *drills)
{
	struct world *world = drills->world;

	/* The leader's heartbeat and the withdrawal of a pre-vote take a hop each. */
	if (is_linked(drills->leader, world->hosts[drills->victim]))
		after(drills, 2 * hop_us(world), flap);
	else
		after(drills, 8 * (uint64_t)POLL_US, await_link);
}

static void
mend_link(struct drills *drills)
{
	network_reject(drills->world->network, drills->leader->index, drills->victim, false);
	await_link(drills);
}

/* All of a minority but one stay cut off, and ask for pre-votes.  The others take turns. */
static void
flap(struct drills *drills)
{
	struct world *world = drills->world;
	unsigned cut = minority(world) - 1, others = (unsigned)world->options.members - 1 - cut;

	CHECK(others > 0);

	if (!check_undisturbed(drills, "links had flapped"))
		return;
	if (drills->flaps_left-- == 0) {
		world->statistics.drill_flaps++;
		finish(drills);
		return;
	}
	/* NOLINTNEXTLINE(clang-analyzer-core.DivideZero): checked above */
	drills->victim = drills->followers[cut + drills->flaps_left % others];
	network_reject(world->network, drills->leader->index, drills->victim, true);
	after(drills, random_between(&drills->random, 1000, 120000), mend_link);
}

static void
begin_flap(struct drills *drills)
{
	for (unsigned i = 0; i + 1 < minority(drills->world); i++)
		network_reject(drills->world->network, drills->leader->index, drills->followers[i],
		               true);
	drills->flaps_left = FLAPS;
	flap(drills);
}

/*
 * ---- members restart and vote while the old leader still gets reads ----
 *
 * A minority has lost the leader and asks for pre-votes.  The leader is then cut off silently, and
 * followers that have just confirmed it restart.  They have forgotten it, and vote at once.  For
 * most of a timeout there are two leaders, with the readers at the old one and the writers at the
 * new one.  The check `history` finds a stale read.
 */

static void
cut_from_leader(struct drills *drills, unsigned follower)
{
	network_block(drills->world->network, drills->leader->index, follower, true);
	network_block(drills->world->network, follower, drills->leader->index, true);
}

static void
await_two_leaders(struct drills *drills)
{
	struct world *world = drills->world;

	if (!member_leads(drills->leader->member)) {
		finish(drills);
	} else if (find_leader(world, drills->leader) != NULL) {
		world->statistics.drill_restarts++;
		after(drills, 1000 * world->options.election_ms, finish);
	} else {
		after(drills, 20 * (uint64_t)POLL_US, await_two_leaders);
	}
}

static void
restart_voters(struct drills *drills)
{
	struct world *world = drills->world;
	unsigned count = (unsigned)world->options.members;

	for (unsigned i = minority(world); i < count - 1; i++)
		cut_from_leader(drills, drills->followers[i]);
	for (unsigned i = minority(world); i < count / 2 + 1; i++) {
		host_crash(world->hosts[drills->followers[i]], false);
		host_start(world->hosts[drills->followers[i]]);
	}
	await_two_leaders(drills);
}

static void
begin_restart(struct drills *drills)
{
	struct world *world = drills->world;

	for (unsigned client = 0; client < world->options.clients; client++)
		for (unsigned member = 0; member < world->options.members; member++)
			if ((member == drills->leader->index) != (client < world->options.readers))
				network_reject(world->network, MEMBERS_LIMIT + client, member,
				               true);
	for (unsigned i = 0; i < minority(world); i++)
		cut_from_leader(drills, drills->followers[i]);
	after(drills, 2200 * world->options.election_ms, restart_voters);
}

/* ---- disks that suddenly become slow still elect a leader, and keep it ---- */

static void
end_slow_disk(struct drills *drills)
{
	struct world *world = drills->world;
	const struct member *leader = drills->leader->member;
	unsigned fast = 0;

	for (unsigned i = 0; i < world->options.members; i++) {
		fast += world->hosts[i]->is_up && world->hosts[i]->fixed_sync_us == 0;
		world->hosts[i]->fixed_sync_us = 0;
	}
	if (fast <= world->options.members / 2 &&
	    (!member_leads(leader) || !ballot_equal(leader->view.ballot, drills->ballot)))
		world_fail(world, "failover", "%s was deposed, although no quorum has faster disks",
		           drills->leader->name);
	world->statistics.drill_slow_disks++;
	/* A slow write that has begun must not reach into the next drill. */
	after(drills, drills->sync_us, restart_killed);
}

/* A write in progress, two promises and the first entry take six syncs, and a rival two more. */
static void
await_slow_successor(struct drills *drills)
{
	struct world *world = drills->world;
	struct host *successor = find_leader(world, NULL);
	uint64_t took_us = world->now_us - drills->begun_us;

	/* If the quorum needs every survivor, no rival can run. */
	if (minority(world) == 1)
		check_one_candidate(drills);
	if (successor != NULL) {
		world_trace(world, NULL, "the failover took %lu us", (unsigned long)took_us);
		drills->leader = successor;
		drills->ballot = successor->member->view.ballot;
		after(drills, 2 * drills->sync_us, end_slow_disk);
	} else if (took_us > 8 * drills->sync_us + 6000 * world->options.election_ms) {
		world_fail(world, "failover", "no leader after %lu us with syncs of %lu us",
		           (unsigned long)took_us, (unsigned long)drills->sync_us);
	} else {
		after(drills, STEADY_POLL_US, await_slow_successor);
	}
}

static void
begin_slow_disk(struct drills *drills)
{
	struct world *world = drills->world;
	uint64_t count = random_between(&drills->random, 1, world->options.members - 1);

	drills->sync_us = random_between(&drills->random, 300000, 2400000);
	for (unsigned i = 0; i < count; i++)
		world->hosts[drills->followers[i]]->fixed_sync_us = drills->sync_us;
	world_trace(world, NULL, "%lu disks sync in %lu us", (unsigned long)count,
	            (unsigned long)drills->sync_us);
	host_crash(drills->leader, false);
	await_slow_successor(drills);
}

/* ---- a silent session expires although no leader lasts for its timeout ---- */

static void await_next_term(struct drills *drills);

static void
end_term(struct drills *drills)
{
	host_crash(drills->leader, false);
	await_next_term(drills);
}

static void
await_next_term(struct drills *drills)
{
	struct world *world = drills->world;
	uint64_t term_us = random_between(&drills->random, 600000, 1500000), remaining_ms;
	uint64_t bound_ms = 2 * world->options.session_timeout_ms + 4000;

	if (find_leader(world, NULL) == NULL) {
		after(drills, STEADY_POLL_US, await_next_term);
		return;
	}
	if (!drills->leader->is_up)
		host_start(drills->leader);
	drills->leader = find_leader(world, NULL);
	if (!sessions_remaining(drills->leader->member->sessions, drills->session, 0,
	                        &remaining_ms)) {
		world->statistics.drill_churns += drills->served_us > 0;
		finish(drills);
	} else if (drills->served_us > 1000 * (bound_ms + world->options.expiry_grace_ms)) {
		world_fail(world, "expiry",
		           "session %lu has been silent while leaders served for %lu us",
		           (unsigned long)drills->session, (unsigned long)drills->served_us);
	} else {
		drills->served_us += term_us;
		after(drills, term_us, end_term);
	}
}

/* The last client writes, so it has a session.  The check `session` watches over the others. */
static void
begin_churn(struct drills *drills)
{
	struct world *world = drills->world;
	struct host *client = world->hosts[MEMBERS_LIMIT + world->options.clients - 1];

	drills->session = client->handle != NULL ? synod_session_id(client->handle) : 0;
	drills->served_us = 0;
	for (unsigned i = 0; i < world->options.members; i++)
		network_block(world->network, client->index, i, true);
	await_next_term(drills);
}

/* ---- between drills ---- */

static void
shuffle_followers(struct drills *drills)
{
	unsigned count = 0;

	for (unsigned i = 0; i < drills->world->options.members; i++) {
		unsigned at;

		if (i == drills->leader->index)
			continue;
		at = (unsigned)random_below(&drills->random, count + 1);
		drills->followers[count++] = drills->followers[at];
		drills->followers[at] = i;
	}
}

static void
begin(struct drills *drills, struct host *leader)
{
	static const struct {
		const char *name;
		drill_step *begin;
	} kinds[DRILL_KINDS] = {
		[DRILL_KILL] = {"kill", begin_kill},
		[DRILL_RESET] = {"reset", begin_reset},
		[DRILL_FLAP] = {"flap", begin_flap},
		[DRILL_RESTART] = {"restart", begin_restart},
		[DRILL_SLOW_DISK] = {"slow disks", begin_slow_disk},
		[DRILL_CHURN] = {"repeated elections", begin_churn},
	};
	struct world *world = drills->world;
	uint64_t kind;

	do
		kind = random_below(&drills->random, DRILL_KINDS);
	while ((world->options.drills >> kind & 1) == 0);
	drills->leader = leader;
	drills->ballot = leader->member->view.ballot;
	drills->candidate = BALLOT_NONE;
	drills->begun_us = world->now_us;
	shuffle_followers(drills);
	world_trace(world, leader, "drill: %s", kinds[kind].name);
	kinds[kind].begin(drills);
}

static void
await_steady(struct drills *drills)
{
	struct host *leader = find_leader(drills->world, NULL);

	if (leader == NULL || !is_steady(drills->world, leader))
		drills->steady_polls = 0;
	else
		drills->steady_polls++;
	if (leader != NULL && drills->steady_polls > STEADY_POLLS)
		begin(drills, leader);
	else
		after(drills, STEADY_POLL_US, await_steady);
}

/* Drills need a healthy ensemble, which options from the command line may rule out. */
static bool
has_other_faults(struct options *options)
{
	for (unsigned i = 0; i < OPTION_COUNT; i++)
		if (strncmp(option_infos[i].name, "f_", 2) == 0 && *options_at(options, i) > 0)
			return true;
	return options->spike || options->drop || options->corrupt || options->reorder ||
	       options->replay || options->laden_ms || options->put_back ||
	       options->change_every_ms || options->newcomer || options->sites;
}

struct drills *
drills_new(struct world *world)
{
	struct drills *drills;

	if (world->options.drills % (1U << DRILL_KINDS) == 0 || world->options.members < 3 ||
	    has_other_faults(&world->options))
		return NULL;
	drills = check_calloc(1, sizeof *drills);
	drills->world = world;
	drills->random = random_for(world->seed, 'E');
	after(drills, STEADY_POLL_US, await_steady);
	return drills;
}
