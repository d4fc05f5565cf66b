/* The two parts of LIST: one page, and the series of pages that a read can continue. */
#ifndef SERVER_NAMESPACE_OP_LIST_H
#define SERVER_NAMESPACE_OP_LIST_H

#include "server/namespace/op/operation.h"

struct listing_snapshot;

struct list_page {
	struct node_stat parent;
	struct listing_snapshot *snapshot; /* or NULL for the present children */
	bool is_continued; /* set if children follow, and the caller's own limit did not end the
	                      page */
};

/* Append PAGE to the result in ANSWER. */
int list_answer_page(struct namespace *namespace, const struct operation *operation,
                     struct list_page *page, struct answer *answer);
/* The same with the member's snapshots and history, so that all pages show one revision. */
int list_answer_series(struct namespace *namespace, const struct operation *operation,
                       struct list_page *page, struct answer *answer);

#endif
