/* Planned moves repeat nothing, and they end with every client where the policy wants it. */
#include "tests/sim/check/check_placement.h"

#include <stdio.h>
#include <string.h>

#include "client/api/handle.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/oracle.h"

#define LOOK_US     100000
#define WRITE_US    10000
#define WRITES_MAX  64              /* in flight */
#define STABLE_US   (3 * SECOND_US) /* without a move */
#define DOWN_US     SECOND_US
#define RETURNED_US (5 * SECOND_US) /* after the stop, the others can tell that it is back */

struct check_placement {
	struct world *world;
	unsigned writes; /* in flight */
	uint64_t moves;  /* in the world, at the last look */
	uint64_t stable_since_us;
	bool has_restarted, is_done;
	char problem[128];
};

void
check_placement_run_client(struct host *host)
{
	struct session *session = host->handle->session;
	const struct meter *meter = &session->meter;
	uint64_t moves = meter_get(&meter->moves), repeats = meter_get(&meter->repeats);
	uint64_t failures = meter_get(&meter->failures);
	struct world *world = host->world;

	actor_run(session->actor);
	if (meter_get(&meter->moves) == moves)
		return;
	world_trace(world, host, "moved to %s",
	            endpoints_at(session->uplink.endpoints, session->move.index));
	world->statistics.planned_moves++;
	world->statistics.watch_moves += atomic_load(&session->watches.count) > 0;
	world->statistics.leader_moves += session->move.hint.reason == MOVE_TO_LEADER;
	world->statistics.site_moves += session->move.hint.reason == MOVE_TO_SITE;
	if (meter_get(&meter->repeats) != repeats && meter_get(&meter->failures) == failures)
		world_fail(world, "move", "%s sent a request again after a planned move",
		           host->name);
}

/* ---- where clients belong ---- */

/* Return the member at INDEX if it is up and has been healthy for a while, or NULL. */
static const struct member *
steady_member(const struct world *world, unsigned index)
{
	const struct host *host = world->hosts[index];

	return host->is_up && host->member != NULL && host->member->loads.own.is_steady
	               ? host->member
	               : NULL;
}

static struct host *
find_leader(const struct world *world)
{
	for (unsigned i = 0; i < world->options.members; i++)
		if (steady_member(world, i) != NULL && world->hosts[i]->member->view.is_serving)
			return world->hosts[i];
	return NULL;
}

static bool
has_member_in(const struct world *world, const char *site)
{
	for (unsigned i = 0; i < world->options.members; i++)
		if (steady_member(world, i) != NULL &&
		    strcmp(world->hosts[i]->member->site, site) == 0)
			return true;
	return false;
}

static bool
has_too_many(const struct world *world, const struct member *member)
{
	uint64_t own = member->loads.own.clients, least = own, sum = 0, count = 0;

	for (unsigned i = 0; i < world->options.members; i++) {
		const struct member *other = steady_member(world, i);

		if (other == NULL || strcmp(other->site, member->site) != 0)
			continue;
		least = other->loads.own.clients < least ? other->loads.own.clients : least;
		sum += other->loads.own.clients;
		count++;
	}
	/* The slack is at least a tenth of the average. */
	return own > least + member->options.placement_slack && own * count > sum &&
	       own > least + (sum + count - 1) / count / 10;
}

/* Return what is wrong with the place of CLIENT, or NULL. */
static const char *
misplacement(const struct host *client, const struct member *leader)
{
	const struct world *world = client->world;
	const struct placement_profile *profile = &client->handle->session->profile.current;
	bool has_site = profile->site[0] != '\0' && has_member_in(world, profile->site);
	const struct member *member = NULL;

	for (unsigned i = 0; i < world->options.members; i++)
		if (oracle_uplink_to(client, i) != NULL)
			member = steady_member(world, i);
	if (member == NULL)
		return "is not connected to a healthy member";
	if (has_site && strcmp(profile->site, member->site) != 0)
		return "is outside its site";
	if (profile->is_writer && (!has_site || strcmp(profile->site, leader->site) == 0))
		return member == leader ? NULL : "is a writer, but not at the leader";
	return has_too_many(world, member) ? "is at a member with too many clients" : NULL;
}

static bool
is_converged(struct check_placement *check, const struct host *leader)
{
	const struct world *world = check->world;

	for (unsigned i = 0; i < world->options.clients; i++) {
		const struct host *client = world->hosts[MEMBERS_LIMIT + i];
		const char *wrong = misplacement(client, leader->member);

		if (wrong == NULL && i == 0 && !client->handle->session->profile.current.is_writer)
			wrong = "does not count as a writer";
		if (wrong != NULL) {
			snprintf(check->problem, sizeof check->problem, "%s %s", client->name,
			         wrong);
			return false;
		}
	}
	return true;
}

static void
look(struct world *world, void *argument, uint64_t number)
{
	struct check_placement *check = argument;
	struct host *leader = find_leader(world);
	uint64_t pause_us = LOOK_US;

	snprintf(check->problem, sizeof check->problem, "%s",
	         leader != NULL ? "clients keep moving" : "there is no steady leader");
	if (leader == NULL || !is_converged(check, leader) ||
	    check->moves != world->statistics.planned_moves)
		check->stable_since_us = world->now_us;
	check->moves = world->statistics.planned_moves;
	if (world->now_us >= check->stable_since_us + STABLE_US) {
		world->statistics.placements_checked++;
		check->is_done = check->has_restarted;
		if (check->is_done)
			return;
		check->has_restarted = true;
		check->stable_since_us = world->now_us + RETURNED_US;
		pause_us = RETURNED_US;
		host_stop(leader, DOWN_US);
	}
	world_schedule(world, pause_us, look, check, number);
}

/* ---- the writer ---- */

static void
on_written(void *context, const struct synod_result *result)
{
	(void)result;
	((struct check_placement *)context)->writes--;
}

/* These writes change nothing, so the history does not need them. */
static void
write_again(struct world *world, void *argument, uint64_t number)
{
	struct check_placement *check = argument;
	struct host *host = world->hosts[MEMBERS_LIMIT];
	const struct synod_write_options options = {.call = {.done = on_written, .context = check}};
	bool is_writer = host->handle->session->profile.current.is_writer;

	if (check->is_done)
		return;
	if (!is_writer && check->writes < WRITES_MAX) {
		CHECK(synod_delete(host->handle, "/nothing", &options, NULL) == SYNOD_OK);
		check->writes++;
		host_wake(host);
	}
	world_schedule(world, is_writer ? SECOND_US : WRITE_US, write_again, check, number);
}

struct check_placement *
check_placement_begin(struct world *world)
{
	struct check_placement *check = check_calloc(1, sizeof *check);

	check->world = world;
	check->stable_since_us = world->now_us;
	world_schedule(world, 0, look, check, 0);
	world_schedule(world, 0, write_again, check, 0);
	return check;
}

const char *
check_placement_problem(const struct check_placement *check)
{
	return check->is_done && check->writes == 0 ? NULL : check->problem;
}
