/* Where the agent listens for HTTP, HTTPS and DNS, and the certificates of HTTPS. */
#ifndef SERVER_AGENT_LISTENERS_H
#define SERVER_AGENT_LISTENERS_H

#include <stdatomic.h>

#include "server/agent/forward/http_port.h"
#include "server/agent/settings.h"

/* Set the first three fields, and zero the rest. */
struct listeners {
	struct agent_settings *settings;
	struct http_port *http;
	struct dns_relay *dns;
	struct tls *tls;           /* NULL without --https */
	struct transport *https;   /* the same */
	_Atomic int64_t renewal_s; /* from then on, the certificate expires soon */
	atomic_bool has_bad_files; /* at the last reload */
};

/* Read the certificates and the key, at the start or again.  On failure the previous ones stay. */
bool listeners_read_files(struct listeners *listeners, char why[AGENT_WHY_SIZE]);

/* Listen on all addresses, also on those that the host does not have yet.  Fails if it has none of
 * those for HTTP and HTTPS, because no client could then read the agent's status. */
bool listeners_open(struct listeners *listeners, char why[AGENT_WHY_SIZE]);

/* Append a line for each address or certificate that clients cannot use now. */
void listeners_describe(const struct listeners *listeners, struct buffer *text);

#endif
