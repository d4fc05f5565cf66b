/* Measures what is in transit to each connection, and queues those whose interface is full. */
#include "server/network/client/transfer_queue.h"

#include <stdlib.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "shared/base/check.h"
#include "shared/base/hash_map.h"
#include "shared/net/budget.h"

#define PERIOD_MS         200 /* of a connection's meter */
#define PERIOD_COUNT      3
#define NEARLY_DONE_BYTES (64U << 10)
#define REMEMBERED_MS     30000 /* an idle connection's state */

/* Many flows in one queue lose packets, and some then starve.  So each has a minimum cost. */
#define COST_BYTES_MIN  (512U << 10)
#define COST_BYTES_MAX  (DATA_SIZE_MAX + BUDGET_ORDINARY)
#define WINDOW_BYTES    (COST_BYTES_MAX + COST_BYTES_MIN)
#define COUNTED_MS      5000 /* a message counts against the window for at most this long */
#define ABSENT_MS       100  /* a waiter that has not asked for this long is skipped */

#define VALIDITY_FACTOR 8 /* see still_counts() */

/* The bytes that were delivered in the last periods. */
struct meter {
	uint64_t period;
	size_t bytes[PERIOD_COUNT];
};

struct interface {
	struct hash_entry by_id;
	size_t transfer_count;
	LIST_HEAD(, transfer) counted; /* the newest first */
	TAILQ_HEAD(, transfer) waiting;
	/* A round measures the counted transfers, and grants the turns. */
	uint64_t round, round_ms;
	size_t committed_bytes; /* counted or granted */
	bool is_blocked;        /* a waiter does not fit */
};

struct transfer {
	struct hash_entry by_id;
	struct connection *connection; /* one reference */
	struct interface *interface;
	struct meter meter;
	size_t undelivered_bytes;
	uint64_t measured_ms, advanced_ms;

	/* Its last large message. */
	LIST_ENTRY(transfer) counted_link;
	bool is_counted;
	size_t written_bytes;
	uint64_t written_ms;
	uint64_t queued_ms; /* when its packets were last seen in the interface's queue */

	/* Its next one. */
	TAILQ_ENTRY(transfer) waiting_link;
	size_t awaited_bytes; /* 0: it does not wait */
	uint64_t asked_ms, granted_round;
};

struct transfer_queue {
	struct clock *clock;
	struct timer *timer;
	uint64_t now_ms, timer_ms;
	struct hash_map transfers, interfaces;
};

/* ---- each connection's own limit ---- */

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

static enum stream_delay
measure(struct transfer *transfer, uint64_t now_ms)
{
	const struct budget_account *account = transfer->connection->stream->account;
	enum stream_delay delay = STREAM_DELAY_NONE;
	size_t bytes = connection_unsent(transfer->connection) + account->collecting +
	               account->socket->ops->unacknowledged(account->socket, &delay);

	if (bytes < transfer->undelivered_bytes) {
		/* After a long interval, only a part of them was delivered recently. */
		meter_add(&transfer->meter, now_ms,
		          (transfer->undelivered_bytes - bytes) /
		                  (1 + ((now_ms - transfer->measured_ms) / PERIOD_MS)));
		transfer->advanced_ms = now_ms;
	}
	transfer->undelivered_bytes = bytes;
	transfer->measured_ms = now_ms;
	return delay;
}

static bool
is_within_own_limit(struct transfer *transfer, uint64_t now_ms, size_t size)
{
	/* Measuring takes system calls, and thousands of clients may have stopped reading. */
	uint64_t pause_ms = MIN((now_ms - transfer->advanced_ms) / 4, PERIOD_MS);

	if (transfer->undelivered_bytes >= NEARLY_DONE_BYTES &&
	    now_ms > transfer->measured_ms + pause_ms)
		measure(transfer, now_ms);
	return transfer->undelivered_bytes < NEARLY_DONE_BYTES ||
	       transfer->undelivered_bytes + size <= meter_add(&transfer->meter, now_ms, 0);
}

/* ---- the window of an interface ---- */

static size_t
cost_of(size_t size)
{
	return MIN(MAX(size, COST_BYTES_MIN), COST_BYTES_MAX);
}

static void
stop_counting(struct transfer *transfer)
{
	if (transfer->is_counted)
		LIST_REMOVE(transfer, counted_link);
	transfer->is_counted = false;
}

static void
stop_waiting(struct transfer *transfer)
{
	if (transfer->awaited_bytes > 0)
		TAILQ_REMOVE(&transfer->interface->waiting, transfer, waiting_link);
	transfer->awaited_bytes = 0;
	transfer->granted_round = 0;
}

/* Packets pass through the queue of an idle interface too, and a connection that resends lost ones
 * has few in a full queue.  So a report stays valid in proportion to the message's age by then. */
static bool
still_counts(struct transfer *transfer, uint64_t now_ms)
{
	enum stream_delay delay = measure(transfer, now_ms);

	if (transfer->undelivered_bytes < BUDGET_ORDINARY / 2 || delay == STREAM_DELAY_PEER ||
	    now_ms >= transfer->written_ms + COUNTED_MS)
		return false;
	if (delay == STREAM_DELAY_LEAVING || delay == STREAM_DELAY_INTERFACE)
		transfer->queued_ms = now_ms;
	else if (delay !=
	         STREAM_DELAY_NONE) /* NONE: a filter has not passed it to the socket yet */
		return now_ms - transfer->queued_ms <
		       VALIDITY_FACTOR * (transfer->queued_ms - transfer->written_ms);
	return true;
}

/* Only a connection's first message may pass a larger one, which therefore does not starve. */
static bool
fits(const struct interface *interface, bool is_first, size_t size)
{
	return (is_first || !interface->is_blocked) &&
	       interface->committed_bytes + cost_of(size) <= WINDOW_BYTES;
}

static void
run_round(struct interface *interface, uint64_t now_ms)
{
	struct transfer *transfer, *next;

	interface->round++;
	interface->round_ms = now_ms;
	interface->committed_bytes = 0;
	interface->is_blocked = false;
	for (transfer = LIST_FIRST(&interface->counted); transfer != NULL; transfer = next) {
		next = LIST_NEXT(transfer, counted_link);
		if (still_counts(transfer, now_ms))
			interface->committed_bytes += cost_of(transfer->written_bytes);
		else
			stop_counting(transfer);
	}
	for (transfer = TAILQ_FIRST(&interface->waiting);
	     transfer != NULL && fits(interface, true, 0);
	     transfer = TAILQ_NEXT(transfer, waiting_link)) {
		if (now_ms > transfer->asked_ms + ABSENT_MS)
			continue;
		if (fits(interface, transfer->written_bytes == 0, transfer->awaited_bytes)) {
			transfer->granted_round = interface->round;
			interface->committed_bytes += cost_of(transfer->awaited_bytes);
		} else {
			interface->is_blocked = true;
		}
	}
}

/* TRANSFER is NULL for a connection that has had no large message. */
static bool
has_room(struct interface *interface, const struct transfer *transfer, uint64_t now_ms, size_t size)
{
	if (interface->committed_bytes > 0 && interface->round_ms != now_ms)
		run_round(interface, now_ms);
	if (transfer != NULL && transfer->granted_round == interface->round)
		return true;
	return fits(interface, transfer == NULL || transfer->written_bytes == 0, size);
}

/* A fast interface sends the whole window in a millisecond; a slow one needs fewer polls. */
static void
schedule_poll(struct transfer_queue *queue, const struct interface *interface)
{
	const struct transfer *newest = LIST_FIRST(&interface->counted);
	uint64_t delay_ms = 1 + (newest != NULL ? (queue->now_ms - newest->written_ms) / 16 : 0);

	if (queue->timer == NULL ||
	    (queue->timer_ms > queue->now_ms && queue->timer_ms <= queue->now_ms + delay_ms))
		return;
	queue->timer_ms = queue->now_ms + delay_ms;
	transport_timer_set(queue->timer, (unsigned)delay_ms);
}

/* ---- connections ---- */

static struct interface *
find_interface(const struct transfer_queue *queue, const struct connection *connection)
{
	return HASH_ITEM(hash_map_find(&queue->interfaces, connection->stream->account->interface),
	                 struct interface, by_id);
}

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
	struct interface *interface;

	queue->now_ms = clock_now_ms(queue->clock);
	if (transfer != NULL)
		return transfer;
	interface = find_interface(queue, connection);
	if (interface == NULL) {
		interface = check_calloc(1, sizeof *interface);
		interface->round = 1;
		TAILQ_INIT(&interface->waiting);
		hash_map_insert(&queue->interfaces, &interface->by_id,
		                connection->stream->account->interface);
	}
	interface->transfer_count++;
	transfer = check_calloc(1, sizeof *transfer);
	transfer->connection = connection_retain(connection);
	transfer->interface = interface;
	hash_map_insert(&queue->transfers, &transfer->by_id, hash_integer(connection->id));
	return transfer;
}

static void
forget(struct transfer_queue *queue, struct transfer *transfer)
{
	stop_counting(transfer);
	stop_waiting(transfer);
	if (--transfer->interface->transfer_count == 0) {
		hash_map_remove(&queue->interfaces, &transfer->interface->by_id);
		free(transfer->interface);
	}
	hash_map_remove(&queue->transfers, &transfer->by_id);
	connection_release(transfer->connection);
	free(transfer);
}

static bool
is_limited(const struct connection *connection, size_t size)
{
	return size > BUDGET_ORDINARY && connection->stream->account != NULL;
}

bool
transfer_queue_is_open(struct transfer_queue *queue, struct connection *connection)
{
	struct interface *interface;
	struct transfer *transfer;

	if (!budget_admits(connection->stream, SIZE_MAX))
		return false;
	if (queue->transfers.count == 0 || !is_limited(connection, SIZE_MAX))
		return true;
	interface = find_interface(queue, connection);
	transfer = find(queue, connection);
	if (interface == NULL || (transfer == NULL && interface->committed_bytes == 0))
		return true;
	queue->now_ms = clock_now_ms(queue->clock);
	return (transfer == NULL || is_within_own_limit(transfer, queue->now_ms, BUDGET_LARGE)) &&
	       has_room(interface, transfer, queue->now_ms, BUDGET_LARGE);
}

bool
transfer_queue_has_turn(struct transfer_queue *queue, struct connection *connection, size_t size)
{
	struct transfer *transfer;

	if (!is_limited(connection, size))
		return true;
	transfer = find_or_add(queue, connection);
	size = MIN(size, STREAM_OUTPUT_MAX);
	if (is_within_own_limit(transfer, queue->now_ms, size)) {
		transfer->asked_ms = queue->now_ms;
		if (has_room(transfer->interface, transfer, queue->now_ms, size))
			return true;
		if (transfer->awaited_bytes == 0)
			TAILQ_INSERT_TAIL(&transfer->interface->waiting, transfer, waiting_link);
		transfer->awaited_bytes = size;
		schedule_poll(queue, transfer->interface);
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

	if (!is_limited(connection, size))
		return;
	connection_flush(connection);
	transfer = find_or_add(queue, connection);
	if (transfer->undelivered_bytes < NEARLY_DONE_BYTES)
		transfer->measured_ms = queue->now_ms;
	transfer->written_bytes = size;
	transfer->undelivered_bytes += size;
	transfer->written_ms = transfer->advanced_ms = transfer->queued_ms = queue->now_ms;
	stop_waiting(transfer);
	stop_counting(transfer);
	LIST_INSERT_HEAD(&transfer->interface->counted, transfer, counted_link);
	transfer->is_counted = true;
	run_round(transfer->interface, queue->now_ms);
}

void
transfer_queue_tick(struct transfer_queue *queue)
{
	queue->now_ms = clock_now_ms(queue->clock);
	HASH_MAP_EACH (entry, &queue->transfers) {
		struct transfer *transfer = HASH_ITEM(entry, struct transfer, by_id);

		if (transfer->connection->stream->account->is_closing ||
		    queue->now_ms > MAX(transfer->advanced_ms, transfer->asked_ms) + REMEMBERED_MS)
			forget(queue, transfer);
	}
	HASH_MAP_EACH (entry, &queue->interfaces)
		run_round(HASH_ITEM(entry, struct interface, by_id), queue->now_ms);
}

struct transfer_queue *
transfer_queue_new(struct clock *clock, struct timer *timer)
{
	struct transfer_queue *queue = check_calloc(1, sizeof *queue);

	queue->clock = clock;
	queue->timer = timer;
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
	hash_map_fini(&queue->interfaces);
	free(queue);
}
