/*
 * The network: everything that goes wrong on the streams between hosts, which are
 * those of tests/support/network_memory.h.
 *
 * On the links between members whole messages of the core are
 * dropped, repeated, overtaken, and old ones come again, even those of an earlier
 * connection: the core must bear that.  A changed byte must be found by the
 * frames' checksums.
 */
#ifndef TESTS_SIM_NETWORK_H
#define TESTS_SIM_NETWORK_H

#include "tests/sim/host.h"

#define PEER_PORT   7401
#define CLIENT_PORT 7400

struct network;

/* Of the places where hosts are. */
extern const struct place_rules network_rules;

struct network *network_new(struct world *world);
void network_free(struct network *network);

/* From FROM to TO nothing passes, for as long as somebody wants it so (counted). */
void network_block(struct network *network, unsigned from, unsigned to, bool is_blocked);
/* Reset the connections between A and B, and refuse new dials, as a firewall does (counted). */
void network_reject(struct network *network, unsigned a, unsigned b, bool is_rejected);
/* Return true if A and B can exchange messages. */
bool network_is_open(const struct network *network, unsigned a, unsigned b);
/* End all blocks and rejections. */
void network_unblock_all(struct network *network);

/* From now on links between members take US longer, and carry BYTES_PER_S; 0: any number. */
void network_set_distance(struct network *network, uint64_t us, uint64_t bytes_per_s);

/* Break the connections between A and B (B < 0: all of A), both ends being told. */
void network_reset(struct network *network, unsigned a, int b);

/* All ends of HOST vanish.  The other ends are told, unless the power went. */
void network_crash(struct host *host, bool is_power);

#endif
