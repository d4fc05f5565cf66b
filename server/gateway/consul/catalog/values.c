/* The values of the fields, and their empty forms, are those of Consul 1.7. */
#include "server/gateway/consul/catalog/values.h"

#include <string.h>

#include "client/record/host_check.h"
#include "server/gateway/catalog/selection.h"
#include "server/gateway/consul_format/agent_identity.h"
#include "shared/base/check.h"

#define SEGMENT_KEY    "consul-network-segment"
#define EMPTY_PROXY    "{\"MeshGateway\":{},\"Expose\":{}}"
#define PROTECTED_NOTE "silent, but kept by mass-expiry protection"

#define ROW(source)    ((struct consul_row *)(source))

static const struct field_value omitted = {.kind = VALUE_OMITTED};
static const struct field_value null = {.kind = VALUE_NULL};
static const struct field_value nested = {.kind = VALUE_OBJECT};

static struct field_value
text(const char *value)
{
	return (struct field_value){VALUE_TEXT, .text = value};
}

static struct field_value
number(uint64_t value)
{
	return (struct field_value){VALUE_NUMBER, .number = value};
}

static struct field_value
json(const char *value)
{
	return (struct field_value){VALUE_JSON, .text = value};
}

static struct field_value
items(field_iterator *each)
{
	return (struct field_value){VALUE_ITEMS, .each = each};
}

static bool
visit_text(field_visitor *visit, void *context, const char *key, const char *value)
{
	const struct field_value item = text(value);

	return visit(context, key, &item);
}

static void
each_of_none(struct field_source *source, field_visitor *visit, void *context)
{
	(void)source;
	(void)visit;
	(void)context;
}

/* Consul writes a missing map as null.  Release 0.2.0 wrote {}, which stays for its records. */
static bool
has_null_maps(const struct catalog_instance *instance)
{
	return instance->is_consul && !instance->is_legacy;
}

static const char *
find_pair(const struct synod_instance *instance, const char *name)
{
	for (size_t i = 0; i < instance->metadata_count; i++)
		if (strcmp(instance->metadata[i].name, name) == 0)
			return instance->metadata[i].value;
	return NULL;
}

static bool
visit_pairs(const struct synod_instance *instance, field_visitor *visit, void *context)
{
	for (size_t i = 0; i < instance->metadata_count; i++)
		if (!visit_text(visit, context, instance->metadata[i].name,
		                instance->metadata[i].value))
			return false;
	return true;
}

/* ---- nodes ---- */

struct consul_node
consul_node_of(const struct catalog_view *view, const struct catalog_grant *grant,
               const struct catalog_instance *instance)
{
	const struct catalog_instance *record = catalog_get_node_record(view, instance->node);
	const struct catalog_instance *source;

	if (record != NULL && grant != NULL && catalog_acl_hides(grant, record))
		record = NULL;
	source = record != NULL ? record : instance;
	return (struct consul_node){source->node, source->node_address, source, record,
	                            catalog_get_member(view, instance->node)};
}

struct consul_node
consul_node_of_witness(const struct catalog_view *view, const struct catalog_grant *grant,
                       const struct catalog_instance *witness)
{
	if (!witness->is_node || catalog_get_member(view, witness->node) != NULL)
		return consul_node_of(view, grant, witness);
	return (struct consul_node){witness->node, witness->node_address, witness, witness, NULL};
}

/* Return true for the node of a member or of a client's host, where Consul would run an agent. */
static bool
has_agent(const struct consul_node *node)
{
	return node->member != NULL || node->source->host[0] != '\0';
}

const char *
consul_node_meta(const struct consul_node *node, const char *key)
{
	const char *value = node->record != NULL ? find_pair(&node->record->instance, key) : NULL;

	return value == NULL && has_agent(node) && strcmp(key, SEGMENT_KEY) == 0 ? "" : value;
}

static const struct consul_node *
node_of(struct consul_row *row)
{
	if (row->node.name == NULL)
		row->node = consul_node_of(row->view, row->grant, row->instance);
	return &row->node;
}

static void
each_node_address(struct field_source *source, field_visitor *visit, void *context)
{
	static const char *const keys[][4] = {{"lan", "lan_ipv4", "wan", "wan_ipv4"},
	                                      {"lan", "lan_ipv6", "wan", "wan_ipv6"}};
	const struct consul_node *node = node_of(ROW(source));
	bool is_ipv6 = strchr(node->address, ':') != NULL;

	for (size_t i = 0; i < 4; i += has_agent(node) ? 1 : 2)
		if (!visit_text(visit, context, keys[is_ipv6][i], node->address))
			return;
}

static struct field_value
node_addresses(const struct consul_node *node)
{
	if (node->record != NULL && node->record->tagged_addresses[0] != '\0')
		return json(node->record->tagged_addresses);
	return !has_agent(node) && has_null_maps(node->source) ? null : items(each_node_address);
}

static void
each_node_pair(struct field_source *source, field_visitor *visit, void *context)
{
	static const struct synod_instance none;
	const struct consul_node *node = node_of(ROW(source));
	const struct synod_instance *record =
		node->record != NULL ? &node->record->instance : &none;

	if (!has_agent(node) || find_pair(record, SEGMENT_KEY) != NULL ||
	    visit_text(visit, context, SEGMENT_KEY, ""))
		visit_pairs(record, visit, context);
}

static struct field_value
node_meta(const struct consul_node *node)
{
	bool is_empty = !has_agent(node) &&
	                (node->record == NULL || node->record->instance.metadata_count == 0);

	return is_empty && has_null_maps(node->source) ? null : items(each_node_pair);
}

static struct field_value
node_value(const struct consul_node *node, enum field_id id)
{
	const struct catalog_instance *indexed =
		node->record == NULL && node->member != NULL ? node->member->node : node->source;

	switch (id) {
	case FIELD_NODE_ID: return text(node->record != NULL ? node->record->node_id : "");
	case FIELD_NODE_NAME: return text(node->name);
	case FIELD_NODE_ADDRESS: return text(node->address);
	case FIELD_NODE_ADDRESSES: return node_addresses(node);
	case FIELD_NODE_META: return node_meta(node);
	case FIELD_NODE_CREATED: return number(indexed->instance.created);
	case FIELD_NODE_MODIFIED: return number(indexed->instance.modified);
	default: return omitted;
	}
}

/* ---- services ---- */

static void
visit_tags(const struct catalog_instance *instance, field_visitor *visit, void *context)
{
	for (size_t i = 0; !instance->is_node && i < instance->consul_tag_count; i++)
		if (!visit_text(visit, context, NULL, instance->consul_tags[i]))
			return;
}

static void
each_service_tag(struct field_source *source, field_visitor *visit, void *context)
{
	visit_tags(ROW(source)->instance, visit, context);
}

/* A record stores the zone and the version outside its metadata. */
static void
each_service_pair(struct field_source *source, field_visitor *visit, void *context)
{
	const struct synod_instance *instance = &ROW(source)->instance->instance;
	bool goes_on = visit_pairs(instance, visit, context);

	if (goes_on && instance->zone[0] != '\0' && find_pair(instance, "zone") == NULL)
		goes_on = visit_text(visit, context, "zone", instance->zone);
	if (goes_on && instance->version[0] != '\0' && find_pair(instance, "version") == NULL)
		visit_text(visit, context, "version", instance->version);
}

static struct field_value
service_meta(const struct consul_row *row)
{
	const struct catalog_instance *entry = row->instance;
	bool is_missing = !entry->has_metadata && entry->instance.metadata_count == 0 &&
	                  entry->instance.zone[0] == '\0' && entry->instance.version[0] == '\0';
	bool may_be_null = !row->is_agent_form && row->subject != FILTER_CATALOG_SERVICE;

	return is_missing && may_be_null && has_null_maps(entry) ? null : items(each_service_pair);
}

static struct field_value
service_addresses(const struct catalog_instance *instance)
{
	if (instance->tagged_addresses[0] != '\0')
		return json(instance->tagged_addresses);
	return has_null_maps(instance) ? omitted : items(each_of_none);
}

/* An empty address means that of the node.  Clients without an agent have always had it filled in.
 * Nomad registers again unless the agent returns the address that it sent. */
static const char *
service_address(struct consul_row *row)
{
	const struct catalog_instance *instance = row->instance;
	const char *address = instance->instance.address, *node_address;

	if (!instance->is_address_omitted)
		return address;
	node_address =
		row->subject == FILTER_SERVICE ? instance->node_address : node_of(row)->address;
	if (row->is_agent_form ||
	    (host_is_agent(instance->host) && strcmp(address, node_address) == 0))
		return "";
	return address;
}

/* These are not in the agent's form. */
static struct field_value
catalog_service_value(const struct catalog_instance *instance, enum field_id id)
{
	switch (id) {
	case FIELD_SERVICE_PROXY: return json(EMPTY_PROXY);
	case FIELD_SERVICE_CONNECT: return json("{}");
	case FIELD_SERVICE_CREATED: return number(instance->instance.created);
	case FIELD_SERVICE_MODIFIED: return number(instance->instance.modified);
	default: return omitted;
	}
}

static struct field_value
service_value(struct consul_row *row, enum field_id id)
{
	const struct catalog_instance *instance = row->instance;

	switch (id) {
	case FIELD_SERVICE_KIND: return text("");
	case FIELD_SERVICE_ID: return text(instance->consul_id);
	case FIELD_SERVICE_NAME: return text(instance->consul_service);
	case FIELD_SERVICE_TAGS: return items(each_service_tag);
	case FIELD_SERVICE_ADDRESS: return text(service_address(row));
	case FIELD_SERVICE_ADDRESSES: return service_addresses(instance);
	case FIELD_SERVICE_META: return service_meta(row);
	case FIELD_SERVICE_PORT: return number(instance->instance.port);
	case FIELD_SERVICE_PASSING_WEIGHT: return number(instance->passing_weight);
	case FIELD_SERVICE_WARNING_WEIGHT: return number(instance->warning_weight);
	case FIELD_SERVICE_TAG_OVERRIDE:
		return (struct field_value){VALUE_BOOLEAN,
		                            .number = instance->enables_tag_override};
	default: return row->is_agent_form ? omitted : catalog_service_value(instance, id);
	}
}

/* ---- checks ---- */

/* Return true if CHECK of a node stands for the silent check "_host" of INSTANCE. */
static bool
shows_silent_host(const struct catalog_instance *instance, const struct catalog_check *check)
{
	return check->owner->is_node && check->status == SYNOD_CRITICAL &&
	       instance->host_check != NULL &&
	       check_result_silence(instance->host_check) != CHECK_NOT_SILENT;
}

/* Return the status of CHECK in the entry of INSTANCE.  Clients filter entries by their statuses,
 * so this is a lookup: a silent check passes while lookups return the instance. */
static enum synod_health
status_in_entry(const struct catalog_view *view, const struct catalog_instance *instance,
                const struct catalog_check *check)
{
	if (!check->is_protected && !shows_silent_host(instance, check))
		return catalog_is_expired(view, check->owner) ? SYNOD_CRITICAL : check->status;
	return catalog_is_usable(view, catalog_get_service(view, instance->service), instance)
	               ? SYNOD_PASSING
	               : SYNOD_CRITICAL;
}

static enum synod_health
check_status(const struct consul_row *row)
{
	return row->subject == FILTER_HEALTH ? status_in_entry(row->view, row->instance, row->check)
	                                     : catalog_check_status(row->check);
}

static const char *
check_output(struct consul_row *row)
{
	const struct catalog_check *check = row->check;
	const char *output = check->output;
	bool is_kept = check_status(row) != catalog_check_status(check);

	if (check->owner->instance.is_suspect && strcmp(check->kind, "maintenance") != 0)
		output = check->owner->is_legacy ? "TTL expired"
		                                 : "the instance has stopped sending keepalives";
	else
		is_kept |= check->is_protected;
	if (!is_kept)
		return output;
	buffer_clear(&row->text);
	buffer_append(&row->text, PROTECTED_NOTE ": ", strlen(PROTECTED_NOTE ": "));
	buffer_append(&row->text, output, strlen(output) + 1);
	CHECK(!row->text.failed);
	return (const char *)row->text.bytes;
}

static bool
is_of_node(const struct catalog_check *check)
{
	return check->owner->is_node || catalog_is_heartbeat(check);
}

static void
each_check_tag(struct field_source *source, field_visitor *visit, void *context)
{
	if (!is_of_node(ROW(source)->check))
		visit_tags(ROW(source)->check->owner, visit, context);
}

static const char *
check_type(const struct catalog_check *check)
{
	return !catalog_is_heartbeat(check) && strcmp(check->kind, "external") != 0 ? check->kind
	                                                                            : "";
}

static struct field_value
check_value(struct consul_row *row, enum field_id id)
{
	const struct catalog_check *check = row->check;
	const struct catalog_instance *owner = check->owner;

	switch (id) {
	case FIELD_CHECK_NODE: return text(owner->node);
	case FIELD_CHECK_ID: return text(catalog_is_heartbeat(check) ? "serfHealth" : check->id);
	case FIELD_CHECK_NAME: return text(check->name);
	case FIELD_CHECK_STATUS: return text(synod_health_name(check_status(row)));
	case FIELD_CHECK_NOTES: return text(check->notes);
	case FIELD_CHECK_OUTPUT: return text(check_output(row));
	case FIELD_CHECK_SERVICE_ID: return text(is_of_node(check) ? "" : owner->consul_id);
	case FIELD_CHECK_SERVICE_NAME: return text(is_of_node(check) ? "" : owner->consul_service);
	case FIELD_CHECK_SERVICE_TAGS: return items(each_check_tag);
	case FIELD_CHECK_TYPE: return text(check_type(check));
	case FIELD_CHECK_DEFINITION:
		return json(check->definition[0] != '\0' ? check->definition : "{}");
	case FIELD_CHECK_CREATED: return number(row->is_agent_form ? 0 : owner->instance.created);
	case FIELD_CHECK_MODIFIED: return number(row->is_agent_form ? 0 : owner->instance.modified);
	default: return omitted;
	}
}

/* ---- entries ---- */

/* The services on a member's host do not depend on the member, so its failure counts
 * only against its own instance of the service "consul". */
static const struct catalog_instance *
serf_health_of(const struct consul_node *node, const struct catalog_instance *instance)
{
	const struct catalog_member *member = node->member;

	for (size_t i = 0; member != NULL && i < instance->check_count; i++)
		if (catalog_is_heartbeat(&instance->checks[i]))
			return NULL; /* it has its own */
	return member != NULL && (member->is_host_alive || member->service == instance)
	               ? member->node
	               : NULL;
}

/* An instance that depends on the heartbeats of its node's agent has a check of its own for them.
 */
static bool
is_in_entry(const struct catalog_check *check)
{
	return !check->owner->is_node || !catalog_is_heartbeat(check);
}

static void
each_check(struct field_source *source, field_visitor *visit, void *context)
{
	struct consul_row *row = ROW(source);
	const struct consul_node *node = node_of(row);
	const struct catalog_instance *owners[] = {row->instance->is_consul ? node->record : NULL,
	                                           serf_health_of(node, row->instance),
	                                           row->instance};

	for (size_t i = 0; i < sizeof owners / sizeof owners[0]; i++) {
		for (size_t k = 0; owners[i] != NULL && k < owners[i]->check_count; k++) {
			row->check = &owners[i]->checks[k];
			if (is_in_entry(row->check) && !visit(context, NULL, &nested))
				return;
		}
	}
}

struct field_value
consul_row_value(struct field_source *source, enum field_id id)
{
	struct consul_row *row = ROW(source);

	if (id >= FIELD_CHECK_NODE)
		return check_value(row, id);
	if (id >= FIELD_SERVICE_KIND)
		return service_value(row, id);
	if (id >= FIELD_NODE_ID)
		return node_value(node_of(row), id);
	if (id == FIELD_DATACENTER)
		return text(row->datacenter);
	if (id == FIELD_CHECKS)
		return items(each_check);
	return id == FIELD_NESTED ? nested : omitted;
}

bool
consul_row_matches(struct consul_row row, const struct consul_filter *filter)
{
	bool result;

	row.source.get = consul_row_value;
	result = consul_filter_matches_source(filter, &row.source);
	buffer_fini(&row.text);
	return result;
}

static bool
are_checks_passing(const struct catalog_view *view, const struct catalog_instance *instance,
                   const struct catalog_instance *owner)
{
	if (owner != NULL && catalog_is_expired(view, owner))
		return false;
	for (size_t i = 0; owner != NULL && i < owner->check_count; i++)
		if (is_in_entry(&owner->checks[i]) &&
		    status_in_entry(view, instance, &owner->checks[i]) != SYNOD_PASSING)
			return false;
	return true;
}

bool
consul_is_passing(const struct catalog_view *view, const struct catalog_instance *instance)
{
	const struct consul_node node = consul_node_of(view, NULL, instance);

	return are_checks_passing(view, instance, instance) &&
	       are_checks_passing(view, instance, catalog_node_record_of(view, instance)) &&
	       are_checks_passing(view, instance, serf_health_of(&node, instance));
}
