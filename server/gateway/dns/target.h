/* What DNS may publish of the catalog's instances and nodes, and with which address and weight. */
#ifndef SERVER_GATEWAY_DNS_TARGET_H
#define SERVER_GATEWAY_DNS_TARGET_H

#include "server/gateway/catalog/members.h"
#include "server/gateway/catalog/selection.h"
#include "server/gateway/dns/name.h"

#define DNS_RIGHTS (ACCESS_READ | ACCESS_WATCH) /* that a lookup needs on a service */

struct dns_source {
	const struct dns_zone *zone;
	const struct catalog_view *view;
	const struct catalog_grant *grant; /* of the user "dns" */
	bool only_passing;                 /* a service omits its instances that have a warning */
};

/* Return true if ENTRY has records, whatever its state.  Consul's services need no port. */
bool dns_is_visible(const struct dns_source *source, const struct catalog_instance *entry);

/* Return the entry that has the `node_address` of the node NAME, or NULL if none is visible. */
const struct catalog_instance *dns_find_node(const struct dns_source *source, const char *name);

/* Return true if the name of a visible node ends with a dot and LABELS, and is no IP address. */
bool dns_has_node_below(const struct dns_source *source, const char *labels);

/* Return the name of a visible node at ADDRESS, or NULL.  Native instances make no such node. */
const char *dns_find_node_at(const struct dns_source *source,
                             const struct catalog_address *address);

/* Return the IP address or host name of the instance ENTRY in a response about NAME. */
const char *dns_host_of(const struct dns_source *source, const struct dns_name *name,
                        const struct catalog_instance *entry);

/* Return the address of SIZE bytes of ENTRY: its HOST, or else its tagged LAN address, if any. */
struct dns_ip dns_ip_of(const struct catalog_instance *entry, const char *host, size_t size);

/* Return the weight that Consul's API shows for the state of ENTRY.  Beside native instances, a
 * registration without Weights has their default instead. */
unsigned dns_weight_of(const struct dns_source *source, const struct catalog_instance *entry,
                       bool is_beside_native);

/* Return true if ENTRY has an address that a record can hold. */
bool dns_can_use(const struct catalog_instance *entry);

/* Return the query for SERVICE, which may be NULL.  An instance that DNS cannot use does not count
 * as healthy. */
struct instance_query dns_query_of(const struct catalog_view *view,
                                   const struct catalog_service *service,
                                   const struct synod_filter *filter);

#endif
