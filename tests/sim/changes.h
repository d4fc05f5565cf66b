/*
 * Changes of the ensemble: members stop voting and vote again, join and leave, while
 * everything else goes wrong.  Somebody asks for it through a client, as `synod member` does.
 *
 * One host may join later, the last of the members.  It starts once there is something to join,
 * and asks for its place again and again, as `synodd --join` does.
 */
#ifndef TESTS_SIM_CHANGES_H
#define TESTS_SIM_CHANGES_H

#include "tests/sim/world.h"

struct configuration;

void changes_begin(struct world *world);

/* Return a client that can take another request now, or NULL. */
struct host *changes_any_asker(struct world *world);
/* Return the newest configuration that a running member has, or NULL. */
const struct configuration *changes_newest(const struct world *world);
/* Return true if an accepted membership change has not taken effect yet. */
bool changes_are_pending(const struct world *world);

/* For a scenario at the end: let one more host join, in the place of REPLACED unless that is NULL.
 * Returns it, or NULL if the seed has no room for one. */
struct host *changes_add_newcomer(struct world *world, const struct host *replaced);

/* The hash of the digest with which an operator bypasses the ACLs of ZooKeeper's clients. */
#define CHANGES_SUPER_DIGEST "super:50PTL5uPffq+H9AbDUx3SkOIHNQ="
/* Let CLIENT add members although an ACL hides a node. */
void changes_authorize(struct host *client);

/* How many members the ensemble begins with. */
unsigned changes_founders(const struct world *world);
bool changes_is_newcomer(const struct host *host);
/* HOST has stopped because it is no member any more, and that is true. */
bool changes_has_removed(const struct host *host);

/* member_options.join, with the host as context: RETRY until it is a learner. */
int changes_join(void *context, const uint8_t *disk_id, struct configuration *configuration,
                 char *why);

#endif
