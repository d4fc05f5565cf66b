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

/* The shortest period after which an agent deregisters a critical instance.  It keeps the real one
 * to itself. */
static constexpr uint64_t AGENT_PERIOD_MS = 60'000;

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

/* ---- records ---- */

/* Return the member NAME of OBJECT, or 0 unless it is a natural number of at most 18 digits. */
static uint64_t
number_of(struct slice object, const char *name)
{
	struct slice text = json_span_member(object, name);
	uint64_t number = 0;

	for (size_t i = 0; i < text.size; i++) {
		if (i == 18 || text.bytes[i] < '0' || text.bytes[i] > '9')
			return 0;
		number = number * 10 + (text.bytes[i] - '0');
	}
	return number;
}

/* A quarter of the period is left as a margin, because "since_ms" is from another clock. */
static bool
has_long_failed(const struct namespace *namespace, struct slice check)
{
	uint64_t period_ms = number_of(check, "deregister_after_ms");

	if (period_ms == 0 || period_ms > AGENT_PERIOD_MS)
		period_ms = AGENT_PERIOD_MS;
	return json_span_has(check, "status", "critical") &&
	       !json_span_has(check, "id", HOST_CHECK_ID) &&
	       number_of(check, "since_ms") + period_ms / 4 * 3 <= namespace->wall_ms;
}

static bool
has_failed(const struct namespace *namespace, struct slice record)
{
	struct json_items checks = json_items_of(json_span_member(record, "checks"), '[');

	while (json_items_next(&checks))
		if (has_long_failed(namespace, checks.value))
			return !record_scan_is_draining(record); /* it was stopped on purpose */
	return slice_equal(json_span_member(json_span_member(record, "sharing"), "failed"),
	                   slice_of("true"));
}

/* ---- the mark ---- */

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
	                namespace->cause == CAUSE_EXPIRED ||
	                        has_failed(namespace, node_data(node)));
}
