/* The commands lock and elect: run a command while a lock is held. */
#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/cli.h"
#include "client/cli/node/holders.h"
#include "client/cli/process/front.h"
#include "client/cli/process/supervisor.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/signals.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

#define RELEASE_MS      2000
#define LOOK_MS         1000

#define STOPPED_LOOK_MS 100

struct hold {
	struct cli *cli;
	const char *path;
	struct synod_lock *lock;
	atomic_bool is_decided;
	atomic_int error;
	char message[512]; /* the ensemble's, of why we do not get it */
	bool was_held;     /* the ensemble has reported another holder */
	struct supervisor supervisor;
};

static void
on_acquired(void *context, struct synod_lock *lock, int error)
{
	struct hold *hold = context;

	(void)lock;
	atomic_store(&hold->error, error);
	atomic_store(&hold->is_decided, true);
	signals_wake();
}

static void
on_lost(void *context, struct synod_lock *lock)
{
	(void)context;
	(void)lock;
	signals_wake(); /* synod_lock_remaining_ms() says the rest */
}

static unsigned
remaining_ms(void *context)
{
	const struct hold *hold = context;

	return synod_lock_remaining_ms(hold->lock);
}

/* ---- acquiring ---- */

/* Wait for the lock, or for a signal that ends the waiting. */
static int
await(struct hold *hold)
{
	while (!atomic_load(&hold->is_decided)) {
		int signal = child_pause(LOOK_MS, NULL);

		if (signal)
			return 128 + signal;
		supervisor_report_outage(&hold->supervisor, hold->path);
	}
	return 0;
}

/* Scripts take EXIT_CONFLICT to mean that the job is running elsewhere, so this must differ. */
static int
refuse_path(const struct hold *hold, int error, const char *reason, const char *hint)
{
	char *what = must_format("cannot be locked: %s", reason);

	cli_refuse(hold->path, error, what, hint);
	free(what);
	return EXIT_USAGE;
}

/* The holder is named only if the user may read it, and the ensemble responds soon. */
static int
fail_held(const struct hold *hold)
{
	struct holders holders = {0};
	char *holder = NULL;
	int code;

	if (holders_read(hold->cli->synod, hold->path, RELEASE_MS, &holders) == SYNOD_OK)
		holder = holders_describe(&holders);
	code = cli_fail(hold->cli, hold->path, SYNOD_HELD,
	                &(struct synod_result){.message = holder != NULL ? holder : hold->message});
	free(holder);
	holders_fini(&holders);
	return code;
}

static int
fail_acquire(const struct hold *hold, int error)
{
	struct synod_result more = {.message = hold->message};

	/* Not the ensemble's silence: others kept the lock for all of --wait. */
	if (error == SYNOD_HELD || (error == SYNOD_TIMEOUT && hold->was_held &&
	                            synod_problem(hold->cli->synod, NULL, 0) == SYNOD_OK))
		return fail_held(hold);
	if (error == SYNOD_CONFLICT)
		return refuse_path(hold, error, "other contenders use a different --holders value",
		                   "give all contenders the same value");
	if (error == SYNOD_NOT_A_LOCK)
		return refuse_path(hold, error, "the node has children or is not persistent",
		                   error_hint(error));
	/* The member's message gives advice for a create. */
	if (strstr(hold->message, "a node below a lock"))
		return refuse_path(hold, error, "an ancestor is a lock, and locks cannot be nested",
		                   "choose another path");
	if (error_exit_code(error) == EXIT_CONFLICT)
		return refuse_path(hold, error, error_text(error), "choose another path");
	return cli_fail(hold->cli, hold->path, error, &more);
}

/* Stores the result in hold->error.  Returns 0, or an exit code if a signal ended the wait. */
static int
contend(struct hold *hold, bool try_only, unsigned wait_ms)
{
	const struct options *options = &hold->cli->options;
	const char *value = options->text[OPTION_VALUE];
	struct synod_lock_options how = {
		.value = value,
		.size = value ? strlen(value) : 0,
		.shared = options->given[OPTION_SHARED],
		.limit = (unsigned)options->number[OPTION_HOLDERS],
		.delay_ms = (unsigned)options->number[OPTION_DELAY],
		.try_only = try_only,
		.wait_ms = wait_ms,
		.on_acquired = on_acquired,
		.on_lost = on_lost,
		.context = hold,
		.message = hold->message,
		.message_size = sizeof hold->message,
	};
	int code, error;

	atomic_store(&hold->is_decided, false);
	error = synod_lock_acquire(hold->cli->synod, hold->path, &how, &hold->lock);
	if (error) {
		atomic_store(&hold->error, error);
		return 0;
	}
	code = await(hold);
	if (code || atomic_load(&hold->error))
		synod_lock_release(hold->lock, RELEASE_MS);
	return code;
}

/* With --wait, try first: a timeout alone does not distinguish a holder from a silent member. */
static int
acquire_once(struct hold *hold)
{
	const struct options *options = &hold->cli->options;
	unsigned wait_ms = (unsigned)options->number[OPTION_WAIT];
	uint64_t start_ns = monotonic_ns();
	int code = contend(hold, options->given[OPTION_WAIT], wait_ms), error;
	uint64_t spent_ms = (monotonic_ns() - start_ns) / NANOSECONDS_PER_MS;

	hold->was_held = atomic_load(&hold->error) == SYNOD_HELD;
	if (code == 0 && hold->was_held && spent_ms < wait_ms) {
		hold->message[0] = '\0';
		code = contend(hold, false, wait_ms - (unsigned)spent_ms);
	}
	error = atomic_load(&hold->error);
	return code == 0 && error != SYNOD_OK ? fail_acquire(hold, error) : code;
}

/* Who is stopped while it waits (Ctrl-Z) must not keep the others from the lock: its turn passes,
 * and it waits anew when it is continued. */
static int
acquire(struct hold *hold)
{
	int code;

	while ((code = acquire_once(hold)) == 0 && front_is_stopped()) {
		synod_lock_release(hold->lock, RELEASE_MS);
		while (front_is_stopped())
			child_pause(STOPPED_LOOK_MS, NULL);
	}
	return code;
}

/* ---- holding ---- */

static int
run(struct hold *hold)
{
	char *variables[] = {
		must_format("SYNOD_LOCK=%s", hold->path),
		must_format("SYNOD_LOCK_TOKEN=%" PRIu64, synod_lock_token(hold->lock)),
		must_format("SYNOD_LOCK_DEADLINE_MS=%" PRIu64,
	                    clock_wall_ms(clock_real()) + synod_lock_remaining_ms(hold->lock)),
		NULL,
	};
	int code = supervisor_start(&hold->supervisor, variables, -1);

	if (code)
		return code;
	code = supervisor_wait(&hold->supervisor);
	if (!hold->supervisor.child.is_late)
		return code;
	cli_warn(hold->path, "the lock may have been lost: the command was stopped");
	return error_exit_code(SYNOD_NOT_HELD);
}

static int
check_options(struct cli *cli)
{
	const struct options *options = &cli->options;

	if (options->given[OPTION_SHARED] && options->given[OPTION_HOLDERS])
		return cli_usage(cli, "--shared and --holders cannot be used together");
	if (option_is_outside(options, OPTION_HOLDERS, 1, LOCK_LIMIT_MAX))
		return cli_usage(cli, "--holders must be between 1 and %d", LOCK_LIMIT_MAX);
	if (option_is_outside(options, OPTION_DELAY, 0, LOCK_DELAY_MAX_MS))
		return cli_usage(cli, "--delay must be at most %d seconds",
		                 LOCK_DELAY_MAX_MS / 1000);
	return 0;
}

static int
hold_and_run(struct cli *cli)
{
	struct hold hold = {.cli = cli, .path = cli->words[0]};
	int code = check_options(cli);

	if (code)
		return code;
	hold.supervisor =
		(struct supervisor){.cli = cli, .remaining_ms = remaining_ms, .context = &hold};
	code = supervisor_open(&hold.supervisor, CHILD_UNDER_LOCK);
	if (code == 0)
		code = acquire(&hold);
	if (code)
		return code;
	code = run(&hold);
	/* Killed in the midst of its work: who wants a --delay wants it now.  The session expires.
	 */
	if (hold.supervisor.child.abandoned_ns != 0 && cli->options.given[OPTION_DELAY])
		_exit(code);
	synod_lock_release(hold.lock, RELEASE_MS);
	return code;
}

int
command_lock(struct cli *cli)
{
	return hold_and_run(cli);
}

int
command_elect(struct cli *cli)
{
	if (!cli->options.given[OPTION_VALUE])
		return cli_usage(
			cli,
			"--value VALUE is required: it identifies the leader to other clients");
	return hold_and_run(cli);
}
