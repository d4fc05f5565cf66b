/* The fields, their order and their empty values are those of Consul 1.7. */
#include "server/gateway/consul/catalog/json.h"

#include <string.h>

#include "client/record/host_check.h"
#include "server/gateway/catalog/selection.h"
#include "server/gateway/consul_format/agent_identity.h"
#include "shared/base/check.h"

#define SEGMENT_KEY    "consul-network-segment"
#define EMPTY_PROXY    "{\"MeshGateway\":{},\"Expose\":{}}"
#define PROTECTED_NOTE "silent, but kept by mass-expiry protection"

static void
write_raw(struct json_writer *json, const char *key, const char *text)
{
	json_raw(json, key, slice_of(text));
}

/* Consul writes a missing map as null.  Release 0.2.0 wrote {}, which stays for its records. */
static const char *
empty_map(const struct catalog_instance *instance)
{
	return instance->is_consul && !instance->is_legacy ? "null" : "{}";
}

static void
write_indexes(struct json_writer *json, const struct catalog_instance *instance)
{
	json_number(json, "CreateIndex", instance != NULL ? instance->instance.created : 0);
	json_number(json, "ModifyIndex", instance != NULL ? instance->instance.modified : 0);
}

static const char *
find_pair(const struct synod_instance *instance, const char *name)
{
	for (size_t i = 0; i < instance->metadata_count; i++)
		if (strcmp(instance->metadata[i].name, name) == 0)
			return instance->metadata[i].value;
	return NULL;
}

static void
write_pairs(struct json_writer *json, const struct synod_instance *instance)
{
	for (size_t i = 0; i < instance->metadata_count; i++)
		json_string(json, instance->metadata[i].name, instance->metadata[i].value);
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

static void
write_node_addresses(struct json_writer *json, const struct consul_node *node)
{
	bool is_ipv6 = strchr(node->address, ':') != NULL;

	if (node->record != NULL && node->record->tagged_addresses[0] != '\0') {
		write_raw(json, "TaggedAddresses", node->record->tagged_addresses);
		return;
	}
	if (!has_agent(node) && node->source->is_consul && !node->source->is_legacy) {
		write_raw(json, "TaggedAddresses", "null");
		return;
	}
	json_open(json, "TaggedAddresses", '{');
	json_string(json, "lan", node->address);
	if (has_agent(node))
		json_string(json, is_ipv6 ? "lan_ipv6" : "lan_ipv4", node->address);
	json_string(json, "wan", node->address);
	if (has_agent(node))
		json_string(json, is_ipv6 ? "wan_ipv6" : "wan_ipv4", node->address);
	json_close(json, '}');
}

void
consul_write_node_meta(struct json_writer *json, const char *key, const struct consul_node *node)
{
	static const struct synod_instance none;
	const struct synod_instance *record =
		node->record != NULL ? &node->record->instance : &none;

	if (record->metadata_count == 0 && !has_agent(node)) {
		write_raw(json, key, empty_map(node->source));
		return;
	}
	json_open(json, key, '{');
	if (has_agent(node) && find_pair(record, SEGMENT_KEY) == NULL)
		json_string(json, SEGMENT_KEY, "");
	write_pairs(json, record);
	json_close(json, '}');
}

static void
write_node_fields(struct json_writer *json, const struct consul_node *node, const char *datacenter,
                  const char *meta_key)
{
	json_string(json, "ID", node->record != NULL ? node->record->node_id : "");
	json_string(json, "Node", node->name);
	json_string(json, "Address", node->address);
	json_string(json, "Datacenter", datacenter);
	write_node_addresses(json, node);
	consul_write_node_meta(json, meta_key, node);
}

void
consul_write_node(struct json_writer *json, const char *key, const struct consul_node *node,
                  const char *datacenter)
{
	json_open(json, key, '{');
	write_node_fields(json, node, datacenter, "Meta");
	write_indexes(json, node->record == NULL && node->member != NULL ? node->member->node
	                                                                 : node->source);
	json_close(json, '}');
}

/* ---- services ---- */

static void
write_tags(struct json_writer *json, const char *key, const struct catalog_instance *instance)
{
	json_open(json, key, '[');
	for (size_t i = 0; !instance->is_node && i < instance->consul_tag_count; i++)
		json_string(json, NULL, instance->consul_tags[i]);
	json_close(json, ']');
}

/* A record stores the zone and the version outside its metadata. */
static void
write_meta(struct json_writer *json, const char *key, const struct synod_instance *instance,
           const char *if_empty)
{
	if (instance->metadata_count == 0 && instance->zone[0] == '\0' &&
	    instance->version[0] == '\0') {
		write_raw(json, key, if_empty);
		return;
	}
	json_open(json, key, '{');
	write_pairs(json, instance);
	if (instance->zone[0] != '\0' && find_pair(instance, "zone") == NULL)
		json_string(json, "zone", instance->zone);
	if (instance->version[0] != '\0' && find_pair(instance, "version") == NULL)
		json_string(json, "version", instance->version);
	json_close(json, '}');
}

static void
write_weights(struct json_writer *json, const char *key, const struct catalog_instance *instance)
{
	json_open(json, key, '{');
	json_number(json, "Passing", instance->passing_weight);
	json_number(json, "Warning", instance->warning_weight);
	json_close(json, '}');
}

static void
write_tagged_addresses(struct json_writer *json, const char *key,
                       const struct catalog_instance *instance)
{
	if (instance->tagged_addresses[0] != '\0')
		write_raw(json, key, instance->tagged_addresses);
	else if (!instance->is_consul || instance->is_legacy)
		write_raw(json, key, "{}");
}

/* An empty address means NODE_ADDRESS.  Clients without an agent have always had it filled in. */
static const char *
catalog_address_of(const struct catalog_instance *instance, const char *node_address)
{
	return instance->is_address_omitted && host_is_agent(instance->host) &&
	                       strcmp(instance->instance.address, node_address) == 0
	               ? ""
	               : instance->instance.address;
}

static void
write_service(struct json_writer *json, const char *key, const struct catalog_instance *instance,
              const char *node_address, bool is_agent_form)
{
	json_open(json, key, '{');
	json_string(json, "ID", instance->consul_id);
	json_string(json, "Service", instance->consul_service);
	write_tags(json, "Tags", instance);
	/* Nomad registers again unless the agent returns the address that it sent. */
	json_string(json, "Address",
	            is_agent_form && instance->is_address_omitted
	                    ? ""
	                    : catalog_address_of(instance, node_address));
	write_tagged_addresses(json, "TaggedAddresses", instance);
	write_meta(json, "Meta", &instance->instance,
	           is_agent_form || instance->has_metadata ? "{}" : empty_map(instance));
	json_number(json, "Port", instance->instance.port);
	write_weights(json, "Weights", instance);
	json_bool(json, "EnableTagOverride", instance->enables_tag_override);
	if (!is_agent_form) {
		write_raw(json, "Proxy", EMPTY_PROXY);
		write_raw(json, "Connect", "{}");
		write_indexes(json, instance);
	}
	json_close(json, '}');
}

void
consul_write_service(struct json_writer *json, const char *key,
                     const struct catalog_instance *instance, bool is_agent_form)
{
	write_service(json, key, instance, instance->node_address, is_agent_form);
}

void
consul_write_catalog_entry(struct json_writer *json, const struct catalog_view *view,
                           const struct catalog_grant *grant,
                           const struct catalog_instance *instance, const char *datacenter)
{
	const struct consul_node node = consul_node_of(view, grant, instance);

	json_open(json, NULL, '{');
	write_node_fields(json, &node, datacenter, "NodeMeta");
	json_string(json, "ServiceKind", "");
	json_string(json, "ServiceID", instance->consul_id);
	json_string(json, "ServiceName", instance->consul_service);
	write_tags(json, "ServiceTags", instance);
	json_string(json, "ServiceAddress", catalog_address_of(instance, node.address));
	write_tagged_addresses(json, "ServiceTaggedAddresses", instance);
	write_weights(json, "ServiceWeights", instance);
	write_meta(json, "ServiceMeta", &instance->instance, "{}");
	json_number(json, "ServicePort", instance->instance.port);
	json_bool(json, "ServiceEnableTagOverride", instance->enables_tag_override);
	write_raw(json, "ServiceProxy", EMPTY_PROXY);
	write_raw(json, "ServiceConnect", "{}");
	write_indexes(json, instance);
	json_close(json, '}');
}

/* ---- checks ---- */

static void
write_output(struct json_writer *json, const struct catalog_check *check, enum synod_health status)
{
	struct buffer text = BUFFER_EMPTY;
	const char *output = check->output;
	bool is_kept = status != catalog_check_status(check);

	if (check->owner->instance.is_suspect && strcmp(check->kind, "maintenance") != 0)
		output = check->owner->is_legacy ? "TTL expired"
		                                 : "the instance has stopped sending keepalives";
	else
		is_kept |= check->is_protected;
	if (!is_kept) {
		json_string(json, "Output", output);
		return;
	}
	buffer_append(&text, PROTECTED_NOTE ": ", strlen(PROTECTED_NOTE ": "));
	buffer_append(&text, output, strlen(output));
	CHECK(!text.failed);
	json_string_slice(json, "Output", buffer_slice(&text));
	buffer_fini(&text);
}

static void
write_check(struct json_writer *json, const char *key, const struct catalog_check *check,
            enum synod_health status, bool is_agent_form)
{
	const struct catalog_instance *owner = check->owner;
	bool is_heartbeat = catalog_is_heartbeat(check);
	bool is_of_node = owner->is_node || is_heartbeat;

	json_open(json, key, '{');
	json_string(json, "Node", owner->node);
	json_string(json, "CheckID", is_heartbeat ? "serfHealth" : check->id);
	json_string(json, "Name", check->name);
	json_string(json, "Status", synod_health_name(status));
	json_string(json, "Notes", check->notes);
	write_output(json, check, status);
	json_string(json, "ServiceID", is_of_node ? "" : owner->consul_id);
	json_string(json, "ServiceName", is_of_node ? "" : owner->consul_service);
	if (is_of_node)
		write_raw(json, "ServiceTags", "[]");
	else
		write_tags(json, "ServiceTags", owner);
	json_string(json, "Type",
	            !is_heartbeat && strcmp(check->kind, "external") != 0 ? check->kind : "");
	write_raw(json, "Definition", check->definition[0] != '\0' ? check->definition : "{}");
	write_indexes(json, is_agent_form ? NULL : owner);
	json_close(json, '}');
}

void
consul_write_check(struct json_writer *json, const char *key, const struct catalog_check *check,
                   bool is_agent_form)
{
	write_check(json, key, check, catalog_check_status(check), is_agent_form);
}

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
write_checks_of(struct json_writer *json, const struct catalog_view *view,
                const struct catalog_instance *instance, const struct catalog_instance *owner)
{
	for (size_t i = 0; owner != NULL && i < owner->check_count; i++)
		if (is_in_entry(&owner->checks[i]))
			write_check(json, NULL, &owner->checks[i],
			            status_in_entry(view, instance, &owner->checks[i]), false);
}

void
consul_write_health_entry(struct json_writer *json, const struct catalog_view *view,
                          const struct catalog_grant *grant,
                          const struct catalog_instance *instance, const char *datacenter)
{
	const struct consul_node node = consul_node_of(view, grant, instance);

	json_open(json, NULL, '{');
	consul_write_node(json, "Node", &node, datacenter);
	write_service(json, "Service", instance, node.address, false);
	json_open(json, "Checks", '[');
	write_checks_of(json, view, instance, instance->is_consul ? node.record : NULL);
	write_checks_of(json, view, instance, serf_health_of(&node, instance));
	write_checks_of(json, view, instance, instance);
	json_close(json, ']');
	json_close(json, '}');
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
