/* Writes JSON values and escapes strings. */
#include "shared/base/json_writer.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/utf8.h"

#define REPLACEMENT_CHARACTER 0xfffd

void
json_fini(struct json_writer *json)
{
	buffer_fini(&json->text);
}

struct slice
json_slice(const struct json_writer *json)
{
	CHECK(!json->text.failed);
	return buffer_slice(&json->text);
}

static void
append(struct json_writer *json, const char *text)
{
	buffer_append(&json->text, text, strlen(text));
}

static inline void
append_byte(struct json_writer *json, char byte)
{
	struct buffer *text = &json->text;

	if (text->size < text->capacity && !text->failed)
		text->bytes[text->size++] = (uint8_t)byte;
	else
		buffer_append(text, &byte, 1);
}

static void
append_escape(struct json_writer *json, uint32_t code)
{
	static const char special[] = "\"\\\n\r\t", letters[] = "\"\\nrt";
	const char *found = code > 0 && code < 0x80 ? strchr(special, (int)code) : NULL;
	char escape[24];

	if (found != NULL)
		snprintf(escape, sizeof escape, "\\%c", letters[found - special]);
	else if (code > 0xffff)
		snprintf(escape, sizeof escape, "\\u%04x\\u%04x", 0xd7c0 + (code >> 10),
		         0xdc00 + (code & 0x3ff));
	else
		snprintf(escape, sizeof escape, "\\u%04x", code);
	append(json, escape);
}

static inline bool
is_plain(uint8_t byte)
{
	return ((uint8_t)(byte - ' ') < 0x7f - ' ') & (byte != '"') & (byte != '\\');
}

#define BLOCK_SIZE 16

/* Return true if a block needs no escape.  Compilers turn the loop into vector instructions. */
static bool
is_plain_block(const uint8_t *bytes)
{
	uint8_t special = 0;

	for (unsigned i = 0; i < BLOCK_SIZE; i++)
		special |= !is_plain(bytes[i]);
	return special == 0;
}

/* Append TEXT in quotes (RFC 8259, section 7).  Runs without escapes are copied in one call. */
static void
append_string(struct json_writer *json, struct slice text)
{
	size_t copied = 0, size;
	uint32_t code = 0;

	append_byte(json, '"');
	for (size_t i = 0; i < text.size; i += size) {
		uint32_t previous = code;
		bool is_escaped;

		if (i % BLOCK_SIZE == 0 && text.size - i >= BLOCK_SIZE &&
		    is_plain_block(text.bytes + i)) {
			size = BLOCK_SIZE;
			code = text.bytes[i + size - 1];
			continue;
		}
		code = text.bytes[i];
		size = 1;
		if (code < 0x80) {
			is_escaped = code < ' ' || code == '"' || code == '\\' || code == 0x7f;
		} else {
			size = utf8_character((struct slice){text.bytes + i, text.size - i}, &code);
			is_escaped = size == 0 ||
			             (json->escapes_invisible &&
			              (utf8_is_control(code) || utf8_is_hidden(code, previous)));
			if (size == 0) {
				code = REPLACEMENT_CHARACTER;
				size = 1;
			}
		}
		if (!is_escaped)
			continue;
		buffer_append(&json->text, text.bytes + copied, i - copied);
		append_escape(json, code);
		copied = i + size;
	}
	if (copied < text.size)
		buffer_append(&json->text, text.bytes + copied, text.size - copied);
	append_byte(json, '"');
}

#define SHORT_KEY_SIZE 32

/* Append KEY and its colon in one pass.  Return false if it is long or may need an escape. */
static bool
append_short_key(struct json_writer *json, const char *key)
{
	uint8_t *out = buffer_reserve(&json->text, SHORT_KEY_SIZE + 3);
	size_t size = 0;

	if (out == NULL)
		return false;
	for (; size < SHORT_KEY_SIZE && is_plain((uint8_t)key[size]); size++)
		out[1 + size] = (uint8_t)key[size];
	if (key[size] != '\0')
		return false;
	out[0] = out[1 + size] = '"';
	out[2 + size] = ':';
	json->text.size += size + 3;
	return true;
}

static void
begin_value(struct json_writer *json, const char *key)
{
	if (json->needs_comma)
		append_byte(json, ',');
	json->needs_comma = true;
	if (key == NULL || append_short_key(json, key))
		return;
	append_string(json, slice_of(key));
	append_byte(json, ':');
}

void
json_open(struct json_writer *json, const char *key, char bracket)
{
	begin_value(json, key);
	append_byte(json, bracket);
	json->needs_comma = false;
}

void
json_close(struct json_writer *json, char bracket)
{
	append_byte(json, bracket);
	json->needs_comma = true;
}

void
json_raw(struct json_writer *json, const char *key, struct slice value)
{
	begin_value(json, key);
	buffer_append(&json->text, value.bytes, value.size);
}

void
json_number(struct json_writer *json, const char *key, uint64_t number)
{
	uint8_t digits[20];
	size_t first = sizeof digits;

	/* This is several times as fast as snprintf(), and large listings are full of numbers. */
	do {
		digits[--first] = (uint8_t)('0' + (number % 10));
		number /= 10;
	} while (number > 0);
	json_raw(json, key, (struct slice){digits + first, sizeof digits - first});
}

void
json_real(struct json_writer *json, const char *key, double number)
{
	char text[320] = "null"; /* DBL_MAX has 309 digits */

	if (isfinite(number))
		snprintf(text, sizeof text, "%.3f", number);
	json_raw(json, key, slice_of(text));
}

void
json_bool(struct json_writer *json, const char *key, bool value)
{
	json_raw(json, key, slice_of(value ? "true" : "false"));
}

void
json_string_slice(struct json_writer *json, const char *key, struct slice text)
{
	begin_value(json, key);
	append_string(json, text);
}

void
json_string(struct json_writer *json, const char *key, const char *text)
{
	if (text != NULL)
		json_string_slice(json, key, slice_of(text));
	else
		json_raw(json, key, slice_of("null"));
}
