/* The totals of the memory budget, and its rules for backpressure. */
#include "shared/net/budget.h"

#include <pthread.h>
#include <sys/param.h>

#include "shared/base/clock.h"

#define WAITED_MS       1000

#define TLS_STATE_BYTES (22U << 10) /* in OpenSSL 3.0, with a client certificate */
#define TLS_SHARE_BYTES (4U << 10)  /* of that comes out of the budget */

static struct {
	atomic_size_t bytes;
	void (*on_tight)(void *context);
	void *context;
	atomic_size_t total, used[BUDGET_PARTS];
	atomic_int tls_connections;
	_Atomic uint64_t waited_ms;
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
budget_configured_bytes(void)
{
	return budget.bytes;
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
	return total < bytes * 2 ? BUDGET_TIGHT : BUDGET_EXHAUSTED;
}

/* ---- charging ---- */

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

/* Transfers that have waited leave more, so that a crowd of them does not delay a new one. */
static bool
fits(size_t size, size_t granted, bool has_waited)
{
	size_t bytes = budget_bytes(), total = budget.total + granted, end = bytes / 2 * 3;

	if (budget_level() == BUDGET_AMPLE && granted <= bytes / 8)
		return true;
	return total < end && size <= (end - total) / (has_waited ? 4 : 2);
}

/* The reserve is also for a large message that would otherwise wait for no other transfer: idle
 * requests and the first bytes of waiting uploads can fill the rest. */
static bool
may_use_reserve(size_t size, bool is_alone)
{
	if (budget_level() == BUDGET_EXHAUSTED)
		return size <= BUDGET_SMALL;
	return size <= BUDGET_ORDINARY || (is_alone && size != SIZE_MAX);
}

static bool
admits_output(size_t size, size_t granted, bool has_waited)
{
	return fits(size, granted, has_waited) ||
	       may_use_reserve(size, budget.used[BUDGET_OUTPUT] + granted < budget_bytes() / 16);
}

bool
budget_has_room(size_t size)
{
	return admits_output(size, 0, false);
}

bool
budget_has_room_again(size_t size, size_t granted)
{
	return admits_output(size, granted, true);
}

bool
budget_admits(const struct stream *stream, size_t size)
{
	if (stream->account != NULL)
		return budget_level() == BUDGET_AMPLE ||
		       admits_output(size, 0, budget_has_waited(stream));
	/* A gateway always reads, and serves many clients: it waits only for other gateways.  It
	 * copies what it reads, so that needs a bound before memory is short. */
	return budget_bytes() == 0 || !stream_is_in_process(stream) ||
	       may_use_reserve(size, false) || budget.used[BUDGET_IN_PROCESS] < budget_bytes() / 4;
}

/* Complete requests end only when the member has executed them, so they must not fill the reserve.
 */
bool
budget_admits_input(const struct stream *stream, size_t size)
{
	return stream->account == NULL || budget_level() == BUDGET_AMPLE ||
	       fits(size, 0, budget_has_waited(stream)) ||
	       (may_use_reserve(size, budget.used[BUDGET_RESERVED] == 0) &&
	        budget.used[BUDGET_REQUESTS] < budget_bytes() / 8 * 5);
}

bool
budget_admits_handshake(const struct stream *stream)
{
	return budget.used[BUDGET_TLS] <
	       budget_bytes() + (budget_has_waited(stream) ? 0 : budget_bytes() / 4);
}

static bool
is_recent(uint64_t time_ms)
{
	return time_ms != 0 && clock_now_ms(clock_real()) < time_ms + WAITED_MS;
}

void
budget_note_delay(const struct stream *stream)
{
	if (stream != NULL && stream->account != NULL)
		stream->account->waited_ms = clock_now_ms(clock_real());
}

void
budget_note_wait(const struct stream *stream)
{
	budget_note_delay(stream);
	if (stream == NULL || stream->account != NULL)
		budget.waited_ms = clock_now_ms(clock_real());
}

bool
budget_has_waited(const struct stream *stream)
{
	return stream->account != NULL && is_recent(stream->account->waited_ms);
}

bool
budget_has_waiters(void)
{
	return is_recent(budget.waited_ms);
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
