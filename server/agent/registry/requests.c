/*
 * The clients' requests that change the registry.
 *
 * Each goes to a member first, which checks the client's permissions.  The client gets status 200
 * only when the change is on the agent's disk too.
 */
#include <stdlib.h>
#include <string.h>

#include "server/agent/registry/state.h"
#include "server/base/log.h"
#include "server/gateway/consul/agent/fields.h"
#include "server/gateway/http/json.h"
#include "shared/base/check.h"
#include "shared/base/text.h"

#define WAITING_MAX 1024

enum action {
	ACTION_REGISTER,
	ACTION_DEREGISTER,
	ACTION_RELOAD,
	ACTION_LEAVE
};

static const struct registry_route {
	const char *path; /* of a deregistration: the ID follows */
	enum action action;
	enum agent_definition_kind kind;
} routes[] = {
	{"/v1/agent/service/register", ACTION_REGISTER, ENTRY_SERVICE},
	{"/v1/agent/check/register", ACTION_REGISTER, ENTRY_CHECK},
	{"/v1/agent/service/deregister/", ACTION_DEREGISTER, ENTRY_SERVICE},
	{"/v1/agent/check/deregister/", ACTION_DEREGISTER, ENTRY_CHECK},
	{.path = "/v1/agent/reload", .action = ACTION_RELOAD},
	{.path = "/v1/agent/leave", .action = ACTION_LEAVE},
};

/* ---- the queue ---- */

static const struct registry_route *
find_route(const struct agent_request *http)
{
	for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
		size_t length = strlen(routes[i].path);

		if (strncmp(http->path, routes[i].path, length) == 0 &&
		    (routes[i].action == ACTION_DEREGISTER || http->path[length] == '\0' ||
		     strcmp(http->path + length, "/") == 0))
			return &routes[i];
	}
	return NULL;
}

bool
requests_intercept(void *context, struct agent_request *http)
{
	const struct registry_route *route = find_route(http);
	struct registry *registry = context;
	struct registry_request *request;

	if (route == NULL || (http->head.method & (METHOD_HEAD | METHOD_OPTIONS)) != 0)
		return false;
	if (registry->requests.count == WAITING_MAX) {
		agent_request_respond(
			http, 429,
			"too many registrations are waiting in the agent: try again later");
		return true;
	}
	request = check_malloc(sizeof *request);
	*request = (struct registry_request){
		.http = http, .route = route, .arrived_ms = registry->agent->loop.now_ms};
	TAILQ_INSERT_TAIL(&registry->requests.waiting, request, link);
	registry->requests.count++;
	registry->review_ms = 0;
	return true;
}

void
requests_fail_waiting(struct registry *registry, uint64_t arrived_ms, const char *why)
{
	struct registry_request *request = TAILQ_FIRST(&registry->requests.waiting), *next;

	for (; request != NULL && request->arrived_ms <= arrived_ms; request = next) {
		next = TAILQ_NEXT(request, link);
		TAILQ_REMOVE(&registry->requests.waiting, request, link);
		registry->requests.count--;
		agent_request_respond(request->http, 500, why);
		free(request);
	}
}

/* The caller responds to the result. */
static struct agent_request *
end_current(struct registry *registry)
{
	struct agent_request *http = registry->requests.current->http;

	entries_clear(&registry->requests.proposed);
	free(registry->requests.current);
	registry->requests.current = NULL;
	return http;
}

void
requests_finish(struct registry *registry)
{
	const char *error = registry->requests.error;

	agent_request_respond(end_current(registry), error[0] == '\0' ? 200 : 500, error);
}

bool
requests_is_reloading(const struct registry *registry)
{
	return registry->requests.current != NULL &&
	       registry->requests.current->route->action == ACTION_RELOAD;
}

/* ---- actions ---- */

/* Forget the checks of SERVICE that the current request does not define. */
static void
forget_checks(struct registry *registry, const struct entry *service)
{
	ENTRIES_EACH (check, &registry->accepted)
		if (entry_belongs_to(check, service) &&
		    entries_find(&registry->requests.proposed, ENTRY_CHECK, check->id) == NULL)
			entries_remove(&registry->accepted, check);
}

/* The member has validated the parameter: it is empty or one of Go's spellings of a boolean. */
static void
apply_registration(struct registry *registry, const struct agent_request *http)
{
	char *replace = agent_request_parameter(http, "replace-existing-checks");

	if (replace != NULL && strspn(replace, "0fF") == 0)
		forget_checks(registry, registry->subject);
	updates_accept(registry, &registry->requests.proposed, registry->subject);
	free(replace);
}

/* Return the entry that REQUEST deregisters, or NULL. */
static struct entry *
find_deregistered(const struct registry *registry, const struct registry_request *request)
{
	return request->route->action == ACTION_DEREGISTER
	               ? entries_find(&registry->accepted, request->route->kind,
	                              request->http->path + strlen(request->route->path))
	               : NULL;
}

static bool
is_from_owner(const struct agent_request *http, const struct entry *entry)
{
	char *credentials = agent_request_credentials(http);
	bool is_same = entry_has_credentials(entry, credentials);

	text_erase(credentials);
	return is_same;
}

/* A member also responds with 200 to a user who may not see the ID.  So unless the client has
 * registered it, a sync must show that it is gone. */
static void
apply_deregistration(struct registry *registry, const struct registry_request *request)
{
	struct entry *entry = find_deregistered(registry, request);

	if (entry != NULL && is_from_owner(request->http, entry)) {
		forget_checks(registry, entry);
		entries_remove(&registry->accepted, entry);
	} else if (entry != NULL) {
		sync_set_in_doubt(registry, entry->kind, entry->id, false);
		registry->sync.due_ms = 0;
	}
}

/* A program that stops while the members are unavailable must not stay in the catalog.  A member
 * would refuse probes and web pages; a browser's PUT always has an Origin. */
static bool
defer_deregistration(struct registry *registry, const struct registry_request *request,
                     enum call_outcome outcome)
{
	struct entry *entry = find_deregistered(registry, request);
	const struct head *head = &request->http->head;

	if (entry == NULL)
		return false;
	if (outcome == CALL_LOST)
		sync_set_in_doubt(registry, entry->kind, entry->id, true);
	if (!is_from_owner(request->http, entry) || head->method != METHOD_PUT ||
	    head_count(head, "origin") > 0 || head_count(head, "synod-check") > 0)
		return false;
	forget_checks(registry, entry);
	sync_withdraw(registry, entry);
	registry->store.due_ms = 0;
	return true;
}

static void
apply(struct registry *registry, const struct registry_request *request)
{
	switch (request->route->action) {
	case ACTION_REGISTER: apply_registration(registry, request->http); break;
	case ACTION_DEREGISTER: apply_deregistration(registry, request); break;
	case ACTION_RELOAD:
		if (files_reload(registry, registry->requests.error))
			registry->requests.error[0] = '\0';
		break;
	case ACTION_LEAVE:
		/* As in Consul, the registrations return with the next start. */
		log_info("stopping: this host has left the catalog");
		sync_assume_loss(registry);
		registry->agent->state = AGENT_STOPPING;
		break;
	}
	registry->store.due_ms = 0;
}

/* The members may have applied a request that the client sees fail. */
static void
roll_back(struct registry *registry, const struct registry_request *request)
{
	if (request->route->action == ACTION_LEAVE)
		sync_assume_loss(registry);
	ENTRIES_EACH (entry, &registry->requests.proposed)
		updates_assume_loss(registry,
		                    entries_find(&registry->accepted, entry->kind, entry->id));
}

static void
on_relayed(void *context, const struct call_response *response)
{
	struct registry *registry = registry_end_call(context, response);

	if (response->status == 200) {
		apply(registry, registry->requests.current);
		return;
	}
	if (response->status >= 500 &&
	    defer_deregistration(registry, registry->requests.current, response->outcome))
		return;
	if (response->status >= 500 && response->outcome != CALL_NOT_SENT)
		roll_back(registry, registry->requests.current);
	agent_request_pass(end_current(registry), response);
}

static bool
propose(struct registry *registry, const struct registry_request *request,
        struct definition_error *error)
{
	char *credentials = agent_request_credentials(request->http), why[JSON_WHY_SIZE];
	cJSON *body = json_read(buffer_slice(&request->http->body), why);
	struct entry *entry = NULL;

	if (body == NULL)
		definition_fail(error, 400, "Request decode failed: %s", why);
	else
		entry = entries_add(&registry->requests.proposed, request->route->kind, body,
		                    credentials, NULL, error);
	cJSON_Delete(body);
	text_erase(credentials);
	registry->subject = entry;
	if (entry != NULL && entry->service_id[0] != '\0' &&
	    entries_find(&registry->accepted, ENTRY_SERVICE, entry->service_id) == NULL)
		return definition_fail(error, 500, "ServiceID \"%.512s\" does not exist",
		                       entry->service_id);
	return entry != NULL &&
	       entries_have_space(&registry->accepted, &registry->requests.proposed, error);
}

void
requests_start(struct registry *registry)
{
	struct registry_request *request = TAILQ_FIRST(&registry->requests.waiting);
	struct definition_error error = {0};

	TAILQ_REMOVE(&registry->requests.waiting, request, link);
	registry->requests.count--;
	registry->requests.current = request;
	registry->requests.error[0] = '\0';
	if (request->route->action == ACTION_REGISTER && !propose(registry, request, &error))
		agent_request_respond(end_current(registry), error.status, error.text);
	else
		registry->call =
			agent_request_relay(request->http, NULL, buffer_slice(&request->http->body),
		                            on_relayed, registry);
}
