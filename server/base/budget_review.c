/* Finds the connections to resume and to close while memory is short. */
#include "server/base/budget_review.h"

#include <inttypes.h>
#include <stdlib.h>

#include "server/base/heap.h"
#include "server/base/log.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/net/transport_epoll.h"

#define REVIEW_MS 50
#define REPORT_MS 1000
#define LINGER_MS 2000 /* reviews continue for this long after the shortage */

/* Transfers age in steps of several reviews, so a pause of the member does not count. */
#define AGE_STEP_MS      200
#define AGE_MAX_MS       3000
#define LARGE_AGE_MAX_MS 1000 /* with more than BUDGET_LARGE, and waiting for the client */

#define PREFERRED_BYTES  (8U << 20) /* of the budget, for each preferred connection */

struct holder {
	struct budget_account *account; /* with a reference to its socket */
	size_t held;
	bool is_overdue;
	bool is_only_requests;
};

struct round {
	bool is_age_step;
	struct holder *holders;
	size_t count, capacity;
	bool has_waiters;
	size_t total;
	size_t closing_bytes; /* of that total */
};

static struct {
	struct timer *timer;
	atomic_bool is_running;
	atomic_bool was_tight; /* since the last review */
	/* The rest belongs to the timer. */
	uint64_t tight_ms; /* when memory was last short; 0: the reviews had stopped */
	uint64_t rounds, reported_ms;
	uint64_t reported_count;
	size_t mean_held; /* the total divided by the holders, at the last review */
	size_t largest;   /* of the connections closed since the report */
	char largest_peer[ADDRESS_NUMBER_MAX];
} review;

/* Memory that requests hold becomes free as the member works through them. */
static bool
awaits_other_clients(const struct budget_account *account)
{
	return account->wait_reviews > 0 && budget_used(BUDGET_REQUESTS) < budget_bytes() / 4;
}

/* Age ACCOUNT by one step, and return true if it is overdue.  Time for which the client is not
 * responsible counts less. */
static bool
age(struct budget_account *account, size_t held)
{
	unsigned step_ms = awaits_other_clients(account) ? AGE_STEP_MS / 2 : AGE_STEP_MS / 10;
	bool awaits_peer = epoll_awaits_peer(account->socket);

	/* A healthy connection can hold a little for a long time, as a blocking query does. */
	if (!awaits_peer && held <= BUDGET_ORDINARY && held < review.mean_held / 2)
		return false;
	account->age_ms += awaits_peer ? AGE_STEP_MS : step_ms;
	return account->age_ms >
	       (awaits_peer && held > BUDGET_LARGE ? LARGE_AGE_MAX_MS : AGE_MAX_MS);
}

static void
visit(void *context, struct budget_account *account)
{
	struct round *round = context;
	size_t held = budget_held(account);

	if (account->wait_reviews > 0) {
		round->has_waiters = true;
		account->wait_reviews--;
		epoll_resume(account->socket);
	}
	if (account->is_closing || held == 0) {
		round->closing_bytes += held;
		account->age_ms = 0;
		account->is_preferred = false;
		return;
	}
	stream_retain(account->socket);
	ARRAY_RESERVE(round->holders, round->capacity, round->count + 1);
	round->holders[round->count++] =
		(struct holder){account, held, round->is_age_step && age(account, held),
	                        account->held[BUDGET_REQUESTS] >= held};
}

static int
largest_first(const void *a, const void *b)
{
	const struct holder *one = a, *other = b;

	return (one->held < other->held) - (one->held > other->held);
}

static void
close_down_to(struct round *round, size_t target, bool only_overdue)
{
	for (size_t i = 0; i < round->count && round->total > target + round->closing_bytes; i++) {
		const struct holder *holder = &round->holders[i];
		struct stream *socket = holder->account->socket;

		if (holder->account->is_closing || (only_overdue && !holder->is_overdue))
			continue;
		/* Closing would not end its requests. */
		if (!holder->is_overdue && holder->is_only_requests)
			continue;
		if (holder->held > review.largest) {
			review.largest = holder->held;
			epoll_peer_address(socket, review.largest_peer, sizeof review.largest_peer);
		}
		round->closing_bytes += holder->held;
		epoll_evict(socket);
	}
}

/* The largest partial messages are the closest to being complete. */
static void
choose_preferred(const struct round *round)
{
	size_t left = 1 + (budget_bytes() / PREFERRED_BYTES);

	for (size_t i = 0; i < round->count; i++) {
		struct budget_account *account = round->holders[i].account;
		bool is_preferred = left > 0 && account->held[BUDGET_INPUT] > BUDGET_SMALL;

		account->is_preferred = is_preferred;
		left -= is_preferred;
	}
}

static void
report(uint64_t now_ms)
{
	uint64_t count = budget_review_closed() - review.reported_count;

	if (count > 0)
		log_warning("closed the connections that held the most memory, because the member "
		            "has reached connection_memory_bytes: count=%" PRIu64
		            " largest=%s largest_bytes=%zu",
		            count, review.largest > 0 ? review.largest_peer : "?", review.largest);
	review.reported_count += count;
	review.reported_ms = now_ms;
	review.largest = 0;
	heap_trim();
}

/* Return true if a connection has waited recently, and needs further reviews. */
static bool
review_all(void)
{
	struct round round = {.is_age_step = review.rounds++ % (AGE_STEP_MS / REVIEW_MS) == 0,
	                      .total = budget_total()};

	budget_each(visit, &round);
	if (round.count == 0)
		return round.has_waiters;
	review.mean_held = round.total / round.count;
	qsort(round.holders, round.count, sizeof *round.holders, largest_first);
	if (budget_level() >= BUDGET_TIGHT)
		close_down_to(&round, budget_bytes() / 4 * 3, true);
	if (budget_level() == BUDGET_EXHAUSTED)
		close_down_to(&round, budget_bytes() / 4 * 7, false);
	choose_preferred(&round);
	for (size_t i = 0; i < round.count; i++)
		stream_release(round.holders[i].account->socket);
	free(round.holders);
	return round.has_waiters;
}

static void
on_tight(void *context)
{
	(void)context;
	review.was_tight = true;
	if (!atomic_exchange(&review.is_running, true))
		transport_timer_set(review.timer, 0);
}

static void
on_timer(void *context)
{
	uint64_t now_ms = clock_now_ms(clock_real());
	bool is_last;

	if (review.tight_ms == 0) {
		review.reported_ms = review.tight_ms = now_ms;
		log_warning("applying backpressure: clients hold %zu bytes in unread responses and "
		            "unfinished requests; see connection_memory_bytes",
		            budget_bytes());
	}
	if (atomic_exchange(&review.was_tight, false) || budget_level() >= BUDGET_TIGHT)
		review.tight_ms = now_ms;
	is_last = !review_all() && now_ms >= review.tight_ms + LINGER_MS;
	if (is_last || now_ms >= review.reported_ms + REPORT_MS)
		report(now_ms);
	if (!is_last) {
		transport_timer_set(review.timer, REVIEW_MS);
		return;
	}
	review.tight_ms = 0;
	review.is_running = false;
	if (review.was_tight)
		on_tight(context);
}

void
budget_review_start(struct transport *transport, size_t bytes)
{
	review.timer = transport->ops->timer_new(transport, on_timer, NULL);
	CHECK(review.timer != NULL);
	review.is_running = false;
	review.tight_ms = 0;
	budget_start(bytes, on_tight, NULL);
}

void
budget_review_stop(void)
{
	if (review.timer == NULL)
		return;
	review.is_running = true; /* so that nothing sets the timer */
	transport_timer_free(review.timer);
	review.timer = NULL;
	budget_stop();
}

uint64_t
budget_review_closed(void)
{
	return epoll_evicted_count();
}
