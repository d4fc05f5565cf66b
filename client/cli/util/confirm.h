/* The output of every command that changes something: JSON with --json, and otherwise text. */
#ifndef CLIENT_CLI_CONFIRM_H
#define CLIENT_CLI_CONFIRM_H

#include "client/cli/cli.h"
#include "client/cli/util/json.h"

/* With --json, close and print JSON, which is from json_begin().  Otherwise print the line FORMAT,
 * unless it is NULL or the command is quiet.  Frees JSON, and returns true if the caller should
 * print the rest of its text. */
bool confirm(const struct cli *cli, struct json_writer *json, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* The same for a result that the user needs, such as a new id: --quiet does not suppress it. */
bool confirm_result(const struct cli *cli, struct json_writer *json, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Confirm with {"done":true} or the line FORMAT if CODE is 0.  Returns CODE. */
int confirm_done(const struct cli *cli, int code, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* The files that a command has written: a line for each at once, or {"files":[...]} at the end. */
struct written_files {
	const struct cli *cli;
	struct json_writer json;
	size_t count;
};

struct written_files written_files_begin(const struct cli *cli);

/* LINE is PATH as the text shows it. */
void written_files_add(struct written_files *files, const char *path, const char *line);

/* Returns CODE.  A command that fails still names the files that it has written. */
int written_files_end(struct written_files *files, int code);

#endif
