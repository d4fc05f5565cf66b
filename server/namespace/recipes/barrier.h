/*
 * Collects the nodes of a barrier that has ended, from feature level 9 on.
 *
 * Clients run a barrier with plain writes (client/recipes/barrier.c), and may all die in a round.
 * So the nodes that a participant creates are implicit (lifetime.h):
 *
 *   the barrier and its missing parents   are collected like the parents of a lock
 *   "ready"                               is collected only after the last participant has gone
 *
 * No participant joins while "ready" exists, so collecting it cannot end a round that is in
 * progress.
 */
#ifndef SERVER_NAMESPACE_RECIPES_BARRIER_H
#define SERVER_NAMESPACE_RECIPES_BARRIER_H

#include "server/namespace/tree/node.h"

/* Return true if a node of KIND and OWNER at PATH is a participant of a barrier. */
[[nodiscard]] bool barrier_is_participant(const struct namespace *namespace, struct slice path,
                                          uint8_t kind, uint64_t owner);

/* The command's session is about to create PATH.  If that opens its barrier, make LIFE implicit. */
[[nodiscard]] int barrier_before_create(struct namespace *namespace, struct slice path,
                                        struct node_life *life);

/* NODE is about to be deleted.  If it is the last participant, schedule the collection of "ready".
 */
[[nodiscard]] int barrier_before_delete(struct namespace *namespace, const struct node *parent,
                                        const struct node *node);

#endif
