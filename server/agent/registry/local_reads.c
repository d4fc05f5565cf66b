/* Answers the reads of services and checks, and of the node, while no member does. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "client/record/json_access.h"
#include "server/agent/forward/upstreams.h"
#include "server/agent/registry/state.h"
#include "server/gateway/consul/definition/fields.h"
#include "server/gateway/consul/filter/filter.h"
#include "server/gateway/consul/self.h"
#include "shared/base/json_writer.h"

#define HEAD_FORMAT "HTTP/1.1 200 OK\r\nContent-Type: %s\r\nX-Consul-KnownLeader: false\r\n%s\r\n"
#define HASH_FORMAT "X-Consul-ContentHash: %s\r\n"

/* From best to worst. */
enum aggregate {
	AGGREGATE_PASSING,
	AGGREGATE_WARNING,
	AGGREGATE_CRITICAL,
	AGGREGATE_MAINTENANCE
};

static const char *const aggregate_names[] = {"passing", "warning", "critical", "maintenance"};
static const unsigned aggregate_statuses[] = {200, 429, 503, 503};

struct view {
	const struct registry *registry;
	const char *credentials;
	struct consul_filter *filter;
	struct json_writer json;
	bool has_keys; /* the rows are the members of an object */
	bool sees_all; /* of one name, because the response has only their status */
	char hash[17]; /* of a single service; a watch needs one to block on */
	bool has_rows; /* the token may read something that the request asks for */
};

/* Return the entry after ENTRY, or the first, that counts once the token's pending ones apply. */
static const struct entry *
next_entry(const struct view *view, const struct entry *entry)
{
	const struct registry *registry = view->registry;
	const struct entries *table = entry != NULL ? entry->table : &registry->accepted;

	entry = entry != NULL ? TAILQ_NEXT(entry, link) : TAILQ_FIRST(&table->list);
	while (table != NULL) {
		for (; entry != NULL; entry = TAILQ_NEXT(entry, link))
			if (pending_find_shared(registry, view->credentials, entry->kind,
			                        entry->id) == entry)
				return entry;
		table = table == &registry->accepted ? registry->pending : table->next;
		entry = table != NULL ? TAILQ_FIRST(&table->list) : NULL;
	}
	return NULL;
}

/* Return ENTRY or the service of that check, or NULL for a check of the node. */
static const struct entry *
service_of(const struct view *view, const struct entry *entry)
{
	return entry->kind == ENTRY_SERVICE ? entry
	                                    : pending_find_shared(view->registry, view->credentials,
	                                                          ENTRY_SERVICE, entry->service_id);
}

static bool
may_read(const struct view *view, const struct entry *entry)
{
	const struct entry *service = service_of(view, entry);

	return entry_has_credentials(entry, view->credentials) ||
	       ((service != NULL || entry->service_id[0] == '\0') &&
	        access_allows(view->registry, view->credentials, PERMISSION_READ, service));
}

#define VIEW_EACH(item, view)                                                                      \
	for (const struct entry *item = next_entry(view, NULL); item != NULL;                      \
	     item = next_entry(view, item))

static struct consul_service
parse_service(const struct entry *entry)
{
	struct consul_service service = {.name = "", .id = ""};
	struct consul_checks none = {0};
	struct definition_error error;

	if (entry != NULL)
		consul_parse_service(entry->body, &service, &none, &error);
	return service;
}

static void
write_copy(struct json_writer *json, const char *key, const cJSON *value, const char *fallback)
{
	char *text = value != NULL ? cJSON_PrintUnformatted(value) : NULL;

	if (text != NULL || fallback != NULL)
		json_raw(json, key, slice_of(text != NULL ? text : fallback));
	cJSON_free(text);
}

static void
add_row(struct view *view, const char *key, struct json_writer *row)
{
	json_close(row, '}');
	if (view->filter == NULL || consul_filter_matches(view->filter, json_slice(row)))
		json_raw(&view->json, key, json_slice(row));
	json_fini(row);
}

static void
write_service(struct view *view, const char *key, const struct entry *entry)
{
	struct consul_service service = parse_service(entry);
	struct json_writer row = {0};

	json_open(&row, NULL, '{');
	json_string(&row, "ID", service.id);
	json_string(&row, "Service", service.name);
	write_copy(&row, "Tags", service.tags, "[]");
	json_string(&row, "Address", service.address);
	write_copy(&row, "TaggedAddresses", service.tagged_addresses, NULL);
	write_copy(&row, "Meta", service.meta, "{}");
	json_number(&row, "Port", service.port);
	json_open(&row, "Weights", '{');
	json_number(&row, "Passing", MAX(service.passing_weight, 1));
	json_number(&row, "Warning", service.passing_weight > 0 ? service.warning_weight : 1);
	json_close(&row, '}');
	json_bool(&row, "EnableTagOverride", service.enables_tag_override);
	if (key == NULL) {
		snprintf(view->hash, sizeof view->hash, "%016" PRIx64,
		         hash_bytes(json_slice(&row)));
		json_string(&row, "ContentHash", view->hash);
	}
	add_row(view, key, &row);
}

/* CHECK has the status and the output.  OWNER is NULL for the node. */
static void
write_check(struct view *view, const struct synod_check_definition *check, const char *type,
            const struct entry *owner)
{
	struct consul_service service = parse_service(owner);
	struct json_writer row = {0};

	json_open(&row, NULL, '{');
	json_string(&row, "Node", view->registry->agent->identity.node);
	json_string(&row, "CheckID", check->id);
	json_string(&row, "Name", check->name != NULL ? check->name : "");
	json_string(&row, "Status", synod_health_name(check->status));
	json_string(&row, "Notes", check->notes != NULL ? check->notes : "");
	json_string(&row, "Output", check->output);
	json_string(&row, "ServiceID", service.id);
	json_string(&row, "ServiceName", service.name);
	write_copy(&row, "ServiceTags", service.tags, "[]");
	json_string(&row, "Type", type);
	write_copy(&row, "Definition", NULL, "{}");
	json_number(&row, "CreateIndex", 0);
	json_number(&row, "ModifyIndex", 0);
	add_row(view, view->has_keys ? check->id : NULL, &row);
}

/* Write the check for the maintenance of SERVICE, or with NULL of the node, if it has one. */
static enum aggregate
add_maintenance(struct view *view, const struct entry *service)
{
	const struct registry *registry = view->registry;
	const struct entry *holder = service != NULL
	                                     ? pending_find_own(registry, service->credentials,
	                                                        ENTRY_SERVICE, service->id)
	                                     : TAILQ_FIRST(&registry->host.list);
	const cJSON *reason =
		holder != NULL && holder->maintenance != NULL
			? holder->maintenance
			: json_get(registry->drains, service != NULL ? service->id : "");
	char id[sizeof SERVICE_MAINTENANCE_PREFIX + CONSUL_SERVICE_ID_MAX] = NODE_MAINTENANCE_ID;
	const struct synod_check_definition check = {
		.id = id,
		.name = service != NULL ? "Service Maintenance Mode" : "Node Maintenance Mode",
		.notes = cJSON_GetStringValue(reason),
		.status = SYNOD_CRITICAL,
		.output = ""};

	if (check.notes == NULL)
		return AGGREGATE_PASSING;
	if (service != NULL)
		snprintf(id, sizeof id, SERVICE_MAINTENANCE_PREFIX "%s", service->id);
	write_check(view, &check, "maintenance", service);
	return AGGREGATE_MAINTENANCE;
}

/* A check that the token may not read counts, but is not shown. */
static enum aggregate
add_check(struct view *view, const struct entry *entry)
{
	const struct registry *registry = view->registry;
	const struct entry *old = entries_find(&registry->accepted, ENTRY_CHECK, entry->id);
	struct check_status current = entry_status(entry_status_source(entry, old),
	                                           requests_ttl_time_ms(registry, entry));
	struct synod_check_definition check = *entry_definition(entry);

	check.status = current.status;
	check.output = current.output;
	if (may_read(view, entry))
		write_check(view, &check,
		            check.kind == SYNOD_CHECK_COMMAND ? "script"
		            : check.kind == SYNOD_CHECK_EXTERNAL
		                    ? ""
		                    : synod_check_kind_name(check.kind),
		            service_of(view, entry));
	return check.status == SYNOD_PASSING   ? AGGREGATE_PASSING
	       : check.status == SYNOD_WARNING ? AGGREGATE_WARNING
	                                       : AGGREGATE_CRITICAL;
}

static enum aggregate
worse(enum aggregate a, enum aggregate b)
{
	return MAX(a, b);
}

static enum aggregate
write_health(struct view *view, const struct entry *service)
{
	enum aggregate worst;

	json_open(&view->json, NULL, '{');
	write_service(view, "Service", service);
	json_open(&view->json, "Checks", '[');
	worst = add_maintenance(view, service);
	VIEW_EACH (check, view)
		if (check->kind == ENTRY_CHECK &&
		    (check->service_id[0] == '\0' || entry_belongs_to(check, service)))
			worst = worse(worst, add_check(view, check));
	worst = worse(worst, add_maintenance(view, NULL));
	json_close(&view->json, ']');
	json_string(&view->json, "AggregatedStatus", aggregate_names[worst]);
	json_close(&view->json, '}');
	return worst;
}

static enum aggregate
write_rows(struct view *view, enum registry_action action, const char *name)
{
	enum aggregate worst = AGGREGATE_PASSING;

	VIEW_EACH (entry, view) {
		bool is_service = entry->kind == ENTRY_SERVICE;

		if (((action == ACTION_HEALTH_BY_ID || action == ACTION_SERVICE) &&
		     (!is_service || strcmp(entry->id, name) != 0)) ||
		    (action == ACTION_HEALTH_BY_NAME &&
		     (!is_service || strcmp(entry->name, name) != 0)) ||
		    !(view->sees_all || may_read(view, entry)))
			continue;
		view->has_rows = true;
		if (action == ACTION_SERVICE)
			write_service(view, NULL, entry);
		else if (!view->has_keys)
			worst = worse(worst, write_health(view, entry));
		else if (action == ACTION_CHECKS && is_service)
			add_maintenance(view, entry);
		else if (action == ACTION_CHECKS)
			add_check(view, entry);
		else if (is_service)
			write_service(view, entry->id, entry);
	}
	if (action == ACTION_CHECKS)
		add_maintenance(view, NULL);
	return worst;
}

/* The members tell this much to anyone.  Returns false while a value is unknown. */
static bool
write_self(struct json_writer *json, const struct agent *agent)
{
	json_open(json, "Config", '{');
	json_string(json, "Datacenter", agent->upstreams->datacenter);
	json_string(json, "NodeName", agent->identity.node);
	json_string(json, "NodeID", agent->identity.id);
	json_string(json, "Version", CONSUL_VERSION);
	json_close(json, '}');
	json_open(json, "Member", '{');
	json_string(json, "Name", agent->identity.node);
	json_string(json, "Addr", agent->identity.address);
	json_close(json, '}');
	write_copy(json, "Stats", NULL, "{}"); /* `consul info` requires it */
	return agent->upstreams->datacenter[0] != '\0' && agent->identity.address[0] != '\0';
}

bool
local_reads_want_text(const struct agent_request *http)
{
	char *format = agent_request_parameter(http, "format");
	struct slice accept = head_field(&http->head, "accept");
	bool is_text = format != NULL && format[0] != '\0'
	                       ? strcmp(format, "text") == 0
	                       : accept.size >= 10 && memcmp(accept.bytes, "text/plain", 10) == 0;

	free(format);
	return is_text;
}

static void
respond(struct agent_request *http, const struct view *view, enum aggregate worst)
{
	bool is_text = !view->has_keys && view->hash[0] == '\0' && local_reads_want_text(http);
	char field[sizeof HASH_FORMAT + sizeof view->hash] = "";
	char text[sizeof HEAD_FORMAT + 20 + sizeof field];
	struct head head;

	if (view->hash[0] != '\0')
		snprintf(field, sizeof field, HASH_FORMAT, view->hash);
	snprintf(text, sizeof text, HEAD_FORMAT, is_text ? "text/plain" : "application/json",
	         field);
	head_read_response(slice_of(text), &head);
	agent_request_pass(http,
	                   &(struct call_response){CALL_ANSWERED, aggregate_statuses[worst], &head,
	                                           is_text ? slice_of(aggregate_names[worst])
	                                                   : json_slice(&view->json)});
}

bool
local_reads_respond(const struct registry_request *request)
{
	enum registry_action action = request->route->action;
	bool is_list = action != ACTION_HEALTH_BY_ID && action != ACTION_SERVICE;
	struct view view = {.registry = request->registry,
	                    .credentials = request->credentials,
	                    .has_keys = is_list && action < ACTION_HEALTH_BY_ID,
	                    .sees_all = access_allows_summary(request)};
	char *filter = view.has_keys ? agent_request_parameter(request->http, "filter") : NULL;
	char why[FILTER_ERROR_SIZE] = "";
	enum aggregate worst = AGGREGATE_PASSING;

	if (filter != NULL && filter[0] != '\0')
		view.filter = consul_filter_new(
			filter, action == ACTION_CHECKS ? FILTER_CHECK : FILTER_SERVICE, why);
	free(filter);
	/* A slow filter would hold up the agent's only thread. */
	if (view.filter != NULL ? consul_filter_is_slow(view.filter) : why[0] != '\0') {
		consul_filter_free(view.filter);
		return false;
	}
	if (is_list)
		json_open(&view.json, NULL, view.has_keys ? '{' : '[');
	if (action == ACTION_SELF)
		view.has_rows = write_self(&view.json, request->registry->agent);
	else
		worst = write_rows(&view, action, request->id);
	if (is_list)
		json_close(&view.json, view.has_keys ? '}' : ']');
	if (view.has_rows)
		respond(request->http, &view, worst);
	consul_filter_free(view.filter);
	json_fini(&view.json);
	return view.has_rows;
}
