/*
 * Enforces the memory budget (shared/net/budget.h).  While memory is short, a timer reviews all
 * connections.  It resumes those that may read again.  If a transfer waits for memory, it closes
 * the connections whose clients have almost stopped, the largest first.
 *
 * Thousands of connections can exhaust the reserve with what they hold without asking.  Only then
 * are connections closed at once, and only those on which nothing moves.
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
