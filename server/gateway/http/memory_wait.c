/* The queue of exchanges that wait for memory. */
#include "server/gateway/http/memory_wait.h"

#include "client/internal/local.h"
#include "server/gateway/http/body_stream.h"
#include "server/gateway/http/connection.h"
#include "server/gateway/http/server.h"
#include "shared/base/check.h"
#include "shared/net/budget.h"

static size_t
unread_size(const struct exchange *exchange)
{
	const struct http_connection *connection = exchange->connection;

	return connection != NULL ? connection->stream->ops->pending(connection->stream) : 0;
}

bool
memory_wait_is_needed(const struct exchange *exchange, size_t size)
{
	if (exchange->job != NULL)
		return false;
	return shared_body_is_blocked(exchange->user->server, size, 0) ||
	       (budget_level() != BUDGET_AMPLE &&
	        (!budget_has_room(size) || unread_size(exchange) > BUDGET_SMALL));
}

void
memory_wait_start(struct exchange *exchange, size_t size, exchange_handler *retry)
{
	struct http_server *server = exchange->user->server;

	CHECK(exchange->memory_wait.retry == NULL);
	exchange->memory_wait.retry = retry;
	exchange->memory_wait.size = size;
	TAILQ_INSERT_TAIL(&server->memory_waits, exchange, memory_wait.link);
	server->memory_wait_count++;
}

void
memory_wait_cancel(struct exchange *exchange)
{
	struct http_server *server = exchange->user->server;

	if (exchange->memory_wait.retry == NULL)
		return;
	exchange->memory_wait.retry = NULL;
	TAILQ_REMOVE(&server->memory_waits, exchange, memory_wait.link);
	server->memory_wait_count--;
}

/* Identical requests that share the response may still have their clients. */
static void
on_gone(struct exchange *exchange)
{
	if (exchange->followers == NULL)
		exchange_free(exchange);
	else if (user_context_is_closing(exchange->user))
		exchange_fail(exchange, SYNOD_CLOSED, NULL);
	else
		exchange->on_gone = on_gone; /* to be called again if the server stops */
}

static void
repeat(struct exchange *exchange)
{
	exchange->on_gone = NULL;
	handle_use_trace(&exchange->trace);
	exchange->repeat(exchange);
	synod_trace_use(NULL);
}

bool
memory_wait_repeats(struct exchange *exchange, size_t size)
{
	if (exchange->repeat == NULL || size <= BUDGET_SMALL || size > SHARED_BODY_SIZE_MAX ||
	    !memory_wait_is_needed(exchange, size) || user_context_is_closing(exchange->user))
		return false;
	buffer_clear(&exchange->fields);
	exchange->work = NULL;
	exchange->on_gone = on_gone;
	memory_wait_start(exchange, size, repeat);
	return true;
}

static bool
may_retry(const struct exchange *exchange, size_t granted)
{
	size_t size = exchange->memory_wait.size;

	if (unread_size(exchange) > BUDGET_SMALL)
		return false;
	if (budget_has_room_again(size, granted) &&
	    !shared_body_is_blocked(exchange->user->server, size, granted))
		return true;
	budget_note_wait(NULL);
	return false;
}

/* A route may need a call to the member before it takes its memory, so the retries are paced.
 * Smaller responses pass those that have to wait on. */
void
memory_waits_turn(struct http_server *server)
{
	size_t granted = 0;

	if (server->loop.now_ms < server->memory_waits_ms + MEMORY_WAIT_POLL_MS)
		return;
	server->memory_waits_ms = server->loop.now_ms;
	for (size_t left = server->memory_wait_count; left > 0; left--) {
		struct exchange *exchange = TAILQ_FIRST(&server->memory_waits);
		exchange_handler *retry;

		if (exchange == NULL)
			return;
		retry = exchange->memory_wait.retry;
		memory_wait_cancel(exchange);
		if (!may_retry(exchange, granted)) {
			memory_wait_start(exchange, exchange->memory_wait.size, retry);
		} else {
			granted += exchange->memory_wait.size;
			retry(exchange);
		}
	}
}
