/* Listens for clients and members while there is no member yet. */
#include "server/member/startup/waiting_ports.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/base/log.h"
#include "server/network/listening.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* A further connection closes the oldest one. */
#define CALLERS_MAX 64
#define BODY_MAX    4096
#define ITEM_CLOSE  1

struct waiting_ports {
	struct rejoining *rejoining;
	struct actor *actor;
	struct connection_listener clients, peers;
	bool has_clients, has_peers;
	struct connection *callers[CALLERS_MAX];
	unsigned next_caller;
	struct actor_item close_item;
	bool is_closing;
	atomic_uint open_count; /* listeners, connections and the close item */
};

static void
send_away(struct connection *connection)
{
	connection_refuse(connection, SYNOD_RETRY, readiness_text(READINESS_EMPTY));
}

static void
greet(const struct waiting_ports *ports, struct connection *connection)
{
	const struct hello hello = {
		.version_min = PROTOCOL_VERSION_MIN,
		.version_max = PROTOCOL_VERSION_MAX,
		.role = HELLO_MEMBER,
		.name = slice_of(ports->rejoining->options->name),
		.software = slice_of(ports->rejoining->options->software),
	};
	struct buffer out = BUFFER_EMPTY;
	size_t begin = frame_begin(&out, FRAME_HELLO);

	hello_encode(&out, &hello);
	frame_end(&out, begin);
	CHECK(!out.failed);
	connection_write(connection, buffer_slice(&out));
	connection_flush(connection);
	connection->is_up = true;
	buffer_fini(&out);
}

/* Among clients, only empty members name a disk in their handshake. */
static int
on_client_frame(struct connection *connection, const struct frame *frame)
{
	const struct waiting_ports *ports = connection->owner;
	struct presence presence;
	struct request request;
	struct hello hello;

	if (!connection->is_up && frame->type == FRAME_HELLO &&
	    hello_decode(frame->body, &hello) == SYNOD_OK && hello.role == HELLO_CLIENT &&
	    hello.disk_id.size > 0) {
		greet(ports, connection);
	} else if (connection->is_up && frame->type == FRAME_REQUEST &&
	           request_decode(frame->body, &request) == SYNOD_OK && request.op == OP_PRESENCE) {
		rejoining_presence(ports->rejoining, &presence);
		presence_send(connection, request.xid, &presence);
		connection->is_up = false; /* one request, so that responses cannot pile up */
	} else {
		send_away(connection);
	}
	return SYNOD_OK;
}

static int
on_peer_frame(struct connection *connection, const struct frame *frame)
{
	const struct waiting_ports *ports = connection->owner;
	struct hello hello;

	if (frame->type == FRAME_HELLO && hello_decode(frame->body, &hello) == SYNOD_OK)
		rejoining_on_hello(ports->rejoining, &hello);
	send_away(connection);
	return SYNOD_OK;
}

static void
on_closed(struct connection *connection, int error)
{
	struct waiting_ports *ports = connection->owner;
	struct connection **place = connection->context;

	(void)error;
	if (*place == connection)
		*place = NULL;
	connection_release(connection);
	ports->open_count--;
}

static void
accept_caller(struct waiting_ports *ports, struct stream *stream,
              const struct connection_handler *handler, uint64_t now_ms)
{
	struct connection **place = &ports->callers[ports->next_caller++ % CALLERS_MAX];

	if (ports->is_closing) {
		stream_release(stream);
		return;
	}
	if (*place != NULL)
		connection_close(*place);
	ports->open_count++;
	*place = connection_accept(stream, ports->actor, handler, ports, BODY_MAX, now_ms);
	CHECK(*place != NULL);
	(*place)->context = place;
}

static void
on_client(void *owner, struct stream *stream, uint64_t now_ms)
{
	static const struct connection_handler handler = {on_client_frame, on_closed};

	accept_caller(owner, stream, &handler, now_ms);
}

static void
on_peer(void *owner, struct stream *stream, uint64_t now_ms)
{
	static const struct connection_handler handler = {on_peer_frame, on_closed};

	accept_caller(owner, stream, &handler, now_ms);
}

static void
on_listener_closed(void *owner)
{
	struct waiting_ports *ports = owner;

	ports->open_count--;
}

static void
close_all(struct waiting_ports *ports)
{
	ports->is_closing = true;
	if (ports->has_clients)
		connection_unlisten(&ports->clients);
	if (ports->has_peers)
		connection_unlisten(&ports->peers);
	for (unsigned i = 0; i < CALLERS_MAX; i++)
		if (ports->callers[i] != NULL)
			connection_close(ports->callers[i]);
	ports->open_count--;
}

static void
on_item(void *owner, struct actor_item *item)
{
	struct waiting_ports *ports = owner;

	if (connection_is_item(item))
		connection_on_item(item, clock_now_ms(ports->rejoining->options->clock));
	else
		close_all(ports);
}

static int
listen_at(struct waiting_ports *ports, struct connection_listener *listener,
          struct transport *transport, const char *address, char *why)
{
	char reason[128];
	int error;

	listener->actor = ports->actor;
	listener->on_closed = on_listener_closed;
	listener->owner = ports;
	error = connection_listen(listener, transport, address);
	if (error == SYNOD_OK) {
		ports->open_count++;
		return SYNOD_OK;
	}
	listening_explain(address, error, reason, sizeof reason);
	snprintf(why, MEMBER_WHY_SIZE, "cannot listen for %s at %s: %s",
	         listener == &ports->peers ? "members" : "clients", address, reason);
	return error;
}

static const char *
peer_address(const struct member_options *options)
{
	for (unsigned i = 0; i < options->peer_count && options->listen == NULL; i++)
		if (strcmp(options->peers[i].name, options->name) == 0)
			return options->peers[i].address;
	return options->listen;
}

/* Only founding needs the peer port.  A member that has moved can rejoin without it. */
static void
listen_for_peers(struct waiting_ports *ports)
{
	const struct member_options *options = ports->rejoining->options;
	char why[MEMBER_WHY_SIZE];

	ports->peers.on_stream = on_peer;
	ports->has_peers = listen_at(ports, &ports->peers, options->transport,
	                             peer_address(options), why) == SYNOD_OK;
	if (ports->has_peers)
		rejoining_on_listening(ports->rejoining);
	else
		log_error("%s; this member can rejoin an ensemble, but cannot found one", why);
}

int
waiting_ports_open(struct rejoining *rejoining, struct waiting_ports **result, char *why)
{
	static const struct actor_handler handler = {on_item, NULL};
	const struct member_options *options = rejoining->options;
	struct waiting_ports *ports = check_calloc(1, sizeof *ports);
	int error;

	*result = ports;
	ports->rejoining = rejoining;
	ports->actor = actor_new("waiting", ACTOR_STRAND, &handler, ports);
	CHECK(ports->actor != NULL);
	ports->clients.on_stream = on_client;
	error = listen_at(ports, &ports->clients, options->clients_transport, options->clients,
	                  why);
	ports->has_clients = error == SYNOD_OK;
	if (error == SYNOD_OK && rejoining->is_founder)
		listen_for_peers(ports);
	return error;
}

void
waiting_ports_close(struct waiting_ports *ports)
{
	const struct timespec pause = {.tv_nsec = 2000000};

	ports->open_count++;
	ports->close_item.kind = ITEM_CLOSE;
	actor_post(ports->actor, &ports->close_item);
	while (ports->open_count > 0)
		nanosleep(&pause, NULL);
	actor_free(ports->actor);
	free(ports);
}
