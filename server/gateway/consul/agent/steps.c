/* The steps that the requests of /v1/agent and /v1/catalog share. */
#include "server/gateway/consul/agent/steps.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/consul/agent/lookup.h"
#include "server/gateway/consul/filter/filter.h"
#include "server/gateway/consul/inference/inference.h"
#include "server/gateway/consul/legacy/legacy.h"
#include "shared/base/error.h"

bool
agent_parse_flag(const struct exchange *exchange, const char *name, bool *value)
{
	const char *text = exchange_parameter(exchange, name);

	return text != NULL && consul_parse_boolean(text, value);
}

/* ---- services ---- */

static int
remove_instance(struct agent_request *request, const struct agent_step *step,
                struct instance_record *record, char *why)
{
	(void)request;
	(void)step;
	return record->exists ? instance_record_deregister(record, why) : SYNOD_OK;
}

/* The record may have been registered again since the view. */
static int
remove_if_same_host(struct agent_request *request, const struct agent_step *step,
                    struct instance_record *record, char *why)
{
	(void)request;
	return agent_record_has_host(record, step->id) ? instance_record_deregister(record, why)
	                                               : SYNOD_OK;
}

static int
remove_failed_if_same_host(struct agent_request *, const struct agent_step *step,
                           struct instance_record *record, char *why)
{
	return agent_record_has_host(record, step->id)
	               ? instance_record_deregister_failed(record, why)
	               : SYNOD_OK;
}

void
agent_plan_privileged_removal(struct agent_request *request, const struct catalog_instance *entry)
{
	agent_add_step_on(request, entry, remove_if_same_host, entry->host)->is_privileged = true;
}

void
agent_plan_failed_removal(struct agent_request *request, const struct catalog_instance *entry)
{
	agent_add_step_on(request, entry, remove_failed_if_same_host, entry->host)->is_privileged =
		true;
}

void
agent_plan_removal(struct agent_request *request, const struct catalog_instance *instance)
{
	char path[CONSUL_PATH_SIZE];

	agent_add_step_on(request, instance, remove_instance, NULL);
	/* The migration would restore the instance from its agent entry. */
	if (legacy_migration_is_pending() && instance->is_consul && !instance->is_node &&
	    legacy_entry_path(instance->node, instance->consul_id, path))
		agent_add_entry_removal(request, path);
}

static int
register_service(struct agent_request *request, const struct agent_step *step,
                 struct instance_record *record, char *why)
{
	const struct catalog_instance *old = request->replaced;
	struct instance_record *previous = instance_record_new(record->now_ms);
	struct service_placement placement = request->placement;
	int error = previous != NULL ? SYNOD_OK : SYNOD_NO_MEMORY;

	(void)step;
	if (error == SYNOD_OK && old != NULL && !instance_is_dormant(&old->instance) &&
	    instance_record_decode(previous, slice_of(old->text), why) == SYNOD_OK) {
		placement.previous = previous;
		error = agent_record_upgrade(previous, false, why);
	}
	if (error == SYNOD_OK)
		error = agent_record_register(record, &request->service, &request->checks,
		                              &placement, why);
	if (error == SYNOD_OK && request->text != NULL && !record->is_draining)
		error = instance_record_drain(record, request->text, why);
	instance_record_free(previous);
	return error;
}

void
agent_name_record(const char *node, const char *id, unsigned attempt, char name[CONSUL_NAME_SIZE])
{
	char variant[CONSUL_SERVICE_NAME_MAX + 16];

	snprintf(variant, sizeof variant, "%u\n%s", attempt, node);
	consul_instance_name(attempt > 0 ? variant : node, id, name);
}

static void
name_new_record(struct agent_request *request)
{
	for (unsigned attempt = 0;; attempt++) {
		const struct catalog_instance *other;

		agent_name_record(request->placement.node, request->service.id, attempt,
		                  request->instance);
		other = catalog_get_instance(request->view, request->directory, request->instance);
		if (other == NULL || !other->is_consul || !other->is_listed ||
		    !agent_may(request, ACCESS_READ, other))
			return;
	}
}

void
agent_plan_registration(struct agent_request *request, const struct catalog_instance *old)
{
	bool is_removable;

	if (old != NULL && strcmp(old->service, request->directory) == 0) {
		request->placement.instance = old->instance.id;
	} else {
		name_new_record(request);
		request->placement.instance = request->instance;
		request->replaced = old;
	}
	old = request->replaced;
	/* A service that changes its name moves.  A refusal must come before either change. */
	is_removable = old != NULL && agent_may(request, ACCESS_DELETE, old);
	if (old != NULL && !is_removable)
		agent_plan_removal(request, old);
	agent_add_step(request, request->directory, request->placement.instance, register_service,
	               NULL);
	if (is_removable)
		agent_plan_removal(request, old);
}

/* ---- checks ---- */

int
agent_edit_check_removal(struct agent_request *request, const struct agent_step *step,
                         struct instance_record *record, char *why)
{
	(void)request;
	return agent_record_remove_check(record, step->id, why);
}

struct move {
	struct agent_request *request;
	bool is_from_agent;
	const struct consul_check *check;
};

static bool
move_from(void *context, const struct catalog_check *old)
{
	const struct move *move = context;
	const struct catalog_instance *owner = old->owner;

	if (owner->is_consul &&
	    strcmp(owner->is_node ? "" : owner->consul_id, move->check->service_id) != 0 &&
	    (!move->is_from_agent || agent_owns_check(&move->request->client, old)) &&
	    agent_may(move->request, ACCESS_READ | ACCESS_WRITE, owner))
		agent_add_step_on(move->request, owner, agent_edit_check_removal, old->id)
			->is_optional = true;
	return true;
}

void
agent_plan_check_move(struct agent_request *request, const char *node, bool is_from_agent,
                      const struct consul_check *check)
{
	catalog_each_check(request->view, node, check->definition.id, move_from,
	                   &(struct move){request, is_from_agent, check});
}

/* ---- nodes ---- */

struct node_check {
	struct agent_request *request;
	const char *id;
	agent_edit *edit;
	size_t count;
};

/* A user who could change CHECK before it was moved still can.  Otherwise its TTL would expire. */
static bool
may_at_former_node(const struct agent_request *request, const struct catalog_check *check)
{
	char name[CONSUL_NAME_SIZE];

	return !catalog_acl_hides(request->grant, check->owner) && agent_former_node(check, name) &&
	       catalog_permits(request->grant, ACCESS_READ | ACCESS_WRITE, CONSUL_NODES_DIRECTORY,
	                       name);
}

static bool
add_node_check_step(void *context, const struct catalog_instance *record)
{
	struct node_check *wanted = context;
	struct agent_request *request = wanted->request;
	const struct catalog_check *check = agent_check_of(record, wanted->id);
	bool is_permitted;

	if (check == NULL || !agent_owns_check(&request->client, check))
		return true;
	is_permitted = agent_may(request, ACCESS_READ | ACCESS_WRITE, record);
	if (is_permitted || may_at_former_node(request, check)) {
		agent_add_step_on(request, record, wanted->edit, wanted->id)->is_privileged =
			!is_permitted;
		wanted->count++;
	}
	return true;
}

size_t
agent_plan_node_check(struct agent_request *request, const char *id, agent_edit *edit)
{
	struct node_check wanted = {request, id, edit, 0};

	agent_each_node_record(&request->client, request->view, add_node_check_step, &wanted);
	return wanted.count;
}

static int
move_home(struct agent_request *request, const struct agent_step *step,
          struct instance_record *record, char *why)
{
	(void)why;
	agent_record_move_home(record,
	                       catalog_get_instance(request->view, step->directory, step->name));
	return SYNOD_OK;
}

static bool
plan_move_home(void *context, const struct catalog_instance *instance)
{
	struct agent_request *request = context;
	bool is_on_node = strcasecmp(instance->node, request->client.node.name) == 0;

	if (instance->is_consul && is_on_node != agent_owns_instance(&request->client, instance) &&
	    !inference_has_shared_maintenance(
		    catalog_get_node_record(request->view, instance->node)))
		agent_add_step_on(request, instance, move_home, NULL)->is_privileged = true;
	return true;
}

void
agent_plan_node_change(struct agent_request *request, agent_edit *edit)
{
	if (request->client.sender == SENDER_CLIENT &&
	    catalog_permits(request->grant, ACCESS_WRITE, CONSUL_NODES_DIRECTORY,
	                    request->node_record))
		agent_each_candidate(&request->client, request->view, plan_move_home, request);
	agent_add_step(request, CONSUL_NODES_DIRECTORY, request->node_record, edit, NULL);
}
