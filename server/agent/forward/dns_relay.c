/*
 * Forwards DNS queries.
 *
 * Each attempt has a connected socket of its own.  Its port is thus random (RFC 5452, 9.2), the
 * ids of different clients cannot collide, and a closed port is reported at once.
 *
 * With recursors, a name outside the members' domain goes to those, in their order.  A member is
 * asked first if it may know the name: for a reverse lookup, or while its domain is unknown.
 */
#include "server/agent/forward/dns_relay.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>

#include "server/agent/forward/dns_message.h"
#include "server/agent/forward/upstreams.h"
#include "server/base/log.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/lookup.h"

#define ATTEMPTS_MAX  3
#define TIMEOUT_MS    500 /* doubles with each attempt; resolvers wait for 5 s */
#define RECURSOR_MS   2000
#define AVOID_MS      10000
#define START_POLL_MS 10

/* RFC 1035, 4.1 */
#define HEADER_SIZE   12
#define FLAG_RESPONSE 0x80
#define FLAGS_ECHOED  0x79 /* the opcode and RD */
#define FLAG_RA       0x80
#define SERVFAIL      2
#define REFUSED       5
#define LABEL_MAX     63

struct relayed_query {
	struct dns_relay *relay;
	LIST_ENTRY(relayed_query) link;
	struct wakeup wakeup;
	struct dns_port *port; /* that received it */
	struct dns_peer peer;
	struct buffer message;
	struct buffer marked; /* MESSAGE with only_passing, for members; or empty */
	bool has_added_edns;  /* to that */
	struct buffer alias;  /* a member's response, whose CNAME record MESSAGE now follows */
	size_t size_max;      /* of the response to the client */
	bool is_foreign;      /* it can go to recursors */
	bool is_recursing;
	bool is_loopback;
	unsigned attempts;                   /* at members, or else at recursors */
	char member[MEMBER_ADDRESS_MAX + 1]; /* its HTTP address */
	uint64_t deadline_ms;
	struct watched socket;   /* for UDP */
	struct channel *channel; /* for TCP */
};

/* Respond with CODE, and the header and the question of MESSAGE. */
static void
send_failure(struct dns_port *port, struct dns_peer peer, struct slice message, uint8_t code)
{
	uint8_t response[512] = {message.bytes[0], message.bytes[1],
	                         FLAG_RESPONSE | (message.bytes[2] & FLAGS_ECHOED), code};
	size_t end = HEADER_SIZE, size = HEADER_SIZE;

	while (end < message.size && message.bytes[end] > 0 && message.bytes[end] <= LABEL_MAX)
		end += 1U + message.bytes[end];
	if (end + 5 <= message.size && end + 5 <= sizeof response && message.bytes[end] == 0) {
		size = end + 5; /* the root label, the type and the class */
		response[5] = 1;
		memcpy(response + HEADER_SIZE, message.bytes + HEADER_SIZE, size - HEADER_SIZE);
	}
	dns_port_send(port, &peer, (struct slice){response, size});
}

static void
disconnect(struct relayed_query *query)
{
	poller_close(transport_poller(query->relay->agent->loop.transport), &query->socket);
	channel_close(query->channel);
	query->channel = NULL;
}

static bool
is_refused(const struct relayed_query *query)
{
	return !query->is_loopback &&
	       query->relay->agent->upstreams->access == UPSTREAM_ACCESS_LOOPBACK;
}

/* Without a RESPONSE the query fails, unless it has that of a member. */
static void
finish(struct relayed_query *query, struct slice response)
{
	struct buffer *out = &query->alias;

	if (out->size > 0)
		dns_message_add_answers(out, response, query->size_max);
	else
		text_add(out, response);
	if (out->size > 0 && query->relay->settings->recursor_count > 0)
		out->bytes[3] |= FLAG_RA;
	if (out->size > 0)
		dns_port_send(query->port, &query->peer, buffer_slice(out));
	else
		send_failure(query->port, query->peer, buffer_slice(&query->message),
		             is_refused(query) ? REFUSED : SERVFAIL);
	disconnect(query);
	wakeup_cancel(&query->wakeup);
	LIST_REMOVE(query, link);
	query->relay->query_count--;
	if (query->peer.connection != NULL)
		dns_tcp_release(query->peer.connection);
	buffer_fini(&query->message);
	buffer_fini(&query->marked);
	buffer_fini(&query->alias);
	free(query);
}

static bool
send_udp(struct relayed_query *query, const char *server, struct slice message)
{
	struct socket_addresses to = {0};
	struct address address;

	if (address_parse(server, &address) != SYNOD_OK || !lookup_at_once(&address, &to))
		return false;
	int fd = socket(to.all[0].to.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return false;
	descriptor_set(&query->socket.descriptor, fd);
	return connect(fd, &to.all[0].to.any, to.all[0].size) == 0 &&
	       send(fd, message.bytes, message.size, 0) >= 0 &&
	       poller_watch(transport_poller(query->relay->agent->loop.transport), &query->socket,
	                    EPOLLIN);
}

static bool
send_tcp(struct relayed_query *query, const char *server, struct slice message)
{
	const uint8_t size[] = {(uint8_t)(message.size >> 8), (uint8_t)message.size};

	query->channel =
		channel_dial(query->relay->agent->loop.transport, server, 0, 0, &query->wakeup);
	if (query->channel->state == CHANNEL_CLOSED)
		return false;
	stream_write(query->channel->stream, (struct slice){size, sizeof size});
	channel_send(query->channel, message);
	return true;
}

static void
send_to(struct relayed_query *query, const char *server, const struct buffer *message,
        uint64_t timeout_ms)
{
	bool is_sent = (query->peer.connection != NULL ? send_tcp : send_udp)(
		query, server, buffer_slice(message));

	query->attempts++;
	query->deadline_ms = query->relay->agent->loop.now_ms + (is_sent ? timeout_ms : 0);
	wakeup_by(&query->wakeup, query->deadline_ms);
}

static void
recurse(struct relayed_query *query)
{
	const struct dns_relay_settings *settings = query->relay->settings;

	disconnect(query);
	if (!query->is_recursing)
		query->attempts = 0;
	query->is_recursing = true;
	query->member[0] = '\0';
	if (query->attempts < settings->recursor_count)
		send_to(query, settings->recursors[query->attempts], &query->message, RECURSOR_MS);
	else
		finish(query, (struct slice){NULL, 0});
}

static void
attempt(struct relayed_query *query)
{
	struct agent *agent = query->relay->agent;
	const struct upstream *member =
		query->is_recursing ? NULL
				    : upstreams_choose(agent, UPSTREAM_FOR_DNS, query->member);

	disconnect(query);
	if (is_refused(query) && !upstreams_await_access(agent)) {
		finish(query, (struct slice){nullptr, 0});
	} else if (!is_refused(query) && query->is_foreign &&
	           (member == NULL || member->state > UPSTREAM_SUSPECT ||
	            query->attempts == ATTEMPTS_MAX)) {
		recurse(query);
	} else if (member == NULL && upstreams_best_state(agent) == UPSTREAM_NEW) {
		query->deadline_ms = agent->loop.now_ms + START_POLL_MS;
		wakeup_by(&query->wakeup, query->deadline_ms);
	} else if (member == NULL || query->attempts == ATTEMPTS_MAX) {
		if (member == NULL && upstreams_best_state(agent) == UPSTREAM_READY)
			log_warning("cannot forward a DNS query: set dns on the members to an "
			            "address that this host can reach");
		finish(query, (struct slice){NULL, 0});
	} else {
		memcpy(query->member, member->http, sizeof query->member);
		send_to(query, member->dns,
		        query->marked.size > 0 ? &query->marked : &query->message,
		        (uint64_t)TIMEOUT_MS << query->attempts);
	}
}

static const char *
domain_of(const struct dns_relay *relay)
{
	const char *known = relay->agent->upstreams->domain;

	return known[0] != '\0' ? known : relay->settings->domain;
}

static void
on_response(struct relayed_query *query, struct slice response)
{
	unsigned code = response.bytes[3] & 15U;
	struct buffer own = BUFFER_EMPTY;

	if (query->is_foreign && (code == REFUSED || (code == SERVFAIL && query->is_recursing))) {
		recurse(query);
	} else if (query->is_recursing) {
		finish(query, response);
	} else if (code == SERVFAIL && query->attempts < ATTEMPTS_MAX) {
		attempt(query);
	} else {
		text_add(&own, response);
		if (query->has_added_edns)
			dns_message_remove_edns(&own);
		if (query->relay->settings->recursor_count > 0 &&
		    dns_message_follow_alias(&query->message, buffer_slice(&own),
		                             domain_of(query->relay))) {
			query->alias = own;
			query->is_foreign = true;
			recurse(query);
			return;
		}
		finish(query, buffer_slice(&own));
		buffer_fini(&own);
	}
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
		on_response(query, response);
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

/* A message that cannot be parsed goes unchanged to a member, which refuses it. */
static void
plan(struct relayed_query *query)
{
	const struct dns_relay *relay = query->relay;
	ldns_pkt *packet = relay->settings->only_passing || relay->settings->recursor_count > 0
	                           ? dns_message_parse(buffer_slice(&query->message))
	                           : NULL;

	if (packet == NULL)
		return;
	query->size_max = dns_response_size_limit(packet, query->peer.connection != NULL);
	query->is_foreign = relay->settings->recursor_count > 0 &&
	                    !dns_message_is_below(packet, domain_of(relay));
	query->is_recursing = query->is_foreign && relay->agent->upstreams->domain[0] != '\0' &&
	                      !dns_message_is_below(packet, "arpa");
	if (relay->settings->only_passing) {
		query->has_added_edns = !ldns_pkt_edns(packet);
		dns_message_ask_only_passing(packet, &query->marked);
	}
	ldns_pkt_free(packet);
}

static void
on_query(void *context, struct slice message, const struct dns_peer *peer)
{
	struct dns_relay_listener *listener = context;
	struct dns_relay *relay = listener->relay;

	if (message.size < HEADER_SIZE || (message.bytes[2] & FLAG_RESPONSE) != 0)
		return;
	if (relay->query_count == relay->queries_max) {
		log_warning("refusing DNS queries: %u are in flight", relay->query_count);
		send_failure(&listener->port, *peer, message, SERVFAIL);
		return;
	}
	struct relayed_query *query = check_calloc(1, sizeof *query);
	query->relay = relay;
	query->wakeup = (struct wakeup){.agent = relay->agent, .run = step, .context = query};
	query->port = &listener->port;
	query->peer = *peer;
	query->is_loopback = dns_peer_is_loopback(peer);
	query->socket = (struct watched){DESCRIPTOR_NONE, on_events};
	text_add(&query->message, message);
	plan(query);
	LIST_INSERT_HEAD(&relay->queries, query, link);
	relay->query_count++;
	if (peer->connection != NULL)
		dns_tcp_hold(peer->connection);
	wakeup_now(&query->wakeup);
}

bool
dns_relay_listen(struct dns_relay *relay, const char *address, char why[AGENT_WHY_SIZE])
{
	CHECK(relay->listener_count < ADDRESS_LIST_MAX);
	struct dns_relay_listener *listener = &relay->listeners[relay->listener_count];

	listener->relay = relay;
	listener->port = (struct dns_port){
		.loop = &relay->agent->loop, .on_query = on_query, .context = listener};
	if (dns_port_open(&listener->port, address, why, AGENT_WHY_SIZE) != SYNOD_OK)
		return false;
	relay->listener_count++;
	log_info("DNS on %s", listener->port.address);
	return true;
}

bool
dns_relay_turn(struct dns_relay *relay)
{
	bool has_more = false;

	for (unsigned i = 0; i < relay->listener_count; i++)
		has_more |= dns_port_turn(&relay->listeners[i].port) == 0;
	return has_more;
}

void
dns_relay_close(struct dns_relay *relay)
{
	for (struct relayed_query *query = LIST_FIRST(&relay->queries), *next; query != NULL;
	     query = next) {
		next = LIST_NEXT(query, link);
		finish(query, (struct slice){NULL, 0});
	}
	for (unsigned i = 0; i < relay->listener_count; i++)
		dns_port_close(&relay->listeners[i].port);
}
