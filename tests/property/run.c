/* Chooses an action for each step, and supplies time, commits and restarts. */
#include "tests/property/run.h"

#include <stdio.h>

#include "shared/protocol/acl.h"
#include "shared/protocol/ensemble_settings.h"
#include "tests/property/describe.h"
#include "tests/property/generate.h"

#define RECIPE_STEPS 100
#define HEAVY_STEPS  60
#define COLLECTS_MAX 10000

static void
collect(struct driver *driver)
{
	driver_propose(driver, (struct command){.type = COMMAND_COLLECT});
}

static void
act_wait(struct driver *driver)
{
	driver->uptime_ms +=
		ONE_OF(driver->choice, 0, 0, 998, 15000, CONTAINER_LINGER_MS, CONTAINER_LINGER_MS);
	if (one_in(driver->choice, 64))
		driver->uptime_ms += ONE_OF(driver->choice, BRAKE_MS, 24 * BRAKE_MS);
	if (!one_in(driver->choice, 8))
		collect(driver);
}

static void
trace(const struct driver *driver, unsigned replica, const char *text)
{
	if (!driver->options->is_traced)
		return;
	printf("       replica %u %s\n", replica, text);
	fflush(stdout);
}

static void
act_commit(struct driver *driver)
{
	unsigned index = 1 + choose(driver->choice, driver->group.count - 1);
	const struct group_member *member = &driver->group.members[index];
	bool is_disk_full = one_in(driver->choice, 8);
	bool restarts = one_in(driver->choice, 12);

	if (!restarts || one_in(driver->choice, 2)) {
		trace(driver, index, is_disk_full ? "commits on a full disk" : "commits");
		member->ops->commit(member->replica, is_disk_full);
	}
	if (restarts) {
		trace(driver, index, "restarts");
		driver->totals->restarts++;
		group_restart(&driver->group, index);
	}
}

static const struct action {
	void (*run)(struct driver *driver);
	unsigned weight;
} actions[] = {
	{act_write, 20},    {act_delete, 10},      {act_lock, 20},  {act_register, 3},
	{act_read, 4},      {act_transaction, 12}, {act_keys, 20},  {act_bulk, 1},
	{act_end_owner, 5}, {act_session, 1},      {act_rule, 2},   {act_quota, 1},
	{act_ensemble, 1},  {act_wait, 8},         {act_commit, 3}, {act_host, 3},
	{act_versions, 6},
};

/* Each test case omits some actions and favours others (Groce et al., "Swarm Testing", 2012). */
static unsigned
draw_weights(struct driver *driver, unsigned *weights)
{
	unsigned total = 0;

	for (unsigned i = 0; i < COUNT_OF(actions); i++) {
		weights[i] = actions[i].weight;
		if (actions[i].run == act_bulk && driver->profile.is_heavy)
			weights[i] = 20;
		else if (actions[i].run != act_commit)
			weights[i] *= ONE_OF(driver->choice, 0, 1, 1, 1, 3);
		total += weights[i];
	}
	return total;
}

static void
run_action(struct driver *driver, const unsigned *weights, unsigned total)
{
	struct choice *choice = driver->choice;
	unsigned rest = choose(choice, total), index = 0;

	while (index + 1 < COUNT_OF(actions) && rest >= weights[index])
		rest -= weights[index++];
	driver->client = &PICK(choice, driver->clients);
	driver->space = one_in(choice, 32)
	                        ? ONE_OF(choice, COMMAND_SPACE_LOW, COMMAND_SPACE_NO_RESERVE)
	                        : COMMAND_SPACE_AMPLE;
	actions[index].run(driver);
}

static void
collect_all_due(struct driver *driver)
{
	for (unsigned i = 0; driver->next_due_ms <= driver->uptime_ms; i++) {
		if (i == COLLECTS_MAX)
			property_fail("collection", "something is still due after %u COLLECTs", i);
		collect(driver);
	}
}

/* Let hours pass until two of them change nothing: a lock's delay ends without a change. */
static void
settle(struct driver *driver)
{
	for (unsigned quiet = 0; quiet < 2;) {
		uint64_t revision = driver->revision;

		driver->uptime_ms += BRAKE_MS;
		collect_all_due(driver);
		quiet = driver->revision == revision ? quiet + 1 : 0;
	}
	model_check_settled(&driver->model);
}

static void
init_clients(struct driver *driver)
{
	static const char *const logins[CLIENTS][3] = {
		{ACCESS_ENSEMBLE, ACL_SUPER, ""},
		{"alice", ACL_DIGEST, "alice:aYXlLOpEooaV1cRAvUL1fp9Qt7E="},
		{"bob", ACL_IP, "192.0.2.1"},
		{"", ACL_IP, "192.0.2.2"},
	};

	for (unsigned i = 0; i < CLIENTS; i++) {
		struct client *client = &driver->clients[i];

		client->user = slice_of(logins[i][0]);
		client->secret[0] = (uint8_t)(i + 1);
		acl_identity_encode(
			&client->identities,
			&(struct acl_identity){slice_of(logins[i][1]), slice_of(logins[i][2])});
	}
	driver->client = &driver->clients[0];
}

static void
start(struct driver *driver)
{
	const struct run_options *options = driver->options;

	if (options->released != NULL) {
		driver->profile.replica_count = REPLICAS;
		driver->profile.level = options->released->level;
	}
	if (options->is_traced)
		describe_profile(&driver->profile);
	for (unsigned i = 0; i < driver->profile.replica_count; i++) {
		bool is_released =
			options->released != NULL && (options->tests_released || i == REPLICAS - 1);

		group_add(&driver->group, is_released ? options->released : &replica_ops,
		          &driver->profile.settings[i]);
	}
	model_init(&driver->model, &driver->profile, &driver->group.members[0]);
	init_clients(driver);
	generate_setup(driver);
}

static void
run_recipes(struct driver *driver)
{
	int64_t sum = 0;

	if (!level_has_op(driver->level, OP_CLAIM))
		return;
	for (unsigned i = 0; i < RECIPE_STEPS; i++) {
		act_recipe(driver, &sum);
		if (one_in(driver->choice, 4))
			act_commit(driver);
	}
	act_old_queue(driver);
	act_barrier(driver);
	settle(driver);
	check_barrier_is_collected(driver);
}

static void
finish(struct driver *driver)
{
	settle(driver);
	run_recipes(driver);
	act_logins(driver);
	act_secrets(driver);
	if (driver->group.allocation_peak > driver->totals->allocation_peak)
		driver->totals->allocation_peak = driver->group.allocation_peak;
	for (unsigned i = 0; i < CLIENTS; i++)
		buffer_fini(&driver->clients[i].identities);
	buffer_fini(&driver->sightings);
	model_fini(&driver->model);
	group_fini(&driver->group);
}

static void
run_actions(struct driver *driver, const struct step *steps, size_t count)
{
	unsigned weights[COUNT_OF(actions)];
	unsigned total = draw_weights(driver, weights);

	start(driver);
	for (size_t i = 0; i < count && (i < HEAVY_STEPS || !driver->profile.is_heavy); i++) {
		driver->totals->steps++;
		*driver->choice = choice_of(&steps[i]);
		run_action(driver, weights, total);
	}
	finish(driver);
}

void
run_steps(const struct run_options *options, const struct step *steps, size_t count,
          struct run_totals *totals)
{
	struct choice choice = choice_of(&steps[0]);
	struct driver driver = {.options = options, .totals = totals, .choice = &choice};

	profile_init(&driver.profile, &choice, options->sizes);
	run_actions(&driver, steps + 1, count - 1);
	profile_fini(&driver.profile);
}
