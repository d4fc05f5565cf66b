/* Running a function when a thread ends, before the destructors of its thread-specific keys. */
#ifndef SHARED_BASE_THREAD_H
#define SHARED_BASE_THREAD_H

#include <pthread.h>

/* Like pthread_create() without attributes, for the library's threads that may use TLS. */
int thread_create(pthread_t *thread, void *(*run)(void *), void *argument);

/*
 * Call ON_END when the calling thread ends, unless it is the main thread.  Only the first call of a
 * thread counts.  An application's thread then keeps dlclose() from unloading the library until it
 * has ended; one from thread_create() does not.
 */
void thread_at_end(void (*on_end)(void *unused));

#endif
