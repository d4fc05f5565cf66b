/*
 * The HTTP server.  It has no routes of its own: see api.h.
 *
 * One thread serves all connections.  A request passes through connection.c (reading), router.c
 * (checks and routing) and authentication.c, and then an API's handler answers it through
 * exchange.c.
 */
#ifndef SERVER_GATEWAY_HTTP_SERVER_H
#define SERVER_GATEWAY_HTTP_SERVER_H

#include <sys/queue.h>

#include "server/gateway/http/link_slots.h"
#include "server/gateway/http/user_context.h"

#define HTTP_ADDRESS_DEFAULT "127.0.0.1:7480"

struct http_api;

struct http_tls {
	struct tls *tls;        /* NULL: plain HTTP only */
	bool allows_plain;      /* plain HTTP is accepted too */
	bool needs_certificate; /* clients must present one, except for health probes */
};

/* The pointers must stay valid until the server is closed. */
struct http_server_options {
	const char *address; /* with port 0, the system chooses one */
	const char *name;    /* another host name that requests may use; "": none */
	struct http_tls tls;
	const struct http_api *const *apis; /* in routing order, ending with NULL */
};

LIST_HEAD(connection_list, http_connection);
TAILQ_HEAD(connection_queue, http_connection);
LIST_HEAD(exchange_list, exchange);

struct http_server {
	struct event_loop loop;
	struct gateway_options gateway;
	const struct http_api *const *apis;
	void *api_states[HTTP_APIS_MAX];
	struct user_context own; /* acts as the gateway itself */
	struct context_table *contexts;
	uint64_t ticked_ms;
	uint64_t unready_ms; /* when the member was last seen blocked or without a leader */

	struct http_tls tls;
	struct transport *tls_transport; /* NULL: plain HTTP only */
	char tls_required_response[300];
	struct listener *listener;
	uint64_t no_room_log_ms; /* when a lack of descriptors may be logged again */
	bool is_listener_closed;
	char address[300];

	/* The names that the Host header may have (host_names.c). */
	char *host;       /* from the listening address */
	const char *name; /* from the options */
	char *advertised; /* from the advertised address; "": none */
	char *fqdn;       /* of this machine; NULL until it is needed */

	/* connection.c */
	struct connection_list connections;
	size_t connection_count;
	struct connection_queue scheduled; /* to be served at the end of the turn */
	size_t scheduled_count;
	uint64_t tls_warning_ms;

	/* exchange.c */
	size_t exchange_count;
	struct exchange_list orphans;  /* unfinished, and their clients have disconnected */
	struct exchange_list finished; /* to be freed at the end of the turn */

	/* memory_wait.c */
	TAILQ_HEAD(, exchange) memory_waits;
	size_t memory_wait_count;
	uint64_t memory_waits_ms; /* of the last retries */

	/* body_stream.c */
	struct connection_queue streaming;
	size_t streaming_count;
	const struct shared_body *oversized; /* the one that is not charged in full, or NULL */
	bool has_more_to_stream;
	struct link_slots link_slots;
	struct http_connection *first_waiter; /* for one of them, or NULL */
};

/* Start the server.  Return SYNOD_OK, or SYNOD_IN_USE, BAD_ARGUMENT, IO or NO_MEMORY with the
 * reason in WHY. */
int http_server_open(const struct http_server_options *options,
                     const struct gateway_options *gateway, struct http_server **result, char *why,
                     size_t size);

/* Answer what can be answered within a second, then stop and free the server. */
void http_server_close(struct http_server *server);

#endif
