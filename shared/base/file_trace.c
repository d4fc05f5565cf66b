/* Takes and compares the traces of files. */
#include "shared/base/file_trace.h"

#include <string.h>
#include <sys/stat.h>

static uint64_t
ns_of(struct timespec time)
{
	return ((uint64_t)time.tv_sec * 1000000000) + (uint64_t)time.tv_nsec;
}

struct file_trace
file_trace_of(const char *file)
{
	struct stat status;

	if (file == NULL || stat(file, &status) != 0)
		return (struct file_trace){0};
	return (struct file_trace){status.st_dev, status.st_ino, (uint64_t)status.st_size,
	                           ns_of(status.st_mtim), ns_of(status.st_ctim)};
}

bool
file_trace_equal(struct file_trace one, struct file_trace other)
{
	return memcmp(&one, &other, sizeof one) == 0;
}
