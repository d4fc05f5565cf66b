/* Starts and stops all gateways of a member. */
#ifndef SERVER_DAEMON_GATEWAYS_H
#define SERVER_DAEMON_GATEWAYS_H

#include "server/gateway/gateway.h"

#define GATEWAYS_MAX 8

struct gateways {
	struct catalog_index *catalog;
	void *running[GATEWAYS_MAX]; /* by row of the table; NULL: turned off */
	const struct gateway_counters *counters[GATEWAYS_MAX * GATEWAY_COUNTERS_MAX + 1];
};

/* Start the gateways that CONFIG enables; `counters` of OPTIONS is ignored.  On failure, write the
 * reason to WHY.  Call gateways_close() in either case.  While there is no member yet
 * (READINESS_EMPTY), only HTTP starts, for the health probes. */
int gateways_open(struct gateways *gateways, const struct config *config,
                  const struct gateway_options *options, char *why, size_t size);
void gateways_close(struct gateways *gateways);

#endif
