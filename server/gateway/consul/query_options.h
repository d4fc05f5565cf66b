/* The query parameters and headers that Consul's routes have in common. */
#ifndef SERVER_GATEWAY_CONSUL_QUERY_OPTIONS_H
#define SERVER_GATEWAY_CONSUL_QUERY_OPTIONS_H

#include "server/gateway/consul/consul.h"

/* Validate the parameters of EXCHANGE against DECLARED, its route's list in consul.def, and remove
 * those that the handler must not see.  Return false if the request has been refused. */
bool query_options_check(struct exchange *exchange, const char *declared);

#endif
