/* Runs a command, and stops it in time with all that it has started. */
#include "client/cli/process/child.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/process/environment.h"
#include "client/cli/process/front.h"
#include "client/cli/process/offspring.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/outlet.h"
#include "client/cli/util/signals.h"

/* The longest that REMAINING_MS is not asked again: keepalives are answered meanwhile. */
#define LOOK_MS 100

/* How long a command may take to end when our front was killed, and what is killed to be gone. */
#define ABANDONED_MS 5000
#define GONE_MS      5000

static enum child_place place;

void
child_prepare(enum child_place where)
{
	place = where;
	front_begin();
	signals_prepare();
	front_listen(place != CHILD_IN_JOB);
	/* A registration's checks have children of the library, which collects them itself. */
	if (place != CHILD_APART)
		offspring_adopt();
	outlet_begin();
}

/* ---- starting ---- */

/*
 * In the new process, which shares nothing with our threads: only what is safe after fork().
 *
 * The signal at our death is the last resort, for when our front is killed together with us;
 * programs that run as another user (set-uid) lose it.
 */
_Noreturn static void
become(char **words, char **environment, int input, pid_t parent, int report)
{
	int error;
	char go;

	prctl(PR_SET_PDEATHSIG, (long)(place == CHILD_APART ? SIGTERM : SIGKILL), 0L, 0L, 0L);
	if (getppid() != parent || read(report, &go, 1) != 1)
		_exit(EXIT_ERROR);
	if (input >= 0)
		dup2(input, STDIN_FILENO);
	signals_restore();
	execvpe(words[0], words, environment);
	error = errno;
	(void)!write(report, &error, sizeof error);
	_exit(EXIT_ERROR);
}

/* The new process waits for this, so that it cannot exit or signal its group too early. */
static void
place_and_release(pid_t pid, int report)
{
	setpgid(pid, place == CHILD_APART ? 0 : front_group());
	if (place == CHILD_UNDER_LOCK)
		front_leave_session();
	(void)!write(report, "", 1);
}

/* Returns 0 or an errno, also when the command could not be executed. */
static int
start(struct child *child, char **words, char **environment, int input)
{
	pid_t parent = getpid();
	int report[2];
	int error = 0;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, report) != 0)
		return errno;
	child->pid = _Fork();
	if (child->pid == 0)
		become(words, environment, input, parent, report[1]);
	if (child->pid < 0)
		error = errno;
	else
		place_and_release(child->pid, report[0]);
	close(report[1]);
	/* Its end, which is closed by a successful exec, says that all is well. */
	if (error == 0 && read(report[0], &error, sizeof error) == (ssize_t)sizeof error)
		waitpid(child->pid, NULL, 0);
	close(report[0]);
	return error;
}

int
child_start(struct child *child, const struct cli *cli, char **words, char *const *variables,
            int input)
{
	char **environment = environment_for_command(cli, variables);
	int error;

	*child = (struct child){.place = place};
	error = start(child, words, environment, input);
	environment_free(environment);
	if (error != 0)
		return error;
	/* A group of outside, as that of who has made a sandbox around us, has the number 0 here:
	 * nobody can join it, and the command is in one of its own. */
	child->group = place == CHILD_APART || front_group() == 0 ? child->pid : front_group();
	front_set_command(place == CHILD_APART ? -child->pid : child->pid);
	return 0;
}

int
child_input(const void *data, size_t size)
{
	int file = memfd_create("synod", MFD_CLOEXEC);

	for (size_t done = 0; file >= 0 && done < size;) {
		ssize_t written = write(file, (const char *)data + done, size - done);

		if (written < 0) {
			int error = errno;

			close(file);
			errno = error;
			return -1;
		}
		done += (size_t)written;
	}
	if (file >= 0)
		lseek(file, 0, SEEK_SET);
	return file;
}

/* ---- waiting ---- */

/* The child has ended and is not yet collected, so its number is still its own. */
bool
child_has_ended(struct child *child, int *code)
{
	siginfo_t info = {.si_pid = 0};

	if (child->place != CHILD_APART)
		offspring_collect(child->pid);
	if (waitid(P_PID, (id_t)child->pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0) {
		*code = EXIT_ERROR;
		return errno != EINTR;
	}
	if (info.si_pid == 0)
		return false;
	*code = info.si_code == CLD_EXITED ? info.si_status : 128 + info.si_status;
	return true;
}

static void
collect(struct child *child)
{
	if (!child->is_collected)
		waitpid(child->pid, NULL, 0);
	child->is_collected = true;
}

void
child_collect(struct child *child)
{
	front_set_command(0);
	front_promise(UINT_MAX);
	collect(child);
}

/* The group's ID is not reused while it has members. */
bool
child_group_remains(struct child *child)
{
	collect(child);
	return kill(-child->pid, 0) == 0;
}

void
child_forward(const struct child *child, int signal)
{
	if (!child->is_collected)
		kill(child->pid, signal);
}

/* Some commands, such as timeout(1), leave the job for a process group of their own. */
static void
signal_own_group(const struct child *child, int signal)
{
	if (!child->is_collected && child->group != child->pid && getpgid(child->pid) == child->pid)
		kill(-child->pid, signal);
}

void
child_send(struct child *child, int signal)
{
	if (child->place == CHILD_APART) {
		kill(-child->pid, signal);
	} else if (offspring_can_be_seen()) {
		offspring_signal(child->group, signal);
		signal_own_group(child, signal);
	} else {
		kill(child->pid, signal);
	}
}

/* Nothing of it may be left at the end of its time, wherever it has gone. */
static void
kill_all(struct child *child, enum offspring_which which)
{
	int error;
	pid_t left = offspring_kill(which, GONE_MS, &error);

	child->is_killed = true;
	if (!offspring_can_be_seen())
		kill(child->pid, SIGKILL); /* not collected yet: the number is its own */
	if (left != 0 && error != 0)
		cli_warn("the command",
		         "process %d runs as another user and cannot be stopped: %s\n"
		         "  run synod itself as that user",
		         (int)left, strerror(error));
	else if (left != 0)
		cli_warn("the command", "process %d is still running after SIGKILL", (int)left);
}

static void
kill_and_report(struct child *child)
{
	bool has_descendants = offspring_remain(OFFSPRING_ALL, child->pid);
	int code;
	bool is_running = has_descendants || !child_has_ended(child, &code);

	kill_all(child, OFFSPRING_ALL);
	if (is_running)
		cli_warn("the command", "its remaining processes were killed");
}

static void
terminate(struct child *child)
{
	if (child->is_terminated)
		return;
	child->is_terminated = true;
	child_send(child, SIGTERM);
	child_send(child, SIGCONT); /* a stopped one could not end */
}

static void
stop_in_time(struct child *child, unsigned remaining_ms, unsigned term_ms, unsigned kill_ms)
{
	child->is_late |= remaining_ms <= term_ms;
	if (remaining_ms <= kill_ms && !child->is_killed)
		kill_and_report(child);
	else if (remaining_ms <= term_ms)
		terminate(child);
	/* Should we be stopped, our front does it: a little later, so as not to get in our way. */
	front_promise(child->is_killed || remaining_ms == UINT_MAX ? UINT_MAX
	                                                           : remaining_ms - kill_ms / 2);
}

static unsigned
pause_ms(const struct child *child, unsigned remaining_ms, unsigned term_ms, unsigned kill_ms)
{
	unsigned bound = child->is_terminated ? kill_ms : term_ms;
	unsigned left = remaining_ms > bound ? remaining_ms - bound : 1;

	return left < LOOK_MS ? left : LOOK_MS;
}

int
child_pause(unsigned wait_ms, bool *is_typed)
{
	bool ignored;
	int signal;

	if (is_typed == NULL)
		is_typed = &ignored;
	signal = front_take(is_typed);
	if (signal != 0)
		return signal;
	signals_wait(wait_ms); /* what comes to us directly has come to our front as well */
	signal = front_take(is_typed);
	return signal == 0 && !front_is_there() ? SIGKILL : signal;
}

/* Programs handle these to reload or reopen files, but their subprocesses would die of them. */
static bool
is_reload_signal(int signal)
{
	return signal == SIGHUP || signal == SIGUSR1 || signal == SIGUSR2;
}

static void
take_signal(struct child *child, unsigned wait_ms)
{
	bool is_typed;
	int signal = child_pause(wait_ms, &is_typed);

	if (signal == 0)
		return;
	if (child->place == CHILD_UNDER_LOCK && is_reload_signal(signal) && !is_typed) {
		child_forward(child, signal);
		return;
	}
	if (child->keeps_hangup && signal == SIGHUP && !is_typed) {
		child->has_hangup = true;
		return;
	}
	child->signal = signal;
	if (child->first_signal == 0)
		child->first_signal = signal;
	if (signal == SIGKILL) {
		if (child->abandoned_ns == 0)
			child->abandoned_ns = monotonic_ns();
		terminate(child);
	} else if (!is_typed || child->place == CHILD_APART) {
		child_send(child, signal);
	} else {
		signal_own_group(child, signal);
	}
}

/* Nobody waits any more for a command whose front was killed. */
static bool
is_overdue(const struct child *child)
{
	return child->abandoned_ns != 0 &&
	       monotonic_ns() - child->abandoned_ns > ABANDONED_MS * NANOSECONDS_PER_MS;
}

/* Enforce LIMITS, which may be NULL, and wait briefly for a signal. */
static void
supervise(struct child *child, const struct child_limits *limits)
{
	unsigned wait_ms = LOOK_MS;

	if (is_overdue(child) && !child->is_killed)
		kill_and_report(child);
	if (limits != NULL) {
		unsigned left_ms = limits->remaining_ms(limits->context);

		stop_in_time(child, left_ms, limits->term_ms, limits->kill_ms);
		wait_ms = pause_ms(child, left_ms, limits->term_ms, limits->kill_ms);
	}
	take_signal(child, wait_ms);
}

bool
child_poll(struct child *child, int *code)
{
	if (!child_has_ended(child, code)) {
		supervise(child, NULL);
		return false;
	}
	child_collect(child);
	return true;
}

int
child_wait(struct child *child)
{
	int code;

	while (!child_poll(child, &code))
		continue;
	return code;
}

void
child_warn_of_descendants(void)
{
	cli_warn("the command",
	         "processes that it left running did not finish in time and were killed\n"
	         "  make the command wait for them, raise --kill-after, or start daemons with "
	         "setsid");
}

/* Returns the signal that interrupted or killed them, or 0.  Daemons are exempt, because some locks
 * exist to start a service once. */
static int
wait_for_descendants(struct child *child, const struct child_limits *limits)
{
	uint64_t deadline_ns = monotonic_ns() + limits->kill_after_ms * NANOSECONDS_PER_MS;

	child->signal = 0; /* the command has handled any earlier one */
	while (!child->is_killed && offspring_remain(OFFSPRING_OF_SESSION, child->pid)) {
		if (monotonic_ns() >= deadline_ns) {
			kill_all(child,
			         child->is_terminated ? OFFSPRING_ALL : OFFSPRING_OF_SESSION);
			child_warn_of_descendants();
			return SIGKILL;
		}
		supervise(child, limits);
	}
	if (child->is_terminated && !child->is_killed)
		kill_and_report(child);
	return child->signal;
}

int
child_wait_all(struct child *child, const struct child_limits *limits)
{
	int code, signal;

	while (!child_has_ended(child, &code))
		supervise(child, limits);
	signal = wait_for_descendants(child, limits);
	child_collect(child);
	return code == 0 && signal != 0 ? 128 + signal : code;
}
