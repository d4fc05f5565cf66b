/* Edits the records of services and nodes. */
#include "server/gateway/consul/agent/record.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/json_access.h"
#include "client/record/record.h"
#include "server/gateway/consul/consul.h"
#include "server/gateway/consul/definition/fields.h"
#include "server/gateway/consul/inference/inference.h"
#include "server/health/admission.h"
#include "server/health/machine_record.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* ---- checks that an agent runs ---- */

static bool
has_agent_check(const struct instance_record *record, const char *id)
{
	return consul_fields_of_check(&record->consul, id).is_run_by_agent;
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

	consul_record_set_agent_check(
		record, stored.id,
		kind == SYNOD_CHECK_COMMAND ? "script" : synod_check_kind_name(kind), 0);
	stored.has_status &= instance_record_check(record, stored.id) == NULL;
	return instance_record_put_check(record, &stored, why);
}

int
agent_record_report(struct instance_record *record, const char *id, enum synod_health status,
                    const char *output, uint64_t sequence, char *why)
{
	const struct consul_check_fields check = consul_fields_of_check(&record->consul, id);

	if (!check.is_run_by_agent)
		return SYNOD_NOT_FOUND;
	if (sequence < agent_sequence_of(check.sequence))
		return SYNOD_OK;
	consul_record_set_agent_check(record, id, NULL, sequence);
	return instance_record_report(record, id, status, output, why);
}

static const char *
host_of(const struct instance_record *record)
{
	return nonempty_or(record->consul.host, "");
}

bool
agent_record_has_host(const struct instance_record *record, const char *host)
{
	return record->exists && strcmp(host_of(record), host) == 0;
}

/* RECORD passes from the host FORMER to HOST.  No other host runs the checks of an agent, and
 * another agent is another machine. */
static void
leave_agent(struct instance_record *record, const char *former, const char *host)
{
	if (!host_is_agent(former) || host_is_same_agent(former, host))
		return;
	for (size_t i = record->check_count; i > 0; i--)
		if (has_agent_check(record, record->checks[i - 1].id))
			agent_record_remove_check(record, record->checks[i - 1].id, NULL);
	if (host_is_agent(host))
		machine_record_clear(record);
}

/* ---- checks ---- */

void
agent_record_describe_check(struct instance_record *record, const char *id, const cJSON *definition,
                            const char *host)
{
	consul_record_set_entry(record, CONSUL_FIELD_definitions, id,
	                        cJSON_Duplicate(definition, true));
	consul_record_set_entry(record, CONSUL_FIELD_check_hosts, id,
	                        host != NULL ? cJSON_CreateString(host) : NULL);
}

void
agent_record_set_former_node(struct instance_record *record, const char *id, const char *node)
{
	consul_record_set_entry(record, CONSUL_FIELD_former_nodes, id,
	                        node != NULL ? cJSON_CreateString(node) : NULL);
}

bool
agent_former_node(const struct catalog_check *check, char name[CONSUL_NAME_SIZE])
{
	consul_node_record_name(check->former_node, name);
	return check->former_node[0] != '\0';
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
			consul_record_set_entry(record, CONSUL_FIELD_agent_checks,
			                        check->definition.id, NULL);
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
	consul_record_set_entry(record, CONSUL_FIELD_agent_checks, id, NULL);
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

static const cJSON *
unless_empty(const cJSON *list)
{
	return list->child != NULL ? list : NULL;
}

/* Resolvers reject a record with too many tags, or with an empty or unprintable one.  Divide TAGS
 * between the arrays FIRST and MORE, add the valid ones of FIRST to FIELDS, and return true if that
 * is all of them. */
static bool
split_tags(const cJSON *tags, cJSON *fields, cJSON *first, cJSON *more)
{
	cJSON *valid = NULL;
	size_t count = 0;
	const cJSON *tag;

	cJSON_ArrayForEach(tag, tags)
	{
		const char *text = definition_text(tag);
		bool fits = count++ < RECORD_LIST_MAX;

		cJSON_AddItemToArray(fits ? first : more, cJSON_CreateString(text));
		if (!fits || !record_tag_is_valid(text))
			continue;
		if (valid == NULL)
			valid = cJSON_AddArrayToObject(fields, "tags");
		cJSON_AddItemToArray(valid, cJSON_CreateString(text));
	}
	return cJSON_GetArraySize(valid) == cJSON_GetArraySize(first);
}

/* Resolvers skip a record without "address", which therefore has only what they can connect to.
 * Return ADDRESS if that field can hold it, and otherwise put it into CONSUL and return NULL. */
static const char *
place_address(struct consul_fields *consul, const char *address)
{
	consul->address = record_address_is_valid(address) ? NULL : address;
	return consul->address == NULL ? address : NULL;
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
		if (json_get(addresses, names[is_ipv6][i]) == NULL)
			json_set(addresses, names[is_ipv6][i],
			         tagged_address(service->address, service->port));
}

static cJSON *
tagged_addresses_of(const struct consul_service *service, bool with_defaults)
{
	cJSON *addresses = cJSON_CreateObject(), *sorted;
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
	sorted = copy_map(addresses);
	cJSON_Delete(addresses);
	return sorted;
}

/* A catalog registration leaves an instance with the client that registered it. */
static bool
keeps_stored_host(const struct service_placement *placement, const struct consul_fields *old)
{
	return placement->host == NULL && old->object != NULL && !old->catalog;
}

/* Return the fields of SERVICE that need no memory of their own.  OLD are the stored ones. */
static struct consul_fields
service_fields(const struct consul_service *service, const struct service_placement *placement,
               const struct consul_fields *old)
{
	bool keeps_host = keeps_stored_host(placement, old);

	return (struct consul_fields){
		.node = placement->node,
		.node_address = placement->node_address,
		.id = service->id,
		.service = service->name,
		.instance = placement->instance,
		.format = {true, CONSUL_RECORD_FORMAT},
		.host = keeps_host ? "" : placement->host, /* set_service() copies it here */
		.catalog = placement->host == NULL && !keeps_host,
		.address_omitted = service->address[0] == '\0',
		.weight_warning = {service->passing_weight > 0 && service->warning_weight != 1,
	                           service->warning_weight},
		.enable_tag_override = service->enables_tag_override,
		.definitions = old->definitions,
		.agent_checks = old->agent_checks,
	};
}

static int
set_service(struct instance_record *record, const struct consul_service *service,
            const struct service_placement *placement, const struct consul_fields *old, char *why)
{
	struct consul_fields consul = service_fields(service, placement, old);
	const char *address =
		place_address(&consul, nonempty_or(service->address, placement->default_address));
	cJSON *fields = cJSON_CreateObject(), *tags = cJSON_CreateArray(),
	      *more_tags = cJSON_CreateArray();
	cJSON *tagged = tagged_addresses_of(service, placement->host != NULL), *object;
	int error;

	if (address != NULL)
		cJSON_AddStringToObject(fields, "address", address);
	if (service->port > 0)
		cJSON_AddNumberToObject(fields, "port", service->port);
	if (service->passing_weight > 0)
		cJSON_AddNumberToObject(fields, "weight", service->passing_weight);
	consul.tags = split_tags(service->tags, fields, tags, more_tags) ? NULL : tags;
	consul.more_tags = unless_empty(more_tags);
	consul.tagged_addresses = unless_empty(tagged);
	json_set(fields, "metadata", copy_map(service->meta));
	object = consul_fields_encode(&consul);
	if (keeps_stored_host(placement, old))
		CHECK(consul_fields_copy(object, old, CONSUL_FIELD_host));
	error = consul_record_register(record, fields, object, why);
	cJSON_Delete(tags);
	cJSON_Delete(more_tags);
	cJSON_Delete(tagged);
	return error;
}

static void
drop_inherited(struct instance_record *record, const char *former,
               const struct service_placement *placement)
{
	leave_agent(record, former, placement->host);
	if (placement->machine != NULL && !host_is_same_agent(former, placement->host))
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

	for (size_t i = 0; i < record->check_count && has_expired_heartbeat(record); i++)
		if (has_agent_check(record, record->checks[i].id) &&
		    record->checks[i].status != SYNOD_CRITICAL)
			instance_record_report(record, record->checks[i].id, SYNOD_CRITICAL,
			                       NO_RESULT_OUTPUT, why);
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
	bool moves = !record->exists && placement->previous != NULL;
	const struct instance_record *old = moves ? placement->previous : record;
	const char *former = host_of(old);
	int error = set_service(record, service, placement, &old->consul, why);

	if (error == SYNOD_OK && moves)
		error = move_previous(record, checks, placement, why);
	if (error == SYNOD_OK && placement->host != NULL)
		error = agent_record_remove_check(record, SUPERSEDED_CHECK_ID, why);
	if (error == SYNOD_OK && placement->replaces_checks)
		error = remove_other_checks(record, checks, why);
	if (error == SYNOD_OK && placement->host != NULL)
		drop_inherited(record, former, placement);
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
	cJSON *fields = cJSON_CreateObject(), *tagged = copy_map(node->tagged_addresses);
	cJSON *consul = consul_fields_encode(&(struct consul_fields){
		.node = node->name,
		.format = {true, CONSUL_RECORD_FORMAT},
		.host = is_host ? node->address : NULL,
		.node_id = nonempty_or(node->id, NULL),
		.tagged_addresses = tagged,
	});
	bool has_memory =
		consul_fields_inherit(consul, &record->consul, host_is_agent(host_of(record)));

	CHECK(has_memory);
	cJSON_Delete(tagged);
	cJSON_AddStringToObject(fields, "address", node->address);
	json_set(fields, "metadata", copy_map(node->meta));
	return consul_record_register(record, fields, consul, why);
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
	struct consul_fields consul;
	int error;

	snprintf(id, sizeof id, "%.*s", AGENT_ID_SIZE - 1, client->host);
	error = set_node(record, &node, true, why);
	if (error != SYNOD_OK)
		return error;
	consul = record->consul;
	consul.host = client->host;
	consul.addresses = addresses;
	consul.machine = NULL;
	consul_record_update(record, &consul);
	return SYNOD_OK;
}

int
agent_record_join(struct instance_record *record, const struct agent_client *client,
                  const cJSON *meta, const cJSON *addresses, char *why)
{
	const char *holder = host_of(record);
	const struct synod_check_result *heartbeat =
		instance_record_check(record, HEARTBEAT_CHECK_ID);
	int error;

	if (heartbeat != NULL && heartbeat->status == SYNOD_PASSING && host_is_agent(holder) &&
	    strcmp(holder, client->host) != 0) {
		snprintf(why, INSTANCE_WHY_SIZE, "the node name is in use by another agent");
		return SYNOD_EXISTS;
	}
	leave_agent(record, holder, client->host);
	error = describe_agent(record, client, meta, addresses, why);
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
	struct consul_fields consul = record->consul;
	struct host_node home;

	if (strcmp(nonempty_or(consul.node, ""), instance->node) != 0 ||
	    strcmp(host_of(record), instance->host) != 0)
		return;
	inference_instance_home(instance, &home);
	consul.node = home.name;
	consul.node_address = home.address;
	if (instance->host[0] != '\0')
		consul.host = home.address;
	consul_record_update(record, &consul);
}

static const char *
replaced(const char *text, const char *from, const char *to)
{
	return text != NULL && strcmp(text, from) == 0 ? to : text;
}

void
agent_record_readdress(struct instance_record *record, const char *from, const char *to)
{
	struct consul_fields consul = record->consul;
	cJSON *hosts, *host;

	if (consul.object == NULL || record->address == NULL)
		return;
	if (consul.id == NULL || consul.address_omitted) /* a node has no id */
		instance_record_set_address(record, replaced(record->address, from, to));
	consul.node_address = replaced(consul.node_address, from, to);
	consul.host = replaced(consul.host, from, to);
	consul.check_hosts = hosts = cJSON_Duplicate(consul.check_hosts, true);
	cJSON_ArrayForEach(host, hosts)
	{
		if (replaced(cJSON_GetStringValue(host), from, to) == to)
			CHECK(cJSON_SetValuestring(host, to) != NULL);
	}
	consul_record_update(record, &consul);
	cJSON_Delete(hosts);
}

int
agent_record_follow_node(struct instance_record *record, const char *address, char *why)
{
	struct consul_fields consul = record->consul;

	(void)why;
	if (consul.catalog && consul.address_omitted) {
		consul.node_address = address;
		instance_record_set_address(record, place_address(&consul, address));
		consul_record_update(record, &consul);
	}
	return SYNOD_OK;
}
