/* Compares the accepted entries with what the members hold (docs/internals/agent.md). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "server/agent/registry/state.h"
#include "server/base/interfaces.h"
#include "server/base/log.h"
#include "server/gateway/consul/agent/fields.h"
#include "server/gateway/consul_format/machine.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"

#define RETRY_MS          1000
#define DOUBT_MS          600000
#define HOST_LOSS_MS      86400000 /* after this, the members may have deleted a silent host */

#define LINK_LOCAL_PREFIX "169.254."

struct listing {
	const char *generation, *node, *warning;
	const cJSON *services, *checks;
	struct ip_networks networks;
	uint64_t sequence;
	uint64_t gap_ms; /* since the previous listing */
};

static void
add_unwanted(struct registry *registry, enum agent_definition_kind kind, const char *id)
{
	cJSON_AddItemToArray(registry->sync.unwanted[kind], cJSON_CreateString(id));
}

/* Returns the number of IDs that it had. */
static int
clear_unwanted(struct registry *registry, enum agent_definition_kind kind)
{
	int count = cJSON_GetArraySize(registry->sync.unwanted[kind]);

	cJSON_Delete(registry->sync.unwanted[kind]);
	registry->sync.unwanted[kind] = cJSON_CreateArray();
	return count;
}

void
sync_withdraw(struct registry *registry, struct entry *entry)
{
	log_info("deregistering %s \"%s\"", entry_kind_name(entry->kind), entry->id);
	add_unwanted(registry, entry->kind, entry->id);
	entries_remove(&registry->accepted, entry);
	registry->sync.due_ms = 0;
}

void
sync_set_in_doubt(struct registry *registry, enum agent_definition_kind kind, const char *id,
                  bool is_in_doubt)
{
	cJSON_DeleteItemFromObjectCaseSensitive(registry->sync.in_doubt[kind], id);
	if (is_in_doubt)
		cJSON_AddNumberToObject(registry->sync.in_doubt[kind], id,
		                        (double)registry->agent->loop.now_ms);
}

void
sync_assume_loss(struct registry *registry)
{
	registry->sync.node = NODE_JOINING;
	ENTRIES_EACH (entry, &registry->accepted)
		updates_assume_loss(registry, entry);
}

/* The results of an earlier boot say nothing about this one. */
static bool
has_rebooted(const struct registry *registry)
{
	return registry->boot[0] != '\0' && strcmp(registry->boot, registry->current_boot) != 0;
}

/* Log PROBLEM, unless it is empty or the same as last time. */
static void
note_problem(struct registry *registry, const char *prefix, const char *problem)
{
	if (problem[0] != '\0' && strncmp(problem, registry->sync.problem, AGENT_WHY_SIZE - 1) != 0)
		log_error("%s%s", prefix, problem);
	snprintf(registry->sync.problem, AGENT_WHY_SIZE, "%s", problem);
}

/* ---- the response ---- */

static bool
parse_listing(const cJSON *json, struct listing *listing)
{
	struct definition_error error = {0};

	listing->generation = definition_string(json, "Generation", &error);
	listing->node = definition_string(json, "Node", &error);
	listing->warning = definition_string(json, "Warning", &error);
	listing->services = definition_array(json, "Services", &error);
	listing->checks = definition_object(json, "Checks", &error);
	listing->sequence = consul_stored_number(definition_field(json, "Sequence"));
	return ip_networks_parse(definition_string(json, "CheckNetworks", &error),
	                         &listing->networks) == NULL &&
	       error.status == 0 && listing->services != NULL && listing->checks != NULL &&
	       strlen(listing->generation) < REGISTRY_TEXT_SIZE;
}

/* A quota deletes single records of a silent host, but an operator's removal leaves none. */
static bool
may_be_evicted(const struct listing *listing)
{
	return listing->gap_ms >= HOST_TIMEOUT_MS &&
	       (strcmp(listing->node, "removed") != 0 || listing->services->child != NULL);
}

static void
follow_node(struct registry *registry, const struct listing *listing)
{
	bool is_removed = strcmp(listing->node, "removed") == 0;

	if (registry->sync.node == NODE_IN_USE ||
	    (listing->gap_ms >= HOST_LOSS_MS && registry->sync.node != NODE_REMOVED) ||
	    (is_removed && may_be_evicted(listing) && registry->sync.node == NODE_JOINED) ||
	    strcmp(registry->generation, listing->generation) != 0) {
		if (registry->generation[0] != '\0')
			log_info("registering everything again: the members may have lost this "
			         "host");
		sync_assume_loss(registry);
		if (is_removed)
			registry->sync.due_ms = 0;
	}
	if (strcmp(listing->node, "registered") == 0) {
		registry->sync.node = NODE_JOINED;
	} else if (is_removed && registry->sync.node == NODE_JOINED) {
		log_warning("an operator has removed this host: reload or restart the agent to add "
		            "it again");
		registry->sync.node = NODE_REMOVED;
	}
	snprintf(registry->generation, REGISTRY_TEXT_SIZE, "%s", listing->generation);
	registry->synced_ms = clock_wall_ms(clock_real());
}

/* Return the entry for an ID that the members hold.  If there is none, the next sync removes it. */
static struct entry *
match(struct registry *registry, enum agent_definition_kind kind, const char *id)
{
	struct entry *entry = entries_find(&registry->accepted, kind, id);

	if (entry != NULL)
		entry->is_listed = true;
	else
		add_unwanted(registry, kind, id);
	return entry;
}

static void
compare_status(struct registry *registry, struct entry *entry, const char *text)
{
	enum synod_health stored = SYNOD_CRITICAL;

	if (text != NULL)
		consul_parse_status(text, &stored);
	monitor_start(&entry->monitor, &registry->monitors, entry->parsed.items[0]);
	if (registry->phase == REGISTRY_UNSYNCED && !has_rebooted(registry))
		monitor_resume(&entry->monitor, stored);
	if (monitor_is_current(&entry->monitor) && entry->monitor.status != stored &&
	    entry->failures == 0)
		updates_schedule(registry, entry);
}

/*
 * Forget what an operator has removed.  But if the members have an unknown check in place of a
 * known one, a registration whose response was lost may have replaced it.  Returns true if a
 * service lacks one of its checks.
 */
static bool
handle_unlisted(struct registry *registry, struct entry *entry)
{
	const struct entry *service =
		entries_find(&registry->accepted, ENTRY_SERVICE, entry->service_id);
	bool has_record = service != NULL && service->is_listed;

	if (entry->state == ENTRY_REGISTERED &&
	    ((has_record && registry->sync.unwanted[ENTRY_CHECK]->child != NULL) ||
	     (service != NULL && service->state == ENTRY_LOST)))
		updates_assume_loss(registry, entry);
	if (entry->state == ENTRY_REGISTERED || (service == NULL && entry->service_id[0] != '\0')) {
		log_info("forgetting %s \"%s\": it was removed from the catalog",
		         entry_kind_name(entry->kind), entry->id);
		entries_remove(&registry->accepted, entry);
		return false;
	}
	if (has_record && service->refusal / 100 == 4)
		add_unwanted(registry, ENTRY_SERVICE, service->id);
	return has_record;
}

static void
settle_doubts(struct registry *registry, enum agent_definition_kind kind)
{
	cJSON *all = registry->sync.in_doubt[kind];

	for (cJSON *item = all->child, *next; item != NULL; item = next) {
		struct entry *entry = entries_find(&registry->accepted, kind, item->string);
		bool is_missing = entry != NULL && !entry->is_listed;

		next = item->next;
		if (is_missing)
			updates_assume_loss(registry, entry);
		if (is_missing ||
		    (double)registry->agent->loop.now_ms > item->valuedouble + DOUBT_MS)
			cJSON_Delete(cJSON_DetachItemViaPointer(all, item));
	}
}

/* Without a check, nothing would keep a dead instance that an operator removed out of lookups. */
static void
restore_checked_services(struct registry *registry)
{
	ENTRIES_EACH (entry, &registry->accepted) {
		struct entry *service =
			entries_find(&registry->accepted, ENTRY_SERVICE, entry->service_id);

		if (entry->kind == ENTRY_CHECK && service != NULL && !service->is_listed)
			updates_assume_loss(registry, service);
	}
}

static void
compare(struct registry *registry, const struct listing *listing)
{
	bool is_incomplete = false;
	const cJSON *item;

	ENTRIES_EACH (entry, &registry->accepted)
		entry->is_listed = false;
	cJSON_ArrayForEach(item, listing->services)
	{
		if (cJSON_IsString(item))
			match(registry, ENTRY_SERVICE, item->valuestring);
	}
	cJSON_ArrayForEach(item, listing->checks)
	{
		struct entry *entry = match(registry, ENTRY_CHECK, item->string);

		if (entry != NULL)
			compare_status(registry, entry, cJSON_GetStringValue(item));
	}
	settle_doubts(registry, ENTRY_SERVICE);
	settle_doubts(registry, ENTRY_CHECK);
	if (may_be_evicted(listing))
		restore_checked_services(registry);
	ENTRIES_EACH (entry, &registry->accepted)
		if (!entry->is_listed)
			is_incomplete |= handle_unlisted(registry, entry);
	/* Without its outdated checks too, such a service would pass. */
	if (is_incomplete)
		clear_unwanted(registry, ENTRY_CHECK);
}

static void
on_listing(struct registry *registry, const struct listing *listing)
{
	int removed =
		clear_unwanted(registry, ENTRY_SERVICE) + clear_unwanted(registry, ENTRY_CHECK);
	uint64_t now_ms = registry->agent->loop.now_ms;

	registry->sync.due_ms = now_ms + REGISTRY_SYNC_MS;
	registry->monitors.networks = listing->networks;
	if (listing->sequence > registry->sync.sequence)
		registry->sync.sequence = listing->sequence;
	if (!registry->sync.is_minimal)
		note_problem(registry, "", listing->warning);
	follow_node(registry, listing);
	compare(registry, listing);
	memcpy(registry->boot, registry->current_boot, REGISTRY_TEXT_SIZE);
	if (removed == 0 && (registry->sync.unwanted[ENTRY_SERVICE]->child != NULL ||
	                     registry->sync.unwanted[ENTRY_CHECK]->child != NULL))
		registry->sync.due_ms = 0;
	/* The members are back, so nothing waits for its next attempt. */
	ENTRIES_EACH (entry, &registry->accepted)
		if (registry->sync.has_failed && entry->failures > 0)
			updates_schedule(registry, entry);
	if (registry->phase == REGISTRY_UNSYNCED)
		registry->phase = REGISTRY_STARTING;
	registry->sync.is_minimal = registry->sync.has_failed = false;
	registry->agent->problem[0] = '\0';
	store_schedule(registry);
}

/* A refused token or bad metadata must not stop the checks, so a minimal sync follows. */
static void
on_failure(struct registry *registry, const struct call_response *response)
{
	unsigned status = response->status;

	if (response->outcome == CALL_ANSWERED)
		note_problem(registry, "cannot register this host: ",
		             status != 200 ? (const char *)response->body.bytes
		                           : "the member's response is invalid");
	for (int kind = ENTRY_SERVICE; kind <= ENTRY_CHECK && response->outcome == CALL_LOST;
	     kind++)
		for (const cJSON *id = registry->sync.unwanted[kind]->child; id != NULL;
		     id = id->next)
			sync_set_in_doubt(registry, kind, id->valuestring, true);
	if (status == 409) {
		sync_assume_loss(registry);
		registry->sync.node = NODE_IN_USE;
	}
	registry->sync.is_minimal = !registry->sync.is_minimal && status >= 400 && status <= 403;
	if (!registry->sync.is_minimal && status != 429 && (status < 500 || status == 501)) {
		memcpy(registry->agent->problem, registry->sync.problem, AGENT_WHY_SIZE);
		log_defuse(registry->agent->problem);
	}
	registry->sync.has_failed |= !registry->sync.is_minimal;
	registry->sync.due_ms =
		registry->sync.is_minimal ? 0 : registry->agent->loop.now_ms + RETRY_MS;
}

static void
on_synced(void *context, const struct call_response *response)
{
	struct registry *registry = registry_end_call(context, response);
	cJSON *json = cJSON_Parse((const char *)response->body.bytes);
	uint64_t now_ms = clock_wall_ms(clock_real());
	struct listing listing = {.gap_ms = now_ms - MIN(now_ms, registry->synced_ms)};

	if (response->status == 200 && parse_listing(json, &listing))
		on_listing(registry, &listing);
	else
		on_failure(registry, response);
	cJSON_Delete(json);
}

/* ---- the request ---- */

/* An ID may have been registered again since it was found, or a file may be about to. */
static void
add_removals(const struct registry *registry, enum agent_definition_kind kind, cJSON *ids)
{
	bool is_loading = files_are_pending(registry);
	const cJSON *item;

	cJSON_ArrayForEach(item, registry->sync.unwanted[kind])
	{
		const struct entry *entry =
			entries_find(&registry->accepted, kind, item->valuestring);
		bool is_proposed = is_loading && entries_find(&registry->files.proposed, kind,
		                                              item->valuestring) != NULL;

		if (entry == NULL ? !is_proposed
		                  : entry->state == ENTRY_LOST && entry->refusal != 0)
			cJSON_AddItemToArray(ids, cJSON_CreateString(item->valuestring));
	}
}

static void
add_statuses(const struct registry *registry, cJSON *checks)
{
	ENTRIES_EACH (entry, &registry->accepted) {
		if (monitor_is_current(&entry->monitor))
			cJSON_AddStringToObject(checks, entry->id,
			                        synod_health_name(entry->monitor.status));
		else if (has_rebooted(registry) && entry->kind == ENTRY_CHECK &&
		         monitor_can_run(entry->parsed.items[0]))
			cJSON_AddStringToObject(checks, entry->id,
			                        synod_health_name(SYNOD_CRITICAL));
	}
}

static void
add_addresses(cJSON *addresses)
{
	char own[AGENT_ADDRESSES_MAX][IP_ADDRESS_TEXT_SIZE];
	unsigned count = interfaces_list_addresses(own, AGENT_ADDRESSES_MAX);

	for (unsigned i = 0; i < count; i++)
		if (strncmp(own[i], LINK_LOCAL_PREFIX, strlen(LINK_LOCAL_PREFIX)) != 0)
			cJSON_AddItemToArray(addresses, cJSON_CreateString(own[i]));
}

void
sync_start(struct registry *registry)
{
	bool is_minimal = registry->sync.is_minimal;
	cJSON *json = cJSON_CreateObject();
	char *body;

	cJSON_AddBoolToObject(json, "Join",
	                      registry->sync.node == NODE_JOINING ||
	                              registry->sync.node == NODE_IN_USE);
	if (!is_minimal) {
		cJSON_AddItemReferenceToObject(json, "Meta", registry->files.node_meta);
		add_addresses(cJSON_AddArrayToObject(json, "Addresses"));
	}
	cJSON_AddNumberToObject(json, "Sequence", (double)registry_next_sequence(registry));
	add_statuses(registry, cJSON_AddObjectToObject(json, "Checks"));
	add_removals(registry, ENTRY_SERVICE, cJSON_AddArrayToObject(json, "RemoveServices"));
	add_removals(registry, ENTRY_CHECK, cJSON_AddArrayToObject(json, "RemoveChecks"));
	body = cJSON_PrintUnformatted(json);
	CHECK(body != NULL);
	registry_call(registry, "/v1/agent/sync", is_minimal ? NULL : registry->agent->credentials,
	              true, slice_of(body), on_synced);
	free(body);
	cJSON_Delete(json);
}
