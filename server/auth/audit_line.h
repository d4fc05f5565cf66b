/*
 * The format of the audit log: one JSON object per line, which starts with the time and the member.
 */
#ifndef SERVER_AUTH_AUDIT_LINE_H
#define SERVER_AUTH_AUDIT_LINE_H

#include "shared/base/json_writer.h"

/* An upper bound on the size of a line, including its line feed. */
#define AUDIT_LINE_MAX 20480 /* escapes can triple the size of a path */

/* Initialize LINE and write {"time":"2026-12-24T01:12:37.004Z","member":"NAME".  The caller adds
 * the other fields, and frees LINE with json_fini(). */
void audit_line_begin(struct json_writer *line, uint64_t wall_ms, const char *member);

/* Close the object and append the line feed. */
void audit_line_end(struct json_writer *line);

#endif
