/* The checks of planned moves, and of where clients end up. */
#ifndef TESTS_SIM_CHECK_PLACEMENT_H
#define TESTS_SIM_CHECK_PLACEMENT_H

#include "tests/sim/host.h"

/* Longer than a client stays a writer, or avoids a member, and a member waits to repeat a hint. */
#define PLACEMENT_WITHIN_US (300 * SECOND_US)

/* Run the actor of the handle of HOST, and check that a move in that run disturbs nothing. */
void check_placement_run_client(struct host *host);

/* After the faults: make the first client a writer, and look for convergence twice, with a restart
 * of the leader in between.  The result is freed with free(). */
struct check_placement *check_placement_begin(struct world *world);

/* Return NULL once that is done, or else what is still wrong. */
const char *check_placement_problem(const struct check_placement *check);

#endif
