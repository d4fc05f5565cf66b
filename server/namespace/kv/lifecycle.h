/*
 * Keeps the keys of Consul's KV store consistent when something else changes the namespace.  All of
 * this begins with feature level 2.  Each function returns SYNOD_OK or a fault, and invalidates all
 * node pointers.
 */
#ifndef SERVER_NAMESPACE_KV_LIFECYCLE_H
#define SERVER_NAMESPACE_KV_LIFECYCLE_H

#include "server/namespace/namespace.h"

struct session;

/* What a Consul session says about the keys that it holds when it ends. */
struct kv_session_terms {
	bool exists;
	bool deletes; /* its Behavior is "delete" */
	uint64_t delay_ms;
};

/* Read the node of the Consul session that LEASE stands for. */
int kv_session_terms(struct namespace *namespace, uint64_t lease, struct kv_session_terms *terms);

/* OWNER ends with CAUSE.  If its node at PATH holds a key, release or delete the key as TERMS say,
 * and start its lock delay. */
int kv_on_holder_end(struct namespace *namespace, struct slice path, const struct session *owner,
                     const struct kv_session_terms *terms, enum change_cause cause);
/* The native OPERATION has succeeded: remove the metadata of the keys that it deleted. */
int kv_on_operation(struct namespace *namespace, const struct operation *operation);
/* The node at PATH was deleted, with all below it if IS_RECURSIVE: remove their metadata. */
int kv_on_deleted(struct namespace *namespace, struct slice path, bool is_recursive);

#endif
