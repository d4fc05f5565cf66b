/* Many handles in one process: one thread of the library serves them all. */
#include <dirent.h>

#include "tests/support/program.h"

#define HANDLES 150

static unsigned
thread_count(void)
{
	DIR *threads = opendir("/proc/self/task");
	unsigned count = 0;

	while (readdir(threads) != NULL)
		count++;
	closedir(threads);
	return count - 2;
}

int
main(void)
{
	const struct synod_write_options mine = {.kind = SYNOD_EPHEMERAL, .make_parents = true};
	struct synod *handles[HANDLES];
	char path[64];
	unsigned turn = 0;

	for (unsigned i = 0; i < HANDLES; i++) {
		handles[i] = program_open();
		snprintf(path, sizeof path, "/handles/%u", i);
		MUST_DO(synod_put(handles[i], path, "", 0, &mine, NULL));
	}
	MUST(thread_count() == 2);
	while (program_works(handles[turn++ % HANDLES], "/progress/many_handles"))
		continue;
	for (unsigned i = 0; i < HANDLES; i++) {
		snprintf(path, sizeof path, "/handles/%u", i);
		MUST_DO(synod_stat(handles[0], path, NULL, NULL));
	}
	for (unsigned i = 0; i < HANDLES; i++)
		synod_close(handles[i]);
	return 0;
}
