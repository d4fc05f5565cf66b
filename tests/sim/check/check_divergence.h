/* A scenario at the end of a seed: the state of one member is corrupted. */
#ifndef TESTS_SIM_CHECK_CHECK_DIVERGENCE_H
#define TESTS_SIM_CHECK_CHECK_DIVERGENCE_H

#include "tests/sim/host.h"

struct namespace;

/* Return NULL if the seed has no such scenario.  The caller frees the result with free(). */
struct check_divergence *check_divergence_begin(struct world *world);

/* Return true when the scenario is over. */
bool check_divergence_advance(struct check_divergence *check);

/* Call after the running member has applied a command to NAMESPACE, which this may corrupt. */
void check_divergence_on_command(struct check_divergence *check, struct namespace *namespace);

/* Call when HOST has stopped itself.  Fails the seed unless a majority contradicts its state. */
void check_divergence_on_fatal(struct check_divergence *check, const struct host *host);

/* Call when HOST has installed a snapshot.  That repairs a lagging member before it is outvoted. */
void check_divergence_on_snapshot(struct check_divergence *check, const struct host *host);

/* Return true if HOST is running with the corrupted state. */
bool check_divergence_is_corrupt(const struct host *host);

#endif
