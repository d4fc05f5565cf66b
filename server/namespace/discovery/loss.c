/* Marks the services whose instances have failed; loss.h has the rules. */
#include "server/namespace/discovery/loss.h"

#include "server/namespace/discovery/outage.h"
#include "server/namespace/discovery/record_scan.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"
#include "shared/base/json_span.h"
#include "shared/protocol/hosts.h"
#include "shared/protocol/lost_service.h"
#include "shared/protocol/path.h"

/* ZooKeeper's clients create a service as a container or as a persistent node. */
static bool
is_service(struct slice path, const struct node_stat *stat)
{
	return (stat->kind == NODE_SERVICE || stat->kind == NODE_CONTAINER ||
	        stat->kind == NODE_PERSISTENT) &&
	       path_is_within(path, slice_of(SERVICES_PATH)) && path_depth(path) == 2 &&
	       !slice_equal(path, slice_of(HOSTS_PATH));
}

bool
loss_is_marked(struct slice path, const struct node_stat *stat)
{
	return stat->token == SERVICE_LOST && is_service(path, stat);
}

static bool
has_failed(struct slice record)
{
	return slice_equal(json_span_member(json_span_member(record, "sharing"), "failed"),
	                   slice_of("true"));
}

static bool
is_instance(const struct namespace *namespace, const struct node *parent, const struct node *node)
{
	return is_service(node_path(parent), &parent->stat) &&
	       (parent->stat.kind == NODE_SERVICE || outage_is_instance(namespace, node));
}

/* SERVICE has a child, so it has no expiry time that would have to change. */
static int
set_mark(struct namespace *namespace, struct node *service, bool is_lost)
{
	if (is_lost == (service->stat.token == SERVICE_LOST))
		return SYNOD_OK;
	if (is_lost) {
		struct node *services;
		int error = node_find(namespace, slice_of(SERVICES_PATH), &services);

		if (error != SYNOD_OK || services->stat.children > SERVICES_MONITORED_MAX)
			return error;
	}
	node_begin_change(namespace, service);
	service->stat.token = is_lost ? SERVICE_LOST : 0;
	node_end_change(namespace, service);
	return SYNOD_OK;
}

int
loss_before_write(struct namespace *namespace, const struct node *node, struct slice data)
{
	struct node *parent;
	int error;

	if (!level_has(namespace->level, RULE_LOST_SERVICES) ||
	    !check_is_record_path(node_path(node)) || !record_scan_is_dormant(data) ||
	    record_scan_is_dormant(node_data(node)))
		return SYNOD_OK;
	error = node_find(namespace, path_parent(node_path(node)), &parent);
	if (error != SYNOD_OK || !is_instance(namespace, parent, node))
		return error;
	return set_mark(namespace, parent, true);
}

int
loss_before_delete(struct namespace *namespace, struct node *parent, const struct node *node)
{
	if (!level_has(namespace->level, RULE_LOST_SERVICES) ||
	    !is_instance(namespace, parent, node) || record_scan_is_dormant(node_data(node)))
		return SYNOD_OK;
	return set_mark(namespace, parent,
	                namespace->cause == CAUSE_EXPIRED || has_failed(node_data(node)));
}
