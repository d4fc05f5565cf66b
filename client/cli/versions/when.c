/* Parses revisions and times, and resolves a time to one revision. */
#include "client/cli/versions/when.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "client/cli/util/units.h"
#include "client/cli/versions/past.h"
#include "client/json/iso_time.h"
#include "shared/base/clock.h"
#include "shared/base/duration.h"
#include "shared/base/number.h"

/* A time that is further ahead than clocks differ was probably meant in another zone. */
constexpr uint64_t FUTURE_MAX_MS = 60 * DURATION_SECOND;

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
	return iso_time_parse(text, true, &when->number);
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
