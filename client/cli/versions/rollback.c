/* The command rollback: applies the plan of client/json/rollback.h, and reports it. */
#include "client/json/rollback.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/util/confirm.h"
#include "client/cli/util/difference.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/units.h"
#include "client/cli/versions/past.h"
#include "client/cli/versions/scopes.h"
#include "client/cli/versions/when.h"

constexpr size_t REFUSED_NAMED_MAX = 10;

struct attempt {
	struct cli *cli;
	const char *path;
	uint64_t target;
	struct synod_result *differences;
	struct synod_result *present; /* with --diff */
	struct rollback plan;
	size_t done;       /* writes */
	uint64_t revision; /* of the last of them, or of the read */
};

/* ---- refusals ---- */

static int
refuse(const struct attempt *attempt, int error, const char *what, const char *hint)
{
	char *text = must_format("%s; nothing was changed", what);
	int code = cli_refuse(attempt->path, error, text, hint);

	free(text);
	return code;
}

static int
refuse_plan(const struct attempt *attempt, int error)
{
	const struct rollback *plan = &attempt->plan;
	const char *hint = "delete that node first, or roll back smaller subtrees";
	size_t named = 0;

	if (attempt->differences->past->is_partial)
		return refuse(attempt, error, plan->refusal,
		              "roll back smaller subtrees, or use an administrator's credentials");
	for (size_t i = 0; i < plan->count; i++)
		if (plan->steps[i].action == ROLLBACK_REFUSE && ++named <= REFUSED_NAMED_MAX)
			cli_warn(plan->steps[i].node->path, "%s", plan->steps[i].reason);
	if (error == SYNOD_COMPACTED)
		hint = PAST_GONE_CAUSES
			"; choose a later revision, or add --skip-gone to restore all other nodes";
	else if (error == SYNOD_DENIED)
		hint = "create these nodes with their ACLs first, use `synod restore` with a "
		       "backup, or add --without-acls";
	char *what = must_format("%zu node%s cannot be restored", named, plural(named));
	int code = refuse(attempt, error, what, hint);

	free(what);
	return code;
}

static int
refuse_size(const struct attempt *attempt)
{
	return refuse(attempt, SYNOD_TOO_LARGE, "the rollback exceeds one transaction",
	              "roll back smaller subtrees, or add --in-batches, which is not atomic");
}

static int
fail_write(const struct attempt *attempt, int error, const struct synod_result *result)
{
	const struct synod_transaction *transaction = &attempt->plan.transaction;
	const char *subject = attempt->path;
	int code;

	if (result != nullptr && result->failed_index >= 0 &&
	    (size_t)result->failed_index < transaction->then_count)
		subject = transaction->then_operations[result->failed_index].path;
	if (rollback_is_conflict(error))
		code = cli_refuse(subject, SYNOD_CONFLICT,
		                  attempt->done > 0 ? "another client has changed the subtree"
		                                    : "another client has changed the subtree; "
		                                      "nothing was changed",
		                  "see the change with `synod log -r`, then run the command again");
	else
		code = past_fail(attempt->cli, subject, error, result);
	if (attempt->done > 0)
		cli_warn(attempt->path,
		         "%zu of %zu changes were made: finish with --to %" PRIu64
		         ", or undo them with --to %" PRIu64,
		         attempt->done, attempt->plan.write_count, attempt->target,
		         attempt->differences->revision);
	return code;
}

/* ---- writing ---- */

static int
write_batches(struct attempt *attempt)
{
	struct rollback *plan = &attempt->plan;
	int code = 0;

	while (code == 0 && attempt->done < plan->write_count) {
		struct synod_result *result = nullptr;
		size_t count = rollback_next_batch(plan, attempt->done, attempt->revision);
		int error = synod_txn(attempt->cli->synod, &plan->transaction, nullptr, &result);

		if (error == SYNOD_OK) {
			attempt->done += count;
			attempt->revision = result->revision;
		} else {
			code = fail_write(attempt, error, result);
		}
		synod_result_free(result);
	}
	return code;
}

/* The ensemble also limits the work of a transaction, which the plan cannot foresee. */
static int
apply(struct attempt *attempt)
{
	const bool *given = attempt->cli->options.given;
	struct synod_result *result = nullptr;
	int error = rollback_fits(&attempt->plan) ? SYNOD_OK : SYNOD_TOO_LARGE, code = 0;

	if (error == SYNOD_OK && !given[OPTION_DRY_RUN]) {
		error = synod_txn(attempt->cli->synod, &attempt->plan.transaction, nullptr,
		                  &result);
		if (error == SYNOD_OK)
			attempt->revision = result->revision;
	}
	if (error == SYNOD_TOO_LARGE && !given[OPTION_IN_BATCHES])
		code = refuse_size(attempt);
	else if (error == SYNOD_TOO_LARGE && !given[OPTION_DRY_RUN])
		code = write_batches(attempt);
	else if (error != SYNOD_OK && error != SYNOD_TOO_LARGE)
		code = fail_write(attempt, error, result);
	synod_result_free(result);
	return code;
}

/* ---- reporting ---- */

static void
print_step(const struct attempt *attempt, const struct rollback_step *step)
{
	printf("%s ", rollback_action_name(step->action));
	cli_print_name(step->node->path);
	if (step->reason != nullptr)
		printf(": %s", step->reason);
	putchar('\n');
	if (attempt->present == nullptr || step->action == ROLLBACK_KEEP)
		return;
	const struct synod_old_node *now = past_find(attempt->present, step->node->path);

	difference_print(now != nullptr ? (struct slice){now->data, now->size} : (struct slice){},
	                 (struct slice){step->node->data, step->node->size});
}

/* Return false if the rollback's own versions have pushed out those that an undo needs. */
static bool
is_undoable(const struct attempt *attempt)
{
	struct synod_result *result = nullptr;
	bool can_undo = true;
	int error = synod_version_scopes(attempt->cli->synod, attempt->path, nullptr, &result);

	for (size_t i = 0; error == SYNOD_OK && i < result->past->scope_count; i++) {
		const struct synod_version_scope *scope = &result->past->scopes[i];

		if (scope->bytes_max > 0 && scope->oldest_revision > attempt->differences->revision)
			can_undo = false;
	}
	synod_result_free(result);
	return can_undo;
}

static void
report(const struct attempt *attempt)
{
	const struct cli *cli = attempt->cli;
	const struct rollback *plan = &attempt->plan;
	bool is_dry_run = cli->options.given[OPTION_DRY_RUN], can_undo = is_undoable(attempt);
	struct json_writer json = json_begin('{');

	scopes_warn_excluded(cli, attempt->path, "stays as it is");
	if (cli->json)
		json_rollback(&json, plan, cli->options.given[OPTION_DIFF]);
	for (size_t i = 0; i < plan->count && !cli->json; i++)
		if (!cli->quiet || is_dry_run || plan->steps[i].reason != nullptr)
			print_step(attempt, &plan->steps[i]);
	json_number(&json, "to", attempt->target);
	json_number(&json, "previous_revision", attempt->differences->revision);
	json_number(&json, "revision", attempt->revision);
	json_bool(&json, "dry_run", is_dry_run);
	if (confirm(cli, &json, "%s%zu created, %zu updated, %zu deleted, revision %" PRIu64,
	            is_dry_run ? "dry run: " : "", plan->counts[ROLLBACK_CREATE],
	            plan->counts[ROLLBACK_UPDATE], plan->counts[ROLLBACK_DELETE],
	            attempt->revision) &&
	    !is_dry_run && plan->write_count > 0 && can_undo)
		printf("to undo this, roll back with --to %" PRIu64 "\n",
		       attempt->differences->revision);
	fflush(stdout);
	if (!can_undo)
		cli_warn(attempt->path, "this rollback cannot be undone: its versions exceed the "
		                        "size that is kept");
	if (plan->has_sync && plan->write_count > 0 && !cli->quiet)
		cli_warn(attempt->path,
		         "`synod import --sync` manages these nodes: revert its files too.  Until "
		         "then it stops at the restored values, unless it has --overwrite");
}

/* ---- the command ---- */

static int
make_plan(struct attempt *attempt)
{
	struct cli *cli = attempt->cli;
	int error = synod_read_at(cli->synod, attempt->path, attempt->target, &ROLLBACK_READ,
	                          &attempt->differences);

	if (error != SYNOD_OK)
		return past_fail(cli, attempt->path, error, attempt->differences);
	attempt->revision = attempt->differences->revision;
	int code = attempt->differences->past->node_count == 0 ? past_check_path(cli, attempt->path)
	                                                       : 0;

	if (code != 0)
		return code;
	error = rollback_plan(
		&attempt->plan, attempt->path, attempt->differences,
		(cli->options.given[OPTION_WITHOUT_ACLS] ? ROLLBACK_WITHOUT_ACLS : 0) |
			(cli->options.given[OPTION_SKIP_GONE] ? ROLLBACK_SKIP_GONE : 0));
	if (error != SYNOD_OK)
		return refuse_plan(attempt, error);
	return cli->options.given[OPTION_DIFF] && !cli->json
	               ? past_read(cli, attempt->path, attempt->revision, true, &attempt->present)
	               : 0;
}

int
command_rollback(struct cli *cli)
{
	struct attempt attempt = {.cli = cli, .path = cli->words[0]};
	int code = when_resolve(cli, OPTION_TO, attempt.path, &attempt.target);

	if (code == 0)
		code = make_plan(&attempt);
	if (code == 0 && attempt.plan.write_count > 0)
		code = apply(&attempt);
	if (code == 0)
		report(&attempt);
	rollback_fini(&attempt.plan);
	synod_result_free(attempt.differences);
	synod_result_free(attempt.present);
	return code;
}
