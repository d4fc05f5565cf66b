/*
 * The nodes whose ACLs also protect a node that Synod keeps about them.
 *
 * Reading such a node needs READ on each of its *subjects*.  Those of a check node are the record,
 * its service and /services, because each of them hides the instance from lookups.  A node
 * below KV_METADATA_PATH has one: the key or folder at the same place in the ordinary tree.  So a
 * client finds there the same names as by listing that tree.
 */
#ifndef SERVER_NAMESPACE_ACL_SUBJECT_H
#define SERVER_NAMESPACE_ACL_SUBJECT_H

#include "server/namespace/namespace.h"
#include "shared/protocol/kv_key.h"

#define ACL_SUBJECTS_MAX 3

struct acl_subjects {
	struct slice paths[ACL_SUBJECTS_MAX];
	struct kv_text text;
};

/* Return the number of subjects of PATH, which is 0 for an ordinary node. */
size_t acl_subjects_find(const struct namespace *namespace, struct slice path,
                         struct acl_subjects *subjects);

#endif
