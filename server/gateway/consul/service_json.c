/* Presents service records as the JSON objects of Consul's responses. */
#include <stdio.h>
#include <string.h>

#include "server/gateway/consul/service_record.h"

const char *
instance_node_name(const struct service_instance *instance)
{
	const char *name = record_field(instance->record, "node");

	return name[0] != '\0' ? name : consul_json_string(instance->record, "address");
}

const char *
instance_service_id(const struct service_instance *instance)
{
	const char *id = record_field(instance->record, "id");

	return id[0] != '\0' ? id : instance->name;
}

static const char *
node_address(const struct service_instance *instance)
{
	const char *address = record_field(instance->record, "node_address");

	return address[0] != '\0' ? address : consul_json_string(instance->record, "address");
}

static void
add_indexes(cJSON *json, const struct service_instance *instance)
{
	cJSON_AddNumberToObject(json, "CreateIndex", (double)instance->created);
	cJSON_AddNumberToObject(json, "ModifyIndex", (double)instance->modified);
}

static cJSON *
copy_or(const cJSON *value, cJSON *fallback)
{
	if (value == NULL)
		return fallback;
	cJSON_Delete(fallback);
	return cJSON_Duplicate(value, true);
}

static cJSON *
tags_of(const struct service_instance *instance)
{
	return copy_or(cJSON_GetObjectItemCaseSensitive(instance->record, "tags"),
	               cJSON_CreateArray());
}

/* A record stores the zone and the version outside its metadata. */
static cJSON *
meta_of(const struct service_instance *instance)
{
	cJSON *meta = copy_or(cJSON_GetObjectItemCaseSensitive(instance->record, "metadata"),
	                      cJSON_CreateObject());

	for (size_t i = 0; i < 2; i++) {
		const char *name = i == 0 ? "zone" : "version";
		const char *text = consul_json_string(instance->record, name);

		if (text[0] != '\0' && !cJSON_HasObjectItem(meta, name))
			cJSON_AddStringToObject(meta, name, text);
	}
	return meta;
}

static cJSON *
weights_of(const struct service_instance *instance)
{
	const cJSON *weight = cJSON_GetObjectItemCaseSensitive(instance->record, "weight");
	cJSON *weights = cJSON_CreateObject();
	double number = cJSON_IsNumber(weight) ? weight->valuedouble : 100;

	cJSON_AddNumberToObject(weights, "Passing", number);
	cJSON_AddNumberToObject(weights, "Warning", number);
	return weights;
}

static double
port_of(const struct service_instance *instance)
{
	const cJSON *port = cJSON_GetObjectItemCaseSensitive(instance->record, "port");

	return cJSON_IsNumber(port) ? port->valuedouble : 0;
}

static cJSON *
addresses_of(const struct service_instance *instance)
{
	cJSON *addresses = cJSON_CreateObject();

	cJSON_AddStringToObject(addresses, "lan", node_address(instance));
	cJSON_AddStringToObject(addresses, "wan", node_address(instance));
	return addresses;
}

cJSON *
instance_node_json(const struct service_instance *instance)
{
	cJSON *json = cJSON_CreateObject();

	cJSON_AddStringToObject(json, "ID", "");
	cJSON_AddStringToObject(json, "Node", instance_node_name(instance));
	cJSON_AddStringToObject(json, "Address", node_address(instance));
	cJSON_AddStringToObject(json, "Datacenter", DATACENTER);
	cJSON_AddItemToObject(json, "TaggedAddresses", addresses_of(instance));
	cJSON_AddObjectToObject(json, "Meta");
	add_indexes(json, instance);
	return json;
}

cJSON *
instance_service_json(const struct service_instance *instance)
{
	cJSON *json = cJSON_CreateObject();

	cJSON_AddStringToObject(json, "ID", instance_service_id(instance));
	cJSON_AddStringToObject(json, "Service", instance->service);
	cJSON_AddItemToObject(json, "Tags", tags_of(instance));
	cJSON_AddStringToObject(json, "Address", consul_json_string(instance->record, "address"));
	cJSON_AddObjectToObject(json, "TaggedAddresses");
	cJSON_AddItemToObject(json, "Meta", meta_of(instance));
	cJSON_AddNumberToObject(json, "Port", port_of(instance));
	cJSON_AddItemToObject(json, "Weights", weights_of(instance));
	cJSON_AddFalseToObject(json, "EnableTagOverride");
	add_indexes(json, instance);
	return json;
}

static void
add_check(cJSON *checks, const struct service_instance *instance, const char *id, const char *name,
          const char *status, const char *notes, const char *output, const char *type)
{
	cJSON *json = cJSON_CreateObject();

	cJSON_AddStringToObject(json, "Node", instance_node_name(instance));
	cJSON_AddStringToObject(json, "CheckID", id);
	cJSON_AddStringToObject(json, "Name", name);
	cJSON_AddStringToObject(json, "Status", status);
	cJSON_AddStringToObject(json, "Notes", notes);
	cJSON_AddStringToObject(json, "Output", output);
	cJSON_AddStringToObject(json, "ServiceID", instance_service_id(instance));
	cJSON_AddStringToObject(json, "ServiceName", instance->service);
	cJSON_AddItemToObject(json, "ServiceTags", tags_of(instance));
	cJSON_AddStringToObject(json, "Type", type);
	cJSON_AddObjectToObject(json, "Definition");
	add_indexes(json, instance);
	cJSON_AddItemToArray(checks, json);
}

/* Present the state of an instance that libsynod registered as a check. */
static void
add_native_check(cJSON *checks, const struct service_instance *instance)
{
	const char *state = consul_json_string(instance->record, "state");
	char id[SERVICE_NAME_MAX + 10], name[SERVICE_NAME_MAX + 20];

	snprintf(id, sizeof id, "service:%.63s", instance->name);
	snprintf(name, sizeof name, "Service '%.63s' check", instance->service);
	if (strcmp(state, "draining") == 0)
		add_check(checks, instance, "_service_maintenance", "Service Maintenance Mode",
		          "critical", "", "the instance is draining", "maintenance");
	else
		add_check(checks, instance, id, name,
		          instance->is_expired            ? "critical"
		          : state[0] == '\0'              ? "passing"
		          : consul_is_check_status(state) ? state
		                                          : "critical",
		          "",
		          instance->is_expired ? "the instance has stopped sending keepalives"
		                               : state,
		          "ttl");
}

cJSON *
instance_checks_json(const struct service_instance *instance)
{
	const cJSON *fields = record_consul_fields(instance->record);
	const char *status = consul_json_string(fields, "status"),
		   *id = consul_json_string(fields, "id");
	cJSON *checks = cJSON_CreateArray();
	char text[300];

	if (fields == NULL) {
		add_native_check(checks, instance);
		return checks;
	}
	if (status[0] != '\0')
		add_check(checks, instance, consul_json_string(fields, "check_id"),
		          consul_json_string(fields, "check_name"),
		          instance->is_expired ? "critical" : status,
		          consul_json_string(fields, "notes"),
		          instance->is_expired ? "TTL expired"
		                               : consul_json_string(fields, "output"),
		          cJSON_HasObjectItem(fields, "ttl_ms") ? "ttl" : "");
	snprintf(text, sizeof text, "_service_maintenance:%.200s", id);
	if (strcmp(consul_json_string(instance->record, "state"), "draining") == 0)
		add_check(checks, instance, text, "Service Maintenance Mode", "critical",
		          consul_json_string(fields, "maintenance"), "", "maintenance");
	return checks;
}

cJSON *
instance_health_json(const struct service_instance *instance)
{
	cJSON *json = cJSON_CreateObject();

	cJSON_AddItemToObject(json, "Node", instance_node_json(instance));
	cJSON_AddItemToObject(json, "Service", instance_service_json(instance));
	cJSON_AddItemToObject(json, "Checks", instance_checks_json(instance));
	return json;
}

cJSON *
instance_catalog_json(const struct service_instance *instance)
{
	cJSON *json = cJSON_CreateObject();

	cJSON_AddStringToObject(json, "ID", "");
	cJSON_AddStringToObject(json, "Node", instance_node_name(instance));
	cJSON_AddStringToObject(json, "Address", node_address(instance));
	cJSON_AddStringToObject(json, "Datacenter", DATACENTER);
	cJSON_AddItemToObject(json, "TaggedAddresses", addresses_of(instance));
	cJSON_AddObjectToObject(json, "NodeMeta");
	cJSON_AddStringToObject(json, "ServiceKind", "");
	cJSON_AddStringToObject(json, "ServiceID", instance_service_id(instance));
	cJSON_AddStringToObject(json, "ServiceName", instance->service);
	cJSON_AddItemToObject(json, "ServiceTags", tags_of(instance));
	cJSON_AddStringToObject(json, "ServiceAddress",
	                        consul_json_string(instance->record, "address"));
	cJSON_AddObjectToObject(json, "ServiceTaggedAddresses");
	cJSON_AddItemToObject(json, "ServiceWeights", weights_of(instance));
	cJSON_AddItemToObject(json, "ServiceMeta", meta_of(instance));
	cJSON_AddNumberToObject(json, "ServicePort", port_of(instance));
	cJSON_AddFalseToObject(json, "ServiceEnableTagOverride");
	add_indexes(json, instance);
	return json;
}
