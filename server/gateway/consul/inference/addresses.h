/* Private to this folder: what the address of an instance says about a client. */
#ifndef SERVER_GATEWAY_CONSUL_INFERENCE_ADDRESSES_H
#define SERVER_GATEWAY_CONSUL_INFERENCE_ADDRESSES_H

#include "server/gateway/consul/inference/inference.h"

/* Return true if CLIENT is a container, and INSTANCE publishes the address of another one.  They
 * share a host, but not such an instance. */
bool inference_is_of_other_container(const struct agent_client *client,
                                     const struct catalog_instance *instance);

#endif
