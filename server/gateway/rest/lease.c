/* /v1/leases: grants and renews leases.  sessions.c revokes them. */
#include <stdio.h>

#include "server/gateway/http/lease_grant.h"
#include "server/gateway/http/lease_renewal.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/error.h"
#include "shared/protocol/client_info.h"
#include "shared/protocol/protocol.h"

static void
on_granted(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer json = {0};
	char location[60];

	if (result->error != SYNOD_OK) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	snprintf(location, sizeof location, "/v1/leases/%llu", (unsigned long long)result->id);
	exchange_field(exchange, "Location", location);
	json_open(&json, NULL, '{');
	json_number(&json, "id", result->id);
	json_number(&json, "ttl_ms", result->ttl_ms);
	json_close(&json, '}');
	exchange_answer_json(exchange, 201, &json);
}

/* Return false after responding with an error. */
static bool
read_ttl(struct exchange *exchange, uint64_t *ttl_ms)
{
	if (exchange_seconds(exchange, "ttl", ttl_ms) && *ttl_ms >= LEASE_TTL_MIN_MS &&
	    *ttl_ms <= LEASE_TTL_MAX_MS)
		return true;
	exchange_refuse(
		exchange, 400, "ttl must be a number of seconds from 1 to 604800",
		"for example, with ?ttl=30 the lease expires 30 seconds after its last renewal");
	return false;
}

void
leases_post(struct exchange *exchange)
{
	const char *name = exchange_parameter(exchange, "name");
	struct synod_call call = {.done = on_granted, .context = exchange};
	uint64_t ttl_ms;
	int error;

	if (!read_ttl(exchange, &ttl_ms))
		return;
	if (name != NULL && !client_name_is_valid(slice_of(name))) {
		exchange_refuse(exchange, 400, "name must be at most 128 bytes of printable UTF-8",
		                "without it, the lease is named after the User-Agent header");
		return;
	}
	error = exchange_grant_lease(exchange, ttl_ms, name, &call);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}

static void
on_gone(struct exchange *exchange)
{
	lease_renewal_cancel(exchange->work);
	exchange_free(exchange);
}

static void
on_renewed(void *context, int error, uint64_t lease, unsigned remaining_ms)
{
	struct exchange *exchange = context;
	struct json_writer json = {0};

	if (error != SYNOD_OK) {
		exchange_fail(exchange, error, NULL);
		return;
	}
	json_open(&json, NULL, '{');
	json_number(&json, "id", lease);
	json_number(&json, "remaining_ms", remaining_ms);
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

void
leases_put(struct exchange *exchange)
{
	struct lease_renewal *renewal;
	uint64_t id, ttl_ms;
	int error;

	if (!exchange_id(exchange, &id) || !read_ttl(exchange, &ttl_ms))
		return;
	error = lease_renew_once(exchange->user, id, ttl_ms, on_renewed, exchange, &renewal);
	if (error != SYNOD_OK) {
		exchange_fail(exchange, error, NULL);
		return;
	}
	exchange->work = renewal;
	exchange->on_gone = on_gone;
}
