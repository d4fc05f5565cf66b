/*
 * Members find each other at new addresses, record them, and do not undo a later move.  They cannot
 * tell this from being a copy, so neither they nor a member that joins them dials an old address.
 */
#include "tests/sim/check/check_addresses.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/synod.h"
#include "server/member/changes.h"
#include "server/member/levels.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/changes.h"
#include "tests/sim/disk.h"
#include "tests/sim/network.h"
#include "tests/sim/sites.h"

#define ROUNDS       2
#define STEP_US      (30 * SECOND_US)
#define WATCH_US     (4 * SECOND_US) /* for a move to be undone */
#define ASK_EVERY_US (2 * SECOND_US)
#define ADDRESS_SIZE 32

enum step {
	STEP_QUORUM, /* without the late member */
	STEP_JOINED, /* likewise */
	STEP_RECORDED,
	STEP_MOVED,
	STEP_STALE,
};

struct check_addresses {
	struct world *world;
	struct random random;
	enum step step;
	unsigned round;
	uint64_t since_us, ask_us;
	char configured[MEMBERS_LIMIT][ADDRESS_SIZE]; /* in `peers` */
	char before[MEMBERS_LIMIT][ADDRESS_SIZE];     /* the last change */
	char expected[MEMBERS_LIMIT][ADDRESS_SIZE];   /* in the membership */
	bool is_old_silent; /* a dial to an unused address times out instead of being refused */
	struct host *late;  /* starts when the others have a leader; may be NULL */
	struct host *moved, *added;
	bool is_rotation;
};

/* ---- the network and the settings ---- */

struct host *
check_addresses_host(const struct check_addresses *check, const char *address)
{
	struct host *const *hosts = check->world->hosts;
	size_t host_length = strspn(address, "0123456789.");

	if (host_length == 0 || address[host_length] != ':' ||
	    strtoul(address + host_length + 1, NULL, 10) != PEER_PORT)
		return NULL;
	if (check->step <= STEP_JOINED && check->late != NULL && !check->is_rotation &&
	    strcmp(address, check->before[check->late->index]) == 0)
		world_fail(check->world, "addresses", "the old address %s of %s is dialled",
		           address, check->late->name);
	for (unsigned i = 0; i < check->world->options.members; i++)
		if (strcmp(address, check->configured[i]) == 0 ||
		    strcmp(address, check->expected[i]) == 0)
			return hosts[i];
	/* The last host is never powered in these seeds, and a client does not listen. */
	return hosts[check->is_old_silent ? HOSTS_LIMIT - 1 : MEMBERS_LIMIT];
}

/* The founders do not list a member that has joined later. */
void
check_addresses_configure(const struct check_addresses *check, const struct host *host,
                          struct member_options *options)
{
	options->peer_count = changes_founders(check->world) + changes_is_newcomer(host);
	for (unsigned i = 0; i < options->peer_count; i++) {
		struct member_identity *peer = &options->peers[i];

		snprintf(peer->name, sizeof peer->name, "%s", check->world->hosts[i]->name);
		snprintf(peer->address, sizeof peer->address, "%s", check->configured[i]);
	}
}

/* ---- what the members have recorded ---- */

static const char *
agreed_address(const struct host *viewer, const struct host *host)
{
	const struct identity *identity = &viewer->member->identity;

	for (unsigned i = identity->member_count; i > 0; i--)
		if (identity->members[i - 1].part != PART_OUTSIDER &&
		    strcmp(identity->members[i - 1].name, host->name) == 0)
			return identity->members[i - 1].address;
	return "";
}

/* Return true if all members run and have the expected addresses.  Only the previous address of a
 * member is allowed besides. */
static bool
is_recorded(struct check_addresses *check)
{
	struct world *world = check->world;
	bool is_complete = true;

	for (unsigned i = 0; i < world->options.members; i++) {
		const struct host *viewer = world->hosts[i];

		is_complete &= viewer->is_up;
		for (unsigned k = 0; k < world->options.members && viewer->is_up; k++) {
			const char *address = agreed_address(viewer, world->hosts[k]);

			if (strcmp(address, check->expected[k]) == 0)
				continue;
			is_complete = false;
			if (strcmp(address, check->before[k]) != 0)
				world_fail(world, "addresses", "%s has %s at %s instead of %s",
				           viewer->name, world->hosts[k]->name, address,
				           check->expected[k]);
		}
	}
	return is_complete;
}

/* ---- steps ---- */

static void
enter(struct check_addresses *check, enum step step)
{
	check->step = step;
	check->since_us = check->world->now_us;
}

static void
start(struct world *world, void *argument, uint64_t number)
{
	struct host *host = argument;

	(void)world;
	(void)number;
	if (!host->is_up)
		host_start(host);
}

static void
crash_and_start(struct world *world, void *argument, uint64_t number)
{
	struct host *host = argument;

	if (!host->is_up)
		return;
	world_trace(world, host, "loses power");
	host_crash(host, true);
	world_schedule(world, SECOND_US / 10, start, host, number);
}

static struct host *
any_member(struct check_addresses *check)
{
	return check->world->hosts[random_below(&check->random, check->world->options.members)];
}

/* Return a member without which the others have a quorum, or NULL. */
static struct host *
choose_late(struct check_addresses *check)
{
	struct host *host = any_member(check);

	if (host->member->view.is_voter && changes_voters(host->member) < 3)
		return NULL;
	return random_below(&check->random, 2) == 0 ? host : NULL;
}

/* The members get unused addresses, or each gets that of the next one. */
static void
renumber(struct check_addresses *check)
{
	struct world *world = check->world;
	unsigned count = (unsigned)world->options.members;

	check->is_rotation = random_below(&check->random, 2) == 0;
	check->round++;
	check->late = choose_late(check);
	check->is_old_silent = random_below(&check->random, 2) == 0;
	memcpy(check->before, check->expected, sizeof check->before);
	for (unsigned i = 0; i < count; i++) {
		struct host *host = world->hosts[i];

		if (check->is_rotation)
			memcpy(check->expected[i], check->before[(i + 1) % count], ADDRESS_SIZE);
		else
			snprintf(check->expected[i], ADDRESS_SIZE, "10.0.%u.%u:%u", check->round,
			         i + 1, PEER_PORT);
		world_trace(world, host, "gets the address %s", check->expected[i]);
		host_crash(host, random_below(&check->random, 2) == 0);
		sim_disk_heal(host->disk);
		if (host != check->late)
			world_schedule(world, random_below(&check->random, SECOND_US), start, host,
			               0);
	}
	memcpy(check->configured, check->expected, sizeof check->configured);
	world_schedule(world, random_below(&check->random, 3 * SECOND_US), crash_and_start,
	               any_member(check), 0);
	enter(check, STEP_QUORUM);
}

/* Return true if a member is going to join.  The leader would refuse it while it
 * runs alone, because another member must have verified its new address. */
static bool
add_member(struct check_addresses *check)
{
	struct world *world = check->world;
	unsigned index = (unsigned)world->options.members;

	if (check->late == NULL || check->is_rotation || world->options.members < 3)
		return false;
	check->added = changes_add_newcomer(world, NULL);
	if (check->added == NULL)
		return false;
	snprintf(check->expected[index], ADDRESS_SIZE, "10.0.0.%u:%u", index + 1, PEER_PORT);
	memcpy(check->configured[index], check->expected[index], ADDRESS_SIZE);
	world->statistics.added_to_copies++;
	return true;
}

static void
start_late_member(struct check_addresses *check)
{
	enter(check, STEP_RECORDED);
	if (check->late != NULL)
		start(check->world, check->late, 0);
}

static void
begin_move(struct check_addresses *check)
{
	check->moved = any_member(check);
	memcpy(check->before, check->expected, sizeof check->before);
	snprintf(check->expected[check->moved->index], ADDRESS_SIZE, "10.0.99.1:%u", PEER_PORT);
	enter(check, STEP_MOVED);
}

static void
ignore(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
}

static void
ask_for_move(struct check_addresses *check)
{
	struct world *world = check->world;
	struct host *client = world->hosts[MEMBERS_LIMIT];
	const struct synod_member_options options = {
		.call = {.done = ignore}, .address = check->expected[check->moved->index]};

	if (world->now_us < check->ask_us)
		return;
	check->ask_us = world->now_us + ASK_EVERY_US;
	world_trace(world, client, "moves %s to %s", check->moved->name, options.address);
	CHECK(synod_member_change(client->handle, check->moved->name, &options, NULL) == SYNOD_OK);
	host_wake(client);
}

/* Its host has both addresses, so nothing but its memory keeps it from going back. */
static void
restart_with_stale_peers(struct check_addresses *check)
{
	memcpy(check->before, check->expected, sizeof check->before);
	crash_and_start(check->world, check->moved, 0);
	enter(check, STEP_STALE);
}

static bool
is_whole(const struct world *world)
{
	for (unsigned i = 0; i < world->options.members; i++) {
		const struct host *host = world->hosts[i];

		if (!host->is_up || host->is_wiped || host->is_rotten || host->is_stopping ||
		    !levels_has_floor(host->member) || host->member->identity.version == 0)
			return false;
		for (unsigned k = 0; k < world->options.members; k++)
			if (agreed_address(host, world->hosts[k])[0] == '\0')
				return false;
	}
	return true;
}

struct check_addresses *
check_addresses_begin(struct world *world)
{
	struct check_addresses *check;

	if (!world->options.renumber || world->options.beyond > 0 || world->options.living > 0 ||
	    !world->hosts[MEMBERS_LIMIT]->is_up || !is_whole(world) || changes_are_pending(world))
		return NULL;
	check = check_calloc(1, sizeof *check);
	check->world = world;
	check->random = random_for(world->seed, 4000);
	for (unsigned i = 0; i < world->options.members; i++)
		snprintf(check->expected[i], ADDRESS_SIZE, "%.31s",
		         agreed_address(world->hosts[0], world->hosts[i]));
	renumber(check);
	return check;
}

bool
check_addresses_advance(struct check_addresses *check)
{
	static const char *const failures[] = {
		[STEP_QUORUM] = "there is no leader after the addresses have changed",
		[STEP_JOINED] = "a member cannot join at the new addresses",
		[STEP_RECORDED] = "the new addresses are not recorded",
		[STEP_MOVED] = "the move is not recorded",
		[STEP_STALE] = "the moved member does not come back",
	};
	struct world *world = check->world;
	uint64_t passed_us = world->now_us - check->since_us;
	bool has_leader = sites_leader(world) != NULL, is_done = is_recorded(check) && has_leader;

	if (passed_us > STEP_US)
		world_fail(world, "addresses", "%s", failures[check->step]);
	if (check->step == STEP_QUORUM && has_leader) {
		if (add_member(check))
			enter(check, STEP_JOINED);
		else
			start_late_member(check);
	} else if (check->step == STEP_JOINED) {
		if (check->added->is_up && check->added->member->view.is_voter)
			start_late_member(check);
	} else if (check->step == STEP_RECORDED && is_done && passed_us > 3 * SECOND_US) {
		if (check->round < ROUNDS)
			renumber(check);
		else
			begin_move(check);
	} else if (check->step == STEP_MOVED) {
		if (is_done)
			restart_with_stale_peers(check);
		else
			ask_for_move(check);
	} else if (check->step == STEP_STALE && is_done && passed_us > WATCH_US) {
		world->statistics.renumberings++;
		return true;
	}
	return false;
}
