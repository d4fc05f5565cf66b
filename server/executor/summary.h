/* A summary of the applied state, for ZooKeeper's four-letter commands. */
#ifndef SERVER_EXECUTOR_SUMMARY_H
#define SERVER_EXECUTOR_SUMMARY_H

#include "server/executor/executor.h"

#define EXECUTOR_ITEM_SUMMARY 0x210

/* The most sessions and nodes in a listing, which holds the executor while it is made. */
#define SUMMARY_ROWS_MAX 20000

/* All but the first take time in proportion to the number of ephemeral nodes. */
enum summary_extent {
	SUMMARY_BRIEF,
	SUMMARY_WITH_COUNT,
	SUMMARY_WITH_LISTING,
};

enum summary_listing {
	SUMMARY_NOT_LISTED, /* not requested, or the user may not see every node */
	SUMMARY_LISTED,
	SUMMARY_TOO_LONG,
};

struct summary_item {
	struct actor_item item;
	/* The request. */
	char user[ACCESS_NAME_MAX + 1];
	enum summary_extent extent;
	/* The result. */
	int error;
	bool is_administrator; /* true for every user while access control is disabled */
	uint64_t revision, nodes, sessions, database_bytes;
	uint64_t ephemerals; /* with SUMMARY_WITH_COUNT */
	uint64_t watches;    /* of all kinds */
	uint64_t path_watches, watched_paths, watching_connections;
	enum summary_listing listing;
	/* For each session: its id, its timeout, the paths of its nodes and nil, packed one after
	 * the other.  The requester frees it. */
	struct buffer rows;
};

/* Fill in the result of ITEM, and post it to the member as an EXECUTOR_ITEM_SUMMARY. */
void executor_summarize(struct executor *executor, struct summary_item *item);

/* The executor's part of that. */
void summary_fill(struct executor *executor, struct summary_item *item);

#endif
