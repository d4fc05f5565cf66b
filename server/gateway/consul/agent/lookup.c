/* Finds the instance for a service ID or a check ID. */
#include "server/gateway/consul/agent/lookup.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/consul/legacy/legacy.h"
#include "shared/base/array.h"
#include "shared/base/error.h"

/* With more instances that have one ID, the caller's host is searched first. */
#define CANDIDATES_FEW   64
#define OPERATOR_CLAIM   "*"
#define CLAIM_HASH_BYTES 16
#define CLAIM_PATH_SIZE  (sizeof CLAIMS_PATH + 1 + 2 * (size_t)CLAIM_HASH_BYTES)

/* ---- candidates ---- */

struct search {
	struct agent_candidates *candidates;
	const struct catalog_grant *grant;
	const struct agent_client *client;
	enum agent_id_kind kind;
	const char *id;
	size_t visits_left;
};

/* /v1/agent does not reach what the catalog registered on another node. */
static bool
add_candidate(void *context, const struct catalog_instance *instance)
{
	struct search *search = context;
	struct agent_candidates *candidates = search->candidates;
	struct agent_candidate candidate = {.instance = instance, .node = instance->node};
	bool is_external;

	if (search->visits_left == 0)
		return false;
	search->visits_left--;
	if (!instance->is_consul || (search->grant != NULL &&
	                             !catalog_permits_record(search->grant, ACCESS_READ, instance)))
		return true;
	/* Only the search for a check finds the record of a node. */
	candidate.host =
		instance->is_node ? agent_check_of(instance, search->id)->host : instance->host;
	candidate.address = instance->is_node ? "" : instance->instance.address;
	candidate.port = instance->instance.port;
	candidate.has_generic_id =
		instance->is_node ||
		agent_id_is_generic(instance->consul_id, instance->consul_service, candidate.port);
	is_external = instance->is_node ? candidate.host[0] == '\0' : instance->is_from_catalog;
	if (is_external && strcasecmp(instance->node, search->client->member) != 0)
		return true;
	ARRAY_RESERVE(candidates->items, candidates->capacity, candidates->count + 1);
	candidates->items[candidates->count++] = candidate;
	return true;
}

static bool
add_check_owner(void *context, const struct catalog_check *check)
{
	return add_candidate(context, check->owner);
}

const struct catalog_check *
agent_check_of(const struct catalog_instance *instance, const char *id)
{
	for (size_t i = 0; i < instance->check_count; i++)
		if (strcmp(instance->checks[i].id, id) == 0)
			return &instance->checks[i];
	return NULL;
}

static bool
add_if_it_has_id(void *context, const struct catalog_instance *instance)
{
	struct search *search = context;
	bool has_id = search->kind == AGENT_CHECK_ID ? agent_check_of(instance, search->id) != NULL
	                                             : strcmp(instance->consul_id, search->id) == 0;

	return !has_id || add_candidate(context, instance);
}

static void
search_by_id(struct search *search, const struct catalog_view *view, size_t visits_max)
{
	search->candidates->count = 0;
	search->visits_left = visits_max;
	if (search->kind == AGENT_CHECK_ID)
		catalog_each_check(view, NULL, search->id, add_check_owner, search);
	else
		catalog_each_with_id(view, search->id, add_candidate, search);
}

void
agent_candidates_find(struct agent_candidates *candidates, const struct catalog_view *view,
                      const struct catalog_grant *grant, const struct agent_client *client,
                      enum agent_id_kind kind, const char *id)
{
	struct search search = {candidates, grant, client, kind, id, 0};

	search_by_id(&search, view, SIZE_MAX);
}

/* If the user may change some candidates, drop the others.  Their owners could otherwise disturb
 * the user's requests by choosing the same ID. */
static void
prefer_writable(struct agent_candidates *candidates, const struct catalog_grant *grant)
{
	size_t kept = 0;

	for (size_t i = 0; grant != NULL && i < candidates->count; i++) {
		const struct catalog_instance *instance = candidates->items[i].instance;

		if (catalog_permits(grant, ACCESS_WRITE, instance->service, instance->instance.id))
			candidates->items[kept++] = candidates->items[i];
	}
	if (kept > 0)
		candidates->count = kept;
}

/* Find the candidates, without other hosts' instances if there are many and the caller has one. */
static void
find_nearest(struct agent_candidates *candidates, const struct catalog_view *view,
             const struct catalog_grant *grant, const struct agent_client *client,
             enum agent_id_kind kind, const char *id)
{
	struct search search = {candidates, grant, client, kind, id, 0};

	search_by_id(&search, view, CANDIDATES_FEW);
	if (search.visits_left == 0) {
		candidates->count = 0;
		search.visits_left = SIZE_MAX;
		catalog_each_from_host(view, client->host, add_if_it_has_id, &search);
		if (candidates->count == 0)
			search_by_id(&search, view, SIZE_MAX);
	}
	prefer_writable(candidates, grant);
}

void
agent_candidates_fini(struct agent_candidates *candidates)
{
	free(candidates->items);
}

static struct agent_caller
caller_of(const struct agent_client *client)
{
	return (struct agent_caller){.member = client->member, .host = client->host};
}

enum agent_match_kind
agent_resolve(const struct catalog_view *view, const struct catalog_grant *grant,
              const struct agent_client *client, enum agent_id_kind kind, const char *id,
              const struct catalog_instance **instance)
{
	struct agent_caller caller = caller_of(client);
	struct agent_candidates candidates = {0};
	struct agent_match match;

	find_nearest(&candidates, view, grant, client, kind, id);
	match = agent_match(&caller, candidates.items, candidates.count);
	*instance = match.candidate != NULL ? match.candidate->instance : NULL;
	agent_candidates_fini(&candidates);
	return match.kind;
}

const struct catalog_check *
agent_find_check(const struct exchange *exchange, const struct catalog_view *view,
                 const struct catalog_grant *grant, const char *id)
{
	const struct catalog_instance *instance;
	struct agent_client client;

	agent_client_init(&client, exchange);
	agent_resolve(view, grant, &client, AGENT_CHECK_ID, id, &instance);
	return instance != NULL ? agent_check_of(instance, id) : NULL;
}

/* ---- claims ---- */

static void
claim_path(enum agent_id_kind kind, const char *host, const char *id, char path[CLAIM_PATH_SIZE])
{
	uint8_t hash[CLAIM_HASH_BYTES];
	crypto_generichash_state state;

	crypto_generichash_init(&state, NULL, 0, sizeof hash);
	crypto_generichash_update(&state, &(uint8_t){kind == AGENT_CHECK_ID ? 'c' : 's'}, 1);
	crypto_generichash_update(&state, (const uint8_t *)host, strlen(host) + 1);
	crypto_generichash_update(&state, (const uint8_t *)id, strlen(id));
	crypto_generichash_final(&state, hash, sizeof hash);
	snprintf(path, CLAIM_PATH_SIZE, CLAIMS_PATH "/");
	sodium_bin2hex(path + sizeof CLAIMS_PATH, 2 * sizeof hash + 1, hash, sizeof hash);
}

void
agent_claim(struct agent_request *request, enum agent_id_kind kind, const char *id,
            const struct catalog_instance *own, bool is_deregistration)
{
	struct agent_candidates candidates = {0};
	struct search search = {&candidates, request->grant, &request->client, kind, id, 0};
	struct agent_caller caller = caller_of(&request->client);
	const struct agent_candidate *other = NULL;
	const char *data = is_deregistration ? request->client.member : "";
	char path[CLAIM_PATH_SIZE];
	size_t others = 0;

	search_by_id(&search, request->view, CANDIDATES_FEW);
	for (size_t i = 0; i < candidates.count; i++)
		if (candidates.items[i].instance != own) {
			other = &candidates.items[i];
			others++;
		} else if (is_deregistration &&
		           !agent_is_from_caller(&caller, &candidates.items[i])) {
			data = OPERATOR_CLAIM;
		}
	if (others > 0) {
		claim_path(kind, request->client.host, id, path);
		agent_add_note(request, path, data);
	}
	/* The first host had no reason to claim the ID. */
	if (others == 1 && !is_deregistration && other->host[0] != '\0' &&
	    strcmp(other->host, request->client.host) != 0) {
		claim_path(kind, other->host, id, path);
		agent_add_note(request, path, "");
	}
	agent_candidates_fini(&candidates);
}

/* ---- lookups ---- */

struct lookup {
	struct agent_request *request;
	agent_found *found;
	enum agent_id_kind kind;
	enum agent_match_kind match;
	const struct catalog_instance *instance;
	bool is_registration;
};

/* Until the migration is done, an expired service of release 0.2.0 has no record.  And converting a
 * record needs disk space, which a withdrawal must not. */
static bool
needs_legacy(const struct lookup *lookup)
{
	const struct catalog_instance *instance = lookup->instance;

	return !lookup->is_registration && lookup->request->legacy != NULL &&
	       legacy_migration_is_pending() &&
	       (instance == NULL || (instance->is_legacy &&
	                             strcmp(instance->node, lookup->request->client.member) == 0));
}

static void
finish(const struct lookup *lookup)
{
	if (lookup->match == AGENT_MATCH_AMBIGUOUS)
		agent_request_refuse(lookup->request, 409, AGENT_AMBIGUOUS_FORMAT,
		                     lookup->request->id);
	else if (needs_legacy(lookup))
		agent_request_use_legacy(lookup->request);
	else
		lookup->found(lookup->request, lookup->instance);
}

static bool
claim_excludes(const struct lookup *lookup, const struct synod_node *claim)
{
	const char *member = lookup->request->client.member;
	struct slice data = {(const uint8_t *)claim->data, claim->size};

	/* An instance that is newer than the claim has not been deregistered yet. */
	if (lookup->match == AGENT_MATCH_HOST)
		return slice_equal(data, slice_of(member)) &&
		       claim->stat.modified > lookup->instance->instance.created;
	return !slice_equal(data, slice_of(OPERATOR_CLAIM)) || lookup->instance == NULL ||
	       strcasecmp(lookup->instance->node, member) != 0;
}

static void
on_claim(void *context, const struct synod_result *result)
{
	struct lookup lookup = *(struct lookup *)context;

	free(context);
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		agent_request_fail(lookup.request, result->error, result->message);
		return;
	}
	if (result->error == SYNOD_OK && claim_excludes(&lookup, &result->node)) {
		lookup.match = AGENT_MATCH_NONE;
		lookup.instance = NULL;
	}
	finish(&lookup);
}

/* Finish LOOKUP, without a match if a claim of the caller's host rules that out. */
static void
finish_unless_claimed(const struct lookup *lookup)
{
	struct agent_request *request = lookup->request;
	struct synod *synod = user_context_privileged_synod(request->exchange->user);
	struct lookup *copy = check_malloc(sizeof *copy);
	const struct synod_read_options options = {.call = {.done = on_claim, .context = copy}};
	char path[CLAIM_PATH_SIZE];
	int error;

	*copy = *lookup;
	claim_path(lookup->kind, request->client.host, request->id, path);
	error = synod != NULL ? synod_get(synod, path, &options, NULL) : SYNOD_CLOSED;
	if (error != SYNOD_OK) {
		free(copy);
		agent_request_fail(request, error, NULL);
	}
}

/* Return true if the caller's host has registered an instance with request->id. */
static bool
has_own(const struct agent_request *request, enum agent_id_kind kind)
{
	struct agent_caller caller = caller_of(&request->client);
	struct agent_candidates candidates = {0};
	bool is_found = false;

	find_nearest(&candidates, request->view, request->grant, &request->client, kind,
	             request->id);
	for (size_t i = 0; i < candidates.count; i++)
		is_found = is_found || agent_is_from_caller(&caller, &candidates.items[i]);
	agent_candidates_fini(&candidates);
	return is_found;
}

void
agent_find(struct agent_request *request, enum agent_id_kind kind, enum agent_purpose purpose,
           agent_found *found)
{
	struct lookup lookup = {.request = request, .found = found, .kind = kind};

	lookup.match = agent_resolve(request->view, request->grant, &request->client, kind,
	                             request->id, &lookup.instance);
	if (lookup.match == AGENT_MATCH_FOREIGN ||
	    (lookup.match == AGENT_MATCH_HOST && purpose == AGENT_WITHDRAW) ||
	    (lookup.match == AGENT_MATCH_AMBIGUOUS && !has_own(request, kind)))
		finish_unless_claimed(&lookup);
	else
		finish(&lookup);
}

void
agent_find_replaced(struct agent_request *request, agent_found *found)
{
	const struct consul_service *service = &request->service;
	struct lookup lookup = {.request = request, .found = found, .is_registration = true};
	struct agent_caller caller = caller_of(&request->client);
	struct agent_candidates candidates = {0};
	struct agent_match match;

	find_nearest(&candidates, request->view, request->grant, &request->client, AGENT_SERVICE_ID,
	             service->id);
	match = agent_match_registration(
		&caller, service->address[0] != '\0' ? service->address : request->client.address,
		service->port, candidates.items, candidates.count);
	lookup.match = match.kind;
	lookup.instance = match.candidate != NULL ? match.candidate->instance : NULL;
	agent_candidates_fini(&candidates);
	if (lookup.match == AGENT_MATCH_FOREIGN)
		finish_unless_claimed(&lookup);
	else
		finish(&lookup);
}
