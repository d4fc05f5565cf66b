/* Begins and ends the lines of the audit log. */
#include "server/auth/audit_line.h"

#include <stdio.h>
#include <time.h>

void
audit_line_begin(struct json_writer *line, uint64_t wall_ms, const char *member)
{
	time_t seconds = (time_t)(wall_ms / 1000);
	char text[32];
	struct tm utc;
	size_t size;

	gmtime_r(&seconds, &utc);
	size = strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &utc);
	snprintf(text + size, sizeof text - size, ".%03uZ", (unsigned)(wall_ms % 1000));
	*line = (struct json_writer){.escapes_invisible = true};
	json_open(line, NULL, '{');
	json_string(line, "time", text);
	json_string(line, "member", member);
}

void
audit_line_end(struct json_writer *line)
{
	json_close(line, '}');
	buffer_append(&line->text, "\n", 1);
}
