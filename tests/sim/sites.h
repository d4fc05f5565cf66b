/*
 * Ensembles that span sites: the members' labels, changes of the preferred site during the faults,
 * and the scenarios that run after a seed has passed its other checks (options `sites`, `wide`).
 */
#ifndef TESTS_SIM_SITES_H
#define TESTS_SIM_SITES_H

#include "tests/sim/host.h"

/* The values of the option `wide`. */
enum wide_scenario {
	WIDE_NONE,
	WIDE_LONG_LINKS,
	WIDE_THIN_LINKS,
	WIDE_LEADER_SITE,
	WIDE_LARGE_VALUES,
	WIDE_PARTIAL_FAULTS,
	WIDE_SLOW_MEMBERS,
};

/* Members take the sites in turn.  Empty if the seed has none. */
const char *sites_label(const struct world *world, unsigned member);

/* Start changing the preferred site at random times, until the faults end. */
void sites_begin(struct world *world);

/* Ask for SITE as the preferred one, through the first client.  The write must succeed. */
void sites_prefer(struct world *world, const char *site);

/* The member that leads and serves, or NULL. */
struct host *sites_leader(const struct world *world);

/* Return true if the seed has a scenario, and all that it needs is running. */
bool sites_has_scenario(const struct world *world);

/* Advance a scenario; *STATE is NULL at first, and the caller frees it.  True: it has ended. */
bool check_window_advance(struct world *world, void **state);
bool check_receiving_advance(struct world *world, void **state);
bool check_partial_advance(struct world *world, void **state);
bool check_fitness_advance(struct world *world, void **state);
bool check_leader_site_advance(struct world *world, void **state);

#endif
