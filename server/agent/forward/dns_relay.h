/* Forwards DNS queries unchanged, over the protocol on which they arrived. */
#ifndef SERVER_AGENT_FORWARD_DNS_RELAY_H
#define SERVER_AGENT_FORWARD_DNS_RELAY_H

#include "server/agent/forward/agent.h"
#include "server/gateway/dns/port.h"

/* Set the first two fields, and zero the rest. */
struct dns_relay {
	struct agent *agent;
	unsigned queries_max; /* in flight; each has a socket */
	struct dns_port port; /* call dns_port_turn() for it */
	LIST_HEAD(, relayed_query) queries;
	unsigned query_count;
};

bool dns_relay_open(struct dns_relay *relay, const char *address, char why[AGENT_WHY_SIZE]);
/* Close an open relay, once the loop is closing. */
void dns_relay_close(struct dns_relay *relay);

#endif
