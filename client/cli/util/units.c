/* Prints sizes, counts and times. */
#include "client/cli/util/units.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

const char *
format_size(char *text, uint64_t bytes)
{
	static const char *const units[] = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
	double value = (double)bytes / 1024;
	size_t unit = 0;

	if (bytes < 1024) {
		snprintf(text, UNIT_TEXT_SIZE, "%" PRIu64 " B", bytes);
		return text;
	}
	/* What would round to "1024.0 KiB" is "1.0 MiB". */
	for (; value >= 1023.95 && unit + 1 < sizeof units / sizeof units[0]; unit++)
		value /= 1024;
	snprintf(text, UNIT_TEXT_SIZE, "%.1f %s", value, units[unit]);
	return text;
}

const char *
format_count(char *text, uint64_t count)
{
	char plain[UNIT_TEXT_SIZE];
	size_t length = (size_t)snprintf(plain, sizeof plain, "%" PRIu64, count);
	char *out = text;

	for (size_t i = 0; i < length; i++) {
		if (i > 0 && (length - i) % 3 == 0)
			*out++ = ',';
		*out++ = plain[i];
	}
	*out = '\0';
	return text;
}

const char *
format_us(char *text, uint64_t microseconds)
{
	if (microseconds < 1000)
		snprintf(text, UNIT_TEXT_SIZE, "%" PRIu64 " us", microseconds);
	else if (microseconds < 999950)
		snprintf(text, UNIT_TEXT_SIZE, "%.1f ms", (double)microseconds / 1e3);
	else
		snprintf(text, UNIT_TEXT_SIZE, "%.1f s", (double)microseconds / 1e6);
	return text;
}

const char *
format_uptime(char *text, uint64_t ms)
{
	uint64_t seconds = ms / 1000;

	if (seconds < 60)
		snprintf(text, UNIT_TEXT_SIZE, "%" PRIu64 "s", seconds);
	else if (seconds < 3600)
		snprintf(text, UNIT_TEXT_SIZE, "%" PRIu64 "m%02" PRIu64 "s", seconds / 60,
		         seconds % 60);
	else if (seconds < 86400)
		snprintf(text, UNIT_TEXT_SIZE, "%" PRIu64 "h%02" PRIu64 "m", seconds / 3600,
		         seconds / 60 % 60);
	else
		snprintf(text, UNIT_TEXT_SIZE, "%" PRIu64 "d%02" PRIu64 "h", seconds / 86400,
		         seconds / 3600 % 24);
	return text;
}

const char *
format_time(char *text, uint64_t unix_ms)
{
	time_t seconds = (time_t)(unix_ms / 1000);
	struct tm tm;
	size_t length;

	if (!gmtime_r(&seconds, &tm)) {
		snprintf(text, UNIT_TEXT_SIZE, "%" PRIu64 " ms", unix_ms);
		return text;
	}
	length = strftime(text, UNIT_TEXT_SIZE, "%Y-%m-%dT%H:%M:%S", &tm);
	snprintf(text + length, UNIT_TEXT_SIZE - length, ".%03uZ", (unsigned)(unix_ms % 1000));
	return text;
}

const char *
plural(uint64_t count)
{
	return count == 1 ? "" : "s";
}

const char *
plural_of_report(uint64_t count)
{
	return isatty(STDOUT_FILENO) ? plural(count) : "s";
}

const char *
is_or_are(uint64_t count)
{
	return count == 1 ? "is" : "are";
}

const char *
format_stall_cause(const char *cause)
{
	return strcmp(cause, "processor") == 0 ? "CPU" : cause;
}
