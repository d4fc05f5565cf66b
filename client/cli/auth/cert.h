/* What the files of `synod cert` share. */
#ifndef CLIENT_CLI_CERT_H
#define CLIENT_CLI_CERT_H

#include "client/cli/auth/revoke.h"

#define CERT_DAY_S  INT64_C(86400)
#define CERT_SOON_S (30 * CERT_DAY_S)

/* Check the options that several subcommands take.  Returns 0 or EXIT_USAGE. */
int cert_check_options(struct cli *cli);

/* Return --dir, or the default. */
const char *cert_directory(const struct cli *cli);

/* Return --days, or the default. */
unsigned cert_days(const struct cli *cli);

/* Return the credentials file of DIRECTORY's administrator if the user has named no credentials,
 * otherwise NULL.  The caller frees it. */
char *cert_fallback_credentials(const struct cli *cli, const char *directory);

/* Read the revocations into LIST, which the caller has zeroed.  Warns and returns false if the
 * ensemble does not respond at once. */
bool cert_find_revoked(struct cli *cli, struct revoke_list *list);

#endif
