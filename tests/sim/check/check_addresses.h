/*
 * A scenario for the end of a seed (option `renumber`): all members restart with other peer
 * addresses, twice, and then one is moved and restarts with an outdated `peers` setting.
 */
#ifndef TESTS_SIM_CHECK_ADDRESSES_H
#define TESTS_SIM_CHECK_ADDRESSES_H

#include "server/member/member.h"
#include "tests/sim/host.h"

/* Begin the scenario.  Returns NULL if the seed has none, or lacks a member.  The caller frees the
 * result. */
struct check_addresses *check_addresses_begin(struct world *world);
/* Return true when the scenario has ended. */
bool check_addresses_advance(struct check_addresses *check);

/* Return the host that has ADDRESS now, or NULL if it is no peer address. */
struct host *check_addresses_host(const struct check_addresses *check, const char *address);
/* Replace the peers in OPTIONS by those that HOST has now. */
void check_addresses_configure(const struct check_addresses *check, const struct host *host,
                               struct member_options *options);

#endif
