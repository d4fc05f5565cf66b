/* The last scenario of some seeds: founders return with empty disks, and must found no ensemble. */
#ifndef TESTS_SIM_FOUNDERS_H
#define TESTS_SIM_FOUNDERS_H

#include "tests/sim/world.h"

/* Longer than any time for which a founder listens, and than an election. */
#define FOUNDERS_WATCH_US (7 * SECOND_US)

/* Wipe all founders while a later member runs, or all but one, which is stopped.  Returns false if
 * the ensemble allows neither. */
bool founders_lose_disks(struct world *world);

/* Fail if a founder has made a promise on its empty disk. */
void founders_check(struct world *world);

#endif
