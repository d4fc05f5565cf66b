/*
 * Large responses and events take turns on the member's link.
 *
 * A frame cannot be interrupted, so the response to a keepalive waits for all that its connection
 * was given before.  If a hundred frames of 1 MiB share a slow link, each takes a hundred times as
 * long, and every client loses its locks.  The queue therefore keeps about as much in transit as
 * the link has delivered in the last half second:
 *
 *   - A connection may have in transit what it has itself received in that time, until another has
 *     waited for about as long.
 *   - Otherwise it must have received nearly everything, and then waits for its turn.  Turns are
 *     given while the transfers in transit fit into a window: a fixed size, plus what all of them
 *     have delivered in that time.
 *   - The window also grows while slow transfers get no slower, because they share no link.
 *   - While packets wait for the member's own interface, the window has only its fixed size, and
 *     an idle connection needs a turn.  Linux shares that queue by packets, and a connection that
 *     was opened behind a long queue sends packets of 1.5 KB, where the others send 64 KB.
 *   - Connections whose last transfer was slow wait apart, and delay no others.
 *   - A transfer does not count while it waits for its client to read, or if that is unreachable.
 *
 * The caller asks again every few milliseconds, and loses its place if it stops asking.  Only
 * connections with an account (shared/net/budget.h) take turns.  All functions belong to the
 * executor.
 */
#ifndef SERVER_NETWORK_TRANSFER_QUEUE_H
#define SERVER_NETWORK_TRANSFER_QUEUE_H

#include "shared/base/clock.h"
#include "shared/net/connection.h"

/* A request that has waited so long gets BUSY.  Its client then sends it again, whereas silence
 * would make it change its member. */
#define TRANSFER_WAIT_MAX_MS 1000

struct transfer_queue;

struct transfer_queue *transfer_queue_new(struct clock *clock);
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
