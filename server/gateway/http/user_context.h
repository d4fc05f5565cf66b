/*
 * The state that the HTTP server keeps for one user.
 *
 * Each user's requests go through a handle that is logged in as that user, so the member makes
 * every authorization decision.  When credentials are revoked, the member rejects that handle.
 * The server has one more context for itself, and each worker thread has one for its user.
 */
#ifndef SERVER_GATEWAY_HTTP_USER_CONTEXT_H
#define SERVER_GATEWAY_HTTP_USER_CONTEXT_H

#include <sys/queue.h>

#include "server/gateway/http/watch_client.h"
#include "server/gateway/http/worker_pool.h"
#include "server/gateway/member_client.h"
#include "shared/base/hash_map.h"

#define HTTP_APIS_MAX 4

struct http_server;

struct user_context {
	struct http_server *server;
	struct member_client client;
	struct member_client *privileged;     /* see user_context_privileged_synod() */
	struct watch_client streams, queries; /* for event streams, and for blocking queries */
	struct lease_renewal *renewals;
	struct pinned_lease *pinned_leases;
	struct worker_pool workers;
	void *api_states[HTTP_APIS_MAX];
	uint64_t slow_logged_ms; /* when a slow request was last logged */
	unsigned slow_skipped;   /* slow requests since then */

	/* These belong to context_table.c. */
	struct hash_entry by_identity;
	TAILQ_ENTRY(user_context) link;
	struct user_context *next_evicted, *next_polled;
	size_t exchange_count;
	uint64_t expires_ms; /* later requests get a new context, which logs in again */
	uint64_t used_ms;
	bool had_access_control; /* when it was created */
	bool is_polled, is_evicted;
};

/* Initialize USER, whose handle LOOP serves.  IDENTITY is copied. */
void user_context_init(struct user_context *user, struct http_server *server,
                       struct event_loop *loop, const struct client_identity *identity);
/* Complete or fail everything in flight, and close the handle.  This may block. */
void user_context_disconnect(struct user_context *user);
/* Free what a disconnected context holds. */
void user_context_fini(struct user_context *user);

/* Expire caches, waits and idle workers.  Called once a second. */
void user_context_tick(struct user_context *user);
/* The server is stopping: answer the requests that wait for a change or a lock. */
void user_context_end_waits(struct user_context *user);
/* Does USER have work in flight? */
bool user_context_is_busy(struct user_context *user);

/* Return the handle that acts as the user, or NULL if it cannot be opened. */
static inline struct synod *
user_context_synod(struct user_context *user)
{
	return member_client_synod(&user->client);
}

/*
 * Return the handle, on the thread of USER, with which the gateway acts as itself and has every
 * permission; or NULL.  Use it only for bookkeeping that is part of an operation which the member
 * has authorized through the user's own handle.
 */
struct synod *user_context_privileged_synod(struct user_context *user);

/* Did the caller send no credentials? */
bool user_context_is_anonymous(const struct user_context *user);

/* Return true if the server is stopping, so that no request may start to wait. */
bool user_context_is_closing(const struct user_context *user);

/* Return the monotonic time at the start of this turn of the event loop. */
uint64_t user_context_now_ms(const struct user_context *user);

#endif
