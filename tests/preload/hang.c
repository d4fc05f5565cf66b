/*
 * A disk that hangs.  Preloaded, it blocks writes and syncs for as long as the file $HANG_FILE
 * exists, for every descriptor whose path contains the first line of that file.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static bool
hangs(int fd)
{
	const char *control = getenv("HANG_FILE");
	char link[64], path[512] = "", pattern[128] = "";
	int file = control != NULL ? open(control, O_RDONLY | O_CLOEXEC) : -1;
	ssize_t size;

	if (file < 0)
		return false;
	size = read(file, pattern, sizeof pattern - 1);
	close(file);
	pattern[strcspn(pattern, "\n")] = '\0';
	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	return size > 0 && readlink(link, path, sizeof path - 1) > 0 &&
	       strstr(path, pattern) != NULL;
}

static void
wait_for_disk(int fd)
{
	while (hangs(fd))
		usleep(20000);
}

/* The C library's declarations use reserved names for the parameters. */
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
int
fsync(int fd)
{
	wait_for_disk(fd);
	return (int)syscall(SYS_fsync, fd);
}

int
fdatasync(int fd)
{
	wait_for_disk(fd);
	return (int)syscall(SYS_fdatasync, fd);
}

ssize_t
pwrite(int fd, const void *bytes, size_t size, off_t offset)
{
	ssize_t (*real)(int, const void *, size_t, off_t);

	*(void **)&real = dlsym(RTLD_NEXT, "pwrite");
	wait_for_disk(fd);
	return real(fd, bytes, size, offset);
}

ssize_t
pwrite64(int fd, const void *bytes, size_t size, off_t offset)
{
	return pwrite(fd, bytes, size, offset);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
