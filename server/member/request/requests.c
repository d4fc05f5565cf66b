/* Checks each request against the limits of the member and its client, and routes it by kind. */
#include "server/member/request/requests.h"

#include "server/member/feed.h"
#include "server/member/leadership.h"
#include "server/member/placement.h"
#include "server/member/request/about.h"
#include "server/member/request/audit.h"
#include "server/member/request/logins.h"
#include "server/member/request/node_auth.h"
#include "server/member/request/pending.h"
#include "server/member/request/read.h"
#include "server/member/request/read_index.h"
#include "server/member/request/secrets.h"
#include "server/member/request/uncertified.h"
#include "server/member/request/watch.h"
#include "server/member/request/write.h"
#include "server/member/session/keepalives.h"
#include "server/member/session/location.h"
#include "server/member/state.h"
#include "server/member/zookeeper/sasl_logins.h"

/* What a client needs to get out of trouble, and what is counted elsewhere. */
static bool
is_free(uint8_t op)
{
	return op == OP_LOGIN || op == OP_SESSION_ATTACH || op == OP_SESSION_CLOSE ||
	       op == OP_UNWATCH;
}

/* The watches of a gateway's service cache are the member's own, and not a client's. */
static bool
is_of_service_cache(const struct client *client, uint8_t op, uint8_t consistency)
{
	return client->is_gateway && op_class(op) == OP_CLASS_WATCH &&
	       consistency == CONSISTENCY_LOCAL;
}

/* A connection has one such watch, also between its locks.  If it counted, idle clients would use
 * up their user's limit. */
static bool
is_lock_watch(const struct request *request)
{
	struct watch_request watch;
	const char *why;

	return watch_request_decode(request->body, &watch, &why) == SYNOD_OK &&
	       watch.flags == WATCH_LOCKS;
}

/* Returns SYNOD_OK, BUSY or LIMIT.  A write that is refused
 * with anything but BUSY would leave its number unused for ever. */
static int
take_share(struct member *member, struct client *client, const struct request *request,
           bool *is_paid_for, char *why)
{
	uint8_t op = request->op;

	*is_paid_for = op == OP_SESSION_OPEN || (op == OP_WATCH && !is_lock_watch(request));
	if (!is_free(op) && !payers_ask(&client->payers, member->now_ms, why))
		return SYNOD_BUSY;
	if (*is_paid_for &&
	    !payers_take(&client->payers, op == OP_WATCH ? LIMIT_WATCHES : LIMIT_SESSIONS, why))
		return SYNOD_LIMIT;
	return SYNOD_OK;
}

/* A refused ordered read would close its ZooKeeper connection, so those reads have a reserve. */
static bool
has_room(const struct member *member, const struct client *client, const struct request *request)
{
	size_t factor = client->is_zookeeper && request->consistency == CONSISTENCY_ORDERED ? 2 : 1;

	return member->requests.pending_count < factor * PENDING_MAX &&
	       member->requests.pending_bytes + request->body.size <= factor * PENDING_BYTES_MAX;
}

static void
on_request(void *owner, struct client *client, const struct request *arrived)
{
	struct member *member = owner;
	struct request request = *arrived;
	char why[LIMITS_WHY_SIZE];
	struct pending *pending;
	const char *deferral;
	bool is_paid_for = false;
	int error = SYNOD_OK;

	if (op_class(request.op) == OP_CLASS_NONE) {
		clients_answer_error(client, request.xid, SYNOD_UNSUPPORTED, NULL);
		return;
	}
	if (client->is_logging_in) {
		clients_answer_error(client, request.xid, SYNOD_RETRY,
		                     "a LOGIN is in progress: wait for its response");
		return;
	}
	if (request.op == OP_PRESENCE) { /* founding depends on it, so nothing may defer it */
		rejoins_answer_presence(member, client, &request);
		return;
	}
	deferral = logins_defer(member, client, &request);
	if (deferral != NULL) {
		clients_answer_error(client, request.xid, SYNOD_RETRY, deferral);
		return;
	}
	if (!has_room(member, client, &request)) {
		clients_answer_error(client, request.xid, SYNOD_BUSY,
		                     "this member has too many pending requests");
		return;
	}
	if (!is_of_service_cache(client, request.op, request.consistency))
		error = take_share(member, client, &request, &is_paid_for, why);
	if (error) {
		clients_answer_error(client, request.xid, error, why);
		return;
	}
	pending = pending_new(member, request.xid, request.op);
	pending->is_paid_for = is_paid_for;
	pending->client = client;
	client->in_progress++;
	pending->connection = connection_retain(client->connection);
	pending->session = client->session;
	pending->consistency = request.consistency;
	node_auth_stamp(pending, &request);
	pending_set_trace(pending, &request);
	audit_begin(member, pending, &request);
	slow_begin(pending, &request);
	if (watchdog_intercept(member, pending, &request))
		return;
	switch (pending_kind(pending)) {
	case PENDING_WRITE: write_on_request(member, pending, &request); break;
	case PENDING_READ: read_on_request(member, pending, &request); break;
	case PENDING_WATCH: watch_on_request(member, pending, &request); break;
	case PENDING_CONTROL:
		if (request.op == OP_SESSION_ATTACH)
			secrets_on_attach(member, pending, &request);
		else if (request.op == OP_AUTH_ADD)
			node_auth_add(member, pending, &request);
		else
			about_take(member, pending, &request);
	}
}

static void
on_keepalive(void *owner, struct client *client, uint64_t number, const uint64_t *leases,
             unsigned lease_count)
{
	location_on_keepalive(owner, client);
	keepalives_on_client(owner, client, number, leases, lease_count);
}

static void
on_login(void *owner, const struct client *client, int error, const char *why)
{
	audit_login(owner, client, "", NULL, error, why);
}

static int
check_uncertified(void *owner, const char **why)
{
	return uncertified_check(owner, why);
}

static void
on_gone(void *owner, struct client *client)
{
	struct member *member = owner;

	watch_return_shares(client, client->watch_count);
	bindings_forget(&member->bindings, client);
	placement_forget(member->placement, client);
	sasl_logins_forget(member, client);
	/* Its requests go on; their answers are dropped with the connection. */
	if (!client->is_watching)
		return;
	executor_forget(member->executor, client->connection->id);
	feed_count_watchers(member, -1);
}

static uint64_t
away_ms(void *owner)
{
	const struct member *member = owner;
	uint64_t away = leadership_away_ms(member);
	uint64_t stuck = read_index_stuck_ms(member);

	if (member->watchdog.is_shedding && stuck < watchdog_blocked_ms(member))
		stuck = watchdog_blocked_ms(member);
	if (fitness_has_stalled(member) && stuck < AWAY_NOTICE_MS)
		stuck = AWAY_NOTICE_MS;
	return away > stuck ? away : stuck;
}

static uint64_t
members_news(void *owner)
{
	const struct member *member = owner;

	return member->membership.version;
}

const struct clients_handler requests_handler = {
	.on_request = on_request,
	.on_keepalive = on_keepalive,
	.on_upload = keepalives_on_upload,
	.on_login = on_login,
	.check_uncertified = check_uncertified,
	.on_gone = on_gone,
	.on_ping = placement_on_ping,
	.away_ms = away_ms,
	.members_news = members_news,
};
