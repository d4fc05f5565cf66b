/*
 * Renews a certificate without undoing a revocation.
 *
 * This is the only code that signs an existing key of a member or client.  It does so only if the
 * ensemble's revocations show that no certificate for that key is revoked; otherwise it creates a
 * new key.
 */
#ifndef CLIENT_CLI_RENEWAL_H
#define CLIENT_CLI_RENEWAL_H

#include "client/cli/auth/issued.h"
#include "client/cli/auth/revoke.h"
#include "client/cli/util/confirm.h"

struct renewal {
	const char *directory;
	const struct issued_list *issued;
	const struct revoke_list *revoked; /* NULL if they could not be read */
	struct written_files *files;
};

/* Renew the certificate of NAME until END_S, and report the files that changed.  HOSTS replaces a
 * member's hosts unless it is NULL.  Returns 0, or an exit code after a message. */
int renewal_run(const struct renewal *renewal, const char *name, const char *hosts, int64_t end_s);

#endif
