/* Writes entries of the catalog index as the JSON objects of Consul's responses. */
#ifndef SERVER_GATEWAY_CONSUL_CATALOG_JSON_H
#define SERVER_GATEWAY_CONSUL_CATALOG_JSON_H

#include "server/gateway/catalog/grant.h"
#include "server/gateway/catalog/members.h"
#include "shared/base/json_writer.h"

/* The node of an instance.  Its attributes come from its record, or else from the instance. */
struct consul_node {
	const char *name, *address;
	const struct catalog_instance *source; /* the record or the instance */
	const struct catalog_instance *record; /* or NULL */
	const struct catalog_member *member;   /* or NULL */
};

/* A record that an ACL hides from GRANT counts as absent.  GRANT may be NULL. */
struct consul_node consul_node_of(const struct catalog_view *view,
                                  const struct catalog_grant *grant,
                                  const struct catalog_instance *instance);

/* Return the value of KEY in the metadata of NODE, or NULL. */
const char *consul_node_meta(const struct consul_node *node, const char *key);

/* In all of these, KEY is the object's name, or NULL inside an array.  The agent's form of an
 * object is that of /v1/agent. */
void consul_write_node_meta(struct json_writer *json, const char *key,
                            const struct consul_node *node);
void consul_write_node(struct json_writer *json, const char *key, const struct consul_node *node,
                       const char *datacenter);
void consul_write_service(struct json_writer *json, const char *key,
                          const struct catalog_instance *instance, bool is_agent_form);
void consul_write_check(struct json_writer *json, const char *key,
                        const struct catalog_check *check, bool is_agent_form);

/* Write an element of /v1/catalog/service, or of /v1/health/service. */
void consul_write_catalog_entry(struct json_writer *json, const struct catalog_view *view,
                                const struct catalog_grant *grant,
                                const struct catalog_instance *instance, const char *datacenter);
void consul_write_health_entry(struct json_writer *json, const struct catalog_view *view,
                               const struct catalog_grant *grant,
                               const struct catalog_instance *instance, const char *datacenter);

/* Return true if ?passing selects INSTANCE: every check in its health entry is passing. */
bool consul_is_passing(const struct catalog_view *view, const struct catalog_instance *instance);

#endif
