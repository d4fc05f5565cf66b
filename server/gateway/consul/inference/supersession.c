/*
 * One ID that a source address registers with several Addresses.
 *
 * The client may have moved, or be another machine behind the same NAT, and no request shows which.
 * So the earlier instance is not replaced, but gets a TCP check that removes it once it is gone.
 */
#include <stdio.h>
#include <string.h>

#include "client/record/record.h"
#include "server/gateway/consul/inference/addresses.h"
#include "server/health/admission.h"
#include "shared/base/error.h"

/* The result points to TARGET. */
static struct synod_check_definition
define_check(const struct synod_instance *instance, char target[ADDRESS_TEXT_SIZE])
{
	address_text(target, instance->address, instance->port);
	return (struct synod_check_definition){
		.kind = SYNOD_CHECK_TCP,
		.id = SUPERSEDED_CHECK_ID,
		.name = "Superseded registration",
		.notes = "The same source address has registered this ID with another Address.",
		.target = target,
		.interval_ms = 5000,
		.timeout_ms = 4000,
		.failures_before_critical = 3,
		.deregister_after_ms = 60000,
		.has_status = true,
		.status = SYNOD_PASSING,
	};
}

/* An instance that the members cannot check is replaced, because it might otherwise never go. */
static bool
supersedes(const struct agent_request *request, const struct catalog_instance *instance)
{
	const struct agent_client *client = &request->client;
	char target[ADDRESS_TEXT_SIZE], why[INSTANCE_WHY_SIZE];
	struct synod_check_definition check;

	if (!client->is_uncertain || instance->host[0] == '\0' || !instance->is_valid ||
	    instance_is_dormant(&instance->instance) ||
	    strcmp(instance->instance.address, agent_new_address(request)) == 0 ||
	    !agent_owns_instance(client, instance) ||
	    inference_is_of_other_container(client, instance))
		return false;
	/* Two default addresses both mean the host, which can have several. */
	if (instance->is_address_omitted && request->service.address[0] == '\0' &&
	    !client->is_container)
		return false;
	check = define_check(&instance->instance, target);
	return admission_check_target(&check, client->ip, why) == SYNOD_OK;
}

bool
inference_keeps_apart(const struct agent_request *request, const struct catalog_instance *instance)
{
	if (inference_is_of_other_container(&request->client, instance))
		return strcmp(instance->instance.address, agent_new_address(request)) != 0;
	return supersedes(request, instance);
}

static int
add_check(struct agent_request *request, const struct agent_step *step,
          struct instance_record *record, char *why)
{
	char target[ADDRESS_TEXT_SIZE];
	const struct synod_check_definition check = define_check(
		&catalog_get_instance(request->view, step->directory, step->name)->instance,
		target);
	int error;

	if (!record->exists)
		return SYNOD_OK;
	error = admission_check_count(1, why);
	return error != SYNOD_OK ? error : instance_record_put_check(record, &check, why);
}

static bool
supersede(void *context, const struct catalog_instance *instance)
{
	struct agent_request *request = context;

	if (agent_check_of(instance, SUPERSEDED_CHECK_ID) == NULL &&
	    supersedes(request, instance) &&
	    agent_may(request, ACCESS_READ | ACCESS_WRITE, instance))
		agent_add_step_on(request, instance, add_check, NULL);
	return true;
}

void
inference_plan_supersession(struct agent_request *request, const struct catalog_instance *old)
{
	/* Clients repeat their registrations, which must not cost a search through the fleet. */
	if (old != NULL)
		catalog_each_on_node(request->view, old->node, request->id, supersede, request);
	else if (request->client.is_uncertain)
		catalog_each_with_id(request->view, request->id, supersede, request);
}

struct superseded {
	struct agent_request *request;
	const struct catalog_instance *current;
	agent_found *found;
};

static bool
visit_superseded(void *context, const struct catalog_instance *instance)
{
	const struct superseded *search = context;

	if (instance != search->current && agent_check_of(instance, SUPERSEDED_CHECK_ID) != NULL &&
	    agent_may(search->request, ACCESS_READ | ACCESS_WRITE, instance))
		search->found(search->request, instance);
	return true;
}

void
inference_each_superseded(struct agent_request *request, const struct catalog_instance *current,
                          agent_found *found)
{
	const struct agent_client *client = &request->client;

	/* A container that publishes its own address has said which instance it means. */
	if (!current->is_node && agent_owns_instance(client, current) &&
	    !(client->is_container && strcmp(current->instance.address, client->ip) == 0))
		catalog_each_on_node(request->view, current->node, current->consul_id,
		                     visit_superseded,
		                     &(struct superseded){request, current, found});
}
