/* Finds the connections to resume and to close while memory is short. */
#include "server/base/budget_review.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "server/base/heap.h"
#include "server/base/log.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/net/transport_epoll.h"

#define REVIEW_MS 100
#define REPORT_MS 1000
#define LINGER_MS 2000 /* reviews continue for this long after the shortage */

/* A client has almost stopped if it moves less than so much in so much time.  That time is counted
 * in reviews, so a pause of the member does not add to it. */
#define STOPPED_BYTES (16U << 10)
#define STOPPED_MS    3000
/* On a congested link a healthy client can receive nothing for much longer. */
#define NETWORK_FACTOR 10

enum activity {
	ACTIVITY_STOPPED,
	ACTIVITY_IDLE, /* nothing has moved since the last review, for any reason */
	ACTIVITY_MOVING,
};

struct holder {
	struct budget_account *account; /* with a reference to its socket */
	size_t held;
	enum activity activity;
	bool is_queued; /* an upload that waits for memory, and holds its first bytes */
};

struct round {
	struct holder *holders;
	size_t count, capacity;
	size_t remaining_bytes; /* of the total, without the connections that are closing */
	size_t idle_bytes;      /* of those, held by connections that are not moving */
	size_t queued_bytes;    /* of those, held by queued uploads */
};

static struct {
	struct timer *timer;
	atomic_bool is_running;
	atomic_bool was_tight; /* since the last review */
	/* The rest belongs to the timer. */
	uint64_t tight_ms; /* when memory was last short; 0: the reviews had stopped */
	uint64_t reported_ms;
	uint64_t reported_count;
	size_t largest; /* of the connections closed since the report */
	char largest_peer[ADDRESS_NUMBER_MAX];
} review;

static enum activity
measure(struct budget_account *account)
{
	uint64_t before = account->moved_bytes;
	enum stream_delay delay = epoll_delay(account->socket, &account->moved_bytes);

	if (delay != STREAM_DELAY_NONE &&
	    account->moved_bytes < account->stalled_bytes + STOPPED_BYTES) {
		account->stalled_ms +=
			delay == STREAM_DELAY_PEER ? REVIEW_MS : REVIEW_MS / NETWORK_FACTOR;
	} else {
		account->stalled_bytes = account->moved_bytes;
		account->stalled_ms = 0;
	}
	if (account->stalled_ms >= STOPPED_MS)
		return ACTIVITY_STOPPED;
	return account->moved_bytes == before ? ACTIVITY_IDLE : ACTIVITY_MOVING;
}

static void
visit(void *context, struct budget_account *account)
{
	struct round *round = context;
	struct holder holder = {account, budget_held(account), ACTIVITY_MOVING, false};

	if (account->waited_ms != 0)
		epoll_resume(account->socket);
	if (account->is_closing) {
		round->remaining_bytes -= MIN(holder.held, round->remaining_bytes);
		return;
	}
	/* Closing would not end its requests. */
	if (holder.held <= account->held[BUDGET_REQUESTS]) {
		account->stalled_ms = 0;
		return;
	}
	holder.activity = measure(account);
	if (holder.activity == ACTIVITY_MOVING)
		return;
	holder.is_queued = account->held[BUDGET_INPUT] > 0 && !account->is_reserved &&
	                   budget_has_waited(account->socket);
	stream_retain(account->socket);
	ARRAY_RESERVE(round->holders, round->capacity, round->count + 1);
	round->holders[round->count++] = holder;
	round->idle_bytes += holder.held;
	round->queued_bytes += holder.is_queued ? holder.held : 0;
}

static int
closing_order(const void *a, const void *b)
{
	const struct holder *one = a, *other = b;

	if (one->activity != other->activity)
		return one->activity < other->activity ? -1 : 1;
	return (one->held < other->held) - (one->held > other->held);
}

static bool
must_close(const struct round *round, const struct holder *holder)
{
	size_t bytes = budget_bytes();

	if (holder->activity == ACTIVITY_STOPPED && budget_has_waiters() &&
	    round->remaining_bytes > bytes / 4 * 3)
		return true;
	/* A long queue leaves memory for few uploads, and each stalled one takes seconds. */
	if (holder->is_queued && round->holders[0].activity == ACTIVITY_STOPPED &&
	    round->queued_bytes > bytes / 2)
		return true;
	/* A message that is larger than the budget does not exhaust it on its own. */
	return round->remaining_bytes >= (2 * bytes) + (holder->held > bytes ? holder->held : 0) &&
	       round->idle_bytes > bytes / 2;
}

static void
close_holder(struct round *round, const struct holder *holder)
{
	struct stream *socket = holder->account->socket;

	if (holder->held > review.largest) {
		review.largest = holder->held;
		epoll_peer_address(socket, review.largest_peer, sizeof review.largest_peer);
	}
	round->remaining_bytes -= MIN(holder->held, round->remaining_bytes);
	round->idle_bytes -= holder->held;
	round->queued_bytes -= holder->is_queued ? holder->held : 0;
	epoll_evict(socket);
}

static void
report(uint64_t now_ms)
{
	uint64_t count = budget_review_closed() - review.reported_count;

	if (count > 0)
		log_warning("closed stalled connections, because the member has reached "
		            "connection_memory_bytes: count=%" PRIu64
		            " largest=%s largest_bytes=%zu",
		            count, review.largest > 0 ? review.largest_peer : "?", review.largest);
	review.reported_count += count;
	review.reported_ms = now_ms;
	review.largest = 0;
	heap_trim();
}

static void
review_all(void)
{
	struct round round = {.remaining_bytes = budget_total()};

	budget_each(visit, &round);
	if (round.count > 1)
		qsort(round.holders, round.count, sizeof *round.holders, closing_order);
	for (size_t i = 0; i < round.count; i++) {
		if (must_close(&round, &round.holders[i]))
			close_holder(&round, &round.holders[i]);
		stream_release(round.holders[i].account->socket);
	}
	free(round.holders);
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
	if (atomic_exchange(&review.was_tight, false) || budget_level() != BUDGET_AMPLE)
		review.tight_ms = now_ms;
	review_all();
	is_last = !budget_has_waiters() && now_ms >= review.tight_ms + LINGER_MS;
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
