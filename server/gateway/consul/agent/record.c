/* Edits the records of services and nodes. */
#include "server/gateway/consul/agent/record.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/record.h"
#include "server/gateway/consul/consul.h"
#include "server/gateway/consul/definition/fields.h"
#include "server/gateway/consul/inference/inference.h"
#include "server/health/admission.h"
#include "server/health/machine_record.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* A suspect with at least this much time left is held by mass-expiry protection. */
#define PROTECTED_SUSPECT_MS 3600000

/* ---- JSON ---- */

static cJSON *
get(const cJSON *json, const char *name)
{
	return cJSON_GetObjectItemCaseSensitive(json, name);
}

/* Set NAME to VALUE, which JSON takes, in its present position.  A NULL VALUE removes it. */
static void
set(cJSON *json, const char *name, cJSON *value)
{
	if (value == NULL)
		cJSON_DeleteItemFromObjectCaseSensitive(json, name);
	else if (get(json, name) != NULL)
		cJSON_ReplaceItemInObjectCaseSensitive(json, name, value);
	else
		cJSON_AddItemToObject(json, name, value);
}

/* A NULL VALUE removes the field. */
static void
write_field(struct instance_record *record, const char *name, const cJSON *value)
{
	char *text = value != NULL ? cJSON_PrintUnformatted(value) : NULL;

	CHECK(text != NULL || value == NULL);
	instance_record_set_field(record, name,
	                          text != NULL ? slice_of(text) : (struct slice){NULL, 0});
	cJSON_free(text);
}

/* Register the JSON object FIELDS, and free it. */
static int
register_fields(struct instance_record *record, cJSON *fields,
                struct instance_registration *registration, char *why)
{
	char *text;
	int error;

	cJSON_AddStringToObject(fields, "state", "passing");
	text = cJSON_PrintUnformatted(fields);
	CHECK(text != NULL);
	registration->fields = slice_of(text);
	error = instance_record_register(record, registration, why);
	cJSON_free(text);
	cJSON_Delete(fields);
	return error;
}

/* ---- checks that an agent runs ---- */

/* Return the entry of "agent_checks" for ID, or NULL.  The caller deletes it. */
static cJSON *
copy_agent_check(const struct instance_record *record, const char *id)
{
	cJSON *consul = instance_record_parse_field(record, "consul");
	const cJSON *entry = get(get(consul, "agent_checks"), id);
	cJSON *copy = cJSON_IsObject(entry) ? cJSON_Duplicate(entry, true) : NULL;

	cJSON_Delete(consul);
	return copy;
}

static bool
is_run_by_agent(const struct consul_checks *checks, enum synod_check_kind kind)
{
	return checks->is_for_agent && (check_kind_is_probe(kind) || kind == SYNOD_CHECK_COMMAND);
}

/* The Status of a definition is only the initial one. */
static int
put_agent_check(struct instance_record *record, const struct consul_check *check, char *why)
{
	struct synod_check_definition stored = consul_check_as_external(check);
	enum synod_check_kind kind = check->definition.kind;
	cJSON *entry = copy_agent_check(record, stored.id);

	if (entry == NULL)
		entry = cJSON_CreateObject();
	set(entry, "kind",
	    cJSON_CreateString(kind == SYNOD_CHECK_COMMAND ? "script"
	                                                   : synod_check_kind_name(kind)));
	host_record_set_check_entry(record, "agent_checks", stored.id, entry);
	stored.has_status &= instance_record_check(record, stored.id) == NULL;
	return instance_record_put_check(record, &stored, why);
}

int
agent_record_report(struct instance_record *record, const char *id, enum synod_health status,
                    const char *output, uint64_t sequence, char *why)
{
	cJSON *entry = copy_agent_check(record, id);

	if (entry == NULL)
		return SYNOD_NOT_FOUND;
	if (sequence < agent_sequence_of(cJSON_GetNumberValue(get(entry, "sequence")))) {
		cJSON_Delete(entry);
		return SYNOD_OK;
	}
	set(entry, "sequence", cJSON_CreateNumber((double)sequence));
	host_record_set_check_entry(record, "agent_checks", id, entry);
	return instance_record_report(record, id, status, output, why);
}

bool
agent_record_has_host(const struct instance_record *record, const char *host)
{
	cJSON *consul = instance_record_parse_field(record, "consul");
	bool has_host = record->exists && strcmp(consul_json_string(consul, "host"), host) == 0;

	cJSON_Delete(consul);
	return has_host;
}

/* RECORD, whose "consul" object was OLD, passes to HOST.  No other host runs the checks of an
 * agent, and another agent is another machine. */
static void
leave_agent(struct instance_record *record, const cJSON *old, const char *host)
{
	const char *former = consul_json_string(old, "host");
	const cJSON *checks = get(old, "agent_checks"), *entry;

	if (!host_is_agent(former) || host_is_same_agent(former, host))
		return;
	cJSON_ArrayForEach(entry, checks)
	{
		if (entry->string != NULL)
			agent_record_remove_check(record, entry->string, NULL);
	}
	if (host_is_agent(host))
		machine_record_clear(record);
}

/* ---- checks ---- */

void
agent_record_describe_check(struct instance_record *record, const char *id, const cJSON *definition,
                            const char *host)
{
	host_record_set_check_entry(record, "definitions", id, cJSON_Duplicate(definition, true));
	host_record_set_check_entry(record, "check_hosts", id,
	                            host != NULL ? cJSON_CreateString(host) : NULL);
}

void
agent_record_set_former_node(struct instance_record *record, const char *id, const char *node)
{
	host_record_set_check_entry(record, "former_nodes", id,
	                            node != NULL ? cJSON_CreateString(node) : NULL);
}

bool
agent_former_node(const struct catalog_check *check, char name[CONSUL_NAME_SIZE])
{
	cJSON *json = check->owner->is_node ? cJSON_Parse(check->owner->text) : NULL;
	const cJSON *node = get(get(get(json, "consul"), "former_nodes"), check->id);
	bool has_moved = cJSON_IsString(node);

	if (has_moved)
		consul_node_record_name(node->valuestring, name);
	cJSON_Delete(json);
	return has_moved;
}

static bool
belongs_to(const struct consul_check *check, const char *service_id)
{
	return strcmp(check->service_id, service_id) == 0;
}

static int
admit_new_probes(const struct instance_record *record, const struct consul_checks *checks,
                 const char *service_id, char *why)
{
	size_t count = 0;

	for (size_t i = 0; i < checks->count; i++) {
		const struct synod_check_definition *definition = &checks->items[i]->definition;
		const struct synod_check_result *old =
			instance_record_check(record, definition->id);

		count += belongs_to(checks->items[i], service_id) &&
		         check_kind_is_probe(definition->kind) &&
		         (old == NULL || !check_kind_is_probe(old->kind));
	}
	return count > 0 && !checks->is_for_agent ? admission_check_count(count, why) : SYNOD_OK;
}

/* Of several checks with one ID, the last counts. */
static bool
is_superseded(const struct consul_checks *checks, size_t index)
{
	for (size_t i = index + 1; i < checks->count; i++)
		if (strcmp(checks->items[i]->definition.id, checks->items[index]->definition.id) ==
		    0)
			return true;
	return false;
}

int
agent_record_put_checks(struct instance_record *record, const struct consul_checks *checks,
                        const char *service_id, const char *host, char *why)
{
	int error = admit_new_probes(record, checks, service_id, why);

	for (size_t i = 0; i < checks->count && error == SYNOD_OK; i++) {
		const struct consul_check *check = checks->items[i];

		if (!belongs_to(check, service_id) || is_superseded(checks, i))
			continue;
		if (is_run_by_agent(checks, check->definition.kind)) {
			error = put_agent_check(record, check, why);
		} else {
			error = instance_record_put_check(record, &check->definition, why);
			host_record_set_check_entry(record, "agent_checks", check->definition.id,
			                            NULL);
		}
		instance_record_extend_ttl(record, check->definition.id, check->extra_ttl_ms);
		agent_record_describe_check(record, check->definition.id, check->catalog_definition,
		                            host);
	}
	return error;
}

static bool
is_maintenance_id(const char *id)
{
	return strcmp(id, NODE_MAINTENANCE_ID) == 0 ||
	       strncmp(id, SERVICE_MAINTENANCE_PREFIX, strlen(SERVICE_MAINTENANCE_PREFIX)) == 0;
}

int
agent_record_remove_check(struct instance_record *record, const char *id, char *why)
{
	bool is_stored = instance_record_check(record, id) != NULL;

	if (!is_stored && !(record->exists && is_maintenance_id(id)))
		return SYNOD_OK;
	agent_record_describe_check(record, id, NULL, NULL);
	agent_record_set_former_node(record, id, NULL);
	host_record_set_check_entry(record, "agent_checks", id, NULL);
	return is_stored ? instance_record_remove_check(record, id, why)
	                 : instance_record_undrain(record, why);
}

static bool
has_id(const struct consul_checks *checks, const char *id)
{
	for (size_t i = 0; i < checks->count; i++)
		if (strcmp(checks->items[i]->definition.id, id) == 0)
			return true;
	return false;
}

/* A probe's definition belongs to the old record and its origin, so only its status can move. */
static int
move_check(struct instance_record *record, const struct synod_check_result *old, bool is_redefined,
           char *why)
{
	bool is_ttl = old->kind == SYNOD_CHECK_TTL;
	const struct synod_check_definition check = {
		.kind = is_ttl ? SYNOD_CHECK_TTL : SYNOD_CHECK_EXTERNAL,
		.id = old->id,
		.name = old->name,
		.notes = old->notes,
		.ttl_ms = old->ttl_ms,
		.deregister_after_ms = is_ttl ? old->deregister_after_ms : 0,
		.has_status = check_result_health(old) != SYNOD_STARTING,
		.status = check_result_health(old) != SYNOD_STARTING ? old->status : SYNOD_PASSING,
		.output = old->output,
	};

	if (is_redefined || !check_kind_is_probe(old->kind))
		return instance_record_put_check(record, &check, why);
	snprintf(why, INSTANCE_WHY_SIZE,
	         "the service has the check \"%.200s\" under its old name: send that check again, "
	         "use ?replace-existing-checks, or deregister the service first",
	         old->id);
	return SYNOD_BAD_ARGUMENT;
}

static int
move_previous(struct instance_record *record, const struct consul_checks *checks,
              const struct service_placement *placement, char *why)
{
	const struct instance_record *previous = placement->previous;
	int error = SYNOD_OK;

	for (size_t i = 0; i < previous->check_count && error == SYNOD_OK; i++) {
		bool is_redefined = has_id(checks, previous->checks[i].id);

		if (!check_is_host(previous->checks[i].id) &&
		    (is_redefined || (!placement->replaces_checks &&
		                      strcmp(previous->checks[i].id, SUPERSEDED_CHECK_ID) != 0)))
			error = move_check(record, &previous->checks[i], is_redefined, why);
		instance_record_extend_ttl(record, previous->checks[i].id,
		                           check_result_extra_ttl_ms(&previous->checks[i]));
	}
	if (error == SYNOD_OK && previous->is_draining)
		error = instance_record_drain(record, previous->maintenance, why);
	return error;
}

static int
remove_other_checks(struct instance_record *record, const struct consul_checks *checks, char *why)
{
	int error = SYNOD_OK;

	for (size_t i = record->check_count; i > 0 && error == SYNOD_OK; i--) {
		const char *id = record->checks[i - 1].id;

		if (!has_id(checks, id) && !check_is_host(id) &&
		    strcmp(id, HEARTBEAT_CHECK_ID) != 0)
			error = agent_record_remove_check(record, id, why);
	}
	return error;
}

/* ---- services ---- */

struct map_entry {
	const cJSON *item;
	size_t position;
};

static int
compare_entries(const void *left, const void *right)
{
	const struct map_entry *a = left, *b = right;
	int order = strcmp(a->item->string, b->item->string);

	return order != 0 ? order : (a->position > b->position) - (a->position < b->position);
}

/* Return a copy of MAP, which may be NULL, with the last value of each key, and "" for null.  It is
 * sorted, because clients send maps in any order, which must not make a registration differ from
 * the stored one. */
static cJSON *
copy_map(const cJSON *map)
{
	size_t count = (size_t)cJSON_GetArraySize(map), position = 0;
	struct map_entry *entries = check_calloc(count + 1, sizeof *entries);
	cJSON *copy = map != NULL ? cJSON_CreateObject() : NULL;
	const cJSON *item;

	cJSON_ArrayForEach(item, map)
	{
		entries[position] = (struct map_entry){item, position};
		position++;
	}
	qsort(entries, position, sizeof *entries, compare_entries);
	for (size_t i = 0; i < position; i++) {
		item = entries[i].item;
		if (i + 1 == position || strcmp(item->string, entries[i + 1].item->string) != 0)
			cJSON_AddItemToObject(copy, item->string,
			                      cJSON_IsNull(item) ? cJSON_CreateString("")
			                                         : cJSON_Duplicate(item, true));
	}
	free(entries);
	return copy;
}

/* Set NAME to LIST, which JSON takes, unless it is empty. */
static void
set_unless_empty(cJSON *json, const char *name, cJSON *list)
{
	if (list->child != NULL)
		set(json, name, list);
	else
		cJSON_Delete(list);
}

/* Resolvers reject a record with too many tags, or with an empty or unprintable one. */
static void
add_tags(cJSON *fields, cJSON *consul, const cJSON *tags)
{
	cJSON *first = cJSON_CreateArray(), *valid = cJSON_CreateArray(),
	      *more = cJSON_CreateArray();
	size_t count = 0;
	const cJSON *tag;

	cJSON_ArrayForEach(tag, tags)
	{
		const char *text = definition_text(tag);
		bool fits = count++ < RECORD_LIST_MAX;

		cJSON_AddItemToArray(fits ? first : more, cJSON_CreateString(text));
		if (fits && record_tag_is_valid(text))
			cJSON_AddItemToArray(valid, cJSON_CreateString(text));
	}
	if (cJSON_GetArraySize(valid) != cJSON_GetArraySize(first))
		set(consul, "tags", first);
	else
		cJSON_Delete(first);
	set_unless_empty(fields, "tags", valid);
	set_unless_empty(consul, "more_tags", more);
}

/* Resolvers skip a record without "address", which therefore has only what they can connect to. */
static void
set_address(cJSON *fields, cJSON *consul, const char *address)
{
	bool is_host = record_address_is_valid(address);

	set(fields, "address", is_host ? cJSON_CreateString(address) : NULL);
	set(consul, "address", is_host ? NULL : cJSON_CreateString(address));
}

static cJSON *
tagged_address(const char *address, double port)
{
	cJSON *json = cJSON_CreateObject();

	cJSON_AddStringToObject(json, "Address", address);
	cJSON_AddNumberToObject(json, "Port", port);
	return json;
}

/* Consul's agent adds the LAN and WAN entries for a service that has an IP address. */
static void
add_default_addresses(cJSON *addresses, const struct consul_service *service)
{
	static const char *const names[][2] = {{"lan_ipv4", "wan_ipv4"}, {"lan_ipv6", "wan_ipv6"}};
	struct in6_addr ip;
	bool is_ipv6 = inet_pton(AF_INET6, service->address, &ip) == 1;

	if (!is_ipv6 && inet_pton(AF_INET, service->address, &ip) != 1)
		return;
	for (size_t i = 0; i < 2; i++)
		if (get(addresses, names[is_ipv6][i]) == NULL)
			set(addresses, names[is_ipv6][i],
			    tagged_address(service->address, service->port));
}

static void
add_tagged_addresses(cJSON *consul, const struct consul_service *service, bool with_defaults)
{
	cJSON *addresses = cJSON_CreateObject();
	struct definition_error unused = {0};
	const cJSON *item;

	cJSON_ArrayForEach(item, service->tagged_addresses)
	{
		cJSON_AddItemToObject(
			addresses, item->string,
			tagged_address(definition_string(item, "Address", &unused),
		                       (double)definition_integer(item, "Port", &unused)));
	}
	if (with_defaults)
		add_default_addresses(addresses, service);
	set_unless_empty(consul, "tagged_addresses", copy_map(addresses));
	cJSON_Delete(addresses);
}

/* A catalog registration leaves an instance with the client that registered it. */
static void
add_owner(cJSON *consul, const cJSON *old, const char *host)
{
	if (host != NULL)
		cJSON_AddStringToObject(consul, "host", host);
	else if (old != NULL && !cJSON_IsTrue(get(old, "catalog")))
		set(consul, "host", cJSON_Duplicate(get(old, "host"), true));
	else
		cJSON_AddTrueToObject(consul, "catalog");
}

/* OLD is the stored "consul" object, or NULL. */
static cJSON *
service_fields(const struct consul_service *service, const struct service_placement *placement,
               const cJSON *old)
{
	cJSON *fields = cJSON_CreateObject(), *consul = cJSON_CreateObject();
	bool has_address = service->address[0] != '\0';

	set_address(fields, consul, has_address ? service->address : placement->default_address);
	if (service->port > 0)
		cJSON_AddNumberToObject(fields, "port", service->port);
	if (service->passing_weight > 0)
		cJSON_AddNumberToObject(fields, "weight", service->passing_weight);
	cJSON_AddStringToObject(consul, "node", placement->node);
	cJSON_AddStringToObject(consul, "node_address", placement->node_address);
	cJSON_AddStringToObject(consul, "id", service->id);
	cJSON_AddStringToObject(consul, "service", service->name);
	cJSON_AddStringToObject(consul, "instance", placement->instance);
	cJSON_AddNumberToObject(consul, "format", CONSUL_RECORD_FORMAT);
	add_owner(consul, old, placement->host);
	if (!has_address)
		cJSON_AddTrueToObject(consul, "address_omitted");
	add_tags(fields, consul, service->tags);
	add_tagged_addresses(consul, service, placement->host != NULL);
	if (service->passing_weight > 0 && service->warning_weight != 1)
		cJSON_AddNumberToObject(consul, "weight_warning", service->warning_weight);
	if (service->enables_tag_override)
		cJSON_AddTrueToObject(consul, "enable_tag_override");
	set(consul, "definitions", cJSON_Duplicate(get(old, "definitions"), true));
	set(consul, "agent_checks", cJSON_Duplicate(get(old, "agent_checks"), true));
	set(fields, "metadata", copy_map(service->meta));
	set(fields, "consul", consul);
	return fields;
}

static void
drop_inherited(struct instance_record *record, const cJSON *old,
               const struct service_placement *placement)
{
	leave_agent(record, old, placement->host);
	if (placement->machine != NULL &&
	    !host_is_same_agent(consul_json_string(old, "host"), placement->host))
		machine_record_drop_inherited(record, placement->machine);
}

static bool
has_expired_heartbeat(const struct instance_record *record)
{
	const struct synod_check_result *heartbeat =
		instance_record_check(record, HEARTBEAT_CHECK_ID);

	return heartbeat != NULL && heartbeat->status != SYNOD_PASSING;
}

/* The results of an agent count only together with its heartbeats.  After silence they are
 * outdated, so the checks fail until the agent reports them again. */
static int
bind_to_machine(struct instance_record *record, const char *host, const struct machine *machine,
                char *why)
{
	int error;

	for (size_t i = 0; i < record->check_count && has_expired_heartbeat(record); i++) {
		cJSON *entry = copy_agent_check(record, record->checks[i].id);

		if (entry != NULL && record->checks[i].status != SYNOD_CRITICAL)
			instance_record_report(record, record->checks[i].id, SYNOD_CRITICAL,
			                       NO_RESULT_OUTPUT, why);
		cJSON_Delete(entry);
	}
	error = machine_record_bind_instance(record, machine, why);
	if (error != SYNOD_OK || host == NULL || !host_is_agent(host) ||
	    instance_record_check(record, HEARTBEAT_CHECK_ID) != NULL)
		return error;
	snprintf(why, INSTANCE_WHY_SIZE, "with an agent, a service can have at most %d checks",
	         INSTANCE_CHECKS_MAX - 1);
	return SYNOD_BAD_ARGUMENT;
}

int
agent_record_register(struct instance_record *record, const struct consul_service *service,
                      const struct consul_checks *checks, const struct service_placement *placement,
                      char *why)
{
	struct instance_registration registration = {.keep_other_checks = true};
	bool moves = !record->exists && placement->previous != NULL;
	cJSON *old = instance_record_parse_field(moves ? placement->previous : record, "consul");
	int error = register_fields(record, service_fields(service, placement, old), &registration,
	                            why);

	if (error == SYNOD_OK && moves)
		error = move_previous(record, checks, placement, why);
	if (error == SYNOD_OK && placement->host != NULL)
		error = agent_record_remove_check(record, SUPERSEDED_CHECK_ID, why);
	if (error == SYNOD_OK && placement->replaces_checks)
		error = remove_other_checks(record, checks, why);
	if (error == SYNOD_OK && placement->host != NULL)
		drop_inherited(record, old, placement);
	cJSON_Delete(old);
	if (error == SYNOD_OK)
		error = agent_record_put_checks(record, checks, service->id, NULL, why);
	if (error == SYNOD_OK && placement->machine != NULL)
		error = bind_to_machine(record, placement->host, placement->machine, why);
	return error;
}

/* ---- nodes ---- */

static int
set_node(struct instance_record *record, const struct node_definition *node, bool is_host,
         char *why)
{
	struct instance_registration registration = {.keep_other_checks = true};
	cJSON *fields = cJSON_CreateObject(), *consul = cJSON_CreateObject();
	cJSON *old = instance_record_parse_field(record, "consul");

	cJSON_AddStringToObject(fields, "address", node->address);
	set(fields, "metadata", copy_map(node->meta));
	cJSON_AddStringToObject(consul, "node", node->name);
	cJSON_AddNumberToObject(consul, "format", CONSUL_RECORD_FORMAT);
	if (is_host)
		cJSON_AddStringToObject(consul, "host", node->address);
	if (node->id[0] != '\0')
		cJSON_AddStringToObject(consul, "node_id", node->id);
	set(consul, "tagged_addresses", copy_map(node->tagged_addresses));
	for (cJSON *item = cJSON_IsObject(old) ? old->child : NULL; item != NULL; item = item->next)
		if (strcmp(item->string, "definitions") == 0 ||
		    strcmp(item->string, "check_hosts") == 0 ||
		    strcmp(item->string, "machine") == 0 ||
		    strcmp(item->string, "agent_checks") == 0 ||
		    strcmp(item->string, "addresses") == 0 ||
		    (strcmp(item->string, "host") == 0 &&
		     host_is_agent(consul_json_string(old, "host"))) ||
		    strcmp(item->string, "former_nodes") == 0)
			set(consul, item->string, cJSON_Duplicate(item, true));
	set(fields, "consul", consul);
	cJSON_Delete(old);
	return register_fields(record, fields, &registration, why);
}

int
agent_record_set_node(struct instance_record *record, const struct node_definition *node, char *why)
{
	return set_node(record, node, false, why);
}

int
agent_record_ensure_node(struct instance_record *record, const struct host_node *node, char *why)
{
	const struct node_definition definition = {
		.name = node->name, .id = "", .address = node->address};

	return record->exists ? SYNOD_OK : set_node(record, &definition, true, why);
}

static int
describe_agent(struct instance_record *record, const struct agent_client *client, const cJSON *meta,
               const cJSON *addresses, char *why)
{
	char id[AGENT_ID_SIZE];
	const struct node_definition node = {
		.name = client->node.name, .id = id, .address = client->node.address, .meta = meta};
	cJSON *consul;
	int error;

	snprintf(id, sizeof id, "%.*s", AGENT_ID_SIZE - 1, client->host);
	error = set_node(record, &node, true, why);
	if (error != SYNOD_OK)
		return error;
	consul = instance_record_parse_field(record, "consul");
	set(consul, "host", cJSON_CreateString(client->host));
	set(consul, "addresses", cJSON_Duplicate(addresses, true));
	set(consul, "machine", NULL);
	write_field(record, "consul", consul);
	cJSON_Delete(consul);
	return SYNOD_OK;
}

int
agent_record_join(struct instance_record *record, const struct agent_client *client,
                  const cJSON *meta, const cJSON *addresses, char *why)
{
	cJSON *old = instance_record_parse_field(record, "consul");
	const char *holder = consul_json_string(old, "host");
	const struct synod_check_result *heartbeat =
		instance_record_check(record, HEARTBEAT_CHECK_ID);
	int error = SYNOD_EXISTS;

	if (heartbeat != NULL && heartbeat->status == SYNOD_PASSING && host_is_agent(holder) &&
	    strcmp(holder, client->host) != 0) {
		snprintf(why, INSTANCE_WHY_SIZE, "the node name is in use by another agent");
	} else {
		leave_agent(record, old, client->host);
		error = describe_agent(record, client, meta, addresses, why);
	}
	cJSON_Delete(old);
	return error == SYNOD_OK ? bind_to_machine(record, client->host, &client->machine, why)
	                         : error;
}

int
agent_record_claim_node(struct instance_record *record, const struct agent_client *client,
                        char *why)
{
	int error;

	if (client->sender != SENDER_CLIENT)
		return agent_record_has_host(record, client->host)
		               ? SYNOD_OK
		               : agent_record_join(record, client, NULL, NULL, why);
	error = agent_record_ensure_node(record, &client->node, why);
	if (error == SYNOD_OK)
		machine_record_bind_node(record, &client->machine);
	return error;
}

int
agent_record_drain_node(struct instance_record *record, const char *reason, const char *host,
                        char *why)
{
	return record->is_draining ? SYNOD_OK : host_record_drain_for(record, host, reason, why);
}

void
agent_record_move_home(struct instance_record *record, const struct catalog_instance *instance)
{
	cJSON *consul = instance_record_parse_field(record, "consul");
	struct host_node home;

	inference_instance_home(instance, &home);
	if (cJSON_IsObject(consul) &&
	    strcmp(consul_json_string(consul, "node"), instance->node) == 0 &&
	    strcmp(consul_json_string(consul, "host"), instance->host) == 0) {
		set(consul, "node", cJSON_CreateString(home.name));
		set(consul, "node_address", cJSON_CreateString(home.address));
		if (instance->host[0] != '\0')
			set(consul, "host", cJSON_CreateString(home.address));
		write_field(record, "consul", consul);
	}
	cJSON_Delete(consul);
}

static void
replace_text(cJSON *item, const char *from, const char *to)
{
	if (cJSON_IsString(item) && strcmp(item->valuestring, from) == 0)
		CHECK(cJSON_SetValuestring(item, to) != NULL);
}

void
agent_record_readdress(struct instance_record *record, const char *from, const char *to)
{
	cJSON *consul = instance_record_parse_field(record, "consul");
	cJSON *address = instance_record_parse_field(record, "address"), *host;

	if (cJSON_IsObject(consul) && address != NULL) {
		/* A node has no "id". */
		if (get(consul, "id") == NULL || cJSON_IsTrue(get(consul, "address_omitted")))
			replace_text(address, from, to);
		replace_text(get(consul, "node_address"), from, to);
		replace_text(get(consul, "host"), from, to);
		cJSON_ArrayForEach(host, get(consul, "check_hosts"))
		{
			replace_text(host, from, to);
		}
		write_field(record, "address", address);
		write_field(record, "consul", consul);
	}
	cJSON_Delete(address);
	cJSON_Delete(consul);
}

int
agent_record_follow_node(struct instance_record *record, const char *address, char *why)
{
	cJSON *consul = instance_record_parse_field(record, "consul"),
	      *fields = cJSON_CreateObject();

	(void)why;
	if (cJSON_IsTrue(get(consul, "catalog")) && cJSON_IsTrue(get(consul, "address_omitted"))) {
		set(consul, "node_address", cJSON_CreateString(address));
		set_address(fields, consul, address);
		write_field(record, "address", get(fields, "address"));
		write_field(record, "consul", consul);
	}
	cJSON_Delete(fields);
	cJSON_Delete(consul);
	return SYNOD_OK;
}

/* ---- records of release 0.2.0 ---- */

static uint64_t
number_of(const cJSON *json, const char *name)
{
	double number = cJSON_GetNumberValue(get(json, name));

	return number > 0 && number < 1e15 ? (uint64_t)number : 0;
}

/* Copy TEXT to COPY, cut after a whole character if it does not fit. */
static const char *
shortened(const char *text, char *copy, size_t size)
{
	size_t length = strnlen(text, size - 1);

	while (length > 0 && ((uint8_t)text[length] & 0xc0) == 0x80)
		length--;
	snprintf(copy, size, "%.*s", (int)length, text);
	return copy;
}

static int
upgrade_check(struct instance_record *record, const cJSON *old, char *why)
{
	char id[CHECK_ID_MAX + 1], name[CHECK_ID_MAX + 1], notes[CHECK_NOTES_MAX + 1];
	struct synod_check_definition check = {
		.kind = number_of(old, "ttl_ms") > 0 ? SYNOD_CHECK_TTL : SYNOD_CHECK_EXTERNAL,
		.id = shortened(consul_json_string(old, "check_id"), id, sizeof id),
		.name = shortened(consul_json_string(old, "check_name"), name, sizeof name),
		.notes = shortened(consul_json_string(old, "notes"), notes, sizeof notes),
		.ttl_ms = number_of(old, "ttl_ms"),
		.deregister_after_ms = number_of(old, "forget_ms"),
		.has_status = true,
		.output = consul_json_string(old, "output"),
	};

	if (!consul_parse_status(consul_json_string(old, "status"), &check.status))
		return SYNOD_OK;
	if (record->stat.kind == SYNOD_SUSPECT && record->stat.ttl_ms < PROTECTED_SUSPECT_MS) {
		check.status = SYNOD_CRITICAL;
		check.output = "TTL expired";
	}
	return instance_record_put_check(record, &check, why);
}

static cJSON *
upgraded_fields(const struct instance_record *record, const cJSON *old)
{
	static const char *const kept[] = {"address", "port", "weight",  "zone",
	                                   "version", "tags", "metadata"};
	static const char *const kept_in_consul[] = {"node", "node_address", "id", "service",
	                                             "instance"};
	cJSON *fields = cJSON_CreateObject(), *consul = cJSON_CreateObject();

	for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++)
		set(fields, kept[i], instance_record_parse_field(record, kept[i]));
	for (size_t i = 0; i < sizeof kept_in_consul / sizeof kept_in_consul[0]; i++)
		set(consul, kept_in_consul[i], cJSON_Duplicate(get(old, kept_in_consul[i]), true));
	cJSON_AddNumberToObject(consul, "format", CONSUL_RECORD_FORMAT);
	if (number_of(fields, "weight") > 1)
		set(consul, "weight_warning", cJSON_Duplicate(get(fields, "weight"), true));
	set(fields, "consul", consul);
	return fields;
}

static bool
is_legacy(const cJSON *consul)
{
	return cJSON_IsString(get(consul, "id")) && get(consul, "format") == NULL;
}

int
agent_record_upgrade(struct instance_record *record, bool is_from_catalog, char *why)
{
	struct instance_registration registration = {.keep_other_checks = true};
	cJSON *old = instance_record_parse_field(record, "consul"), *fields;
	int error = SYNOD_OK;

	if (is_legacy(old)) {
		fields = upgraded_fields(record, old);
		if (is_from_catalog && number_of(old, "ttl_ms") == 0)
			cJSON_AddTrueToObject(get(fields, "consul"), "catalog");
		error = register_fields(record, fields, &registration, why);
		if (error == SYNOD_OK)
			error = upgrade_check(record, old, why);
		if (error == SYNOD_OK && cJSON_IsString(get(old, "maintenance")))
			error = instance_record_drain(record, get(old, "maintenance")->valuestring,
			                              why);
	}
	cJSON_Delete(old);
	return error;
}
