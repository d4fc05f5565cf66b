/*
 * A held feature level does not rise, and rises once the hold is released (option `upgrade`).
 *
 * The members begin as an earlier release, which proposes no level above 1.  A client places the
 * hold.  As soon as one member has applied it, all members count as upgraded, so the hold alone
 * keeps the level down through the faults.  When these have ended, the client releases it.
 */
#ifndef TESTS_SIM_CHECK_UPGRADE_H
#define TESTS_SIM_CHECK_UPGRADE_H

#include "tests/sim/host.h"

enum upgrade_step {
	UPGRADE_NOT_BEGUN,
	UPGRADE_HELD,
	UPGRADE_RELEASED,
};

/* The value of member_options.level_limit for a member that starts now. */
unsigned check_upgrade_level_limit(const struct world *world);

void check_upgrade_begin(struct world *world);
void check_upgrade_on_run(struct host *host);
void check_upgrade_on_executor_run(struct host *host);

/* Return true if the seed has no upgrade, a member has the newest level, or one is lost. */
bool check_upgrade_is_done(const struct world *world);

#endif
