/*
 * KV_READ and KV_WRITE: transactions on the keys of Consul's KV store, with Consul's semantics.
 *
 * They run here, and not in the gateway, so that each takes one round trip and one revision, and so
 * that the permissions on a key decide about its metadata nodes.  KV_WRITE needs feature level 2.
 */
#include "server/namespace/kv/results.h"
#include "server/namespace/kv/verbs.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"

#define RESULT_HEAD_BYTES 16

typedef int verb_step(struct kv_run *run, const struct kv_operation *operation);

static int
each_operation(struct kv_run *run, verb_step *step)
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
static int
execute(struct kv_run *run)
{
	int error;

	run->budget.left =
		run->namespace->level < 3 ? run->namespace->options.kv_work_max : UINT64_MAX;
	error = each_operation(run, kv_verb_precheck);
	return error == SYNOD_OK && run->failures.size == 0 ? each_operation(run, kv_verb_run)
	                                                    : error;
}

static void
answer_page(struct answer *answer, struct buffer *page)
{
	CHECK(!page->failed);
	pack_array(answer->result, 1);
	pack_binary(answer->result, buffer_slice(page));
	buffer_fini(page);
}

static void
answer_result(struct kv_run *run, bool with_entries)
{
	bool has_failed = run->failures.size > 0;
	const struct kv_result head = {.index = run->index,
	                               .is_truncated = run->is_truncated && !has_failed,
	                               .can_write = run->namespace->level >= 2};
	struct buffer result = BUFFER_EMPTY, page = BUFFER_EMPTY;
	const struct buffer *entries = has_failed ? &run->failures : &run->entries;

	kv_result_encode(&result, &head);
	if (with_entries && !head.is_truncated)
		buffer_append(&result, entries->bytes, entries->size);
	CHECK(!result.failed);
	kv_results_first_page(run->namespace, &result, &page);
	buffer_fini(&result);
	answer_page(run->answer, &page);
}

static void
run_fini(struct kv_run *run)
{
	buffer_fini(&run->entries);
	buffer_fini(&run->failures);
}

/* Decode the request of OPERATION and check its conditions. */
static int
begin(struct namespace *namespace, const struct operation *operation, struct kv_request *request,
      struct answer *answer)
{
	if (!kv_request_decode(operation->key, request))
		return answer_error(answer, SYNOD_BAD_MESSAGE, "malformed KV request");
	return operation_check(namespace, operation, answer);
}

/* ---- KV_READ ---- */

static int
refuse_write(struct kv_run *run, const struct kv_operation *operation)
{
	return operation->verb < KV_GET ? answer_error(run->answer, SYNOD_BAD_ARGUMENT,
	                                               "a KV read cannot change keys")
	                                : SYNOD_OK;
}

static int
read_next_page(struct namespace *namespace, const struct kv_request *request, struct answer *answer)
{
	struct buffer page = BUFFER_EMPTY;

	if (!kv_results_next_page(namespace, request, &page))
		return answer_error(answer, SYNOD_NOT_FOUND,
		                    "the member no longer has this result: read it again");
	answer_page(answer, &page);
	return SYNOD_OK;
}

int
op_kv_read(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct kv_request request;
	struct kv_run run = {.namespace = namespace, .request = &request, .answer = answer};
	int error = begin(namespace, operation, &request, answer);

	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	if (request.result_id != 0)
		return read_next_page(namespace, &request, answer);
	run.count_max = request.limit > 0 ? request.limit : SIZE_MAX;
	run.bytes_max =
		request.limit > 0 ? KV_PAGE_SIZE_MAX - RESULT_HEAD_BYTES : KV_RESULT_SIZE_MAX;
	run.needs_index = request.known_index > 0;
	error = each_operation(&run, refuse_write);
	if (error == SYNOD_OK)
		error = execute(&run);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		answer_result(&run, request.known_index == 0 || run.index > request.known_index);
	run_fini(&run);
	return error;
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
	error = execute(run);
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
	if (answer->error != SYNOD_OK || (run->failures.size > 0 && !PLANTED(KV_TXN_NOT_UNDONE)))
		return undo_rollback(namespace);
	return undo_forget(namespace);
}

int
op_kv_write(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	struct kv_request request;
	struct kv_run run = {.namespace = namespace,
	                     .request = &request,
	                     .answer = answer,
	                     .count_max = SIZE_MAX,
	                     .bytes_max = KV_PAGE_SIZE_MAX - RESULT_HEAD_BYTES};
	int error;

	if (namespace->level < 2)
		return answer_error(answer, SYNOD_UNSUPPORTED, NULL);
	error = begin(namespace, operation, &request, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	error = write_atomically(&run);
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		answer_result(&run, true);
	if (answer->error == SYNOD_OK && run.failures.size > 0)
		answer->error = SYNOD_CONFLICT;
	run_fini(&run);
	return error;
}
