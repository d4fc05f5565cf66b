/* Parses a revision, or a time in the format of RFC 3339. */
#include "server/gateway/rest/moment.h"

#include <stdio.h>

#include "client/json/iso_time.h"
#include "shared/base/number.h"

bool
request_moment(struct exchange *exchange, const char *name, struct moment *moment)
{
	const char *text = exchange_parameter(exchange, name);
	char why[100];

	moment->is_time = text == nullptr || !number_parse(text, &moment->value);
	if (!moment->is_time || (text != nullptr && iso_time_parse(text, false, &moment->value)))
		return true;
	snprintf(why, sizeof why, "%s must be a revision or a time", name);
	exchange_refuse(exchange, 400, why,
	                "write a time as 2027-01-09T02:00:00Z or 2027-01-09T03:00:00%2B01:00");
	return false;
}
