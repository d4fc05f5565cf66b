/* Parses whole numbers and sizes. */
#include "shared/base/number.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* The Nth pair of letters in UNITS stands for 1024 to the power of N. */
static bool
parse(const char *text, const char *units, uint64_t *number)
{
	char *end;
	uint64_t value;
	unsigned shift = 0;

	errno = 0;
	value = strtoull(text, &end, 10);
	if (text[0] < '0' || text[0] > '9' || errno != 0)
		return false;
	if (*end != '\0') {
		const char *unit = strchr(units, *end);

		if (unit == NULL || end[1] != '\0')
			return false;
		shift = 10 * (((unsigned)(unit - units) / 2) + 1);
	}
	if (value > UINT64_MAX >> shift)
		return false;
	*number = value << shift;
	return true;
}

bool
number_parse(const char *text, uint64_t *number)
{
	return parse(text, "", number);
}

bool
number_parse_size(const char *text, uint64_t *bytes)
{
	return parse(text, "kKmMgG", bytes);
}
