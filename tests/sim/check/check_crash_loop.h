/* A scenario at the end of a seed: one command crashes some members, and another one all. */
#ifndef TESTS_SIM_CHECK_CHECK_CRASH_LOOP_H
#define TESTS_SIM_CHECK_CHECK_CRASH_LOOP_H

#include "tests/sim/host.h"

/* Return NULL if the seed has no such scenario.  The caller frees the result with free(). */
struct check_crash_loop *check_crash_loop_begin(struct world *world);

/* Return true when the scenario is over. */
bool check_crash_loop_advance(struct check_crash_loop *check);

/* Call before a member applies a command.  Does not return if the command crashes it. */
void check_crash_loop_on_command(struct check_crash_loop *check, uint64_t slot);

/* Restart the running member after such a crash.  Returns false if it ended for another reason. */
bool check_crash_loop_on_escape(struct check_crash_loop *check);

#endif
