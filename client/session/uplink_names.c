/* The uplink: resolving the endpoints' names ahead of time, and doubting remembered addresses. */
#include "client/session/uplink_internal.h"
#include "shared/base/error.h"
#include "shared/net/lookup.h"

#define FIRST_REFRESH_US 1000000 /* a short-lived client needs none */
#define REFRESH_US       300000000

/* Return false if CONNECTION has reached no socket of a real network. */
static bool
peer_number(const struct uplink *uplink, const struct connection *connection,
            struct address_number *number)
{
	struct address address;

	if (connection == NULL || uplink->clock != clock_real() ||
	    stream_is_in_process(connection->stream))
		return false;
	connection->stream->ops->peer_address(connection->stream, number->text,
	                                      sizeof number->text);
	return address_parse(number->text, &address) == SYNOD_OK && address.is_number;
}

void
uplink_note_address(struct uplink *uplink, uint64_t now_us)
{
	struct address_number number;

	if (!peer_number(uplink, uplink->connection, &number))
		return;
	lookup_note_handshake(endpoints_at(uplink->endpoints, uplink->index), number.text, true);
	if (uplink->refresh_us > now_us + FIRST_REFRESH_US)
		uplink->refresh_us = now_us + FIRST_REFRESH_US;
}

void
uplink_refresh_names(struct uplink *uplink, uint64_t now_us)
{
	if (uplink->refresh_us == UINT64_MAX)
		return;
	uplink->refresh_us = now_us + REFRESH_US;
	for (unsigned i = 0; i < endpoints_count(uplink->endpoints); i++)
		if (!endpoints_is_retired(uplink->endpoints, i))
			lookup_refresh(endpoints_at(uplink->endpoints, i), LOOKUP_FOR_DIAL);
}

const char *
uplink_doubt_address(const struct uplink *uplink, const struct uplink_attempt *attempt)
{
	const char *endpoint = endpoints_at(uplink->endpoints, attempt->index);
	struct socket_addresses unused;
	struct address_number number;
	struct lookup_state state;
	struct address address;

	if (!peer_number(uplink, attempt->connection, &number) ||
	    !lookup_inspect(endpoint, number.text, &state) ||
	    address_parse(endpoint, &address) != SYNOD_OK || lookup_at_once(&address, &unused))
		return NULL;
	if (!state.has_number)
		return "the host name has a new address, which has not responded yet";
	/* Without name servers, a new client can do no better than the last answer. */
	if (state.failure != NULL)
		return uplink->knows_cluster || state.is_absent ||
		                       state.finished_us < uplink->down_since_us
		               ? state.failure
		               : NULL;
	return state.finished_us < uplink->down_since_us
	               ? "waiting for the name server to confirm the address"
	               : NULL;
}
