/* Operations on clients, nodes, watches and leases. */
#include <stdio.h>

#include "tests/conformance/adapters/c/adapter.h"

/* ---- clients ---- */

static void
on_log(void *context, enum synod_log_level level, const char *text)
{
	(void)context;
	(void)level;
	fprintf(stderr, "%s\n", text);
}

static void
on_state(void *context, enum synod_state state, unsigned remaining_ms)
{
	struct object *client = context;

	(void)remaining_ms;
	client->error = state == SYNOD_SUSPENDED ? SYNOD_TIMEOUT : SYNOD_OK;
	client->states[client->state_count % STATES_MAX] = state;
	client->state_count++;
	adapter_notify();
}

/* A read returns once the handle is logged in and its earlier watches have started. */
static int
synchronize(struct request *request, struct synod *synod)
{
	const struct synod_read_options options = {.call.timeout_ms = request->timeout_ms};
	struct synod_result *result = NULL;
	int error = synod_stat(synod, "/", &options, &result);

	return finish_call(request, error == SYNOD_DENIED ? SYNOD_OK : error, result);
}

static int
client_open(struct request *request)
{
	struct object *client = request->created;
	const struct synod_options options = {
		.endpoints = argument_text(request, "endpoints"),
		.credentials = argument_text(request, "credentials"),
		.session_timeout_ms = (unsigned)argument_number(request, "session_timeout_ms"),
		.on_state = on_state,
		.on_log = on_log,
		.context = client,
	};
	int error;

	client->error = SYNOD_TIMEOUT;
	error = synod_open(&options, &client->synod);
	if (error != SYNOD_OK || argument_flag(request, "background"))
		return error;
	error = synchronize(request, client->synod);
	if (error != SYNOD_OK)
		synod_close(client->synod);
	return error;
}

static int
client_state(struct request *request)
{
	struct synod_statistics statistics;
	int problem = synod_problem(request->on->synod, NULL, 0);

	synod_statistics(request->on->synod, &statistics);
	return respond_state(request,
	                     request->on->error == SYNOD_OK && statistics.member != NULL &&
	                             problem == SYNOD_OK,
	                     false, problem);
}

static int
client_close(struct request *request)
{
	request->on->is_closed = true;
	adapter_notify();
	synod_close(request->on->synod);
	return SYNOD_OK;
}

/* ---- notifications ---- */

static int
notifications_open(struct request *request)
{
	request->created->next_state = request->on->state_count;
	return SYNOD_OK;
}

static int
notifications_next(struct request *request)
{
	static const char *const events[] = {
		[SYNOD_CONNECTED] = "connected",
		[SYNOD_SUSPENDED] = "disconnected",
		[SYNOD_EXPIRED] = "session_ended",
	};
	enum synod_state state;
	int error = adapter_await_state(request, &state);

	if (error == SYNOD_OK)
		add_text(request->response, "event", events[state]);
	return error;
}

static int
notifications_close(struct request *request)
{
	request->on->is_closed = true;
	adapter_notify();
	return SYNOD_OK;
}

/* ---- nodes ---- */

static int
node_get(struct request *request)
{
	const struct synod_read_options options = {.call.timeout_ms = request->timeout_ms};
	struct synod_result *result = NULL;
	int error =
		synod_get(request->on->synod, argument_text(request, "path"), &options, &result);

	if (error == SYNOD_OK) {
		add_text(request->response, "data", result->node.data);
		add_number(request->response, "version", result->node.stat.version);
		add_id(request->response, "owner", result->node.stat.owner);
	}
	return finish_call(request, error, result);
}

static int
node_put(struct request *request)
{
	struct synod_write_options options = {
		.call.timeout_ms = request->timeout_ms,
		.make_parents = true,
		.lease = argument_id(request, "lease"),
		.guard = {argument_text(request, "guard_path"),
	                  argument_number(request, "guard_token")},
	};
	struct synod_result *result = NULL;
	int error;

	if (options.lease != 0)
		options.kind = SYNOD_LEASED;
	else if (argument_flag(request, "ephemeral"))
		options.kind = SYNOD_EPHEMERAL;
	error = synod_put(request->on->synod, argument_text(request, "path"),
	                  argument_text(request, "data"), argument_size(request, "data"), &options,
	                  &result);
	if (error == SYNOD_OK) {
		add_number(request->response, "revision", result->revision);
		add_number(request->response, "version", result->node.stat.version);
	}
	return finish_call(request, error, result);
}

/* ---- watches ---- */

static int
error_of_end(struct request *request, const struct synod_event *event)
{
	if (event->message != NULL)
		snprintf(request->message, sizeof request->message, "%s", event->message);
	return event->error;
}

/* A refusal arrives as the first event. */
static int
await_start(struct request *request, struct object *watch, bool has_state)
{
	int error = has_state ? SYNOD_OK : synchronize(request, watch->synod);

	if (error != SYNOD_OK)
		return error;
	error = synod_watch_next(watch->handle, has_state ? request->timeout_ms : 0,
	                         &watch->first_event);
	if (error == SYNOD_OK && watch->first_event->kind == SYNOD_EVENT_END)
		return error_of_end(request, watch->first_event);
	return error == SYNOD_TIMEOUT && !has_state ? SYNOD_OK : error;
}

static int
watch_open(struct request *request)
{
	const char *scope = argument_text(request, "scope");
	uint64_t after = argument_number(request, "after");
	struct synod_watch_options options = {
		.from = after != 0 ? after + 1 : 0,
		.initial = argument_flag(request, "initial"),
		.with_data = true,
	};
	struct object *watch = request->created;
	struct synod_watch *handle = NULL;
	int error = synod_cancel_new(&watch->cancel);

	if (scope != NULL && scope[0] != 'n')
		options.scope = scope[0] == 'c' ? SYNOD_WATCH_CHILDREN : SYNOD_WATCH_SUBTREE;
	if (error == SYNOD_OK)
		error = synod_watch_open(watch->synod, argument_text(request, "path"), &options,
		                         &handle);
	watch->handle = handle;
	if (error == SYNOD_OK)
		error = await_start(request, watch, options.initial);
	if (error != SYNOD_OK)
		synod_watch_close(handle);
	return error;
}

static cJSON *
add_item(cJSON *array, const char *path, const void *data)
{
	cJSON *item = cJSON_CreateObject();

	add_text(item, "path", path);
	add_text(item, "data", data);
	cJSON_AddItemToArray(array, item);
	return item;
}

static void
add_changes(cJSON *response, const struct synod_event *event)
{
	static const char *const kinds[] = {"", "created", "modified", "deleted", "granted"};
	cJSON *changes = cJSON_AddArrayToObject(response, "changes");

	for (size_t i = 0; i < event->change_count; i++) {
		const struct synod_change *change = &event->changes[i];
		cJSON *item = add_item(changes, change->path, change->data);

		add_number(item, "revision", change->revision);
		add_text(item, "kind", kinds[change->kind]);
	}
}

/* Return true if the state is complete. */
static bool
add_state(cJSON *response, struct object *watch, const struct synod_event *event)
{
	if (watch->nodes == NULL || watch->nodes_revision != event->revision) {
		cJSON_Delete(watch->nodes);
		watch->nodes = cJSON_CreateArray();
		watch->nodes_revision = event->revision;
	}
	for (size_t i = 0; i < event->node_count; i++)
		add_item(watch->nodes, event->nodes[i].path, event->nodes[i].data);
	if (event->more)
		return false;
	cJSON_AddBoolToObject(response, "is_state", true);
	cJSON_AddBoolToObject(response, "compacted", event->compacted);
	cJSON_AddItemToObject(response, "nodes", watch->nodes);
	watch->nodes = NULL;
	return true;
}

static int
read_event(struct request *request, struct object *watch)
{
	for (;;) {
		const struct synod_event *event = watch->first_event;
		int error = event != NULL
		                    ? SYNOD_OK
		                    : synod_watch_next(watch->handle, request->timeout_ms, &event);

		watch->first_event = NULL;
		if (error != SYNOD_OK)
			return error;
		if (event->kind == SYNOD_EVENT_END)
			return error_of_end(request, event);
		if (event->kind == SYNOD_EVENT_CHANGES)
			add_changes(request->response, event);
		else if (!add_state(request->response, watch, event))
			continue;
		add_number(request->response, "revision", event->revision);
		return SYNOD_OK;
	}
}

static int
watch_next(struct request *request)
{
	struct object *watch = request->on;
	int error;

	watch->is_reading = true;
	synod_cancel_use(watch->cancel);
	error = watch->is_closed ? SYNOD_CLOSED : read_event(request, watch);
	synod_cancel_use(NULL);
	watch->is_reading = false;
	adapter_notify();
	return error == SYNOD_CANCELLED ? SYNOD_CLOSED : error;
}

/* Closing frees the watch and its event, so the reader has to leave first. */
static int
watch_close(struct request *request)
{
	struct object *watch = request->on;

	watch->is_closed = true;
	synod_cancel(watch->cancel);
	adapter_await_reader(watch);
	synod_watch_close(watch->handle);
	return SYNOD_OK;
}

/* ---- leases ---- */

static void
on_lease_end(void *context, uint64_t lease)
{
	(void)lease;
	adapter_signal(context);
}

static int
lease_open(struct request *request)
{
	const struct synod_call call = {.timeout_ms = request->timeout_ms};
	struct object *lease = request->created;
	uint64_t ttl_ms = argument_number(request, "ttl_ms");

	lease->lease = argument_id(request, "lease");
	if (lease->lease == 0) {
		struct synod_result *result = NULL;
		int error = synod_lease_grant(lease->synod, ttl_ms, &call, &result);

		if (error != SYNOD_OK)
			return finish_call(request, error, result);
		lease->lease = result->id;
		ttl_ms = result->ttl_ms;
		synod_result_free(result);
	}
	add_id(request->response, "lease", lease->lease);
	return synod_lease_keep(lease->synod, lease->lease, ttl_ms, on_lease_end, lease);
}

static int
lease_state(struct request *request)
{
	struct object *lease = request->on;

	return respond_state(request, synod_lease_remaining_ms(lease->synod, lease->lease) > 0,
	                     lease->has_news, SYNOD_OK);
}

static int
lease_close(struct request *request)
{
	const struct synod_call call = {.timeout_ms = request->timeout_ms};
	struct object *lease = request->on;

	if (argument_flag(request, "detach"))
		return synod_lease_let_go(lease->synod, lease->lease);
	return synod_lease_revoke(lease->synod, lease->lease, &call, NULL);
}

const struct operation node_operations[] = {
	{"connect", KIND_NONE, KIND_CLIENT, client_open},
	{"state", KIND_CLIENT, KIND_NONE, client_state},
	{"close", KIND_CLIENT, KIND_NONE, client_close},
	{"notifications", KIND_CLIENT, KIND_NOTIFICATIONS, notifications_open},
	{"next", KIND_NOTIFICATIONS, KIND_NONE, notifications_next},
	{"close", KIND_NOTIFICATIONS, KIND_NONE, notifications_close},
	{"get", KIND_CLIENT, KIND_NONE, node_get},
	{"put", KIND_CLIENT, KIND_NONE, node_put},
	{"watch", KIND_CLIENT, KIND_WATCH, watch_open},
	{"next", KIND_WATCH, KIND_NONE, watch_next},
	{"close", KIND_WATCH, KIND_NONE, watch_close},
	{"lease", KIND_CLIENT, KIND_LEASE, lease_open},
	{"state", KIND_LEASE, KIND_NONE, lease_state},
	{"close", KIND_LEASE, KIND_NONE, lease_close},
	{0},
};
