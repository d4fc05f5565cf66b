/*
 * A credentials file for programs on the member's own machine, such as the scheduled backup.  It is
 * written at every start to the path in SYNODD_CREDENTIALS_FILE, so it follows the configuration.
 * It contains no secret: it names the member's certificate and key or, without TLS, its access key.
 */
#ifndef SERVER_DAEMON_LOCAL_CREDENTIALS_H
#define SERVER_DAEMON_LOCAL_CREDENTIALS_H

#include "server/config/config.h"

/* ADDRESS is where the member listens for clients.  A failure is logged. */
void local_credentials_write(const struct config *config, const char *address);

#endif
