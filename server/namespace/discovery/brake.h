/* Mass-expiry protection (the brake) for the instances of a service. */
#ifndef SERVER_NAMESPACE_DISCOVERY_BRAKE_H
#define SERVER_NAMESPACE_DISCOVERY_BRAKE_H

#include "server/namespace/discovery/mass_expiry.h"
#include "server/namespace/discovery/outage.h"

struct node_life;
struct operation;

/* The stat.mode of an ephemeral node that was created with OP_NO_BRAKE. */
#define BRAKE_EXEMPT 1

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

struct brake_verdict {
	struct slice service; /* its path */
	bool holds;           /* below feature level 3 */
	struct mass_expiry event;
	struct outage_verdict outage;
};

/* The decisions per service during one COLLECT.  All zero is empty. */
struct brake {
	struct brake_verdict *verdicts;
	size_t count, capacity;
};

/*
 * Decide on the expired suspect NODE at PATH.  *STAYS is true if the brake keeps it; otherwise the
 * caller deletes it.  PATH must stay valid as long as BRAKE.  No node is evicted.
 */
int brake_judge(struct namespace *namespace, struct brake *brake, struct slice path,
                struct node *parent, struct node *node, bool *stays);
void brake_fini(struct brake *brake);

#endif
