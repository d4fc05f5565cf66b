/* The front process: what it does, and how its keeper hears of it. */
#include "client/cli/process/front.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/process/offspring.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/signals.h"
#include "shared/base/error.h"

#define IDLE_S  3600
#define TERM_MS 10000 /* a server that has lost its keeper may end in order */
#define KILL_MS 5000
#define LOOK_MS 50

/* Both processes see it. */
struct page {
	atomic_uint typed; /* signals that wait to be taken: 1 << number */
	atomic_uint sent;
	atomic_bool is_listening;
	atomic_int command;
	atomic_ullong deadline_ms; /* of CLOCK_BOOTTIME; 0: none */
};

static struct page *page;
static pid_t front;
static pid_t group;

/* The time in which a machine sleeps counts: others' time goes on. */
static uint64_t
now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_BOOTTIME, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* ---- the front ---- */

/* Nobody may read standard error any more, or for now. */
static void
say(const char *text)
{
	struct pollfd out = {.fd = STDERR_FILENO, .events = POLLOUT};

	if (poll(&out, 1, 0) == 1 && (out.revents & POLLOUT))
		(void)!write(STDERR_FILENO, text, strlen(text));
}

/* The command has nobody who looks after it. */
static void
end_command(pid_t command)
{
	uint64_t deadline_ms = now_ms() + TERM_MS;
	int error;

	/* A group is that of a registered server, which holds nothing that another could get. */
	if (command < 0 && kill(command, SIGTERM) == 0) {
		kill(command, SIGCONT);
		while (kill(command, 0) == 0 && now_ms() < deadline_ms) {
			struct timespec pause = {.tv_nsec = LOOK_MS * 1000000L};

			offspring_collect(0);
			nanosleep(&pause, NULL);
		}
	}
	if (offspring_kill(OFFSPRING_ALL, KILL_MS, &error) != 0)
		say(error == EPERM
		            ? "synod: the command runs as another user and could not be stopped\n"
		            : "synod: the command could not be stopped in time\n");
}

_Noreturn static void
end(int status)
{
	pid_t command = atomic_load(&page->command);

	if (WIFEXITED(status))
		_exit(WEXITSTATUS(status));
	if (command != 0) {
		end_command(command);
		say("synod: the process that supervised the command was killed: the command was "
		    "stopped\n");
	}
	_exit(128 + WTERMSIG(status));
}

/* Collect what has ended; that of the keeper ends us. */
static void
collect(pid_t keeper)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		if (pid == keeper)
			end(status);
	}
}

/* The keeper does that itself, and earlier, unless it is stopped. */
static void
keep_promise(pid_t keeper)
{
	uint64_t deadline_ms = atomic_load(&page->deadline_ms);
	pid_t command = atomic_load(&page->command);

	if (deadline_ms == 0 || command == 0 || now_ms() < deadline_ms)
		return;
	kill(keeper, SIGKILL);
	waitpid(keeper, NULL, 0);
	end_command(command);
	say("synod: the lock or claim may have been lost: the command was stopped\n");
	_exit(error_exit_code(SYNOD_NOT_HELD));
}

/* Ctrl-Z.  Where nobody could continue us the system does not stop us either, and the command goes
 * on at once. */
static void
suspend(bool is_typed)
{
	pid_t command = atomic_load(&page->command);
	sigset_t stop, before;

	/* Who shares our group got it, too. */
	if (command < 0 || (command > 0 && !is_typed))
		kill(command, SIGTSTP);
	sigemptyset(&stop);
	sigaddset(&stop, SIGTSTP);
	raise(SIGTSTP);
	sigprocmask(SIG_UNBLOCK, &stop, &before);
	sigprocmask(SIG_SETMASK, &before, NULL);
	command = atomic_load(&page->command);
	if (command != 0)
		kill(command, SIGCONT);
}

static void
pass_on(pid_t keeper, int signal, bool is_typed)
{
	if (!atomic_load(&page->is_listening)) {
		if (!is_typed)
			kill(keeper, signal);
		return;
	}
	atomic_fetch_or(is_typed ? &page->typed : &page->sent, 1u << signal);
	kill(keeper, SIGNAL_WAKE);
}

static struct timespec
pause_time(void)
{
	uint64_t deadline_ms = atomic_load(&page->deadline_ms);
	uint64_t now = now_ms();
	uint64_t left_ms = deadline_ms > now ? deadline_ms - now : 0;

	if (deadline_ms == 0)
		return (struct timespec){.tv_sec = IDLE_S};
	return (struct timespec){.tv_sec = (time_t)(left_ms / 1000),
	                         .tv_nsec = (long)(left_ms % 1000) * 1000000};
}

_Noreturn static void
stay(pid_t keeper)
{
	sigset_t set = *signals_taken();
	struct sigaction stop;

	sigaction(SIGTSTP, NULL, &stop);
	if (stop.sa_handler == SIG_DFL)
		sigaddset(&set, SIGTSTP);
	sigaddset(&set, SIGCHLD);
	sigaddset(&set, SIGNAL_WAKE);
	sigprocmask(SIG_BLOCK, &set, NULL);
	for (;;) {
		struct timespec pause = pause_time();
		siginfo_t info;
		int signal = sigtimedwait(&set, &info, &pause);

		collect(keeper);
		keep_promise(keeper);
		if (signal == SIGTSTP)
			suspend(info.si_code == SI_KERNEL);
		else if (signal > 0 && signal != SIGCHLD && signal != SIGNAL_WAKE)
			pass_on(keeper, signal, info.si_code == SI_KERNEL);
	}
}

/* ---- the keeper ---- */

void
front_begin(void)
{
	pid_t keeper;

	if (page != NULL)
		return;
	page = mmap(NULL, sizeof *page, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (page == MAP_FAILED)
		must(NULL);
	front = getpid();
	group = getpgrp();
	fflush(NULL); /* else it would be written twice */
	offspring_adopt();
	signals_prepare();
	keeper = fork();
	if (keeper < 0)
		must(NULL);
	if (keeper > 0)
		stay(keeper);
	signals_restore();
}

void
front_listen(bool leaves_group)
{
	/* By another name who ends all processes called synod ends only the front, which tells us.
	 */
	prctl(PR_SET_NAME, "keeper", 0L, 0L, 0L);
	prctl(PR_SET_PDEATHSIG, (long)SIGNAL_WAKE, 0L, 0L, 0L);
	if (leaves_group)
		setpgid(0, 0);
	atomic_store(&page->is_listening, true);
}

void
front_leave_session(void)
{
	/* The leader of a process group cannot create a session. */
	setpgid(0, group);
	if (setsid() < 0)
		setpgid(0, 0);
	else /* nothing else would resume this process if it is stopped when its parent dies */
		prctl(PR_SET_PDEATHSIG, (long)SIGCONT, 0L, 0L, 0L);
}

static int
take(atomic_uint *signals)
{
	unsigned waiting = atomic_load(signals);
	int signal = ffs((int)waiting) - 1;

	if (waiting == 0)
		return 0;
	atomic_fetch_and(signals, ~(1u << signal));
	return signal;
}

int
front_take(bool *is_typed)
{
	int signal = take(&page->typed);

	*is_typed = signal != 0;
	return signal != 0 ? signal : take(&page->sent);
}

bool
front_is_there(void)
{
	return getppid() == front;
}

bool
front_is_stopped(void)
{
	return process_is_stopped(front);
}

pid_t
front_group(void)
{
	return group;
}

void
front_set_command(pid_t command)
{
	atomic_store(&page->command, command);
}

void
front_promise(unsigned time_ms)
{
	uint64_t deadline_ms = time_ms == UINT_MAX ? 0 : now_ms() + time_ms;
	uint64_t before = atomic_exchange(&page->deadline_ms, deadline_ms);

	/* It looks again by itself when an earlier one has passed. */
	if (before == 0 || (deadline_ms != 0 && deadline_ms < before))
		kill(front, SIGNAL_WAKE);
}
