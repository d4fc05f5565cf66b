/* The HTTP server's thread: startup, the steps of a turn, and shutdown. */
#include "server/gateway/http/server.h"

#include <stdio.h>
#include <stdlib.h>

#include "server/base/log.h"
#include "server/gateway/http/api.h"
#include "server/gateway/http/backlog.h"
#include "server/gateway/http/connection.h"
#include "server/gateway/http/context_table.h"
#include "server/gateway/http/memory_wait.h"
#include "server/gateway/http/shedding.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/address.h"
#include "shared/net/poller.h"
#include "shared/tls/transport_tls.h"

#define NO_ROOM_LOG_INTERVAL_MS 10000
#define TICK_MS                 1000
#define RENEWAL_POLL_MS         20 /* while a lease is being renewed */
#define DRAIN_MS                1000

/* ---- the listener ---- */

/* Prepare the response to plain HTTP on a port that requires TLS. */
static void
format_tls_required(struct http_server *server)
{
	static const char body[] = "{\"error\":\"WRONG_PROTOCOL\",\"message\":\"this port requires "
				   "TLS\",\"hint\":\"use https://\"}\n";
	char date[DATE_SIZE];

	exchange_format_date(date);
	snprintf(server->tls_required_response, sizeof server->tls_required_response,
	         "HTTP/1.1 400 Bad Request\r\nDate: %s\r\nContent-Type: application/json\r\n"
	         "Content-Length: %zu\r\nConnection: close\r\n\r\n%s",
	         date, sizeof body - 1, body);
}

static void
on_accept(void *context, struct stream *stream)
{
	struct http_server *server = context;

	if (server->tls_transport != NULL)
		format_tls_required(server); /* updates its date */
	http_connection_accept(server, stream);
}

static void
on_listener_closed(void *context)
{
	struct http_server *server = context;

	server->is_listener_closed = true;
}

static struct slice
on_no_room(void *context)
{
	struct http_server *server = context;

	if (server->loop.now_ms >= server->no_room_log_ms) {
		server->no_room_log_ms = server->loop.now_ms + NO_ROOM_LOG_INTERVAL_MS;
		log_warning("refusing HTTP clients: out of file descriptors; raise the limit "
		            "(LimitNOFILE= in the systemd unit, or ulimit -n)");
	}
	return slice_of(HTTP_FULL_RESPONSE);
}

static const struct listener_handler listener_handler = {
	.on_accept = on_accept, .on_close = on_listener_closed, .on_no_room = on_no_room};

/* ---- the loop ---- */

static void
tick(struct http_server *server)
{
	struct http_connection *connection;

	if (server->loop.now_ms < server->ticked_ms + TICK_MS)
		return;
	server->ticked_ms = server->loop.now_ms;
	shedding_tick(server);
	LIST_FOREACH(connection, &server->connections, link)
	{
		if (shedding_must_close(connection))
			http_connection_close(connection);
		else
			http_connection_tick(connection, server->loop.now_ms);
	}
	if (server->tls_transport != NULL)
		transport_tls_review(server->tls_transport);
	exchanges_cancel_orphans(server);
	context_table_tick(server->contexts);
}

static int
timeout_ms(struct http_server *server)
{
	if (server->has_more_to_stream || server->scheduled_count > 0)
		return 0;
	if (server->first_waiter != NULL)
		return LINK_SLOT_POLL_MS;
	if (context_table_has_renewals(server->contexts) || atomic_load(&server->loop.is_closing))
		return RENEWAL_POLL_MS;
	if (server->memory_wait_count > 0)
		return MEMORY_WAIT_POLL_MS;
	if (LIST_EMPTY(&server->connections) && context_table_is_empty(server->contexts))
		return -1;
	return TICK_MS;
}

/* Connections and exchanges are freed in the last two steps, and nowhere else (exchange.h). */
static void
turn(struct http_server *server)
{
	event_loop_turn(&server->loop, timeout_ms(server));
	tick(server);
	context_table_turn(server->contexts);
	memory_waits_turn(server);
	server->has_more_to_stream = body_streams_turn(server);
	http_connections_turn(server);
	exchanges_reap(server);
	backlog_review(server);
}

static void
close_connections(struct http_server *server, bool only_event_streams)
{
	struct http_connection *connection;

	LIST_FOREACH(connection, &server->connections, link)
	{
		if (!only_event_streams || connection->state == HTTP_SENDING_EVENTS)
			http_connection_close(connection);
	}
}

/* Cancel the requests that wait for a watch: watches end with their handle, without an event. */
static void
cancel_waits(struct http_server *server)
{
	struct http_connection *connection;

	LIST_FOREACH(connection, &server->connections, link)
	{
		if (connection->exchange != NULL && connection->exchange->on_gone != NULL) {
			exchange_orphan(connection->exchange);
			http_connection_close(connection);
		}
	}
	exchanges_cancel_orphans(server);
}

/* Stop accepting, answer the requests in flight, and close all connections. */
static void
shut_down(struct http_server *server)
{
	uint64_t deadline_ms = server->loop.now_ms + DRAIN_MS;

	server->listener->ops->listener_close(server->listener);
	close_connections(server, true);
	context_table_end_waits(server->contexts);
	while ((server->exchange_count > 0 || server->streaming_count > 0) &&
	       server->loop.now_ms < deadline_ms)
		turn(server);
	cancel_waits(server);
	context_table_disconnect(server->contexts);
	user_context_disconnect(&server->own); /* fails the remaining requests */
	do {
		close_connections(server, false);
		turn(server);
	} while (!LIST_EMPTY(&server->connections) || !server->is_listener_closed);
}

static void *
run(void *context)
{
	struct http_server *server = context;

	pthread_setname_np(pthread_self(), "http");
	while (!atomic_load(&server->loop.is_closing))
		turn(server);
	shut_down(server);
	return NULL;
}

/* ---- opening and closing ---- */

static struct http_server *
server_new(const struct http_server_options *options, const struct gateway_options *gateway)
{
	struct http_server *server = check_calloc(1, sizeof *server);
	struct address advertised;

	server->gateway = *gateway;
	server->apis = options->apis;
	server->tls = options->tls;
	server->name = options->name;
	if (gateway->advertise == NULL ||
	    address_parse(gateway->advertise, &advertised) != SYNOD_OK)
		advertised.host[0] = '\0';
	server->advertised = check_strdup(advertised.host);
	for (size_t i = 0; server->apis[i] != NULL; i++) {
		CHECK(i < HTTP_APIS_MAX);
		if (server->apis[i]->server_state_size > 0)
			server->api_states[i] = check_calloc(1, server->apis[i]->server_state_size);
	}
	user_context_init(&server->own, server, &server->loop, &(struct client_identity){0});
	server->contexts = context_table_new(server);
	TAILQ_INIT(&server->memory_waits);
	TAILQ_INIT(&server->streaming);
	TAILQ_INIT(&server->scheduled);
	return server;
}

static void
server_free(struct http_server *server)
{
	if (server->tls_transport != NULL)
		server->tls_transport->ops->free(server->tls_transport);
	context_table_free(server->contexts);
	user_context_fini(&server->own);
	event_loop_fini(&server->loop);
	for (size_t i = 0; i < HTTP_APIS_MAX; i++)
		free(server->api_states[i]);
	free(server->host);
	free(server->advertised);
	free(server->fqdn);
	free(server);
}

static int
open_tls(struct http_server *server)
{
	const struct transport_tls_options options = {
		.inner = server->loop.transport,
		.tls = server->tls.tls,
		.allows_plain = server->tls.allows_plain,
		.allows_nameless = true,
		.keeps_distrusted = true,
		.answer = server->tls_required_response,
	};

	format_tls_required(server);
	server->tls_transport = transport_tls_new(&options);
	return server->tls_transport != NULL ? SYNOD_OK : SYNOD_NO_MEMORY;
}

static int
listen_and_start(struct http_server *server, const char *address)
{
	struct transport *transport =
		server->tls_transport != NULL ? server->tls_transport : server->loop.transport;
	int error = transport->ops->listen(transport, address, &listener_handler, server,
	                                   &server->listener);

	if (error != SYNOD_OK)
		return error;
	snprintf(server->address, sizeof server->address, "%s",
	         transport->ops->listener_address(server->listener));
	error = event_loop_start(&server->loop, run, server);
	if (error == SYNOD_OK)
		return SYNOD_OK;
	transport->ops->listener_close(server->listener);
	while (!server->is_listener_closed)
		poller_turn(transport_poller(server->loop.transport));
	return error;
}

int
http_server_open(const struct http_server_options *options, const struct gateway_options *gateway,
                 struct http_server **result, char *why, size_t size)
{
	struct http_server *server = server_new(options, gateway);
	struct address address;
	int error = event_loop_init(&server->loop, true);

	if (error == SYNOD_OK && server->tls.tls != NULL)
		error = open_tls(server);
	if (error == SYNOD_OK)
		error = address_parse(options->address, &address);
	if (error == SYNOD_OK) {
		server->host = check_strdup(address.host);
		error = listen_and_start(server, options->address);
	}
	*result = error == SYNOD_OK ? server : NULL;
	if (error != SYNOD_OK) {
		snprintf(why, size, "cannot listen for HTTP on %s: %s", options->address,
		         error_text(error));
		server_free(server);
	}
	return error;
}

void
http_server_close(struct http_server *server)
{
	event_loop_stop(&server->loop);
	server_free(server);
}
