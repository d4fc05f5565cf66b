/*
 * The hosts that Consul sessions depend on, and the signs of life that this member has had from
 * them (consul/session/renewals.h).
 *
 * There is one table per process, and any thread may use it.  Only sessions add to it, so
 * heartbeats need no credentials.
 */
#ifndef SERVER_GATEWAY_CATALOG_HEARTBEATS_H
#define SERVER_GATEWAY_CATALOG_HEARTBEATS_H

#include <stdbool.h>
#include <stdint.h>

/* HOST is an address or the name of a node, in any letter case.  Each watch needs one unwatch. */
void heartbeats_watch(const char *host);
void heartbeats_unwatch(const char *host);
bool heartbeats_is_watched(const char *host);

/* Count a heartbeat for the address IP and for its node, if they are watched. */
void heartbeats_add(const char *ip);
uint64_t heartbeats_count(const char *host);

#endif
