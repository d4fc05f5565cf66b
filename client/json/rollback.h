/*
 * Plans a rollback: the writes that make the versioned nodes of a subtree what they were.
 *
 *     synod_read_at(synod, path, revision, &ROLLBACK_READ, &differences);
 *     error = rollback_plan(&plan, path, differences, 0);
 *     if (error == SYNOD_OK && plan.write_count > 0 && rollback_fits(&plan))
 *             error = synod_txn(synod, &plan.transaction, nullptr, &result);
 *     rollback_fini(&plan);
 *
 * The transaction fails if a versioned node of the subtree has changed since the read.  Nothing
 * here does I/O.
 */
#ifndef CLIENT_JSON_ROLLBACK_H
#define CLIENT_JSON_ROLLBACK_H

#include "client/synod.h"
#include "shared/base/json_writer.h"

/* The options of the read that a plan is made from.  If synod_read_at() returns SYNOD_RETRY, the
 * versions of a large deletion are still being stored. */
#define ROLLBACK_READ                                                                              \
	((struct synod_past_options){                                                              \
		.recursive = true, .with_data = true, .only_differences = true})

enum rollback_action {
	ROLLBACK_CREATE,
	ROLLBACK_UPDATE,
	ROLLBACK_DELETE,
	ROLLBACK_KEEP,   /* the node stays different from what it was */
	ROLLBACK_REFUSE, /* the node prevents the rollback */
	ROLLBACK_ACTIONS,
};

enum rollback_flag {
	ROLLBACK_WITHOUT_ACLS = 1,
	ROLLBACK_SKIP_GONE =
		2, /* keep the nodes whose old state is unknown, and restore the rest */
};

struct rollback_step {
	const struct synod_old_node *node; /* its path, its old value and its present stat */
	enum rollback_action action;
	const char *reason; /* why the result is not exactly the old state; or NULL */
	int error;          /* ROLLBACK_REFUSE: SYNOD_COMPACTED, SYNOD_DENIED or SYNOD_CONFLICT */
	uint64_t deleted_children, sequence_min;
	bool is_needed; /* as an ancestor of a node that is created */
};

struct rollback {
	struct rollback_step *steps; /* each write before those below it */
	size_t count;
	size_t counts[ROLLBACK_ACTIONS];
	size_t write_count;
	bool has_sync; /* `import --sync` manages a part, and its list is left as it is */
	const char *refused_path, *refusal; /* after an error: the first obstacle */

	struct synod_transaction transaction; /* SYNOD_OP_UNCHANGED, and then the writes */
	struct synod_operation *operations;
	struct rollback_write *writes;
	struct synod_read_options *since; /* of SYNOD_OP_UNCHANGED */
};

/*
 * Plan the rollback of PATH from DIFFERENCES.  Both must outlive PLAN.  ACLs are not stored, so a
 * node that had one is not recreated, and a value that an ACL hid is restored only to a node that
 * has such an ACL now, unless FLAGS has ROLLBACK_WITHOUT_ACLS.
 *
 * Returns SYNOD_OK, SYNOD_DENIED if a part of the subtree may be hidden from the user, or the error
 * of the first refused step.  PLAN then has its steps but no transaction.
 */
[[nodiscard]] int rollback_plan(struct rollback *plan, const char *path,
                                const struct synod_result *differences, unsigned flags);
void rollback_fini(struct rollback *plan);

/* Return true if the plan is within the limits of one transaction. */
bool rollback_fits(const struct rollback *plan);

/* Make plan->transaction the next part of a plan that does not fit, and return the number of its
 * writes.  DONE writes have been made, the last at REVISION (at first, that of the read).  The
 * whole transaction is no longer available afterwards. */
size_t rollback_next_batch(struct rollback *plan, size_t done, uint64_t revision);

/* Return true if ERROR, from the transaction, means that another client has changed the subtree. */
bool rollback_is_conflict(int error);

/* "create", "update", "delete", "keep" or "refuse". */
const char *rollback_action_name(enum rollback_action action);

/* Write "changes": [{action, path, reason}] and the count of each action into the open object.
 * WITH_DATA adds the restored values. */
void json_rollback(struct json_writer *json, const struct rollback *plan, bool with_data);

#endif
