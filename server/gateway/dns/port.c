/* Opens, serves and closes the two sockets of a DNS port. */
#include "server/gateway/dns/port.h"

#include <netdb.h>
#include <stdio.h>

#include "server/base/ip_network.h"
#include "shared/base/error.h"

#define TICK_MS            1000
#define CONNECTION_IDLE_MS 10000

/* Listen on TCP first, so that UDP can use the same port if the system chooses it. */
int
dns_port_open(struct dns_port *port, const char *address, char *why, size_t size)
{
	struct transport *transport = port->loop->transport;
	int error =
		transport->ops->listen(transport, address, &dns_tcp_handler, port, &port->listener);

	port->socket.descriptor = DESCRIPTOR_NONE;
	if (error == SYNOD_OK) {
		snprintf(port->address, sizeof port->address, "%s",
		         transport->ops->listener_address(port->listener));
		error = dns_udp_open(port, port->address);
		if (error == SYNOD_OK)
			return SYNOD_OK;
		dns_port_close(port);
	}
	snprintf(why, size, "cannot listen for DNS on %s: %s", address,
	         error == SYNOD_BAD_ARGUMENT
	                 ? "the host must be an IP address, for example 127.0.0.1:8600"
	                 : error_text(error));
	return error;
}

void
dns_port_close(struct dns_port *port)
{
	port->listener->ops->listener_close(port->listener);
	poller_close(transport_poller(port->loop->transport), &port->socket);
	do {
		dns_tcp_close_idle(port, UINT64_MAX);
		event_loop_turn(port->loop, TICK_MS);
		dns_tcp_free_closed(port);
	} while (port->connections != NULL || !port->is_listener_closed);
}

int
dns_port_turn(struct dns_port *port)
{
	uint64_t now_ms = port->loop->now_ms;

	dns_udp_read(port);
	dns_tcp_resume(port);
	if (now_ms >= port->ticked_ms + TICK_MS && now_ms > CONNECTION_IDLE_MS) {
		port->ticked_ms = now_ms;
		dns_tcp_close_idle(port, now_ms - CONNECTION_IDLE_MS);
	}
	dns_tcp_free_closed(port);
	if (port->is_readable)
		return 0;
	return port->connections != NULL ? TICK_MS : -1;
}

void
dns_port_send(struct dns_port *port, struct dns_peer *peer, struct slice response)
{
	if (peer->connection == NULL)
		dns_udp_send(port, peer, response);
	else
		dns_tcp_send(peer->connection, response);
}

bool
dns_peer_is_loopback(const struct dns_peer *peer)
{
	char text[NI_MAXHOST];
	struct stream *stream;

	if (peer->connection == NULL)
		return getnameinfo((const struct sockaddr *)&peer->address, peer->address_size,
		                   text, sizeof text, NULL, 0, NI_NUMERICHOST) == 0 &&
		       ip_host_is_loopback(text);
	stream = dns_tcp_stream(peer->connection);
	stream->ops->peer_address(stream, text, sizeof text);
	return ip_endpoint_is_loopback(text);
}
