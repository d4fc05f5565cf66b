/* Parses definitions of services and nodes. */
#include <stdio.h>
#include <string.h>

#include "client/record/record.h"
#include "server/gateway/consul/definition/fields.h"
#include "shared/base/error.h"
#include "shared/net/wildcard.h"

#define HOST_NAME_SIZE_MAX 253
#define WEIGHT_MAX         65535
#define PORT_MAX           65535

bool
consul_is_printable(const char *text)
{
	for (const char *c = text; *c != '\0'; c++)
		if ((uint8_t)*c < ' ' || *c == 0x7f)
			return false;
	return text[0] != '\0';
}

static bool
check_name(const char *what, const char *name, struct definition_error *error)
{
	return (consul_is_printable(name) && strlen(name) <= CONSUL_SERVICE_NAME_MAX) ||
	       definition_fail(error, 400,
	                       "invalid %s name: use at most %d bytes, without control characters",
	                       what, CONSUL_SERVICE_NAME_MAX);
}

/* Return LIST, an array or object of strings and nulls, or NULL after an error. */
static const cJSON *
check_strings(const cJSON *list, const char *name, struct definition_error *error)
{
	const cJSON *item;

	cJSON_ArrayForEach(item, list)
	{
		if (!cJSON_IsString(item) && !cJSON_IsNull(item))
			definition_fail(error, 400,
			                "Request decode failed: %s must contain only strings",
			                name);
	}
	return error->status == 0 ? list : NULL;
}

/* Read an object of strings.  STATUS is that of the response to an invalid key. */
static const cJSON *
parse_map(const cJSON *json, const char *name, const char *title, unsigned status,
          struct definition_error *error)
{
	const cJSON *map = check_strings(definition_object(json, name, error), name, error), *item;

	cJSON_ArrayForEach(item, map)
	{
		if (!record_tag_is_valid(item->string))
			definition_fail(
				error, status,
				"Invalid %s: Couldn't load metadata pair ('%.128s', "
				"'%.128s'): %s",
				title, consul_is_printable(item->string) ? item->string : "",
				consul_is_printable(definition_text(item)) ? item->valuestring : "",
				item->string[0] == '\0' ? "Key cannot be blank"
							: "Key contains invalid characters");
	}
	return map;
}

/* Consul has the same limit as a record. */
static const cJSON *
parse_meta(const cJSON *json, const char *name, const char *title, unsigned status,
           struct definition_error *error)
{
	const cJSON *map = parse_map(json, name, title, status, error);

	if (cJSON_GetArraySize(map) > RECORD_LIST_MAX)
		definition_fail(error, 400, "%s can have at most %d entries", name,
		                RECORD_LIST_MAX);
	return map;
}

static unsigned
parse_port(const cJSON *json, struct definition_error *error)
{
	int64_t port = definition_integer(json, "Port", error);

	if (port >= 0 && port <= PORT_MAX)
		return (unsigned)port;
	definition_fail(error, 400, "Port must be a number between 0 and 65535");
	return 0;
}

static const cJSON *
parse_tagged_addresses(const cJSON *json, struct definition_error *error)
{
	const cJSON *addresses = definition_object(json, "TaggedAddresses", error), *item;

	cJSON_ArrayForEach(item, addresses)
	{
		if (!cJSON_IsObject(item) && !cJSON_IsNull(item))
			definition_fail(error, 400,
			                "Request decode failed: each of TaggedAddresses must be an "
			                "object with Address and Port");
		definition_string(item, "Address", error);
		parse_port(item, error);
	}
	return addresses;
}

static void
parse_weights(const cJSON *json, unsigned status, struct consul_service *service,
              struct definition_error *error)
{
	const cJSON *weights = definition_object(json, "Weights", error);
	int64_t passing = definition_integer(weights, "Passing", error);
	int64_t warning = definition_integer(weights, "Warning", error);

	/* Go's client sends zero weights to the catalog if the caller sets none. */
	if (definition_field(weights, "Passing") == NULL
	            ? warning == 0
	            : status == 500 && passing == 0 && warning == 0)
		return;
	if (passing < 1) {
		definition_fail(error, status, "Invalid Weights: Passing must be greater than 0");
	} else if (warning < 0) {
		definition_fail(error, status,
		                "Invalid Weights: Warning must be greater or equal than 0");
	} else if (passing > WEIGHT_MAX || warning > WEIGHT_MAX) {
		definition_fail(error, status,
		                "Invalid Weights: DNS Weight must be between 0 and 65535");
	} else {
		service->passing_weight = (unsigned)passing;
		service->warning_weight = (unsigned)warning;
	}
}

static void
refuse_unsupported(const cJSON *json, struct definition_error *error)
{
	static const char *const mesh[] = {"Kind", "Proxy", "ProxyDestination", "Connect"};
	static const char *const others[] = {"SocketPath", "Ports", "PeerName", "AI"};
	bool has_sidecar =
		definition_field(definition_field(json, "Connect"), "SidecarService") != NULL;

	for (size_t i = 0; i < sizeof mesh / sizeof mesh[0]; i++)
		if (!definition_is_zero(definition_field(json, mesh[i])) || has_sidecar)
			definition_fail(error, 400,
			                "%s is not supported: there is no service mesh (Connect)",
			                has_sidecar ? "Connect" : mesh[i]);
	for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
		if (!definition_is_zero(definition_field(json, others[i])))
			definition_fail(error, 400, "%s is not supported: omit it", others[i]);
	definition_refuse_scopes(json, error);
}

/* STATUS is that of Consul's own errors: 400 from the agent, and 500 from the catalog. */
static bool
parse_service_fields(const cJSON *json, unsigned status, struct consul_service *service,
                     struct definition_error *error)
{
	*service = (struct consul_service){.name = definition_string(json, "Name", error)};
	if (service->name[0] == '\0')
		service->name = definition_string(json, "Service", error);
	service->id = definition_string(json, "ID", error);
	service->address = definition_string(json, "Address", error);
	service->port = parse_port(json, error);
	service->enables_tag_override = definition_bool(json, "EnableTagOverride", error);
	service->tags = check_strings(definition_array(json, "Tags", error), "Tags", error);
	service->tagged_addresses = parse_tagged_addresses(json, error);
	if (service->name[0] == '\0')
		return definition_fail(error, status, "%s",
		                       status == 400 ? "Missing service name"
		                                     : "Must provide service name with ID");
	if (service->id[0] == '\0')
		service->id = service->name;
	if (address_is_wildcard(service->address))
		return definition_fail(error, status, "Invalid service address");
	parse_weights(json, status, service, error);
	service->meta = parse_meta(json, "Meta", "Service Meta", status, error);
	check_name("service", service->name, error);
	if (strlen(service->id) > CONSUL_SERVICE_ID_MAX)
		definition_fail(error, 400, "the service ID is longer than %d bytes",
		                CONSUL_SERVICE_ID_MAX);
	refuse_unsupported(json, error);
	return error->status == 0;
}

bool
consul_parse_service(const cJSON *json, struct consul_service *service,
                     struct consul_checks *checks, struct definition_error *error)
{
	error->status = 0;
	return parse_service_fields(json, 400, service, error) &&
	       definition_service_checks(json, service, checks, error);
}

static bool
is_uuid(const char *text)
{
	static const char form[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

	if (strlen(text) != sizeof form - 1)
		return false;
	for (size_t i = 0; form[i] != '\0'; i++)
		if (strchr(form[i] == '-' ? "-" : "0123456789abcdefABCDEF", text[i]) == NULL)
			return false;
	return true;
}

static bool
parse_node(const cJSON *json, struct node_definition *node, struct definition_error *error)
{
	*node = (struct node_definition){.name = definition_string(json, "Node", error)};
	node->id = definition_string(json, "ID", error);
	node->address = definition_string(json, "Address", error);
	node->skips_update = definition_bool(json, "SkipNodeUpdate", error);
	node->meta = parse_meta(json, "NodeMeta", "NodeMeta", 400, error);
	node->tagged_addresses = parse_map(json, "TaggedAddresses", "TaggedAddresses", 400, error);
	if (node->name[0] == '\0')
		return definition_fail(error, 500, "Must provide node");
	if (node->id[0] != '\0' && !is_uuid(node->id))
		return definition_fail(error, 500, "Bad node ID: %s",
		                       strlen(node->id) != 36 ? "uuid string is wrong length"
		                                              : "uuid is improperly formatted");
	if (node->address[0] == '\0' && !node->skips_update)
		return definition_fail(error, 500,
		                       "Must provide address if SkipNodeUpdate is not set");
	check_name("node", node->name, error);
	if (address_is_wildcard(node->address))
		definition_fail(error, 400,
		                "invalid Address '%.100s': clients cannot connect to a wildcard",
		                node->address);
	if (node->address[0] != '\0' &&
	    (!consul_is_printable(node->address) || strlen(node->address) > HOST_NAME_SIZE_MAX))
		definition_fail(error, 400,
		                "invalid Address of the node: use at most %d bytes, without "
		                "control characters",
		                HOST_NAME_SIZE_MAX);
	refuse_unsupported(json, error);
	return error->status == 0;
}

bool
consul_parse_catalog(const cJSON *json, struct node_definition *node,
                     struct consul_service *service, struct consul_checks *checks,
                     struct definition_error *error)
{
	const cJSON *service_json;

	error->status = 0;
	*service = (struct consul_service){0};
	service_json = definition_object(json, "Service", error);
	if (!parse_node(json, node, error))
		return false;
	if (service_json != NULL &&
	    (!parse_service_fields(service_json, 500, service, error) ||
	     !definition_service_checks(service_json, service, checks, error)))
		return false;
	return definition_catalog_checks(json, node, service, checks, error);
}
