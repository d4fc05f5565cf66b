/* Lists a subtree level by level, with many listings in flight. */
#ifndef CLIENT_CLI_SNAPSHOT_LISTING_H
#define CLIENT_CLI_SNAPSHOT_LISTING_H

#include "client/cli/transfer/snapshot.h"

struct snapshot_listing {
	struct synod_read_options read; /* the consistency, and with_data */
	uint64_t depth_max;             /* at least 1, which lists only the top */
	/* Called with a failed listing; DEPTH is 0 for the top.  Returns false to stop the walk. */
	bool (*on_error)(void *context, const char *path, uint64_t depth,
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
