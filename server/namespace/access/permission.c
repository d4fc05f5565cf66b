/* The permissions that native operations and Consul's verbs need. */
#include "server/namespace/access/permission.h"

#include "server/namespace/access/consul_keys.h"
#include "server/namespace/access/denial.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/acl/table.h"
#include "server/namespace/kv/lifecycle.h"
#include "server/namespace/kv/scan.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"
#include "shared/protocol/check_nodes.h"

/* ---- writes that cause a deletion ---- */

static bool
checks_indirect_deletion(const struct namespace *namespace)
{
	return level_has(namespace->level, RULE_INDIRECT_DELETION);
}

static bool
changes_lifetime(const struct namespace *namespace, const struct operation *operation,
                 const struct node_stat *stat)
{
	uint64_t owner = operation->kind == NODE_EPHEMERAL ? namespace->session
	                 : operation->kind == NODE_LEASED  ? operation->lease
	                                                   : 0;

	if (operation->kind == NODE_PERSISTENT && !operation->sets_kind)
		return false;
	return stat->kind != operation->kind || stat->owner != owner ||
	       (stat->kind == NODE_TTL && stat->ttl_ms != operation->ttl_ms);
}

/* Can the new lifetime end the node sooner than the caller could end it before? */
static bool
shortens_lifetime(struct namespace *namespace, const struct operation *operation,
                  const struct node_stat *stat)
{
	const struct session *owner =
		stat->owner != 0 ? session_find(namespace, stat->owner) : NULL;

	if (owner != NULL && session_is_own(namespace, owner))
		return false;
	switch (operation->kind) {
	case NODE_PERSISTENT: return false;
	case NODE_SERVICE: return operation->data.bytes == NULL && stat->acl == 0;
	case NODE_TTL: return stat->kind != NODE_TTL || operation->ttl_ms < stat->ttl_ms;
	/* Clients own a suspect briefly before they make it persistent. */
	case NODE_EPHEMERAL: return operation->op != OP_REGISTER || stat->kind != NODE_SUSPECT;
	default: return true;
	}
}

/* OPERATION writes the data or the ACL of NODE. */
static bool
causes_deletion(struct namespace *namespace, const struct operation *operation,
                const struct node *node)
{
	const struct node_stat *stat = &node->stat;
	bool is_automatic = lifetime_is_automatic(namespace, stat);

	if (operation->op == OP_SET_ACL)
		return is_automatic && !stat->has_data && stat->acl != 0 &&
		       acls_number(buffer_slice(&namespace->acls->resolved)) == 0;
	if (check_is_record_path(operation->path) && safety_record_deregisters(operation->data) &&
	    !safety_record_deregisters(node_data(node)))
		return true;
	if (changes_lifetime(namespace, operation, stat))
		return shortens_lifetime(namespace, operation, stat);
	/* These wait for their first child, which a raised counter imitates. */
	if ((stat->kind == NODE_CONTAINER || stat->kind == NODE_SERVICE) && stat->sequence == 0 &&
	    operation->sequence_min > 0)
		return true;
	return is_automatic && stat->has_data && stat->acl == 0 && operation->data.bytes == NULL;
}

static int
check_indirect_deletion(struct namespace *namespace, const struct operation *operation,
                        struct answer *answer)
{
	struct slice path = operation->path;
	uint8_t op = operation->op;
	struct node *node;
	int error;

	/* Below /synod, writing and deleting need the same permission. */
	if ((op != OP_SET && op != OP_PUT && op != OP_REGISTER && op != OP_SET_ACL) ||
	    !checks_indirect_deletion(namespace) || path_is_reserved(path) || path_is_root(path))
		return SYNOD_OK;
	error = node_find(namespace, path, &node);
	if (error != SYNOD_OK || node == NULL || !causes_deletion(namespace, operation, node))
		return error;
	if (!access_permits(namespace, ACCESS_DELETE, path))
		return answer_error(answer, SYNOD_DENIED,
		                    denial_at(namespace, ACCESS_DELETE, path, NULL));
	return acl_require(namespace, path_parent(path), ACL_DELETE, answer);
}

/* ---- native operations ---- */

static int
check_create(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	/* The prefix of a sequential name may end in a slash, and be the root. */
	struct slice parent =
		path_is_root(operation->path) ? operation->path : path_parent(operation->path);

	return (operation->flags & OP_PARENTS) != 0
	               ? acl_require_or_create(namespace, parent, ACL_CREATE, answer)
	               : acl_require(namespace, parent, ACL_CREATE, answer);
}

/* A new kind or owner decides when the node is deleted, so it needs what revoking needs. */
static int
check_put(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct slice path = operation->path;
	struct node *node;
	int error = node_find(namespace, path, &node);

	if (error != SYNOD_OK)
		return error;
	if (node == NULL)
		return operation->op == OP_REGISTER
		               ? acl_require_or_create(namespace, path, ACL_WRITE, answer)
		               : check_create(namespace, operation, answer);
	if (!changes_lifetime(namespace, operation, &node->stat))
		return acl_require(namespace, path, ACL_WRITE, answer);
	error = acl_require(namespace, path, ACL_WRITE | ACL_DELETE, answer);
	return error == SYNOD_OK ? acl_require(namespace, path_parent(path), ACL_DELETE, answer)
	                         : error;
}

static int
check_delete(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct node *node = NULL;
	int error = acl_require(namespace, path_parent(operation->path), ACL_DELETE, answer);

	if (error == SYNOD_OK && (operation->flags & OP_RECURSIVE) != 0)
		error = node_find(namespace, operation->path, &node);
	if (error != SYNOD_OK || node == NULL || node->stat.children == 0)
		return error;
	return acl_require_clearing(namespace, operation->path, answer);
}

/* GET_ACL decides by itself, and the verbs of KV_READ and KV_WRITE do. */
static int
check_acls(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct slice path = operation->path;

	switch (operation->op) {
	case OP_LIST: return acl_require_own(namespace, path, ACL_READ, answer); /* see op_list() */
	case OP_GET:
	case OP_LOG:
	case OP_ADD:
	case OP_TAKE:
	case OP_CLAIM:
	case OP_COUNT: return acl_require(namespace, path, ACL_READ, answer);
	case OP_STAT: /* with conditions it is ZooKeeper's `check` */
		return acl_require(namespace, path, operation->condition_count > 0 ? ACL_READ : 0,
		                   answer);
	case OP_SET: return acl_require(namespace, path, ACL_WRITE, answer);
	case OP_SET_ACL: return acl_require(namespace, path, ACL_ADMIN, answer);
	case OP_CREATE:
	case OP_CREATE_ONCE: return check_create(namespace, operation, answer);
	case OP_PUT:
	case OP_REGISTER: return check_put(namespace, operation, answer);
	case OP_DELETE: return check_delete(namespace, operation, answer);
	case OP_ACQUIRE: return acl_require_or_create(namespace, path, ACL_CREATE, answer);
	case OP_RELEASE: /* a session may always leave, but any client can name a lease */
		return acl_require(namespace, path, operation->lease != 0 ? ACL_DELETE : 0, answer);
	default: return SYNOD_OK;
	}
}

int
permission_check(struct namespace *namespace, const struct operation *operation,
                 struct answer *answer)
{
	bool has_acls = namespace->acls->used_count > 0;
	int error = access_check(namespace, operation, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	/* The client that enables access control picks the administrators, who bypass ACLs. */
	if (op_class(operation->op) == OP_CLASS_WRITE &&
	    path_is_within(operation->path, slice_of(ACCESS_CLOSED_PATH)) &&
	    !acl_require_key(namespace, answer))
		return SYNOD_OK;
	if (operation->op == OP_SET_ACL || (operation->flags & OP_WITH_ACL) != 0)
		acl_prepare(namespace, operation, answer);
	if (answer->error != SYNOD_OK || (!has_acls && !namespace_is_closed(namespace)))
		return SYNOD_OK;
	if (has_acls)
		error = check_acls(namespace, operation, answer);
	if (error == SYNOD_OK && has_acls && op_class(operation->op) == OP_CLASS_WRITE)
		error = acl_require_described_keys(namespace, operation->path,
		                                   operation->op == OP_DELETE &&
		                                           (operation->flags & OP_RECURSIVE) != 0,
		                                   answer);
	if (error == SYNOD_OK && (operation->flags & OP_PREVIOUS) != 0 &&
	    operation->op != OP_CREATE)
		error = acl_require(namespace, operation->path, ACL_READ, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	return check_indirect_deletion(namespace, operation, answer);
}

bool
permission_check_new(struct namespace *namespace, const struct operation *operation,
                     struct slice path, struct answer *answer)
{
	if (access_permits(namespace, ACCESS_CREATE, path))
		return true;
	answer_error(answer, SYNOD_DENIED,
	             denial_at(namespace, ACCESS_CREATE, operation->path, NULL));
	return false;
}

/* Leaves the text for denial_last(). */
static void
explain_denial(struct namespace *namespace, const struct condition *condition, struct slice path)
{
	bool counts_children = condition->kind == CONDITION_CHILDREN ||
	                       condition->kind == CONDITION_CHILDREN_VERSION;

	if (counts_children && access_permits(namespace, ACCESS_READ, path))
		denial_below(namespace, ACCESS_READ, path, NULL);
	else if (access_permits(namespace, ACCESS_READ, path))
		buffer_clear(&namespace->access.denial); /* no user may compare a password hash */
	else
		denial_at(namespace, ACCESS_READ, path, NULL);
}

int
permission_check_condition(struct namespace *namespace, const struct condition *condition,
                           struct slice path, struct answer *answer)
{
	if (!access_permits_condition(namespace, condition, path)) {
		explain_denial(namespace, condition, path);
		return answer_error(answer, SYNOD_DENIED, NULL);
	}
	/* All else that conditions compare is in the stat, which ACLs do not protect. */
	return condition->kind == CONDITION_DATA ? acl_require(namespace, path, ACL_READ, answer)
	                                         : SYNOD_OK;
}

/* ---- Consul's keys ---- */

static unsigned
rights_of(const struct kv_operation *operation, const struct kv_key *key)
{
	if (operation->verb >= KV_GET)
		return ACCESS_READ;
	if (operation->verb == KV_DELETE)
		return ACCESS_DELETE;
	return key->has_node || operation->verb == KV_UNLOCK ? ACCESS_WRITE
	                                                     : ACCESS_WRITE | ACCESS_CREATE;
}

/* A key that cannot be stored is missing for every user. */
bool
permission_precheck_key(struct namespace *namespace, const struct kv_operation *operation,
                        const struct kv_key *key, struct answer *answer)
{
	return !key->is_storable || access_require_key(namespace, rights_of(operation, key),
	                                               kv_slice(&key->node), answer);
}

/* A lock or a node with children only loses its data (kv_erase()), but may then be collected. */
int
permission_check_erasing(struct namespace *namespace, const struct kv_key *key,
                         struct answer *answer)
{
	struct slice path = kv_slice(&key->node);
	struct node *node;
	int error = node_find(namespace, path, &node);

	if (error == SYNOD_OK && node != NULL &&
	    (node->stat.children > 0 || node->stat.kind == NODE_LOCK)) {
		error = acl_require(namespace, path, ACL_WRITE, answer);
		if (!lifetime_is_automatic(namespace, &node->stat) || node->stat.acl != 0)
			return error;
	}
	return error == SYNOD_OK ? acl_require(namespace, path_parent(path), ACL_DELETE, answer)
	                         : error;
}

/* The end of a session with the Behavior "delete" deletes the keys that it holds.  For the rules, a
 * key that the session creates is like a new leased node, and a held key does not change hands. */
static int
check_locking(struct namespace *namespace, const struct kv_operation *operation,
              const struct kv_key *key, struct answer *answer)
{
	struct kv_session_terms terms;
	struct node *node = NULL;
	int error = kv_session_terms(namespace, operation->session, &terms);

	if (error != SYNOD_OK || !terms.deletes)
		return error;
	if (checks_indirect_deletion(namespace) && key->entry.session == 0)
		error = node_find(namespace, kv_slice(&key->node), &node);
	if (error != SYNOD_OK)
		return error;
	if (node != NULL &&
	    (lifetime_has_content(&node->stat) || !lifetime_is_automatic(namespace, &node->stat)))
		access_require_key(namespace, ACCESS_DELETE, kv_slice(&key->node), answer);
	return permission_check_erasing(namespace, key, answer);
}

int
permission_check_key(struct namespace *namespace, const struct kv_operation *operation,
                     const struct kv_key *key, struct answer *answer)
{
	int error = SYNOD_OK;

	if (!key->is_storable || !permission_precheck_key(namespace, operation, key, answer))
		return SYNOD_OK;
	if (operation->verb == KV_LOCK)
		error = check_locking(namespace, operation, key, answer);
	if (error != SYNOD_OK || !acl_binds_caller(namespace))
		return error;
	if (operation->verb >= KV_GET)
		return acl_require(namespace, kv_slice(&key->node), ACL_READ, answer);
	if (operation->verb == KV_DELETE)
		return permission_check_erasing(namespace, key, answer);
	return acl_require_or_create(namespace, kv_slice(&key->node), ACL_WRITE, answer);
}

int
permission_check_pruning(struct namespace *namespace, struct slice path, struct answer *answer)
{
	if (!kv_path_is_internal(path) && !access_permits(namespace, ACCESS_DELETE, path))
		return answer_error(answer, SYNOD_DENIED, NULL);
	return acl_require(namespace, path_parent(path), ACL_DELETE, answer);
}

/* The user needs the permission on the whole subtree that the prefix names, whatever keys there are
 * in it.  So a refusal does not reveal any. */
bool
permission_precheck_prefix(struct namespace *namespace, struct slice prefix, struct answer *answer)
{
	struct kv_range range;
	struct kv_text child;

	if (!kv_prefix_to_range_in(kv_layout_of(namespace), prefix, &range))
		return true;
	if (!kv_range_exact_child(&range, &child))
		child = range.parent;
	/* The scan finds only readable keys, and others must not remain unnoticed. */
	return access_require_keys_below(namespace, ACCESS_DELETE, kv_slice(&child), answer) &&
	       (!level_has(namespace->level, RULE_KV_DELETE_NEEDS_READ) ||
	        access_require_keys_below(namespace, ACCESS_READ, kv_slice(&child), answer));
}

/* Keys such as "apple" match the prefix "app" without being below that node. */
static bool
may_delete_each(struct namespace *namespace, const struct kv_scan *scan, struct answer *answer)
{
	struct kv_text node;

	for (size_t i = 0; i < scan->count; i++)
		if (kv_key_to_node_in(scan->keys[i].layout, scan->keys[i].name, &node) &&
		    !access_require_key(namespace, ACCESS_DELETE, kv_slice(&node), answer))
			return false;
	return true;
}

/* A key that an ACL hides or keeps makes the whole delete fail, so that none remains unnoticed. */
int
permission_check_prefix(struct namespace *namespace, const struct kv_scan *scan,
                        struct answer *answer)
{
	int error = SYNOD_OK;

	if (!may_delete_each(namespace, scan, answer) || !acl_binds_caller(namespace))
		return SYNOD_OK;
	if (scan->has_hidden_keys)
		return answer_error(answer, SYNOD_DENIED,
		                    acl_denial(namespace, ACL_READ, "of a node at or below ",
		                               kv_slice(&scan->range.parent)));
	for (size_t i = 0; i < scan->count && error == SYNOD_OK && answer->error == SYNOD_OK; i++) {
		struct kv_text node;

		if (!kv_key_to_node_in(scan->keys[i].layout, scan->keys[i].name, &node))
			continue;
		error = nodes_trim(namespace);
		if (error == SYNOD_OK)
			error = acl_require(namespace, path_parent(kv_slice(&node)), ACL_DELETE,
			                    answer);
		if (error == SYNOD_OK && scan->keys[i].has_children)
			error = acl_require(namespace, kv_slice(&node), ACL_WRITE | ACL_DELETE,
			                    answer);
	}
	return error;
}
