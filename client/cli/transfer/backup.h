/* What the commands that read a backup share. */
#ifndef CLIENT_CLI_BACKUP_H
#define CLIENT_CLI_BACKUP_H

#include "client/cli/cli.h"

/* Call USE with the file NAME or, if that is "-", with a temporary copy of standard input.  Both
 * functions return an exit code. */
int backup_with_file(struct cli *cli, const char *name, int (*use)(struct cli *, const char *file));

#endif
