/* Parses JSON strictly, and finds the text of its values. */
#include "client/record/json_text.h"

#include <stdbool.h>
#include <string.h>

#include <cjson/cJSON.h>

#include "shared/base/utf8.h"

#define DEPTH_MAX 32

static bool
is_space(uint8_t byte)
{
	return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

/* Move *AT from an opening quote to the closing one.  Return false for a forbidden character. */
static bool
skip_string(struct slice text, size_t *at)
{
	size_t i;

	for (i = *at + 1; i < text.size; i++) {
		uint8_t byte = text.bytes[i];

		if (byte > '"' && byte != '\\')
			continue;
		if (byte == '"')
			break;
		if (byte < 0x20)
			return false;
		if (byte == '\\' && text.size - ++i >= 5 && memcmp(text.bytes + i, "u0000", 5) == 0)
			return false;
	}
	*at = i;
	return true;
}

static bool
is_strict(struct slice text)
{
	unsigned depth = 0;

	for (size_t at = 0; at < text.size; at++) {
		uint8_t byte = text.bytes[at];

		if (byte == '"' ? !skip_string(text, &at) : byte < 0x20 && !is_space(byte))
			return false;
		if ((byte == '{' || byte == '[') && ++depth > DEPTH_MAX)
			return false;
		if ((byte == '}' || byte == ']') && depth > 0)
			depth--;
	}
	return true;
}

cJSON *
json_text_parse(struct slice text, const char **problem)
{
	const char *end = NULL, *limit;
	cJSON *json;

	*problem = "not valid UTF-8";
	if (!utf8_is_valid(text))
		return NULL;
	*problem = "contains control characters, or is nested too deeply";
	if (!is_strict(text))
		return NULL;
	*problem = "not valid JSON";
	limit = (const char *)text.bytes + text.size;
	json = cJSON_ParseWithLengthOpts((const char *)text.bytes, text.size, &end, false);
	while (json != NULL && end < limit && is_space((uint8_t)*end))
		end++;
	if (json != NULL && end == limit)
		return json;
	cJSON_Delete(json);
	return NULL;
}

/* The text may begin with a byte order mark. */
struct json_items
json_text_items(struct slice text)
{
	while (text.bytes[0] != '{' && text.bytes[0] != '[')
		text = (struct slice){text.bytes + 1, text.size - 1};
	return json_items_of(text, (char)text.bytes[0]);
}

struct slice
json_text_next(struct json_items *items)
{
	json_items_next(items);
	return items->value;
}

struct slice
json_text_prefix(const char *text, size_t max)
{
	size_t size = strnlen(text, max);

	while (size > 0 && ((uint8_t)text[size] & 0xc0) == 0x80)
		size--;
	return (struct slice){(const uint8_t *)text, size};
}
