/*
 * The entry points of service discovery in the state machine.
 *
 * An instance is an ordinary node, /services/NAME/ID, which any operation may write or delete.  So
 * discovery observes all changes during a command, and applies their consequences at its end.
 * brake.h has the entry points for expiry.  Functions that return int return SYNOD_OK or a fault.
 */
#ifndef SERVER_NAMESPACE_DISCOVERY_DISCOVERY_H
#define SERVER_NAMESPACE_DISCOVERY_DISCOVERY_H

#include "server/namespace/write.h"
#include "shared/protocol/check_nodes.h"

/* ---- for operations ---- */

/*
 * Compute what to store for a client's DATA at PATH: a record keeps an operator's drain (drain.h),
 * and gets that of its host (host_drain.h).  NODE is the existing node, or NULL.  *STORED is valid
 * until the next call.  This may change nodes, so call it after the operation's last refusal.
 */
int discovery_prepare(struct namespace *namespace, struct slice path, const struct node *node,
                      struct slice data, struct stored_data *stored);
/* The same for a new registration, which inherits nothing from an earlier record.  This changes no
 * node. */
int discovery_prepare_registration(struct namespace *namespace, struct slice path,
                                   struct slice data, struct stored_data *stored);
/* The same for one that makes NODE ephemeral, and may inherit a drain (program_drain.h). */
int discovery_prepare_takeover(struct namespace *namespace, const struct node *node,
                               struct slice data, struct stored_data *stored);
/* Return true if OPERATION, a DELETE of NODE, has the cause CLOSED (departure.h). */
bool discovery_is_deregistration(const struct namespace *namespace,
                                 const struct operation *operation, const struct node *node);
/* The descendants of PATH are about to be deleted.  This may change them. */
int discovery_before_delete_below(struct namespace *namespace, struct slice path);

/* ---- for write.c ---- */

/* The node at PATH is about to get DATA in place of OLD, which is absent for a new node. */
void discovery_before_write(struct namespace *namespace, struct slice path, struct slice old,
                            struct slice data);
/* NODE has new data, and has kept its kind. */
void discovery_after_write(struct namespace *namespace, const struct node *node);
/* NODE, which keeps its kind, is about to get DATA. */
int discovery_before_rewrite(struct namespace *namespace, const struct node *node,
                             struct slice data);
int discovery_before_delete(struct namespace *namespace, struct node *parent, struct node *node);

/* ---- for commands ---- */

void discovery_on_new_leader(struct namespace *namespace);
void discovery_before_level_change(struct namespace *namespace);
/* Call both at the end of each command: the first with the meter on, the second with it off. */
int discovery_settle_deletions(struct namespace *namespace);
int discovery_settle_writes(struct namespace *namespace);
void discovery_fini(struct namespace *namespace);

/* Delete the record at PATH, which has no children, with the cause EXPIRED. */
int discovery_expire(struct namespace *namespace, struct slice path);

/* Return true if the node at PATH is a service whose last instance has failed (loss.h). */
bool discovery_is_lost(struct slice path, const struct node_stat *stat);

/* ---- for quotas ---- */

/* Delete one kept suspect or silent checked instance below QUOTA_PATH, of a service in which this
 * command wrote a record. */
int discovery_make_room(struct namespace *namespace, struct slice quota_path, bool *has_deleted);

/* Return the size of the check nodes of the node at PATH; 0 unless it is a record. */
static inline uint64_t
discovery_check_bytes(struct slice path, const struct node_stat *stat)
{
	return stat->token != 0 && stat->kind != NODE_CONTENDER && check_is_record_path(path)
	               ? stat->token
	               : 0;
}

#endif
