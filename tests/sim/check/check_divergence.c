/* Only the member whose state is corrupt stops, and only once a majority contradicts it. */
#include "tests/sim/check/check_divergence.h"

#include <string.h>

#include "client/synod.h"
#include "server/member/checkpoints.h"
#include "server/member/state.h"
#include "server/namespace/cache.h"
#include "server/namespace/node.h"
#include "server/namespace/op/operation.h"
#include "shared/base/check.h"
#include "tests/sim/changes.h"
#include "tests/sim/oracle.h"
#include "tests/sim/run.h"
#include "tests/sim/sites.h"

#define STEP_US      (60 * SECOND_US)
#define UNDECIDED_US (3 * SECOND_US)
#define ASK_EVERY_US SECOND_US
/* Writes continue while the victim is outvoted: too often for a pause, too seldom for many slots.
 */
#define WRITE_EVERY_US (SECOND_US / 20)

enum step {
	STEP_DEMOTE,
	STEP_CORRUPT,   /* the next command corrupts the victim */
	STEP_UNDECIDED, /* too few healthy voters are running */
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

	return check != NULL && host == check->victim &&
	       (check->step == STEP_UNDECIDED || check->step == STEP_OUTVOTED);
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
	enter(check, check->lacks_majority ? STEP_UNDECIDED : STEP_OUTVOTED);
}

void
check_divergence_on_fatal(struct check_divergence *check, const struct host *host)
{
	struct statistics *statistics = &check->world->statistics;
	const struct paxos_view *view = &host->member->view;

	if (host != check->victim || check->step != STEP_OUTVOTED ||
	    strstr(host->why, "state hash mismatch") == NULL) {
		world_fail(check->world, "divergence", "%s has stopped in step %d: %s", host->name,
		           check->step, host->why);
		return;
	}
	statistics->diverged_leaders += view->role == ROLE_LEADER;
	statistics->diverged_followers += view->role != ROLE_LEADER && view->is_voter;
	statistics->diverged_learners += !view->is_voter;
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
	if (victim->member->view.is_voter && random_below(&random, 4) == 0) {
		enter(check, STEP_DEMOTE);
		return check;
	}
	check->majority = voters / 2 + 1;
	check->healthy_voters = voters - victim->member->view.is_voter;
	/* After a trim, a voter that returns may need a snapshot, which only an operator can get.
	 */
	check->lacks_majority = victim->member->view.is_voter &&
	                        (voters == 2 || (world->options.journal_keep == 0 &&
	                                         random_below(&random, 2) == 0));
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

	check->ask_us =
		check->world->now_us + (check->step == STEP_DEMOTE ? ASK_EVERY_US : WRITE_EVERY_US);
	if (check->step == STEP_DEMOTE)
		synod_member_change(client->handle, check->victim->name, &demotion, NULL);
	else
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

bool
check_divergence_advance(struct check_divergence *check)
{
	struct world *world = check->world;
	uint64_t passed_us = world->now_us - check->since_us;

	if (passed_us > STEP_US)
		world_fail(world, "divergence", "step %d does not end", check->step);
	if (check->step == STEP_DEMOTE && check->victim->member->view.is_learner)
		enter(check, STEP_CORRUPT);
	if ((check->step <= STEP_CORRUPT || check->step == STEP_OUTVOTED) &&
	    world->now_us >= check->ask_us)
		send_write(check);
	if (check->step == STEP_UNDECIDED && passed_us > UNDECIDED_US &&
	    are_all_alerts(world, true)) {
		world->statistics.diverged_undecided++;
		if (check->healthy_voters < check->majority)
			return true;
		enter(check, STEP_OUTVOTED);
		for (unsigned i = 0; i < world->options.members; i++)
			if (!world->hosts[i]->is_up)
				host_start(world->hosts[i]);
	}
	return check->step == STEP_REBUILD && sites_leader(world) != NULL &&
	       are_all_alerts(world, false) && check_state_is_equal(world);
}
