/*
 * Enforces the memory budget (shared/net/budget.h).  While memory is short, a timer reviews all
 * connections.  It resumes those that may read again.  If a transfer waits for memory, it closes
 * the connections whose clients have almost stopped, the largest first.
 *
 * Thousands of connections can exhaust the reserve with what they hold without asking.  Then
 * connections on which nothing moves are closed at once.  Behind a client that has stopped, the
 * queue of uploads is also cut to what half of the budget holds.
 */
#ifndef SERVER_BASE_BUDGET_REVIEW_H
#define SERVER_BASE_BUDGET_REVIEW_H

#include "shared/net/transport.h"

/* Start a budget of BYTES, before any port opens.  The reviews run on a timer of TRANSPORT. */
void budget_review_start(struct transport *transport, size_t bytes);
/* Call this after all ports have closed.  It does nothing if no budget was started. */
void budget_review_stop(void);

/* The number of connections that were closed for the budget. */
uint64_t budget_review_closed(void);

#endif
