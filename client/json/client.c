/* Encodes the client behind a session or lease. */
#include "client/json/client.h"

#include "shared/base/clock.h"

uint64_t
age_ms_since(uint64_t since_ms)
{
	uint64_t now_ms = clock_wall_ms(clock_real());

	return now_ms > since_ms ? now_ms - since_ms : 0;
}

void
json_client(struct json_writer *json, const struct synod_owner *owner)
{
	static const struct synod_owner unknown;

	if (owner == NULL)
		owner = &unknown;
	json_string(json, "user", owner->user);
	json_string(json, "address", owner->address);
	json_string(json, "client_name", owner->client_name);
	if (owner->opened_ms == 0) {
		json_string(json, "opened_ms", NULL);
		json_string(json, "age_ms", NULL);
	} else {
		json_number(json, "opened_ms", owner->opened_ms);
		json_number(json, "age_ms", age_ms_since(owner->opened_ms));
	}
}
