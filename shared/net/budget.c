/* The totals of the memory budget, and its rules for backpressure. */
#include "shared/net/budget.h"

#include <pthread.h>
#include <sys/param.h>

#define WAIT_REVIEWS    20 /* for so many reviews, a connection counts as having waited */
#define RESERVE_SHARE   32 /* a message may take this fraction of the free reserve */

#define TLS_STATE_BYTES (22U << 10) /* in OpenSSL 3.0, with a client certificate */
#define TLS_SHARE_BYTES (4U << 10)  /* of that comes out of the budget */

static struct {
	atomic_size_t bytes;
	void (*on_tight)(void *context);
	void *context;
	atomic_size_t total, used[BUDGET_PARTS];
	atomic_int tls_connections;
	pthread_mutex_t mutex; /* for the list */
	LIST_HEAD(, budget_account) accounts;
} budget = {.mutex = PTHREAD_MUTEX_INITIALIZER};

void
budget_start(size_t bytes, void (*on_tight)(void *context), void *context)
{
	budget.bytes = bytes;
	budget.on_tight = on_tight;
	budget.context = context;
}

void
budget_stop(void)
{
	budget.bytes = 0;
}

size_t
budget_bytes(void)
{
	size_t bytes = budget.bytes, share = (size_t)budget.tls_connections * TLS_SHARE_BYTES;

	return bytes - MIN(share, bytes / 2);
}

size_t
budget_used(enum budget_part part)
{
	return budget.used[part];
}

size_t
budget_total(void)
{
	return budget.total;
}

enum budget_level
budget_level(void)
{
	size_t total = budget.total, bytes = budget_bytes();

	if (total < bytes || bytes == 0)
		return BUDGET_AMPLE;
	if (total < bytes / 4 * 5)
		return BUDGET_TIGHT;
	return total < bytes * 2 ? BUDGET_FULL : BUDGET_EXHAUSTED;
}

/* ---- charging ---- */

static bool
is_between_transfers(const struct budget_account *account)
{
	return budget_held(account) == account->held[BUDGET_REQUESTS];
}

void
budget_set(struct budget_account *account, enum budget_part part, size_t *charged, size_t bytes)
{
	size_t growth = bytes - (bytes % BUDGET_UNIT) - *charged; /* wraps around if it shrinks */
	size_t before, limit;

	if (growth == 0)
		return;
	*charged += growth;
	if (account != NULL)
		account->held[part] += growth;
	budget.used[part] += growth;
	before = atomic_fetch_add(&budget.total, growth);
	if (account != NULL && account->age_ms > 0 && before + growth < before &&
	    is_between_transfers(account))
		account->age_ms = 0;
	limit = budget_bytes();
	if (before + growth > before && before < limit && before + growth >= limit)
		budget.on_tight(budget.context);
}

size_t
budget_held(const struct budget_account *account)
{
	size_t held = account->share;

	for (unsigned part = 0; part < BUDGET_PARTS; part++)
		held += account->held[part];
	return held;
}

void
budget_count_tls(int connections)
{
	budget.tls_connections += connections;
	if (connections > 0 && budget_level() >= BUDGET_TIGHT)
		budget.on_tight(budget.context);
}

size_t
budget_tls_state(void)
{
	return (size_t)budget.tls_connections * TLS_STATE_BYTES;
}

/* ---- backpressure ---- */

size_t
budget_allowance(const struct stream *stream, size_t usual)
{
	return stream->account != NULL && budget_level() >= BUDGET_TIGHT ? BUDGET_SMALL : usual;
}

static bool
fits(size_t size, size_t granted, bool has_waited)
{
	size_t bytes = budget_bytes(), total = budget.total + granted, end = bytes / 2 * 3;

	if (budget_level() == BUDGET_AMPLE && granted <= bytes / 8)
		return true;
	if (!has_waited && total + MIN(size, bytes / 4) < bytes / 4 * 5)
		return true;
	return total < end && size <= (end - total) / RESERVE_SHARE / (has_waited ? 2 : 1);
}

static bool
is_ordinary(size_t size)
{
	return size <= (budget_level() == BUDGET_EXHAUSTED ? BUDGET_SMALL : BUDGET_ORDINARY);
}

bool
budget_has_room(size_t size)
{
	return fits(size, 0, false) || is_ordinary(size);
}

bool
budget_has_room_again(size_t size, size_t granted)
{
	return fits(size, granted, true) || is_ordinary(size);
}

/* Partial messages free nothing until some are complete.  But complete requests end only when the
 * member has executed them, so they must not pile up. */
static bool
has_room_for_requests(void)
{
	return budget.used[BUDGET_REQUESTS] < budget_bytes() / 8 * 5;
}

bool
budget_admits(const struct stream *stream, size_t size)
{
	if (budget_bytes() == 0 || is_ordinary(size))
		return true;
	/* A gateway always reads, and serves many clients: it waits only for other gateways.  It
	 * copies what it reads, so that needs a bound before memory is short. */
	if (stream->account == NULL)
		return !stream_is_in_process(stream) ||
		       budget.used[BUDGET_IN_PROCESS] < budget_bytes() / 4;
	return budget_level() == BUDGET_AMPLE || fits(size, 0, budget_has_waited(stream)) ||
	       (stream->account->is_preferred && has_room_for_requests());
}

bool
budget_admits_input(const struct stream *stream, size_t at_least)
{
	const struct budget_account *account = stream->account;
	size_t size;

	if (account == NULL || budget_level() == BUDGET_AMPLE)
		return true;
	/* A buffer can have twice the size of its contents. */
	size = MAX(at_least, account->held[BUDGET_INPUT] / 2);
	size = MAX(size, account->expected);
	return fits(size, 0, budget_has_waited(stream)) ||
	       ((is_ordinary(size) || account->is_preferred) && has_room_for_requests());
}

bool
budget_admits_handshake(const struct stream *stream)
{
	return budget.used[BUDGET_TLS] <
	       budget_bytes() + (budget_has_waited(stream) ? 0 : budget_bytes() / 4);
}

void
budget_note_wait(const struct stream *stream)
{
	if (stream->account != NULL)
		stream->account->wait_reviews = WAIT_REVIEWS;
}

bool
budget_has_waited(const struct stream *stream)
{
	return stream->account != NULL && stream->account->wait_reviews > 0;
}

/* ---- the list of accounts ---- */

void
budget_add(struct budget_account *account)
{
	pthread_mutex_lock(&budget.mutex);
	LIST_INSERT_HEAD(&budget.accounts, account, link);
	pthread_mutex_unlock(&budget.mutex);
}

void
budget_remove(struct budget_account *account)
{
	pthread_mutex_lock(&budget.mutex);
	LIST_REMOVE(account, link);
	pthread_mutex_unlock(&budget.mutex);
}

void
budget_each(void (*visit)(void *context, struct budget_account *account), void *context)
{
	struct budget_account *account;

	pthread_mutex_lock(&budget.mutex);
	LIST_FOREACH(account, &budget.accounts, link)
	{
		visit(context, account);
	}
	pthread_mutex_unlock(&budget.mutex);
}
