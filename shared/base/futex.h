/* Sleeping on an atomic word of this process; see futex(2). */
#ifndef SHARED_BASE_FUTEX_H
#define SHARED_BASE_FUTEX_H

#include <limits.h>
#include <linux/futex.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Sleep if WORD holds VALUE.  May return early, so the caller checks WORD again. */
static inline void
futex_wait(atomic_uint *word, unsigned value)
{
	syscall(SYS_futex, word, FUTEX_WAIT_PRIVATE, value, NULL, NULL, 0);
}

/* Wake all threads that sleep on WORD.  Only its address is used, so it may have been freed. */
static inline void
futex_wake(atomic_uint *word)
{
	syscall(SYS_futex, word, FUTEX_WAKE_PRIVATE, INT_MAX, NULL, NULL, 0);
}

#endif
