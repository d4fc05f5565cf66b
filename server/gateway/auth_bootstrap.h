/*
 * The bootstrap: closes an ensemble that is new, and says who administers it.
 *
 * That stands in nodes, which only a majority can write: so it is tried until there is one, at
 * every member.  It is done once: a node of its own says so, and whoever opens the ensemble later
 * finds it open after the next start, too.
 */
#ifndef SERVER_GATEWAY_AUTH_BOOTSTRAP_H
#define SERVER_GATEWAY_AUTH_BOOTSTRAP_H

#include "server/gateway/gateway.h"

struct auth_bootstrap;

/* The member serves no clients while *IS_PENDING is set, and the log says what it waits for.
 * Returns NULL if there is no thread for it, which the log says too. */
struct auth_bootstrap *auth_bootstrap_start(const struct gateway_options *options,
                                            const char *administrator);
void auth_bootstrap_stop(struct auth_bootstrap *bootstrap);

#endif
