/* Entries of the catalog index as the sources of the fields of Consul's objects. */
#ifndef SERVER_GATEWAY_CONSUL_CATALOG_VALUES_H
#define SERVER_GATEWAY_CONSUL_CATALOG_VALUES_H

#include "server/gateway/catalog/grant.h"
#include "server/gateway/catalog/members.h"
#include "server/gateway/consul/filter/fields.h"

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

/* The same for a row of consul_collect_nodes(), which saves the search if that is the record. */
struct consul_node consul_node_of_witness(const struct catalog_view *view,
                                          const struct catalog_grant *grant,
                                          const struct catalog_instance *witness);

/* Return the value of KEY in the metadata of NODE, or NULL. */
const char *consul_node_meta(const struct consul_node *node, const char *key);

/* One object of a response.  Set what its subject needs, and zero the rest. */
struct consul_row {
	struct field_source source; /* private */
	enum filter_subject subject;
	bool is_agent_form; /* that of /v1/agent */
	const struct catalog_view *view;
	const struct catalog_grant *grant;
	const char *datacenter;
	const struct catalog_instance *instance;
	const struct catalog_check *check;
	struct consul_node node; /* without a name: that of `instance`, looked up when needed */
	struct buffer text;      /* private: the latest value that had to be composed */
};

/* The `get` of a row's source.  Free the row's `text` afterwards. */
struct field_value consul_row_value(struct field_source *source, enum field_id id);

bool consul_row_matches(struct consul_row row, const struct consul_filter *filter);

/* Return true if ?passing selects INSTANCE: every check in its health entry is passing. */
bool consul_is_passing(const struct catalog_view *view, const struct catalog_instance *instance);

#endif
