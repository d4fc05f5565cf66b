/* A copy of the database into a file, as a job. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/binding/admin.h"
#include "client/binding/call.h"
#include "client/binding/encode.h"

struct target {
	int fd;
	int system_error; /* of a failed write */
};

static int
fail(struct binding_work *work, const char *action, int system_error)
{
	snprintf(work->message, sizeof work->message, "cannot %s the file: %s", action,
	         strerror(system_error));
	return SYNOD_IO;
}

static int
write_chunk(void *context, uint64_t offset, const void *bytes, size_t size)
{
	struct target *target = context;

	for (size_t done = 0; done < size;) {
		ssize_t count = pwrite(target->fd, (const char *)bytes + done, size - done,
		                       (off_t)(offset + done));

		if (count < 0 && errno == EINTR)
			continue;
		if (count <= 0) {
			target->system_error = count < 0 ? errno : ENOSPC;
			return -1;
		}
		done += (size_t)count;
	}
	return 0;
}

static int
fill_file(struct binding_work *work, int fd)
{
	struct target target = {.fd = fd};
	const struct synod_copy_options options = {.at_least = work->numbers[0],
	                                           .timeout_ms = work->timeout_ms,
	                                           .write = write_chunk,
	                                           .context = &target};
	struct synod_copy copy = {0};
	int error = synod_copy(work->synod, &options, &copy);

	if (target.system_error != 0)
		return fail(work, "write", target.system_error);
	if (error != SYNOD_OK) {
		snprintf(work->message, sizeof work->message, "%s", copy.message);
		return error;
	}
	if (ftruncate(fd, (off_t)copy.size_bytes) != 0 || fsync(fd) != 0)
		return fail(work, "write", errno);
	binding_put_u64(&work->payload, copy.revision);
	binding_put_u64(&work->payload, copy.size_bytes);
	return SYNOD_OK;
}

/* Like rename(), but fail if FILE exists.  Some file systems, such as NFS, need link() for that. */
static int
rename_to_new(const char *partial, const char *file)
{
	if (renameat2(AT_FDCWD, partial, AT_FDCWD, file, RENAME_NOREPLACE) == 0)
		return 0;
	if ((errno != EINVAL && errno != ENOSYS) || link(partial, file) != 0)
		return -1;
	unlink(partial);
	return 0;
}

static int
copy_to_file(struct binding_work *work)
{
	const char *file = work->texts[0];
	char partial[PATH_MAX];
	struct stat existing;
	int fd, error;

	if (lstat(file, &existing) == 0)
		return fail(work, "create", EEXIST);
	if (snprintf(partial, sizeof partial, "%s.partial-XXXXXX", file) >= (int)sizeof partial)
		return fail(work, "create", ENAMETOOLONG);
	fd = mkostemp(partial, O_CLOEXEC);
	if (fd < 0)
		return fail(work, "create", errno);
	error = fill_file(work, fd);
	close(fd);
	if (error == SYNOD_OK && rename_to_new(partial, file) != 0)
		error = fail(work, "create", errno);
	if (error != SYNOD_OK)
		unlink(partial);
	return error;
}

int
synod_binding_copy(uint64_t id, uint64_t client, const char *trace, const char *file,
                   uint64_t at_least, unsigned timeout_ms)
{
	const struct binding_work work = {
		.texts = {file}, .numbers = {at_least}, .timeout_ms = timeout_ms};

	return file != NULL ? binding_job_start(id, client, trace, copy_to_file, &work)
	                    : SYNOD_BAD_ARGUMENT;
}
