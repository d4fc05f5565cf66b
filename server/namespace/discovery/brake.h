/* Mass-expiry protection (the brake) for the instances of a service. */
#ifndef SERVER_NAMESPACE_DISCOVERY_BRAKE_H
#define SERVER_NAMESPACE_DISCOVERY_BRAKE_H

#include "server/namespace/namespace.h"

struct node;
struct node_life;
struct operation;

/* The stat.mode of an ephemeral node that was created with OP_NO_BRAKE. */
#define BRAKE_EXEMPT 1

/* Clients see only this bit of a service's stat.brake_mark.  The higher bits hold the `loss_ms` of
 * struct silence: the uptime at which a suspect was last deleted instead of kept. */
#define BRAKE_MARK_EXPLICIT 1

/* Return the lifetime of a service that OPERATION creates or takes over. */
struct node_life brake_service_life(const struct namespace *namespace,
                                    const struct operation *operation);

/*
 * Return true if NODE becomes suspect, instead of being deleted, when its owner ends with
 * namespace->cause.
 */
bool brake_spares(const struct namespace *namespace, const struct node *parent,
                  const struct node *node);
/* Make NODE suspect.  TIMEOUT_MS is its owner's timeout. */
void brake_suspect(struct namespace *namespace, struct node *node, uint64_t timeout_ms);

/* The decisions per service during one COLLECT.  All zero is empty. */
struct brake {
	struct brake_verdict *verdicts;
	size_t count, capacity;
};

/*
 * Decide on the expired suspect NODE at PATH.  *STAYS is true if the brake or its drain keeps it;
 * otherwise the caller deletes it.  PATH must stay valid as long as BRAKE.  No node is evicted.
 */
int brake_judge(struct namespace *namespace, struct brake *brake, struct slice path,
                struct node *parent, struct node *node, bool *stays);
void brake_fini(struct brake *brake);

#endif
