/* Compares descriptors with the limit of open files. */
#include "shared/net/file_reserve.h"

#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#define RESERVE_MAX   128
#define RESERVE_SHARE 8

bool
file_reserve_contains(int fd, enum file_use use)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return false;
	rlim_t reserve = MIN(limit.rlim_cur / RESERVE_SHARE, RESERVE_MAX);

	return (rlim_t)fd >= limit.rlim_cur - reserve * use / FILE_USE_CLIENT;
}

bool
file_reserve_is_reached(enum file_use use)
{
	int fd = eventfd(0, EFD_CLOEXEC);

	if (fd < 0)
		return true;
	close(fd);
	return file_reserve_contains(fd, use);
}
