/* Parses a revision, or a time in the format of RFC 3339. */
#include "server/gateway/rest/moment.h"

#include <ctype.h>
#include <stdio.h>
#include <time.h>

#include "shared/base/number.h"

static bool
parse_time(const char *text, uint64_t *time_ms)
{
	struct tm parts = {}, zone = {};
	unsigned fraction_ms = 0;
	const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &parts);

	if (rest == nullptr)
		return false;
	if (rest[0] == '.' && isdigit((unsigned char)rest[1]))
		for (unsigned unit = 100; isdigit((unsigned char)*++rest); unit /= 10)
			fraction_ms += unit * (unsigned)(*rest - '0');
	rest = strptime(rest, "%z", &zone);
	int month = parts.tm_mon; /* timegm() would turn February 30 into a day of March */
	time_t seconds = timegm(&parts) - zone.tm_gmtoff;

	*time_ms = ((uint64_t)seconds * 1000) + fraction_ms;
	return rest != nullptr && *rest == '\0' && parts.tm_mon == month && seconds >= 0;
}

bool
request_moment(struct exchange *exchange, const char *name, struct moment *moment)
{
	const char *text = exchange_parameter(exchange, name);
	char why[100];

	moment->is_time = text == nullptr || !number_parse(text, &moment->value);
	if (!moment->is_time || (text != nullptr && parse_time(text, &moment->value)))
		return true;
	snprintf(why, sizeof why, "%s must be a revision or a time", name);
	exchange_refuse(exchange, 400, why,
	                "write a time as 2027-01-09T02:00:00Z or 2027-01-09T03:00:00%2B01:00");
	return false;
}
