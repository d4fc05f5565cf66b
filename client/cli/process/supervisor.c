/* Runs a command under something that a session holds.  See supervisor.h. */
#include "client/cli/process/supervisor.h"

#include <errno.h>
#include <paths.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/process/front.h"
#include "client/cli/process/offspring.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/internal/local.h"
#include "shared/protocol/protocol.h"

/* When to stop the command, in tenths of the session's timeout.  The library's own deadline is
 * already a tenth before the ensemble's. */
constexpr unsigned TERM_TENTHS = 3;
constexpr unsigned KILL_TENTHS = 1;

int
supervisor_open(struct supervisor *supervisor, enum child_place place)
{
	struct cli *cli = supervisor->cli;
	unsigned timeout_ms = (unsigned)cli->options.number[OPTION_SESSION_TIMEOUT];
	struct synod_options options;
	int code;

	if (option_is_outside(&cli->options, OPTION_KILL_AFTER, 0, CHILD_KILL_AFTER_MAX_MS))
		return cli_usage(cli, "--kill-after must be at most %d seconds",
		                 CHILD_KILL_AFTER_MAX_MS / 1000);
	if (option_is_outside(&cli->options, OPTION_SESSION_TIMEOUT, SESSION_TIMEOUT_MIN_MS,
	                      SESSION_TIMEOUT_MAX_MS))
		return cli_usage(cli, "--session-timeout must be between %d and %d seconds",
		                 SESSION_TIMEOUT_MIN_MS / 1000, SESSION_TIMEOUT_MAX_MS / 1000);
	options = cli_synod_options(cli); /* prompts for a password while in the foreground */
	child_prepare(place);
	supervisor->session_timeout_ms = timeout_ms != 0 ? timeout_ms : SESSION_TIMEOUT_DEFAULT_MS;
	options.session_timeout_ms = supervisor->session_timeout_ms;
	code = cli_open_with(cli, &options);
	/* Between a usual keepalive and SIGTERM, there would be no time to leave a faulty member.
	 */
	if (code == 0)
		handle_renew_often(cli->synod);
	return code;
}

void
supervisor_report_outage(struct supervisor *supervisor, const char *path)
{
	char problem[512] = "";

	synod_problem(supervisor->cli->synod, problem, sizeof problem);
	if (problem[0] != '\0' && !supervisor->has_reported_outage && !supervisor->cli->quiet)
		cli_warn(path, "waiting for the ensemble: %s", problem);
	supervisor->has_reported_outage = problem[0] != '\0';
}

unsigned
supervisor_margin_ms(const struct supervisor *supervisor)
{
	return supervisor->session_timeout_ms * TERM_TENTHS / 10;
}

/* ---- starting ---- */

/* The exit codes are those of a shell. */
static int
report_start(const struct supervisor *supervisor, int error)
{
	if (error == 0)
		return 0;
	cli_fail_system(supervisor->cli->words[1], error);
	return error == ENOENT ? 127 : 126;
}

int
supervisor_start(struct supervisor *supervisor, char **variables, int input)
{
	const struct cli *cli = supervisor->cli;
	int error = child_start(&supervisor->child, cli, cli->words + 1, variables, input);

	for (; *variables != nullptr; variables++)
		free(*variables);
	return report_start(supervisor, error);
}

/* Return 0 or an errno. */
static int
check_file(const char *file)
{
	struct stat status;

	if (stat(file, &status) != 0)
		return errno;
	return S_ISREG(status.st_mode) && eaccess(file, X_OK) == 0 ? 0 : EACCES;
}

int
supervisor_check_command(const struct supervisor *supervisor)
{
	const char *name = supervisor->cli->words[1], *search = getenv("PATH");
	char *directories, *rest;
	int error = ENOENT;

	if (strchr(name, '/') != nullptr)
		return report_start(supervisor, check_file(name));
	directories = rest = must_copy(search != nullptr ? search : _PATH_DEFPATH);
	while (error != 0 && rest != nullptr) {
		const char *directory = strsep(&rest, ":");
		char *file = must_format("%s/%s", directory[0] != '\0' ? directory : ".", name);
		int found = check_file(file);

		if (found == 0 || found == EACCES)
			error = found;
		free(file);
	}
	free(directories);
	return report_start(supervisor, error);
}

/* ---- waiting ---- */

/* Return for how long the front has been stopped while the command continues. */
static uint64_t
stopped_ms(struct supervisor *supervisor)
{
	if (!front_is_stopped() || process_is_stopped(supervisor->child.pid)) {
		supervisor->stopped_ns = 0;
		return 0;
	}
	if (supervisor->stopped_ns == 0)
		supervisor->stopped_ns = monotonic_ns();
	return (monotonic_ns() - supervisor->stopped_ns) / NANOSECONDS_PER_MS;
}

/* A user who stops only the front expects the session to expire, so the time then runs down like
 * that of a silent client. */
static unsigned
remaining_ms(void *context)
{
	struct supervisor *supervisor = context;
	unsigned remaining = supervisor->remaining_ms(supervisor->context);
	unsigned timeout_ms = supervisor->session_timeout_ms;
	uint64_t silent_ms = stopped_ms(supervisor);
	uint64_t left_ms = timeout_ms > silent_ms ? timeout_ms - silent_ms : 0;

	return left_ms < remaining ? (unsigned)left_ms : remaining;
}

int
supervisor_wait(struct supervisor *supervisor)
{
	const struct options *options = &supervisor->cli->options;
	const struct child_limits limits = {
		.remaining_ms = remaining_ms,
		.context = supervisor,
		.term_ms = supervisor_margin_ms(supervisor),
		.kill_ms = supervisor->session_timeout_ms * KILL_TENTHS / 10,
		.kill_after_ms = options->given[OPTION_KILL_AFTER]
	                                 ? (unsigned)options->number[OPTION_KILL_AFTER]
	                                 : CHILD_KILL_AFTER_DEFAULT_MS,
	};

	supervisor->stopped_ns = 0;
	return child_wait_all(&supervisor->child, &limits);
}
