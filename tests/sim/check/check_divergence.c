/*
 * Only the member whose state is corrupt stops, and only once a majority contradicts it.  Until
 * then the dispute lasts, whichever members restart, pause or are replaced.  If the corrupt state
 * reached another member, the check `state` would fail.
 */
#include "tests/sim/check/check_divergence.h"

#include <string.h>

#include "client/synod.h"
#include "server/member/checkpoints.h"
#include "server/member/snapshots.h"
#include "server/member/state.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/node.h"
#include "server/storage/backup/snapshot.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/changes.h"
#include "tests/sim/disk.h"
#include "tests/sim/oracle.h"
#include "tests/sim/run.h"
#include "tests/sim/sites.h"

#define STEP_US          (60 * SECOND_US)
#define UNDECIDED_US     (3 * SECOND_US)
#define ASK_EVERY_US     SECOND_US
#define ABSENT_US        (4 * SECOND_US) /* at most */
#define OPERATOR_US      (8 * SECOND_US)
#define DISTURBANCES_MAX 3
/* Writes continue while the victim is outvoted: too often for a pause, too seldom for many slots.
 */
#define WRITE_EVERY_US  (SECOND_US / 20)
#define OUTSTANDING_MAX 8 /* a longer queue would keep the client from replacing a member */

enum step {
	STEP_DEMOTE,
	STEP_CORRUPT,   /* the next command corrupts the victim */
	STEP_UNDECIDED, /* too few healthy voters are running */
	STEP_DISPUTED,  /* all of those know it */
	STEP_OUTVOTED,
	STEP_REBUILD,
};

struct check_divergence {
	struct world *world;
	struct host *victim;
	enum step step;
	uint64_t since_us, ask_us;
	unsigned majority;
	unsigned healthy_voters; /* including those that are down */
	bool lacks_majority;
	struct random random;
	unsigned disturbances; /* that are still to come */
	uint64_t disturb_us;
	uint64_t corrupt_slot;
	uint64_t disputed_slot; /* the highest applied one when all members knew of the dispute */
	bool is_party[MEMBERS_LIMIT]; /* it was running then */
	bool is_decidable;            /* since then, another member has got that far */
};

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker prescribes these names */
__typeof__(answer_error) __real_answer_error, __wrap_answer_error;

/* In every seed, half of the members word their errors differently once the level allows it. */
int
__wrap_answer_error(struct answer *answer, int error, const char *why)
{
	const struct host *host = run_world() != NULL ? run_world()->running : NULL;
	const struct namespace *state = NULL;

	if (host != NULL && host->member != NULL && host->index % 2 == 1)
		state = executor_namespace(host->member->executor);
	if (state != NULL && namespace_level(state) >= 4)
		why = "another wording";
	return __real_answer_error(answer, error, why);
}
/* NOLINTEND(bugprone-reserved-identifier) */

static void
enter(struct check_divergence *check, enum step step)
{
	check->step = step;
	check->since_us = check->world->now_us;
}

bool
check_divergence_is_corrupt(const struct host *host)
{
	const struct check_divergence *check = host->world->divergence;

	return check != NULL && host == check->victim && check->step > STEP_CORRUPT &&
	       check->step < STEP_REBUILD;
}

/* The rows and the hash stay consistent, as after a wrong result of a command. */
void
check_divergence_on_command(struct check_divergence *check, struct namespace *namespace)
{
	struct node *root;

	if (check->step != STEP_CORRUPT || check->world->running != check->victim)
		return;
	CHECK(node_find(namespace, slice_of("/"), &root) == SYNOD_OK);
	node_begin_change(namespace, root);
	root->stat.version++;
	node_end_change(namespace, root);
	world_trace(check->world, check->victim, "its state is corrupted");
	check->corrupt_slot = namespace_applied(namespace);
	enter(check, check->lacks_majority ? STEP_UNDECIDED : STEP_OUTVOTED);
}

static void
start(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;

	(void)world;
	if (!host->is_up && host->incarnation == incarnation)
		host_start(host);
}

static void
start_spares(struct check_divergence *check)
{
	struct world *world = check->world;

	enter(check, STEP_OUTVOTED);
	for (unsigned i = 0; i < changes_founders(world); i++)
		if (!check->is_party[i] && !world->hosts[i]->is_up &&
		    !world->hosts[i]->is_quarantined)
			world_schedule(world, 0, start, world->hosts[i],
			               world->hosts[i]->incarnation);
}

void
check_divergence_on_fatal(struct check_divergence *check, const struct host *host)
{
	struct statistics *statistics = &check->world->statistics;
	const struct paxos_view *view = &host->member->view;

	if (host != check->victim || (check->step != STEP_OUTVOTED && !check->is_decidable) ||
	    strstr(host->why, "state hash mismatch") == NULL) {
		world_fail(check->world, "divergence", "%s has stopped in step %d: %s", host->name,
		           check->step, host->why);
		return;
	}
	statistics->diverged_leaders += view->role == ROLE_LEADER;
	statistics->diverged_followers += view->role != ROLE_LEADER && view->is_voter;
	statistics->diverged_learners += !view->is_voter;
	if (check->step == STEP_DISPUTED)
		start_spares(check);
	enter(check, STEP_REBUILD);
}

void
check_divergence_on_snapshot(struct check_divergence *check, const struct host *host)
{
	/* Once a majority has confirmed its state, a member may send it to a victim that lags. */
	if (host == check->victim && check->step == STEP_OUTVOTED &&
	    (!check->lacks_majority || check->is_decidable))
		enter(check, STEP_REBUILD);
}

/* Leave a quorum that includes the victim, and so has no majority without it. */
static void
stop_spare_voters(struct check_divergence *check)
{
	unsigned running = check->healthy_voters;

	for (unsigned i = 0; running >= check->majority; i++) {
		struct host *host = check->world->hosts[i];

		if (host != check->victim && host->member->view.is_voter) {
			host_crash(host, false);
			running--;
		}
	}
}

struct check_divergence *
check_divergence_begin(struct world *world)
{
	struct random random = random_for(world->seed, 4004);
	struct host *victim = world->hosts[random_below(&random, world->options.members)];
	struct check_divergence *check;
	unsigned voters = 0;

	if (!world->options.diverge || !world->hosts[MEMBERS_LIMIT]->is_up ||
	    changes_are_pending(world))
		return NULL;
	for (unsigned i = 0; i < world->options.members; i++) {
		const struct host *host = world->hosts[i];

		if (!host->is_up || host->is_wiped || host->is_rotten || host->is_stopping)
			return NULL;
		voters += host->member->view.is_voter;
	}
	if (voters == 1 && victim->member->view.is_voter)
		return NULL; /* it is the majority */
	check = check_calloc(1, sizeof *check);
	check->world = world;
	check->victim = victim;
	check->random = random_for(world->seed, 4005);
	check->disturbances = (unsigned)random_below(&check->random, DISTURBANCES_MAX + 1);
	if (victim->member->view.is_voter && random_below(&random, 4) == 0) {
		enter(check, STEP_DEMOTE);
		return check;
	}
	check->majority = voters / 2 + 1;
	check->healthy_voters = voters - victim->member->view.is_voter;
	check->lacks_majority =
		victim->member->view.is_voter && (voters == 2 || random_below(&random, 2) == 0);
	if (check->lacks_majority)
		stop_spare_voters(check);
	enter(check, STEP_CORRUPT);
	return check;
}

static void
on_write(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
}

static void
send_write(struct check_divergence *check)
{
	struct host *client = check->world->hosts[MEMBERS_LIMIT];
	const struct synod_write_options options = {.call.done = on_write};
	const struct synod_member_options demotion = {.call.done = on_write,
	                                              .standing = SYNOD_LEARNER};
	struct synod_statistics statistics;

	synod_statistics(client->handle, &statistics);
	check->ask_us =
		check->world->now_us + (check->step == STEP_DEMOTE ? ASK_EVERY_US : WRITE_EVERY_US);
	if (check->step == STEP_DEMOTE)
		synod_member_change(client->handle, check->victim->name, &demotion, NULL);
	else if (statistics.outstanding < OUTSTANDING_MAX)
		synod_put(client->handle, "/diverge", "", 0, &options, NULL);
	host_wake(client);
}

/* Return true if the alert of every running member is in the state IS_RAISED. */
static bool
are_all_alerts(const struct world *world, bool is_raised)
{
	char text[256];

	for (unsigned i = 0; i < world->options.members; i++) {
		const struct member *member = world->hosts[i]->member;

		if (member != NULL && checkpoints_describe(member, text, sizeof text) != is_raised)
			return false;
	}
	return true;
}

/* ---- during the dispute ---- */

/* Restart or pause a member.  A crash could cure the victim, so that one is only stopped. */
static void
disturb(struct check_divergence *check)
{
	struct world *world = check->world;
	struct host *host = world->hosts[random_below(&check->random, world->options.members)];
	uint64_t absent_us = 1 + random_below(&check->random, ABSENT_US);
	uint64_t kind = random_below(&check->random, 4);

	if (!host->is_up || host->is_stopping || (host == check->victim && !check->lacks_majority))
		return;
	check->disturbances--;
	check->disturb_us = world->now_us + random_below(&check->random, 2 * absent_us);
	world->statistics.diverged_disturbed++;
	if (kind == 0) {
		world_trace(world, host, "pauses");
		host_pause(host, absent_us);
	} else if (kind == 1 || host == check->victim) {
		host_stop(host, absent_us);
	} else {
		world_trace(world, host, "crashes");
		/* A power failure can revive the record of a crash loop.  A sole voter would then
		 * take the victim's snapshot, with no state to compare it with. */
		host_crash(host, kind == 2 && world->crash_loop == NULL);
		world_schedule(world, absent_us, start, host, host->incarnation);
	}
}

/* The operator moves the database of HOST away, and starts it. */
static void
start_without_database(struct host *host)
{
	host_crash(host, false);
	world_trace(host->world, host, "its database is moved away");
	CHECK(snapshot_set_aside_diverged(sim_disk_table(host->disk), host->directory) == SYNOD_OK);
	host_start(host);
}

/* A voter that is down stays so, returns in need of a snapshot, or is replaced. */
static void
treat_spare(struct check_divergence *check, struct host *spare)
{
	struct world *world = check->world;

	if (spare->base > 0 && random_below(&check->random, 2) == 0) {
		world->statistics.diverged_waiting++;
		start_without_database(spare);
	} else if (random_below(&check->random, 2) == 0 &&
	           changes_add_newcomer(world, spare) != NULL) {
		world->statistics.diverged_replaced++;
		spare->is_quarantined = true;
	}
}

static void
begin_dispute(struct check_divergence *check)
{
	struct world *world = check->world;
	unsigned count = (unsigned)world->options.members;

	world->statistics.diverged_undecided++;
	enter(check, STEP_DISPUTED);
	for (unsigned i = 0; i < count; i++) {
		const struct host *host = world->hosts[i];

		check->is_party[i] = host->is_up;
		if (host->is_up && host->member->applied > check->disputed_slot)
			check->disputed_slot = host->member->applied;
	}
	for (unsigned i = 0; i < count; i++)
		if (!check->is_party[i])
			treat_spare(check, world->hosts[i]);
}

/* Fail if a party has given up the dispute, or the journal, although no one else has a state. */
static void
check_dispute(struct check_divergence *check)
{
	struct world *world = check->world;

	for (unsigned i = 0; i < world->options.members; i++) {
		const struct host *host = world->hosts[i];
		const struct namespace *state =
			host->is_up ? executor_namespace(host->member->executor) : NULL;

		if (!check->is_party[i] && state != NULL &&
		    namespace_applied(state) >= check->corrupt_slot)
			check->is_decidable = true;
	}
	for (unsigned i = 0; i < world->options.members && !check->is_decidable; i++) {
		const struct host *host = world->hosts[i];

		if (!check->is_party[i] || !host->is_up || host->member->applied == 0)
			continue;
		if (!checkpoints_is_disputed(host->member))
			world_fail(world, "divergence", "%s has ended the dispute", host->name);
		if (host->member->view.base > check->disputed_slot)
			world_fail(world, "divergence", "%s has trimmed its journal in a dispute",
			           host->name);
	}
}

static bool
are_parties_back(const struct check_divergence *check)
{
	for (unsigned i = 0; i < check->world->options.members; i++) {
		const struct host *host = check->world->hosts[i];

		if (check->is_party[i] && (!host->is_up || host->is_stopping))
			return false;
	}
	return true;
}

/* Return true if no majority can form: there are too few voters, or one waits for a snapshot. */
static bool
needs_operator(const struct check_divergence *check)
{
	for (unsigned i = 0; i < check->world->options.members; i++) {
		const struct member *member = check->world->hosts[i]->member;

		if (member != NULL &&
		    (snapshots_lacks_slots(member) || member->view.snapshot_wanted != 0))
			return true;
	}
	return check->healthy_voters < check->majority;
}

bool
check_divergence_advance(struct check_divergence *check)
{
	struct world *world = check->world;
	uint64_t passed_us = world->now_us - check->since_us;

	if (passed_us > STEP_US)
		world_fail(world, "divergence", "step %d does not end", check->step);
	if (check->step == STEP_DEMOTE && check->victim->member->view.is_learner)
		enter(check, STEP_CORRUPT);
	if (check->step != STEP_UNDECIDED && check->step != STEP_REBUILD &&
	    world->now_us >= check->ask_us)
		send_write(check);
	if (check->step == STEP_DISPUTED || (check->step == STEP_OUTVOTED && check->lacks_majority))
		check_dispute(check);
	if ((check->step == STEP_DISPUTED || check->step == STEP_OUTVOTED) &&
	    check->disturbances > 0 && world->now_us >= check->disturb_us)
		disturb(check);
	if (check->step == STEP_UNDECIDED && passed_us > UNDECIDED_US &&
	    are_all_alerts(world, true)) {
		begin_dispute(check);
	} else if (check->step == STEP_DISPUTED &&
	           (check->is_decidable || (check->disturbances == 0 && are_parties_back(check)))) {
		start_spares(check);
	} else if (check->step == STEP_OUTVOTED && passed_us > OPERATOR_US &&
	           needs_operator(check)) {
		world->statistics.diverged_discarded++;
		enter(check, STEP_REBUILD);
		start_without_database(check->victim);
	}
	return check->step == STEP_REBUILD && sites_leader(world) != NULL &&
	       are_all_alerts(world, false) && check_state_is_equal(world);
}
