/*
 * Several subtrees at one revision.
 *
 * Each subtree has a tree cache, and the caches advance separately.  A cut chooses the newest
 * revision that any of them has reached, and keeps each cache's last snapshot up to that revision.
 * It is complete when all have reached it.  Later writes cannot delay it, and it costs at most one
 * read for each cache that is behind.
 */
#ifndef CLIENT_CLI_TREES_H
#define CLIENT_CLI_TREES_H

#include <stdbool.h>
#include <stddef.h>

#include "client/cli/follow/source.h"
#include "shared/base/json_writer.h"

struct trees;

/* Open a cache for each of the COUNT PATHS.  Returns 0 or an exit code; close *RESULT either way.
 */
int trees_open(const struct source_options *options, char **paths, size_t count,
               struct trees **result);
void trees_close(struct trees *trees);

/* Describe the subtree that INDEX selects. */
void trees_status(struct trees *trees, size_t index, struct source_status *status);

/*
 * Begin a cut or continue it.  If it is complete and has no gap (see gaps.h), write its nodes as
 * the object KEY and return true; the next call begins another cut.  Otherwise call again after
 * signals_wait().  Only the search for gaps blocks.
 */
bool trees_write(struct trees *trees, struct json_writer *json, const char *key);

#endif
