/* Running a function when a thread ends. */
#include "shared/base/thread.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

/* glibc's interface for C++'s thread_local.  OBJECT is an address in the calling library. */
/* NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-identifier-naming)
 */
int __cxa_thread_atexit_impl(void (*run)(void *), void *argument, void *object);

struct start {
	void *(*run)(void *);
	void *argument;
};

static _Thread_local struct {
	bool is_own;
	void (*on_end)(void *);
} this_thread;

static void *
run_own(void *argument)
{
	struct start start = *(struct start *)argument;
	void *result;

	free(argument);
	this_thread.is_own = true;
	result = start.run(start.argument);
	if (this_thread.on_end != NULL)
		this_thread.on_end(NULL);
	return result;
}

int
thread_create(pthread_t *thread, void *(*run)(void *), void *argument)
{
	struct start *start = malloc(sizeof *start);
	int error;

	if (start == NULL)
		return ENOMEM;
	*start = (struct start){run, argument};
	error = pthread_create(thread, NULL, run_own, start);
	if (error != 0)
		free(start);
	return error;
}

void
thread_at_end(void (*on_end)(void *unused))
{
	static char in_this_library;

	if (this_thread.on_end != NULL)
		return;
	this_thread.on_end = on_end;
	if (!this_thread.is_own && gettid() != getpid())
		__cxa_thread_atexit_impl(on_end, NULL, &in_this_library);
}
