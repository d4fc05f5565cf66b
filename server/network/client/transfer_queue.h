/*
 * Limits the large responses and events that are in transit.
 *
 * A frame cannot be interrupted, so the response to a keepalive waits for all that its connection
 * was given before.  Two rules keep that short:
 *
 *   - A connection gets another large message when it has received nearly everything, or while it
 *     has less in transit than it has received in the last half second.
 *   - Messages whose packets wait in the queue of one of the member's network interfaces share a
 *     fixed window.  While that is full, the connections of this interface take turns.
 *
 * A message that has left the host delays no other connection, however slow its further path is.
 *
 * The caller asks again every few milliseconds, and is skipped while it does not.  Only connections
 * with an account (shared/net/budget.h) are limited.  All functions belong to the executor.
 */
#ifndef SERVER_NETWORK_CLIENT_TRANSFER_QUEUE_H
#define SERVER_NETWORK_CLIENT_TRANSFER_QUEUE_H

#include "shared/base/clock.h"
#include "shared/net/connection.h"

/* A request that has waited so long gets BUSY.  Its client then sends it again, whereas silence
 * would make it change its member. */
#define TRANSFER_WAIT_MAX_MS 1000

struct transfer_queue;

/* TIMER, which may be NULL, is set to fire when callers that wait for a turn should ask again. */
struct transfer_queue *transfer_queue_new(struct clock *clock, struct timer *timer);
void transfer_queue_free(struct transfer_queue *queue);

/* Return true if CONNECTION may be given a message of any size now. */
bool transfer_queue_is_open(struct transfer_queue *queue, struct connection *connection);

/* Return true if it is CONNECTION's turn for SIZE bytes.  Otherwise it joins the queue. */
bool transfer_queue_has_turn(struct transfer_queue *queue, struct connection *connection,
                             size_t size);

/* The same, if there is also memory for them. */
bool transfer_queue_admits(struct transfer_queue *queue, struct connection *connection,
                           size_t size);

/* SIZE bytes were written to CONNECTION.  If that is a large transfer, it is flushed. */
void transfer_queue_note_write(struct transfer_queue *queue, struct connection *connection,
                               size_t size);

/* Call it several times per second. */
void transfer_queue_tick(struct transfer_queue *queue);

#endif
