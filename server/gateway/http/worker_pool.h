/*
 * Worker threads for requests that would hold up the event loop.
 *
 * Each user has up to one worker of each kind, which starts on demand and ends when idle.  The
 * kinds differ in what a job may wait for, so that none queues behind a wait for a member that it
 * does not need.  A worker runs one job at a time.  It calls the route's handler
 * again with a copy of the exchange, whose `job` is set and whose context has its own handle.
 */
#ifndef SERVER_GATEWAY_HTTP_WORKER_POOL_H
#define SERVER_GATEWAY_HTTP_WORKER_POOL_H

#include "server/gateway/http/exchange.h"

#define INLINE_ITEMS_MAX 500 /* a response with more items is built by a worker */
#define WORKER_JOBS_MAX  100 /* per worker; further jobs fail with SYNOD_BUSY */

enum worker_kind {
	WORKER_LARGE,    /* builds large responses */
	WORKER_BLOCKING, /* waits for this member */
	/* The jobs of these two wait for other members, so identical ones in the queue share a run.
	 */
	WORKER_LEADER,
	WORKER_ALL_MEMBERS,
	WORKER_KINDS,
};

/* A zeroed pool is empty. */
struct worker_pool {
	struct worker *workers[WORKER_KINDS];
};

/* ---- large responses ---- */

/* Have HANDLER answer EXCHANGE on a worker. */
void worker_submit(struct exchange *exchange, exchange_handler *handler);

/* Must EXCHANGE move to a worker if its response has at least COUNT items? */
static inline bool
worker_is_needed(const struct exchange *exchange, uint64_t count)
{
	return exchange->job == NULL && count > INLINE_ITEMS_MAX;
}

/* Return how many items to read for a client that wants LIMIT (0: all).  On the event loop, that
 * is just enough to see that a worker is needed. */
static inline uint64_t
worker_read_limit(const struct exchange *exchange, uint64_t limit)
{
	return worker_is_needed(exchange, limit > 0 ? limit : UINT64_MAX) ? INLINE_ITEMS_MAX + 1
	                                                                  : limit;
}

/* Count the children and grandchildren in RESULT, a listing with stats. */
static inline uint64_t
worker_count_nodes(const struct synod_result *result)
{
	uint64_t count = result->child_count;

	for (size_t i = 0; i < result->child_count; i++)
		count += result->children[i].stat.children;
	return count;
}

/* ---- blocking calls ---- */

/* Make blocking calls on exchange->user->client.synod, and write the response body.  Return
 * SYNOD_OK or an error. */
typedef int blocking_job(const struct exchange *exchange, struct json_writer *body);

/* Answer EXCHANGE with what WRITE_BODY writes, as TYPE (NULL: JSON).  HANDLER is the caller,
 * which is called again on the worker. */
void worker_run_blocking(struct exchange *exchange, enum worker_kind kind,
                         exchange_handler *handler, const char *type, blocking_job *write_body);

/* For a handler that chooses the status itself.  On the worker, return the handle for blocking
 * calls.  Otherwise return NULL: HANDLER is called again there, or the exchange has failed. */
struct synod *worker_blocking_synod(struct exchange *exchange, enum worker_kind kind,
                                    exchange_handler *handler);

/* ---- for exchange.c: record the outcome of a job ---- */

/* Takes ownership of TEXT. */
void job_answer(struct job *job, unsigned status, const char *type, struct buffer *text);
void job_fail(struct job *job, int error, const char *why);

/* ---- for the owner of the pool ---- */

bool worker_pool_is_busy(const struct worker_pool *pool);
/* Send the responses of finished jobs.  Called once per turn while the pool is busy. */
void worker_pool_collect(struct worker_pool *pool);
/* Stop idle workers.  Called once a second. */
void worker_pool_tick(struct worker_pool *pool, uint64_t now_ms);
/* Wait for the workers to end, and fail the jobs that they have not started. */
void worker_pool_fini(struct worker_pool *pool);

#endif
