/* POST /v1/rollback: makes a node or a subtree what it was, in one transaction. */
#include "client/json/rollback.h"

#include <stdio.h>
#include <string.h>

#include "client/json/history.h"
#include "server/gateway/rest/moment.h"
#include "server/gateway/rest/rest.h"

constexpr uint64_t DIFFERENCES_MAX = 10000; /* no transaction has more operations */

struct request {
	struct exchange *exchange;
	struct synod *synod;
	uint64_t to;    /* the revision whose state is restored */
	uint64_t since; /* no versioned node may have changed after this one */
};

/* If ERROR is one, respond with it and return true.  RESULT may be NULL. */
static bool
has_failed(struct exchange *exchange, int error, const struct synod_result *result)
{
	if (error != SYNOD_OK)
		request_fail(exchange, error, result != nullptr ? result->message : nullptr);
	return error != SYNOD_OK;
}

static void
refuse_size(struct exchange *exchange)
{
	exchange_fail(exchange, SYNOD_TOO_LARGE,
	              "the rollback does not fit in one transaction: restore smaller subtrees, or "
	              "use `synod rollback`");
}

static void
refuse_change(struct exchange *exchange)
{
	exchange_fail(
		exchange, SYNOD_CONFLICT,
		"the subtree has changed since the rollback was planned: nothing was restored");
}

/* SYNOD_OP_UNCHANGED does not see ephemeral children, which decide whether an added node stays. */
static bool
has_other_children(const struct rollback *plan, uint64_t since)
{
	for (size_t i = 0; i < plan->count; i++)
		if (plan->steps[i].node->state == SYNOD_OLD_ABSENT &&
		    plan->steps[i].node->current.children_modified > since)
			return true;
	return false;
}

static void
respond(const struct request *request, const struct rollback *plan, uint64_t revision)
{
	struct exchange *exchange = request->exchange;
	struct json_writer json = {};

	json_open(&json, nullptr, '{');
	json_string(&json, "path", request_path(exchange));
	json_number(&json, "to", request->to);
	json_number(&json, "revision", revision);
	json_bool(&json, "dry_run", exchange_has(exchange, "dry_run"));
	json_bool(&json, "synced", plan->has_sync);
	json_rollback(&json, plan, exchange_has(exchange, "data"));
	json_close(&json, '}');
	exchange_field(exchange, "Cache-Control", "no-store");
	exchange_answer_json(exchange, 200, &json);
}

static void
execute(const struct request *request, struct rollback *plan)
{
	struct synod_result *result = nullptr;

	plan->since->from = request->since;
	int error = has_other_children(plan, request->since)
	                    ? SYNOD_CONFLICT
	                    : synod_txn(request->synod, &plan->transaction, nullptr, &result);

	if (rollback_is_conflict(error))
		refuse_change(request->exchange);
	else if (!has_failed(request->exchange, error, result) && result != nullptr)
		respond(request, plan, result->revision);
	synod_result_free(result);
}

static void
plan_and_execute(const struct request *request, const struct synod_result *differences)
{
	struct exchange *exchange = request->exchange;
	struct rollback plan;
	char why[FAILURE_SIZE];
	int error = rollback_plan(&plan, request_path(exchange), differences, false);

	if (error != SYNOD_OK) {
		snprintf(why, sizeof why, "cannot restore %.1024s: %s", plan.refused_path,
		         plan.refusal);
		exchange_fail(exchange, error == SYNOD_CONFLICT ? SYNOD_EXISTS : error, why);
	} else if (differences->more || !rollback_fits(&plan)) {
		refuse_size(exchange);
	} else if (exchange_has(exchange, "dry_run") ||
	           (plan.write_count == 0 && request->since == differences->revision)) {
		respond(request, &plan, differences->revision);
	} else {
		execute(request, &plan);
	}
	rollback_fini(&plan);
}

/* For a single node, the read ends at the first difference: the node itself, if it has one. */
static void
roll_back(struct request *request)
{
	struct exchange *exchange = request->exchange;
	const char *path = request_path(exchange);
	bool is_recursive = exchange_has(exchange, "recurse");
	struct synod_past_options options = ROLLBACK_READ;
	struct synod_result *result;

	options.limit = is_recursive ? DIFFERENCES_MAX : 1;
	int error = synod_read_at(request->synod, path, request->to, &options, &result);

	if (!has_failed(exchange, error, result) &&
	    exchange_number(exchange, "if_revision", result->revision, &request->since)) {
		const struct synod_past *past = result->past;
		struct synod_past own = {.nodes = past->nodes};
		const struct synod_result node = {.revision = result->revision, .past = &own};

		while (own.node_count < past->node_count &&
		       strcmp(past->nodes[own.node_count].path, path) == 0)
			own.node_count++;
		if (request->since > result->revision)
			exchange_fail(exchange, SYNOD_BAD_ARGUMENT, "if_revision is in the future");
		else if (past->node_count == 0 && history_lacks_path(request->synod, path))
			exchange_fail(exchange, SYNOD_NOT_FOUND, HISTORY_NO_SUCH_PATH);
		else
			plan_and_execute(request, is_recursive ? result : &node);
	}
	synod_result_free(result);
}

void
rollback_post(struct exchange *exchange)
{
	struct request request = {.exchange = exchange};
	struct synod_result *result = nullptr;
	struct moment to;
	int error = SYNOD_OK;

	if (!request_moment(exchange, "to", &to))
		return;
	request.synod = worker_blocking_synod(exchange, WORKER_BLOCKING, rollback_post);
	if (request.synod == nullptr)
		return;
	if (to.is_time)
		error = synod_revision_at(request.synod, request_path(exchange), to.value, nullptr,
		                          &result);
	if (!has_failed(exchange, error, result)) {
		request.to = result != nullptr ? result->past->revision : to.value;
		roll_back(&request);
	}
	synod_result_free(result);
}
