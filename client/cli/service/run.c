/* The commands run and register: an instance of a service, for as long as something runs. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "client/cli/process/child.h"
#include "client/cli/service/upkeep.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/outlet.h"
#include "client/cli/util/signals.h"
#include "shared/base/error.h"

#define LOOK_MS 100

enum phase {
	PHASE_RUNNING,
	PHASE_DRAINING, /* until the deadline; then it is deregistered, and told to stop */
	PHASE_STOPPING, /* until the deadline; then it is killed */
};

struct run {
	struct cli *cli;
	struct offer offer;
	struct upkeep upkeep;
	struct child child;
	bool has_command;
	bool has_child;    /* the command was started */
	bool has_exited;   /* only its descendants remain */
	int reload_signal; /* forwarded like SIGUSR1; 0: none */
	enum phase phase;
	uint64_t deadline_ns;
	int signal;   /* with which it is told to stop */
	bool is_lost; /* that is why it stops */
	bool is_killed;
};

static uint64_t
in_ms(uint64_t ms)
{
	return monotonic_ns() + ms * NANOSECONDS_PER_MS;
}

/* ---- stopping ---- */

static void
tell_to_stop(struct run *run)
{
	const struct options *options = &run->cli->options;

	upkeep_leave(&run->upkeep);
	run->phase = PHASE_STOPPING;
	run->deadline_ns =
		in_ms(options->given[OPTION_KILL_AFTER] ? options->number[OPTION_KILL_AFTER]
	                                                : CHILD_KILL_AFTER_DEFAULT_MS);
	if (run->has_child && run->signal != 0) {
		child_send(&run->child, run->signal);
		child_send(&run->child, SIGCONT); /* a stopped one could not end */
	}
}

static void
begin_to_stop(struct run *run, int signal)
{
	run->signal = signal;
	if (run->offer.drain_ms == 0 || !upkeep_is_there(&run->upkeep)) {
		tell_to_stop(run);
		return;
	}
	upkeep_drain(&run->upkeep);
	run->phase = PHASE_DRAINING;
	run->deadline_ns = in_ms(run->offer.drain_ms);
}

static void
kill_group(struct run *run)
{
	if (run->has_child && !run->is_killed)
		child_send(&run->child, SIGKILL);
	run->is_killed = true;
}

static void
take_signal(struct run *run, int signal)
{
	if (signal == SIGKILL) {
		/* Our front was killed: nobody is there who could wait for a draining. */
		run->signal = SIGTERM;
		if (run->phase == PHASE_RUNNING)
			upkeep_leave_failed(&run->upkeep);
		if (run->phase != PHASE_STOPPING)
			tell_to_stop(run);
	} else if (signal == SIGUSR1 || signal == SIGUSR2 || signal == run->reload_signal) {
		if (run->has_child)
			child_forward(&run->child, signal);
	} else if (run->phase == PHASE_RUNNING) {
		begin_to_stop(run, signal);
	} else if (run->signal == 0) { /* the first one, after the command's exit */
		run->signal = signal;
		child_send(&run->child, signal);
	} else if (run->has_child) {
		cli_warn(run->cli->words[0], "its processes were killed after a second signal");
		kill_group(run);
	} else {
		run->deadline_ns = 0;
	}
}

static void
stop_when_lost(struct run *run)
{
	bool is_lost = upkeep_is_lost(&run->upkeep);

	if (run->phase != PHASE_RUNNING)
		return;
	if (run->has_child && !run->cli->options.given[OPTION_STOP_WHEN_LOST])
		return;
	if (!is_lost && !(run->has_child && upkeep_is_drained(&run->upkeep)))
		return;
	run->is_lost = is_lost;
	begin_to_stop(run, SIGTERM);
}

static void
keep_deadline(struct run *run)
{
	if (run->phase == PHASE_RUNNING || monotonic_ns() < run->deadline_ns)
		return;
	if (run->phase == PHASE_DRAINING) {
		tell_to_stop(run);
	} else if (run->has_exited) {
		child_warn_of_descendants();
		kill_group(run);
	} else if (run->has_child && !run->is_killed) {
		cli_warn(run->cli->words[0], "did not stop in time after signal %d and was killed",
		         run->signal);
		kill_group(run);
	}
}

/* ---- running ---- */

static unsigned
pause_ms(const struct run *run)
{
	uint64_t now_ns = monotonic_ns();
	uint64_t left_ms;

	if (run->phase == PHASE_RUNNING || run->deadline_ns <= now_ns)
		return LOOK_MS;
	left_ms = (run->deadline_ns - now_ns) / NANOSECONDS_PER_MS + 1;
	return left_ms < LOOK_MS ? (unsigned)left_ms : LOOK_MS;
}

static int
start(struct run *run)
{
	struct upkeep *upkeep = &run->upkeep;
	char *variables[] = {
		must_format("SYNOD_SERVICE=%s", run->offer.service),
		must_format("SYNOD_INSTANCE=%s", synod_service_id(upkeep->service)),
		must_format("SYNOD_ENDPOINTS=%s", cli_endpoints(run->cli)),
		NULL,
	};
	/* An interrupt that is typed must come to us, for the draining, so the terminal stays ours.
	 * Who reads from a terminal that is not its own is stopped: then it is better there is
	 * none. */
	int input = isatty(STDIN_FILENO) ? open("/dev/null", O_RDONLY | O_CLOEXEC) : -1;
	int error = child_start(&run->child, run->cli, run->cli->words, variables, input);

	if (input >= 0)
		close(input);
	for (size_t i = 0; variables[i]; i++)
		free(variables[i]);
	if (error) {
		cli_fail_system(run->cli->words[0], error);
		return error == ENOENT ? 127 : 126;
	}
	run->has_child = true;
	return 0;
}

/* The command finds its own instance; but it does not wait for an ensemble that is away. */
static bool
is_to_start(const struct run *run)
{
	return run->has_command && !run->has_child && run->phase == PHASE_RUNNING &&
	       !upkeep_is_awaited(&run->upkeep);
}

static void
pause_for_signal(struct run *run)
{
	int signal =
		run->has_command ? child_pause(pause_ms(run), NULL) : signals_wait(pause_ms(run));

	if (signal)
		take_signal(run, signal);
}

/* A supervisor may signal the command directly, to stop it on purpose. */
static bool
is_crash(int code)
{
	return code != 0 && code != 128 + SIGTERM && code != 128 + SIGINT;
}

/* Deregister the command, which exited with CODE, and let its process group finish.  The result is
 * not 0 if that was interrupted or killed. */
static int
wait_for_descendants(struct run *run, int code)
{
	bool was_signalled = run->signal != 0;

	run->has_exited = true;
	if (run->phase == PHASE_RUNNING && is_crash(code))
		upkeep_leave_failed(&run->upkeep);
	if (run->phase != PHASE_STOPPING)
		tell_to_stop(run);
	while (!run->is_killed && child_group_remains(&run->child)) {
		keep_deadline(run);
		pause_for_signal(run);
	}
	if (code != 0)
		return code;
	if (run->is_killed)
		return 128 + SIGKILL;
	return run->signal != 0 && !was_signalled ? 128 + run->signal : 0;
}

/* Until the command has ended, or there is none and we are told to stop.  Returns its code. */
static int
stay(struct run *run)
{
	int code = 0;

	for (;;) {
		upkeep_look(&run->upkeep);
		if (is_to_start(run)) {
			code = start(run);
			if (code) {
				upkeep_leave_failed(&run->upkeep);
				return code;
			}
			upkeep_begin(&run->upkeep);
		}
		if (run->has_child && child_has_ended(&run->child, &code))
			return wait_for_descendants(run, code);
		stop_when_lost(run);
		keep_deadline(run);
		if (run->phase == PHASE_STOPPING && !run->has_child)
			return run->has_command ? 128 + run->signal : 0;
		pause_for_signal(run);
	}
}

static int
run_registered(struct run *run)
{
	int code = upkeep_init(&run->upkeep, run->cli, &run->offer, run->has_command);

	if (code == 0 && !run->has_command)
		upkeep_begin(&run->upkeep);
	if (code == 0)
		code = stay(run);
	upkeep_fini(&run->upkeep);
	if (run->has_child)
		child_collect(&run->child);
	return run->is_lost ? error_exit_code(SYNOD_NOT_HELD) : code;
}

static void
prepare(bool has_command)
{
	if (has_command) {
		child_prepare(CHILD_APART);
	} else {
		signals_prepare();
		outlet_begin();
	}
}

static int
read_reload_signal(struct run *run)
{
	static const int allowed[] = {SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
	const char *name = run->cli->options.text[OPTION_RELOAD_SIGNAL];

	if (name == NULL)
		return 0;
	if (strncasecmp(name, "SIG", 3) == 0)
		name += 3;
	for (size_t i = 0; i < sizeof allowed / sizeof *allowed; i++)
		if (strcasecmp(name, sigabbrev_np(allowed[i])) == 0)
			run->reload_signal = allowed[i];
	if (run->reload_signal == 0)
		return cli_usage(run->cli, "--reload-signal must be HUP, QUIT, USR1 or USR2");
	return 0;
}

static int
offer_and_run(struct cli *cli, const char *service, bool has_command)
{
	struct run run = {.cli = cli, .has_command = has_command};
	int code = offer_read(cli, service, &run.offer);

	if (code == 0)
		code = read_reload_signal(&run);
	if (code == 0) {
		cli_synod_options(cli); /* prompts for a password while we are in the foreground */
		prepare(has_command);
		code = run_registered(&run);
	}
	offer_fini(&run.offer);
	return code;
}

int
command_run(struct cli *cli)
{
	if (!cli->options.given[OPTION_SERVICE])
		return cli_usage(cli, "--service NAME is required");
	if (cli->word_count == 0)
		return cli_usage(cli, "COMMAND is missing: give it after '--'");
	return offer_and_run(cli, cli->options.text[OPTION_SERVICE], true);
}

int
command_register(struct cli *cli)
{
	if (cli->word_count == 0)
		return cli_usage(cli, "the service NAME is missing");
	return offer_and_run(cli, cli->words[0], false);
}
