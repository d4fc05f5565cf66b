/*
 * Checks of operations against node ACLs, for namespace->user with namespace->identities.
 *
 * Functions with an ANSWER set SYNOD_DENIED in it, leave an earlier error as it is, and return
 * SYNOD_OK or a fault.  A missing node denies nothing: the operation reports it.
 */
#ifndef SERVER_NAMESPACE_ACL_CHECK_H
#define SERVER_NAMESPACE_ACL_CHECK_H

#include "server/namespace/acl/view.h"

struct answer;

struct requester acl_caller(const struct namespace *namespace);
/* Return true if nodes have ACLs, and the caller does not bypass them. */
bool acl_binds_caller(const struct namespace *namespace);
/* Return true if the ACL with the number ID gives the caller all of PERMISSIONS. */
bool acl_permits(const struct namespace *namespace, uint64_t id, unsigned permissions);
/* Return the text of a refusal, as denial_at() does.  RELATION stands before PATH: "of ". */
const char *acl_denial(struct namespace *namespace, unsigned permissions, const char *relation,
                       struct slice path);

/* Require all of PERMISSIONS in the ACL of the node at PATH. */
int acl_require_own(struct namespace *namespace, struct slice path, unsigned permissions,
                    struct answer *answer);
/* Require READ on the subjects of PATH (subject.h). */
int acl_require_subjects(struct namespace *namespace, struct slice path, struct answer *answer);
/* Require the former, and the latter too if PERMISSIONS include READ. */
int acl_require(struct namespace *namespace, struct slice path, unsigned permissions,
                struct answer *answer);
/* The same if that node exists; otherwise require CREATE on its nearest ancestor. */
int acl_require_or_create(struct namespace *namespace, struct slice path, unsigned permissions,
                          struct answer *answer);
/* Require what a write needs that leads to all data: see namespace_acl_needs_key(). */
bool acl_require_key(const struct namespace *namespace, struct answer *answer);
/* Require what listing and deleting all nodes below PATH, one by one, would need. */
int acl_require_clearing(struct namespace *namespace, struct slice path, struct answer *answer);
/* If PATH describes a Consul key, require WRITE on that key; with IS_RECURSIVE, on every key that a
 * node below PATH can describe. */
int acl_require_described_keys(struct namespace *namespace, struct slice path, bool is_recursive,
                               struct answer *answer);
/* Require what taking all its nodes from OWNER needs. */
int acl_require_revoking(struct namespace *namespace, uint64_t owner, struct answer *answer);

/* Leave the ACL that OPERATION brings in namespace->acls->resolved, or set SYNOD_BAD_ACL. */
void acl_prepare(struct namespace *namespace, const struct operation *operation,
                 struct answer *answer);
/* Count a use of that ACL, and return its number; or set SYNOD_LIMIT. */
uint64_t acl_retain_resolved(struct namespace *namespace, struct answer *answer);

#endif
