/*
 * Forwards DNS queries.
 *
 * Each attempt has a connected socket of its own.  Its port is thus random (RFC 5452, 9.2), the
 * ids of different clients cannot collide, and a closed port is reported at once.
 */
#include "server/agent/forward/dns_relay.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>

#include "server/agent/forward/upstreams.h"
#include "server/base/log.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/lookup.h"

#define ATTEMPTS_MAX  3
#define TIMEOUT_MS    500 /* doubles with each attempt; resolvers wait for 5 s */
#define AVOID_MS      10000
#define START_POLL_MS 10

/* RFC 1035, 4.1 */
#define HEADER_SIZE   12
#define FLAG_RESPONSE 0x80
#define FLAGS_ECHOED  0x79 /* the opcode and RD */
#define SERVFAIL      2
#define LABEL_MAX     63

struct relayed_query {
	struct dns_relay *relay;
	LIST_ENTRY(relayed_query) link;
	struct wakeup wakeup;
	struct dns_peer peer;
	struct buffer message;
	unsigned attempts;
	char member[MEMBER_ADDRESS_MAX + 1]; /* its HTTP address */
	uint64_t deadline_ms;
	struct watched socket;   /* for UDP */
	struct channel *channel; /* for TCP */
};

/* Respond with the header and the question of MESSAGE. */
static void
send_failure(struct dns_relay *relay, struct dns_peer peer, struct slice message)
{
	uint8_t response[512] = {message.bytes[0], message.bytes[1],
	                         FLAG_RESPONSE | (message.bytes[2] & FLAGS_ECHOED), SERVFAIL};
	size_t end = HEADER_SIZE, size = HEADER_SIZE;

	while (end < message.size && message.bytes[end] > 0 && message.bytes[end] <= LABEL_MAX)
		end += 1U + message.bytes[end];
	if (end + 5 <= message.size && end + 5 <= sizeof response && message.bytes[end] == 0) {
		size = end + 5; /* the root label, the type and the class */
		response[5] = 1;
		memcpy(response + HEADER_SIZE, message.bytes + HEADER_SIZE, size - HEADER_SIZE);
	}
	dns_port_send(&relay->port, &peer, (struct slice){response, size});
}

static void
disconnect(struct relayed_query *query)
{
	poller_close(transport_poller(query->relay->agent->loop.transport), &query->socket);
	channel_close(query->channel);
	query->channel = NULL;
}

/* Without a RESPONSE the query fails. */
static void
finish(struct relayed_query *query, struct slice response)
{
	if (response.size > 0)
		dns_port_send(&query->relay->port, &query->peer, response);
	else
		send_failure(query->relay, query->peer, buffer_slice(&query->message));
	disconnect(query);
	wakeup_cancel(&query->wakeup);
	LIST_REMOVE(query, link);
	query->relay->query_count--;
	if (query->peer.connection != NULL)
		dns_tcp_release(query->peer.connection);
	buffer_fini(&query->message);
	free(query);
}

static bool
send_udp(struct relayed_query *query, const char *member)
{
	struct socket_addresses to = {0};
	struct address address;

	if (address_parse(member, &address) != SYNOD_OK || !lookup_at_once(&address, &to))
		return false;
	int fd = socket(to.all[0].to.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return false;
	descriptor_set(&query->socket.descriptor, fd);
	return connect(fd, &to.all[0].to.any, to.all[0].size) == 0 &&
	       send(fd, query->message.bytes, query->message.size, 0) >= 0 &&
	       poller_watch(transport_poller(query->relay->agent->loop.transport), &query->socket,
	                    EPOLLIN);
}

static bool
send_tcp(struct relayed_query *query, const char *member)
{
	const uint8_t size[] = {(uint8_t)(query->message.size >> 8), (uint8_t)query->message.size};

	query->channel =
		channel_dial(query->relay->agent->loop.transport, member, 0, &query->wakeup);
	if (query->channel->state == CHANNEL_CLOSED)
		return false;
	stream_write(query->channel->stream, (struct slice){size, sizeof size});
	channel_send(query->channel, buffer_slice(&query->message));
	return true;
}

static void
attempt(struct relayed_query *query)
{
	struct agent *agent = query->relay->agent;
	const struct upstream *member = upstreams_choose(agent, UPSTREAM_FOR_DNS, query->member);

	disconnect(query);
	query->deadline_ms = agent->loop.now_ms;
	if (member == NULL && upstreams_best_state(agent) == UPSTREAM_NEW) {
		query->deadline_ms += START_POLL_MS;
	} else if (member == NULL || query->attempts == ATTEMPTS_MAX) {
		if (member == NULL && upstreams_best_state(agent) == UPSTREAM_READY)
			log_warning("cannot forward a DNS query: set dns on the members to an "
			            "address that this host can reach");
		finish(query, (struct slice){NULL, 0});
		return;
	} else {
		memcpy(query->member, member->http, sizeof query->member);
		if (query->peer.connection != NULL ? send_tcp(query, member->dns)
		                                   : send_udp(query, member->dns))
			query->deadline_ms += (uint64_t)TIMEOUT_MS << query->attempts;
		query->attempts++;
	}
	wakeup_by(&query->wakeup, query->deadline_ms);
}

/* Return the response if it has arrived.  After an error the attempt's time is up. */
static struct slice
receive(struct relayed_query *query)
{
	static uint8_t datagram[UINT16_MAX];

	if (query->channel != NULL) {
		const struct buffer *input = &query->channel->input;
		size_t size = input->size >= 2 ? (size_t)input->bytes[0] << 8 | input->bytes[1] : 0;

		if (input->size >= 2 + size)
			return (struct slice){input->bytes + 2, size};
		if (query->channel->state > CHANNEL_OPEN)
			query->deadline_ms = 0;
	} else if (query->socket.descriptor.fd >= 0) {
		ssize_t size = recv(query->socket.descriptor.fd, datagram, sizeof datagram, 0);

		if (size >= 0)
			return (struct slice){datagram, (size_t)size};
		if (errno != EAGAIN)
			query->deadline_ms = 0;
	}
	return (struct slice){NULL, 0};
}

static void
step(void *context)
{
	struct relayed_query *query = context;
	struct agent *agent = query->relay->agent;
	struct slice response = receive(query);

	if (response.size >= HEADER_SIZE && memcmp(response.bytes, query->message.bytes, 2) == 0) {
		if ((response.bytes[3] & 15U) == SERVFAIL && query->attempts < ATTEMPTS_MAX)
			attempt(query);
		else
			finish(query, response);
	} else if (wakeup_is_due(&query->wakeup, query->deadline_ms)) {
		struct upstream *silent = upstreams_find(agent, query->member);

		if (silent != NULL)
			silent->dns_avoided_until_ms = agent->loop.now_ms + AVOID_MS;
		attempt(query);
	}
}

static void
on_events(struct watched *socket, uint32_t events)
{
	(void)events;
	wakeup_now(&CONTAINER_OF(socket, struct relayed_query, socket)->wakeup);
}

static void
on_query(void *context, struct slice message, const struct dns_peer *peer)
{
	struct dns_relay *relay = context;

	if (message.size < HEADER_SIZE || (message.bytes[2] & FLAG_RESPONSE) != 0)
		return;
	if (relay->query_count == relay->queries_max) {
		log_warning("refusing DNS queries: %u are in flight", relay->query_count);
		send_failure(relay, *peer, message);
		return;
	}
	struct relayed_query *query = check_calloc(1, sizeof *query);
	query->relay = relay;
	query->wakeup = (struct wakeup){.agent = relay->agent, .run = step, .context = query};
	query->peer = *peer;
	query->socket = (struct watched){DESCRIPTOR_NONE, on_events};
	text_add(&query->message, message);
	LIST_INSERT_HEAD(&relay->queries, query, link);
	relay->query_count++;
	if (peer->connection != NULL)
		dns_tcp_hold(peer->connection);
	wakeup_now(&query->wakeup);
}

bool
dns_relay_open(struct dns_relay *relay, const char *address, char why[AGENT_WHY_SIZE])
{
	relay->port = (struct dns_port){
		.loop = &relay->agent->loop, .on_query = on_query, .context = relay};
	if (dns_port_open(&relay->port, address, why, AGENT_WHY_SIZE) != SYNOD_OK)
		return false;
	log_info("DNS on %s", relay->port.address);
	return true;
}

void
dns_relay_close(struct dns_relay *relay)
{
	for (struct relayed_query *query = LIST_FIRST(&relay->queries), *next; query != NULL;
	     query = next) {
		next = LIST_NEXT(query, link);
		finish(query, (struct slice){NULL, 0});
	}
	dns_port_close(&relay->port);
}
