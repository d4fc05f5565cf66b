/* Lists a subtree in few round trips.  It needs no permission besides `read`. */
#ifndef CLIENT_CLI_SNAPSHOT_LISTING_H
#define CLIENT_CLI_SNAPSHOT_LISTING_H

#include "client/cli/transfer/snapshot.h"

struct snapshot_listing {
	struct synod_read_options read; /* the consistency, and with_data */
	uint64_t depth_max;             /* at least 1, which lists only the top */
	/* Called with each node below the top.  Returns true to list it too.  NULL: list those that
	 * have children. */
	bool (*descends)(void *context, const char *parent, const struct snapshot_node *child);
	/* Called with a failed listing; DEPTH is 0 for the top.  Returns false to stop the walk. */
	bool (*on_error)(void *context, const struct snapshot_node *parent, uint64_t depth,
	                 const struct synod_result *result);
	void *context;
};

/*
 * Add the nodes below the only node of SNAPSHOT, in no order, and raise its revision to the newest
 * one that was read.  Returns SYNOD_OK, or the error that has stopped the walk.
 */
int snapshot_list(struct cli *cli, const struct snapshot_listing *listing,
                  struct snapshot *snapshot);

#endif
