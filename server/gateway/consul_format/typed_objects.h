/*
 * The JSON objects of a record that responses include as a whole.
 *
 * Clients decode a listing into typed structures, and reject all of it for one value of the wrong
 * type.  So only values with Consul's types pass, whichever client wrote the record.  Each function
 * accepts any JSON or NULL, and returns a new object, which may be empty.
 */
#ifndef SERVER_GATEWAY_CONSUL_FORMAT_TYPED_OBJECTS_H
#define SERVER_GATEWAY_CONSUL_FORMAT_TYPED_OBJECTS_H

#include <cjson/cJSON.h>
#include <stdbool.h>

#include "shared/protocol/hosts.h"

/* Copy the known fields of a check's Definition that are set.  Unless INVALID is NULL, store the
 * name of a field that has the wrong type there, or NULL. */
cJSON *consul_typed_definition(const cJSON *definition, const char **invalid);

/* Copy the TaggedAddresses of a node or of a service. */
cJSON *consul_typed_addresses(const cJSON *addresses, bool is_node);

/* ADDRESSES is the text of such a copy.  Store its lan_ipv4 or lan_ipv6 address in IP, or "" if it
 * has none that could be an IP address, and return IP. */
const char *consul_lan_address(const char *addresses, bool is_ipv6, char ip[HOST_IP_SIZE]);

#endif
