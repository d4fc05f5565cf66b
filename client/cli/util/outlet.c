/* Writes messages on a thread of its own. */
#include "client/cli/util/outlet.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/units.h"

#define KEPT_MAX (256 * 1024)
#define LAST_MS  500

struct text {
	STAILQ_ENTRY(text) link;
	int file;
	size_t size;
	char bytes[];
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t has_changed = PTHREAD_COND_INITIALIZER;
static STAILQ_HEAD(texts, text) texts = STAILQ_HEAD_INITIALIZER(texts);
static size_t kept;     /* bytes in TEXTS, and of the one that is being written */
static size_t left_out; /* texts */
static uint64_t written;

/* ---- the thread ---- */

static void
write_all(int file, const char *bytes, size_t size)
{
	while (size > 0) {
		ssize_t done = write(file, bytes, size);
		struct pollfd out = {.fd = file, .events = POLLOUT};

		if (done > 0) {
			bytes += done;
			size -= (size_t)done;
		} else if (errno == EAGAIN) {
			poll(&out, 1, -1);
		} else if (errno != EINTR) {
			return; /* there is no reader any more */
		}
	}
}

static void
tell_left_out(size_t count)
{
	char text[96];

	snprintf(text, sizeof text,
	         "synod: %zu message%s dropped because the output was not being read\n", count,
	         plural(count));
	write_all(STDERR_FILENO, text, strlen(text));
}

static void *
outlet_main(void *unused)
{
	pthread_mutex_lock(&mutex);
	for (;;) {
		struct text *text = STAILQ_FIRST(&texts);
		size_t missing = left_out;

		if (text == NULL && missing == 0) {
			pthread_cond_wait(&has_changed, &mutex);
			continue;
		}
		if (text != NULL)
			STAILQ_REMOVE_HEAD(&texts, link);
		else
			left_out = 0;
		pthread_mutex_unlock(&mutex);
		if (text != NULL)
			write_all(text->file, text->bytes, text->size);
		else
			tell_left_out(missing);
		pthread_mutex_lock(&mutex);
		if (text != NULL)
			kept -= text->size;
		written++;
		pthread_cond_broadcast(&has_changed);
		free(text);
	}
	return unused;
}

/* ---- the streams ---- */

static ssize_t
take(void *cookie, const char *bytes, size_t size)
{
	struct text *text = must(malloc(sizeof *text + size));

	text->file = (int)(intptr_t)cookie;
	text->size = size;
	memcpy(text->bytes, bytes, size);
	pthread_mutex_lock(&mutex);
	if (kept + size > KEPT_MAX) {
		left_out++;
		free(text);
	} else {
		kept += size;
		STAILQ_INSERT_TAIL(&texts, text, link);
	}
	pthread_cond_broadcast(&has_changed);
	pthread_mutex_unlock(&mutex);
	return (ssize_t)size;
}

static FILE *
stream(int file)
{
	static const cookie_io_functions_t functions = {.write = take};
	FILE *made = must(fopencookie((void *)(intptr_t)file, "w", functions));

	setvbuf(made, NULL, _IOLBF, BUFSIZ);
	return made;
}

/* For as long as somebody reads. */
static void
write_last(void)
{
	uint64_t seen = 0, deadline_ns = 0;

	fflush(stdout);
	fflush(stderr);
	pthread_mutex_lock(&mutex);
	while (kept > 0 || left_out > 0) {
		if (deadline_ns == 0 || seen != written)
			deadline_ns = monotonic_ns() + LAST_MS * NANOSECONDS_PER_MS;
		if (monotonic_ns() >= deadline_ns)
			break;
		seen = written;
		pthread_mutex_unlock(&mutex);
		monotonic_sleep_ms(1);
		pthread_mutex_lock(&mutex);
	}
	pthread_mutex_unlock(&mutex);
}

void
outlet_begin(void)
{
	static pthread_t thread;
	sigset_t all, before;
	int error;

	fflush(NULL);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = pthread_create(&thread, NULL, outlet_main, NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (error != 0)
		return; /* then messages may have to be waited for */
	pthread_detach(thread);
	stdout = stream(STDOUT_FILENO);
	stderr = stream(STDERR_FILENO);
	atexit(write_last);
}

bool
outlet_is_broken(void)
{
	struct pollfd out = {.fd = STDOUT_FILENO};

	return poll(&out, 1, 0) > 0 && (out.revents & POLLERR) != 0;
}
