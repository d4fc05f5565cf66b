/* The operator's step when a founder waits for ever: see server/member/startup/bootstrap.h. */
#ifndef TESTS_SIM_FOUNDERS_H
#define TESTS_SIM_FOUNDERS_H

#include "tests/sim/world.h"

/* Restart the founders that were refused by a member that is now gone for good, if the ensemble
 * cannot be founded without them.  Returns true if it has restarted any. */
bool founders_restart_blocked(struct world *world);

#endif
