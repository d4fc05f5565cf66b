/* Builds the list of hosts. */
#include "client/record/host_list.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/record/instance_status.h"
#include "shared/base/array.h"

/* ---- hosts ---- */

struct host *
host_list_find(const struct host_list *list, const char *name)
{
	HASH_MAP_EACH_MATCH (entry, &list->by_name, hash_without_case(name)) {
		struct host *host = HASH_ITEM(entry, struct host, by_name);

		if (strcasecmp(host->identity.name, name) == 0)
			return host;
	}
	return NULL;
}

struct host *
host_list_add(struct host_list *list, struct host_identity identity)
{
	struct host *host = host_list_find(list, identity.name);

	if (host != NULL)
		return host;
	host = arena_alloc(&list->arena, sizeof *host);
	identity.name = arena_copy(&list->arena, slice_of(identity.name));
	identity.address = arena_copy(&list->arena, slice_of(identity.address));
	if (list->arena.has_failed ||
	    !ARRAY_TRY_RESERVE(list->hosts, list->capacity, list->count + 1)) {
		list->has_failed = true;
		return NULL;
	}
	host->identity = identity;
	hash_map_insert(&list->by_name, &host->by_name, hash_without_case(identity.name));
	list->hosts[list->count++] = host;
	return host;
}

struct host *
host_list_add_member(struct host_list *list, const char *name, const char *address,
                     bool is_reachable)
{
	struct host *host = host_list_add(list, (struct host_identity){name, address, true});

	if (host != NULL)
		host->has_reachable_member |= is_reachable;
	return host;
}

struct host *
host_list_add_address(struct host_list *list, const char *address)
{
	char ip[HOST_IP_SIZE];

	if (host_format_ip(address, ip) != NULL)
		address = ip;
	return host_list_add(list, (struct host_identity){.name = address, .address = address});
}

void
host_list_add_node(struct host_list *list, const char *name, struct record *record)
{
	struct host *host = host_list_add(
		list, (struct host_identity){.name = name, .address = record->instance.address});

	if (host == NULL || host->node != NULL)
		return;
	record_retain(record);
	host->node = record;
}

static int
compare_hosts(const void *a, const void *b)
{
	return strverscmp((*(struct host *const *)a)->identity.name,
	                  (*(struct host *const *)b)->identity.name);
}

void
host_list_sort(struct host_list *list)
{
	if (list->count > 0)
		qsort((void *)list->hosts, list->count, sizeof(struct host *), compare_hosts);
}

void
host_list_fini(struct host_list *list)
{
	for (size_t i = 0; i < list->count; i++) {
		record_release(list->hosts[i]->node);
		free((void *)list->hosts[i]->instances);
	}
	for (size_t i = 0; i < list->instance_count; i++)
		record_release(list->instances[i]->record);
	free((void *)list->hosts);
	free((void *)list->instances);
	hash_map_fini(&list->by_name);
	arena_fini(&list->arena);
	*list = (struct host_list){0};
}

/* ---- instances ---- */

static const struct synod_instance *
find_node(const void *list, const char *name)
{
	const struct host *host = host_list_find(list, name);

	return host != NULL && host->node != NULL ? &host->node->instance : NULL;
}

/* The record of a failed check does not change when its host crashes too. */
static bool
has_only_failed_checks(const struct synod_instance *instance)
{
	for (size_t i = 0; i < instance->check_count; i++) {
		const struct synod_check_result *check = &instance->checks[i];

		if (check->kind != SYNOD_CHECK_EXTERNAL &&
		    strcmp(check->id, HEARTBEAT_CHECK_ID) != 0 &&
		    (check->status != SYNOD_CRITICAL ||
		     (check->source != SYNOD_SOURCE_PROBE && check->source != SYNOD_SOURCE_EXPIRY)))
			return false;
	}
	return true;
}

/* Note whether INSTANCE is heard or not; without a session or a check it is neither.  Heartbeats
 * come from the machine that registered it, so they count only if HOST IS_ITS_NODE. */
static void
note_signs_of_life(struct host *host, const struct synod_instance *instance, bool is_its_node)
{
	struct instance_status status = instance_status_of(instance);
	unsigned signs =
		status.signs & (SIGN_SESSION | SIGN_CHECK | (is_its_node ? SIGN_HEARTBEAT : 0));
	bool is_unheard = (status.silent_signs & signs) != 0;

	host->heard += signs != 0 && !is_unheard;
	host->failing += signs == SIGN_CHECK && !is_unheard && has_only_failed_checks(instance);
	host->unheard += is_unheard;
	host->lacks_heartbeats |= (status.silent_signs & signs & SIGN_HEARTBEAT) != 0;
	host->silent += is_unheard && status_is_silent(status);
}

static void
put_on_host(struct host_list *list, struct host *host, const struct host_instance *item,
            bool is_its_node)
{
	if (host == NULL)
		return;
	if (!ARRAY_TRY_RESERVE(host->instances, host->instance_capacity,
	                       host->instance_count + 1)) {
		list->has_failed = true;
		return;
	}
	host->instances[host->instance_count++] = item;
	note_signs_of_life(host, &item->record->instance, is_its_node);
}

static const struct host *
find_agent(const struct host_list *list, const char *name)
{
	return name != NULL ? host_list_find(list, name) : NULL;
}

/* The address of an instance gets a host of its own, unless a node has it. */
static void
place(struct host_list *list, const struct host_instance *item,
      const struct host_placement *placement, const char *node_address)
{
	bool has_own_address =
		record_address_is_valid(placement->address) &&
		(placement->node == NULL || strcasecmp(placement->address, node_address) != 0);
	struct host_names hosts;

	if (placement->node != NULL && find_agent(list, placement->node_agent) == NULL)
		host_list_add(list, (struct host_identity){placement->node, node_address, false});
	if (has_own_address && placement->member == NULL &&
	    find_agent(list, placement->address_agent) == NULL)
		host_list_add_address(list, placement->address);
	host_names_of(placement, &hosts);
	for (size_t i = 0; i < hosts.count; i++)
		put_on_host(list, host_list_find(list, hosts.names[i]), item,
		            i < hosts.checked_count);
}

void
host_list_add_instance(struct host_list *list, const char *service, struct record *record,
                       const struct host_placement *placement, const char *node_address,
                       struct slice text)
{
	const struct synod_instance *instance = &record->instance;
	const struct host_check wanted = host_check_for(placement, find_node, list);
	const char *node = placement->node;
	struct host_instance *item;

	if (instance_is_dormant(instance))
		return;
	item = arena_alloc(&list->arena, sizeof *item);
	if (node != NULL)
		node = arena_copy(&list->arena, slice_of(node));
	service = arena_copy(&list->arena, slice_of(service));
	if (list->arena.has_failed || !ARRAY_TRY_RESERVE(list->instances, list->instance_capacity,
	                                                 list->instance_count + 1)) {
		list->has_failed = true;
		return;
	}
	record_retain(record);
	*item = (struct host_instance){
		.service = service,
		.node = node,
		.is_pending = !host_check_is_current(instance, &wanted),
		.record = record,
	};
	item->is_full = item->is_pending && text.bytes != NULL && !host_check_fits(text, &wanted);
	list->instances[list->instance_count++] = item;
	place(list, item, placement, node_address);
}

/* ---- states ---- */

static enum synod_health
health_of(const struct host *host)
{
	if (host->node == NULL)
		return SYNOD_PASSING;
	return host_has_silent_agent(host)
	               ? status_health(instance_status_of(&host->node->instance))
	               : host->node->instance.health;
}

bool
host_is_drained(const struct host *host)
{
	return health_of(host) == SYNOD_DRAINING;
}

static const struct synod_check_result *
heartbeat_of(const struct host *host)
{
	for (size_t i = 0; host->node != NULL && i < host->node->instance.check_count; i++)
		if (strcmp(host->node->instance.checks[i].id, HEARTBEAT_CHECK_ID) == 0)
			return &host->node->instance.checks[i];
	return NULL;
}

bool
host_has_agent(const struct host *host)
{
	return heartbeat_of(host) != NULL;
}

bool
host_has_silent_agent(const struct host *host)
{
	const struct synod_check_result *heartbeat = heartbeat_of(host);

	return heartbeat != NULL && heartbeat->status != SYNOD_PASSING;
}

bool
host_is_dead(const struct host *host)
{
	return (host_has_agent(host) ? host_has_silent_agent(host)
	                             : host->unheard > 0 && !host->has_reachable_member) &&
	       host->heard == 0;
}

/* Such a record stays after a drain has ended, even if the machine is gone. */
static bool
has_only_a_record(const struct host *host)
{
	return host->node != NULL && host->node->instance.check_count == 0 &&
	       host->instance_count == 0;
}

/* An agent's instances fall silent about 20 s before its node does. */
static bool
is_unknown(const struct host *host)
{
	return health_of(host) == SYNOD_PASSING && !host_is_dead(host) &&
	       !host->has_reachable_member && host->heard == host->failing &&
	       (host_has_agent(host)
	                ? host->lacks_heartbeats
	                : host->failing > 0 || host->identity.is_member || has_only_a_record(host));
}

const char *
host_state_name(const struct host *host)
{
	if (is_unknown(host))
		return "unknown";
	return host_is_dead(host) && !host_is_drained(host) ? "dead"
	                                                    : synod_health_name(health_of(host));
}

const char *
host_reason(const struct host *host)
{
	const struct synod_instance *node = host->node != NULL ? &host->node->instance : NULL;

	if (node != NULL && node->health == SYNOD_DRAINING)
		return node->maintenance != NULL ? node->maintenance : "";
	if (host_has_silent_agent(host))
		return "its agent is silent";
	if (is_unknown(host) && !host->identity.is_member && has_only_a_record(host))
		return "it has no agent and no instances";
	if (is_unknown(host) && !host_has_agent(host))
		return host->identity.is_member ? "its member is unreachable"
		                                : "its instances fail their checks";
	if (is_unknown(host) || host_is_dead(host))
		return host->silent == host->unheard ? "its instances are silent"
		                                     : "its instances do not respond";
	for (size_t i = 0; node != NULL && node->health != SYNOD_PASSING && i < node->check_count;
	     i++)
		if (check_result_health(&node->checks[i]) == node->health)
			return node->checks[i].id;
	return "";
}
