/*
 * KV_READ and KV_WRITE: transactions on the keys of Consul's KV store, with Consul's semantics.
 *
 * They run here, and not in the gateway, so that each takes one round trip and one revision, and so
 * that the permissions on a key decide about its metadata nodes.  KV_WRITE needs feature level 2.
 */
#include "server/namespace/kv/op_kv.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

int
kv_run_each(struct kv_run *run, kv_verb_step *step)
{
	struct cursor operations = run->request->operations;
	int error = SYNOD_OK;

	for (run->position = 0; run->position < run->request->count && error == SYNOD_OK &&
	                        run->answer->error == SYNOD_OK;
	     run->position++) {
		struct kv_operation operation;

		kv_operation_next(&operations, &operation);
		error = meter_on_ancestors(run->namespace, operation.key);
		if (error == SYNOD_OK)
			error = step(run, &operation);
		if (run->budget.is_exceeded && run->answer->error == SYNOD_OK)
			answer_error(run->answer, SYNOD_TOO_LARGE,
			             "the request covers too many keys, and nothing was changed: "
			             "use longer prefixes in separate requests, or delete a whole "
			             "subtree with synod delete -r");
	}
	return error;
}

/* As in Consul, a failure does not stop the later operations, so that all failures are reported. */
int
kv_run_execute(struct kv_run *run)
{
	int error;

	run->budget.left = !level_has(run->namespace->level, RULE_METERED_WRITES)
	                           ? run->namespace->options.kv_work_max
	                           : UINT64_MAX;
	error = kv_run_each(run, kv_verb_precheck);
	return error == SYNOD_OK && run->failures.size == 0 ? kv_run_each(run, kv_verb_run) : error;
}

void
kv_answer_page(struct answer *answer, struct buffer *page)
{
	CHECK(!page->failed);
	pack_array(answer->result, 1);
	pack_binary(answer->result, buffer_slice(page));
	buffer_fini(page);
}

void
kv_run_encode(const struct kv_run *run, bool with_entries, struct buffer *result)
{
	bool has_failed = run->failures.size > 0;
	const struct kv_result head = {.index = run->index,
	                               .is_truncated = run->is_truncated && !has_failed,
	                               .can_write =
	                                       level_has_op(run->namespace->level, OP_KV_WRITE)};
	const struct buffer *entries = has_failed ? &run->failures : &run->entries;

	kv_result_encode(result, &head);
	if (with_entries && !head.is_truncated)
		buffer_append(result, entries->bytes, entries->size);
	CHECK(!result->failed);
}

void
kv_run_fini(struct kv_run *run)
{
	buffer_fini(&run->entries);
	buffer_fini(&run->failures);
}

int
kv_run_begin(struct namespace *namespace, const struct operation *operation,
             struct kv_request *request, struct answer *answer)
{
	if (!kv_request_decode(operation->key, request))
		return answer_error(answer, SYNOD_BAD_MESSAGE, "malformed KV request");
	return operation_check(namespace, operation, answer);
}

/* ---- KV_WRITE ---- */

/* Execute RUN, and undo it unless all of it succeeds. */
static int
write_atomically(struct kv_run *run)
{
	struct namespace *namespace = run->namespace;
	struct answer *answer = run->answer;
	int error;

	/* The verbs classify their own effects. */
	namespace->safety.has_other = false;
	namespace->safety.added_bytes = 0;
	undo_begin(namespace);
	error = kv_run_execute(run);
	if (error == SYNOD_OK && answer->error == SYNOD_OK && run->failures.size == 0) {
		if (run->is_truncated)
			answer_error(
				answer, SYNOD_TOO_LARGE,
				"the result of a transaction that writes is too large, max size: "
				"1.5 MiB");
		else
			error = quotas_judge(namespace, answer);
	}
	if (error != SYNOD_OK)
		return error;
	if (answer->error != SYNOD_OK || run->failures.size > 0)
		return undo_rollback(namespace);
	return undo_forget(namespace);
}

static void
answer_one_page(const struct kv_run *run)
{
	struct buffer result = BUFFER_EMPTY, page = BUFFER_EMPTY;

	kv_run_encode(run, true, &result);
	kv_page_encode(&page, &(struct kv_page){.bytes = buffer_slice(&result)});
	buffer_fini(&result);
	kv_answer_page(run->answer, &page);
}

int
op_kv_write(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct kv_request request;
	struct kv_run run = {.namespace = namespace,
	                     .request = &request,
	                     .answer = answer,
	                     .count_max = SIZE_MAX,
	                     .bytes_max = KV_PAGE_SIZE_MAX - KV_RESULT_HEAD_BYTES};
	int error;

	if (!level_has_op(namespace->level, OP_KV_WRITE))
		return answer_error(answer, SYNOD_UNSUPPORTED, NULL);
	error = kv_run_begin(namespace, operation, &request, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	error = write_atomically(&run);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		answer_one_page(&run);
	if (answer->error == SYNOD_OK && run.failures.size > 0)
		answer->error = SYNOD_CONFLICT;
	kv_run_fini(&run);
	return error;
}
