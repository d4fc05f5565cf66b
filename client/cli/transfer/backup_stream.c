/* Backups through pipes, and names that are not regular files. */
#include "client/cli/transfer/backup_stream.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/util/memory.h"

#define COPY_BYTES (64u << 10)

/* ---- choosing the target ---- */

static int
refuse_terminal(const char *name)
{
	return cli_refuse(name, SYNOD_BAD_ARGUMENT, "cannot write a backup to a terminal",
	                  "redirect the output, or give a file name");
}

static int
take_standard_output(const char *name, struct backup_target *target)
{
	if (isatty(STDOUT_FILENO))
		return refuse_terminal(name);
	target->stream = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	if (target->stream < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
		return cli_fail_system(name, errno);
	return 0;
}

static bool
is_standard_output(const struct stat *status)
{
	struct stat output;

	return fstat(STDOUT_FILENO, &output) == 0 && output.st_dev == status->st_dev &&
	       output.st_ino == status->st_ino;
}

static int
open_stream(const char *name, struct backup_target *target)
{
	target->stream = open(name, O_WRONLY | O_NOCTTY | O_CLOEXEC);
	if (target->stream < 0)
		return cli_fail_system(name, errno);
	return isatty(target->stream) ? refuse_terminal(name) : 0;
}

/* A link stays: the file that it points to is replaced. */
static int
choose_existing_file(const struct cli *cli, const char *name, bool is_link,
                     struct backup_target *target)
{
	if (!cli->options.given[OPTION_FORCE]) {
		int code = cli_fail_system(name, EEXIST);

		fputs("  choose another name, or replace it with --force\n", stderr);
		return code;
	}
	target->path = is_link ? realpath(name, NULL) : must_format("%s", name);
	return target->path ? 0 : cli_fail_system(name, errno);
}

int
backup_target_open(const struct cli *cli, const char *name, struct backup_target *target)
{
	struct stat entry, status;

	*target = (struct backup_target){.stream = -1};
	if (strcmp(name, "-") == 0)
		return take_standard_output(name, target);
	if (lstat(name, &entry) != 0) {
		target->path = must_format("%s", name);
		return 0;
	}
	if (stat(name, &status) != 0)
		return cli_refuse(name, SYNOD_IO, "cannot follow this symbolic link",
		                  "remove the link, or give the path of its target");
	if (S_ISDIR(status.st_mode) || S_ISBLK(status.st_mode))
		return cli_refuse(name, SYNOD_IO,
		                  "cannot write a backup to a directory or a block device",
		                  "give a file, a pipe, or - for standard output");
	if (!S_ISREG(entry.st_mode) && is_standard_output(&status))
		return take_standard_output(name, target);
	if (!S_ISREG(status.st_mode))
		return open_stream(name, target);
	return choose_existing_file(cli, name, S_ISLNK(entry.st_mode), target);
}

/* ---- the temporary file ---- */

/* /tmp is often in memory. */
char *
backup_temporary_name(void)
{
	const char *directory = getenv("TMPDIR");

	if (!directory || !directory[0])
		directory = access("/var/tmp", W_OK | X_OK) == 0 ? "/var/tmp" : "/tmp";
	return must_format("%s/synod-backup-XXXXXX", directory);
}

/* After a failed read or write: should it be tried again?  The descriptor may be non-blocking. */
static bool
may_retry(int descriptor, short events)
{
	struct pollfd wanted = {.fd = descriptor, .events = events};

	if (errno != EAGAIN)
		return errno == EINTR;
	return poll(&wanted, 1, -1) >= 0 || errno == EINTR;
}

static int
write_all(int to, const char *bytes, size_t size)
{
	while (size > 0) {
		ssize_t written = write(to, bytes, size);

		if (written == 0)
			return EIO;
		if (written < 0 && !may_retry(to, POLLOUT))
			return errno;
		if (written > 0) {
			bytes += written;
			size -= (size_t)written;
		}
	}
	return 0;
}

int
backup_stream_copy(int from, int to)
{
	char bytes[COPY_BYTES];
	ssize_t size;
	int error = 0;

	while (!error && (size = read(from, bytes, sizeof bytes)) != 0) {
		if (size > 0)
			error = write_all(to, bytes, (size_t)size);
		else if (!may_retry(from, POLLIN))
			error = errno;
	}
	return error;
}
