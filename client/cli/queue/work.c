/* The command `queue work`: claims one item at a time, and runs a command for it. */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/cli/process/front.h"
#include "client/cli/process/supervisor.h"
#include "client/cli/queue/claim.h"
#include "client/cli/queue/depth.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/signals.h"
#include "client/internal/recipe_support.h"
#include "client/recipes/recipes.h"
#include "shared/base/error.h"

constexpr unsigned LOOK_MS = 1000;
constexpr unsigned SHORT_LOOK_MS = 100;

/* After a signal, the last item's outcome has this long to reach the ensemble. */
constexpr unsigned STOP_MS = 2000;

struct worker {
	struct supervisor supervisor;
	struct cli *cli;
	const char *queue;
	struct claim *claim; /* of the current item */
	int signal;          /* the one that ends the worker, or 0 */
	bool has_ended;

	/* The one call in flight.  Its callback sets the result and the session, then is_done. */
	struct synod_result *result;
	uint64_t session;
	atomic_bool is_done;
};

/* ---- calls that a signal can interrupt ---- */

static void
on_done(void *context, const struct synod_result *result)
{
	struct worker *worker = context;

	worker->result = must(result_duplicate(result));
	worker->session = synod_session_id(worker->cli->synod);
	worker->is_done = true;
	signals_wake();
}

static void
pause_for(struct worker *worker, unsigned wait_ms)
{
	int signal = child_pause(wait_ms, nullptr);

	if (worker->signal == 0)
		worker->signal = signal;
}

/*
 * Return the result of the call whose start has returned ERROR; the caller frees it.  Returns NULL
 * if there is none GRACE_MS after a signal.  No further call may be made then.
 */
static struct synod_result *
await_call(struct worker *worker, int error, unsigned grace_ms)
{
	uint64_t report_ns = monotonic_ns() + LOOK_MS * NANOSECONDS_PER_MS, stop_ns = 0;
	struct synod_result *result;

	if (error != SYNOD_OK)
		on_done(worker, &(struct synod_result){.error = error});
	while (!worker->is_done) {
		if (worker->signal != 0 && stop_ns == 0)
			stop_ns = monotonic_ns() + grace_ms * NANOSECONDS_PER_MS;
		if (stop_ns != 0 && monotonic_ns() >= stop_ns)
			return nullptr;
		pause_for(worker, stop_ns != 0 ? SHORT_LOOK_MS : LOOK_MS);
		if (monotonic_ns() >= report_ns)
			supervisor_report_outage(&worker->supervisor, worker->queue);
	}
	result = worker->result;
	worker->result = nullptr;
	worker->is_done = false;
	return result;
}

/* ---- one item ---- */

static unsigned
remaining_ms(void *context)
{
	const struct worker *worker = context;

	return claim_remaining_ms(worker->claim);
}

/* Return false if no command should start under the new claim.  Shortly after an outage, a command
 * would be stopped at once, so this waits for the session to be renewed. */
static bool
may_start(struct worker *worker)
{
	unsigned left_ms;

	pause_for(worker, 0);
	while ((left_ms = remaining_ms(worker)) > 0 && worker->signal == 0 &&
	       left_ms <= supervisor_margin_ms(&worker->supervisor))
		pause_for(worker, SHORT_LOOK_MS);
	return left_ms > 0 && worker->signal == 0 && !front_is_stopped();
}

static int
start_command(struct worker *worker, const struct synod_result *item)
{
	int input = child_input(item->node.data, item->node.size), code;

	if (input < 0)
		return cli_fail_system("the command's standard input", errno);
	code = supervisor_start(
		&worker->supervisor,
		(char *[]){
			must_format("SYNOD_ITEM=%s", item->node.path),
			must_format("SYNOD_DELIVERIES=%" PRIu64, item->deliveries),
			must_format("SYNOD_CLAIM=%s:%" PRIu64, item->node.path, item->token),
			nullptr,
		},
		input);
	close(input);
	return code;
}

static struct synod_result *
end_claim(struct worker *worker, const struct synod_result *item, enum claim_outcome outcome)
{
	const struct synod_call call = {.done = on_done, .context = worker};
	int error = queue_end_claim_start(worker->cli->synod, item->node.path, item->token, outcome,
	                                  &call);

	return await_call(worker, error, STOP_MS);
}

/* Acknowledge or release ITEM, whose command has exited with CODE.  Returns the code for --once. */
static int
settle(struct worker *worker, const struct synod_result *item, int code)
{
	const char *path = item->node.path;
	bool is_late = worker->supervisor.child.is_late;
	struct synod_result *result =
		end_claim(worker, item, code == 0 && !is_late ? CLAIM_ACKED : CLAIM_RELEASED);
	int error = result != nullptr ? result->error : SYNOD_UNKNOWN;
	bool is_finished = error == SYNOD_FENCED && claim_is_finished(worker->claim);

	if (is_late || (error == SYNOD_FENCED && !is_finished)) {
		cli_warn(path, is_late ? "the claim may have been lost: the command was stopped"
		                       : "the claim was lost: the item may be delivered again");
		code = error_exit_code(SYNOD_FENCED);
	} else if (error == SYNOD_UNKNOWN) {
		cli_warn(path,
		         "the ensemble has not confirmed the end of the claim: the item may be "
		         "delivered again");
		code = code != 0 ? code : error_exit_code(error);
	} else if (error != SYNOD_OK && !is_finished) {
		code = cli_fail(worker->cli, path, error, result);
		worker->has_ended = true; /* every further item would be handled twice too */
	} else if (code != 0 && !worker->cli->quiet) {
		cli_warn(path, "the command exited with code %d in delivery %" PRIu64 ": %s", code,
		         item->deliveries,
		         is_finished ? "the item was already acknowledged"
		                     : "the item is released");
	}
	synod_result_free(result);
	return code;
}

static int
work_on(struct worker *worker, const struct synod_result *item)
{
	int code = 0;

	if (may_start(worker)) {
		code = start_command(worker, item);
		worker->has_ended = code != 0 || worker->cli->options.given[OPTION_ONCE];
		if (code == 0) {
			code = supervisor_wait(&worker->supervisor);
			worker->signal = worker->supervisor.child.first_signal;
			return settle(worker, item, code);
		}
	}
	synod_result_free(end_claim(worker, item, CLAIM_UNSEEN));
	return code;
}

/* ---- the loop ---- */

/* Return the exit code for a queue without a free item.  The read also tells that from an outage.
 */
static int
end_idle(const struct worker *worker)
{
	struct queue_depth depth;
	int code = queue_depth_read(worker->cli, worker->queue, &depth);

	if (code != 0)
		return code;
	if (worker->cli->options.given[OPTION_ONCE])
		return cli_refuse(worker->queue, SYNOD_NOT_FOUND, "no item is available",
		                  "see `synod queue show`, or raise --wait");
	if (depth.returned == 0)
		return EXIT_DONE;
	cli_warn(worker->queue, "failed items await a retry: %" PRIu64, depth.returned);
	return EXIT_CONFLICT;
}

static int
work_on_next(struct worker *worker)
{
	const struct options *options = &worker->cli->options;
	const struct synod_call call = {on_done, worker,
	                                options->given[OPTION_WAIT]
	                                        ? (unsigned)options->number[OPTION_WAIT]
	                                        : RECIPE_FOREVER};
	struct synod *synod = worker->cli->synod;
	struct synod_result *item =
		await_call(worker, queue_claim_start(synod, worker->queue, &call), 0);
	int code = 0;

	if (item == nullptr)
		return 0;
	if (item->error == SYNOD_OK) {
		worker->claim = claim_new(synod, worker->queue, item->node.path, item->token,
		                          worker->session);
		code = work_on(worker, item);
		claim_free(worker->claim);
	} else if (item->error != SYNOD_SESSION_ENDED) {
		worker->has_ended = true;
		code = item->error == SYNOD_NOT_FOUND || item->error == SYNOD_TIMEOUT
		               ? end_idle(worker)
		               : cli_fail(worker->cli, worker->queue, item->error, item);
	}
	synod_result_free(item);
	return code;
}

int
command_queue_work(struct cli *cli)
{
	struct worker worker = {
		.supervisor = {.cli = cli, .remaining_ms = remaining_ms, .context = &worker},
		.cli = cli,
		.queue = cli->words[0],
	};
	int code = supervisor_check_command(&worker.supervisor);

	if (code == 0)
		code = supervisor_open(&worker.supervisor, CHILD_IN_JOB);
	if (code != 0)
		return code;
	while (!worker.has_ended && worker.signal == 0) {
		if (front_is_stopped())
			pause_for(&worker, SHORT_LOOK_MS);
		else
			code = work_on_next(&worker);
	}
	/* This ends an interrupted call, and with the session any claim that it has got. */
	synod_close(cli->synod);
	cli->synod = nullptr;
	synod_result_free(worker.result);
	return worker.has_ended ? code : 128 + worker.signal;
}
