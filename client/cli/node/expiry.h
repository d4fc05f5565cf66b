/* A plain write keeps the lifetime of an existing node.  Commands report that, or end it. */
#ifndef CLIENT_CLI_EXPIRY_H
#define CLIENT_CLI_EXPIRY_H

#include "client/cli/cli.h"

/* Return true if a node with STAT is deleted without a request, even if it has data. */
bool expiry_applies(const struct synod_stat *stat);

/* Warn if the node at PATH, which has just been written and has STAT, will expire. */
void expiry_warn(const char *path, const struct synod_stat *stat);

/* Make the node at PATH persistent, and update the revision and version in WRITTEN.  Returns 0, or
 * an exit code after a message. */
int expiry_remove(const struct cli *cli, const char *path, struct synod_result *written);

/* The same for COUNT nodes at once.  Returns how many have failed, and raises *REVISION to that of
 * the last write. */
size_t expiry_remove_all(const struct cli *cli, const char *const *paths, size_t count,
                         uint64_t *revision);

#endif
