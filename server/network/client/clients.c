/* Clients: connections of applications, greeted, bounded, and told apart. */
#include "server/network/client/clients.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "server/base/ip_network.h"
#include "server/base/log.h"
#include "server/network/client/throttle.h"
#include "server/network/greeting.h"
#include "server/network/listening.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/hash_map.h"
#include "shared/net/budget.h"
#include "shared/protocol/fields.h"
#include "shared/protocol/login.h"

#define REFUSED_LOG_MS 1000

/* A connection whose login has ended gets this long to receive its outstanding responses. */
#define LOGIN_END_MS 1000

/* A slow request counts as still arriving for this long after its last progress. */
#define SLOW_UPLOAD_MS 2000

/* A connection is checked this many times per idle timeout. */
#define IDLE_CHECKS 16

/* A tick visits this many connections, or one in SLICES_MAX if that is more. */
#define SLICE_MIN  512
#define SLICES_MAX 50

/* So many may be silent at first, however few connections there may be. */
#define SILENT_MIN 64

/* Connections that are being told that there are too many; more are closed without a word. */
#define TURNED_AWAY_MAX 256

/* About the memory of a request in progress, without its body. */
#define REQUEST_BYTES 768
#define REQUESTS_FREE 8 /* they are charged in steps of so many */

struct entry {
	struct client client; /* first: the member's handle is ours */
	struct clients *clients;
	struct hash_entry by_id;
	bool is_counted;    /* among connections_max */
	bool is_silent;     /* it has not greeted yet, and is in that list */
	uint64_t silent_ms; /* since when */
	TAILQ_ENTRY(entry) by_silence;
	bool is_logged; /* its refusal */
	struct throttled throttled;
	size_t charged;         /* for its requests: shared/net/budget.h */
	bool wants_away_notice; /* requested by a PING */
	TAILQ_ENTRY(entry) by_check;
	uint64_t check_ms; /* of the next check for idleness */
};

/* Unsolicited PONGs, sent a slice of the clients at a time. */
struct notices {
	struct client *next; /* NULL: all have been notified */
	uint64_t members;    /* the version of the member list at the last tick */
	bool is_away;        /* at the last tick */
	bool is_for_all;     /* otherwise only for those with wants_away_notice */
};

struct zookeeper_port {
	struct clients_zookeeper_options options;
	struct connection_listener listener;
	char address[MEMBER_ADDRESS_MAX + 1]; /* empty: there is no such port */
	unsigned count;                       /* its part of clients->count */
	bool is_listening;
};

struct clients {
	struct clients_options options;
	struct connection_listener listener;
	char address[MEMBER_ADDRESS_MAX + 1];
	struct zookeeper_port zookeeper;
	struct client *first;  /* all, those that are gone included */
	struct hash_map by_id; /* of the connection */
	unsigned count;        /* connected and counted */
	unsigned turned_away_count;
	uint64_t now_ms;            /* of the last call that told */
	TAILQ_HEAD(, entry) checks; /* all, by check_ms */
	uint64_t logins_end_ms;     /* when to close the connections of ended logins; 0: none */
	struct notices notices;
	struct buffer scratch;
	uint64_t leases[KEEPALIVE_LEASES_MAX]; /* of the keepalive that is being read */
	struct limits *limits;
	struct throttle throttle;   /* for ZooKeeper clients */
	TAILQ_HEAD(, entry) silent; /* in the order in which they came */
	unsigned silent_count;
	struct refusal_log refusals;
	unsigned refused_count; /* for want of descriptors, since that was last logged */
	uint64_t refused_logged_ms;
	bool is_closing;
	bool is_unheard; /* the listener is gone */
};

/* ---- the table ---- */

static struct entry *
entry_of(struct client *client)
{
	return (struct entry *)client;
}

static void
charge_requests(struct entry *entry)
{
	const struct client *client = &entry->client;
	size_t count = client->in_progress - (client->in_progress % REQUESTS_FREE);
	size_t bytes = client->request_bytes - (client->request_bytes % BUDGET_UNIT);

	budget_charge(client->connection->stream, BUDGET_REQUESTS, &entry->charged,
	              (count * REQUEST_BYTES) + bytes + entry->throttled.requests.size);
}

static void
schedule_check(struct clients *clients, struct entry *entry)
{
	entry->check_ms = clients->now_ms + 1 + clients->options.idle_ms / IDLE_CHECKS;
	TAILQ_INSERT_TAIL(&clients->checks, entry, by_check);
}

static void
link_entry(struct clients *clients, struct entry *entry)
{
	struct client *client = &entry->client;

	hash_map_insert(&clients->by_id, &entry->by_id, hash_integer(client->connection->id));
	client->next = clients->first;
	if (client->next != NULL)
		client->next->previous = client;
	clients->first = client;
	schedule_check(clients, entry);
}

static void
free_entry(struct entry *entry)
{
	struct client *client = &entry->client;
	struct clients *clients = entry->clients;

	hash_map_remove(&clients->by_id, &entry->by_id);
	TAILQ_REMOVE(&clients->checks, entry, by_check);
	if (clients->notices.next == client)
		clients->notices.next = client->next;
	if (client->next != NULL)
		client->next->previous = client->previous;
	if (client->previous != NULL)
		client->previous->next = client->next;
	else
		clients->first = client->next;
	payers_release(&client->payers);
	admission_release(client->admission);
	identities_release(client->identities);
	budget_charge(client->connection->stream, BUDGET_REQUESTS, &entry->charged, 0);
	connection_release(client->connection);
	free(entry);
}

struct client *
clients_find(struct clients *clients, uint64_t connection_id)
{
	struct entry *entry = HASH_ITEM(hash_map_find(&clients->by_id, hash_integer(connection_id)),
	                                struct entry, by_id);

	return entry != NULL && !entry->client.is_gone ? &entry->client : NULL;
}

unsigned
clients_count(const struct clients *clients)
{
	return clients->count;
}

unsigned
clients_zookeeper_count(const struct clients *clients)
{
	return clients->zookeeper.count;
}

struct client *
clients_first(const struct clients *clients)
{
	return clients->first;
}

/* ---- those that have not greeted ---- */

static void
leave_silence(struct entry *entry)
{
	struct clients *clients = entry->clients;

	if (!entry->is_silent)
		return;
	TAILQ_REMOVE(&clients->silent, entry, by_silence);
	entry->is_silent = false;
	clients->silent_count--;
}

/* Whoever means it greets within a few round trips: a crowd that does not must not take the places
 * of others for as long as a greeting may take. */
static void
enter_silence(struct entry *entry)
{
	struct clients *clients = entry->clients;
	unsigned most = clients->options.connections_max / 2;

	entry->is_silent = true;
	entry->silent_ms = clients->now_ms;
	TAILQ_INSERT_TAIL(&clients->silent, entry, by_silence);
	clients->silent_count++;
	if (clients->silent_count > (most > SILENT_MIN ? most : SILENT_MIN)) {
		struct entry *oldest = TAILQ_FIRST(&clients->silent);

		leave_silence(oldest);
		connection_close(oldest->client.connection);
	}
}

/* ---- frames ---- */

static const char *
refusal_subject(const struct client *client)
{
	return client->is_zookeeper ? "refused a ZooKeeper client" : "refused a client";
}

static void
refuse(struct entry *entry, int error, const char *why)
{
	struct clients *clients = entry->clients;

	refusal_log(&clients->refusals, clients->now_ms, refusal_subject(&entry->client),
	            entry->client.connection, error, why);
	entry->is_logged = true;
	connection_refuse(entry->client.connection, error, why);
}

bool
clients_become(struct clients *clients, struct client *client, const char *user,
               struct admission *admission)
{
	char why[LIMITS_WHY_SIZE];
	struct payers payers = {0};

	admission_release(client->admission);
	client->admission = admission;
	snprintf(client->user, sizeof client->user, "%.*s", ACCESS_NAME_MAX, user);
	if (strcmp(user, ACCESS_ENSEMBLE) == 0 ||
	    (client->is_gateway && strcmp(user, LOGIN_USER_DNS) == 0)) {
		payers_give(&client->payers, LIMIT_CONNECTIONS);
		payers_release(&client->payers);
		return true;
	}
	if (user[0] == '\0' || client->payers.user != NULL)
		return true;
	payers.user = limits_user(clients->limits, user);
	if (!payers_take(&payers, LIMIT_CONNECTIONS, why)) {
		payers_release(&payers);
		refuse(entry_of(client), SYNOD_BUSY, why);
		return false;
	}
	client->payers.user = payers.user;
	return true;
}

struct limits *
clients_limits(const struct clients *clients)
{
	return clients->limits;
}

/* A gateway in this process checks its own clients. */
static bool
is_from_network(struct stream *stream)
{
	char address[MEMBER_ADDRESS_MAX + 1];

	stream->ops->peer_address(stream, address, sizeof address);
	return !stream_is_in_process(stream) && !ip_endpoint_is_loopback(address);
}

/* Whom its certificate names; a name that no user can have says nothing. */
static bool
take_user(struct clients *clients, struct client *client)
{
	struct proof proof;

	connection_proof(client->connection, &proof);
	client->is_uncertified = !proof.is_member && proof.name[0] == '\0' &&
	                         is_from_network(client->connection->stream);
	if (proof.is_member)
		snprintf(proof.name, sizeof proof.name, "%s", ACCESS_ENSEMBLE);
	else if (!access_name_is_good(slice_of(proof.name), NULL))
		proof.name[0] = '\0';
	if (client->is_zookeeper && proof.name[0] == '\0' &&
	    clients->zookeeper.options.user != NULL)
		return clients_become(clients, client, clients->zookeeper.options.user, NULL);
	return clients_become(clients, client, proof.name, NULL);
}

/* What is in progress was asked before, and may be the very change of a password: its answer goes
 * first. */
static void
end_login(struct client *client)
{
	const char *why = admission_end(client->admission);

	if (why != NULL && client->in_progress == 0 && !client->is_gone &&
	    !client->connection->is_closing)
		refuse(entry_of(client), SYNOD_WRONG_LOGIN, why);
}

void
clients_end_logins(struct clients *clients)
{
	for (struct client *client = clients->first; client != NULL; client = client->next)
		end_login(client);
	if (clients->logins_end_ms == 0)
		clients->logins_end_ms = clients->now_ms + LOGIN_END_MS;
}

void
clients_refuse_all(struct clients *clients, int error, const char *why)
{
	for (struct client *client = clients->first; client != NULL; client = client->next) {
		if (client->is_gone || !client->connection->is_up)
			continue;
		entry_of(client)->is_logged = true; /* the caller logs one line for all */
		connection_refuse(client->connection, error, why);
	}
}

static void
tell_login(const struct entry *entry, int error, const char *why)
{
	const struct clients_options *options = &entry->clients->options;

	if (options->handler->on_login != NULL)
		options->handler->on_login(options->owner, &entry->client, error, why);
}

/* Returns true if ENTRY has been refused. */
static bool
refuse_uncertified(struct entry *entry)
{
	const struct clients_options *options = &entry->clients->options;
	const char *why = NULL;
	int error;

	if (!entry->client.is_uncertified || options->handler->check_uncertified == NULL)
		return false;
	error = options->handler->check_uncertified(options->owner, &why);
	if (error == SYNOD_OK)
		return false;
	if (error != SYNOD_RETRY)
		tell_login(entry, error, why);
	refuse(entry, error, why);
	return true;
}

/* A request in progress may be the one that has disabled access control, so it gets its response,
 * and the next frame ends the connection.  A watch must not see what the rules have hidden. */
void
clients_review_uncertified(struct clients *clients)
{
	for (struct client *client = clients->first; client != NULL; client = client->next)
		if (!client->is_gone && !client->connection->is_closing &&
		    (client->in_progress == 0 || client->is_watching))
			refuse_uncertified(entry_of(client));
}

static void
on_input(struct connection *connection, size_t size, uint64_t now_ms)
{
	struct entry *entry = connection->context;
	const struct clients_options *options = &entry->clients->options;
	struct client *client = &entry->client;
	bool is_slow = connection->partial.size > 0 &&
	               now_ms >= connection->partial_ms + UPLOAD_INTERVAL_MS / 2;

	if (upload_meter_add(&client->upload.meter, size, now_ms) == 0 ||
	    admission_end(client->admission) != NULL)
		return;
	if (is_slow)
		client->upload.slow_until_ms = now_ms + SLOW_UPLOAD_MS;
	if (options->handler->on_upload != NULL)
		options->handler->on_upload(options->owner, client, is_slow);
}

static void
on_hello(struct entry *entry, const struct frame *frame)
{
	struct clients *clients = entry->clients;
	struct connection *connection = entry->client.connection;
	char why[GREETING_WHY_MAX];
	struct hello hello;
	int error = greeting_check(frame, HELLO_CLIENT, clients->options.identity, &hello, why);

	if (error != SYNOD_OK) {
		refuse(entry, error, why);
		return;
	}
	/* A connection to the ZooKeeper port may still be a probe. */
	if (!take_user(clients, &entry->client) ||
	    (!entry->client.is_zookeeper && refuse_uncertified(entry)))
		return;
	leave_silence(entry);
	if (entry->client.user[0] != '\0')
		tell_login(entry, SYNOD_OK, NULL);
	buffer_clear(&clients->scratch);
	greeting_append(&clients->scratch, HELLO_CLIENT, clients->options.identity, NULL,
	                clients->options.software);
	CHECK(!clients->scratch.failed);
	connection_reply(connection, buffer_slice(&clients->scratch));
	connection->is_up = true;
	/* The ZooKeeper filter measures its own input. */
	if (!entry->client.is_zookeeper && !stream_is_in_process(connection->stream))
		connection->on_input = on_input;
}

/* Count STREAM against its address.  Returns false, and WHY, if that address is at its limit. */
static bool
charge_address(struct clients *clients, struct stream *stream, struct payers *payers, char *why)
{
	char address[MEMBER_ADDRESS_MAX + 1];

	stream->ops->peer_address(stream, address, sizeof address);
	payers->address = limits_address(clients->limits, address);
	if (payers_take(payers, LIMIT_CONNECTIONS, why))
		return true;
	payers_release(payers);
	return false;
}

/* A gateway may serve one user from many addresses, so only an anonymous connection counts against
 * its address.  Its first request other than LOGIN shows that it stays anonymous. */
static bool
charge_anonymous_gateway(struct entry *entry, uint8_t op)
{
	struct client *client = &entry->client;
	struct stream *stream = client->connection->stream;
	char why[LIMITS_WHY_SIZE];

	if (!stream_is_in_process(stream) || op == OP_LOGIN || client->is_logging_in ||
	    client->user[0] != '\0' || client->payers.address != NULL ||
	    charge_address(entry->clients, stream, &client->payers, why))
		return true;
	refuse(entry, SYNOD_BUSY, why);
	return false;
}

/* OP is that of a request, or 0 for any other frame. */
static bool
refuse_anonymous_zookeeper(struct entry *entry, uint8_t op)
{
	const struct clients_zookeeper_options *options = &entry->clients->zookeeper.options;
	const char *why;

	if (!entry->client.is_zookeeper || entry->client.user[0] != '\0')
		return false;
	why = options->check_anonymous(options->owner, &entry->client, op);
	if (why == NULL)
		return false;
	tell_login(entry, SYNOD_DENIED, why);
	refuse(entry, SYNOD_DENIED, why);
	return true;
}

static int
take_request(struct entry *entry, struct slice body)
{
	struct clients *clients = entry->clients;
	struct client *client = &entry->client;
	struct request request;
	int error = request_decode(body, &request);

	if (error == SYNOD_UNSUPPORTED) {
		clients_answer_error(client, request.xid, error, NULL);
		return SYNOD_OK;
	}
	if (error != SYNOD_OK)
		return error;
	if (refuse_anonymous_zookeeper(entry, request.op))
		return SYNOD_OK;
	if (client->in_progress >= CLIENT_REQUESTS_MAX) {
		clients_answer_error(client, request.xid, SYNOD_BUSY,
		                     "too many requests in flight on this connection");
		return SYNOD_OK;
	}
	if (charge_anonymous_gateway(entry, request.op))
		clients->options.handler->on_request(clients->options.owner, client, &request);
	return SYNOD_OK;
}

/* A ZooKeeper client cannot be told to retry, so its requests wait for limit_requests here. */
static int
on_request(struct entry *entry, const struct frame *frame)
{
	struct clients *clients = entry->clients;
	int error = SYNOD_OK;

	if (!entry->client.is_zookeeper || !throttle_must_delay(&entry->throttled, clients->now_ms))
		error = take_request(entry, frame->body);
	else if (!throttle_delay(&clients->throttle, &entry->throttled, frame->body))
		error = SYNOD_BUSY;
	charge_requests(entry);
	return error;
}

static void
on_delayed_request(void *owner, struct slice body)
{
	struct entry *entry = owner;
	struct connection *connection = entry->client.connection;
	int error = connection->is_closing ? SYNOD_OK : take_request(entry, body);

	if (error != SYNOD_OK)
		connection_refuse(connection, error, NULL);
}

/* [number, [lease...]]; the leases may be missing, or nil. */
static int
on_keepalive(struct entry *entry, const struct frame *frame)
{
	struct clients *clients = entry->clients;
	uint32_t count, lease_count = 0;
	struct cursor cursor;
	uint64_t number;

	cursor_init(&cursor, frame->body);
	count = cursor_array(&cursor);
	number = cursor_u64(&cursor);
	if (count > 1 && !cursor_nil(&cursor)) {
		lease_count = cursor_array(&cursor);
		if (lease_count > KEEPALIVE_LEASES_MAX)
			return SYNOD_BAD_MESSAGE;
		for (uint32_t i = 0; i < lease_count; i++)
			clients->leases[i] = cursor_u64(&cursor);
		cursor_leave(&cursor);
	}
	if (count > 2)
		cursor_skip(&cursor, count - 2);
	cursor_leave(&cursor);
	if (count < 1 || cursor_finish(&cursor) != SYNOD_OK)
		return SYNOD_BAD_MESSAGE;
	clients->options.handler->on_keepalive(clients->options.owner, &entry->client, number,
	                                       clients->leases, lease_count);
	return SYNOD_OK;
}

static struct greeting_news
present_news(const struct clients *clients)
{
	const struct clients_handler *handler = clients->options.handler;
	void *owner = clients->options.owner;

	return (struct greeting_news){
		.away_ms = handler->away_ms(owner),
		.members = handler->members_news ? handler->members_news(owner) : 0,
	};
}

/* [number, notify] */
static bool
asks_for_away_notice(const struct frame *frame)
{
	struct cursor cursor;
	struct fields fields;

	cursor_init(&cursor, frame->body);
	fields = fields_enter(&cursor, 1);
	field_u64(&fields);
	return fields_next(&fields) && !cursor_nil(&cursor) && cursor_bool(&cursor) &&
	       !cursor.failed;
}

static int
on_ping(struct entry *entry, const struct frame *frame)
{
	const struct clients_options *options = &entry->clients->options;
	const struct greeting_news news = present_news(entry->clients);

	entry->wants_away_notice |= asks_for_away_notice(frame);
	if (news.away_ms < AWAY_NOTICE_MS) /* the leader may be lost again before the next tick */
		entry->clients->notices.is_away = false;
	if (options->handler->on_ping != NULL)
		options->handler->on_ping(options->owner, &entry->client, frame->body);
	return greeting_answer_ping(entry->client.connection, frame, &news);
}

static int
on_frame(struct connection *connection, const struct frame *frame)
{
	struct entry *entry = connection->context;

	entry->clients->now_ms = connection->heard_ms;
	if (frame->type == FRAME_REFUSED) {
		connection_close(connection);
		return SYNOD_OK;
	}
	if (!connection->is_up) {
		if (frame->type != FRAME_HELLO)
			return SYNOD_BAD_MESSAGE;
		on_hello(entry, frame);
		return SYNOD_OK;
	}
	if (admission_end(entry->client.admission) != NULL || refuse_uncertified(entry) ||
	    (frame->type != FRAME_REQUEST && refuse_anonymous_zookeeper(entry, 0)))
		return SYNOD_OK;
	switch (frame->type) {
	case FRAME_REQUEST: return on_request(entry, frame);
	case FRAME_KEEPALIVE: return on_keepalive(entry, frame);
	case FRAME_PING: return on_ping(entry, frame);
	case FRAME_PONG: return SYNOD_OK;
	default: return SYNOD_BAD_MESSAGE;
	}
}

static void
on_closed(struct connection *connection, int error)
{
	struct entry *entry = connection->context;
	struct clients *clients = entry->clients;
	struct client *client = &entry->client;
	char why[GREETING_WHY_MAX];

	connection_why(connection, error, why, sizeof why);
	if (error == SYNOD_UNTRUSTED && !connection->is_up)
		tell_login(entry, error, why);
	if ((connection->refuse_error != SYNOD_OK && !entry->is_logged) ||
	    (error == SYNOD_UNTRUSTED && !connection->is_up))
		refusal_log(&clients->refusals, clients->now_ms, refusal_subject(client),
		            connection, error, why);
	leave_silence(entry);
	throttle_forget(&clients->throttle, &entry->throttled);
	payers_give(&client->payers, LIMIT_CONNECTIONS);
	if (entry->is_counted && client->is_zookeeper)
		clients->zookeeper.count--;
	if (entry->is_counted)
		clients->count--;
	else
		clients->turned_away_count--;
	client->is_gone = true;
	client->in_progress++; /* on_gone may end its last request, and must not free it with that
	                        */
	if (connection->is_up)
		clients->options.handler->on_gone(clients->options.owner, client);
	clients_done(clients, client);
}

static const struct connection_handler client_handler = {on_frame, on_closed};

/* Who is told that there are too many needs a descriptor for it too: where clients have little
 * room, the disk must not pay for a crowd. */
static unsigned
turned_away_max(const struct clients *clients)
{
	unsigned share = clients->options.connections_max / 8;

	return share < 8 ? 8 : share < TURNED_AWAY_MAX ? share : TURNED_AWAY_MAX;
}

static struct entry *
entry_new(struct clients *clients, struct stream *stream, uint64_t now_ms)
{
	struct entry *entry = check_calloc(1, sizeof *entry);
	struct connection *connection = connection_accept(
		stream, clients->options.actor, &client_handler, clients, FRAME_CLIENT_MAX, now_ms);

	CHECK(connection != NULL);
	entry->clients = clients;
	entry->throttled = (struct throttled){.payers = &entry->client.payers, .owner = entry};
	entry->client.connection = connection;
	connection->context = entry;
	return entry;
}

static void
accept_stream(struct clients *clients, struct stream *stream, bool is_zookeeper, uint64_t now_ms)
{
	char why[LIMITS_WHY_SIZE] =
		"this member has reached its connection limit (connections_max)";
	bool has_place = clients->count < clients->options.connections_max;
	struct payers payers = {0};
	struct entry *entry;

	clients->now_ms = now_ms;
	if (has_place && !clients->is_closing && !stream_is_in_process(stream))
		has_place = charge_address(clients, stream, &payers, why);
	if (clients->is_closing ||
	    (!has_place && clients->turned_away_count >= turned_away_max(clients))) {
		stream_release(stream);
		return;
	}
	entry = entry_new(clients, stream, now_ms);
	entry->client.payers = payers;
	entry->client.is_zookeeper = is_zookeeper;
	entry->is_counted = has_place;
	link_entry(clients, entry);
	if (has_place) {
		clients->count++;
		clients->zookeeper.count += is_zookeeper;
		enter_silence(entry);
	} else {
		clients->turned_away_count++;
		refuse(entry, SYNOD_BUSY, why);
	}
}

static void
on_stream(void *owner, struct stream *stream, uint64_t now_ms)
{
	accept_stream(owner, stream, false, now_ms);
}

static void
on_zookeeper_stream(void *owner, struct stream *stream, uint64_t now_ms)
{
	struct clients *clients = owner;
	const struct clients_zookeeper_options *options = &clients->zookeeper.options;
	struct stream *filtered = options->wrap(options->owner, stream);

	if (filtered != NULL)
		accept_stream(clients, filtered, true, now_ms);
}

/* ---- answers ---- */

void
clients_answer_error(struct client *client, uint64_t xid, int error, const char *text)
{
	struct clients *clients = entry_of(client)->clients;
	size_t begin;

	buffer_clear(&clients->scratch);
	begin = frame_begin(&clients->scratch, FRAME_RESPONSE);
	response_encode_head(&clients->scratch, xid, error, 0, 0);
	if (text != NULL)
		pack_string(&clients->scratch, slice_of(text));
	else
		pack_nil(&clients->scratch);
	frame_end(&clients->scratch, begin);
	CHECK(!clients->scratch.failed);
	connection_write(client->connection, buffer_slice(&clients->scratch));
	connection_flush(client->connection);
}

void
clients_send_progress(struct client *client)
{
	struct clients *clients = entry_of(client)->clients;
	size_t begin;

	buffer_clear(&clients->scratch);
	begin = frame_begin(&clients->scratch, FRAME_PROGRESS);
	pack_array(&clients->scratch, 0);
	frame_end(&clients->scratch, begin);
	CHECK(!clients->scratch.failed);
	connection_write(client->connection, buffer_slice(&clients->scratch));
	connection_flush(client->connection);
}

void
clients_done(struct clients *clients, struct client *client)
{
	CHECK(client->in_progress > 0);
	CHECK(entry_of(client)->clients == clients);

	client->in_progress--;
	charge_requests(entry_of(client));
	end_login(client);
	if (client->is_gone && client->in_progress == 0)
		free_entry(entry_of(client));
}

/* ---- time ---- */

static bool
is_open(const struct client *client)
{
	return !client->is_gone && !client->connection->is_closing;
}

static unsigned
slice_size(const struct clients *clients)
{
	return clients->count / SLICES_MAX > SLICE_MIN ? clients->count / SLICES_MAX : SLICE_MIN;
}

/* Idle clients do not ask, so they are told when the members change or the leader is lost. */
static void
send_notices(struct clients *clients)
{
	const struct greeting_news news = present_news(clients);
	struct notices *notices = &clients->notices;
	bool is_away = news.away_ms >= AWAY_NOTICE_MS;

	if (news.members != notices->members)
		notices->is_for_all = true;
	if (news.members != notices->members || (is_away && !notices->is_away))
		notices->next = clients->first;
	notices->members = news.members;
	notices->is_away = is_away;
	for (unsigned left = slice_size(clients); left > 0 && notices->next != NULL; left--) {
		struct client *client = notices->next;

		notices->next = client->next;
		if (is_open(client) && client->connection->is_up &&
		    (notices->is_for_all || (is_away && entry_of(client)->wants_away_notice)))
			greeting_tell_news(client->connection, &news);
	}
	if (notices->next == NULL)
		notices->is_for_all = false;
}

static void
close_slow_handshakes(struct clients *clients)
{
	struct entry *entry;

	while ((entry = TAILQ_FIRST(&clients->silent)) != NULL &&
	       clients->now_ms >= entry->silent_ms + CLIENTS_HELLO_MS) {
		leave_silence(entry);
		if (!is_open(&entry->client))
			continue;
		if (stream_has_input(entry->client.connection->stream))
			enter_silence(entry); /* it is waiting for this member */
		else
			refuse(entry, SYNOD_TIMEOUT, "the handshake timed out");
	}
}

static void
close_if_login_ended(struct client *client)
{
	const char *why = admission_end(client->admission);

	if (why != NULL && is_open(client))
		refuse(entry_of(client), SYNOD_WRONG_LOGIN, why);
}

static void
close_ended_logins(struct clients *clients)
{
	if (clients->logins_end_ms == 0 || clients->now_ms < clients->logins_end_ms)
		return;
	clients->logins_end_ms = 0;
	for (struct client *client = clients->first; client != NULL; client = client->next)
		close_if_login_ended(client);
}

static bool
is_idle(const struct clients *clients, const struct client *client)
{
	uint64_t idle_ms = clients->options.idle_ms;

	if (client->session != 0 && idle_ms < SESSION_TIMEOUT_MAX_MS)
		idle_ms = SESSION_TIMEOUT_MAX_MS;
	return client->connection->is_up &&
	       clients->now_ms >= client->connection->heard_ms + idle_ms;
}

static void
close_idle(struct clients *clients)
{
	for (unsigned left = slice_size(clients); left > 0; left--) {
		struct entry *entry = TAILQ_FIRST(&clients->checks);

		if (entry == NULL || clients->now_ms < entry->check_ms)
			return;
		TAILQ_REMOVE(&clients->checks, entry, by_check);
		schedule_check(clients, entry);
		close_if_login_ended(&entry->client);
		if (is_open(&entry->client) && is_idle(clients, &entry->client))
			refuse(entry, SYNOD_TIMEOUT, "the connection was idle for too long");
	}
}

void
clients_tick(struct clients *clients, uint64_t now_ms)
{
	clients->now_ms = now_ms;
	send_notices(clients);
	throttle_release(&clients->throttle, now_ms, on_delayed_request);
	close_slow_handshakes(clients);
	close_ended_logins(clients);
	close_idle(clients);
}

/* ---- opening and closing ---- */

static void
on_no_room(void *owner, unsigned count, uint64_t now_ms)
{
	struct clients *clients = owner;

	clients->refused_count += count;
	if (now_ms < clients->refused_logged_ms + REFUSED_LOG_MS)
		return;
	log_warning("refused %u client%s: out of file descriptors; raise the limit (LimitNOFILE= "
	            "in the systemd unit, or ulimit -n), or disconnect some clients",
	            clients->refused_count, clients->refused_count == 1 ? "" : "s");
	clients->refused_logged_ms = now_ms;
	clients->refused_count = 0;
}

static void
on_unheard(void *owner)
{
	struct clients *clients = owner;

	clients->is_unheard = true;
}

int
clients_new(const struct clients_options *options, uint64_t now_ms, struct clients **out, char *why)
{
	struct clients *clients = check_calloc(1, sizeof *clients);
	int error;

	clients->options = *options;
	TAILQ_INIT(&clients->silent);
	TAILQ_INIT(&clients->checks);
	throttle_init(&clients->throttle);
	if (clients->options.connections_max == 0)
		clients->options.connections_max = CLIENTS_CONNECTIONS_MAX;
	if (clients->options.idle_ms == 0)
		clients->options.idle_ms = CLIENTS_IDLE_MS;
	clients->now_ms = now_ms;
	clients->limits = limits_new(options->limits, clients->options.connections_max);
	clients->listener.actor = options->actor;
	clients->listener.on_stream = on_stream;
	clients->listener.on_closed = on_unheard;
	clients->listener.on_no_room = on_no_room;
	clients->listener.owner = clients;
	*out = clients; /* clients may come before the listening call returns */
	error = connection_listen(&clients->listener, options->transport, options->listen_address);
	if (error != SYNOD_OK) {
		char reason[GREETING_WHY_MAX / 2];

		listening_explain(options->listen_address, error, reason, sizeof reason);
		snprintf(why, GREETING_WHY_MAX, "cannot listen for clients at %.90s: %s",
		         options->listen_address, reason);
		limits_free(clients->limits);
		free(clients);
		*out = NULL;
		return error;
	}
	snprintf(clients->address, sizeof clients->address, "%s",
	         connection_listener_address(&clients->listener));
	return SYNOD_OK;
}

static void
on_zookeeper_closed(void *owner)
{
	struct clients *clients = owner;

	clients->zookeeper.is_listening = false;
}

int
clients_listen_zookeeper(struct clients *clients, const struct clients_zookeeper_options *options,
                         char *why)
{
	struct zookeeper_port *port = &clients->zookeeper;
	int error;

	port->options = *options;
	port->listener.actor = clients->options.actor;
	port->listener.on_stream = on_zookeeper_stream;
	port->listener.on_closed = on_zookeeper_closed;
	port->listener.on_no_room = on_no_room;
	port->listener.owner = clients;
	port->listener.is_foreign = true;
	error = connection_listen(&port->listener, options->transport, options->listen_address);
	if (error != SYNOD_OK) {
		char reason[GREETING_WHY_MAX / 2];

		listening_explain(options->listen_address, error, reason, sizeof reason);
		snprintf(why, GREETING_WHY_MAX, "cannot listen for ZooKeeper clients at %.80s: %s",
		         options->listen_address, reason);
		return error;
	}
	port->is_listening = true;
	snprintf(port->address, sizeof port->address, "%s",
	         connection_listener_address(&port->listener));
	return SYNOD_OK;
}

const char *
clients_zookeeper_address(const struct clients *clients)
{
	return clients->zookeeper.address[0] != '\0' ? clients->zookeeper.address : NULL;
}

void
clients_close(struct clients *clients)
{
	if (clients->is_closing)
		return;
	clients->is_closing = true;
	connection_unlisten(&clients->listener);
	if (clients->zookeeper.is_listening)
		connection_unlisten(&clients->zookeeper.listener);
	for (struct client *client = clients->first; client != NULL; client = client->next)
		if (!client->is_gone)
			connection_close(client->connection);
}

bool
clients_is_closed(const struct clients *clients)
{
	return clients->is_unheard && !clients->zookeeper.is_listening && clients->count == 0 &&
	       clients->turned_away_count == 0;
}

void
clients_free(struct clients *clients)
{
	if (clients == NULL)
		return;
	CHECK(clients_is_closed(clients));
	while (clients->first != NULL)
		free_entry(entry_of(clients->first));
	buffer_fini(&clients->scratch);
	limits_free(clients->limits);
	hash_map_fini(&clients->by_id);
	free(clients);
}

const char *
clients_address(const struct clients *clients)
{
	return clients->address;
}
