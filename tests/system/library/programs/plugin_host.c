/* A program that knows nothing of the library, and loads and unloads what uses it. */
#include <dirent.h>
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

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

static void
fail(const char *why)
{
	fprintf(stderr, "plugin_host: %s\n", why);
	exit(1);
}

int
main(int argc, char **argv)
{
	int goes_on = argc == 2;

	while (goes_on) {
		void *plugin = dlopen(argv[1], RTLD_NOW | RTLD_LOCAL);
		int (*run)(void);

		if (plugin == NULL)
			fail(dlerror());
		*(void **)&run = dlsym(plugin, "plugin_run");
		goes_on = run();
		dlclose(plugin);
		if (dlopen("libsynod.so.1", RTLD_NOW | RTLD_NOLOAD) != NULL)
			fail("the library stays behind");
		/* The system lists a thread that has ended for a moment longer. */
		for (unsigned i = 0; i < 10000 && thread_count() != 1; i++)
			usleep(1000);
		if (thread_count() != 1)
			fail("a thread stays behind");
	}
	return 0;
}
