/* The binding's mutex, and waits that a signal interrupts, which those of a condition are not. */
#include <errno.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "client/binding/internal.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void
before_fork(void)
{
	pthread_mutex_lock(&mutex);
}

/* The mutex is held during fork(), so the child finds it free and the table consistent. */
static void
watch_forks(void)
{
	(void)process_generation();
	pthread_atfork(before_fork, binding_mutex_unlock, binding_mutex_unlock);
}

void
binding_mutex_lock(void)
{
	pthread_once(&once, watch_forks);
	pthread_mutex_lock(&mutex);
}

void
binding_mutex_unlock(void)
{
	pthread_mutex_unlock(&mutex);
}

bool
binding_futex_wait(atomic_uint *futex, unsigned timeout_ms)
{
	/* SYS_futex takes a pair of longs, whatever the size of time_t. */
	const long timeout[2] = {(long)(timeout_ms / 1000), (long)(timeout_ms % 1000) * 1000000};
	unsigned seen = atomic_load(futex);
	bool is_woken;

	binding_mutex_unlock();
	is_woken = syscall(SYS_futex, futex, FUTEX_WAIT_PRIVATE, seen, timeout, NULL, 0) == 0 ||
	           errno == EAGAIN;
	binding_mutex_lock();
	return is_woken;
}

void
binding_futex_wake(atomic_uint *futex, int count)
{
	atomic_fetch_add(futex, 1);
	syscall(SYS_futex, futex, FUTEX_WAKE_PRIVATE, count, NULL, NULL, 0);
}
