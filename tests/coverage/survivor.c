/*
 * Linked into the synodd of `make coverage`: saves the counters of a member that is killed.
 *
 * gcov writes its counters in exit(), which a member never reaches after SIGKILL, abort() or a
 * fatal error.  So a second process shares the member's memory, sleeps until the member has ended,
 * and then writes them.  After a regular exit they are marked as written and it does nothing.
 */
#include <sched.h>
#include <signal.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The member may have died while it held a lock of malloc(); then its counters are lost. */
#define DUMP_LIMIT_S 20

void __gcov_dump(void);

static pid_t member;

/* The thread-local storage is that of the member's main thread: only plain system calls are safe
 * until the member has ended. */
static int
survive(void *unused)
{
	const uint64_t wake = UINT64_C(1) << (SIGUSR1 - 1);
	sigset_t blocked;

	(void)unused;
	setsid();                        /* tests kill whole process groups */
	prctl(PR_SET_NAME, "gcov-dump"); /* tests/coverage/report.py waits for this name */
	prctl(PR_SET_PDEATHSIG, SIGUSR1);
	syscall(SYS_close_range, 0, ~0U, 0);
	while (getppid() == member)
		syscall(SYS_rt_sigtimedwait, &wake, NULL, NULL, sizeof wake);
	sigemptyset(&blocked);
	sigaddset(&blocked, SIGUSR1);
	sigprocmask(SIG_SETMASK, &blocked, NULL);
	alarm(DUMP_LIMIT_S);
	__gcov_dump();
	_exit(0);
}

__attribute__((constructor)) static void
start_survivor(void)
{
	static _Alignas(16) char stack[256 << 10];
	sigset_t all, before;

	member = getpid();
	if (member == 1) /* no other process outlives the first one of a container */
		return;
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, &before);
	clone(survive, stack + sizeof stack, CLONE_VM, NULL);
	sigprocmask(SIG_SETMASK, &before, NULL);
}
