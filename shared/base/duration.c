/* Parses durations with integer arithmetic, so that the result is exact in every locale. */
#include "shared/base/duration.h"

#include <string.h>

#define DIGITS "0123456789"

/* Return the milliseconds of the unit at *TEXT and advance past it, or return 0. */
static uint64_t
take_unit(const char **text)
{
	static const struct {
		const char *name;
		uint64_t ms;
	} units[] = {{"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}, {"d", DURATION_DAY}};

	for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
		if (strncmp(*text, units[i].name, strlen(units[i].name)) == 0) {
			*text += strlen(units[i].name);
			return units[i].ms;
		}
	}
	return 0;
}

/* Add the decimal NUMBER, whose whole part ends at POINT, to *SUM.  Returns false on overflow. */
static bool
add_term(const char *number, const char *point, const char *end, uint64_t unit_ms, uint64_t *sum)
{
	uint64_t whole_ms = 0, fraction_ms = 0;

	for (; number < point; number++)
		if (__builtin_mul_overflow(whole_ms, 10, &whole_ms) ||
		    __builtin_add_overflow(whole_ms, (uint64_t)(*number - '0') * unit_ms,
		                           &whole_ms))
			return false;
	while (--end > point)
		fraction_ms = (fraction_ms + (uint64_t)(*end - '0') * unit_ms) / 10;
	return !__builtin_add_overflow(*sum, whole_ms, sum) &&
	       !__builtin_add_overflow(*sum, fraction_ms, sum);
}

bool
duration_parse(const char *text, uint64_t bare_unit_ms, uint64_t *milliseconds)
{
	const char *at = text;
	uint64_t sum = 0;

	do {
		const char *number = at, *point = at + strspn(at, DIGITS);
		const char *end = *point == '.' ? point + 1 + strspn(point + 1, DIGITS) : point;
		uint64_t unit_ms;

		at = end;
		unit_ms = number == text && *end == '\0' ? bare_unit_ms : take_unit(&at);
		if (point == number || unit_ms == 0 || (unit_ms == 1 && end != point) ||
		    !add_term(number, point, end, unit_ms, &sum))
			return false;
	} while (*at != '\0');
	*milliseconds = sum;
	return true;
}

bool
duration_parse_whole(const char *text, uint64_t unit_ms, uint64_t *count)
{
	uint64_t milliseconds;

	if (!duration_parse(text, unit_ms, &milliseconds) || milliseconds % unit_ms != 0)
		return false;
	*count = milliseconds / unit_ms;
	return true;
}
