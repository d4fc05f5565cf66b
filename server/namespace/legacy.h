/*
 * What the state machine did before a rule of shared/protocol/levels.def replaced it.  A member
 * still needs it during an upgrade, and whenever it applies old slots of its journal.
 */
#ifndef SERVER_NAMESPACE_LEGACY_H
#define SERVER_NAMESPACE_LEGACY_H

#include "server/namespace/op/operation.h"

/* Delete all rows below PATH at once, and add their number to *COUNT. */
int legacy_delete_rows(struct namespace *namespace, struct slice path, uint64_t *count);

/* What a transaction has done so far.  It begins as all zero. */
struct legacy_work {
	uint64_t nodes, bytes;
	struct slice last_parent; /* of the last write that was measured */
};

/* Run OPERATION of a large transaction, and set TOO_LARGE in ANSWER if WORK exceeds its limits. */
int legacy_run_measured(struct namespace *namespace, struct legacy_work *work,
                        const struct operation *operation, struct answer *answer);

/* Set *HOLDS if the service PARENT has so many suspects that they are kept. */
int legacy_brake_holds(struct namespace *namespace, const struct node *parent, bool *holds);
/* Keep the suspect NODE until BRAKE_MS after its owner's end.  Returns false if that has passed. */
bool legacy_keep_suspect(struct namespace *namespace, struct node *node);

/* Return the wording of TEXT that the ensemble's feature level requires. */
const char *legacy_wording(const struct namespace *namespace, const char *text);

/* Return the only host of the record DATA: its Consul node, or else its address. */
struct slice legacy_host_of(struct slice data);
int legacy_find_drain_of_host(struct namespace *namespace, struct slice host, bool *is_drained);

#endif
