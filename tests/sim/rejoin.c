/* Members that found an ensemble, lose their disks and rejoin, all with one configuration. */
#include "tests/sim/rejoin.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/api/submit.h"
#include "client/synod.h"
#include "server/member/levels.h"
#include "server/member/startup/rejoin_secret.h"
#include "server/member/startup/rejoining.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/changes.h"
#include "tests/sim/disk.h"
#include "tests/sim/network.h"
#include "tests/support/disk_memory.h"

#define ROUND_US  300000
#define WIPES_MAX 8 /* keeps the ids below IDS_LIMIT */
#define TWIN_US   (2 * SECOND_US)
#define RUIN_US   (UINT64_C(2000) * REJOINING_LISTEN_MS)

static const uint8_t key[REJOIN_KEY_SIZE] = "the key of the join secret";
static const char *const endpoints[MEMBERS_LIMIT] = {"m1", "m2", "m3", "m4", "m5", "m6", "m7"};

struct joiner {
	struct member_options options;
	struct rejoining rejoining;
	uint64_t waiting_incarnation; /* the host waits while it has this one */
	bool must_wait;               /* says the start in progress */
	bool is_decided;              /* the next start on this disk uses `configuration` */
	struct configuration configuration;
	bool was_accepted;      /* a REJOIN has succeeded */
	uint64_t asked_us;      /* of the last one */
	uint64_t deaf_until_us; /* their responses are lost until then */
	bool lacks_vote;        /* it counts against the minority that may have no data */
	bool has_former_disk;   /* it runs as a removed member */
	struct memory_copy *former_disk;
	uint64_t former_id;
	uint64_t id; /* with which it ran last on its present disk; 0: it has not */
};

struct rejoin {
	struct world *world;
	struct random random;
	struct joiner joiners[MEMBERS_LIMIT];
	uint8_t disks[IDS_LIMIT + 1]
		     [DISK_ID_SIZE]; /* by member id, as the configuration had them */
	unsigned wipes;
	uint64_t finale_us, finale_next_id;
	bool is_ruined;
};

void
rejoin_draw(struct options *options, uint64_t seed)
{
	struct random random = random_for(seed, 'R');

	if (options->living > 0 || options->put_back || options->change_every_ms > 0 ||
	    options->newcomer > 0 || options->laden_ms > 0 || options->f_hang > 0 ||
	    options->drills != 0 || options->sites > 0 || options->placement ||
	    options->members < 3 || random_below(&random, 4) != 0)
		return;
	options->rejoin = 1;
	options->renumber = options->upgrade = 0;
	options->rejoin_added = random_below(&random, 3);
	options->members = (options->members < 5 ? 3 : 5) + options->rejoin_added;
	options->f_wipe = options->f_rot = options->f_lose = options->f_misdirect = 0;
	options->f_database = options->f_page = 0;
	options->duration_ms = random_between(&random, 25000, 40000);
	options->think_us = 2000 * options->duration_ms / options->operations;
	if (options->fault_every_ms < 1000)
		options->fault_every_ms = 1000;
}

static struct joiner *
joiner_of(const struct host *host)
{
	return &host->world->rejoin->joiners[host->index];
}

static bool
is_waiting(const struct host *host)
{
	return !host->is_up && joiner_of(host)->waiting_incarnation == host->incarnation &&
	       host->incarnation > 0;
}

static bool
is_running(struct host *host)
{
	return host->is_up && host->member != NULL && host->member->startup.is_done &&
	       !host_is_paused(host);
}

/* The second member that is added stays a learner. */
static enum standing
role_of(const struct host *host)
{
	return host->index == changes_founders(host->world) + 1 ? STANDING_LEARNER : STANDING_VOTER;
}

static const struct configured *
row_of(const struct host *host)
{
	struct configuration *newest = (struct configuration *)changes_newest(host->world);

	return newest != NULL ? configuration_named(newest, slice_of(host->name)) : NULL;
}

/* ---- asking ---- */

static int
ask_presence(struct host *host, struct host *other, const struct operation *question,
             struct buffer *result)
{
	struct presence presence;

	if (other != host && !network_is_open(host->world->network, host->index, other->index))
		return SYNOD_TIMEOUT;
	if (is_waiting(other))
		rejoining_presence(&joiner_of(other)->rejoining, &presence);
	else if (is_running(other))
		rejoins_presence(other->member, question, &presence);
	else
		return SYNOD_TIMEOUT;
	presence_encode(result, &presence);
	return SYNOD_OK;
}

static void
on_response(void *context, const struct synod_result *result)
{
	bool *was_accepted = context;

	if (was_accepted != NULL && result->error == SYNOD_OK)
		*was_accepted = true;
}

static void
send_rejoin(struct world *world, const struct operation *operation, bool *was_accepted)
{
	const struct synod_call how = {.done = on_response, .context = was_accepted};
	struct host *client = changes_any_asker(world);
	struct call *call;

	if (client == NULL ||
	    submit_begin(client->handle, &how, OP_REJOIN, NULL, &call) != SYNOD_OK)
		return;
	request_body_encode(&call->body, operation);
	submit(client->handle, call, &how, SYNOD_OK, NULL, NULL);
	host_wake(client);
}

static int
ask(void *context, unsigned endpoint, const struct operation *operation, struct buffer *result,
    char *text)
{
	struct host *host = context;
	struct world *world = host->world;
	struct joiner *joiner = joiner_of(host);

	snprintf(text, REJOINING_TEXT_SIZE, "no response");
	if (operation->op == OP_PRESENCE)
		return ask_presence(host, world->hosts[endpoint], operation, result);
	if (joiner->asked_us != world->now_us)
		send_rejoin(world, operation, &joiner->was_accepted);
	joiner->asked_us = world->now_us;
	if (!joiner->was_accepted || world->now_us < joiner->deaf_until_us ||
	    changes_newest(world) == NULL)
		return SYNOD_TIMEOUT;
	configuration_encode(result, changes_newest(world));
	return SYNOD_OK;
}

/* The members that know HOST's address dial it. */
static void
hear_callers(struct host *host)
{
	struct world *world = host->world;

	for (unsigned i = 0; i < world->options.members; i++) {
		const struct member *caller = world->hosts[i]->member;

		if (!is_running(world->hosts[i]) ||
		    !network_is_open(world->network, host->index, i))
			continue;
		rejoining_on_hello(&joiner_of(host)->rejoining,
		                   &(struct hello){
					   .role = HELLO_MEMBER,
					   .epoch = caller->identity.epoch,
					   .pledge = {.is_known = true,
		                                      .promised[1] = caller->view.ballot.round,
		                                      .length = caller->view.durable_length},
				   });
	}
}

/* ---- waiting ---- */

static void
start_event(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;

	(void)world;
	if (!host->is_up && host->incarnation == incarnation && !host->is_quarantined)
		host_start(host);
}

/* Now and then a member is very slow to act on its decision. */
static void
act(struct host *host)
{
	struct world *world = host->world;
	struct random *random = &world->rejoin->random;
	bool founds = joiner_of(host)->configuration.version == 0;

	world_trace(world, host, founds ? "decides to found the ensemble" : "is admitted");
	if (founds && world->statistics.slots > 0)
		world_fail(world, "rejoin", "%s founds a second ensemble", host->name);
	world->statistics.rejoins += !founds;
	joiner_of(host)->is_decided = true;
	world_schedule(world, random_below(random, random_below(random, 5) ? 1000 : 8 * SECOND_US),
	               start_event, host, host->incarnation);
}

static void
run_round(struct world *world, void *argument, uint64_t incarnation)
{
	struct host *host = argument;
	struct joiner *joiner = joiner_of(host);
	char why[MEMBER_WHY_SIZE];
	int error;

	if (host->incarnation != incarnation)
		return;
	if (joiner->rejoining.is_founder)
		hear_callers(host);
	world->running = host;
	error = rejoining_round(&joiner->rejoining, &joiner->configuration, why);
	world->running = NULL;
	if (error == SYNOD_OK)
		act(host);
	else
		world_schedule(world, ROUND_US, run_round, host, incarnation);
}

/* member_options.rejoin.  It must not block, so the start fails and is repeated after the wait. */
static int
decide(void *context, const uint8_t *disk_id, struct configuration *configuration, char *why)
{
	struct host *host = context;
	struct joiner *joiner = joiner_of(host);
	struct rejoining *rejoining = &joiner->rejoining;
	bool is_decided =
		joiner->is_decided && memcmp(rejoining->disk_id, disk_id, DISK_ID_SIZE) == 0;

	joiner->is_decided = joiner->was_accepted = false;
	if (is_decided) {
		*configuration = joiner->configuration;
		return SYNOD_OK;
	}
	*rejoining = (struct rejoining){.options = &joiner->options,
	                                .key = key,
	                                .endpoints = endpoints,
	                                .endpoint_count = changes_founders(host->world),
	                                .ask = ask,
	                                .context = host};
	rejoining_begin(rejoining, disk_id, false);
	if (rejoining->is_founder)
		rejoining_on_listening(rejoining);
	joiner->must_wait = true;
	snprintf(why, MEMBER_WHY_SIZE, "it is empty");
	return SYNOD_RETRY;
}

void
rejoin_fill_options(struct host *host, struct member_options *options)
{
	options->rejoin = decide;
	options->join_context = host;
	options->accepts_rejoins = true;
	options->rejoin_key = key;
	joiner_of(host)->options = *options;
	joiner_of(host)->must_wait = false;
}

bool
rejoin_on_refused_start(struct host *host)
{
	struct world *world = host->world;
	struct joiner *joiner = joiner_of(host);

	if (!joiner->must_wait)
		return false;
	host_crash(host, false);
	joiner->waiting_incarnation = host->incarnation;
	if (random_below(&world->rejoin->random, 3) == 0)
		joiner->deaf_until_us = world->now_us + 9 * SECOND_US;
	world_schedule(world, 1000, run_round, host, host->incarnation);
	return true;
}

/* ---- checking ---- */

static void
check_disk(struct rejoin *rejoin, const struct configured *row)
{
	static const uint8_t unknown[DISK_ID_SIZE];
	uint8_t *disk = rejoin->disks[row->id];

	if (memcmp(disk, unknown, DISK_ID_SIZE) != 0 &&
	    memcmp(disk, row->disk_id, DISK_ID_SIZE) != 0)
		world_fail(rejoin->world, "rejoin", "%s keeps id %lu with another disk", row->name,
		           (unsigned long)row->id);
	memcpy(disk, row->disk_id, DISK_ID_SIZE);
	for (uint64_t id = 1; id < row->id; id++)
		if (memcmp(rejoin->disks[id], disk, DISK_ID_SIZE) == 0)
			world_fail(rejoin->world, "rejoin", "one disk of %s has got two ids",
			           row->name);
}

static void
check_configuration(struct rejoin *rejoin, const struct configuration *configuration)
{
	struct world *world = rejoin->world;

	for (unsigned i = 0; i < configuration->count; i++) {
		const struct configured *row = &configuration->members[i];
		const struct host *host = world->hosts[row->name[1] - '1'];

		CHECK(row->id <= IDS_LIMIT);
		if (row->has_disk_id)
			check_disk(rejoin, row);
		if (row->aim != STANDING_GONE && row->aim != role_of(host))
			world_fail(world, "rejoin", "%s has changed its role", row->name);
		if (row != row_of(host) && row_of(host)->standing != STANDING_INVITED)
			world_fail(world, "rejoin", "two members are called %s", row->name);
	}
}

static bool
is_settled(const struct host *host)
{
	const struct configured *row = row_of(host);

	/* Members that replay their journals may still list the removed member as a voter. */
	if (joiner_of(host)->has_former_disk)
		return false;
	return host->is_up && host->member != NULL && row != NULL &&
	       row->id == host->member->identity.self && row->standing == role_of(host) &&
	       row->aim == row->standing && levels_has_floor(host->member) &&
	       host->member->view.is_voter == (role_of(host) == STANDING_VOTER);
}

const char *
rejoin_unsettled(struct world *world)
{
	for (unsigned i = 0; world->rejoin != NULL && i < world->options.members; i++)
		if (!is_settled(world->hosts[i]))
			return "a member has not joined in its role";
	return NULL;
}

/* ---- faults ---- */

static void
wipe(struct host *host, uint64_t down_us)
{
	struct joiner *joiner = joiner_of(host);

	world_trace(host->world, host, "loses its disk");
	host_crash(host, true);
	if (joiner->id != 0) {
		memory_copy_free(joiner->former_disk);
		joiner->former_disk = sim_disk_copy(host->disk);
		joiner->former_id = joiner->id;
	}
	sim_disk_wipe(host->disk);
	joiner->has_former_disk = false;
	joiner->id = 0;
	joiner->lacks_vote = true;
	world_schedule(host->world, down_us, start_event, host, host->incarnation);
}

/* sim_disk_put_back() restores only files. */
static void
make_directories(struct host *host)
{
	struct disk *disk = sim_disk_table(host->disk);
	char journal[sizeof host->directory + 16];

	snprintf(journal, sizeof journal, "%s/journal", host->directory);
	sim_disk_heal(host->disk);
	CHECK(disk->ops->make_directory(disk, host->directory) == SYNOD_OK);
	CHECK(disk->ops->make_directory(disk, journal) == SYNOD_OK);
	CHECK(disk->ops->sync_directory(disk, "/") == SYNOD_OK);
	CHECK(disk->ops->sync_directory(disk, host->directory) == SYNOD_OK);
}

/* As when the old volume is mounted again, over the successor's directory. */
static void
bring_back_former(struct host *host)
{
	struct joiner *joiner = joiner_of(host);

	world_trace(host->world, host, "returns with the disk of its former self");
	host->world->statistics.formers_returned++;
	host_crash(host, true);
	sim_disk_wipe(host->disk);
	make_directories(host);
	sim_disk_put_back(host->disk, joiner->former_disk);
	memory_copy_free(joiner->former_disk);
	joiner->former_disk = NULL;
	joiner->has_former_disk = true;
	joiner->id = 0;
	joiner->lacks_vote = true;
	world_schedule(host->world, 1000, start_event, host, host->incarnation);
}

static bool
has_left(const struct world *world, uint64_t id)
{
	struct configuration *newest = (struct configuration *)changes_newest(world);

	return newest != NULL && id < newest->next_id && configuration_find(newest, id) == NULL;
}

bool
rejoin_on_fatal(struct host *host)
{
	if (strstr(host->why, error_text(SYNOD_REMOVED)) == NULL ||
	    host->member->identity.self != joiner_of(host)->former_id)
		return false;
	joiner_of(host)->id = 0;
	wipe(host, ROUND_US);
	return true;
}

/* A new ensemble needs every founder.  Later, a majority of them keeps its data. */
static bool
may_lose_disk(const struct host *host)
{
	const struct world *world = host->world;
	unsigned lacking = 1;

	for (unsigned i = 0; i < world->options.members; i++)
		lacking += i != host->index && world->rejoin->joiners[i].lacks_vote;
	if (changes_newest(world) == NULL)
		return false;
	return lacking <= (changes_founders(world) - 1) / 2;
}

static void
harm_a_disk(struct rejoin *rejoin)
{
	struct world *world = rejoin->world;
	struct host *host = world->hosts[random_below(&rejoin->random, world->options.members)];
	struct joiner *joiner = joiner_of(host);

	if (rejoin->wipes == WIPES_MAX || !may_lose_disk(host))
		return;
	rejoin->wipes++;
	if (joiner->former_disk != NULL && has_left(world, joiner->former_id) &&
	    random_below(&rejoin->random, 2) == 0)
		bring_back_former(host);
	else
		wipe(host, random_below(&rejoin->random, 2 * SECOND_US));
}

/* As `synod member add`, whose token nobody uses. */
static void
invite(struct host *host)
{
	struct host *client = changes_any_asker(host->world);
	const struct synod_member_options options = {
		.call.done = on_response,
		.token = "a token that nobody uses",
		.standing = role_of(host) == STANDING_VOTER ? SYNOD_VOTER : SYNOD_LEARNER,
	};
	char address[32];

	if (client == NULL)
		return;
	snprintf(address, sizeof address, "10.0.0.%u:%u", host->index + 1, PEER_PORT);
	changes_authorize(client);
	synod_member_add(client->handle, host->name, address, &options, NULL);
	host_wake(client);
}

static void
tick(struct world *world, void *argument, uint64_t number)
{
	struct rejoin *rejoin = argument;
	const struct configuration *newest = changes_newest(world);

	if (newest != NULL)
		check_configuration(rejoin, newest);
	for (unsigned i = 0; i < world->options.members; i++) {
		struct host *host = world->hosts[i];

		if (host->is_up && host->member != NULL &&
		    host->member->identity.self != rejoin->joiners[i].former_id)
			rejoin->joiners[i].id = host->member->identity.self;
		if (is_settled(host))
			rejoin->joiners[i].lacks_vote = false;
		if (newest != NULL && row_of(host) == NULL && number % 8 == i)
			invite(host);
	}
	if (!world->is_quiet && random_below(&rejoin->random, newest != NULL ? 20 : 200) == 0)
		harm_a_disk(rejoin);
	world_schedule(world, 100000, tick, rejoin, number + 1);
}

struct rejoin *
rejoin_new(struct world *world)
{
	struct rejoin *rejoin;

	if (!world->options.rejoin)
		return NULL;
	rejoin = check_calloc(1, sizeof *rejoin);
	rejoin->world = world;
	rejoin->random = random_for(world->seed, 'r');
	for (unsigned i = 0; i < changes_founders(world); i++)
		rejoin->joiners[i].lacks_vote = true;
	world_schedule(world, 0, tick, rejoin, 0);
	return rejoin;
}

void
rejoin_free(struct rejoin *rejoin)
{
	for (unsigned i = 0; rejoin != NULL && i < MEMBERS_LIMIT; i++)
		memory_copy_free(rejoin->joiners[i].former_disk);
	free(rejoin);
}

/* ---- the last scenario ---- */

static void
ask_as_twin(struct rejoin *rejoin)
{
	struct world *world = rejoin->world;
	const struct host *host =
		world->hosts[random_below(&rejoin->random, world->options.members)];
	uint8_t proof[REJOIN_PROOF_SIZE];
	struct operation operation = {
		.op = OP_REJOIN,
		.member = slice_of(host->name),
		.secret = {proof, sizeof proof},
		.disk = {(const uint8_t *)"the disk of twin", DISK_ID_SIZE},
		.member_id = row_of(host)->id,
	};

	rejoin_secret_prove(key, &operation, proof);
	send_rejoin(world, &operation, NULL);
}

/* Wipe all founders while an added member runs, or all but one, which is down or cut off. */
static void
ruin(struct rejoin *rejoin)
{
	struct world *world = rejoin->world;
	unsigned founders = changes_founders(world);
	unsigned survivor = founders;

	if (world->options.rejoin_added == 0 || random_below(&rejoin->random, 3) == 0)
		survivor = (unsigned)random_below(&rejoin->random, founders);
	for (unsigned i = 0; i < founders; i++)
		if (i != survivor)
			wipe(world->hosts[i], random_below(&rejoin->random, SECOND_US));
	if (survivor < founders && random_below(&rejoin->random, 2) == 0) {
		host_crash(world->hosts[survivor], true);
	} else if (survivor < founders) {
		for (unsigned i = 0; i < world->options.members; i++)
			network_reject(world->network, survivor, i, true);
	}
	rejoin->is_ruined = true;
	world->statistics.ruins++;
}

bool
rejoin_advance_finale(struct world *world)
{
	struct rejoin *rejoin = world->rejoin;

	if (rejoin->is_ruined)
		return world->now_us > rejoin->finale_us + TWIN_US + RUIN_US;
	if (rejoin->finale_us == 0) {
		rejoin->finale_us = world->now_us;
		rejoin->finale_next_id = changes_newest(world)->next_id;
		ask_as_twin(rejoin);
	}
	if (changes_newest(world)->next_id != rejoin->finale_next_id)
		world_fail(world, "rejoin", "a twin has displaced a running member");
	else if (world->now_us > rejoin->finale_us + TWIN_US)
		ruin(rejoin);
	return false;
}
