/* Rejects requests and ends waits according to the member's readiness. */
#include "server/gateway/http/shedding.h"

#include "server/gateway/http/api.h"
#include "server/gateway/http/connection.h"
#include "server/gateway/http/server.h"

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

bool
shedding_must_close(const struct http_connection *connection)
{
	const struct readiness *readiness = connection->server->gateway.readiness;
	const struct exchange *exchange = connection->exchange;
	bool is_stream = connection->state == HTTP_SENDING_EVENTS;
	struct synod *synod;

	if (exchange == NULL || readiness == NULL)
		return false;
	if (atomic_load(&readiness->is_shedding))
		return is_stream ||
		       (connection->state == HTTP_HANDLING && exchange->on_gone != NULL);
	if (!is_stream || atomic_load(&readiness->state) != READINESS_NO_LEADER)
		return false;
	/* With TLS the gateway's client may have moved to a member that has a leader. */
	synod = exchange->user->client.synod;
	return synod != NULL && synod_problem(synod, NULL, 0) != SYNOD_OK;
}
