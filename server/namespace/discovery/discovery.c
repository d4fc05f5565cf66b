/* Passes the events of a command to the modules of service discovery, in a fixed order. */
#include "server/namespace/discovery/discovery.h"

#include "server/namespace/discovery/check_tree.h"
#include "server/namespace/discovery/departure.h"
#include "server/namespace/discovery/drain.h"
#include "server/namespace/discovery/host_drain.h"
#include "server/namespace/discovery/loss.h"
#include "server/namespace/discovery/outage.h"
#include "server/namespace/discovery/program_drain.h"
#include "server/namespace/kv/lifecycle.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/error.h"

int
discovery_prepare(struct namespace *namespace, struct slice path, const struct node *node,
                  struct slice data, struct stored_data *stored)
{
	struct buffer *merged = &namespace->discovery.merged;
	int error = SYNOD_OK;

	stored->slice = data;
	if (!check_is_record_path(path))
		return SYNOD_OK;
	buffer_clear(merged);
	if (node != NULL)
		drain_on_set(namespace, node, &data, merged);
	else
		error = drain_on_create(namespace, path, &data, merged);
	return error == SYNOD_OK ? discovery_prepare_registration(namespace, path, data, stored)
	                         : error;
}

int
discovery_prepare_registration(struct namespace *namespace, struct slice path, struct slice data,
                               struct stored_data *stored)
{
	stored->slice = data;
	buffer_clear(&namespace->discovery.drained);
	return host_drain_apply(namespace, path, &stored->slice, &namespace->discovery.drained);
}

int
discovery_prepare_takeover(struct namespace *namespace, const struct node *node, struct slice data,
                           struct stored_data *stored)
{
	program_drain_inherit(namespace, node, &data, &namespace->discovery.merged);
	return discovery_prepare_registration(namespace, node_path(node), data, stored);
}

bool
discovery_is_deregistration(const struct namespace *namespace, const struct operation *operation,
                            const struct node *node)
{
	return departure_is_deregistration(namespace, operation, node);
}

int
discovery_before_delete_below(struct namespace *namespace, struct slice path)
{
	return departure_cancel_below(namespace, path);
}

void
discovery_before_write(struct namespace *namespace, struct slice path, struct slice old,
                       struct slice data)
{
	outage_note_write(namespace, path, old, data);
	program_drain_note_write(namespace, path, old, data);
}

void
discovery_after_write(struct namespace *namespace, const struct node *node)
{
	outage_note_suspect(namespace, node);
}

int
discovery_before_rewrite(struct namespace *namespace, const struct node *node, struct slice data)
{
	discovery_before_write(namespace, node_path(node), node_data(node), data);
	return loss_before_write(namespace, node, data);
}

int
discovery_before_delete(struct namespace *namespace, struct node *parent, struct node *node)
{
	int error = loss_before_delete(namespace, parent, node);

	if (error != SYNOD_OK)
		return error;
	check_tree_note_deletion(namespace, node);
	drain_note_deletion(namespace, node);
	return departure_cancel(namespace, node);
}

void
discovery_on_new_leader(struct namespace *namespace)
{
	namespace->discovery.outages.has_new_leader = true;
}

void
discovery_before_level_change(struct namespace *namespace)
{
	namespace->discovery.outages.reviews_all =
		!level_has(namespace->level, RULE_SERVICE_OUTAGES);
}

int
discovery_settle_deletions(struct namespace *namespace)
{
	int error = program_drain_settle(namespace);

	if (error == SYNOD_OK)
		error = check_tree_settle(namespace);
	return error == SYNOD_OK ? drain_settle(namespace) : error;
}

int
discovery_settle_writes(struct namespace *namespace)
{
	return outage_settle(namespace);
}

void
discovery_fini(struct namespace *namespace)
{
	struct discovery_state *discovery = &namespace->discovery;

	outages_fini(&discovery->outages);
	buffer_fini(&discovery->deleted_records);
	buffer_fini(&discovery->deleted_drains);
	buffer_fini(&discovery->undrained);
	buffer_fini(&discovery->merged);
	buffer_fini(&discovery->drained);
}

int
discovery_expire(struct namespace *namespace, struct slice path)
{
	uint8_t cause = namespace->cause;
	struct node *node, *service;
	int error = node_find_with_parent(namespace, path, &node, &service);

	namespace->cause = CAUSE_EXPIRED;
	if (error == SYNOD_OK)
		error = node_delete(namespace, service, node);
	if (error == SYNOD_OK)
		error = kv_on_deleted(namespace, path, false);
	namespace->cause = cause;
	return error;
}

bool
discovery_is_lost(struct slice path, const struct node_stat *stat)
{
	return loss_is_marked(path, stat);
}
