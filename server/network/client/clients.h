/*
 * Clients: the listener for applications and their connections.
 *
 * Bounds, each with its answer: connections (default 10,000: the newest is
 * refused with BUSY; of those that have not greeted, the oldest goes once they are half of them),
 * what one user or address may have (limits.h), requests in progress per connection
 * (CLIENT_REQUESTS_MAX: BUSY), output not read by the client (STREAM_OUTPUT_MAX: closed), no HELLO
 * in CLIENTS_HELLO_MS (closed), silence for IDLE_MS without a session or keepalive (default 5 min:
 * closed).
 *
 * All functions run in the actor given to clients_new().
 */
#ifndef SERVER_NETWORK_CLIENT_CLIENTS_H
#define SERVER_NETWORK_CLIENT_CLIENTS_H

#include "server/base/upload_meter.h"
#include "server/network/client/admissions.h"
#include "server/network/client/identities.h"
#include "server/network/client/limits.h"
#include "server/storage/identity.h"
#include "shared/base/deadlines.h"
#include "shared/net/connection.h"
#include "shared/protocol/access.h"

struct clients;
struct pending;

/* A library awaits SESSION_WINDOW answers.  As many may be with it already before this actor hears
 * that they were given, and before each new watch an old one may be given up. */
#define CLIENT_REQUESTS_MAX (4 * SESSION_WINDOW)

/* Its reads that wait for their turn: server/executor/readers.h. */
struct client_reads {
	struct pending *first, *last;
	struct deadline turn;
	uint64_t used_us;
	uint64_t served_ms;  /* when it last got a large response */
	uint64_t refused_ms; /* when a read last got BUSY instead */
};

/* Belongs to server/member/session/keepalives.c. */
struct client_keepalives {
	unsigned held;       /* received and not yet answered */
	unsigned timeout_ms; /* of its session in the last ALIVE; 0: there was none */
	uint64_t answered_ms;
	bool is_upload_held; /* a renewal on its behalf awaits the leader */
};

struct client_upload {
	struct upload_meter meter;
	uint64_t slow_until_ms; /* until then, a request counts as arriving slowly */
};

struct client {
	struct connection *connection;
	uint64_t session;     /* bound by SESSION_OPEN or SESSION_ATTACH; 0: none yet */
	unsigned in_progress; /* requests taken and not yet answered; the member's to count down */
	size_t request_bytes; /* of their bodies; the member's */
	bool is_watching;     /* it has asked for a watch; the member's */
	/* Who is there, see shared/protocol/access.h: whom its certificate names, or as whom it has
	 * logged in; "": nobody has.  Changes only while no request is in progress. */
	char user[ACCESS_NAME_MAX + 1];
	/* What has made him that, if it was a secret: once it has ended, nothing more is taken, and
	 * the connection goes when what is in progress has been answered, or soon. */
	struct admission *admission;
	struct identities *identities; /* for node ACLs; NULL before the first request */
	struct payers payers;          /* who has to answer for what it takes */
	unsigned watch_count;          /* that they have taken; the member's */
	bool is_gateway;               /* it has logged in with this member's key */
	bool is_zookeeper;             /* it came to the ZooKeeper port */
	bool is_uncertified;           /* it came from the network without a certificate */
	bool is_logging_in;            /* and nothing else is taken; the member's */
	/* See server/member/session/location.h. */
	bool has_moved, is_locating;
	/* Its watches that were asked for and have not begun: answers of later writes wait for
	 * them. */
	atomic_uint starting;
	uint64_t watch_requests;   /* to start or to end one; the member's */
	struct client_reads reads; /* the executor's */
	struct client_keepalives keepalives;
	struct client_upload upload;
	atomic_bool is_gone; /* the connection closed; freed when in_progress is 0 */
	struct client *next, *previous;
};

struct clients_handler {
	/* A request; its body is valid during the call.  The handler counts client->in_progress up
	 * if it answers later, and calls clients_done() when it has. */
	void (*on_request)(void *owner, struct client *client, const struct request *request);
	/* The session bound to CLIENT is alive, and these leases, at most KEEPALIVE_LEASES_MAX;
	 * answer with an ALIVE frame once confirmed. */
	void (*on_keepalive)(void *owner, struct client *client, uint64_t number,
	                     const uint64_t *leases, unsigned lease_count);
	/* Its input makes progress.  IS_SLOW: one frame has been arriving for a while.  May be
	 * NULL. */
	void (*on_upload)(void *owner, struct client *client, bool is_slow);
	/* BODY is that of a PING, which may carry more than its number.  May be NULL. */
	void (*on_ping)(void *owner, struct client *client, struct slice body);
	/* It has shown a certificate, and is CLIENT->user; or was refused for the one that it has,
	 * or has not: ERROR, and WHY in words.  May be NULL. */
	void (*on_login)(void *owner, const struct client *client, int error, const char *why);
	/* Return SYNOD_OK if clients with `is_uncertified` are served, or else the error and *WHY
	 * with which to refuse them.  NULL: they are. */
	int (*check_uncertified)(void *owner, const char **why);
	/* The connection of a client that had greeted is gone.  Its handle stays until in_progress
	 * is 0; right after this call, if it is already. */
	void (*on_gone)(void *owner, struct client *client);
	/* For how long this member has not been in touch with a leader that a quorum follows, or
	 * could not follow it itself; 0: it does.  Clients hear it with every PONG, and look for a
	 * better member.  From AWAY_NOTICE_MS on, those that asked for it get an unsolicited PONG.
	 */
	uint64_t (*away_ms)(void *owner);
	/* Another number than before when clients should ask anew who the members are: they are
	 * told at the next clients_tick().  NULL: it never is. */
	uint64_t (*members_news)(void *owner);
};

#define CLIENTS_CONNECTIONS_MAX 10000
#define SLOW_REQUEST_MS         1000 /* those that take longer are logged */
#define AWAY_NOTICE_MS          2000
#define CLIENTS_IDLE_MS         300000

/* About as long as the libraries wait.  A client that is short of CPU time needs seconds for its
 * side of a TLS handshake, and closing the connection makes both sides compute it again. */
#define CLIENTS_HELLO_MS 15000

/* The default bounds of a ZooKeeper client's session timeout. */
#define ZOOKEEPER_TIMEOUT_MIN_MS 4000
#define ZOOKEEPER_TIMEOUT_MAX_MS 40000

struct clients_options {
	struct transport *transport;
	struct actor *actor;
	const struct identity *identity;
	const char *listen_address;
	const char *software;
	unsigned connections_max;     /* default CLIENTS_CONNECTIONS_MAX */
	unsigned idle_ms;             /* default CLIENTS_IDLE_MS */
	uint64_t limits[LIMIT_COUNT]; /* of one user, and of one address */
	const struct clients_handler *handler;
	void *owner;
};

int clients_new(const struct clients_options *options, uint64_t now_ms, struct clients **clients,
                char *why);

/* A second listener.  Its connections share all limits with those of the first. */
struct clients_zookeeper_options {
	struct transport *transport;
	const char *listen_address;
	const char *user; /* of connections without a certificate; NULL: they are anonymous */
	/* Take over an accepted STREAM, and return one that carries frames; or NULL. */
	struct stream *(*wrap)(void *owner, struct stream *stream);
	/* Return why the anonymous CLIENT must be refused, or NULL.  OP is that of its request, or
	 * 0 for any other frame. */
	const char *(*check_anonymous)(void *owner, const struct client *client, uint8_t op);
	void *owner;
};

/* On failure, WHY has GREETING_WHY_MAX bytes, and the first listener stays open. */
int clients_listen_zookeeper(struct clients *clients,
                             const struct clients_zookeeper_options *options, char *why);
/* NULL without that listener. */
const char *clients_zookeeper_address(const struct clients *clients);
unsigned clients_zookeeper_count(const struct clients *clients);

/* The newest client.  The others follow by `next`, including those that are gone. */
struct client *clients_first(const struct clients *clients);

void clients_close(struct clients *clients);
bool clients_is_closed(const struct clients *clients);
void clients_free(struct clients *clients);
const char *clients_address(const struct clients *clients);
unsigned clients_count(const struct clients *clients);

/* CLIENT is USER from now on, by ADMISSION, which is taken over and may be NULL.  False: USER has
 * too many connections, and this one is refused. */
bool clients_become(struct clients *clients, struct client *client, const char *user,
                    struct admission *admission);
/* Some admissions have ended: refuse whom they had let in. */
void clients_end_logins(struct clients *clients);

/* Call when check_uncertified() has begun to refuse. */
void clients_review_uncertified(struct clients *clients);

/* Close every connection that is up, with ERROR and WHY.  New connections are still accepted. */
void clients_refuse_all(struct clients *clients, int error, const char *why);

struct limits *clients_limits(const struct clients *clients);

/* A request of CLIENT has been answered (or dropped). */
void clients_done(struct clients *clients, struct client *client);

/* Answer at once with an error and a text (NULL: nil) as its result. */
void clients_answer_error(struct client *client, uint64_t xid, int error, const char *text);

/* Tell CLIENT that its request is still arriving, so that it does not start again. */
void clients_send_progress(struct client *client);

/* Client of a connection id, NULL when gone. */
struct client *clients_find(struct clients *clients, uint64_t connection_id);

/* Send the notices and apply the timeouts that are due, for a slice of the clients. */
void clients_tick(struct clients *clients, uint64_t now_ms);

#endif
