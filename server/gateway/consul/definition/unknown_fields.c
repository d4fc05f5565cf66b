/*
 * Finds the misspelt fields of a registration.
 *
 * Each list has the fields of all versions of Consul, those that its responses add to such an
 * object, and those that only client libraries send.
 */
#include "server/gateway/consul/definition/fields.h"

/* clang-format off */
static const char *const check_fields[] = {
	"ID", "CheckID", "Name", "Notes", "Status", "Output", "OutputMaxSize", "Token",
	"Interval", "Timeout", "TTL", "DeregisterCriticalServiceAfter",
	"SuccessBeforePassing", "FailuresBeforeWarning", "FailuresBeforeCritical",
	"HTTP", "Header", "Method", "Body", "DisableRedirects", "TLSServerName", "TLSSkipVerify",
	"TCP", "TCPUseTLS", "GRPC", "GRPCUseTLS", "UDP", "H2PING", "H2PingUseTLS",
	"Script", "Args", "ScriptArgs", "DockerContainerID", "Shell", "OSService",
	"AliasNode", "AliasService", "ProxyHTTP", "ProxyGRPC", "ExposedPort",
	"Node", "ServiceID", "ServiceName", "ServiceTags", "ServicePort", "Type", "Definition",
	"Namespace", "Partition", "PeerName", "CreateIndex", "ModifyIndex", NULL,
};
static const char *const service_fields[] = {
	"ID", "Name", "Service", "Address", "Port", "Ports", "SocketPath", "TaggedAddresses",
	"Tags", "EnableTagOverride", "Meta", "Weights", "Check", "Checks", "Token", "Locality",
	"Kind", "Proxy", "ProxyDestination", "Connect", "LocallyRegisteredAsSidecar", "ContentHash", "AI",
	"Datacenter", "Namespace", "Partition", "PeerName", "CreateIndex", "ModifyIndex", NULL,
};
static const char *const catalog_fields[] = {
	"ID", "Node", "Address", "TaggedAddresses", "NodeMeta", "SkipNodeUpdate", "Locality",
	"Service", "Check", "Checks", "Token", "WriteRequest",
	"Datacenter", "Namespace", "Partition", "PeerName", "CreateIndex", "ModifyIndex", NULL,
};
static const char *const weight_fields[] = {"Passing", "Warning", NULL};
static const char *const address_fields[] = {"Address", "Port", NULL};
/* clang-format on */

/* An empty field asks for nothing, and a later client may send one that is not listed yet. */
static bool
has_only(const cJSON *json, const char *const *names, struct definition_error *error)
{
	for (const cJSON *item = cJSON_IsObject(json) ? json->child : NULL; item != NULL;
	     item = item->next) {
		const char *const *name = names;

		while (*name != NULL && !definition_name_matches(item->string, *name))
			name++;
		if (*name == NULL && !definition_is_zero(item))
			return definition_fail(
				error, 400, "Request decode failed: json: unknown field \"%.100s\"",
				consul_is_printable(item->string) ? item->string : "");
	}
	return true;
}

static bool
each_has_only(const cJSON *list, const char *const *names, struct definition_error *error)
{
	const cJSON *item;

	cJSON_ArrayForEach(item, list)
	{
		if (!has_only(item, names, error))
			return false;
	}
	return true;
}

static bool
checks_are_known(const cJSON *json, struct definition_error *error)
{
	return has_only(definition_field(json, "Check"), check_fields, error) &&
	       each_has_only(definition_field(json, "Checks"), check_fields, error);
}

bool
consul_knows_check(const cJSON *json, struct definition_error *error)
{
	error->status = 0;
	return has_only(json, check_fields, error);
}

bool
consul_knows_service(const cJSON *json, struct definition_error *error)
{
	error->status = 0;
	return has_only(json, service_fields, error) && checks_are_known(json, error) &&
	       has_only(definition_field(json, "Weights"), weight_fields, error) &&
	       each_has_only(definition_field(json, "TaggedAddresses"), address_fields, error);
}

bool
consul_knows_catalog(const cJSON *json, struct definition_error *error)
{
	return consul_knows_service(definition_field(json, "Service"), error) &&
	       has_only(json, catalog_fields, error) && checks_are_known(json, error);
}
