/* Members that stop voting and vote again, join and leave. */
#include "tests/sim/changes.h"

#include <stdio.h>
#include <string.h>

#include "client/api/submit.h"
#include "client/synod.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/host.h"

#define TOKEN      "a token of 24 characters"
#define AGAIN_US   300000
#define ASKED_MOST 16

static void
ignore(void *context, const struct synod_result *result)
{
	struct world *world = context;

	if (result->error == SYNOD_OK)
		world->statistics.changes_begun++;
	else
		world->statistics.changes_refused++;
	world_trace(world, NULL, "a change of members: %s", error_text(result->error));
}

/* Through whom to ask now, or NULL.  Whoever has asked for much waits for answers first: a queue
 * that grows faster than it is worked off would keep everybody out behind it. */
struct host *
changes_any_asker(struct world *world)
{
	struct host *client = world->hosts[MEMBERS_LIMIT + random_below(&world->change_random,
	                                                                world->options.clients)];
	struct synod_statistics statistics;

	if (!client->is_up || !client->handle)
		return NULL;
	synod_statistics(client->handle, &statistics);
	return statistics.outstanding < ASKED_MOST ? client : NULL;
}

/* ---- standings ---- */

static void
change(struct world *world, struct host *client, unsigned member, int standing)
{
	struct synod_member_options options = {.call = {.done = ignore, .context = world},
	                                       .standing = standing};
	const char *name = world->hosts[member]->name;

	world_trace(world, client, "asks for %s to be a %s", name,
	            standing == SYNOD_VOTER     ? "voter"
	            : standing == SYNOD_LEARNER ? "learner"
	                                        : "stranger");
	if (synod_member_change(client->handle, name, &options, NULL) != SYNOD_OK)
		world_fail(world, "client", "the library refused a change of members");
	host_wake(client);
}

static void
next_change(struct world *world, void *argument, uint64_t number)
{
	struct host *client = changes_any_asker(world);

	if (world->is_quiet)
		return;
	if (number > 0 && client)
		change(world, client,
		       (unsigned)random_below(&world->change_random, world->options.members),
		       random_below(&world->change_random, 2) ? SYNOD_VOTER : SYNOD_LEARNER);
	world_schedule(world,
	               random_below(&world->change_random, world->options.change_every_ms * 2000),
	               next_change, argument, number + 1);
}

/* ---- what the members know ---- */

/* The newest configuration that a member has; NULL: there is none yet. */
const struct configuration *
changes_newest(const struct world *world)
{
	const struct configuration *found = NULL;

	for (unsigned i = 0; i < world->options.members; i++) {
		const struct host *host = world->hosts[i];
		const struct namespace *namespace =
			host->is_up && host->member ? executor_namespace(host->member->executor)
						    : NULL;
		const struct configuration *known =
			namespace ? namespace_configuration(namespace) : NULL;

		if (known && known->version > 0 && (!found || known->version > found->version))
			found = known;
	}
	return found;
}

bool
changes_are_pending(const struct world *world)
{
	const struct configuration *configuration = changes_newest(world);

	for (unsigned i = 0; configuration != NULL && i < configuration->count; i++)
		if (configuration->members[i].aim != configuration->members[i].standing)
			return true;
	return false;
}

static const struct configured *
find(const struct configuration *configuration, const char *name)
{
	for (unsigned i = 0; configuration && i < configuration->count; i++)
		if (strcmp(configuration->members[i].name, name) == 0)
			return &configuration->members[i];
	return NULL;
}

static bool
has_newcomer(const struct world *world)
{
	return world->options.newcomer > 0 && world->options.members > 1;
}

unsigned
changes_founders(const struct world *world)
{
	return (unsigned)(world->options.members - world->options.rejoin_added) -
	       has_newcomer(world);
}

bool
changes_is_newcomer(const struct host *host)
{
	return has_newcomer(host->world) && host->index + 1 == host->world->options.members;
}

bool
changes_has_removed(const struct host *host)
{
	const struct configuration *configuration = changes_newest(host->world);
	const struct configured *row = find(configuration, host->name);

	return configuration && (!row || row->standing == STANDING_GONE) &&
	       strstr(host->why, error_text(SYNOD_REMOVED)) != NULL;
}

/* ---- joining ---- */

int
changes_join(void *context, const uint8_t *disk_id, struct configuration *configuration, char *why)
{
	struct host *host = context;
	const struct configuration *known = changes_newest(host->world);
	const struct configured *row = find(known, host->name);

	memcpy(host->joining_disk, disk_id, DISK_ID_SIZE);
	if (row && row->standing >= STANDING_LEARNER &&
	    memcmp(row->disk_id, disk_id, DISK_ID_SIZE) == 0) {
		*configuration = *known;
		return SYNOD_OK;
	}
	snprintf(why, MEMBER_WHY_SIZE, "it is no learner yet");
	return SYNOD_RETRY;
}

void
changes_authorize(struct host *client)
{
	CHECK(synod_add_digest(client->handle, "super", "operator") == SYNOD_OK);
}

/* As `synod member add`, or `replace` for the member called REPLACED. */
static void
add(struct world *world, struct host *client, const struct host *newcomer, const char *replaced)
{
	struct synod_member_options options = {
		.call = {.done = ignore, .context = world}, .token = TOKEN, .replaces = replaced};
	char address[32];

	snprintf(address, sizeof address, "10.0.0.%u:7401", newcomer->index + 1);
	world_trace(world, client, "makes a place for %s", newcomer->name);
	changes_authorize(client);
	if (synod_member_add(client->handle, newcomer->name, address, &options, NULL) != SYNOD_OK)
		world_fail(world, "client", "the library refused a new member");
}

/* What the newcomer asks itself, on a connection of its own: here it uses a client's. */
static void
join(struct world *world, struct host *client, const struct host *newcomer)
{
	const struct synod_call how = {.done = ignore, .context = world};
	const struct operation operation = {
		.op = OP_JOIN,
		.member = slice_of(newcomer->name),
		.secret = slice_of(TOKEN),
		.disk = {newcomer->joining_disk, DISK_ID_SIZE},
	};
	struct call *call;

	if (submit_begin(client->handle, &how, OP_JOIN, NULL, &call) != SYNOD_OK)
		return;
	request_body_encode(&call->body, &operation);
	submit(client->handle, call, &how, SYNOD_OK, NULL, NULL);
}

/* It asks only once it has a disk that it can name, and may be down until then. */
static bool
has_disk(const struct host *newcomer)
{
	static const uint8_t none[DISK_ID_SIZE];

	return memcmp(newcomer->joining_disk, none, sizeof none) != 0;
}

/* Until it is in. */
static void
bring_in(struct world *world, void *argument, uint64_t replaced)
{
	struct host *newcomer = argument, *client = changes_any_asker(world);
	const struct configured *row = find(changes_newest(world), newcomer->name);

	/* A restore makes it a founder. */
	if (newcomer->has_joined || !changes_is_newcomer(newcomer))
		return;
	if (client && !row)
		add(world, client, newcomer,
		    replaced > 0 ? world->hosts[replaced - 1]->name : NULL);
	else if (client && row->standing == STANDING_INVITED && has_disk(newcomer))
		join(world, client, newcomer);
	if (client)
		host_wake(client);
	world_schedule(world, AGAIN_US, bring_in, newcomer, replaced);
	if (newcomer->is_quarantined) {
		newcomer->is_quarantined = false;
		host_start(newcomer); /* the last: it may not return */
	}
}

struct host *
changes_add_newcomer(struct world *world, const struct host *replaced)
{
	struct host *newcomer = world->hosts[world->options.members];

	if (world->options.newcomer > 0 || world->rejoin != NULL ||
	    world->options.members == MEMBERS_LIMIT || changes_newest(world) == NULL)
		return NULL;
	world->options.members++;
	world->options.newcomer = 1;
	newcomer->is_quarantined = true; /* until there is a place for it */
	world_schedule(world, 0, bring_in, newcomer, replaced != NULL ? replaced->index + 1 : 0);
	return newcomer;
}

/* Whoever lacks data already: without another one as well, what it needs could be gone. */
static struct host *
who_goes(struct world *world)
{
	for (unsigned i = 0; i < changes_founders(world); i++)
		if (world->hosts[i]->lacks_data)
			return world->hosts[i];
	return world->hosts[random_below(&world->change_random, changes_founders(world))];
}

/* Not before the members are recorded: without the one that goes they never would be. */
static void
begin_joining(struct world *world, void *argument, uint64_t number)
{
	struct host *lost = who_goes(world);
	bool is_for_lost = world->options.newcomer == 2;

	if (!changes_newest(world)) {
		world_schedule(world, AGAIN_US, begin_joining, argument, number);
		return;
	}
	if (is_for_lost) {
		world_trace(world, lost, "loses its disk for good");
		world->statistics.disks_gone++;
		host_crash(lost, true);
		lost->is_quarantined = true;
	}
	bring_in(world, argument, is_for_lost ? lost->index + 1 : 0);
}

static void
remove_one(struct world *world, void *argument, uint64_t number)
{
	struct host *client = changes_any_asker(world);

	if (world->is_quiet)
		return;
	if (client && changes_newest(world))
		change(world, client, (unsigned)number, SYNOD_GONE);
	else
		world_schedule(world, AGAIN_US, remove_one, argument, number);
}

void
changes_begin(struct world *world)
{
	struct random *random = &world->change_random;
	uint64_t duration_us = world->options.duration_ms * 1000;

	if (world->options.change_every_ms > 0)
		next_change(world, NULL, 0);
	if (has_newcomer(world))
		world_schedule(world, random_below(random, duration_us / 2 + 1), begin_joining,
		               world->hosts[world->options.members - 1], 0);
	if (world->options.leaves)
		world_schedule(world, random_below(random, duration_us + 1), remove_one, NULL,
		               random_below(random, changes_founders(world)));
}
