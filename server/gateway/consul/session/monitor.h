/* Ends the sessions whose checks fail, and keeps those without a TTL alive. */
#ifndef SERVER_GATEWAY_CONSUL_SESSION_MONITOR_H
#define SERVER_GATEWAY_CONSUL_SESSION_MONITOR_H

#include "server/gateway/gateway.h"

struct session_monitor;

/* Start the monitor's thread.  Return SYNOD_OK or SYNOD_NO_MEMORY. */
int session_monitor_open(const struct gateway_options *options, struct session_monitor **result);
void session_monitor_close(struct session_monitor *monitor);

#endif
