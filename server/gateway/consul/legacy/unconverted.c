/*
 * Serves the registrations of release 0.2.0 that are not converted yet.
 *
 * A conversion adds a lease and a check node, so a full disk or quota refuses it.  That must
 * neither let a live instance expire, nor keep a failed one in service.
 */
#include <stdio.h>
#include <string.h>

#include "client/internal/lease_renew.h"
#include "client/record/consul_record.h"
#include "client/record/json_access.h"
#include "client/record/json_text.h"
#include "server/gateway/consul/agent/request.h"
#include "server/gateway/consul/legacy/record.h"

/* Even if every byte is escaped, the record grows by less than a full disk allows. */
#define OUTPUT_MAX 512

bool
legacy_is_unconverted(const struct instance_record *record)
{
	return record->consul.id != NULL && !record->consul.format.is_set;
}

/* ---- reports and drains ---- */

int
legacy_edit_in_place(const struct agent_request *request, struct instance_record *record, char *why)
{
	const char *text = nonempty_or(request->text, "");
	const char *status = synod_health_name(request->status);
	struct consul_fields consul = record->consul;
	char output[OUTPUT_MAX + 1];

	if (request->is_drain)
		return record->is_draining ? SYNOD_OK : instance_record_drain(record, text, why);
	if (strcmp(nonempty_or(consul.status, ""), status) == 0)
		return SYNOD_OK;
	snprintf(output, sizeof output, "%.*s", (int)json_text_prefix(text, OUTPUT_MAX).size, text);
	consul.status = status;
	consul.output = output;
	consul_record_update(record, &consul);
	record->health = request->status;
	return SYNOD_OK;
}

/* Once the lease has ended, only a conversion can return the instance to service. */
static void
on_renewed(void *context, const struct synod_result *result)
{
	struct agent_request *request = context;

	if (result->error == SYNOD_OK || request->status == SYNOD_CRITICAL)
		agent_request_run(request);
	else if (result->error == SYNOD_NO_LEASE)
		agent_request_fail(request, request->warning.error, request->warning.why);
	else
		agent_request_fail(request, result->error, result->message);
}

bool
legacy_repeat_in_place(struct agent_request *request, struct agent_step *step,
                       const struct synod_result *refusal)
{
	const struct catalog_instance *entry =
		catalog_get_instance(request->view, step->directory, step->name);
	const struct synod_call call = {.done = on_renewed, .context = request};
	struct synod *synod = exchange_synod(request->exchange);

	if (entry == NULL || !entry->is_legacy || step->keeps_old_form || synod == NULL)
		return false;
	step->keeps_old_form = request->is_drain || request->is_report;
	failure_set(&request->warning, refusal->error, refusal->message);
	if (request->is_drain) {
		agent_request_run(request);
		return true;
	}
	/* The lease that owns the record is its TTL check. */
	return request->is_report &&
	       lease_renew_call(synod, entry->instance.owner, &call) == SYNOD_OK;
}

/* ---- deregistrations ---- */

static void
on_entry(void *context, const struct synod_result *result)
{
	struct agent_request *request = context;
	cJSON *entry = json_text_salvage((struct slice){result->node.data, result->node.size});

	if (legacy_is_entry(entry) &&
	    catalog_permits(request->grant, ACCESS_READ | ACCESS_DELETE,
	                    legacy_field(entry, "service"), legacy_field(entry, "instance")))
		agent_add_entry_removal(request, request->expired_entry);
	cJSON_Delete(entry);
	if (result->error == SYNOD_OK || result->error == SYNOD_NOT_FOUND)
		agent_request_run(request);
	else
		agent_request_fail(request, result->error, result->message);
}

void
legacy_deregister_expired(struct agent_request *request, const char *node)
{
	const struct synod_read_options options = {.call = {.done = on_entry, .context = request}};
	struct synod *synod;
	int error;

	if (!legacy_migration_is_pending() ||
	    !legacy_entry_path(node, request->id, request->expired_entry)) {
		agent_request_run(request);
		return;
	}
	synod = user_context_privileged_synod(request->exchange->user);
	error = synod != NULL ? synod_get(synod, request->expired_entry, &options, NULL)
	                      : SYNOD_CLOSED;
	if (error != SYNOD_OK)
		agent_request_fail(request, error, NULL);
}
