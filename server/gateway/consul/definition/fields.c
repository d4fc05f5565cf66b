/* Typed access to the fields of a definition. */
#include "server/gateway/consul/definition/fields.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/record/json_access.h"

#define DURATION_MAX_NS 1e19

bool
definition_fail(struct definition_error *error, unsigned status, const char *format, ...)
{
	va_list arguments;

	if (error->status != 0)
		return false;
	error->status = status;
	va_start(arguments, format);
	vsnprintf(error->text, sizeof error->text, format, arguments);
	va_end(arguments);
	return false;
}

static void
fail_type(struct definition_error *error, const char *name, const char *type)
{
	definition_fail(error, 400, "Request decode failed: %s must be %s", name, type);
}

static const cJSON *
typed_field(const cJSON *json, const char *name, cJSON_bool (*has_type)(const cJSON *),
            const char *type, struct definition_error *error)
{
	const cJSON *value = definition_field(json, name);

	if (value == NULL || has_type(value))
		return value;
	fail_type(error, name, type);
	return NULL;
}

const char *
definition_string(const cJSON *json, const char *name, struct definition_error *error)
{
	return json_as_text(typed_field(json, name, cJSON_IsString, "a string", error));
}

const char *
definition_text(const cJSON *item)
{
	return cJSON_IsNull(item) ? "" : cJSON_GetStringValue(item);
}

bool
definition_bool(const cJSON *json, const char *name, struct definition_error *error)
{
	return cJSON_IsTrue(typed_field(json, name, cJSON_IsBool, "true or false", error));
}

int64_t
definition_integer(const cJSON *json, const char *name, struct definition_error *error)
{
	const cJSON *value = typed_field(json, name, cJSON_IsNumber, "an integer", error);
	double number = value != NULL ? value->valuedouble : 0;

	if (number > -JSON_INTEGER_MAX && number < JSON_INTEGER_MAX &&
	    (double)(int64_t)number == number)
		return (int64_t)number;
	fail_type(error, name, "an integer");
	return 0;
}

const cJSON *
definition_object(const cJSON *json, const char *name, struct definition_error *error)
{
	const cJSON *value = definition_field(json, name);

	/* PHP and Lua encode an empty map as an array. */
	if (cJSON_IsArray(value) && value->child == NULL)
		return NULL;
	return typed_field(json, name, cJSON_IsObject, "an object", error);
}

const cJSON *
definition_array(const cJSON *json, const char *name, struct definition_error *error)
{
	const cJSON *value = definition_field(json, name);

	if (cJSON_IsObject(value) && value->child == NULL)
		return NULL;
	return typed_field(json, name, cJSON_IsArray, "an array", error);
}

static uint64_t
nanoseconds_to_ms(double nanoseconds)
{
	if (!(nanoseconds > 0))
		return 0;
	if (nanoseconds > DURATION_MAX_NS)
		nanoseconds = DURATION_MAX_NS;
	return nanoseconds < 1e6 ? 1 : (uint64_t)(nanoseconds / 1e6);
}

uint64_t
definition_duration_ms(const cJSON *json, const char *name, struct definition_error *error)
{
	const cJSON *value = definition_field(json, name);
	const char *text = cJSON_IsString(value) ? value->valuestring : "?";
	uint64_t milliseconds = 0;

	if (value == NULL || text[0] == '\0')
		return 0;
	if (cJSON_IsNumber(value))
		return nanoseconds_to_ms(value->valuedouble);
	if (!consul_parse_duration(text + (text[0] == '-'), &milliseconds)) {
		fail_type(error, name, "a duration such as \"10s\"");
		return 0;
	}
	if (text[0] == '-')
		return 0;
	return milliseconds == 0 && strpbrk(text, "123456789") != NULL ? 1 : milliseconds;
}

void
definition_refuse_scopes(const cJSON *json, struct definition_error *error)
{
	static const char *const scopes[] = {"Namespace", "Partition"};

	for (size_t i = 0; i < sizeof scopes / sizeof scopes[0]; i++) {
		const char *scope = definition_string(json, scopes[i], error);

		if (scope[0] != '\0' && strcasecmp(scope, "default") != 0)
			definition_fail(error, 400,
			                "%s is not supported: omit it, or use \"default\"",
			                scopes[i]);
	}
}
