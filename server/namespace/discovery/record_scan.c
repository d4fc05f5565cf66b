/* Reads single fields of an instance's record. */
#include "server/namespace/discovery/record_scan.h"

struct scanner {
	struct slice text;
	size_t at;
	int depth;
	bool wants_literal; /* instead of a string */
};

struct slice
record_scan_string(struct slice text, size_t *at)
{
	size_t begin = *at + 1, end = begin;

	while (end < text.size && text.bytes[end] != '"')
		end += text.bytes[end] == '\\' ? 2 : 1;
	*at = end < text.size ? end : text.size;
	return (struct slice){text.bytes + begin, *at - begin};
}

static bool
is_in_literal(uint8_t letter)
{
	return (letter >= '0' && letter <= '9') || (letter >= 'a' && letter <= 'z');
}

static struct slice
scan_literal(struct scanner *scanner)
{
	size_t begin = scanner->at;

	while (scanner->at < scanner->text.size && is_in_literal(scanner->text.bytes[scanner->at]))
		scanner->at++;
	return (struct slice){scanner->text.bytes + begin, scanner->at - begin};
}

/* Return the next value called NAME at nesting level LEVEL; absent if there is none. */
static struct slice
next_field(struct scanner *scanner, int level, const char *name)
{
	bool is_value = false, is_wanted = false;

	for (; scanner->at < scanner->text.size; scanner->at++) {
		uint8_t letter = scanner->text.bytes[scanner->at];
		struct slice string;

		scanner->depth +=
			(letter == '{' || letter == '[') - (letter == '}' || letter == ']');
		if (letter == ':' || letter == ',' || letter == '{' || letter == '[')
			is_value = letter == ':';
		if (scanner->wants_literal && is_value && is_wanted && is_in_literal(letter))
			return scan_literal(scanner);
		if (letter != '"')
			continue;
		string = record_scan_string(scanner->text, &scanner->at);
		if (!is_value) {
			is_wanted = scanner->depth == level && slice_equal(string, slice_of(name));
		} else if (is_wanted && !scanner->wants_literal) {
			scanner->at++;
			return string;
		}
	}
	return (struct slice){NULL, 0};
}

struct slice
record_scan_field(struct slice text, int level, const char *name)
{
	return next_field(&(struct scanner){.text = text}, level, name);
}

struct slice
record_scan_literal(struct slice text, int level, const char *name)
{
	return next_field(&(struct scanner){.text = text, .wants_literal = true}, level, name);
}

static size_t
count_in_checks(struct scanner scanner, const char *name, const char *value)
{
	struct slice found;
	size_t count = 0;

	while ((found = next_field(&scanner, CHECK_FIELD_DEPTH, name)).bytes != NULL)
		count += value == NULL || slice_equal(found, slice_of(value));
	return count;
}

size_t
record_count_checks(struct slice record, const char *name, const char *value)
{
	return count_in_checks((struct scanner){.text = record}, name, value);
}

bool
record_scan_is_usable(struct slice record)
{
	struct slice state = record_scan_field(record, 1, "state");

	if (state.bytes != NULL)
		return slice_equal(state, slice_of("passing")) ||
		       slice_equal(state, slice_of("warning"));
	return record_scan_field(record, 1, "serviceType").bytes == NULL ||
	       (!slice_equal(record_scan_literal(record, 1, "enabled"), slice_of("false")) &&
	        !slice_equal(record_scan_field(record, 3, "instance_status"),
	                     slice_of("OUT_OF_SERVICE")));
}

bool
record_scan_is_draining(struct slice record)
{
	return slice_equal(record_scan_field(record, 1, "state"), slice_of("draining"));
}

bool
record_scan_is_protected(struct slice record)
{
	const struct scanner scanner = {.text = record, .wants_literal = true};

	return count_in_checks(scanner, "protected", "true") > 0;
}

bool
record_scan_is_silent(struct slice record)
{
	return record_scan_is_protected(record) ||
	       (slice_equal(record_scan_field(record, 1, "state"), slice_of("critical")) &&
	        record_scan_literal(record, CHECK_FIELD_DEPTH, "silent_since_ms").bytes != NULL);
}

bool
record_scan_is_dormant(struct slice record)
{
	return slice_equal(record_scan_literal(record, CHECK_FIELD_DEPTH, "dormant"),
	                   slice_of("true"));
}
