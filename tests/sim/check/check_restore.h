/*
 * Restores.  After a seed has passed its other checks, all disks are lost and a new ensemble is
 * restored from the seed's backup, twice, with skewed clocks and power failures.  Each time:
 *
 *   - every member starts with exactly the nodes of the backup's revision, less those of sessions;
 *   - all members start at the same slot with the same state, and converge;
 *   - a fencing token is either one that a lease held in the backup, or above all earlier ones.
 *
 * The restored ensemble has other slots, so the checkers of oracle.h do not follow it.
 */
#ifndef TESTS_SIM_CHECK_RESTORE_H
#define TESTS_SIM_CHECK_RESTORE_H

#include "tests/sim/host.h"

#define RESTORE_ROUNDS      2
#define RESTORE_BACKUP_PATH "/backup"

struct check_restore;

struct check_restore *check_restore_new(struct world *world);
void check_restore_free(struct check_restore *check);

/* Destroy the running ensemble, and start the restore of a new one. */
void check_restore_begin(struct check_restore *check);
/* HOST's member has started. */
void check_restore_on_start(struct check_restore *check, struct host *host);
/* Return true once the new ensemble has granted a lock and converged. */
bool check_restore_is_done(struct check_restore *check);

#endif
