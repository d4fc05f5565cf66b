/* Runs the steps of a request that changes services, checks or nodes. */
#include "server/gateway/consul/agent/request.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/discovery/instance/instance_update.h"
#include "server/gateway/catalog/members.h"
#include "server/gateway/catalog/request.h"
#include "server/gateway/consul/legacy/legacy.h"
#include "server/gateway/health/admission.h"
#include "shared/base/array.h"
#include "shared/base/error.h"
#include "shared/net/naming.h"

#define NOTE_TTL_MS (UINT64_C(30) * 24 * 3600 * 1000)

/* ---- the client ---- */

/* Store the host of ADDRESS, unless it is a wildcard or loopback address. */
static bool
take_host(const char *address, char host[ADDRESS_HOST_MAX + 1])
{
	struct address parts;

	if (address == NULL || address_parse(address, &parts) != SYNOD_OK ||
	    naming_host_is_any(address) || naming_host_is_loopback(address))
		return false;
	snprintf(host, ADDRESS_HOST_MAX + 1, "%s", parts.host);
	return true;
}

/* Other loopback addresses than these two are clients of their own. */
static bool
is_this_host(const char *ip)
{
	return strcmp(ip, "127.0.0.1") == 0 || strcmp(ip, "::1") == 0;
}

void
agent_client_init(struct agent_client *client, const struct exchange *exchange)
{
	const struct gateway_options *options = &exchange->user->client.options;
	bool has_address = take_host(options->member, client->member_address) ||
	                   take_host(options->advertise, client->member_address);

	client->member = options->name;
	if (!has_address)
		strcpy(client->member_address, "127.0.0.1");
	exchange_client_ip(exchange, client->ip);
	snprintf(client->address, sizeof client->address, "%s",
	         is_this_host(client->ip) || strncmp(client->ip, "127.", 4) == 0
	                 ? client->member_address
	                 : client->ip);
	snprintf(client->host, sizeof client->host, "%s",
	         is_this_host(client->ip) ? client->member_address : client->ip);
	/* "127.0.0.1" would be the same on every machine. */
	if (is_this_host(client->ip) && !has_address && !take_host(options->peers, client->host)) {
		client->host[0] = '@';
		gethostname(client->host + 1, sizeof client->host - 2);
		client->host[sizeof client->host - 1] = '\0';
	}
}

/* ---- ending a request ---- */

static void
request_free(struct agent_request *request)
{
	for (size_t i = 0; i < request->note_count; i++)
		free(request->notes[i].path);
	free(request->notes);
	free(request->steps);
	consul_checks_fini(&request->checks);
	cJSON_Delete(request->body);
	catalog_view_release(request->view);
	free(request);
}

void
agent_request_refuse(struct agent_request *request, unsigned status, const char *format, ...)
{
	char text[1024];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	exchange_answer(request->exchange, status, "text/plain; charset=utf-8", slice_of(text));
	request_free(request);
}

void
agent_request_fail(struct agent_request *request, int error, const char *why)
{
	exchange_fail(request->exchange, error, why);
	request_free(request);
}

void
agent_request_use_legacy(struct agent_request *request)
{
	request->legacy(request->exchange);
	request_free(request);
}

static void
respond(struct agent_request *request)
{
	if (request->responds_true)
		consul_respond_bool(request->exchange, true);
	else
		exchange_answer(request->exchange, 200, NULL, slice_of(""));
	request_free(request);
}

int
agent_edit_fail(struct agent_request *request, unsigned status, const char *format, ...)
{
	va_list arguments;

	request->error.status = status;
	va_start(arguments, format);
	vsnprintf(request->error.text, sizeof request->error.text, format, arguments);
	va_end(arguments);
	return SYNOD_BAD_ARGUMENT;
}

/* ---- starting ---- */

struct agent_request *
agent_request_new(struct exchange *exchange, bool has_body, exchange_handler *legacy)
{
	struct agent_request *request;
	cJSON *body;

	if (has_body && exchange->body.size == 0) {
		consul_respond_error(exchange, 400, "Request decode failed: EOF");
		return NULL;
	}
	body = has_body ? consul_parse_body(exchange) : NULL;
	if (has_body && body == NULL)
		return NULL;
	request = check_calloc(1, sizeof *request);
	request->exchange = exchange;
	request->body = body;
	request->legacy = legacy;
	agent_client_init(&request->client, exchange);
	return request;
}

/* A user who can change no service is refused whatever exists, so the refusal reveals nothing. */
static bool
may_change_some(const struct catalog_grant *grant)
{
	return catalog_permits_some(grant, ACCESS_WRITE) ||
	       catalog_permits_some(grant, ACCESS_CREATE) ||
	       catalog_permits_some(grant, ACCESS_DELETE);
}

static void
on_view(struct exchange *exchange, const struct catalog_access *access, void *context)
{
	struct agent_request *request = context;
	bool is_upgrading = legacy_is_required(&exchange->user->client.options);
	char why[FAILURE_SIZE];

	if (access == NULL) {
		request_free(request);
	} else if (is_upgrading && request->legacy != NULL) {
		agent_request_use_legacy(request);
	} else if (is_upgrading) {
		agent_request_refuse(request, 400, "this request %s", LEGACY_UPGRADE_HINT);
	} else if (request->service.name == NULL && !may_change_some(access->grant)) {
		catalog_explain_denial(access->grant, ACCESS_WRITE, NULL, why, sizeof why);
		agent_request_fail(request, SYNOD_DENIED, why);
	} else {
		request->view = catalog_view_retain(access->view);
		request->grant = access->grant;
		request->plan(request);
	}
}

void
agent_request_start(struct agent_request *request, agent_plan *plan)
{
	char why[INSTANCE_WHY_SIZE];

	/* Without its address, a client would count as one on this host. */
	if (request->client.ip[0] == '\0') {
		agent_request_fail(request, SYNOD_CLOSED, "the client's address is unknown");
		return;
	}
	for (size_t i = 0; i < request->checks.count; i++)
		if (admission_check_target(&request->checks.items[i]->definition,
		                           request->client.ip, why) != SYNOD_OK) {
			agent_request_refuse(request, 400, "Invalid check: %s", why);
			return;
		}
	request->plan = plan;
	catalog_request_start(request->exchange, SYNOD_LINEARIZABLE, on_view, request);
}

/* ---- planning ---- */

struct agent_step *
agent_add_step(struct agent_request *request, const char *directory, const char *name,
               agent_edit *edit, const char *id)
{
	ARRAY_RESERVE(request->steps, request->step_capacity, request->step_count + 1);
	request->steps[request->step_count] =
		(struct agent_step){.directory = directory, .name = name, .edit = edit, .id = id};
	return &request->steps[request->step_count++];
}

struct agent_step *
agent_add_step_on(struct agent_request *request, const struct catalog_instance *instance,
                  agent_edit *edit, const char *id)
{
	return agent_add_step(request, instance->service, instance->instance.id, edit, id);
}

void
agent_add_note(struct agent_request *request, const char *path, const char *data)
{
	ARRAY_RESERVE(request->notes, request->note_capacity, request->note_count + 1);
	request->notes[request->note_count++] = (struct agent_note){check_strdup(path), data};
}

bool
agent_may(const struct agent_request *request, unsigned rights,
          const struct catalog_instance *instance)
{
	return catalog_permits_record(request->grant, rights, instance);
}

/* ---- running ---- */

static void write_next_note(struct agent_request *request);

/* The user's change is made, so a note that a full disk refuses does not fail the request. */
static void
on_note_written(void *context, const struct synod_result *result)
{
	(void)result;
	write_next_note(context);
}

static int
write_note(struct agent_request *request, const struct agent_note *note)
{
	struct synod *synod = user_context_privileged_synod(request->exchange->user);
	struct synod_write_options options = {
		.call = {.done = on_note_written, .context = request}};

	if (synod == NULL)
		return SYNOD_CLOSED;
	if (note->data == NULL)
		return synod_delete(synod, note->path, &options, NULL);
	options.make_parents = true;
	options.kind = SYNOD_TTL;
	options.ttl_ms = NOTE_TTL_MS;
	return synod_put(synod, note->path, note->data, strlen(note->data), &options, NULL);
}

static void
write_next_note(struct agent_request *request)
{
	if (request->notes_done == request->note_count ||
	    write_note(request, &request->notes[request->notes_done++]) != SYNOD_OK)
		respond(request);
}

/* Return true if the record of STEP is on a node that is not a member. */
static bool
is_on_external_node(const struct agent_request *request, const struct agent_step *step)
{
	const struct catalog_instance *instance =
		catalog_get_instance(request->view, step->directory, step->name);

	return instance != NULL && strcmp(instance->node, request->client.member) != 0 &&
	       catalog_get_member(request->view, instance->node) == NULL;
}

static int
edit_record(void *context, struct instance_record *record, char *why)
{
	struct agent_request *request = context;
	const struct agent_step *step = &request->steps[request->steps_done];
	int error = agent_record_upgrade(record, is_on_external_node(request, step), why);

	request->error.status = 0;
	return error != SYNOD_OK ? error : step->edit(request, step, record, why);
}

static void
on_step_done(void *context, const struct synod_result *result)
{
	struct agent_request *request = context;
	bool is_optional = request->steps[request->steps_done].is_optional;

	if ((result->error == SYNOD_QUOTA || result->error == SYNOD_NO_SPACE) &&
	    request->is_report && !request->lacks_space) {
		request->lacks_space = true;
		agent_request_run(request);
		return;
	}
	request->steps_done++;
	if (result->error == SYNOD_OK || (result->error == SYNOD_DENIED && is_optional))
		agent_request_run(request);
	else if (request->error.status != 0)
		agent_request_refuse(request, request->error.status, "%s", request->error.text);
	else
		agent_request_fail(request, result->error, result->message);
}

void
agent_request_run(struct agent_request *request)
{
	struct synod *synod = exchange_synod(request->exchange);
	char why[INSTANCE_WHY_SIZE] = "";
	const struct instance_update_options options = {
		.call = {.done = on_step_done, .context = request},
		.edit = edit_record,
		.edit_context = request,
		.origin = request->client.ip,
		.message = why,
		.message_size = sizeof why,
	};
	const struct agent_step *step;
	int error;

	if (request->steps_done == request->step_count) {
		write_next_note(request);
		return;
	}
	step = &request->steps[request->steps_done];
	error = synod != NULL ? instance_update(synod, step->directory, step->name, &options)
	                      : SYNOD_CLOSED;
	if (error != SYNOD_OK)
		agent_request_fail(request, error, why[0] != '\0' ? why : NULL);
}
