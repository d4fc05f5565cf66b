/*
 * A single member with a damaged page and a trimmed journal has no source for a repair.  It may
 * stop, refuse to start, or fail every backup, but a recovery must then save its nodes.
 */
#ifndef TESTS_SIM_CHECK_RECOVERY_H
#define TESTS_SIM_CHECK_RECOVERY_H

#include "tests/sim/host.h"

/* HOST has stopped or is stuck.  If it is such a member, end its process, set needs_recovery, and
 * return true. */
bool check_recovery_takes_over(struct host *host);

/* Recover it, and check the result.  This replaces the seed's final checks. */
void check_recovery_run(struct host *host);

/* Return true if HOST is a single member with damage that only a recovery can repair. */
bool check_recovery_is_needed(struct host *host);

#endif
