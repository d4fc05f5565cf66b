/* Measures what is in transit to each connection, and gives the waiting ones their turns. */
#include "server/network/transfer_queue.h"

#include <stdlib.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "shared/base/check.h"
#include "shared/base/hash_map.h"
#include "shared/net/budget.h"

#define PERIOD_MS      200 /* of a meter */
#define PERIOD_COUNT   3
#define METERED_ROUNDS 20 /* about so many fit into these periods */

/* Many flows on one link lose packets, and some then starve.  So each counts as at least this. */
#define COST_BYTES_MIN (512U << 10)
/* The largest value, and a smaller one beside it. */
#define WINDOW_BYTES_MIN  (DATA_SIZE_MAX + BUDGET_ORDINARY + COST_BYTES_MIN)
#define NEARLY_DONE_BYTES (64U << 10)
#define SLOW_MS           1000  /* a transfer that takes longer is slow */
#define COUNTED_MS        5000  /* and after so long it stops counting */
#define STALLED_MS        200   /* or once its client has read nothing for so long */
#define ABSENT_MS         100   /* a waiter that has not asked for so long is passed over, */
#define ABANDONED_MS      2000  /* and then loses its place */
#define REMEMBERED_MS     30000 /* a connection's last transfer */
#define CONGESTED_MS      60    /* after a transfer that waited for the interface */
#define STALLED_POLL_MS   250

/* The bytes that were delivered in the last periods. */
struct meter {
	uint64_t period;
	size_t bytes[PERIOD_COUNT];
};

struct lane {
	LIST_HEAD(, transfer) counted;
	TAILQ_HEAD(, transfer) waiting;
	struct meter meter;
	uint64_t quickest_ms;  /* of the transfers since the lane was idle */
	size_t extra_bytes;    /* of the window: see adjust_window() */
	uint64_t congested_ms; /* until then the member's own link counts as full */
	/* A round measures the counted transfers, and grants the turns. */
	uint64_t round, round_ms;
	size_t committed_bytes; /* in transit, or granted */
	uint64_t blocked_ms; /* since when the first waiter that does not fit has waited; 0: all fit
	                      */
};

struct transfer {
	struct hash_entry by_id;
	struct connection *connection; /* one reference */
	struct meter meter;
	size_t undelivered_bytes;
	uint64_t measured_ms, advanced_ms;
	enum stream_delay delay;

	/* Its last large message. */
	LIST_ENTRY(transfer) counted_link;
	struct lane *counted_in; /* NULL: it does not count */
	size_t written_bytes;
	uint64_t written_ms;
	bool was_slow;
	bool was_congested; /* it has waited for the interface, which lost packets can hide later */

	/* Its next one. */
	TAILQ_ENTRY(transfer) waiting_link;
	struct lane *waits_in; /* NULL: it does not wait */
	size_t awaited_bytes;
	uint64_t waiting_ms, asked_ms;
	uint64_t granted_round;
};

struct transfer_queue {
	struct clock *clock;
	uint64_t now_ms;
	struct hash_map transfers;
	struct lane fast, slow;
};

/* ---- measuring ---- */

static size_t
meter_add(struct meter *meter, uint64_t now_ms, size_t bytes)
{
	uint64_t period = now_ms / PERIOD_MS;
	size_t sum = 0;

	for (unsigned i = 1; i <= PERIOD_COUNT && meter->period + i <= period; i++)
		meter->bytes[(meter->period + i) % PERIOD_COUNT] = 0;
	meter->period = period;
	meter->bytes[period % PERIOD_COUNT] += bytes;
	for (unsigned i = 0; i < PERIOD_COUNT; i++)
		sum += meter->bytes[i];
	return sum;
}

static void
stop_counting(struct transfer *transfer)
{
	if (transfer->counted_in != NULL)
		LIST_REMOVE(transfer, counted_link);
	transfer->counted_in = NULL;
}

static size_t
cost_of(size_t size)
{
	return MAX(size, COST_BYTES_MIN);
}

/* If transfers are slow but get no slower as they get more, each client has a slow link of its own.
 * The window then doubles with each generation of transfers. */
static void
adjust_window(struct lane *lane, uint64_t took_ms, size_t cost)
{
	if (took_ms < lane->quickest_ms)
		lane->quickest_ms = took_ms;
	if (took_ms >= PERIOD_MS && took_ms <= lane->quickest_ms * 5 / 4)
		lane->extra_bytes += cost;
	else
		lane->extra_bytes /= 2;
}

static void
review(struct transfer *transfer, struct lane *lane, uint64_t now_ms)
{
	uint64_t age_ms = now_ms - transfer->written_ms,
		 stalled_ms = now_ms - transfer->advanced_ms;
	size_t cost = cost_of(transfer->written_bytes);

	transfer->was_congested |= transfer->delay == STREAM_DELAY_INTERFACE;
	if (transfer->was_congested) {
		lane->congested_ms = now_ms + CONGESTED_MS;
		lane->extra_bytes = 0;
	}
	transfer->was_slow = age_ms >= SLOW_MS;
	if (transfer->undelivered_bytes < BUDGET_ORDINARY / 2) {
		if (age_ms < 2 * PERIOD_MS) /* or small messages could never enlarge the window */
			meter_add(&lane->meter, now_ms, cost - transfer->written_bytes);
		adjust_window(lane, age_ms, cost);
	} else if (transfer->delay == STREAM_DELAY_UNREACHABLE && stalled_ms == age_ms) {
		/* The clients of a whole site may be gone, and must not be tried a few at a time.
		 */
		meter_add(&lane->meter, now_ms, 2 * cost);
	} else if (age_ms < COUNTED_MS &&
	           (transfer->delay != STREAM_DELAY_PEER || stalled_ms < STALLED_MS)) {
		return;
	}
	stop_counting(transfer);
}

static void
measure(struct transfer_queue *queue, struct transfer *transfer)
{
	const struct budget_account *account = transfer->connection->stream->account;
	struct lane *lane = transfer->counted_in;
	uint64_t now_ms = queue->now_ms;
	size_t bytes = connection_unsent(transfer->connection) + account->collecting +
	               account->socket->ops->unacknowledged(account->socket, &transfer->delay);

	if (bytes < transfer->undelivered_bytes) {
		/* After a long interval, only a part of them was delivered recently. */
		size_t delivered = (transfer->undelivered_bytes - bytes) /
		                   (1 + ((now_ms - transfer->measured_ms) / PERIOD_MS));

		meter_add(&transfer->meter, now_ms, delivered);
		transfer->advanced_ms = now_ms;
		if (lane != NULL)
			meter_add(&lane->meter, now_ms, delivered);
	}
	transfer->undelivered_bytes = bytes;
	transfer->measured_ms = now_ms;
	if (lane != NULL)
		review(transfer, lane, now_ms);
}

/* Measuring takes system calls, and thousands of clients may have stopped reading. */
static void
measure_if_due(struct transfer_queue *queue, struct transfer *transfer)
{
	uint64_t pause_ms = MIN((queue->now_ms - transfer->advanced_ms) / 4, STALLED_POLL_MS);

	if (queue->now_ms > transfer->measured_ms + pause_ms)
		measure(queue, transfer);
}

static bool
is_nearly_done(struct transfer_queue *queue, struct transfer *transfer)
{
	if (transfer->undelivered_bytes >= NEARLY_DONE_BYTES)
		measure_if_due(queue, transfer);
	return transfer->undelivered_bytes < NEARLY_DONE_BYTES;
}

/* ---- turns ---- */

static bool
is_congested(const struct transfer_queue *queue, const struct lane *lane)
{
	return queue->now_ms < lane->congested_ms;
}

/* The fast lane ignores the slow one, which gets what the two leave of one window. */
static bool
fits(struct transfer_queue *queue, struct lane *lane, size_t size)
{
	size_t window =
		WINDOW_BYTES_MIN + lane->extra_bytes + meter_add(&lane->meter, queue->now_ms, 0);
	size_t bytes = lane->committed_bytes + cost_of(size);

	if (lane == &queue->slow) {
		window += meter_add(&queue->fast.meter, queue->now_ms, 0);
		bytes += queue->fast.committed_bytes;
	}
	if (is_congested(queue, lane))
		window = WINDOW_BYTES_MIN;
	return lane->committed_bytes == 0 || bytes <= window;
}

/* Only a connection's first transfer may pass a larger one, which therefore does not starve. */
static bool
is_in_order(const struct lane *lane, const struct transfer *transfer)
{
	return lane->blocked_ms == 0 || transfer == NULL || transfer->written_bytes == 0;
}

/* A frame counts in full until its end has arrived: that is how long a keepalive may wait.  But the
 * fixed window has room for only one, and the link must not be idle until the next round. */
static size_t
committed_by(const struct transfer_queue *queue, struct lane *lane, const struct transfer *transfer)
{
	size_t round_bytes = meter_add(&lane->meter, queue->now_ms, 0) / METERED_ROUNDS;

	if (is_congested(queue, lane) && transfer->undelivered_bytes < round_bytes)
		return COST_BYTES_MIN;
	return MAX(cost_of(transfer->written_bytes), transfer->undelivered_bytes);
}

static void
run_round(struct transfer_queue *queue, struct lane *lane)
{
	struct transfer *transfer, *next;

	lane->round++;
	lane->round_ms = queue->now_ms;
	lane->committed_bytes = 0;
	lane->blocked_ms = 0;
	for (transfer = LIST_FIRST(&lane->counted); transfer != NULL; transfer = next) {
		next = LIST_NEXT(transfer, counted_link);
		measure_if_due(queue, transfer);
		if (transfer->counted_in != NULL && transfer->delay != STREAM_DELAY_PEER)
			lane->committed_bytes += committed_by(queue, lane, transfer);
	}
	if (LIST_EMPTY(&lane->counted) && TAILQ_EMPTY(&lane->waiting)) {
		lane->quickest_ms = COUNTED_MS;
		lane->extra_bytes = 0;
	}
	TAILQ_FOREACH(transfer, &lane->waiting, waiting_link)
	{
		if (queue->now_ms > transfer->asked_ms + ABSENT_MS || !is_in_order(lane, transfer))
			continue;
		if (fits(queue, lane, transfer->awaited_bytes)) {
			transfer->granted_round = lane->round;
			lane->committed_bytes += cost_of(transfer->awaited_bytes);
		} else if (lane->blocked_ms == 0) {
			lane->blocked_ms = transfer->waiting_ms;
		}
	}
}

/* TRANSFER is NULL for a connection that has had none. */
static struct lane *
lane_of(struct transfer_queue *queue, const struct transfer *transfer)
{
	if (transfer != NULL && transfer->waits_in != NULL)
		return transfer->waits_in;
	return transfer != NULL && transfer->was_slow ? &queue->slow : &queue->fast;
}

static bool
is_granted(const struct transfer *transfer)
{
	return transfer != NULL && transfer->waits_in != NULL &&
	       transfer->granted_round == transfer->waits_in->round;
}

static bool
has_room(struct transfer_queue *queue, const struct transfer *transfer, size_t size)
{
	struct lane *lane = lane_of(queue, transfer);

	return is_granted(transfer) || (is_in_order(lane, transfer) && fits(queue, lane, size));
}

static bool
may_begin(struct transfer_queue *queue, struct transfer *transfer, size_t size)
{
	if (transfer != NULL && !is_nearly_done(queue, transfer))
		return false;
	if (!has_room(queue, transfer, size) && lane_of(queue, transfer)->round_ms != queue->now_ms)
		run_round(queue, lane_of(queue, transfer));
	return has_room(queue, transfer, size);
}

/* A connection keeps its rate without further turns, unless that keeps others waiting. */
static bool
may_continue(struct transfer_queue *queue, struct transfer *transfer, size_t size)
{
	const struct lane *lane = lane_of(queue, transfer);

	if (is_congested(queue, lane) && transfer->counted_in == NULL)
		return false;
	return transfer->undelivered_bytes + size <=
	               meter_add(&transfer->meter, queue->now_ms, 0) &&
	       (lane->blocked_ms == 0 || queue->now_ms < lane->blocked_ms + (2 * PERIOD_MS));
}

static void
stop_waiting(struct transfer *transfer)
{
	if (transfer->waits_in != NULL)
		TAILQ_REMOVE(&transfer->waits_in->waiting, transfer, waiting_link);
	transfer->waits_in = NULL;
	transfer->granted_round = 0;
}

/* ---- connections ---- */

static struct transfer *
find(const struct transfer_queue *queue, const struct connection *connection)
{
	return HASH_ITEM(hash_map_find(&queue->transfers, hash_integer(connection->id)),
	                 struct transfer, by_id);
}

/* Also reads the clock. */
static struct transfer *
find_or_add(struct transfer_queue *queue, struct connection *connection)
{
	struct transfer *transfer = find(queue, connection);

	queue->now_ms = clock_now_ms(queue->clock);
	if (transfer != NULL)
		return transfer;
	transfer = check_calloc(1, sizeof *transfer);
	transfer->connection = connection_retain(connection);
	hash_map_insert(&queue->transfers, &transfer->by_id, hash_integer(connection->id));
	return transfer;
}

static void
forget(struct transfer_queue *queue, struct transfer *transfer)
{
	stop_counting(transfer);
	stop_waiting(transfer);
	hash_map_remove(&queue->transfers, &transfer->by_id);
	connection_release(transfer->connection);
	free(transfer);
}

static bool
takes_turns(const struct connection *connection, size_t size)
{
	return size > BUDGET_ORDINARY && connection->stream->account != NULL;
}

bool
transfer_queue_is_open(struct transfer_queue *queue, struct connection *connection)
{
	struct transfer *transfer;

	if (!budget_admits(connection->stream, SIZE_MAX))
		return false;
	if (queue->transfers.count == 0 || !takes_turns(connection, SIZE_MAX))
		return true;
	transfer = find(queue, connection);
	if (transfer == NULL && queue->fast.committed_bytes == 0)
		return true;
	queue->now_ms = clock_now_ms(queue->clock);
	return may_begin(queue, transfer, BUDGET_LARGE);
}

bool
transfer_queue_has_turn(struct transfer_queue *queue, struct connection *connection, size_t size)
{
	struct transfer *transfer;

	if (!takes_turns(connection, size))
		return true;
	transfer = find_or_add(queue, connection);
	transfer->asked_ms = queue->now_ms;
	transfer->awaited_bytes = size = MIN(size, STREAM_OUTPUT_MAX);
	if (may_begin(queue, transfer, size) || may_continue(queue, transfer, size))
		return true;
	if (transfer->waits_in == NULL && transfer->undelivered_bytes < NEARLY_DONE_BYTES) {
		transfer->waits_in = lane_of(queue, transfer);
		transfer->waiting_ms = queue->now_ms;
		TAILQ_INSERT_TAIL(&transfer->waits_in->waiting, transfer, waiting_link);
	}
	budget_note_delay(connection->stream);
	return false;
}

bool
transfer_queue_admits(struct transfer_queue *queue, struct connection *connection, size_t size)
{
	if (budget_admits(connection->stream, size))
		return transfer_queue_has_turn(queue, connection, size);
	budget_note_wait(connection->stream);
	return false;
}

void
transfer_queue_note_write(struct transfer_queue *queue, struct connection *connection, size_t size)
{
	struct transfer *transfer;
	struct lane *lane;

	if (!takes_turns(connection, size))
		return;
	connection_flush(connection);
	transfer = find_or_add(queue, connection);
	if (transfer->undelivered_bytes < NEARLY_DONE_BYTES)
		transfer->measured_ms = queue->now_ms;
	lane = lane_of(queue, transfer);
	stop_counting(transfer);
	LIST_INSERT_HEAD(&lane->counted, transfer, counted_link);
	transfer->counted_in = lane;
	transfer->written_bytes = size;
	transfer->was_congested = false;
	transfer->undelivered_bytes += size;
	transfer->written_ms = transfer->advanced_ms = queue->now_ms;
	measure(queue, transfer);
	if (transfer->counted_in != NULL && transfer->delay != STREAM_DELAY_PEER &&
	    !is_granted(transfer))
		lane->committed_bytes += cost_of(size);
	stop_waiting(transfer);
}

void
transfer_queue_tick(struct transfer_queue *queue)
{
	queue->now_ms = clock_now_ms(queue->clock);
	HASH_MAP_EACH (entry, &queue->transfers) {
		struct transfer *transfer = HASH_ITEM(entry, struct transfer, by_id);

		if (transfer->connection->stream->account->is_closing ||
		    queue->now_ms > MAX(transfer->written_ms, transfer->asked_ms) + REMEMBERED_MS)
			forget(queue, transfer);
		else if (queue->now_ms > transfer->asked_ms + ABANDONED_MS)
			stop_waiting(transfer);
	}
	run_round(queue, &queue->fast);
	run_round(queue, &queue->slow);
}

struct transfer_queue *
transfer_queue_new(struct clock *clock)
{
	struct transfer_queue *queue = check_calloc(1, sizeof *queue);

	queue->clock = clock;
	TAILQ_INIT(&queue->fast.waiting);
	TAILQ_INIT(&queue->slow.waiting);
	transfer_queue_tick(queue);
	return queue;
}

void
transfer_queue_free(struct transfer_queue *queue)
{
	if (queue == NULL)
		return;
	HASH_MAP_EACH (entry, &queue->transfers)
		forget(queue, HASH_ITEM(entry, struct transfer, by_id));
	hash_map_fini(&queue->transfers);
	free(queue);
}
