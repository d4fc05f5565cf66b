/* A DNS port: receives messages over UDP and TCP, and sends the responses of its owner. */
#ifndef SERVER_GATEWAY_DNS_PORT_H
#define SERVER_GATEWAY_DNS_PORT_H

#include <netinet/in.h>
#include <sys/socket.h>

#include "server/gateway/event_loop.h"
#include "shared/net/poller.h"

struct dns_connection;

/* The destination of a response. */
struct dns_peer {
	struct dns_connection *connection; /* NULL for UDP */
	struct sockaddr_storage address;
	socklen_t address_size;
	/* The local address that received the query, which must be the source of the response. */
	size_t control_size;
	_Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(struct in6_pktinfo))];
};

/* Set the first three fields, and zero the rest. */
struct dns_port {
	struct event_loop *loop;
	/* To respond later, copy PEER and hold its connection. */
	void (*on_query)(void *context, struct slice message, const struct dns_peer *peer);
	void *context;
	char address[300];
	struct watched socket; /* UDP */
	bool is_readable;
	struct listener *listener;
	struct dns_connection *connections;
	size_t connection_count;
	unsigned tcp_pending; /* their unanswered queries */
	bool awaits_readers;  /* some are paused until their clients have read */
	struct dns_connection *closed;
	bool is_listener_closed;
	uint64_t ticked_ms;
};

/* Listen on ADDRESS.  On failure, write the reason to WHY. */
int dns_port_open(struct dns_port *port, const char *address, char *why, size_t size);

/* Close an open port, once the loop is closing and no connection is held. */
void dns_port_close(struct dns_port *port);

/* Call this after each turn of the loop.  Returns the timeout for the next one. */
int dns_port_turn(struct dns_port *port);

void dns_port_send(struct dns_port *port, struct dns_peer *peer, struct slice response);

bool dns_peer_is_loopback(const struct dns_peer *peer);

/* ---- udp.c ---- */

/* Bind the UDP socket.  Returns SYNOD_OK, SYNOD_BAD_ARGUMENT, SYNOD_IN_USE or SYNOD_IO. */
int dns_udp_open(struct dns_port *port, const char *address);

/* Handle one batch of datagrams.  `is_readable` stays set if more may be waiting. */
void dns_udp_read(struct dns_port *port);

void dns_udp_send(struct dns_port *port, struct dns_peer *peer, struct slice response);

/* ---- tcp.c ---- */

/* Accepts connections.  Its context is the struct dns_port. */
extern const struct listener_handler dns_tcp_handler;

void dns_tcp_send(struct dns_connection *connection, struct slice response);

struct stream *dns_tcp_stream(const struct dns_connection *connection);

/* A pending lookup holds its connection, which is not freed before the release. */
void dns_tcp_hold(struct dns_connection *connection);
void dns_tcp_release(struct dns_connection *connection);

/* Close the connections that have received nothing since CUTOFF_MS. */
void dns_tcp_close_idle(struct dns_port *port, uint64_t cutoff_ms);

/* Free the closed connections that no lookup holds. */
void dns_tcp_free_closed(struct dns_port *port);
/* Continue with the connections whose clients have read their responses.  Called once per turn. */
void dns_tcp_resume(struct dns_port *port);

#endif
