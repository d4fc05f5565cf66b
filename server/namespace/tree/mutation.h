/*
 * Changes a node and all that derives from it in the tree: the counters of its parent, the history,
 * the state hash, the undo image, quotas, its expiry time and its owner's counts.
 *
 * Only server/namespace/write.c may call these, because they bypass locks and service discovery.
 */
#ifndef SERVER_NAMESPACE_TREE_MUTATION_H
#define SERVER_NAMESPACE_TREE_MUTATION_H

#include "server/namespace/tree/node.h"

void mutation_create(struct namespace *namespace, struct node *parent, struct slice path,
                     struct slice data, const struct node_life *life, struct node **result);
int mutation_write(struct namespace *namespace, struct node *node, struct slice data);
int mutation_take_over(struct namespace *namespace, struct node *node, struct slice data,
                       const struct node_life *life);
/* EXTRA_BYTES is what node_charge() has charged for NODE besides its data. */
void mutation_delete(struct namespace *namespace, struct node *parent, struct node *node,
                     uint64_t extra_bytes);

#endif
