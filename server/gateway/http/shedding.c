/* Rejects requests and ends waits according to the member's readiness. */
#include "server/gateway/http/shedding.h"

#include "server/gateway/http/api.h"
#include "server/gateway/http/connection.h"
#include "server/gateway/http/router.h"
#include "server/gateway/http/server.h"

#define OVERLOAD_WAIT_MS 5000 /* a request that fails sooner was refused, not delayed */

static bool
is_diagnostic(const struct http_server *server, const char *path)
{
	for (const struct http_api *const *api = server->apis; *api != NULL; api++)
		if ((*api)->is_diagnostic != NULL && (*api)->is_diagnostic(path))
			return true;
	return false;
}

bool
shedding_admits(struct exchange *exchange)
{
	const struct http_server *server = exchange->user->server;
	const struct readiness *readiness = server->gateway.readiness;

	if (readiness == NULL || !atomic_load(&readiness->is_shedding) ||
	    is_diagnostic(server, exchange->path))
		return true;
	exchange_fail(exchange, SYNOD_RETRY, readiness_text(atomic_load(&readiness->state)));
	return false;
}

static bool
has_problem(const struct member_client *client)
{
	return client->synod != NULL && synod_problem(client->synod, NULL, 0) != SYNOD_OK;
}

bool
shedding_must_close(const struct http_connection *connection)
{
	const struct readiness *readiness = connection->server->gateway.readiness;
	const struct exchange *exchange = connection->exchange;
	bool is_stream;
	int state;

	if (exchange == NULL || readiness == NULL)
		return false;
	is_stream = connection->state == HTTP_SENDING_EVENTS || exchange->is_head_withheld;
	if (!is_stream && (connection->state != HTTP_HANDLING || exchange->on_gone == NULL))
		return false;
	if (atomic_load(&readiness->is_shedding) || router_awaits_access_control(exchange))
		return true;
	state = atomic_load(&readiness->state);
	if (!is_stream || (state != READINESS_NO_LEADER && state != READINESS_LAGGING))
		return false;
	/* With TLS the gateway's client may have moved to a member that has a leader. */
	return has_problem(&exchange->user->client) || has_problem(&exchange->user->streams.client);
}

static bool
is_ready(const struct readiness *readiness)
{
	return readiness != NULL && atomic_load(&readiness->state) == READINESS_OK &&
	       atomic_load(&readiness->role) != NULL;
}

void
shedding_tick(struct http_server *server)
{
	if (!is_ready(server->gateway.readiness))
		server->unready_ms = server->loop.now_ms;
}

bool
shedding_is_overload(const struct exchange *exchange, int error)
{
	const struct http_server *server = exchange->user->server;
	const struct readiness *readiness = server->gateway.readiness;
	uint64_t begun_ms = exchange->begun_us / 1000;

	if (readiness == NULL || exchange->has_own_timeout ||
	    exchange_has(exchange, "min_revision"))
		return false;
	if (error != SYNOD_TIMEOUT && error != SYNOD_NO_QUORUM && error != SYNOD_RETRY)
		return false;
	if (atomic_load(&readiness->state) == READINESS_BEHIND)
		return atomic_load(&readiness->role) != NULL;
	return is_ready(readiness) && server->unready_ms < begun_ms &&
	       server->loop.now_ms >= begun_ms + OVERLOAD_WAIT_MS;
}
