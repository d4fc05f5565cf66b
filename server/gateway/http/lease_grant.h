/* Grants leases in the name of an HTTP client. */
#ifndef SERVER_GATEWAY_HTTP_LEASE_GRANT_H
#define SERVER_GATEWAY_HTTP_LEASE_GRANT_H

#include "server/gateway/http/exchange.h"

/* Start synod_lease_grant() as the user of EXCHANGE.  The lease shows the client's address, and
 * NAME or, if that is NULL or empty, the request's User-Agent. */
int exchange_grant_lease(struct exchange *exchange, uint64_t ttl_ms, const char *name,
                         const struct synod_call *call);

#endif
