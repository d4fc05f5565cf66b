/* Decides which instance a request to /v1/agent means. */
#include "server/gateway/consul/agent/match.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/health/address_rules.h"

bool
agent_id_is_generic(const char *id, const char *service, unsigned port)
{
	size_t size = strlen(service);
	char number[12];

	if (strncasecmp(id, service, size) != 0)
		return false;
	snprintf(number, sizeof number, "%u", port);
	return id[size] == '\0' ||
	       (strchr("-_:.", id[size]) != NULL && strcmp(id + size + 1, number) == 0);
}

static bool
is_on_member(const struct agent_caller *caller, const struct agent_candidate *candidate)
{
	return strcasecmp(candidate->node, caller->member) == 0;
}

bool
agent_is_from_caller(const struct agent_caller *caller, const struct agent_candidate *candidate)
{
	return strcmp(candidate->host, caller->host) == 0 ||
	       strcmp(candidate->address, caller->host) == 0;
}

/* Return how well CANDIDATE fits.  0: not at all. */
static unsigned
rank(const struct agent_caller *caller, const struct agent_candidate *candidate)
{
	bool is_local = is_on_member(caller, candidate);

	if (strcmp(candidate->host, caller->host) == 0)
		return is_local ? 6 : 5;
	if (agent_is_from_caller(caller, candidate))
		return is_local ? 4 : 3;
	if (is_local)
		return 2;
	return !candidate->has_generic_id || candidate->host[0] == '\0';
}

bool
agent_is_duplicate(const struct agent_candidate *a, const struct agent_candidate *b)
{
	bool is_same_host = b->host[0] != '\0' ? strcmp(a->host, b->host) == 0
	                                       : !address_rules_means_origin(b->address);

	return a != b && a->host[0] != '\0' && is_same_host && strcasecmp(a->node, b->node) != 0 &&
	       strcmp(a->address, b->address) == 0 && a->port == b->port;
}

struct agent_match
agent_match(const struct agent_caller *caller, const struct agent_candidate *candidates,
            size_t count)
{
	const struct agent_candidate *best = NULL;
	unsigned best_rank = 0;
	bool is_tied = false;

	for (size_t i = 0; i < count; i++) {
		unsigned candidate_rank = rank(caller, &candidates[i]);

		if (candidate_rank > best_rank) {
			best = &candidates[i];
			best_rank = candidate_rank;
			is_tied = false;
		} else if (best != NULL && candidate_rank == best_rank) {
			is_tied = is_tied || !agent_is_duplicate(best, &candidates[i]);
		}
	}
	if (best == NULL)
		return (struct agent_match){AGENT_MATCH_NONE, NULL};
	if (is_tied)
		return (struct agent_match){AGENT_MATCH_AMBIGUOUS, NULL};
	if (!agent_is_from_caller(caller, best))
		return (struct agent_match){AGENT_MATCH_FOREIGN, best};
	return (struct agent_match){
		is_on_member(caller, best) ? AGENT_MATCH_EXACT : AGENT_MATCH_HOST, best};
}

/* Several hosts can share one source address, behind a proxy, and one host can have several.  So
 * the registered address counts first.  A loopback address identifies nothing by itself. */
static unsigned
registration_rank(const struct agent_caller *caller, const char *address, unsigned port,
                  const struct agent_candidate *candidate)
{
	bool is_from_caller = agent_is_from_caller(caller, candidate);
	bool is_local = is_on_member(caller, candidate);
	bool is_same_endpoint =
		strcmp(candidate->address, address) == 0 &&
		(is_from_caller ||
	         (candidate->port == port &&
	          (candidate->host[0] == '\0' || !address_rules_means_origin(address))));

	if (is_same_endpoint)
		return 4 + 2 * is_from_caller + is_local;
	if (is_from_caller && (is_local || strcmp(candidate->node, caller->host) == 0))
		return 2 + is_local;
	return is_local;
}

struct agent_match
agent_match_registration(const struct agent_caller *caller, const char *address, unsigned port,
                         const struct agent_candidate *candidates, size_t count)
{
	struct agent_match match = {AGENT_MATCH_NONE, NULL};
	unsigned best_rank = 0;

	for (size_t i = 0; i < count; i++) {
		unsigned candidate_rank = registration_rank(caller, address, port, &candidates[i]);

		if (candidate_rank <= best_rank)
			continue;
		best_rank = candidate_rank;
		match.kind = candidate_rank > 1 ? AGENT_MATCH_EXACT : AGENT_MATCH_FOREIGN;
		match.candidate = &candidates[i];
	}
	return match;
}
