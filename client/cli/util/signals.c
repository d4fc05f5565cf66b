/* Takes signals one at a time, where it suits us. */
#include "client/cli/util/signals.h"

#include <pthread.h>
#include <stddef.h>
#include <time.h>
#include <unistd.h>

/* Those that end a program by default and that people or supervisors send.  What tells of a fault
 * of our own (SIGSEGV, SIGABRT) is not among them. */
static const int ending[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGALRM};

static sigset_t taken;
static sigset_t original;
static void (*original_pipe)(int);

static bool
is_ignored(int signal)
{
	struct sigaction action;

	return sigaction(signal, NULL, &action) == 0 && action.sa_handler == SIG_IGN;
}

void
signals_prepare(void)
{
	sigset_t set;

	sigemptyset(&taken);
	for (size_t i = 0; i < sizeof ending / sizeof ending[0]; i++) {
		/* A blocked signal would be kept for us, although it is ignored. */
		if (!is_ignored(ending[i]))
			sigaddset(&taken, ending[i]);
	}
	set = taken;
	sigaddset(&set, SIGCHLD);
	sigaddset(&set, SIGNAL_WAKE);
	pthread_sigmask(SIG_BLOCK, &set, &original);
	original_pipe = signal(SIGPIPE, SIG_IGN);
}

void
signals_prepare_wake(void)
{
	sigset_t set;

	sigemptyset(&taken);
	sigemptyset(&set);
	sigaddset(&set, SIGNAL_WAKE);
	pthread_sigmask(SIG_BLOCK, &set, &original);
}

void
signals_restore(void)
{
	signal(SIGPIPE, original_pipe);
	pthread_sigmask(SIG_SETMASK, &original, NULL);
}

const sigset_t *
signals_taken(void)
{
	return &taken;
}

int
signals_wait(unsigned wait_ms)
{
	struct timespec pause = {.tv_sec = wait_ms / 1000, .tv_nsec = (wait_ms % 1000) * 1000000L};
	sigset_t set = taken;
	int signal;

	sigaddset(&set, SIGCHLD);
	sigaddset(&set, SIGNAL_WAKE);
	signal = sigtimedwait(&set, NULL, &pause);
	return signal > 0 && signal != SIGCHLD && signal != SIGNAL_WAKE ? signal : 0;
}

void
signals_wake(void)
{
	kill(getpid(), SIGNAL_WAKE);
}
