/* Site labels, and changes of the preferred site. */
#include "tests/sim/sites.h"

#include <string.h>

#include "client/synod.h"
#include "server/member/leadership.h"
#include "server/member/state.h"
#include "shared/base/error.h"
#include "shared/protocol/ensemble_settings.h"

#define CHANGE_EVERY_US (8 * SECOND_US)

const char *
sites_label(const struct world *world, unsigned member)
{
	static const char *const labels[MEMBERS_LIMIT] = {"s1", "s2", "s3", "s4", "s5", "s6", "s7"};

	return world->options.sites > 0 ? labels[member % world->options.sites] : "";
}

static void
prefer(struct world *world, const char *site, synod_done *done)
{
	const struct synod_write_options options = {.call = {.done = done, .context = world},
	                                            .make_parents = true};
	struct host *client = world->hosts[MEMBERS_LIMIT];

	world_trace(world, client, "prefers site %s", site);
	if (synod_put(client->handle, ensemble_settings[SETTING_LEADER_SITE].path, site,
	              strlen(site), &options, NULL) != SYNOD_OK)
		world_fail(world, "client", "the library refused to set leader_site");
	host_wake(client);
}

static void
expect_success(void *context, const struct synod_result *result)
{
	struct world *world = context;

	world->is_setting_site = false;
	if (result->error != SYNOD_OK)
		world_fail(world, "site", "cannot set leader_site: %s", error_name(result->error));
}

void
sites_prefer(struct world *world, const char *site)
{
	world->is_setting_site = true;
	prefer(world, site, expect_success);
}

static void
count_change(void *context, const struct synod_result *result)
{
	struct world *world = context;

	world->statistics.site_changes += result->error == SYNOD_OK;
}

static void
next_change(struct world *world, void *argument, uint64_t number)
{
	const struct host *client = world->hosts[MEMBERS_LIMIT];
	struct random random = random_for(world->seed, 3000 + number);

	if (world->is_quiet)
		return;
	if (client->is_up && client->handle != NULL)
		prefer(world, sites_label(world, (unsigned)random_below(&random, MEMBERS_LIMIT)),
		       count_change);
	world_schedule(world, random_below(&random, 2 * CHANGE_EVERY_US), next_change, argument,
	               number + 1);
}

void
sites_begin(struct world *world)
{
	if (world->options.sites > 0 && world->options.living == 0)
		next_change(world, NULL, 0);
}

struct host *
sites_leader(const struct world *world)
{
	for (unsigned i = 0; i < world->options.members; i++) {
		struct host *host = world->hosts[i];

		if (host->is_up && host->member != NULL && member_leads(host->member))
			return host;
	}
	return NULL;
}

bool
sites_has_scenario(const struct world *world)
{
	const struct options *options = &world->options;

	if (options->wide == WIDE_NONE || options->members < 3 || options->living > 0 ||
	    options->beyond > 0 || !world->hosts[MEMBERS_LIMIT]->is_up)
		return false;
	if (options->wide == WIDE_LEADER_SITE &&
	    (options->sites > options->members || options->sites + 1 < options->members))
		return false;
	for (unsigned i = 0; i < options->members; i++) {
		const struct host *host = world->hosts[i];

		if (!host->is_up || host->is_wiped || host->is_rotten || host->is_stopping ||
		    !host->member->view.is_voter)
			return false;
	}
	return true;
}
