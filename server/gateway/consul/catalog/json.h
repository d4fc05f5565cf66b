/* Writes entries of the catalog index as the JSON objects of Consul's responses. */
#ifndef SERVER_GATEWAY_CONSUL_CATALOG_JSON_H
#define SERVER_GATEWAY_CONSUL_CATALOG_JSON_H

#include "server/gateway/consul/catalog/values.h"
#include "shared/base/json_writer.h"

/* In all of these, KEY is the object's name, or NULL inside an array.  The agent's form of an
 * object is that of /v1/agent. */
void consul_write_row(struct json_writer *json, const char *key, struct consul_row row);
void consul_write_node_meta(struct json_writer *json, const char *key,
                            const struct consul_node *node);
void consul_write_node(struct json_writer *json, const char *key, const struct consul_node *node,
                       const char *datacenter);
void consul_write_service(struct json_writer *json, const char *key,
                          const struct catalog_instance *instance, bool is_agent_form);
void consul_write_check(struct json_writer *json, const char *key,
                        const struct catalog_check *check, bool is_agent_form);

#endif
