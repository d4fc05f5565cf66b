/*
 * Leases that this handle keeps alive.
 *
 * Kept leases travel in KEEPALIVE frames, with the session's or without one.  Each
 * is due a third of its ttl after the last confirmation, and whatever is due soon
 * travels along.  As with sessions, a lease can be counted on from when the last
 * confirmed keepalive was sent, minus a margin.
 *
 * The table is shared between the application's threads and the session's actor.
 */
#ifndef CLIENT_SESSION_LEASES_H
#define CLIENT_SESSION_LEASES_H

#include <pthread.h>

#include "client/synod.h"
#include "shared/protocol/pack.h"
#include "shared/protocol/protocol.h"

struct call;
struct session;

#define LEASES_KEPT_MAX    1000
#define LEASES_GRANTED_MAX 1024 /* remembered, in case they are to be kept */

/* Numbers of KEEPALIVE frames whose answers are still understood. */
#define KEEPALIVES_REMEMBERED 16

struct kept_lease {
	uint64_t id;
	uint64_t ttl_ms;
	uint64_t deadline_us; /* until then it can be counted on; 0: not confirmed yet */
	uint64_t next_us;     /* when to send the next keepalive */
	bool is_granted;      /* by this handle: revoked when it closes */
	void (*on_end)(void *context, uint64_t lease);
	void *context;
};

struct granted_lease {
	uint64_t id;
	uint64_t ttl_ms;
	uint64_t asked_us; /* it cannot have been granted before */
};

/* The leases that one KEEPALIVE named. */
struct lease_frame {
	uint64_t number;
	uint64_t *ids;
	uint32_t count;
};

struct leases {
	pthread_mutex_t lock;
	struct kept_lease *kept; /* by id */
	unsigned count;
	unsigned capacity;
	struct granted_lease *granted; /* a ring, once there is one */
	unsigned granted_count;        /* ever */
	/* The actor's. */
	struct lease_frame frames[KEEPALIVES_REMEMBERED];
	uint64_t unanswered_us; /* the first unanswered keepalive was sent then; 0: none */
	uint8_t ensemble_id[CLUSTER_ID_SIZE]; /* of the ensemble that they are renewed in */
};

void leases_init(struct leases *leases);
void leases_fini(struct leases *leases);

/* ---- any thread ---- */

/* Keep the lease that WANTED names by id, ttl_ms and on_end, from now on: SYNOD_OK, SYNOD_LIMIT or
 * SYNOD_NO_MEMORY. */
int leases_keep(struct leases *leases, const struct kept_lease *wanted);
/* False: it was not kept. */
bool leases_let_go(struct leases *leases, uint64_t id);
/* Until then it can be counted on; 0: it is not kept, or not confirmed yet. */
uint64_t leases_deadline_us(struct leases *leases, uint64_t id);

/* ---- in the session's actor ---- */

/* When the first is due; UINT64_MAX: none is kept. */
uint64_t leases_next_us(struct leases *leases);

/* Append the array of those that are due, to be confirmed by the answer to NUMBER. */
void leases_pack(struct leases *leases, uint64_t number, uint64_t now_us, struct buffer *out);

/* The answer to NUMBER, sent at SENT_US; CURSOR is at the array of ttls. */
void leases_on_alive(struct leases *leases, uint64_t number, uint64_t sent_us,
                     struct cursor *cursor);

/* A member has seen the end of LEASE. */
void leases_on_ended(struct leases *leases, uint64_t lease);

/* The connection to the ensemble with this ID is up. */
void leases_on_up(struct leases *leases, const uint8_t id[CLUSTER_ID_SIZE]);

/* The ensemble was replaced by the one with this ID.  If that was restored from a backup of the
 * same lineage, ask it at once which leases it has; otherwise all of them have ended. */
void leases_on_other_ensemble(struct leases *leases, const uint8_t id[CLUSTER_ID_SIZE]);

/* When the first of those that can still be counted on cannot any more; UINT64_MAX: never. */
uint64_t leases_lost_us(struct leases *leases, uint64_t now_us);

/* How long the member may leave them unanswered; 0: none is kept. */
uint64_t leases_patience_us(struct leases *leases);

/* CALL has ended with RESULT: perhaps a grant, or a revocation. */
void leases_on_result(struct leases *leases, const struct call *call,
                      const struct synod_result *result);

/* Ask for the end of those that this handle granted and keeps; nobody waits for the answers. */
void leases_revoke(struct session *session);

#endif
