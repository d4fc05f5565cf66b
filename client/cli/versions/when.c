/* Parses revisions and times, and resolves a time to one revision. */
#include "client/cli/versions/when.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "client/cli/util/units.h"
#include "client/cli/versions/past.h"
#include "shared/base/clock.h"
#include "shared/base/duration.h"
#include "shared/base/number.h"

/* A time that is further ahead than clocks differ was probably meant in another zone. */
constexpr uint64_t FUTURE_MAX_MS = 60 * DURATION_SECOND;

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

static bool
parse_time(const char *text, uint64_t *unix_ms)
{
	struct tm date = {.tm_isdst = -1};
	int ms = 0, offset_s = 0;

	if (!take_date(&text, &date))
		return false;
	if (*text != '\0' && (!take(&text, "Tt ") || !take_time(&text, &date, &ms)))
		return false;
	if (*text != '\0' && !parse_zone(text, &offset_s))
		return false;
	time_t seconds = *text != '\0' ? timegm(&date) - offset_s : mktime(&date);

	*unix_ms = ((uint64_t)seconds * DURATION_SECOND) + (uint64_t)ms;
	return seconds >= 0;
}

bool
when_parse(const char *text, uint64_t now_ms, struct when *when)
{
	size_t size = strlen(text);
	uint64_t ago_ms;

	when->is_time = !number_parse(text, &when->number);
	if (!when->is_time)
		return true;
	if (size > 0 && isalpha((unsigned char)text[size - 1]) &&
	    duration_parse(text, DURATION_SECOND, &ago_ms)) {
		when->number = ago_ms < now_ms ? now_ms - ago_ms : 0;
		return true;
	}
	return parse_time(text, &when->number);
}

static int
resolve_time(struct cli *cli, const char *path, uint64_t time_ms, uint64_t *revision)
{
	struct synod_result *result = nullptr;
	struct synod_past_options options;
	char text[UNIT_TEXT_SIZE];
	int code = past_options(cli, &options);

	if (code != 0)
		return code;
	int error = synod_revision_at(cli->synod, path, time_ms, &options, &result);

	if (error != SYNOD_OK) {
		code = past_fail(cli, path, error, result);
	} else {
		*revision = result->past->revision;
		if (!cli->quiet)
			cli_warn(path, "%s is revision %" PRIu64, format_time(text, time_ms),
			         *revision);
	}
	synod_result_free(result);
	return code;
}

int
when_resolve(struct cli *cli, enum option_name option, const char *path, uint64_t *revision)
{
	const char *text = cli->options.text[option];
	uint64_t now_ms = clock_wall_ms(clock_real());
	char time[UNIT_TEXT_SIZE];
	struct when when;

	if (text == nullptr)
		return cli_usage(cli, "--%s is missing", option_word(option));
	if (!when_parse(text, now_ms, &when))
		return cli_usage(cli,
		                 "--%s: '%s' is not a revision, a duration such as 10m, or a time "
		                 "such as 2027-01-31T14:00",
		                 option_word(option), text);
	if (when.is_time && when.number > now_ms + FUTURE_MAX_MS)
		return cli_usage(cli, "--%s: %s is in the future", option_word(option),
		                 format_time(time, when.number));
	int code = cli->synod == nullptr ? cli_open(cli) : 0;

	*revision = when.number;
	return code == 0 && when.is_time ? resolve_time(cli, path, when.number, revision) : code;
}
