/*
 * A nearly full disk: preloaded, it reports $LOW_SPACE_BYTES free bytes on every file system for as
 * long as the file $LOW_SPACE_FILE exists.  Writes still succeed.
 */
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

int
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's are reserved */
statvfs(const char *path, struct statvfs *status)
{
	const char *file = getenv("LOW_SPACE_FILE"), *bytes = getenv("LOW_SPACE_BYTES");
	int (*real)(const char *, struct statvfs *);

	*(void **)&real = dlsym(RTLD_NEXT, "statvfs");
	if (real(path, status) != 0)
		return -1;
	if (file != NULL && bytes != NULL && access(file, F_OK) == 0)
		status->f_bfree = status->f_bavail = strtoull(bytes, NULL, 10) / status->f_frsize;
	return 0;
}
