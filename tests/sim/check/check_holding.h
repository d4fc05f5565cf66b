/* Held history is never lost, unless a disk was damaged. */
#ifndef TESTS_SIM_CHECK_HOLDING_H
#define TESTS_SIM_CHECK_HOLDING_H

#include <stdint.h>

struct host;
struct namespace;
struct world;

void check_holding_on_run(struct host *host, const struct namespace *namespace);

/* Return the revision from which the histories of HOSTS must be equal: 0 unless one was cut, or
 * their limits differ. */
uint64_t check_holding_common_from(const struct world *world, struct host *const *hosts,
                                   unsigned count);

#endif
