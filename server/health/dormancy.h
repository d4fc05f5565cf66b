/*
 * Limits on dormant instances.
 *
 * An instance that is due for deregistration after nothing but silence may be alive behind a broken
 * network, and would never register again.  Its record is therefore hidden instead of deleted, and
 * its checks go on.
 */
#ifndef SERVER_HEALTH_DORMANCY_H
#define SERVER_HEALTH_DORMANCY_H

#include "server/health/check_table.h"

#define DORMANCY_MS (UINT64_C(24) * 3600 * 1000)
/* A dormant instance is deleted when this many that were registered later are dormant too.  That
 * bounds a crash loop with new IDs, but never affects the instances of one outage. */
#define DORMANCY_SUCCESSORS 16

/* Find the dormant instances of SERVICE that have too many successors. */
void dormancy_evaluate(struct check_table *table, struct tracked_service *service);

/* Return how much longer the record of the dormant CHECK may stay. */
uint64_t dormancy_left_ms(const struct check_table *table, const struct tracked_check *check);

#endif
