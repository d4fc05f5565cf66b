/* What the sources of the HTTP door share. */
#ifndef SERVER_GATEWAY_HTTP_INTERNAL_H
#define SERVER_GATEWAY_HTTP_INTERNAL_H

#include <sys/queue.h>

#include "client/json/node.h"
#include "server/gateway/gate.h"
#include "server/gateway/http/annex.h"
#include "server/gateway/http/door.h"
#include "server/gateway/http/visitor.h"
#include "server/gateway/offers.h"

#define CROWD_PLACES 256

TAILQ_HEAD(wing_list, door);
TAILQ_HEAD(taker_list, visitor);
TAILQ_HEAD(visitor_queue, visitor);
LIST_HEAD(exchange_list, exchange);

struct door {
	struct gate gate;
	struct door_tls tls;
	struct transport *filter; /* that encrypts; NULL: plain text */
	char no_plain[300];       /* what it says to who does not */
	char *host;               /* of the address, without its port */
	char *name;               /* that it has besides; "": none */
	char *advertised;         /* the host that clients are told; "": none */
	char *machine;            /* whole; NULL: nobody has needed it yet */
	struct listener *listener;
	struct visitor *visitors;
	struct visitor_queue scheduled; /* connections to serve at the end of the turn */
	size_t scheduled_count;
	struct exchange_list orphans;  /* unfinished, and their clients have disconnected */
	struct exchange_list finished; /* to be freed at the end of the turn */
	size_t visitor_count;
	size_t bodies_size; /* of all of them */
	size_t exchange_count;
	struct taker_list takers; /* parcel.c */
	size_t taker_count;
	size_t parcels_size;
	bool is_handing_out; /* there may be more to write at once */
	uint64_t ticked_ms, complained_ms;
	bool is_unheard; /* the listener has gone */
	char address[300];
	struct offers *offers;
	struct keeping *keepings;           /* lease.c */
	struct held *held;                  /* the same */
	struct claim *claims;               /* lock.c */
	struct annex *annexes[ANNEX_KINDS]; /* annex.c */
	struct crowd *crowds[CROWD_PLACES]; /* consul.c: who waits for a change */
	struct exchange *readiness[2];      /* health.c: who asked first, without and with words */
	/* For answers to Consul's clients, of all of them, also in annexes. */
	atomic_size_t gathered_size;
	uint64_t slow_logged_ms; /* when a slow request was last logged */
	unsigned slow_left_out;  /* since then */

	/* The door itself has wings (wings.c), the one that was used last first. */
	struct wings *wings;
	struct wing_list wing_list;

	/* A wing (wing.c) has the door that it belongs to, its exchanges, and for how long others
	 * may begin there. */
	struct door *whole;
	struct gate *own_gate; /* see door_own_synod() */
	size_t served;
	uint64_t until_ms, used_ms;
	uint64_t digest;   /* of who it is for */
	bool is_of_closed; /* it was made while rules counted */
	TAILQ_ENTRY(door) order;
	struct door *next_alike, *next_busy;
	bool is_busy, is_going;
};

/* Who keeps the counts: DOOR, or what this wing belongs to. */
struct door *door_whole(struct door *door);

/*
 * The handle, on the thread of DOOR, with which the gateway acts as itself and may do everything;
 * or NULL.  Only for bookkeeping that is part of an operation which the member has authorized for
 * the user, through the user's own handle.
 */
struct synod *door_own_synod(struct door *door);

/* Have EXCHANGE go on in the wing of who asks.  False: it was answered. */
bool wing_enter(struct exchange *exchange);
/* Whoever asks there has not said who he is; or his secret is wrong. */
bool wing_is_for_nobody(const struct door *wing);
void wing_was_refused(struct door *wing);

/* Keep LEASE, which was granted with TTL_MS, once (lease.c).  DONE is called within five seconds,
 * unless it is not SYNOD_OK: with NO_LEASE if it has ended.  KEEPING may be NULL. */
typedef void lease_kept(void *context, int error, uint64_t lease, unsigned remaining_ms);
int lease_keep_once(struct door *door, uint64_t lease, uint64_t ttl_ms, lease_kept *done,
                    void *context, struct keeping **keeping);
/* Call them.  Once a turn. */
void leases_turn(struct door *door);
/* Fail all renewals with SYNOD_CLOSED: the handle has been closed. */
void leases_end(struct door *door);

/* Keep LEASE until it is released as often as it was held; without being told of its end. SYNOD_OK,
 * or LIMIT. */
int lease_hold(struct door *door, uint64_t lease);
void lease_release(struct door *door, uint64_t lease);

/* Answer those who have waited long enough for a lock.  Once a second. */
void locks_tick(struct door *door);

/* Is NAME one of WORDS, which have blanks between them? */
bool is_listed(const char *words, const char *name);
/* Are the parameters, or header fields, of EXCHANGE those that its route knows, once and in their
 * form?  False: it was answered. */
bool parameters_check(struct exchange *exchange, const char *known);
bool headers_check(struct exchange *exchange, const char *known);

/* The path and the methods of a route, or of one of Consul's; NULL: there is no such row. */
const char *route_name(unsigned row, unsigned *methods);
const char *consul_route_name(unsigned row, unsigned *methods);

/* Find the route of EXCHANGE, whose request is whole, and have it answered. */
void route(struct exchange *exchange);

/* Is PATH one of Consul's? */
bool consul_knows(const char *path);
/* Have it answered if it asks for one of Consul's routes (consul.c).  Else false, and METHODS gets
 * those that the path knows there. */
bool consul_route(struct exchange *exchange, unsigned *methods);
/* Answer those who have waited long enough for a change.  Once a second. */
void consul_tick(struct door *door);

/* Why every member has refused to tell its STATUS, which is freed then; or SYNOD_OK (ensemble.c).
 */
int ensemble_refusal(struct synod_status *status);

/* Append NAME{LABEL="OF"} VALUE (metrics.c). */
void metrics_add_labelled(struct buffer *text, const char *name, const char *label, const char *of,
                          double value);
/* Append the figures of quotas to those of /metrics (metrics_quotas.c). */
void metrics_add_quotas(struct synod *synod, struct buffer *text);

/* ---- shared by routes (tree.c) ---- */

/* The consistency that was asked for.  False: it makes no sense, and the exchange was answered. */
bool tree_read_options(struct exchange *exchange, struct synod_read_options *options);
/* What was asked for below /v1/tree and others: "" is the root. */
const char *tree_path(const struct exchange *exchange);
/* Answer with a document, which is freed. */
void answer_document(struct exchange *exchange, unsigned status, struct json_writer *document);

#define ROUTE(methods, path, is_below, function, parameters, headers, answers, text)               \
	void function(struct exchange *exchange);
#include "server/gateway/rest/routes.def"
#undef ROUTE

#endif
