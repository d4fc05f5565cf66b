/* A pool of threads that share one handle, and a lock beside. */
#include <pthread.h>

#include "tests/support/program.h"

#define WORKERS 8

static struct synod *synod;
static char path[64];

static void *
work(void *context)
{
	(void)context;
	while (program_works(synod, path))
		continue;
	return NULL;
}

int
main(int argc, char **argv)
{
	pthread_t threads[WORKERS];
	struct synod_lock *lock;
	char lock_path[64];

	MUST(argc == 2);
	snprintf(path, sizeof path, "/progress/%s", argv[1]);
	snprintf(lock_path, sizeof lock_path, "/lock-of-%s", argv[1]);
	synod = program_open();
	MUST_DO(synod_lock_acquire(synod, lock_path, NULL, &lock));
	for (unsigned i = 0; i < WORKERS; i++)
		MUST(pthread_create(&threads[i], NULL, work, NULL) == 0);
	for (unsigned i = 0; i < WORKERS; i++)
		pthread_join(threads[i], NULL);
	MUST(synod_lock_token(lock) != 0);
	MUST_DO(synod_lock_release(lock, 0));
	synod_close(synod);
	return 0;
}
