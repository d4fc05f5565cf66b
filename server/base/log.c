/* One line per message, in one write, from any thread. */
#include "server/base/log.h"

#include <errno.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "server/base/log_priority.h"
#include "server/base/log_writer.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/base/utf8.h"

#define TEXT_SIZE_MAX    2048
#define LINE_SIZE_MAX    (TEXT_SIZE_MAX + 256)
#define FILE_MODE        0640
#define QUEUE_SIZE       (256 * 1024)
#define REPEAT_WINDOW_US 1000000
#define LAST_WORDS_MS    250  /* a member that must stop does not wait for its log */
#define CLOSE_MS         1000 /* nor for longer does one that ends in good order */

enum log_level log_threshold = LOG_LEVEL_INFO;

static const char *const level_names[] = {
	[LOG_LEVEL_ERROR] = "error",
	[LOG_LEVEL_WARNING] = "warning",
	[LOG_LEVEL_INFO] = "info",
	[LOG_LEVEL_DEBUG] = "debug",
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct log_writer writer;

/* Under the mutex. */
static struct {
	int fd;     /* -1: standard error */
	char *file; /* NULL: standard error */
	bool is_journal;
	char name[64];
	char last_text[TEXT_SIZE_MAX];
	enum log_level last_level;
	uint64_t last_us; /* when last_text was written; 0: there is none */
	unsigned repeated;
	struct clock *clock; /* NULL: the machine's own */
} destination = {.fd = -1};

static struct clock *
the_clock(void)
{
	return destination.clock != NULL ? destination.clock : clock_real();
}

static void
write_whole(const char *line, size_t size)
{
	size_t wrote;

	/* A log that cannot be written has nobody left to tell. */
	if (log_writer_is_running(&writer))
		log_writer_put(&writer, line, size);
	else
		log_write_all(destination.fd >= 0 ? destination.fd : STDERR_FILENO, line, size,
		              &wrote);
}

static void
write_line(enum log_level level, const char *text)
{
	uint64_t wall_ms = clock_wall_ms(the_clock());
	time_t seconds = (time_t)(wall_ms / 1000);
	char line[LINE_SIZE_MAX];
	struct tm utc;
	int size;

	gmtime_r(&seconds, &utc);
	size = snprintf(line, sizeof line, "%s%04d-%02d-%02dT%02d:%02d:%02d.%03uZ %s%s%s: %s\n",
	                destination.is_journal ? log_priority(level) : "", utc.tm_year + 1900,
	                utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec,
	                (unsigned)(wall_ms % 1000), level_names[level],
	                destination.name[0] != '\0' ? " " : "", destination.name, text);
	write_whole(line, (size_t)size);
}

/* What the writer had to drop stood here. */
static void
tell_lost(void)
{
	char text[160];
	int reason;
	unsigned lost = log_writer_take_lost(&writer, &reason);

	if (lost == 0)
		return;
	snprintf(text, sizeof text, "%u log line%s %s dropped: %s", lost, lost == 1 ? "" : "s",
	         lost == 1 ? "was" : "were",
	         reason ? strerror(reason) : "the log's destination was blocked for too long");
	write_line(LOG_LEVEL_WARNING, text);
}

static void
flush_repeated(void)
{
	char text[64];

	if (destination.repeated == 0)
		return;
	if (destination.repeated == 1)
		snprintf(text, sizeof text, "last message repeated once");
	else
		snprintf(text, sizeof text, "last message repeated %u time%s", destination.repeated,
		         destination.repeated == 1 ? "" : "s");
	destination.repeated = 0;
	write_line(destination.last_level, text);
}

void
log_defuse(char *text)
{
	struct slice rest = slice_of(text);
	uint32_t before = 0;

	while (rest.size > 0) {
		uint32_t code = 0;
		size_t size = utf8_character(rest, &code);
		bool is_safe = size > 0 && !utf8_is_control(code) && !utf8_is_hidden(code, before);
		size_t taken = size > 0 ? size : 1;

		if (!is_safe)
			memset(text, '?', taken);
		before = code;
		text += taken;
		rest = (struct slice){rest.bytes + taken, rest.size - taken};
	}
}

static bool
is_repeated(enum log_level level, const char *text, uint64_t now_us)
{
	if (destination.last_us == 0 || now_us - destination.last_us >= REPEAT_WINDOW_US)
		return false;
	return level == destination.last_level && strcmp(text, destination.last_text) == 0;
}

static void
submit(enum log_level level, const char *text)
{
	uint64_t now_us = clock_now_us(the_clock());

	if (is_repeated(level, text, now_us)) {
		destination.repeated++;
		return;
	}
	flush_repeated();
	tell_lost();
	write_line(level, text);
	strcpy(destination.last_text, text);
	destination.last_level = level;
	destination.last_us = now_us;
}

void
log_write(enum log_level level, const char *format, ...)
{
	int saved_errno = errno;
	char text[TEXT_SIZE_MAX];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	log_defuse(text);
	pthread_mutex_lock(&mutex);
	submit(level, text);
	pthread_mutex_unlock(&mutex);
	errno = saved_errno;
}

/* Whoever ends the process may have been stopped within log_write(), lock in hand. */
void
log_last_words(const char *text)
{
	char copy[TEXT_SIZE_MAX];
	struct timespec end;

	snprintf(copy, sizeof copy, "%s", text);
	log_defuse(copy);
	clock_gettime(CLOCK_REALTIME, &end);
	end.tv_nsec += LAST_WORDS_MS * 1000000l;
	end.tv_sec += end.tv_nsec / 1000000000;
	end.tv_nsec %= 1000000000;
	if (pthread_mutex_timedlock(&mutex, &end) != 0)
		return;
	submit(LOG_LEVEL_ERROR, copy);
	pthread_mutex_unlock(&mutex);
	log_writer_flush(&writer, LAST_WORDS_MS);
}

static int
open_file(const char *file, int *fd)
{
	return log_open_file(file, FILE_MODE, fd) == 0 ? SYNOD_OK : SYNOD_IO;
}

bool
log_flush(unsigned limit_ms)
{
	return log_writer_flush(&writer, limit_ms);
}

/* ---- in a thread of its own ---- */

static void
on_room(void *context)
{
	(void)context;
	pthread_mutex_lock(&mutex);
	tell_lost();
	pthread_mutex_unlock(&mutex);
}

static void
on_reopened(void *context, int error_number)
{
	(void)context;
	if (error_number == 0)
		log_info("log file reopened");
	else
		log_error("cannot reopen the log file; still writing to the old one: %s",
		          strerror(error_number));
}

int
log_start_thread(void)
{
	static const struct log_writer_handler handler = {on_room, on_reopened, NULL};
	static char room[QUEUE_SIZE];
	struct log_writer_options options = {
		.name = "log",
		.mode = FILE_MODE,
		.room = room,
		.room_size = sizeof room,
		.line_max = LINE_SIZE_MAX,
		.handler = &handler,
	};
	int error;

	pthread_mutex_lock(&mutex);
	options.fd = destination.fd;
	options.file = destination.file;
	error = log_writer_start(&writer, &options);
	if (error == SYNOD_OK)
		destination.fd = -1; /* the writer's now */
	pthread_mutex_unlock(&mutex);
	return error;
}

/* The old file gets the count of what was repeated in it. */
static void
replace_destination(int fd, char *file)
{
	flush_repeated();
	destination.last_us = 0;
	if (destination.fd >= 0)
		close(destination.fd);
	if (destination.file != file)
		free(destination.file);
	destination.fd = fd;
	destination.file = file;
	destination.is_journal = log_is_journal(fd >= 0 ? fd : STDERR_FILENO);
}

int
log_open(const char *file, const char *name, enum log_level level)
{
	char *copy = NULL;
	int fd = -1;

	if (file != NULL) {
		copy = strdup(file);
		if (copy == NULL)
			return SYNOD_NO_MEMORY;
		if (open_file(file, &fd) != SYNOD_OK) {
			int saved_errno = errno;

			free(copy);
			errno = saved_errno;
			return SYNOD_IO;
		}
	}
	pthread_mutex_lock(&mutex);
	replace_destination(fd, copy);
	snprintf(destination.name, sizeof destination.name, "%s", name != NULL ? name : "");
	pthread_mutex_unlock(&mutex);
	log_threshold = level;
	return SYNOD_OK;
}

void
log_use_clock(struct clock *clock)
{
	pthread_mutex_lock(&mutex);
	destination.clock = clock;
	destination.last_us = 0;
	pthread_mutex_unlock(&mutex);
}

int
log_reopen(void)
{
	int error = SYNOD_OK;
	int fd;

	pthread_mutex_lock(&mutex);
	if (log_writer_is_running(&writer)) {
		flush_repeated();
		destination.last_us = 0;
		log_writer_reopen(&writer);
	} else if (destination.file != NULL) {
		error = open_file(destination.file, &fd);
		if (error == SYNOD_OK)
			replace_destination(fd, destination.file);
	}
	pthread_mutex_unlock(&mutex);
	return error;
}

void
log_close(void)
{
	pthread_mutex_lock(&mutex);
	flush_repeated();
	pthread_mutex_unlock(&mutex);
	/* Without the lock: the writer takes it to tell what was lost. */
	if (log_writer_is_running(&writer))
		log_writer_stop(&writer, CLOSE_MS);
	if (log_writer_is_running(&writer))
		return; /* left behind, and still using what it was given */
	pthread_mutex_lock(&mutex);
	replace_destination(-1, NULL);
	destination.name[0] = '\0';
	pthread_mutex_unlock(&mutex);
}

int
log_level_from_name(const char *name, enum log_level *level)
{
	for (unsigned i = 0; i < sizeof level_names / sizeof level_names[0]; i++) {
		if (strcmp(name, level_names[i]) == 0) {
			*level = (enum log_level)i;
			return SYNOD_OK;
		}
	}
	return SYNOD_BAD_ARGUMENT;
}
