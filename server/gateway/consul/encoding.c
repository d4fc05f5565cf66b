/* Consul's text encodings: durations, session IDs, base64 values and JSON fields. */
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/consul.h"
#include "shared/base/check.h"

/* A session ID is a version 8 (custom) UUID (RFC 9562, 5.8): "synod" in ASCII, then the lease
 * ID. */
#define SESSION_FORMAT "73796e6f-6400-8000-%04x-%012" PRIx64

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

void
consul_session_id(uint64_t lease, char id[SESSION_ID_SIZE])
{
	snprintf(id, SESSION_ID_SIZE, SESSION_FORMAT, (unsigned)(lease >> 48),
	         lease & UINT64_C(0xffffffffffff));
}

uint64_t
consul_session_lease(const char *id)
{
	char canonical[SESSION_ID_SIZE];
	uint64_t lease;

	if (strlen(id) != SESSION_ID_SIZE - 1)
		return 0;
	lease = strtoull(id + 19, NULL, 16) << 48 | strtoull(id + 24, NULL, 16);
	consul_session_id(lease, canonical);
	return strcasecmp(id, canonical) == 0 ? lease : 0;
}

char *
consul_base64_encode(const void *data, size_t size)
{
	size_t text_size = sodium_base64_encoded_len(size, sodium_base64_VARIANT_ORIGINAL);
	char *text = check_malloc(text_size);

	return sodium_bin2base64(text, text_size, data, size, sodium_base64_VARIANT_ORIGINAL);
}

const char *
consul_json_string(const cJSON *json, const char *field)
{
	const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(json, field));

	return text != NULL ? text : "";
}
