/* The clock of a machine that is an hour ahead of the others; with AHEAD_FILE, only while that file
 * exists.  Define AHEAD_S for another difference. */
#include <dlfcn.h>
#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#ifndef AHEAD_S
#define AHEAD_S 3600
#endif

static bool
is_ahead(void)
{
	const char *file = getenv("AHEAD_FILE");
	int saved = errno;
	bool is_so = file == NULL || access(file, F_OK) == 0;

	errno = saved;
	return is_so;
}

int
clock_gettime(clockid_t clock, struct timespec *now)
{
	static int (*real)(clockid_t, struct timespec *);

	if (!real)
		*(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
	if (real(clock, now) != 0)
		return -1;
	if ((clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) && is_ahead())
		now->tv_sec += AHEAD_S;
	return 0;
}
