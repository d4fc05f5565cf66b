/* Matches field names and parses durations as Consul does. */
#include "server/gateway/consul_format/values.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* An integer below this is exact as a JSON number. */
#define INTEGER_MAX 9007199254740992.0 /* 2^53 */

bool
definition_name_matches(const char *given, const char *name)
{
	for (; *given != '\0'; given++)
		if (*given != '_' &&
		    tolower((unsigned char)*given) != tolower((unsigned char)*name++))
			return false;
	return *name == '\0';
}

const cJSON *
definition_field(const cJSON *json, const char *name)
{
	const cJSON *item, *found = NULL;

	if (!cJSON_IsObject(json))
		return NULL;
	cJSON_ArrayForEach(item, json)
	{
		if (!cJSON_IsNull(item) && definition_name_matches(item->string, name))
			found = item;
	}
	return found;
}

/* NOLINTBEGIN(misc-no-recursion): cJSON limits the depth */
bool
definition_is_zero(const cJSON *value)
{
	const cJSON *item;

	if (cJSON_IsString(value))
		return value->valuestring[0] == '\0';
	if (cJSON_IsNumber(value))
		return value->valuedouble == 0;
	if (cJSON_IsArray(value))
		return value->child == NULL;
	cJSON_ArrayForEach(item, value)
	{
		if (!definition_is_zero(item))
			return false;
	}
	return !cJSON_IsTrue(value);
}
/* NOLINTEND(misc-no-recursion) */

uint64_t
consul_stored_number(const cJSON *value)
{
	double number =
		cJSON_IsRaw(value) ? strtod(value->valuestring, NULL) : cJSON_GetNumberValue(value);

	return number >= 0 && number < INTEGER_MAX ? (uint64_t)number : 0;
}

static const struct {
	const char *id;
	double nanoseconds;
} units[] = {{"ns", 1},   {"us", 1e3}, {"\u00b5s", 1e3}, {"\u03bcs", 1e3},
             {"ms", 1e6}, {"s", 1e9},  {"m", 60e9},      {"h", 3600e9}};

static double
parse_unit(const char **text)
{
	size_t size = strcspn(*text, "0123456789.");

	for (size_t i = 0; i < sizeof units / sizeof units[0]; i++)
		if (strlen(units[i].id) == size && memcmp(units[i].id, *text, size) == 0) {
			*text += size;
			return units[i].nanoseconds;
		}
	return 0;
}

bool
consul_parse_duration_ns(const char *text, uint64_t *nanoseconds)
{
	double sum = 0;

	text += text[0] == '+';
	if (strcmp(text, "0") == 0) {
		*nanoseconds = 0;
		return true;
	}
	do {
		size_t size = strspn(text, "0123456789.");
		char digits[24];
		double number, unit;
		char *end;

		if (size == 0 || size >= sizeof digits)
			return false;
		memcpy(digits, text, size);
		digits[size] = '\0';
		number = strtod(digits, &end);
		text += size;
		unit = parse_unit(&text);
		if (*end != '\0' || end == digits || unit == 0)
			return false;
		sum += number * unit;
	} while (*text != '\0');
	*nanoseconds = sum < 1e19 ? (uint64_t)(sum + 0.5) : UINT64_MAX;
	return true;
}

bool
consul_parse_duration(const char *text, uint64_t *milliseconds)
{
	uint64_t nanoseconds;

	if (!consul_parse_duration_ns(text, &nanoseconds))
		return false;
	*milliseconds = nanoseconds / 1000000;
	return true;
}
