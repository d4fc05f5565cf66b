/*
 * The DNS gateway: an authoritative server for service names, over UDP and TCP.
 *
 * It serves one domain and does not recurse.  Responses come from the service cache, which also
 * works without a quorum.  query.h lists the names.
 */
#ifndef SERVER_GATEWAY_DNS_DNS_H
#define SERVER_GATEWAY_DNS_DNS_H

#include "server/gateway/gateway.h"

struct dns;

/* Request metrics, by query type and response code. */
extern const struct gateway_counters dns_counters;

/* Return true if TEXT is a valid DOMAIN for dns_open(). */
bool dns_is_domain(const char *text);

/* Serve DOMAIN on ADDRESS, with TTL_S in every record, and at most ADDRESSES_MAX addresses of each
 * family for a service unless it is 0.  With port 0, the system chooses a port. On failure, return
 * SYNOD_IN_USE, SYNOD_BAD_ARGUMENT, SYNOD_IO or SYNOD_NO_MEMORY, and write a message to REASON,
 * which has SIZE bytes. */
int dns_open(const char *address, const char *domain, unsigned ttl_s, unsigned addresses_max,
             const struct gateway_options *options, struct dns **result, char *reason, size_t size);

/* Return the HOST:PORT that the gateway listens on. */
const char *dns_address(const struct dns *dns);

/* Accepts NULL. */
void dns_close(struct dns *dns);

#endif
