/*
 * Creates, writes and deletes nodes, and notifies locks and service discovery of each change.
 *
 * The functions take no plain slice, so that an operation cannot store an instance's record without
 * its drains by accident.  A client's data comes from discovery_prepare().
 */
#ifndef SERVER_NAMESPACE_WRITE_H
#define SERVER_NAMESPACE_WRITE_H

#include "server/namespace/tree/node.h"

struct stored_data {
	struct slice slice;
};

#define NO_DATA ((struct stored_data){{NULL, 0}})

/* Store DATA unchanged: it belongs to an internal node, a contender or a Consul key. */
static inline struct stored_data
stored_verbatim(struct slice data)
{
	return (struct stored_data){data};
}

/* Create PATH below PARENT.  A LIFE of NULL means persistent. */
void node_create(struct namespace *namespace, struct node *parent, struct slice path,
                 struct stored_data data, const struct node_life *life, struct node **result);
/* Create PATH, which must be absent, and its missing ancestors: see lifetime.h for a lock's. */
int create_with_parents(struct namespace *namespace, struct slice path, struct stored_data data,
                        const struct node_life *life, struct node **node);
int node_write(struct namespace *namespace, struct node *node, struct stored_data data);
/* Write DATA and give NODE the kind and owner in LIFE, regardless of its previous owner. */
int node_take_over(struct namespace *namespace, struct node *node, struct stored_data data,
                   const struct node_life *life);
/*
 * Delete NODE with namespace->cause.  NODE and PARENT may be written back, but stay in the cache
 * until the function is about to return.
 */
int node_delete(struct namespace *namespace, struct node *parent, struct node *node);

#endif
