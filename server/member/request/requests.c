/* Requests of clients: checked, then proposed, forwarded, read or answered. */
#include "server/member/request/requests.h"

#include <sodium.h>
#include <string.h>

#include "server/executor/lease_guard.h"
#include "server/member/addresses.h"
#include "server/member/changes.h"
#include "server/member/feed.h"
#include "server/member/leadership.h"
#include "server/member/levels.h"
#include "server/member/placement.h"
#include "server/member/proposals.h"
#include "server/member/request/about.h"
#include "server/member/request/audit.h"
#include "server/member/request/forward.h"
#include "server/member/request/logins.h"
#include "server/member/request/node_auth.h"
#include "server/member/request/origin.h"
#include "server/member/request/pending.h"
#include "server/member/request/reads.h"
#include "server/member/request/rejoins.h"
#include "server/member/request/slow.h"
#include "server/member/request/turns.h"
#include "server/member/request/watch_shares.h"
#include "server/member/session/keepalives.h"
#include "server/member/session/location.h"
#include "server/member/state.h"
#include "server/member/zookeeper/sasl_logins.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/path.h"

/* A follower applies chosen values without delay for this long after an ordered read. */
#define ORDERED_READS_MS 1000

#define NO_SESSION       "this connection has no session: open or attach one"

/* The body with the hash of the secret in place of the secret, which is nowhere written down, and
 * the user that the client has proven to be in place of whom it names. */
static int
hash_secret(struct slice secret, uint8_t hash[32])
{
	if (secret.size < SESSION_SECRET_MIN || secret.size > SESSION_SECRET_MAX)
		return SYNOD_BAD_ARGUMENT;
	crypto_generichash(hash, 32, secret.bytes, secret.size, NULL, 0);
	return SYNOD_OK;
}

static bool
has_secret(uint8_t op)
{
	return op == OP_SESSION_OPEN || op == OP_SESSION_RESUME || op == OP_MEMBER_ADD ||
	       op == OP_JOIN;
}

static int
hide_secret(struct member *member, const struct pending *pending, struct request *request)
{
	char login[ACCESS_LOGIN_MAX + 1];
	struct operation operation;
	uint8_t hash[32];
	int error = request_body_decode(request->op, request->body, &operation, NULL);

	if (!error)
		error = hash_secret(operation.secret, hash);
	if (error)
		return error;
	operation.secret = (struct slice){hash, sizeof hash};
	operation.user = (struct slice){NULL, 0};
	if (request->op == OP_SESSION_RESUME)
		bindings_expect(&member->bindings, pending->client, operation.owner);
	if (request->op == OP_SESSION_OPEN || request->op == OP_SESSION_RESUME)
		operation.user = pending_user(pending).size > 0
		                         ? logins_for_session(member, pending, login)
		                         : sasl_logins_session_owner(member, pending->client);
	buffer_clear(&member->body);
	request_body_encode(&member->body, &operation);
	request->body = buffer_slice(&member->body);
	return SYNOD_OK;
}

/* Return true if members of an earlier release refuse a write to PATH when they apply it. */
static bool
is_reserved_at_level(const struct member *member, struct slice path)
{
	return member->level == 0 ? path_is_reserved(path)
	                          : member->level == 1 && check_is_checkers_path(path);
}

static bool
writes_reserved(const struct member *member, struct cursor operations, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		struct operation operation;

		operation_next(&operations, &operation);
		if (op_class(operation.op) == OP_CLASS_WRITE &&
		    is_reserved_at_level(member, operation.path))
			return true;
	}
	return false;
}

static int
check_transaction(const struct member *member, struct slice body)
{
	struct transaction transaction;
	int error = transaction_decode_at(member->level, body, &transaction, NULL);

	if (error == SYNOD_OK && member->level < 2 &&
	    (writes_reserved(member, transaction.then_operations, transaction.then_count) ||
	     writes_reserved(member, transaction.else_operations, transaction.else_count)))
		error = SYNOD_RESERVED;
	return error;
}

int
requests_check_write(const struct member *member, const struct request *request)
{
	struct operation operation;
	int error;

	if (request->op == OP_TXN)
		return check_transaction(member, request->body);
	if (op_row(request->op)->word == NULL) /* the namespace looks at what they say itself */
		return changes_check(member, request);
	error = operation_decode_at(member->level, request->op, request->body, &operation, NULL);
	/* They would have the session of the request contend. */
	if (error == SYNOD_OK && member->level == 0 && operation.lease != 0 &&
	    (request->op == OP_ACQUIRE || request->op == OP_RELEASE))
		error = SYNOD_UNSUPPORTED;
	if (error == SYNOD_OK && is_reserved_at_level(member, operation.path))
		error = SYNOD_RESERVED;
	return error;
}

static void
forward_write(struct member *member, struct pending *pending, const struct request *request)
{
	struct request forwarded = *request;
	struct buffer encoded;

	if (!level_has(member->level, RULE_TRACE_CONTEXT))
		forwarded.trace = (struct slice){NULL, 0};
	buffer_clear(&member->scratch);
	CHECK(request->body.size > 0);
	request_encode(&member->scratch, &forwarded);
	/* forward_request() uses the scratch buffer too: move the bytes aside. */
	encoded = member->scratch;
	member->scratch = BUFFER_EMPTY;
	forward_request(member, pending, buffer_slice(&encoded));
	buffer_fini(&encoded);
}

static bool
is_unapplied(const struct member *member, uint64_t slot)
{
	return slot > member->applied && slot <= member->view.length;
}

/*
 * The leader keeps the owner of a SASL client's session from ending it.  Another owner in the
 * replicated state would do that too, but members of earlier releases could not resume the session.
 * The id of a session is the slot that opened it.
 */
static void
propose_write(struct member *member, struct pending *pending, const struct request *request)
{
	int refusal = requests_check_write(member, request);
	struct operation revoke;

	if (request->op == OP_REVOKE && member->access.is_enabled &&
	    request_body_decode(OP_REVOKE, request->body, &revoke, NULL) == SYNOD_OK &&
	    revoke.is_session) {
		if (is_unapplied(member, revoke.owner) || is_unapplied(member, pending->session)) {
			pending_fail(member, pending, SYNOD_RETRY, NULL);
			return;
		}
		if (lease_guard_protects(executor_lease_guard(member->executor), pending->session,
		                         revoke.owner))
			refusal = SYNOD_DENIED;
	}
	proposals_add_write(member, pending, request, refusal);
}

static void
carry_out_forwarded(struct member *member, struct pending *pending, const struct request *request)
{
	if (member_leads(member))
		propose_write(member, pending, request);
	else
		pending_fail(member, pending, SYNOD_RETRY, NULL);
}

/* A lease counts against the limit of sessions.  A refused write must still use up its number, so
 * the refusal travels through the log. */
static void
pay_for_lease(struct member *member, struct pending *pending, struct request *request)
{
	char why[LIMITS_WHY_SIZE];

	pending->is_paid_for = payers_take(&pending->client->payers, LIMIT_SESSIONS, why);
	if (pending->is_paid_for)
		return;
	buffer_clear(&member->body);
	command_encode_refused_grant(&member->body, why);
	request->body = buffer_slice(&member->body);
}

void
requests_carry_out(struct member *member, struct pending *pending, struct request *request)
{
	/* Members of the release before would not know what to do with it in their logs. */
	int error = levels_check(member, request);
	char why[256];

	if (error) {
		pending_fail(member, pending, error,
		             error == SYNOD_RETRY ? NULL : levels_refusal(member, request));
		return;
	}
	if (request->op == OP_REJOIN && !rejoins_admit(member, pending, request))
		return;
	if ((request->op == OP_JOIN || request->op == OP_REJOIN) && member_leads(member) &&
	    !addresses_allow_join(member, why, sizeof why)) {
		pending_fail(member, pending, SYNOD_CHANGING, why);
		return;
	}
	if (pending->origin != 0) {
		carry_out_forwarded(member, pending, request);
		return;
	}
	if ((op_class(request->op) == OP_CLASS_WRITE || request->op == OP_SESSION_LOCATE) &&
	    pending->session == 0) {
		pending_fail(member, pending, SYNOD_SESSION_ENDED, NO_SESSION);
		return;
	}
	if (request->op == OP_SESSION_RESUME && pending->client->session != 0) {
		pending_fail(member, pending, SYNOD_BAD_ARGUMENT,
		             "this connection already has a session: resume on a new connection");
		return;
	}
	error = has_secret(request->op) ? hide_secret(member, pending, request) : SYNOD_OK;
	if (error) {
		pending_fail(member, pending, error,
		             "the session secret must be 16 to 64 bytes long");
		return;
	}
	location_stamp(member, pending->client, request);
	if (request->op == OP_REGISTER)
		origin_stamp(member, pending->client, request);
	if (request->op == OP_LEASE_GRANT && member->level >= 2)
		pay_for_lease(member, pending, request);
	if (member_leads(member))
		propose_write(member, pending, request);
	else
		forward_write(member, pending, request);
}

/* Events reach the clients of a follower as soon as it knows what is chosen: the leader is asked to
 * tell that at once, as long as there are any who wait for them. */
static void
set_watchers(struct member *member, unsigned count)
{
	struct paxos_event event = {.type = EVENT_WATCHED, .watched = count > 0};
	bool was_watched = member->requests.watcher_count > 0;

	member->requests.watcher_count = count;
	if (event.watched != was_watched)
		member_step(member, &event);
}

/*
 * An ordered read may wait for a write whose slot this member does not know, so it needs chosen
 * values as promptly as a watch does.  The request for a read index tells the leader at once.
 */
static void
expect_ordered_reads(struct member *member)
{
	bool is_first = member->requests.ordered_until_ms == 0;

	member->requests.ordered_until_ms = member->now_ms + ORDERED_READS_MS;
	if (!is_first)
		return;
	set_watchers(member, member->requests.watcher_count + 1);
	if (member->view.role == ROLE_FOLLOWER)
		reads_ask_for(member, NULL);
}

void
requests_tick(struct member *member)
{
	if (member->requests.ordered_until_ms == 0 ||
	    member->now_ms < member->requests.ordered_until_ms)
		return;
	member->requests.ordered_until_ms = 0;
	set_watchers(member, member->requests.watcher_count - 1);
}

/* Without a session there are no writes to follow, and the read only waits for its revision. */
static void
take_ordered(struct member *member, struct pending *pending, const struct request *request)
{
	if (pending->session == 0 && request->after_seq != 0) {
		pending_fail(member, pending, SYNOD_SESSION_ENDED, NO_SESSION);
		return;
	}
	pending->index = request->at_least;
	pending->after_seq = request->after_seq;
	pending->is_ordered = pending->session != 0;
	expect_ordered_reads(member);
	feed_read(member, pending);
}

static void
note_watcher(struct member *member, struct client *client)
{
	if (client->is_watching)
		return;
	client->is_watching = true;
	set_watchers(member, member->requests.watcher_count + 1);
}

/* Check the body of a read.  *WATCHES: the path watches that it might set. */
static int
check_read(const struct request *request, unsigned *watches, const char **why)
{
	struct transaction transaction;
	struct operation operation;
	int error;

	*watches = 0;
	if (request->op == OP_PATH_WATCH)
		return watch_shares_decode(request->body, watches, why);
	if (request->op == OP_READ_TXN)
		return read_transaction_decode(request->body, &transaction, why);
	error = operation_decode(request->op, request->body, &operation, why);
	if (error == SYNOD_OK && (operation.flags & OP_WITH_WATCH) != 0)
		*watches = 1;
	return error;
}

/* Returns false if PENDING has failed.  As in expect_ordered_reads(), tell the leader at once. */
static bool
expect_path_watches(struct member *member, struct pending *pending, unsigned count)
{
	bool is_first = member->requests.watcher_count == 0;

	if (!watch_shares_take(member, pending, count))
		return false;
	note_watcher(member, pending->client);
	if (is_first && member->view.role == ROLE_FOLLOWER)
		reads_ask_for(member, NULL);
	return true;
}

static void
take_read(struct member *member, struct pending *pending, const struct request *request)
{
	const char *why = NULL;
	unsigned watches;
	int error = check_read(request, &watches, &why);

	if (error) {
		pending_fail(member, pending, error, why);
		return;
	}
	if (watches > 0 && !expect_path_watches(member, pending, watches))
		return;
	pending_set_body(member, pending, request->body.bytes, request->body.size);
	switch (request->consistency) {
	case CONSISTENCY_LINEARIZABLE:
		if (PLANTED(READ_TXN_UNCONFIRMED) && request->op == OP_READ_TXN)
			break;
		reads_add(member, pending);
		return;
	case CONSISTENCY_AT_LEAST: pending->index = request->at_least; break;
	case CONSISTENCY_ORDERED: take_ordered(member, pending, request); return;
	case CONSISTENCY_LOCAL:
		pending->stale_ms = paxos_stale_ms(member->paxos, member->now_ms);
		if (pending->stale_ms > STALE_UNKNOWN_MS)
			pending->stale_ms = STALE_UNKNOWN_MS;
		break;
	default:
		pending_fail(member, pending, SYNOD_BAD_ARGUMENT, "unknown consistency level");
		return;
	}
	feed_read(member, pending);
}

/* Does WATCH begin with a revision of which this member knows that it is not in the future, and
 * with nothing of the present? */
static bool
begins_in_the_past(const struct member *member, const struct watch_request *watch)
{
	return watch->from != 0 && watch->from <= feed_chosen_revision(member) + 1 &&
	       (watch->flags & WATCH_INITIAL) == 0;
}

/*
 * Started at a confirmed index, so that a member that lags does not take what the
 * client was told elsewhere for the future.  There is nothing to confirm of the
 * past, but the state in place of history that was trimmed must not be older than
 * what the client has seen.  From here on answers to this connection go through the executor.
 */
static void
take_watch(struct member *member, struct pending *pending, const struct request *request)
{
	struct watch_request watch;
	const char *why = NULL;
	int error = SYNOD_OK;

	if (request->op == OP_WATCH)
		error = watch_request_decode(request->body, &watch, &why);
	if (error) {
		pending_fail(member, pending, error, why);
		return;
	}
	pending_set_body(member, pending, request->body.bytes, request->body.size);
	pending->order = ++pending->client->watch_requests;
	if (request->op == OP_UNWATCH) {
		feed_read(member, pending);
		return;
	}
	note_watcher(member, pending->client);
	pending->is_starting = true;
	atomic_fetch_add(&pending->client->starting, 1);
	if (begins_in_the_past(member, &watch) && !catch_up_awaits_leader(member)) {
		pending->index =
			watch.from - 1 > request->at_least ? watch.from - 1 : request->at_least;
		feed_read(member, pending);
		return;
	}
	pending->index = request->at_least; /* if it starts without a confirmed index */
	reads_add(member, pending);
}

static void
take_attach(struct member *member, struct pending *pending, const struct request *request)
{
	struct operation attach;
	struct {
		uint8_t hash[32];
		char host[ADDRESS_HOST_MAX + 1];
	} body;

	if (request_body_decode(OP_SESSION_ATTACH, request->body, &attach, NULL)) {
		pending_fail(member, pending, SYNOD_BAD_MESSAGE,
		             "SESSION_ATTACH requires [session, secret]");
		return;
	}
	pending->session = attach.owner;
	if (hash_secret(attach.secret, body.hash)) {
		pending_fail(member, pending, SYNOD_WRONG_SECRET, NULL);
		return;
	}
	origin_peer_host(pending->client, body.host);
	pending_set_body(member, pending, &body, sizeof body.hash + strlen(body.host));
	reads_add(member, pending);
}

/* ---- what a client may have ---- */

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

/* SYNOD_OK; or an error that the library of every version takes well: a write that is refused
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

void
requests_settle(struct member *member, struct pending *pending)
{
	struct client *client = pending->client;
	bool is_done = pending->outcome.is_known && pending->outcome.error == SYNOD_OK;

	if (client && pending->returns_share && client->watch_count > 0) {
		client->watch_count--;
		payers_give(&client->payers, LIMIT_WATCHES);
	}
	watch_shares_settle(member, pending);
	location_settle(pending);
	if (!pending->is_paid_for)
		return;
	if (pending->op == OP_WATCH && is_done && !client->is_gone)
		client->watch_count++;
	else if (pending->op == OP_WATCH)
		payers_give(&client->payers, LIMIT_WATCHES);
	else if (is_done)
		limits_begin_session(clients_limits(member->clients), pending->outcome.session,
		                     &client->payers);
	else
		payers_give(&client->payers, LIMIT_SESSIONS);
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
	enum op_class class = op_class(request.op);
	char why[LIMITS_WHY_SIZE];
	struct pending *pending;
	const char *deferral;
	bool is_paid_for = false;
	int error = SYNOD_OK;

	if (class == OP_CLASS_NONE) {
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
	if (request.op == OP_SESSION_ATTACH)
		take_attach(member, pending, &request);
	else if (request.op == OP_AUTH_ADD)
		node_auth_add(member, pending, &request);
	else if (op_is_logged(request.op))
		turns_take(member, pending, &request);
	else if (class == OP_CLASS_READ)
		take_read(member, pending, &request);
	else if (class == OP_CLASS_WATCH)
		take_watch(member, pending, &request);
	else
		about_take(member, pending, &request);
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

static void
on_gone(void *owner, struct client *client)
{
	struct member *member = owner;

	for (; client->watch_count > 0; client->watch_count--)
		payers_give(&client->payers, LIMIT_WATCHES);
	bindings_forget(&member->bindings, client);
	placement_forget(member->placement, client);
	sasl_logins_forget(member, client);
	/* Its requests go on; their answers are dropped with the connection. */
	if (!client->is_watching)
		return;
	executor_forget(member->executor, client->connection->id);
	set_watchers(member, member->requests.watcher_count - 1);
}

static uint64_t
away_ms(void *owner)
{
	const struct member *member = owner;
	uint64_t away = paxos_away_ms(member->paxos, member->now_ms);
	uint64_t stuck = reads_stuck_ms(member);

	if (member->watchdog.is_shedding && stuck < watchdog_blocked_ms(member))
		stuck = watchdog_blocked_ms(member);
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
	.on_gone = on_gone,
	.on_ping = placement_on_ping,
	.away_ms = away_ms,
	.members_news = members_news,
};
