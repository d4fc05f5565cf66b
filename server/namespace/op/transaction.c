/* TXN: if conditions then operations else operations, all or nothing, in one revision.  READ_TXN:
 * the same with reads, each of which may fail by itself. */
#include "server/namespace/access/denial.h"
#include "server/namespace/access/quotas.h"
#include "server/namespace/legacy.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/op/undo.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* What stands around the results of the operations. */
#define ENVELOPE_SIZE        64

#define BULK_RESULT_SIZE_MAX (24U << 20)

struct branch {
	bool is_then;
	uint32_t count;
	struct cursor operations;
	struct legacy_work work;
};

/* Without its lock a transaction has no branch: FENCED in ANSWER. */
static int
choose(struct namespace *namespace, const struct transaction *transaction, struct branch *branch,
       struct answer *answer)
{
	int verdict;
	int error =
		conditions_check(namespace, (struct slice){NULL, 0}, transaction->condition_count,
	                         transaction->conditions, &verdict);

	if (error != SYNOD_OK)
		return error;
	if (verdict == SYNOD_FENCED || verdict == SYNOD_DENIED)
		return answer_error(answer, verdict,
		                    verdict == SYNOD_DENIED ? denial_last(namespace) : NULL);
	branch->is_then = verdict == SYNOD_OK;
	branch->count = branch->is_then ? transaction->then_count : transaction->else_count;
	branch->operations =
		branch->is_then ? transaction->then_operations : transaction->else_operations;
	return SYNOD_OK;
}

/* One operation, as [error, result] at the end of namespace->results. */
static int
run_one(struct namespace *namespace, struct branch *branch, struct answer *answer)
{
	struct operation operation;
	int error;

	pack_array(answer->result, 2);
	pack_u64(answer->result, SYNOD_OK);
	operation_next(&branch->operations, &operation);
	if (!level_has(namespace->level, RULE_METERED_WRITES) &&
	    branch->count > TXN_OPERATIONS_LEGACY_MAX)
		error = legacy_run_measured(namespace, &branch->work, &operation, answer);
	else
		error = operation_run(namespace, &operation, answer);
	if (error == SYNOD_OK && answer->error == SYNOD_OK &&
	    answer->result->size > RESPONSE_SIZE_MAX - ENVELOPE_SIZE)
		answer_error(answer, SYNOD_TOO_LARGE, NULL);
	return error;
}

/* All of them, or up to the one that fails, whose index is left in *DONE. */
static int
run_all(struct namespace *namespace, struct branch *branch, struct answer *each, uint32_t *done)
{
	for (*done = 0; *done < branch->count; ++*done) {
		int error = undo_relieve(namespace);

		if (error == SYNOD_OK)
			error = run_one(namespace, branch, each);
		if (error != SYNOD_OK || each->error != SYNOD_OK)
			return error;
	}
	return SYNOD_OK;
}

/* From feature level 2 on a fourth field explains an operation that was denied or too large. */
static void
answer_branch(const struct namespace *namespace, struct buffer *out, const struct branch *branch,
              const struct answer *each, uint32_t done)
{
	bool has_failed = each->error != SYNOD_OK;
	bool has_text = level_has(namespace->level, RULE_DETAILED_REFUSALS) && each->why != NULL &&
	                (each->error == SYNOD_DENIED || each->error == SYNOD_TOO_LARGE);

	pack_array(out, has_text ? 4 : 3);
	pack_bool(out, branch->is_then);
	if (has_failed)
		pack_u64(out, done);
	else
		pack_nil(out);
	pack_array(out, has_failed ? 0 : done);
	if (!has_failed)
		pack_raw(out, buffer_slice(each->result));
	if (has_text)
		pack_string(out, slice_of(legacy_wording(namespace, each->why)));
}

int
transaction_run(struct namespace *namespace, struct slice body, struct answer *answer)
{
	struct answer each = {.result = &namespace->results};
	struct transaction transaction;
	struct branch branch = {0};
	const char *why = NULL;
	uint32_t done = 0;
	int error = transaction_decode_at(namespace->level, body, &transaction, &why);

	if (error != SYNOD_OK)
		return answer_error(answer, error, why);
	meter_allow_refusal(namespace);
	error = choose(namespace, &transaction, &branch, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	buffer_clear(each.result);
	undo_begin(namespace);
	error = run_all(namespace, &branch, &each, &done);
	if (error != SYNOD_OK)
		return error;
	CHECK(!each.result->failed);
	if (each.error == SYNOD_OK)
		error = quotas_judge(namespace, answer);
	if (error != SYNOD_OK)
		return error;
	if (answer->error != SYNOD_OK)
		return undo_rollback(namespace);
	error = each.error != SYNOD_OK ? undo_rollback(namespace) : undo_forget(namespace);
	answer_branch(namespace, answer->result, &branch, &each, done);
	answer->error = each.error;
	return error;
}

/* ---- read-only transactions ---- */

/* Append [error, result] of the next operation to OUT. */
static int
read_one(struct namespace *namespace, struct branch *branch, struct buffer *out)
{
	struct answer each = {.result = &namespace->results};
	struct operation operation;
	int error;

	buffer_clear(each.result);
	operation_next(&branch->operations, &operation);
	error = operation_run(namespace, &operation, &each);
	if (error != SYNOD_OK)
		return error;
	answer_finish(namespace, &each, 0);
	pack_array(out, 2);
	pack_u64(out, (uint64_t)each.error);
	pack_raw(out, buffer_slice(each.result));
	return SYNOD_OK;
}

int
read_transaction_run(struct namespace *namespace, struct slice body, struct answer *answer)
{
	struct buffer *out = answer->result;
	size_t start = out->size;
	size_t size_max = answer->is_bulk ? BULK_RESULT_SIZE_MAX : RESPONSE_SIZE_MAX;
	struct transaction transaction;
	struct branch branch = {0};
	const char *why = NULL;
	int error = read_transaction_decode(body, &transaction, &why);

	if (error != SYNOD_OK)
		return answer_error(answer, error, why);
	error = choose(namespace, &transaction, &branch, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	pack_array(out, 3);
	pack_bool(out, branch.is_then);
	pack_nil(out);
	pack_array(out, branch.count);
	for (uint32_t i = 0; i < branch.count && error == SYNOD_OK; i++) {
		error = read_one(namespace, &branch, out);
		if (error == SYNOD_OK && out->size - start > size_max) {
			out->size = start;
			return answer_error(
				answer, SYNOD_TOO_LARGE,
				answer->is_bulk
					? "the results are larger than 24 MiB"
					: "the results of the transaction are larger than 2 MiB");
		}
	}
	return error;
}
