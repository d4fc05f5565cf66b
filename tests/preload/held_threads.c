/* Preloaded into a member, it holds threads when they name themselves.  If the folder $HELD_THREADS
 * has a file with that name, the thread writes to it, and waits until the test has removed it. */
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The C library's declarations use reserved names for the parameters. */
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
int
pthread_setname_np(pthread_t thread, const char *name)
{
	const char *folder = getenv("HELD_THREADS");
	char path[PATH_MAX];
	int file;

	if (folder == NULL || !pthread_equal(thread, pthread_self()))
		return 0;
	snprintf(path, sizeof path, "%s/%s", folder, name);
	file = open(path, O_WRONLY | O_CLOEXEC);
	if (file < 0)
		return 0;
	dprintf(file, "held\n");
	close(file);
	while (access(path, F_OK) == 0)
		usleep(20000);
	return 0;
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
