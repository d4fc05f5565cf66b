/* How members describe themselves to Consul's clients. */
#ifndef SERVER_GATEWAY_CONSUL_SELF_H
#define SERVER_GATEWAY_CONSUL_SELF_H

#include "server/gateway/consul/consul.h"

/* Clients detect features by this version.  It is the lowest that Nomad accepts; with a higher one
 * they would expect features that Synod does not have. */
#define CONSUL_VERSION "1.8.0"

/* Write MEMBER as the object NAME, which is NULL inside an array. */
void consul_write_member(const struct exchange *exchange, struct json_writer *writer,
                         const char *name, const struct synod_member *member);

/* Write the agent that has the node RECORD as an element of an array. */
struct catalog_instance;
void consul_write_agent(const struct exchange *exchange, struct json_writer *writer,
                        const struct catalog_instance *record);

#endif
