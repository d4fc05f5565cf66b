/*
 * The ACLs that nodes had earlier, so that they keep protecting the history.
 *
 * When a node whose ACL restricts reading is deleted or gets another ACL, a row of the table
 * past_acl records the ACL.  Each row comes with a change in the history, and is trimmed after it.
 */
#ifndef SERVER_NAMESPACE_ACL_PAST_H
#define SERVER_NAMESPACE_ACL_PAST_H

#include "server/namespace/acl/table.h"

/* Return the first revision whose changes a client can still receive. */
MEMBER_LOCAL uint64_t past_acls_from(const struct namespace *namespace);

/* Note that the node at PATH with STAT had its ACL until REVISION. */
void past_acls_add(struct acl_past *past, struct slice path, const struct node_stat *stat,
                   uint64_t revision);
/* Write what was noted.  No transaction may be open. */
int past_acls_write(struct namespace *namespace);
/* The same, and delete some of the rows that the history no longer needs. */
int past_acls_settle(struct namespace *namespace);
int past_acls_load(struct namespace *namespace);

/* Has any node at PATH lost an ACL? */
MEMBER_LOCAL int past_acls_exist(struct namespace *namespace, struct slice path, bool *exists);
/* Does each ACL that the node at PATH has lost from revision SINCE on give READ to IDENTITIES? */
MEMBER_LOCAL int past_acls_permit(struct namespace *namespace, struct slice identities,
                                  struct slice path, uint64_t since, bool *is_permitted);

#endif
