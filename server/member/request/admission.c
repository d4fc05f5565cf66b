/* Keeps out of the log what members of an earlier release would apply differently. */
#include "server/member/request/admission.h"

#include <stdio.h>

#include "server/member/changes.h"
#include "server/member/leadership.h"
#include "server/member/levels.h"
#include "server/member/state.h"
#include "server/namespace/screen.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/path.h"

/* Return true if the release of LEVEL refuses a write to PATH when it applies it. */
static bool
is_reserved(unsigned level, struct slice path)
{
	if (!level_has(level, RULE_RESERVED_WRITES))
		return path_is_reserved(path);
	return !level_has(level, RULE_CHECK_NODES) && check_is_checkers_path(path);
}

static bool
writes_reserved(unsigned level, struct cursor operations, uint32_t count)
{
	for (uint32_t i = 0; i < count && !level_has(level, RULE_CHECK_NODES); i++) {
		struct operation operation;

		operation_next(&operations, &operation);
		if (op_class(operation.op) == OP_CLASS_WRITE && is_reserved(level, operation.path))
			return true;
	}
	return false;
}

union body {
	struct transaction transaction;
	struct operation operation;
};

static int
decode(unsigned level, const struct request *request, union body *body)
{
	if (request->op == OP_TXN)
		return transaction_decode_at(level, request->body, &body->transaction, NULL);
	return operation_decode_at(level, request->op, request->body, &body->operation, NULL);
}

/* Refuse what the decoder of an early LEVEL accepts, but its release cannot apply. */
static int
check_early_level(unsigned level, const struct request *request, const union body *body)
{
	const struct transaction *txn = &body->transaction;

	if (request->op == OP_TXN) {
		if (writes_reserved(level, txn->then_operations, txn->then_count) ||
		    writes_reserved(level, txn->else_operations, txn->else_count))
			return SYNOD_RESERVED;
	} else if (!level_has(level, RULE_LEASE_CONTENDERS) && body->operation.lease != 0 &&
	           (request->op == OP_ACQUIRE || request->op == OP_RELEASE)) {
		return SYNOD_UNSUPPORTED;
	} else if (is_reserved(level, body->operation.path)) {
		return SYNOD_RESERVED;
	}
	return level_has(level, RULE_METERED_WRITES) ? SYNOD_OK
	                                             : screen_write(request->op, request->body);
}

/* Return true if the level lacks RULE, but is about to get it, as in a new ensemble. */
static bool
awaits_rule(const struct member *member, enum level_rule rule, const struct request *request)
{
	return !level_has(member->level, rule) && levels_will_reach(member, rule, request);
}

/* A follower's level may be low only because it has not applied the log yet, as while it rebuilds
 * its database.  So the leader decides, unless it is too old to know the operation. */
static bool
leader_may_know(const struct member *member, uint8_t op)
{
	uint64_t leader = member->view.leader;

	return leader == member->identity.self || !member_find(member, leader) ||
	       level_has_op(levels_of(member, member_index(member, leader)), op);
}

int
admit_write(const struct member *member, const struct request *request, int *refusal)
{
	const struct op_row *row = op_row(request->op);
	union body body;

	*refusal = SYNOD_OK;
	if (member->level < row->level) {
		if (row->word != NULL && (row->traits & OP_ALONE) == 0)
			return SYNOD_UNSUPPORTED; /* no level admits it outside a transaction */
		if (!member_leads(member))
			return leader_may_know(member, request->op) ? SYNOD_OK : SYNOD_UNSUPPORTED;
		return levels_will_reach(member, row->level, request) ? SYNOD_RETRY
		                                                      : SYNOD_UNSUPPORTED;
	}
	if (!member_leads(member))
		return SYNOD_OK;
	if (row->level == RULE_MEMBERSHIP_CHANGES && !changes_are_recorded(member))
		return SYNOD_RETRY; /* all operations of that level change this record */
	if (row->word == NULL && request->op != OP_TXN)
		return SYNOD_OK; /* not about nodes: the state machine decodes it */

	*refusal = decode(member->level, request, &body);
	if (*refusal == SYNOD_OK)
		*refusal = check_early_level(member->level, request, &body);
	else if (awaits_rule(member, RULE_EXTENDED_REQUESTS, request) &&
	         decode(LEVEL_NEWEST, request, &body) == SYNOD_OK)
		return SYNOD_RETRY;
	if ((*refusal == SYNOD_RESERVED || *refusal == SYNOD_UNSUPPORTED) &&
	    awaits_rule(member, RULE_RESERVED_WRITES, request))
		return SYNOD_RETRY;
	return SYNOD_OK;
}

const char *
admission_explain(const struct member *member, uint8_t op, char text[ADMISSION_TEXT_SIZE])
{
	static const struct {
		const char *free, *held;
	} early[] = {
		[1] = {"every member must run synod 0.2.0 first: `synod status` shows their "
	               "versions; a permanently failed member can be replaced",
	               "membership changes need feature level 1, but level 0 is held: run `synod "
	               "upgrade finalize`, or `synod upgrade release` if a member is permanently "
	               "lost"},
		[2] = {"every member must run synod 0.3.0 first",
	               "this needs feature level 2, but the level is held: run `synod upgrade "
	               "finalize` once every member runs synod 0.3.0"},
	};
	unsigned needed = op_row(op)->level;

	if (needed < sizeof early / sizeof early[0])
		return levels_is_held(member) ? early[needed].held : early[needed].free;
	snprintf(text, ADMISSION_TEXT_SIZE, "this needs feature level %u (synod %s)", needed,
	         level_release(needed));
	return text;
}
