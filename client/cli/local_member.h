/*
 * Defaults from the credentials file of a member on this machine, which only root and the member's
 * user can read.  They apply only if the caller names neither endpoints nor a credentials file.
 *
 * The member's unprivileged user writes that file, and must not gain root's access through it.  So
 * it is read once, it and the PEM files are opened with that user's permissions, and every other
 * setting is ignored.  The address is not restricted: a member can redirect its clients anyway.
 *
 * The access key of a member without TLS is never a default: it is valid only at that member and
 * until its restart, so a command that used it could not fail over.
 */
#ifndef CLIENT_CLI_LOCAL_MEMBER_H
#define CLIENT_CLI_LOCAL_MEMBER_H

#include "client/cli/cli.h"

#define LOCAL_MEMBER_ADDRESS "127.0.0.1:7400" /* the default of the libraries too */

/* The environment variables that override parts of a credentials file.  The list ends with NULL. */
extern const char *const identity_variables[];

/* Read the file.  If it has a certificate and the caller gives no identity, make a copy the value
 * of --credentials; that option still does not count as given.  Call this before any thread starts.
 */
void local_member_find(struct options *options);

/* Return the address of the member that was found, or else the default of synodd. */
const char *local_member_address(void);

#endif
