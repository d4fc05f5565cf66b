/*
 * /v1/resolve: streams the usable instances of a service as server-sent events.
 *
 * The stream begins with a `state` event and continues with `changes`, whose cost is that of the
 * changed instances.  It sends the state again when the changes are unknown, or when the rule that
 * selects instances changes: the user's permissions, a node's health, or the use of kept instances.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/json/instance.h"
#include "client/record/record.h"
#include "server/gateway/catalog/request.h"
#include "server/gateway/catalog/selection.h"
#include "server/gateway/http/memory_wait.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/budget.h"

#define RIGHTS          (ACCESS_READ | ACCESS_WATCH)
#define EVENT_ITEMS_MAX 500
#define UNREAD_MAX      (32u << 20) /* a client with more unread bytes is disconnected */

struct instance_stream {
	struct exchange *exchange;
	const char *name;                  /* as requested, in any letter case */
	char service[RECORD_NAME_MAX + 1]; /* the one that it means at present */
	char *user;
	const char *tags[PARAMETERS_MAX];
	struct synod_filter filter;
	struct catalog_subscription *subscription;
	/* The member ends this watch when the user's credentials or permissions are revoked. */
	struct synod_watch *guard;
	const struct catalog_view *postponed; /* whose state waits for memory, or NULL */
	uint64_t grant_hash;
	bool has_kept, uses_kept, depends_on_nodes; /* the service, at the last update */
	bool is_broken;                             /* a write to the client failed */
};

static void
stream_free(struct instance_stream *stream)
{
	catalog_unsubscribe(stream->subscription);
	synod_watch_close(stream->guard);
	if (stream->postponed != NULL)
		catalog_view_release(stream->postponed);
	free(stream->user);
	free(stream);
}

static void
on_gone(struct exchange *exchange)
{
	stream_free(exchange->work);
	exchange_free(exchange);
}

/* ---- events ---- */

static void
begin_event(struct json_writer *json, const char *name)
{
	char text[32];

	snprintf(text, sizeof text, "event: %s\ndata: ", name);
	*json = (struct json_writer){0};
	buffer_append(&json->text, text, strlen(text));
	json_open(json, NULL, '{');
}

static void
send_event(struct instance_stream *stream, struct json_writer *json)
{
	json_close(json, '}');
	buffer_append(&json->text, "\n\n", 2);
	if (!stream->is_broken)
		stream->is_broken = !exchange_write(stream->exchange, json_slice(json), UNREAD_MAX);
	json_fini(json);
}

static void
end_stream(struct instance_stream *stream, int error, const char *message)
{
	struct json_writer json;

	begin_event(&json, "end");
	json_string(&json, "error", error_name(error));
	json_string(&json, "message", message != NULL ? message : error_text(error));
	send_event(stream, &json);
	exchange_end(stream->exchange);
	stream_free(stream);
}

/* ---- the selection ---- */

static bool
is_visible(const struct instance_stream *stream, const struct catalog_grant *grant,
           const struct catalog_instance *instance)
{
	return instance != NULL && instance->is_valid &&
	       strcmp(instance->service, stream->service) == 0 &&
	       catalog_permits_instance(grant, RIGHTS, instance);
}

static bool
is_shown(const struct instance_stream *stream, const struct catalog_view *view,
         const struct catalog_grant *grant, const struct catalog_instance *instance)
{
	const struct instance_query query = {.filter = &stream->filter,
	                                     .uses_kept = stream->uses_kept};
	const struct catalog_instance *node;

	if (!is_visible(stream, grant, instance))
		return false;
	node = stream->depends_on_nodes ? catalog_node_record_of(view, instance) : NULL;
	return query_returns(&query, &instance->instance, catalog_liveness(instance, node));
}

static enum liveness
node_liveness(const struct catalog_instance *record)
{
	return record != NULL && record->is_node && record->is_listed ? record->liveness
	                                                              : LIVENESS_HEALTHY;
}

/* The subscription omits the changes of a node that the service has left. */
static bool
may_change_node(const struct catalog_transition *transition)
{
	const struct catalog_instance *before = transition->before, *after = transition->after;

	return node_liveness(before) != node_liveness(after) ||
	       (before != NULL && before->is_consul &&
	        (after == NULL || strcmp(before->node, after->node) != 0));
}

static void
send_state(struct instance_stream *stream, const struct catalog_view *view,
           const struct catalog_grant *grant)
{
	const struct catalog_service *service = catalog_get_service(view, stream->service);
	struct catalog_selection selection = {0};
	size_t sent = 0;

	if (service != NULL)
		catalog_select(view, service, grant, RIGHTS, &stream->filter, &selection);
	do {
		struct json_writer json;

		begin_event(&json, "state");
		json_number(&json, "revision", catalog_view_revision(view));
		json_open(&json, "instances", '[');
		for (size_t i = 0; i < EVENT_ITEMS_MAX && sent < selection.count; i++)
			json_instance(&json, NULL, selection.rows[sent++]);
		json_close(&json, ']');
		json_bool(&json, "more", sent < selection.count);
		send_event(stream, &json);
	} while (sent < selection.count && !stream->is_broken);
	free((void *)selection.rows);
}

/* Send one event for all transitions that the client can see, if there are any. */
static void
send_changes(struct instance_stream *stream, const struct catalog_update *update,
             const struct catalog_grant *grant)
{
	struct json_writer json;
	size_t count = 0;

	begin_event(&json, "changes");
	json_number(&json, "revision", catalog_view_revision(update->view));
	json_open(&json, "changes", '[');
	for (size_t i = 0; i < update->transition_count; i++) {
		const struct catalog_transition *transition = &update->transitions[i];
		bool stays = is_shown(stream, update->view, grant, transition->after);

		if (!stays && !is_shown(stream, update->view, grant, transition->before))
			continue;
		count++;
		json_open(&json, NULL, '{');
		json_string(&json, "id",
		            (stays ? transition->after : transition->before)->instance.id);
		json_string(&json, "kind", stays ? "put" : "remove");
		if (stays)
			json_instance(&json, "instance", &transition->after->instance);
		json_close(&json, '}');
	}
	json_close(&json, ']');
	if (count > 0)
		send_event(stream, &json);
	else
		json_fini(&json);
}

static void
end_if_broken(struct instance_stream *stream)
{
	if (!stream->is_broken)
		return;
	exchange_end(stream->exchange);
	stream_free(stream);
}

static void
send_postponed(struct exchange *exchange)
{
	struct instance_stream *stream = exchange->work;

	send_state(stream, stream->postponed, catalog_grant_of(stream->postponed, stream->user));
	catalog_view_release(stream->postponed);
	stream->postponed = NULL;
	end_if_broken(stream);
}

static size_t
json_size(const struct synod_instance *instance)
{
	struct json_writer json = {0};
	size_t size;

	json_instance(&json, NULL, instance);
	size = json.text.size;
	json_fini(&json);
	return size;
}

/* Estimate the size of a state from its first instance. */
static size_t
estimate_state(const struct instance_stream *stream, const struct catalog_view *view,
               const struct catalog_grant *grant)
{
	const struct catalog_service *service = catalog_get_service(view, stream->service);
	struct catalog_selection selection = {0};
	size_t size;

	if (service != NULL)
		catalog_select(view, service, grant, RIGHTS, &stream->filter, &selection);
	size = selection.count > 0 ? selection.count * json_size(selection.rows[0]) : 0;
	free((void *)selection.rows);
	return size;
}

static size_t
estimate_changes(const struct catalog_update *update)
{
	const struct catalog_instance *sample = NULL;

	for (size_t i = 0; i < update->transition_count && sample == NULL; i++)
		if (update->transitions[i].after != NULL && update->transitions[i].after->is_valid)
			sample = update->transitions[i].after;
	return sample != NULL ? update->transition_count * json_size(&sample->instance) : 0;
}

/* The newest state replaces all events until there is memory for it. */
static void
postpone(struct instance_stream *stream, const struct catalog_view *view,
         const struct catalog_grant *grant)
{
	catalog_view_retain(view);
	if (stream->postponed != NULL)
		catalog_view_release(stream->postponed);
	else
		memory_wait_start(stream->exchange, estimate_state(stream, view, grant),
		                  send_postponed);
	stream->postponed = view;
}

/* Choose the service that the requested name means, and return true if that has changed. */
static bool
choose_service(struct instance_stream *stream, const struct catalog_view *view,
               const struct catalog_grant *grant)
{
	const struct catalog_service *service =
		catalog_resolve_service(view, grant, RIGHTS, stream->name);

	if (service == NULL || strcmp(service->name, stream->service) == 0)
		return false;
	snprintf(stream->service, sizeof stream->service, "%s", service->name);
	return true;
}

static void
follow(struct instance_stream *stream, const struct catalog_update *update,
       const struct catalog_grant *grant, bool is_other_service)
{
	const struct catalog_service *service = catalog_get_service(update->view, stream->service);
	bool has_kept = service != NULL && service->counts.kept > 0;
	bool uses_kept = catalog_valid_query(service, NULL).uses_kept;
	bool depends_on_nodes = service != NULL && service->on_worse_node > 0;
	bool needs_state = update->is_reset || is_other_service ||
	                   catalog_grant_hash(grant) != stream->grant_hash ||
	                   (uses_kept != stream->uses_kept && (has_kept || stream->has_kept));

	stream->depends_on_nodes |= depends_on_nodes;
	for (size_t i = 0; stream->depends_on_nodes && i < update->transition_count; i++)
		needs_state |= may_change_node(&update->transitions[i]);
	stream->has_kept = has_kept;
	stream->uses_kept = uses_kept;
	if (stream->postponed != NULL ||
	    (budget_level() != BUDGET_AMPLE &&
	     memory_wait_is_needed(stream->exchange,
	                           needs_state ? estimate_state(stream, update->view, grant)
	                                       : estimate_changes(update))))
		postpone(stream, update->view, grant);
	else if (needs_state)
		send_state(stream, update->view, grant);
	else
		send_changes(stream, update, grant);
	stream->depends_on_nodes = depends_on_nodes;
	stream->grant_hash = catalog_grant_hash(grant);
}

static void
on_update(void *context, const struct catalog_update *update)
{
	struct instance_stream *stream = context;
	const struct catalog_grant *grant;
	char why[FAILURE_SIZE];
	bool is_other_service;

	if (update->view == NULL) {
		end_stream(stream, update->error, NULL);
		return;
	}
	grant = catalog_grant_of(update->view, stream->user);
	is_other_service = choose_service(stream, update->view, grant);
	if (!catalog_permits(grant, RIGHTS, stream->service, NULL)) {
		catalog_explain_denial(grant, RIGHTS, stream->service, why, sizeof why);
		end_stream(stream, SYNOD_DENIED, why);
		return;
	}
	follow(stream, update, grant, is_other_service);
	end_if_broken(stream);
}

/* ---- opening ---- */

static void
on_guard_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	(void)watch;
	if (event->kind == SYNOD_EVENT_END)
		end_stream(context, event->error, event->message);
}

static int
open_stream(struct instance_stream *stream)
{
	struct exchange *exchange = stream->exchange;
	struct member_client *client = &exchange->user->client;
	const struct synod_watch_options guard = {.on_event = on_guard_event, .context = stream};
	const struct catalog_subscription_options subscription = {
		.loop = client->loop,
		.service = stream->service,
		.with_nodes = true,
		.on_update = on_update,
		.context = stream,
	};
	struct synod *synod = exchange_synod(exchange);
	char path[SERVICE_PATH_SIZE];
	int error;

	record_path(path, stream->service, NULL);
	error = synod != NULL ? synod_watch_open(synod, path, &guard, &stream->guard)
	                      : SYNOD_NO_MEMORY;
	if (error != SYNOD_OK)
		return error;
	stream->subscription = catalog_subscribe(client->options.catalog, &subscription);
	exchange->work = stream;
	exchange->on_gone = on_gone;
	exchange_begin(exchange, "text/event-stream");
	return SYNOD_OK;
}

static void
on_access(struct exchange *exchange, const struct catalog_access *access, void *context)
{
	const char *service = exchange->path + 1;
	struct instance_stream *stream;
	char why[FAILURE_SIZE];
	int error;

	(void)context;
	if (access == NULL)
		return;
	if (catalog_resolve_service(access->view, access->grant, RIGHTS, service) == NULL &&
	    !catalog_permits(access->grant, RIGHTS, service, NULL)) {
		catalog_explain_denial(access->grant, RIGHTS, service, why, sizeof why);
		exchange_fail(exchange, SYNOD_DENIED, why);
		return;
	}
	stream = check_calloc(1, sizeof *stream);
	stream->exchange = exchange;
	stream->name = service;
	snprintf(stream->service, sizeof stream->service, "%s", service);
	choose_service(stream, access->view, access->grant);
	stream->user = strdup(access->user);
	CHECK(stream->user != NULL);
	stream->filter = (struct synod_filter){.tags = stream->tags,
	                                       .tag_count = exchange_tags(exchange, stream->tags),
	                                       .zone = exchange_parameter(exchange, "zone")};
	error = open_stream(stream);
	if (error != SYNOD_OK) {
		stream_free(stream);
		exchange_fail(exchange, error, NULL);
	}
}

void
resolve_get(struct exchange *exchange)
{
	if (exchange->path[0] != '/' || !record_name_is_valid(exchange->path + 1))
		exchange_fail(exchange, SYNOD_BAD_PATH, "invalid service name");
	else
		catalog_lookup_start(exchange, SYNOD_LINEARIZABLE, on_access, NULL);
}
