/*
 * Maps the names and IDs of Consul's API to names of nodes below /services.
 *
 * The results are stored, and the state machine finds node records by them, so they must never
 * change.  This folder is not part of libsynod, which does not link libsodium.
 */
#ifndef SHARED_CONSUL_NAMES_H
#define SHARED_CONSUL_NAMES_H

#include "shared/protocol/hosts.h"

#define CONSUL_NAME_SIZE 64 /* of the names below, including the terminating zero */

/* Store the name of the node below /services that holds SERVICE.  That is SERVICE itself if it has
 * 1 to 63 letters, digits, '.', '_' or '-', and otherwise a readable prefix and a hash. */
void consul_service_directory(const char *service, char name[CONSUL_NAME_SIZE]);

/* Store the name of the record of the service ID on NODE: a readable prefix and a hash. */
void consul_instance_name(const char *node, const char *id, char name[CONSUL_NAME_SIZE]);

/* Store the name of the record of NODE.  Node names match in any letter case. */
void consul_node_record_name(const char *node, char name[CONSUL_NAME_SIZE]);

/* Store the name of the alias of ADDRESS (hosts.h).  Returns false if it is NULL or no IP address.
 */
bool consul_alias_name(const char *address, char name[CONSUL_NAME_SIZE]);

#endif
