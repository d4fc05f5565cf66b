/* Splits JSON objects and arrays into the text of their items. */
#include "shared/base/json_span.h"

static bool
is_space(uint8_t byte)
{
	return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

static struct slice
trim(struct slice text)
{
	while (text.size > 0 && is_space(text.bytes[0]))
		text = (struct slice){text.bytes + 1, text.size - 1};
	while (text.size > 0 && is_space(text.bytes[text.size - 1]))
		text.size--;
	return text;
}

/* Return what lies between OPEN and CLOSE; absent unless SPAN begins and ends with them. */
static struct slice
inside(struct slice span, char open, char close)
{
	if (span.size < 2 || span.bytes[0] != (uint8_t)open ||
	    span.bytes[span.size - 1] != (uint8_t)close)
		return (struct slice){NULL, 0};
	return (struct slice){span.bytes + 1, span.size - 2};
}

/* Remove and return what precedes the first SEPARATOR outside of strings and brackets, or all of
 * *REST, which then becomes absent.  The result is empty if it is not balanced. */
static struct slice
take_until(struct slice *rest, char separator)
{
	struct slice text = *rest;
	bool is_in_string = false;
	size_t depth = 0, at = 0;

	*rest = (struct slice){NULL, 0};
	for (; at < text.size; at++) {
		uint8_t byte = text.bytes[at];

		if (is_in_string) {
			is_in_string = byte != '"';
			at += byte == '\\';
		} else if (byte == (uint8_t)separator && depth == 0) {
			*rest = (struct slice){text.bytes + at + 1, text.size - at - 1};
			return trim((struct slice){text.bytes, at});
		} else if (byte == '}' || byte == ']') {
			if (depth-- == 0)
				return (struct slice){NULL, 0};
		} else {
			is_in_string = byte == '"';
			depth += byte == '{' || byte == '[';
		}
	}
	return is_in_string || depth > 0 ? (struct slice){NULL, 0} : trim(text);
}

struct json_items
json_items_of(struct slice span, char open)
{
	struct slice content = inside(trim(span), open, open == '{' ? '}' : ']');

	return (struct json_items){
		.is_malformed = content.bytes == NULL,
		.rest = trim(content).size > 0 ? content : (struct slice){NULL, 0},
		.is_object = open == '{',
	};
}

bool
json_items_next(struct json_items *items)
{
	if (items->is_malformed || items->rest.bytes == NULL)
		return false;
	if (items->is_object)
		items->name = inside(take_until(&items->rest, ':'), '"', '"');
	items->value = take_until(&items->rest, ',');
	items->is_malformed =
		items->value.size == 0 || (items->is_object && items->name.bytes == NULL);
	return !items->is_malformed;
}

bool
json_span_is_object(struct slice span)
{
	struct json_items members = json_items_of(span, '{');

	while (json_items_next(&members))
		;
	return !members.is_malformed;
}

struct slice
json_span_member(struct slice object, const char *name)
{
	struct json_items members = json_items_of(object, '{');

	while (json_items_next(&members))
		if (slice_equal(members.name, slice_of(name)))
			return slice_equal(members.value, slice_of("null"))
			               ? (struct slice){NULL, 0}
			               : members.value;
	return (struct slice){NULL, 0};
}

struct slice
json_span_string(struct slice object, const char *name)
{
	return inside(json_span_member(object, name), '"', '"');
}

bool
json_span_has(struct slice object, const char *name, const char *text)
{
	struct slice content = json_span_string(object, name);

	return content.bytes != NULL && slice_equal(content, slice_of(text));
}

static void
append_member(struct buffer *out, size_t *count, struct slice name, struct slice value)
{
	if ((*count)++ > 0)
		buffer_append(out, ",", 1);
	buffer_append(out, "\"", 1);
	buffer_append(out, name.bytes, name.size);
	buffer_append(out, "\":", 2);
	buffer_append(out, value.bytes, value.size);
}

void
json_span_change(struct buffer *out, struct slice object, const struct json_change *changes,
                 size_t count)
{
	struct json_items members = json_items_of(object, '{');
	size_t written = 0;

	buffer_append(out, "{", 1);
	while (json_items_next(&members)) {
		size_t i = 0;

		while (i < count && !slice_equal(members.name, slice_of(changes[i].name)))
			i++;
		if (i == count)
			append_member(out, &written, members.name, members.value);
	}
	for (size_t i = 0; i < count; i++)
		if (changes[i].value.bytes != NULL)
			append_member(out, &written, slice_of(changes[i].name), changes[i].value);
	buffer_append(out, "}", 1);
}
