/* What this process uses. */
#include "server/base/resources.h"

#include <dirent.h>
#include <stddef.h>
#include <sys/resource.h>
#include <sys/stat.h>

bool
resources_open_descriptors(uint64_t *count)
{
	struct stat status;
	DIR *directory;

	/* Since Linux 6.2 the size is the count, which saves a walk over thousands of entries. */
	if (stat("/proc/self/fd", &status) == 0 && status.st_size > 0) {
		*count = (uint64_t)status.st_size;
		return true;
	}
	directory = opendir("/proc/self/fd");
	if (directory == NULL)
		return false;
	*count = 0;
	while (readdir(directory) != NULL)
		++*count;
	closedir(directory);
	*count -= 3; /* ".", ".." and the directory */
	return true;
}

bool
resources_max_descriptors(uint64_t *count)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return false;
	*count = limit.rlim_cur;
	return true;
}
