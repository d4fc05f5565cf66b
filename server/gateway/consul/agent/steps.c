/* The steps that the requests of /v1/agent and /v1/catalog share. */
#include "server/gateway/consul/agent/steps.h"

#include <stdio.h>
#include <string.h>

#include "server/gateway/consul/filter/filter.h"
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

void
agent_plan_removal(struct agent_request *request, const struct catalog_instance *instance)
{
	char path[CONSUL_PATH_SIZE];

	agent_add_step_on(request, instance, remove_instance, NULL);
	/* The migration would restore the instance from its agent entry. */
	if (legacy_migration_is_pending() && instance->is_consul && !instance->is_node &&
	    legacy_entry_path(instance->node, instance->consul_id, path))
		agent_add_note(request, path, NULL);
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
	if (error == SYNOD_OK && old != NULL &&
	    instance_record_decode(previous, slice_of(old->text), why) == SYNOD_OK) {
		placement.previous = previous;
		error = agent_record_upgrade(previous, false, why);
	}
	if (error == SYNOD_OK)
		error = agent_record_register(record, &request->service, &request->checks,
		                              &placement, why);
	instance_record_free(previous);
	return error;
}

void
agent_plan_registration(struct agent_request *request, const struct catalog_instance *old)
{
	bool is_removable;

	consul_service_directory(request->service.name, request->directory);
	consul_instance_name(request->placement.node, request->service.id, request->instance);
	request->placement.instance = request->instance;
	if (old != NULL && (strcmp(old->service, request->directory) != 0 ||
	                    strcmp(old->instance.id, request->instance) != 0))
		request->replaced = old;
	old = request->replaced;
	/* A service that changes its name moves.  A refusal must come before either change. */
	is_removable = old != NULL && agent_may(request, ACCESS_DELETE, old);
	if (old != NULL && !is_removable)
		agent_plan_removal(request, old);
	agent_add_step(request, request->directory, request->instance, register_service, NULL);
	if (is_removable)
		agent_plan_removal(request, old);
}

/* ---- checks ---- */

static bool
is_maintenance_id(const char *id)
{
	return strcmp(id, NODE_MAINTENANCE_ID) == 0 ||
	       strncmp(id, SERVICE_MAINTENANCE_PREFIX, strlen(SERVICE_MAINTENANCE_PREFIX)) == 0;
}

static int
remove_check(struct agent_request *request, const struct agent_step *step,
             struct instance_record *record, char *why)
{
	(void)request;
	if (instance_record_check(record, step->id) != NULL)
		return agent_record_remove_check(record, step->id, why);
	if (record->exists && is_maintenance_id(step->id))
		return instance_record_undrain(record, why);
	return SYNOD_OK;
}

void
agent_plan_check_removal(struct agent_request *request, const struct catalog_instance *instance,
                         const char *id)
{
	agent_add_step_on(request, instance, remove_check, id);
}

struct move {
	struct agent_request *request;
	const char *host;
	const struct consul_check *check;
};

static bool
move_from(void *context, const struct catalog_check *old)
{
	const struct move *move = context;
	const struct catalog_instance *owner = old->owner;

	if (owner->is_consul &&
	    strcmp(owner->is_node ? "" : owner->consul_id, move->check->service_id) != 0 &&
	    (move->host == NULL || owner->is_node || strcmp(owner->host, move->host) == 0) &&
	    agent_may(move->request, ACCESS_READ | ACCESS_WRITE, owner))
		agent_add_step_on(move->request, owner, remove_check, old->id)->is_optional = true;
	return true;
}

void
agent_plan_check_move(struct agent_request *request, const char *node, const char *host,
                      const struct consul_check *check)
{
	catalog_each_check(request->view, node, check->definition.id, move_from,
	                   &(struct move){request, host, check});
}

/* ---- nodes ---- */

int
agent_create_member_node(const struct agent_request *request, struct instance_record *record,
                         char *why)
{
	const struct node_definition node = {.name = request->client.member,
	                                     .id = "",
	                                     .address = request->client.member_address};

	return agent_record_set_node(record, &node, why);
}
