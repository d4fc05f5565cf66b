/* The commands lock and elect: run a command while a lock is held. */
#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/cli.h"
#include "client/cli/node/holders.h"
#include "client/cli/process/child.h"
#include "client/cli/process/front.h"
#include "client/cli/process/offspring.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/signals.h"
#include "client/internal/local.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

#define SESSION_TIMEOUT_DEFAULT_MS 10000

/* When to stop the command, as shares of the session's timeout: the library's own deadline is
 * already a tenth before the ensemble's. */
#define TERM_SHARE      3 / 10
#define KILL_SHARE      1 / 10

#define RELEASE_MS      2000
#define LOOK_MS         1000

#define STOPPED_LOOK_MS 100

struct hold {
	struct cli *cli;
	const char *path;
	struct synod_lock *lock;
	unsigned session_timeout_ms;
	atomic_bool is_decided;
	atomic_int error;
	char message[512]; /* the ensemble's, of why we do not get it */
	bool is_problem_told;
	bool was_held; /* the ensemble has reported another holder */
	struct child child;
	uint64_t stopped_ns; /* when our front was seen to be stopped; 0: it runs */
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

/* For how long our front has been stopped while the command runs on. */
static uint64_t
stopped_ms(struct hold *hold)
{
	if (!front_is_stopped() || process_is_stopped(hold->child.pid))
		hold->stopped_ns = 0;
	else if (hold->stopped_ns == 0)
		hold->stopped_ns = monotonic_ns();
	return hold->stopped_ns ? (monotonic_ns() - hold->stopped_ns) / NANOSECONDS_PER_MS : 0;
}

/* Who stops us and not the command takes us for the holder, and waits for the session's end: so our
 * time runs down as that of a client that is silent.  A whole job that is stopped keeps the lock.
 */
static unsigned
remaining_ms(void *context)
{
	struct hold *hold = context;
	unsigned remaining = synod_lock_remaining_ms(hold->lock);
	uint64_t silent_ms = stopped_ms(hold);
	uint64_t left_ms =
		hold->session_timeout_ms > silent_ms ? hold->session_timeout_ms - silent_ms : 0;

	return left_ms < remaining ? (unsigned)left_ms : remaining;
}

/* ---- acquiring ---- */

static int
open_handle(struct hold *hold)
{
	struct cli *cli = hold->cli;
	struct synod_options options = cli_synod_options(cli);
	uint64_t timeout_ms = cli->options.number[OPTION_SESSION_TIMEOUT];
	int code;

	hold->session_timeout_ms = timeout_ms ? (unsigned)timeout_ms : SESSION_TIMEOUT_DEFAULT_MS;
	options.session_timeout_ms = hold->session_timeout_ms;
	code = cli_open_with(cli, &options);
	/* Between a usual keepalive and TERM_SHARE, there would be no time to leave a faulty
	 * member. */
	if (code == 0)
		handle_renew_often(cli->synod);
	return code;
}

/* Once, when the ensemble itself is what keeps us waiting. */
static void
tell_problem(struct hold *hold)
{
	char problem[512] = "";

	if (hold->is_problem_told || hold->cli->quiet)
		return;
	synod_problem(hold->cli->synod, problem, sizeof problem);
	if (problem[0] == '\0')
		return;
	hold->is_problem_told = true;
	cli_warn(hold->path, "waiting for the ensemble: %s", problem);
}

/* Wait for the lock, or for a signal that ends the waiting. */
static int
await(struct hold *hold)
{
	while (!atomic_load(&hold->is_decided)) {
		int signal = child_pause(LOOK_MS, NULL);

		if (signal)
			return 128 + signal;
		tell_problem(hold);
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
start(struct hold *hold)
{
	char *variables[] = {
		must_format("SYNOD_LOCK=%s", hold->path),
		must_format("SYNOD_LOCK_TOKEN=%" PRIu64, synod_lock_token(hold->lock)),
		must_format("SYNOD_LOCK_DEADLINE_MS=%" PRIu64,
	                    clock_wall_ms(clock_real()) + synod_lock_remaining_ms(hold->lock)),
		NULL,
	};
	int error = child_start(&hold->child, hold->cli, hold->cli->words + 1, variables, -1);

	for (size_t i = 0; variables[i]; i++)
		free(variables[i]);
	return error;
}

static int
run(struct hold *hold)
{
	const struct options *options = &hold->cli->options;
	const struct child_limits limits = {
		.remaining_ms = remaining_ms,
		.context = hold,
		.term_ms = hold->session_timeout_ms * TERM_SHARE,
		.kill_ms = hold->session_timeout_ms * KILL_SHARE,
		.kill_after_ms = options->given[OPTION_KILL_AFTER]
	                                 ? (unsigned)options->number[OPTION_KILL_AFTER]
	                                 : CHILD_KILL_AFTER_DEFAULT_MS,
	};
	int error = start(hold);
	int code;

	if (error) {
		cli_fail_system(hold->cli->words[1], error);
		return error == ENOENT ? 127 : 126;
	}
	code = child_wait_all(&hold->child, &limits);
	if (!hold->child.is_late)
		return code;
	cli_warn(hold->path, "the lock may have been lost: the command was stopped");
	return error_exit_code(SYNOD_NOT_HELD);
}

static bool
is_outside(const struct options *options, enum option_name option, uint64_t least, uint64_t most)
{
	return options->given[option] &&
	       (options->number[option] < least || options->number[option] > most);
}

static int
check_options(struct cli *cli)
{
	const struct options *options = &cli->options;

	if (options->given[OPTION_SHARED] && options->given[OPTION_HOLDERS])
		return cli_usage(cli, "--shared and --holders cannot be used together");
	if (is_outside(options, OPTION_HOLDERS, 1, LOCK_LIMIT_MAX))
		return cli_usage(cli, "--holders must be between 1 and %d", LOCK_LIMIT_MAX);
	if (is_outside(options, OPTION_DELAY, 0, LOCK_DELAY_MAX_MS))
		return cli_usage(cli, "--delay must be at most %d seconds",
		                 LOCK_DELAY_MAX_MS / 1000);
	if (is_outside(options, OPTION_KILL_AFTER, 0, CHILD_KILL_AFTER_MAX_MS))
		return cli_usage(cli, "--kill-after must be at most %d seconds",
		                 CHILD_KILL_AFTER_MAX_MS / 1000);
	if (is_outside(options, OPTION_SESSION_TIMEOUT, SESSION_TIMEOUT_MIN_MS,
	               SESSION_TIMEOUT_MAX_MS))
		return cli_usage(cli, "--session-timeout must be between %d and %d seconds",
		                 SESSION_TIMEOUT_MIN_MS / 1000, SESSION_TIMEOUT_MAX_MS / 1000);
	return 0;
}

static int
hold_and_run(struct cli *cli)
{
	struct hold hold = {.cli = cli, .path = cli->words[0]};
	int code = check_options(cli);

	if (code)
		return code;
	cli_synod_options(cli); /* prompts for a password while we are in the foreground */
	child_prepare(CHILD_UNDER_LOCK);
	code = open_handle(&hold);
	if (code == 0)
		code = acquire(&hold);
	if (code)
		return code;
	code = run(&hold);
	/* Killed in the midst of its work: who wants a --delay wants it now.  The session expires.
	 */
	if (hold.child.abandoned_ns != 0 && cli->options.given[OPTION_DELAY])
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
