/* Parses ISO 8601 times strictly; strptime() would accept February 30 and single digits. */
#include "client/json/iso_time.h"

#include <ctype.h>
#include <string.h>
#include <time.h>

#include "shared/base/duration.h"

static bool
take(const char **text, const char *characters)
{
	bool is_next = **text != '\0' && strchr(characters, **text) != nullptr;

	*text += is_next;
	return is_next;
}

static bool
take_number(const char **text, int digits, int most, int *number)
{
	for (*number = 0; digits > 0; digits--) {
		if (!isdigit((unsigned char)**text))
			return false;
		*number = (*number * 10) + (*(*text)++ - '0');
	}
	return *number <= most;
}

static bool
take_date(const char **text, struct tm *date)
{
	if (!take_number(text, 4, 9999, &date->tm_year) || !take(text, "-") ||
	    !take_number(text, 2, 12, &date->tm_mon) || !take(text, "-") ||
	    !take_number(text, 2, 31, &date->tm_mday))
		return false;
	date->tm_year -= 1900;
	date->tm_mon--;
	struct tm normalized = *date;

	timegm(&normalized);
	return normalized.tm_mon == date->tm_mon;
}

static bool
take_time(const char **text, struct tm *date, int *ms)
{
	if (!take_number(text, 2, 23, &date->tm_hour) || !take(text, ":") ||
	    !take_number(text, 2, 59, &date->tm_min))
		return false;
	if (!take(text, ":"))
		return true;
	if (!take_number(text, 2, 59, &date->tm_sec))
		return false;
	if (!take(text, ".,"))
		return true;
	const char *first = *text;

	for (int scale = 100; isdigit((unsigned char)**text); scale /= 10)
		*ms += scale * (*(*text)++ - '0');
	return *text > first;
}

static bool
parse_zone(const char *text, int *offset_s)
{
	int sign = *text == '-' ? -1 : 1, hours = 0, minutes = 0;

	if (!take(&text, "Zz")) {
		if (!take(&text, "+-") || !take_number(&text, 2, 23, &hours))
			return false;
		if ((take(&text, ":") || *text != '\0') && !take_number(&text, 2, 59, &minutes))
			return false;
	}
	*offset_s = sign * ((hours * 60) + minutes) * 60;
	return *text == '\0';
}

bool
iso_time_parse(const char *text, bool allows_local, uint64_t *unix_ms)
{
	struct tm date = {.tm_isdst = -1};
	int ms = 0, offset_s = 0;

	if (!take_date(&text, &date))
		return false;
	if (*text != '\0' && (!take(&text, "Tt ") || !take_time(&text, &date, &ms)))
		return false;
	if ((*text != '\0' || !allows_local) && !parse_zone(text, &offset_s))
		return false;
	time_t seconds = *text != '\0' ? timegm(&date) - offset_s : mktime(&date);

	*unix_ms = ((uint64_t)seconds * DURATION_SECOND) + (uint64_t)ms;
	return seconds >= 0;
}
