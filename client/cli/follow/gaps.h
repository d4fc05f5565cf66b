/*
 * Finds what a denial has left out of a snapshot, or out of a list of instances.
 *
 * A tree cache omits the nodes that the user may not read and watch, and the data of a node whose
 * ACL forbids reading.  To a command, that would look like a deletion.  So the ensemble is asked
 * about each node without data, and about each missing node that the previous snapshot or the list
 * of a sync has.  Any other node that a rule hides cannot be known.  A resolver omits instances in
 * the same way.
 */
#ifndef CLIENT_CLI_GAPS_H
#define CLIENT_CLI_GAPS_H

#include <stdbool.h>

#include "client/cli/cli.h"
#include "client/discovery.h"

/*
 * Return SYNOD_OK if SNAPSHOT has no gap, or an error.  With SYNOD_DENIED, *PATH names the gap, and
 * must be freed.  PREVIOUS is the last snapshot without one, or NULL.  IS_RELOADED says whether the
 * cache was loaded again since then, as it is after a change of permissions.  This blocks, but
 * sends no request if only data has changed.
 */
int gaps_find(struct synod *synod, const struct synod_snapshot *snapshot,
              const struct synod_snapshot *previous, bool is_reloaded, char **path);

/* The same for the INSTANCES of SERVICE.  HAS_MALFORMED says whether their resolver has records
 * that it could not read. */
int gaps_find_instances(struct synod *synod, const char *service,
                        const struct synod_instances *instances,
                        const struct synod_instances *previous, bool has_malformed, char **path);

#endif
