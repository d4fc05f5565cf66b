/*
 * Finds what a denial has left out of a snapshot.
 *
 * A tree cache omits the nodes that the user may not read and watch, and the data of a node whose
 * ACL forbids reading.  To a command, that would look like a deletion.  So the ensemble is asked
 * about each node without data, and about each missing node that the previous snapshot or the list
 * of a sync has.  Any other node that a rule hides cannot be known.
 */
#ifndef CLIENT_CLI_GAPS_H
#define CLIENT_CLI_GAPS_H

#include <stdbool.h>

#include "client/cli/cli.h"

/*
 * Return SYNOD_OK if SNAPSHOT has no gap, or an error.  With SYNOD_DENIED, *PATH names the gap, and
 * must be freed.  PREVIOUS is the last snapshot without one, or NULL.  IS_RELOADED says whether the
 * cache was loaded again since then, as it is after a change of permissions.  This blocks, but
 * sends no request if only data has changed.
 */
int gaps_find(struct synod *synod, const struct synod_snapshot *snapshot,
              const struct synod_snapshot *previous, bool is_reloaded, char **path);

#endif
