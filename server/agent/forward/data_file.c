/* Reads and replaces small files. */
#include "server/agent/forward/data_file.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

#include "server/base/log.h"
#include "shared/base/check.h"

struct queued_write {
	STAILQ_ENTRY(queued_write) link;
	const char *directory, *name;
	char *contents;
};

static struct {
	pthread_mutex_t mutex;
	pthread_cond_t idle;
	STAILQ_HEAD(, queued_write) queue;
	bool is_running;
} writer = {.mutex = PTHREAD_MUTEX_INITIALIZER,
            .idle = PTHREAD_COND_INITIALIZER,
            .queue = STAILQ_HEAD_INITIALIZER(writer.queue)};

bool
data_file_read(const char *directory, const char *name, char *text, size_t size)
{
	char path[PATH_MAX];

	text[0] = '\0';
	snprintf(path, sizeof path, "%s/%s", directory, name);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	ssize_t used = read(fd, text, size);
	close(fd);
	if (used == (ssize_t)size) {
		errno = EFBIG;
		used = -1;
	}
	while (used > 0 && isspace((unsigned char)text[used - 1]))
		used--;
	text[used > 0 ? used : 0] = '\0';
	return used >= 0;
}

bool
data_file_write(const char *directory, const char *name, struct slice contents)
{
	char temporary[NAME_MAX + 1];
	int parent = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (parent < 0)
		return false;
	snprintf(temporary, sizeof temporary, "%s.new", name);
	errno = ENOSPC; /* the cause of a short write */
	int fd = openat(parent, temporary, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC,
	                0600);
	bool is_done = fd >= 0 &&
	               write(fd, contents.bytes, contents.size) == (ssize_t)contents.size &&
	               fsync(fd) == 0 && renameat(parent, temporary, parent, name) == 0 &&
	               fsync(parent) == 0;
	if (fd >= 0)
		close(fd);
	close(parent);
	return is_done;
}

static void *
run_writer(void *unused)
{
	pthread_mutex_lock(&writer.mutex);
	for (struct queued_write *next; (next = STAILQ_FIRST(&writer.queue)) != NULL;) {
		STAILQ_REMOVE_HEAD(&writer.queue, link);
		pthread_mutex_unlock(&writer.mutex);
		if (!data_file_write(next->directory, next->name, slice_of(next->contents)))
			log_warning("cannot write %s/%s: %s", next->directory, next->name,
			            strerror(errno));
		free(next->contents);
		free(next);
		pthread_mutex_lock(&writer.mutex);
	}
	writer.is_running = false;
	pthread_cond_signal(&writer.idle);
	pthread_mutex_unlock(&writer.mutex);
	return unused;
}

/* If no thread can start, the write waits for the next call, or for data_file_flush(). */
void
data_file_write_later(const char *directory, const char *name, const char *contents)
{
	struct queued_write *added = check_malloc(sizeof *added);
	pthread_t thread;

	*added = (struct queued_write){
		.directory = directory, .name = name, .contents = check_strdup(contents)};
	pthread_mutex_lock(&writer.mutex);
	STAILQ_INSERT_TAIL(&writer.queue, added, link);
	if (!writer.is_running && pthread_create(&thread, NULL, run_writer, NULL) == 0) {
		pthread_detach(thread);
		writer.is_running = true;
	}
	pthread_mutex_unlock(&writer.mutex);
}

void
data_file_flush(void)
{
	pthread_mutex_lock(&writer.mutex);
	while (writer.is_running)
		pthread_cond_wait(&writer.idle, &writer.mutex);
	pthread_mutex_unlock(&writer.mutex);
	run_writer(NULL);
}
