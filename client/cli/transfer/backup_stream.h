/*
 * Backups through pipes.  SQLite needs a file that it can seek in, so the backup is kept in a
 * temporary file, and is sent only when it is complete and checked.
 */
#ifndef CLIENT_CLI_BACKUP_STREAM_H
#define CLIENT_CLI_BACKUP_STREAM_H

#include "client/cli/cli.h"

/* Where a backup goes: one of the two is set. */
struct backup_target {
	char *path; /* a regular file, or a new name; never a link.  The caller frees it */
	int stream; /* standard output, a pipe or a character device; else -1 */
};

/*
 * Decide where the backup NAME goes; "-" is standard output.  If it goes to standard output, all
 * that is printed afterwards goes to standard error.  Returns 0, or an exit code after a message.
 */
int backup_target_open(const struct cli *cli, const char *name, struct backup_target *target);

/* Return a template for mkostemp() in the directory for large temporary files, for free(). */
char *backup_temporary_name(void);

/* Copy from the current position of FROM to its end.  Returns 0, or the errno of the failure. */
int backup_stream_copy(int from, int to);

#endif
