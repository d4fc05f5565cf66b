/* Adds a client's address to its requests, and reports a session that has moved. */
#include "server/member/session/location.h"

#include "server/executor/lease_guard.h"
#include "server/member/request/origin.h"
#include "server/member/request/pending.h"
#include "server/member/request/write.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/client_info.h"

static bool
has_client_argument(uint8_t op)
{
	return op == OP_SESSION_OPEN || op == OP_SESSION_RESUME || op == OP_SESSION_LOCATE ||
	       op == OP_LEASE_GRANT;
}

void
location_stamp(struct member *member, const struct client *client, struct request *request)
{
	char name[CLIENT_NAME_MAX + 1], host[ADDRESS_HOST_MAX + 1];
	struct buffer stamp = BUFFER_EMPTY, body = BUFFER_EMPTY;
	struct operation operation;
	struct client_info given;

	/* A body that cannot be decoded is refused later. */
	if (!has_client_argument(request->op) ||
	    request_body_decode(request->op, request->body, &operation, NULL) != SYNOD_OK)
		return;
	given = client_info_decode(operation.client);
	if (client->is_zookeeper)
		given.name = slice_of(member->options.zookeeper.sasl != NULL ? SASL_CLIENT_NAME
		                                                             : "ZooKeeper client");
	client_name_clean(given.name, name);
	origin_client_host(member, client, given.address, host);
	client_info_encode(&stamp, &(struct client_info){slice_of(name), slice_of(host)});
	operation.client = buffer_slice(&stamp);
	request_body_encode(&body, &operation); /* the old body may be in member->body */
	buffer_clear(&member->body);
	buffer_append(&member->body, body.bytes, body.size);
	CHECK(!stamp.failed && !body.failed && !member->body.failed);
	request->body = buffer_slice(&member->body);
	buffer_fini(&stamp);
	buffer_fini(&body);
}

void
location_on_keepalive(struct member *member, struct client *client)
{
	static const uint8_t empty_array[] = {0x90};
	struct request request = {.op = OP_SESSION_LOCATE, .body = {empty_array, 1}};
	struct pending *pending;

	if (!client->has_moved || client->is_locating || client->session == 0 ||
	    member->requests.pending_count >= PENDING_MAX / 2)
		return;
	client->is_locating = true;
	client->in_progress++;
	pending = pending_new(member, 0, OP_SESSION_LOCATE);
	pending->is_silent = true;
	pending->client = client;
	pending->connection = connection_retain(client->connection);
	pending->session = client->session;
	write_on_request(member, pending, &request);
}

void
location_settle(const struct pending *pending)
{
	struct client *client = pending->client;
	bool is_done = pending_has_succeeded(pending);

	if (client == NULL)
		return;
	if (pending->op == OP_SESSION_ATTACH && is_done)
		client->has_moved = pending->control.has_moved;
	if (pending->op != OP_SESSION_LOCATE || !pending->is_silent)
		return;
	client->is_locating = false;
	if (is_done && pending->session == client->session)
		client->has_moved = false;
}
