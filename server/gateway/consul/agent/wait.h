/* The blocking query of /v1/agent/service/ID, which waits on ?hash= instead of an index. */
#ifndef SERVER_GATEWAY_CONSUL_AGENT_WAIT_H
#define SERVER_GATEWAY_CONSUL_AGENT_WAIT_H

#include "server/gateway/catalog/entry.h"
#include "server/gateway/consul/consul.h"

/* Run the handler again when the record of INSTANCE changes, or when ?wait= has passed.  Return
 * false if the caller must respond now, and true if it must leave EXCHANGE alone. */
bool agent_wait(struct exchange *exchange, const struct catalog_instance *instance);

#endif
