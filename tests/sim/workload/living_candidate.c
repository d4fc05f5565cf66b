/* Stateful clients that campaign, yield and proclaim.  After the faults, they take turns. */
#include <stdio.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/workload/living.h"

#define TURN_US 200000

static void
on_elected(void *context, struct synod_candidate *candidate, const struct synod_term *term)
{
	struct living_client *client = context;
	struct campaigner *campaigner = &client->campaigner;
	struct world *world = client->living->world;

	(void)candidate;
	world_trace(world, client->host, "candidate is elected, token %lu",
	            (unsigned long)term->token);
	check_candidate_elected(client, term);
	world->statistics.terms++;
	campaigner->is_elected = campaigner->is_working = true;
	campaigner->has_yielded = campaigner->has_run_out = false;
	campaigner->has_had_turn = client->living->is_stopped;
	campaigner->elected_us = world->now_us;
	campaigner->token = term->token;
	campaigner->session = synod_session_id(client->host->handle);
}

static void
on_deposed(void *context, struct synod_candidate *candidate, const struct synod_term *term,
           int reason)
{
	struct living_client *client = context;
	struct campaigner *campaigner = &client->campaigner;
	struct world *world = client->living->world;

	(void)candidate;
	world_trace(world, client->host, "candidate is deposed, token %lu: %s",
	            (unsigned long)term->token, error_name(reason));
	check_candidate_deposed(client, term, reason);
	world->statistics.terms_lost += reason != SYNOD_OK && reason != SYNOD_CLOSED;
	campaigner->is_elected = false;
	campaigner->has_run_out = true;
	campaigner->is_working &= campaigner->wait_for_yield;
}

static void
on_error(void *context, struct synod_candidate *candidate, int error, const char *message)
{
	struct living_client *client = context;

	(void)candidate;
	CHECK(message != NULL);
	world_trace(client->living->world, client->host, "candidate: %s", error_name(error));
	client->living->world->statistics.campaign_errors++;
}

static void
on_closed(void *context)
{
	struct living_client *client = context;

	check_candidate_closed(client);
	client->campaigner = (struct campaigner){0};
}

/* Return the size of the new value. */
static size_t
renew_value(struct living_client *client)
{
	struct campaigner *campaigner = &client->campaigner;

	campaigner->value_revision = client->living->chronicle->revision;
	return (size_t)snprintf(campaigner->value, sizeof campaigner->value, "%lu",
	                        (unsigned long)++client->living->serial);
}

static void
open_candidate(struct living_client *client)
{
	struct campaigner *campaigner = &client->campaigner;
	const struct synod_candidate_options options = {
		.delay_ms = (unsigned)client->living->world->options.lock_delay_ms,
		.wait_for_yield = random_below(&client->random, 2) == 0,
		.on_elected = on_elected,
		.on_deposed = on_deposed,
		.on_error = on_error,
		.on_closed = on_closed,
		.context = client,
	};
	size_t size = renew_value(client);

	campaigner->wait_for_yield = options.wait_for_yield;
	world_trace(client->living->world, client->host, "candidate is opened, wait_for_yield=%d",
	            options.wait_for_yield);
	CHECK(synod_candidate_open(client->host->handle, CANDIDATE_PATH, campaigner->value, size,
	                           &options, &campaigner->candidate) == SYNOD_OK);
}

static void
close_candidate(struct living_client *client)
{
	world_trace(client->living->world, client->host, "candidate is closed");
	client->campaigner.is_closing = true;
	CHECK(synod_candidate_close(client->campaigner.candidate, 0) == SYNOD_OK);
}

static void
proclaim(struct living_client *client)
{
	struct campaigner *campaigner = &client->campaigner;
	size_t size = renew_value(client);

	world_trace(client->living->world, client->host, "candidate proclaims %s",
	            campaigner->value);
	CHECK(synod_candidate_proclaim(campaigner->candidate, campaigner->value, size, 0) ==
	      SYNOD_OK);
}

static void
yield(struct living_client *client)
{
	struct campaigner *campaigner = &client->campaigner;
	int expected = check_candidate_leads(client) ? SYNOD_OK : SYNOD_NOT_HELD;
	int error = synod_candidate_yield(campaigner->candidate, campaigner->token);

	world_trace(client->living->world, client->host, "candidate yields: %s", error_name(error));
	if (error != expected)
		world_fail(client->living->world, "candidate", "a yield of %s returned %s",
		           client->host->name, error_name(error));
	campaigner->is_working = false;
	campaigner->has_yielded = campaigner->has_run_out = true;
}

void
candidate_act(struct living_client *client)
{
	struct campaigner *campaigner = &client->campaigner;
	uint64_t drawn = random_below(&client->random, 16);

	if (campaigner->is_closing)
		return;
	if (campaigner->candidate == NULL)
		open_candidate(client);
	else if (drawn == 0)
		close_candidate(client);
	else if (drawn < 4)
		proclaim(client);
	else if (drawn < 10 && campaigner->token != 0)
		yield(client); /* also when the term has ended long ago */
	else
		check_candidate_leads(client);
}

void
candidate_on_run(struct living_client *client)
{
	const struct campaigner *campaigner = &client->campaigner;
	struct living *living = client->living;

	check_candidate_rivals(client);
	check_candidate_turn(client);
	if (!living->is_stopped || !campaigner->is_working || campaigner->is_closing ||
	    living->world->now_us < campaigner->elected_us + TURN_US)
		return;
	if (!campaigner->is_elected || check_candidate_is_turn_due(living)) {
		yield(client);
		host_wake(client->host);
	}
}

void
candidate_on_closed(struct living_client *client)
{
	if (client->campaigner.candidate != NULL)
		world_fail(client->living->world, "candidate", "%s did not get on_closed",
		           client->host->name);
}
