/* Evaluates the addresses in Consul's files. */
#ifndef SERVER_AGENT_CONFIG_ADDRESS_TEMPLATE_H
#define SERVER_AGENT_CONFIG_ADDRESS_TEMPLATE_H

#include "shared/protocol/hosts.h"

/* Store the IP address for TEXT, which is one, or `{{ GetPrivateIP }}`, or
 * `{{ GetInterfaceIP "REGEX" }}`.  Returns NULL, or a static text that says why there is none. */
const char *address_template_evaluate(const char *text, char ip[HOST_IP_SIZE]);

#endif
