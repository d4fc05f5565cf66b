/*
 * Enables access control in a new ensemble, with the setting `owner` as its administrator.
 *
 * That takes a replicated write, so every member retries it until there is a quorum.  A marker node
 * makes it happen only once: access control that is disabled later stays so after a restart.
 */
#ifndef SERVER_GATEWAY_AUTH_BOOTSTRAP_H
#define SERVER_GATEWAY_AUTH_BOOTSTRAP_H

#include "server/gateway/gateway.h"

struct auth_bootstrap;

/* The member serves no clients while `awaits_access_control` is set, and the reason is logged.
 * Return NULL, after logging an error, if the thread cannot be started. */
struct auth_bootstrap *auth_bootstrap_start(const struct gateway_options *options,
                                            const char *administrator);
void auth_bootstrap_stop(struct auth_bootstrap *bootstrap);

#endif
