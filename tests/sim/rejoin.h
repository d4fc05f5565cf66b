/*
 * Seeds in which every member has `rejoin = on`: they found the ensemble that way, more members are
 * added without a token, and disks are wiped at any moment, also in the middle of a rejoin.
 *
 * An empty member runs the rounds of server/member/startup/rejoining.h.  It gets the PRESENCE of
 * the hosts that it can reach by a direct call, and sends REJOIN through a client.
 */
#ifndef TESTS_SIM_REJOIN_H
#define TESTS_SIM_REJOIN_H

#include "tests/sim/world.h"

struct member_options;

void rejoin_draw(struct options *options, uint64_t seed);

/* Returns NULL if the seed has no rejoining. */
struct rejoin *rejoin_new(struct world *world);
void rejoin_free(struct rejoin *rejoin);

void rejoin_fill_options(struct host *host, struct member_options *options);

/* HOST's start has failed.  Returns true if it only has to wait, which it now does. */
bool rejoin_on_refused_start(struct host *host);

/* HOST has stopped itself.  Returns true if it ran on a former member's disk, now wiped. */
bool rejoin_on_fatal(struct host *host);

/* Return what has yet to happen before every host is a member in its role, or NULL. */
const char *rejoin_unsettled(struct world *world);

/* The last scenario: a twin of a running member asks to rejoin, and then too many disks are wiped.
 * Returns true when it is over. */
bool rejoin_advance_finale(struct world *world);

#endif
