/* Applies client/record/host_selection.h to the catalog. */
#ifndef SERVER_GATEWAY_CATALOG_HOST_DRAIN_H
#define SERVER_GATEWAY_CATALOG_HOST_DRAIN_H

#include "client/record/host_record.h"
#include "server/gateway/catalog/grant.h"

/* All zero is empty. */
struct drained_hosts {
	struct host_identity *items; /* own their strings; the named host comes first */
	size_t count, capacity;
};

/* Add the hosts that a drain of NAME covers to HOSTS; none if there is no such host.  Of the other
 * nodes with that address, only those count that GRANT lets the user see. */
void catalog_select_hosts(const struct catalog_view *view, const struct catalog_grant *grant,
                          const char *name, struct drained_hosts *hosts);

void drained_hosts_fini(struct drained_hosts *hosts);

#endif
