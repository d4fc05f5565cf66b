/* Stamps a REGISTER with the origin of its client. */
#include "server/member/request/origin.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/address.h"
#include "shared/net/transport_local.h"
#include "shared/protocol/check_nodes.h"

struct host {
	char text[ADDRESS_HOST_MAX + 1]; /* empty: unknown */
	bool is_loopback;
};

/* Copy the host of "HOST", "HOST:PORT" or "[HOST]:PORT". */
static void
strip_port(const char *address, char host[ADDRESS_HOST_MAX + 1])
{
	bool has_brackets = address[0] == '[';
	bool is_bare_ipv6 = !has_brackets && strchr(address, ':') != strrchr(address, ':');

	address += has_brackets;
	snprintf(host, ADDRESS_HOST_MAX + 1, "%.*s",
	         (int)strcspn(address, has_brackets   ? "]"
	                               : is_bare_ipv6 ? ""
	                                              : ":"),
	         address);
}

/* Return the numeric host of ADDRESS in canonical form, without a zone. */
static struct host
numeric_host(const char *address)
{
	struct host host = {.is_loopback = strcmp(address, TRANSPORT_LOCAL_PEER) == 0};
	char text[ADDRESS_HOST_MAX + 1];
	struct in6_addr six;
	uint8_t four[4];

	strip_port(address, text);
	text[strcspn(text, "%")] = '\0';
	if (inet_pton(AF_INET6, text, &six) == 1) {
		if (!IN6_IS_ADDR_V4MAPPED(&six)) {
			host.is_loopback = IN6_IS_ADDR_LOOPBACK(&six);
			inet_ntop(AF_INET6, &six, host.text, sizeof host.text);
			return host;
		}
		memcpy(four, six.s6_addr + 12, sizeof four);
	} else if (inet_pton(AF_INET, text, four) != 1) {
		return host;
	}
	host.is_loopback = four[0] == 127;
	inet_ntop(AF_INET, four, host.text, sizeof host.text);
	return host;
}

static struct host
supplied_host(struct slice address)
{
	char text[ADDRESS_HOST_MAX + 1];

	snprintf(text, sizeof text, "%.*s", (int)address.size, (const char *)address.bytes);
	return numeric_host(text);
}

/*
 * Return the host of CLIENT, or of the gateway's caller in SUPPLIED.  *IS_DIRECT is false if only a
 * remote peer vouches for it: such an address never means this member's own host.
 *
 * A gateway is remote when it has failed over to another member.  It then shows a member's
 * certificate, or access control is disabled and every client is an administrator.
 */
static struct host
host_of(const struct member *member, const struct client *client, struct slice supplied,
        bool *is_direct)
{
	struct stream *stream = client->connection->stream;
	char peer[MEMBER_ADDRESS_MAX + 1];

	*is_direct = true;
	if (supplied.size > 0) {
		struct host host = supplied_host(supplied);

		if (stream_is_in_process(stream))
			return host;
		if (!client->is_gateway && catch_up_requires_login(member))
			return (struct host){0};
		if (!host.is_loopback) {
			*is_direct = false;
			return host;
		}
	}
	stream->ops->peer_address(stream, peer, sizeof peer);
	return numeric_host(peer);
}

void
origin_peer_host(const struct client *client, char text[ADDRESS_HOST_MAX + 1])
{
	struct stream *stream = client->connection->stream;
	char peer[MEMBER_ADDRESS_MAX + 1];
	struct host host;

	stream->ops->peer_address(stream, peer, sizeof peer);
	host = numeric_host(peer);
	memcpy(text, host.text, sizeof host.text);
}

void
origin_client_host(const struct member *member, const struct client *client, struct slice supplied,
                   char text[ADDRESS_HOST_MAX + 1])
{
	bool is_direct;
	struct host host = host_of(member, client, supplied, &is_direct);

	if (host.text[0] == '\0') /* a false claim does not hide the client */
		origin_peer_host(client, text);
	else
		memcpy(text, host.text, sizeof host.text);
}

/* Return this member's address for peers.  A member that was removed has none. */
static const char *
own_address(const struct member *member)
{
	const struct member_identity *self = member_find(member, member->identity.self);

	return self != NULL && self->address[0] != '\0' ? self->address : "127.0.0.1";
}

static bool
is_own_host(const struct member *member, const struct host *host)
{
	struct host peers = numeric_host(own_address(member));
	struct host clients =
		numeric_host(member->options.advertise != NULL ? member->options.advertise
	                                                       : member->clients_listen);

	return host->is_loopback ||
	       (host->text[0] != '\0' &&
	        (strcmp(host->text, peers.text) == 0 || strcmp(host->text, clients.text) == 0));
}

/* Does OPERATION set a check node other than the marker of a TTL check? */
static bool
defines_probe(const struct operation *operation)
{
	struct check_node_change changes[CHECK_CHANGES_MAX];
	const char *why = NULL;
	uint32_t count = 0;

	if (check_changes_decode(operation->checks, changes, &count, &why) != SYNOD_OK)
		return true;
	for (uint32_t i = 0; i < count; i++)
		if (changes[i].action == CHECK_NODE_SET && changes[i].lease == 0)
			return true;
	return false;
}

/* The origin decides what a probe may reach, so a gateway must name its caller.  The member's own
 * tasks have none, and set only markers. */
static bool
lacks_caller(const struct client *client, const struct operation *operation)
{
	return stream_is_in_process(client->connection->stream) && operation->address.size == 0 &&
	       defines_probe(operation);
}

void
origin_stamp(struct member *member, const struct client *client, struct request *request)
{
	struct condition conditions[CONDITIONS_MAX];
	struct operation operation;
	struct host host = {0};
	bool is_direct = false;

	if (operation_decode(OP_REGISTER, request->body, &operation, NULL) != SYNOD_OK)
		return; /* the leader refuses it */
	if (!lacks_caller(client, &operation))
		host = host_of(member, client, operation.address, &is_direct);
	operation.member = (struct slice){NULL, 0};
	if (is_direct && is_own_host(member, &host)) {
		strip_port(own_address(member), host.text);
		operation.member = slice_of(member->name);
	}
	operation.address = slice_of(host.text);
	for (uint32_t i = 0; i < operation.condition_count; i++)
		condition_next(&operation.conditions, &conditions[i]);
	buffer_clear(&member->body);
	operation_encode(&member->body, &operation, conditions);
	CHECK(!member->body.failed);
	request->body = buffer_slice(&member->body);
}
