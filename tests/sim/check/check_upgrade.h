/*
 * A held feature level rises to the floor and no further, and rises on once the hold is released
 * (option `upgrade`).  In every seed, no member is ready below the floor.
 *
 * The members begin as an earlier release, which proposes no level above `upgrade_from`.  A client
 * places the hold.  Once a member has applied it at that level, and `upgrade_ms` have passed, all
 * members count as upgraded, so the hold alone keeps the level down through the faults.  When these
 * have ended and the floor is reached, the client releases it.
 */
#ifndef TESTS_SIM_CHECK_UPGRADE_H
#define TESTS_SIM_CHECK_UPGRADE_H

#include "tests/sim/host.h"

enum upgrade_step {
	UPGRADE_NOT_BEGUN,
	UPGRADE_HELD,
	UPGRADE_RELEASED,
};

/* The feature level at which the clients of this seed start. */
unsigned check_upgrade_first_level(const struct world *world);

/* The value of member_options.levels_behind for a member that starts now. */
unsigned check_upgrade_levels_behind(const struct world *world);

void check_upgrade_begin(struct world *world);
void check_upgrade_on_run(struct host *host);
void check_upgrade_on_executor_run(struct host *host);

/* Return true if the seed has no upgrade, a member has the newest level, or one is lost. */
bool check_upgrade_is_done(const struct world *world);

#endif
