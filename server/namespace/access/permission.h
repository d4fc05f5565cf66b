/*
 * Decides what each request needs from both the access rules (access.h) and the node ACLs
 * (acl/check.h), by its effect.  A write that causes the later deletion of an existing node needs
 * the permission to delete it: from ACLs always, and from rules at feature level 3.
 *
 * Each function sets DENIED in ANSWER unless namespace->user has the permissions, and returns
 * SYNOD_OK or a fault.
 */
#ifndef SERVER_NAMESPACE_PERMISSION_H
#define SERVER_NAMESPACE_PERMISSION_H

#include "server/namespace/kv/key.h"

struct answer;
struct kv_scan;

/*
 * Check a native OPERATION before it runs: first the rules, then in ZooKeeper's order the ACL that
 * it brings, the existence of the node whose ACL counts, and that ACL.
 */
int permission_check(struct namespace *namespace, const struct operation *operation,
                     struct answer *answer);
/* OPERATION has found that it creates PATH.  Return false if that is denied. */
bool permission_check_new(struct namespace *namespace, const struct operation *operation,
                          struct slice path, struct answer *answer);
/* Check CONDITION on PATH.  denial_last() has the reason for a refusal. */
int permission_check_condition(struct namespace *namespace, const struct condition *condition,
                               struct slice path, struct answer *answer);

/* Check one of Consul's verbs on KEY.  The first checks only the rules, and returns false if they
 * deny it. */
bool permission_precheck_key(struct namespace *namespace, const struct kv_operation *operation,
                             const struct kv_key *key, struct answer *answer);
int permission_check_key(struct namespace *namespace, const struct kv_operation *operation,
                         const struct kv_key *key, struct answer *answer);
/* Check the deletion of KEY at the end of the session that holds it.  Rules were checked when it
 * was acquired. */
int permission_check_erasing(struct namespace *namespace, const struct kv_key *key,
                             struct answer *answer);
/* Check the deletion of the empty node at PATH after the last key below it. */
int permission_check_pruning(struct namespace *namespace, struct slice path, struct answer *answer);
/* Check a recursive delete: its PREFIX before the scan, and then the keys that SCAN has found. */
bool permission_precheck_prefix(struct namespace *namespace, struct slice prefix,
                                struct answer *answer);
int permission_check_prefix(struct namespace *namespace, const struct kv_scan *scan,
                            struct answer *answer);

#endif
