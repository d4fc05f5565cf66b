/* Which traceparents there are. */
#include "shared/protocol/trace.h"

#include <string.h>

#define FLAGS_AT 53

static bool
has_form(const uint8_t *bytes)
{
	for (size_t i = 0; i < TRACE_SIZE; i++) {
		uint8_t c = bytes[i];
		bool is_dash = i == 2 || i == 35 || i == 52;

		if (is_dash ? c != '-' : !((c >= '0' && c <= '9') || (c >= 'a' && c <= 'f')))
			return false;
	}
	return true;
}

static bool
is_zero(const uint8_t *digits, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (digits[i] != '0')
			return false;
	return true;
}

bool
trace_read(struct slice text, struct trace *trace)
{
	const uint8_t *bytes = text.bytes;
	bool is_later;

	*trace = (struct trace){};
	if (text.size < TRACE_SIZE || !has_form(bytes) || memcmp(bytes, "ff", 2) == 0 ||
	    is_zero(bytes + 3, 32) || is_zero(bytes + 36, 16))
		return false;
	is_later = memcmp(bytes, "00", 2) != 0;
	if (text.size > TRACE_SIZE && !(is_later && bytes[TRACE_SIZE] == '-'))
		return false;
	memcpy(trace->text, bytes, TRACE_SIZE);
	if (is_later) { /* of its flags only "sampled" is known to mean the same */
		bool is_sampled = strchr("13579bdf", bytes[FLAGS_AT + 1]) != NULL;

		memcpy(trace->text, "00", 2);
		memcpy(trace->text + FLAGS_AT, is_sampled ? "01" : "00", 2);
	}
	return true;
}
