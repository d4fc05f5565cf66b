/* Recognizes the writes that a full disk or a quota must not block; safety.h has the rules. */
#include "server/namespace/safety.h"

#include <string.h>

#include "server/namespace/access/access.h"
#include "server/namespace/acl/table.h"
#include "server/namespace/discovery/record_scan.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/kv_message.h"
#include "shared/protocol/path.h"
#include "shared/protocol/revocation.h"

/* Where records of instances are: SERVICES/NAME/ID, and the Consul gateway's copy of each. */
#define SERVICES_PATH          "/services"
#define CONSUL_AGENTS_PATH     "/consul/agents"

#define RECORD_SIZE_MAX        (64U << 10) /* resolvers ignore larger records */
#define ACCESS_DATA_SIZE_MAX   SHORT_PATH_SIZE_MAX
#define CHECKERS_DATA_SIZE_MAX 1024
#define EXEMPT_HOSTS_MAX       10000 /* node records; a drain that adds another is not exempt */
#define HOST_FIELDS_SIZE       1024  /* of a new node record, besides the reason for its drain */
#define NODE_OVERHEAD_BYTES    256   /* roughly what a row and its index entries take */

/* ---- records of instances ---- */

bool
safety_record_deregisters(struct slice record)
{
	struct slice name = {NULL, 0};
	int depth = 0;

	for (size_t at = 0; at < record.size; at++) {
		uint8_t letter = record.bytes[at];

		depth += (letter == '{' || letter == '[') - (letter == '}' || letter == ']');
		if (letter == '"')
			name = record_scan_string(record, &at);
		if (letter != ':')
			continue;
		/* Escapes could spell the same name. */
		if (depth == CHECK_FIELD_DEPTH && name.size > 0 &&
		    (slice_equal(name, slice_of("deregister_after_ms")) ||
		     memchr(name.bytes, '\\', name.size) != NULL))
			return true;
		name.size = 0;
	}
	return false;
}

/* How far the instance with this RECORD is out of service.  The Consul gateway keeps the status of
 * the check apart, so its records can be both draining and critical. */
enum withdrawal {
	IN_SERVICE,
	CRITICAL,
	DRAINING,
	DRAINING_AND_CRITICAL,
};

static enum withdrawal
withdrawal_of(struct slice record)
{
	struct slice state = record_scan_field(record, 1, "state");

	if (slice_equal(state, slice_of("critical")))
		return CRITICAL;
	if (!slice_equal(state, slice_of("draining")))
		return IN_SERVICE;
	return slice_equal(record_scan_field(record, 2, "status"), slice_of("critical"))
	               ? DRAINING_AND_CRITICAL
	               : DRAINING;
}

/* The failure of another existing check counts too: it keeps the instance out of service when the
 * drain or the first failure ends. */
static bool
is_further_withdrawn(struct slice record, struct slice old)
{
	if (withdrawal_of(record) != withdrawal_of(old))
		return withdrawal_of(record) > withdrawal_of(old);
	return record_count_checks(record, "status", "critical") >
	               record_count_checks(old, "status", "critical") &&
	       record_count_checks(record, "status", NULL) <=
	               record_count_checks(old, "status", NULL);
}

static bool
is_at_depth(struct slice path, const char *ancestor, unsigned depth_min, unsigned depth_max)
{
	unsigned depth;

	if (!path_is_within(path, slice_of(ancestor)))
		return false;
	depth = path_depth(path) - path_depth(slice_of(ancestor));
	return depth >= depth_min && depth <= depth_max;
}

static bool
writes_record(const struct operation *operation)
{
	return (operation->op == OP_SET || operation->op == OP_PUT ||
	        operation->op == OP_REGISTER) &&
	       operation->data.size <= RECORD_SIZE_MAX &&
	       (is_at_depth(operation->path, SERVICES_PATH, 2, 2) ||
	        is_at_depth(operation->path, CONSUL_AGENTS_PATH, 2, 2));
}

/* Does OPERATION write the record of an instance that is out of service? */
static bool
writes_withdrawn_record(const struct operation *operation)
{
	return writes_record(operation) && withdrawal_of(operation->data) != IN_SERVICE;
}

/* Can OPERATION be the first drain of a host, which creates its node record? */
static bool
creates_drained_host(const struct operation *operation)
{
	return (operation->op == OP_CREATE || operation->op == OP_PUT ||
	        operation->op == OP_REGISTER) &&
	       operation->data.size <= SAFETY_WITHDRAWAL_GROWTH_MAX + HOST_FIELDS_SIZE &&
	       is_at_depth(operation->path, HOSTS_PATH, 1, 1) &&
	       record_scan_is_draining(operation->data);
}

static bool
creates_hosts_directory(const struct operation *operation)
{
	return operation->op == OP_CREATE && operation->data.size == 0 &&
	       slice_equal(operation->path, slice_of(HOSTS_PATH));
}

/* Does OPERATION write a record with a status that a member has determined? */
static bool
writes_checked_record(const struct operation *operation)
{
	return writes_record(operation) &&
	       (record_count_checks(operation->data, "source", "probe") > 0 ||
	        record_count_checks(operation->data, "source", "expiry") > 0);
}

/* operation_run() refuses these for every user but the ensemble. */
static bool
coordinates_checks(const struct operation *operation)
{
	return check_is_checkers_path(operation->path) &&
	       operation->data.size <= CHECKERS_DATA_SIZE_MAX;
}

/* ---- other operations ---- */

static bool
is_removal(const struct operation *operation)
{
	return operation->op == OP_DELETE || operation->op == OP_RELEASE ||
	       operation->op == OP_ACK || operation->op == OP_NACK;
}

static bool
clears_data(const struct operation *operation)
{
	return operation->op == OP_SET && operation->data.bytes == NULL;
}

/* Every change of permissions writes this node, so that concurrent changes conflict. */
static bool
is_marker(const struct operation *operation)
{
	return operation->op == OP_PUT && operation->data.size == 0 &&
	       slice_equal(operation->path, slice_of(ACCESS_PATH));
}

/* EXISTS: the node does.  New users, tokens and roles only add access, so they can wait. */
static bool
is_access_write(const struct operation *operation, bool exists)
{
	struct slice path = operation->path;

	if (operation->op == OP_ACQUIRE || operation->data.size > ACCESS_DATA_SIZE_MAX)
		return false;
	return is_at_depth(path, REVOCATIONS_PATH, 0, 2) ||
	       is_at_depth(path, ACCESS_RULES_PATH, 1, 2) ||
	       slice_equal(path, slice_of(ACCESS_CLOSED_PATH)) ||
	       (exists && access_hides_data(path));
}

/* ---- screening, at the leader ---- */

struct screen {
	unsigned operations;
	bool has_removal, has_marker, has_candidate, has_service, has_other;
};

static void
screen_operation(struct screen *screen, const struct operation *operation)
{
	screen->operations++;
	if (op_class(operation->op) != OP_CLASS_WRITE)
		return;
	if (is_removal(operation))
		screen->has_removal = true;
	else if (is_marker(operation))
		screen->has_marker = true;
	else if (clears_data(operation) || writes_withdrawn_record(operation) ||
	         writes_checked_record(operation) || coordinates_checks(operation) ||
	         creates_drained_host(operation) || is_access_write(operation, true))
		screen->has_candidate = true;
	else if (operation->op != OP_CREATE || operation->kind != NODE_SERVICE ||
	         operation->data.size > 0)
		screen->has_other = true;
	else /* the Consul gateway creates the service in the branch for a first instance */
		screen->has_service = true;
}

static void
screen_branch(struct screen *screen, struct cursor operations, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		struct operation operation;

		operation_next(&operations, &operation);
		screen_operation(screen, &operation);
	}
}

static enum safety_screening
screen_transaction(struct slice body)
{
	struct transaction transaction;
	struct screen screen = {0};

	if (transaction_decode(body, &transaction, NULL) != SYNOD_OK)
		return SAFETY_REFUSE;
	screen_branch(&screen, transaction.then_operations, transaction.then_count);
	screen_branch(&screen, transaction.else_operations, transaction.else_count);
	/* An empty transaction probes whether writes are possible, as /readyz does. */
	if (screen.operations == 0 && transaction.condition_count == 0)
		return SAFETY_REFUSE;
	if (screen.has_other)
		return screen.has_removal || screen.has_candidate ? SAFETY_JUDGE_MIXED
		                                                  : SAFETY_REFUSE;
	if (screen.has_candidate)
		return SAFETY_JUDGE;
	return screen.has_service || (screen.has_marker && !screen.has_removal) ? SAFETY_REFUSE
	                                                                        : SAFETY_ADMIT;
}

/* The verbs of KV_WRITE classify their own effects when they run. */
static enum safety_screening
screen_keys(const struct operation *write)
{
	struct kv_request request;
	bool has_removal = false, has_value = false;

	if (!kv_request_decode(write->key, &request))
		return SAFETY_REFUSE;
	for (uint32_t i = 0; i < request.count; i++) {
		struct kv_operation operation;

		kv_operation_next(&request.operations, &operation);
		has_removal |= operation.verb >= KV_UNLOCK && operation.verb <= KV_DELETE_TREE;
		has_value |= operation.verb <= KV_UNLOCK;
	}
	if (!has_removal)
		return SAFETY_REFUSE;
	return has_value ? SAFETY_JUDGE_MIXED : SAFETY_ADMIT;
}

enum safety_screening
safety_screen(uint8_t op, struct slice body)
{
	struct screen screen = {0};
	struct operation operation;

	if ((op_row(op)->traits & OP_WHEN_FULL) != 0)
		return SAFETY_ADMIT;
	if (op == OP_TXN)
		return screen_transaction(body);
	if (op_row(op)->word == NULL || operation_decode(op, body, &operation, NULL) != SYNOD_OK)
		return SAFETY_REFUSE;
	if (op == OP_KV_WRITE)
		return screen_keys(&operation);
	screen_operation(&screen, &operation);
	return screen.has_candidate ? SAFETY_JUDGE : SAFETY_REFUSE;
}

/* ---- judging, at every member ---- */

/* NODE is the one that OPERATION is about to replace. */
static void
note_record(struct safety *safety, const struct operation *operation, const struct node *node,
            bool is_check_result)
{
	bool is_small = operation->data.size <= node->stat.data_size + SAFETY_WITHDRAWAL_GROWTH_MAX;

	if (!is_small || !node->stat.has_data)
		safety->has_other = true;
	else if (is_check_result)
		safety->has_check_result = true;
	else if (is_further_withdrawn(operation->data, node_data(node)))
		safety->has_withdrawal = true;
	else
		safety->has_rewrite = true;
}

/* Set *IS_NOTED if OPERATION is a part of the first drain of a host. */
static int
note_new_host(struct namespace *namespace, const struct operation *operation, bool *is_noted)
{
	struct safety *safety = &namespace->safety;
	struct node *hosts, *record = NULL;
	int error;

	*is_noted = false;
	if (!level_has(namespace->level, RULE_ATOMIC_HOST_DRAINS) ||
	    (!creates_hosts_directory(operation) && !creates_drained_host(operation)))
		return SYNOD_OK;
	error = node_find(namespace, slice_of(HOSTS_PATH), &hosts);
	if (error == SYNOD_OK)
		error = node_find(namespace, operation->path, &record);
	if (error != SYNOD_OK || record != NULL ||
	    (hosts != NULL && hosts->stat.children >= EXEMPT_HOSTS_MAX))
		return error;
	*is_noted = true;
	safety->added_bytes += (int64_t)operation->data.size;
	safety->has_new_host |= creates_drained_host(operation);
	return SYNOD_OK;
}

int
safety_note(struct namespace *namespace, const struct operation *operation)
{
	struct safety *safety = &namespace->safety;
	struct node *node = NULL;
	bool is_record, is_check_result, is_noted;
	int error;

	if (!level_has(namespace->level, RULE_SAFETY_WRITES) ||
	    op_class(operation->op) != OP_CLASS_WRITE ||
	    (safety->space == COMMAND_SPACE_AMPLE && namespace->quotas.count == 0))
		return SYNOD_OK;
	if (operation->op == OP_CREATE_ONCE) /* on a low disk it only repeats a result */
		return SYNOD_OK;
	if (coordinates_checks(operation) || (op_row(operation->op)->traits & OP_HAS_STEPS) != 0)
		return SYNOD_OK;
	error = note_new_host(namespace, operation, &is_noted);
	if (error != SYNOD_OK || is_noted)
		return error;
	is_check_result = slice_equal(namespace->user, slice_of(ACCESS_ENSEMBLE)) &&
	                  writes_checked_record(operation);
	is_record = is_check_result || writes_withdrawn_record(operation);
	if (safety->space == COMMAND_SPACE_AMPLE && !is_record) { /* spare the lookup */
		safety->has_other |= !is_removal(operation);
		return SYNOD_OK;
	}
	error = node_find(namespace, operation->path, &node);
	if (error != SYNOD_OK)
		return error;
	safety->added_bytes += (int64_t)operation->data.size;
	if (operation->op == OP_SET_ACL || (operation->flags & OP_WITH_ACL) != 0)
		safety->added_bytes += (int64_t) namespace->acls->resolved.size;
	if (node != NULL && operation->op != OP_CREATE && operation->op != OP_ACQUIRE &&
	    operation->op != OP_RELEASE && operation->op != OP_SET_ACL &&
	    operation->op != OP_SET_STAT)
		safety->added_bytes -= (int64_t)node->stat.data_size;
	if (is_removal(operation) ||
	    (clears_data(operation) && node != NULL && node->stat.has_data))
		safety->has_removal = true;
	else if (is_record && node != NULL)
		note_record(safety, operation, node, is_check_result);
	else if (is_marker(operation))
		safety->has_marker = true;
	else if (is_access_write(operation, node != NULL))
		safety->has_access = true;
	else
		safety->has_other = true;
	return SYNOD_OK;
}

void
safety_note_growth(struct namespace *namespace)
{
	namespace->safety.has_other = true;
}

bool
safety_is_quota_exempt(const struct namespace *namespace)
{
	const struct safety *safety = &namespace->safety;

	return (safety->has_withdrawal || safety->has_check_result || safety->has_new_host) &&
	       !safety->has_rewrite && !safety->has_other;
}

bool
safety_may_add_nodes(const struct namespace *namespace)
{
	const struct safety *safety = &namespace->safety;

	return safety->has_new_host && !safety->has_marker && !safety->has_access &&
	       safety_is_quota_exempt(namespace);
}

static bool
has_grown(const struct namespace *namespace)
{
	int64_t added_nodes = (int64_t)(namespace->nodes - namespace->undo.nodes);

	return namespace->safety.added_bytes + (added_nodes * NODE_OVERHEAD_BYTES) > 0;
}

static bool
is_admitted(const struct namespace *namespace)
{
	const struct safety *safety = &namespace->safety;
	bool has_reserve = safety->space == COMMAND_SPACE_LOW;

	if (safety->has_other)
		return has_reserve && safety->has_removal && !has_grown(namespace);
	if (safety->has_rewrite)
		return has_reserve;
	if (safety->has_access || (safety->has_marker && !safety->has_removal))
		return has_reserve || safety->is_by_administrator;
	return true;
}

void
safety_begin(struct namespace *namespace, uint8_t space)
{
	namespace->safety = (struct safety){0};
	if (!level_has(namespace->level, RULE_SAFETY_WRITES) || space == COMMAND_SPACE_AMPLE)
		return;
	namespace->safety.space = space;
	namespace->safety.is_by_administrator =
		namespace->access.is_closed &&
		access_permits(namespace, ACCESS_ADMIN, slice_of("/"));
}

void
safety_judge(const struct namespace *namespace, struct answer *answer)
{
	if (namespace->safety.space != COMMAND_SPACE_AMPLE && !is_admitted(namespace))
		answer_error(answer, SYNOD_NO_SPACE, NULL);
}
