/* Copies the values that have Consul's types. */
#include "server/gateway/consul_format/typed_objects.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "server/gateway/consul_format/values.h"
#include "shared/base/json_span.h"
#include "shared/net/wildcard.h"

#define NS_PER_S  INT64_C(1000000000)
#define INT64_END 9e18

/* Each of these returns a copy of VALUE, or NULL if it has another type. */
typedef cJSON *typed_copy(const cJSON *value);

static cJSON *
copy_if(bool is_valid, const cJSON *value)
{
	return is_valid ? cJSON_Duplicate(value, true) : NULL;
}

static bool
is_integer(const cJSON *value, double limit)
{
	double number = cJSON_GetNumberValue(value);

	return number > -limit && number < limit && (double)(int64_t)number == number;
}

static bool
is_string_list(const cJSON *value)
{
	const cJSON *item;

	cJSON_ArrayForEach(item, value)
	{
		if (!cJSON_IsString(item))
			return false;
	}
	return cJSON_IsArray(value) || cJSON_IsNull(value);
}

static cJSON *
copy_string(const cJSON *value)
{
	return copy_if(cJSON_IsString(value), value);
}

static cJSON *
copy_boolean(const cJSON *value)
{
	return copy_if(cJSON_IsBool(value), value);
}

static cJSON *
copy_integer(const cJSON *value)
{
	return copy_if(is_integer(value, INT32_MAX), value);
}

static cJSON *
copy_string_list(const cJSON *value)
{
	return copy_if(is_string_list(value), value);
}

static cJSON *
copy_headers(const cJSON *value)
{
	const cJSON *item;

	cJSON_ArrayForEach(item, value)
	{
		if (!is_string_list(item))
			return NULL;
	}
	return copy_if(cJSON_IsObject(value), value);
}

/* A request may have a number of nanoseconds, but a response must have a string. */
static cJSON *
copy_duration(const cJSON *value)
{
	const char *given = cJSON_GetStringValue(value);
	uint64_t parsed = 0;
	long long ns;
	char text[32];

	if (given != NULL)
		return copy_if(consul_parse_duration_ns(given + (*given == '-'), &parsed) &&
		                       (double)parsed < INT64_END,
		               value);
	if (!is_integer(value, INT64_END))
		return NULL;
	ns = (long long)value->valuedouble;
	if (ns % NS_PER_S == 0)
		snprintf(text, sizeof text, "%llds", ns / NS_PER_S);
	else
		snprintf(text, sizeof text, "%lldns", ns);
	return cJSON_CreateString(text);
}

static const struct {
	const char *name;
	typed_copy *copy;
} definition_fields[] = {
	{"Interval", copy_duration},
	{"OutputMaxSize", copy_integer},
	{"Timeout", copy_duration},
	{"DeregisterCriticalServiceAfter", copy_duration},
	{"HTTP", copy_string},
	{"TLSServerName", copy_string},
	{"TLSSkipVerify", copy_boolean},
	{"Header", copy_headers},
	{"Method", copy_string},
	{"Body", copy_string},
	{"DisableRedirects", copy_boolean},
	{"TCP", copy_string},
	{"TCPUseTLS", copy_boolean},
	{"UDP", copy_string},
	{"H2PING", copy_string},
	{"H2PingUseTLS", copy_boolean},
	{"OSService", copy_string},
	{"ScriptArgs", copy_string_list},
	{"DockerContainerID", copy_string},
	{"Shell", copy_string},
	{"GRPC", copy_string},
	{"GRPCUseTLS", copy_boolean},
	{"AliasNode", copy_string},
	{"AliasService", copy_string},
	{"TTL", copy_duration},
};

cJSON *
consul_typed_definition(const cJSON *definition, const char **invalid)
{
	cJSON *typed = cJSON_CreateObject();
	const char *wrong = NULL;

	for (size_t i = 0; i < sizeof definition_fields / sizeof definition_fields[0]; i++) {
		const cJSON *value = definition_field(definition, definition_fields[i].name);
		cJSON *copy;

		if (definition_is_zero(value))
			continue;
		copy = definition_fields[i].copy(value);
		if (copy != NULL)
			cJSON_AddItemToObject(typed, definition_fields[i].name, copy);
		else
			wrong = definition_fields[i].name;
	}
	if (invalid != NULL)
		*invalid = wrong;
	return typed;
}

static bool
is_address(const cJSON *value)
{
	return cJSON_IsString(value) && !address_is_wildcard(value->valuestring);
}

static cJSON *
copy_endpoint(const cJSON *value)
{
	const cJSON *address = definition_field(value, "Address");
	const cJSON *port = definition_field(value, "Port");
	cJSON *copy;

	if (!is_address(address) || !is_integer(port, INT32_MAX))
		return NULL;
	copy = cJSON_CreateObject();
	cJSON_AddStringToObject(copy, "Address", address->valuestring);
	cJSON_AddNumberToObject(copy, "Port", port->valuedouble);
	return copy;
}

cJSON *
consul_typed_addresses(const cJSON *addresses, bool is_node)
{
	cJSON *typed = cJSON_CreateObject();

	for (const cJSON *item = cJSON_IsObject(addresses) ? addresses->child : NULL; item != NULL;
	     item = item->next) {
		cJSON *copy = is_node ? copy_if(is_address(item), item) : copy_endpoint(item);

		if (copy != NULL)
			cJSON_AddItemToObject(typed, item->string, copy);
	}
	return typed;
}

const char *
consul_lan_address(const char *addresses, bool is_ipv6, char ip[HOST_IP_SIZE])
{
	const char *tag = is_ipv6 ? "lan_ipv6" : "lan_ipv4";
	struct slice all = slice_of(addresses);
	struct slice text = json_span_string(json_span_member(all, tag), "Address");

	if (text.bytes == NULL) /* a node's entry is only the address */
		text = json_span_string(all, tag);
	ip[0] = '\0';
	if (text.size > 0 && text.size < HOST_IP_SIZE)
		snprintf(ip, HOST_IP_SIZE, "%.*s", (int)text.size, (const char *)text.bytes);
	return ip;
}
