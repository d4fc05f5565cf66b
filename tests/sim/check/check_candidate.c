/*
 * Candidates.  on_elected and on_deposed alternate, and each term is a grant in the chronicle, with
 * a greater token than the last and with the latest value.  At most one term has remaining time,
 * and a contender is not withdrawn while its term's work goes on.  After the faults, every
 * candidate gets a turn.
 */
#include <string.h>

#include "shared/protocol/path.h"
#include "tests/sim/workload/living.h"

/* After the faults: a dead leader's session ends, then come lock delays, backoffs and turns. */
#define TURN_WITHIN_US (OWNER_END_US + 20 * SECOND_US)

static void
fail(const struct living_client *client, const char *why, uint64_t token)
{
	world_fail(client->living->world, "candidate", "%s, token %lu: %s", client->host->name,
	           (unsigned long)token, why);
}

/* The library's candidate may be used only as long as this holds. */
static bool
is_open(const struct living_client *client)
{
	return client->campaigner.candidate != NULL && !client->campaigner.is_closing &&
	       !client->is_closing;
}

/* ---- callbacks ---- */

static bool
is_contender_of(const struct chronicled *change, uint64_t session)
{
	return change->owner == session &&
	       path_is_within(slice_of(change->path), slice_of(CANDIDATE_PATH));
}

static void
check_grant(const struct living_client *client, uint64_t token)
{
	const struct chronicle *chronicle = client->living->chronicle;
	const struct campaigner *campaigner = &client->campaigner;
	uint64_t session = synod_session_id(client->host->handle);
	bool is_granted = false, has_value = false;

	for (size_t i = chronicle_find(chronicle, token); i < chronicle->count; i++) {
		const struct chronicled *change = &chronicle->changes[i];

		if (!is_contender_of(change, session))
			continue;
		is_granted |= change->kind == SYNOD_GRANTED && change->revision == token;
		has_value |= strcmp(change->text, campaigner->value) == 0;
	}
	if (!is_granted)
		fail(client, "the token was not granted to this session", token);
	if (!has_value && token > campaigner->value_revision)
		fail(client, "the term began with an outdated value", token);
}

void
check_candidate_elected(struct living_client *client, const struct synod_term *term)
{
	const struct campaigner *campaigner = &client->campaigner;

	if (campaigner->candidate == NULL || campaigner->is_closing)
		fail(client, "on_elected after closing", term->token);
	if (campaigner->is_elected)
		fail(client, "on_elected twice in a row", term->token);
	if (campaigner->is_working)
		fail(client, "elected again before it yielded", term->token);
	if (term->token <= campaigner->token || term->guard.token != term->token)
		fail(client, "the token did not increase, or is not the guard's", term->token);
	if (synod_candidate_remaining_ms(campaigner->candidate, campaigner->token) > 0)
		fail(client, "the previous term has remaining time again", campaigner->token);
	if (!client->living->chronicle->has_gap)
		check_grant(client, term->token);
}

void
check_candidate_deposed(struct living_client *client, const struct synod_term *term, int reason)
{
	const struct campaigner *campaigner = &client->campaigner;

	if (!campaigner->is_elected || term->token != campaigner->token)
		fail(client, "on_deposed without its on_elected", term->token);
	if ((reason == SYNOD_OK && !campaigner->has_yielded) ||
	    (reason == SYNOD_CLOSED && is_open(client)))
		fail(client, "on_deposed has a wrong reason", term->token);
}

void
check_candidate_closed(struct living_client *client)
{
	if (client->campaigner.candidate == NULL || is_open(client))
		fail(client, "an unexpected on_closed", client->campaigner.token);
	if (client->campaigner.is_elected)
		fail(client, "on_closed before on_deposed", client->campaigner.token);
}

/* ---- remaining time ---- */

bool
check_candidate_leads(struct living_client *client)
{
	struct campaigner *campaigner = &client->campaigner;
	bool leads = is_open(client) &&
	             synod_candidate_remaining_ms(campaigner->candidate, campaigner->token) > 0;

	if (leads && campaigner->has_run_out)
		fail(client, "a term that had ended has remaining time", campaigner->token);
	campaigner->has_run_out = !leads;
	return leads;
}

/* Only fencing protects against a session that another client ends. */
static bool
may_lead(const struct living_client *client)
{
	return client->campaigner.is_elected &&
	       !owner_was_asked_for(client->living, client->campaigner.session,
	                            SYNOD_CAUSE_REVOKED);
}

/* Asking can end a term, so it is done only when the callbacks suggest two leaders. */
void
check_candidate_rivals(struct living_client *client)
{
	struct living *living = client->living;

	if (!may_lead(client) || world_has_wild_clocks(living->world))
		return;
	for (unsigned i = 0; i < living->world->options.living; i++) {
		struct living_client *rival = &living->clients[i];

		if (rival == client || !may_lead(rival))
			continue;
		living->world->statistics.terms_overlapping++;
		if (check_candidate_leads(client) && check_candidate_leads(rival))
			fail(client, "another candidate also has remaining time",
			     client->campaigner.token);
	}
}

/* The contender of a term whose work goes on has been deleted. */
static void
check_deletion(struct living_client *client, unsigned cause)
{
	uint64_t token = client->campaigner.token;

	if (cause == SYNOD_CAUSE_REQUEST && is_open(client))
		fail(client, "it withdrew before its work had stopped", token);
	if (cause == SYNOD_CAUSE_EXPIRED && !world_has_wild_clocks(client->living->world) &&
	    check_candidate_leads(client))
		fail(client, "its session has expired, but the term has remaining time", token);
}

void
check_candidate_changes(struct living *living, size_t first)
{
	const struct chronicle *chronicle = living->chronicle;

	for (unsigned k = 0; k < living->world->options.living; k++) {
		struct living_client *client = &living->clients[k];

		for (size_t i = first; client->campaigner.is_working && i < chronicle->count; i++) {
			const struct chronicled *change = &chronicle->changes[i];

			if (change->kind == SYNOD_DELETED &&
			    is_contender_of(change, client->campaigner.session))
				check_deletion(client, change->cause);
		}
	}
}

/* ---- after the faults ---- */

/* A full quota keeps a candidate out for good. */
static bool
is_eligible(const struct living_client *client)
{
	return is_open(client) &&
	       synod_candidate_problem(client->campaigner.candidate, NULL, 0) != SYNOD_QUOTA;
}

void
check_candidate_turn(struct living_client *client)
{
	const struct living *living = client->living;

	if (living->is_stopped && living->world->now_us > living->stopped_us + TURN_WITHIN_US &&
	    !client->campaigner.has_had_turn && is_eligible(client))
		fail(client, "it was not elected again after the faults", client->campaigner.token);
}

bool
check_candidate_is_turn_due(struct living *living)
{
	for (unsigned i = 0; i < living->world->options.living; i++)
		if (!living->clients[i].campaigner.has_had_turn && is_eligible(&living->clients[i]))
			return true;
	return false;
}

bool
check_candidate_has_settled(struct living *living, const char **why)
{
	bool has_candidate = false, has_leader = false, is_closing = false;

	for (unsigned i = 0; i < living->world->options.living; i++) {
		struct living_client *client = &living->clients[i];

		has_candidate |= is_eligible(client);
		has_leader |= client->campaigner.is_elected && check_candidate_leads(client);
		is_closing |= client->campaigner.is_closing;
	}
	if (is_closing)
		*why = "a candidate did not finish closing";
	else if (check_candidate_is_turn_due(living))
		*why = "a candidate did not get its turn";
	else if (has_candidate && !has_leader)
		*why = "no candidate leads";
	else
		return true;
	return false;
}
