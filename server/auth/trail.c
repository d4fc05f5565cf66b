/* Lines of the audit trail on their way to a file or to the system's log. */
#include "server/auth/trail.h"

#include <errno.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/auth/audit_line.h"
#include "server/base/log.h"
#include "server/base/log_writer.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"

#define ROOM_SIZE (4u << 20)
#define CLOSE_MS  1000
#define FLUSH_MS  250

/* RFC 3164: facility 10, for what concerns security and is private, and severity 6,
 * informational. */
#define PRIORITY "<86>"

struct trail {
	struct log_writer writer;
	char *file; /* NULL: the system's log */
	char member[64];
	struct sockaddr_un syslog;
	int socket; /* the thread's; -1: not connected */
	char *room;
};

/* ---- the system's log ---- */

/* It may have been started anew since the last line. */
static int
connect_syslog(struct trail *trail)
{
	int error_number;

	if (trail->socket >= 0)
		close(trail->socket);
	trail->socket = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (trail->socket < 0)
		return errno;
	if (connect(trail->socket, (const struct sockaddr *)&trail->syslog, sizeof trail->syslog) ==
	    0)
		return 0;
	error_number = errno;
	close(trail->socket);
	trail->socket = -1;
	return error_number;
}

static int
send_once(struct trail *trail, const char *line, size_t size)
{
	char message[AUDIT_LINE_MAX + 128];
	int head = snprintf(message, sizeof message, PRIORITY "synodd[%d]: ", (int)getpid());

	memcpy(message + head, line, size);
	while (send(trail->socket, message, (size_t)head + size, MSG_NOSIGNAL) < 0)
		if (errno != EINTR)
			return errno;
	return 0;
}

static int
send_line(struct trail *trail, const char *line, size_t size)
{
	int error_number = trail->socket >= 0 ? send_once(trail, line, size) : ENOTCONN;

	if (error_number != 0)
		error_number = connect_syslog(trail);
	else
		return 0;
	return error_number != 0 ? error_number : send_once(trail, line, size);
}

static int
write_syslog(void *context, const char *lines, size_t size, size_t *wrote)
{
	struct trail *trail = context;

	*wrote = 0;
	while (*wrote < size) {
		const char *line = lines + *wrote;
		const char *end = memchr(line, '\n', size - *wrote);
		int error_number = send_line(trail, line, (size_t)(end - line));

		if (error_number != 0)
			return error_number;
		*wrote += (size_t)(end - line) + 1;
	}
	return 0;
}

/* ---- lines of its own ---- */

static void
begin_line(const struct trail *trail, struct json_writer *line, const char *action)
{
	audit_line_begin(line, clock_wall_ms(clock_real()), trail->member);
	json_string(line, "action", action);
}

static void
end_line(struct trail *trail, struct json_writer *line)
{
	audit_line_end(line);
	/* An oversized line is counted as lost. */
	log_writer_put(&trail->writer, (const char *)line->text.bytes,
	               line->text.failed ? SIZE_MAX : line->text.size);
	json_fini(line);
}

static void
say(struct trail *trail, const char *action)
{
	struct json_writer line;

	begin_line(trail, &line, action);
	end_line(trail, &line);
}

static void
tell_lost(struct trail *trail)
{
	struct json_writer line;
	int reason;
	unsigned lost = log_writer_take_lost(&trail->writer, &reason);

	if (lost == 0)
		return;
	begin_line(trail, &line, "left_out");
	json_number(&line, "count", lost);
	json_string(&line, "reason", reason ? strerror(reason) : "the audit log queue was full");
	end_line(trail, &line);
}

static void
on_room(void *context)
{
	tell_lost(context);
}

static void
on_reopened(void *context, int error_number)
{
	const struct trail *trail = context;

	if (error_number != 0)
		log_error("cannot reopen the audit log, still writing to the old file: %s: %s",
		          trail->file, strerror(error_number));
}

/* ---- opening and closing ---- */

static int
start(struct trail *trail, int fd)
{
	static const struct log_writer_handler to_file = {on_room, on_reopened, NULL};
	static const struct log_writer_handler to_syslog = {on_room, on_reopened, write_syslog};
	const struct log_writer_options options = {
		.name = "audit",
		.fd = fd,
		.file = trail->file,
		.mode = 0600,
		.room = trail->room,
		.room_size = ROOM_SIZE,
		.line_max = AUDIT_LINE_MAX,
		.handler = trail->file != NULL ? &to_file : &to_syslog,
		.context = trail,
	};

	return log_writer_start(&trail->writer, &options);
}

static void
trail_free(struct trail *trail)
{
	if (trail->socket >= 0)
		close(trail->socket);
	free(trail->file);
	free(trail->room);
	free(trail);
}

static int
open_destination(struct trail *trail, const char *syslog, int *fd, char *why)
{
	int error_number;

	*fd = -1;
	if (trail->file != NULL) {
		error_number = log_open_file(trail->file, 0600, fd);
	} else {
		trail->syslog.sun_family = AF_UNIX;
		snprintf(trail->syslog.sun_path, sizeof trail->syslog.sun_path, "%s", syslog);
		error_number = connect_syslog(trail);
	}
	if (error_number == 0)
		return SYNOD_OK;
	snprintf(why, TRAIL_WHY_SIZE, "cannot write the audit log to %.300s: %s",
	         trail->file != NULL ? trail->file : syslog, strerror(error_number));
	return SYNOD_IO;
}

int
trail_check_syslog(const char *syslog, char *why)
{
	struct trail *trail = calloc(1, sizeof *trail);
	int error, fd;

	snprintf(why, TRAIL_WHY_SIZE, "out of memory for the audit log");
	if (trail == NULL)
		return SYNOD_NO_MEMORY;
	trail->socket = -1;
	error = open_destination(trail, syslog, &fd, why);
	trail_free(trail);
	return error;
}

int
trail_open(const char *file, const char *syslog, const char *member, struct trail **out, char *why)
{
	struct trail *trail = calloc(1, sizeof *trail);
	int error, fd = -1;

	snprintf(why, TRAIL_WHY_SIZE, "out of memory for the audit log");
	if (trail == NULL)
		return SYNOD_NO_MEMORY;
	trail->socket = -1;
	trail->file = file != NULL ? strdup(file) : NULL;
	trail->room = malloc(ROOM_SIZE);
	snprintf(trail->member, sizeof trail->member, "%s", member);
	error = trail->room == NULL || (file != NULL && trail->file == NULL)
	                ? SYNOD_NO_MEMORY
	                : open_destination(trail, syslog, &fd, why);
	if (error == SYNOD_OK)
		error = start(trail, fd);
	if (error != SYNOD_OK) {
		if (fd >= 0)
			close(fd);
		trail_free(trail);
		return error;
	}
	say(trail, "begin");
	*out = trail;
	return SYNOD_OK;
}

void
trail_put(void *context, const char *line, size_t size)
{
	struct trail *trail = context;

	tell_lost(trail);
	/* What is longer than any line is counted as lost. */
	log_writer_put(&trail->writer, line, line != NULL ? size : SIZE_MAX);
}

void
trail_reopen(struct trail *trail)
{
	if (trail != NULL)
		log_writer_reopen(&trail->writer);
}

void
trail_flush(struct trail *trail)
{
	if (trail != NULL)
		log_writer_flush(&trail->writer, FLUSH_MS);
}

void
trail_close(struct trail *trail)
{
	if (trail == NULL)
		return;
	tell_lost(trail);
	say(trail, "end");
	log_writer_stop(&trail->writer, CLOSE_MS);
	/* One that is left behind still uses all this. */
	if (!log_writer_is_running(&trail->writer))
		trail_free(trail);
}
