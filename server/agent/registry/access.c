/* Learns permissions from the members' responses, and applies them while no member answers. */
#include <string.h>

#include "client/record/json_access.h"
#include "client/record/json_text.h"
#include "server/agent/registry/state.h"

#define UNKNOWN_TOKEN_TEXT "ACL not found"

/* ENTRY is accepted or pending, or NULL for the node. */
static struct permission
permission_for(const struct registry *registry, const char *credentials, enum permission_kind kind,
               const struct entry *entry)
{
	const struct entry *service = entry;

	if (entry != NULL && entry->kind == ENTRY_CHECK) {
		service = entries_find(entry->table, ENTRY_SERVICE, entry->service_id);
		if (service == NULL)
			service =
				entries_find(&registry->accepted, ENTRY_SERVICE, entry->service_id);
	}
	return (struct permission){credentials, kind, service != NULL ? service->name : "",
	                           entry != NULL ? entry->id : ""};
}

static void
set(struct registry *registry, struct permission permission, bool is_allowed)
{
	if (permissions_set(&registry->permissions, permission, is_allowed))
		store_schedule(registry);
}

bool
access_allows(const struct registry *registry, const char *credentials, enum permission_kind kind,
              const struct entry *entry)
{
	return permissions_have(&registry->permissions,
	                        permission_for(registry, credentials, kind, entry));
}

void
access_note(struct registry *registry, const char *credentials, enum permission_kind kind,
            const struct entry *entry, bool is_allowed)
{
	set(registry, permission_for(registry, credentials, kind, entry), is_allowed);
}

void
access_note_refusal(struct registry *registry, const char *credentials, unsigned kinds,
                    const struct call_response *response)
{
	if (response->status != 401 && response->status != 403)
		return;
	if (response->status == 401 ||
	    strstr((const char *)response->body.bytes, UNKNOWN_TOKEN_TEXT) != NULL)
		kinds = PERMISSION_ALL;
	if (permissions_forget(&registry->permissions, credentials, kinds)) {
		pending_review_probes(registry);
		store_schedule(registry);
	}
}

static void
add_subjects(const struct registry *registry, const struct entries *table,
             struct permissions *subjects)
{
	ENTRIES_EACH (entry, table) {
		permissions_add_subject(subjects,
		                        permission_for(registry, NULL, PERMISSION_ALL, entry));
		if (entry->kind == ENTRY_SERVICE)
			permissions_add_subject(
				subjects, (struct permission){.service = entry->name, .id = ""});
	}
}

/* This follows a sync, so a task that restarts while no member answers keeps its permissions. */
void
access_trim(struct registry *registry)
{
	struct permissions subjects;

	permissions_init(&subjects);
	add_subjects(registry, &registry->accepted, &subjects);
	PENDING_EACH (table, registry)
		add_subjects(registry, table, &subjects);
	permissions_add_subject(&subjects, permission_for(registry, NULL, PERMISSION_ALL, NULL));
	if (permissions_keep(&registry->permissions, &subjects))
		store_schedule(registry);
	permissions_fini(&subjects);
}

/* ---- reads ---- */

/* A response without instances allows only such a response. */
static struct permission
permission_for_summary(const struct registry_request *request)
{
	return (struct permission){request->credentials, PERMISSION_READ, request->id, ""};
}

static bool
is_summary(const struct registry_request *request)
{
	return request->route->action == ACTION_HEALTH_BY_NAME && request->id[0] != '\0' &&
	       (request->is_head || request->wants_text);
}

bool
access_allows_summary(const struct registry_request *request)
{
	return is_summary(request) &&
	       permissions_have(&request->registry->permissions, permission_for_summary(request));
}

/* Set is_shown in the services of the rows in BODY.  Returns true if a row is a node's check. */
static bool
mark_shown(const struct registry_request *request, const char *body)
{
	enum registry_action action = request->route->action;
	bool has_checks = action == ACTION_CHECKS, has_node = false;
	cJSON *rows = json_text_salvage(slice_of(body));
	const cJSON *item;

	cJSON_ArrayForEach(item, rows)
	{
		const cJSON *row = action == ACTION_HEALTH_BY_NAME
		                           ? cJSON_GetObjectItem(item, "Service")
		                           : item;
		const char *id = json_get_text(row, has_checks ? "ServiceID" : "ID");
		struct entry *service =
			entries_find(&request->registry->accepted, ENTRY_SERVICE, id);

		has_node |= has_checks && id[0] == '\0';
		if (service != NULL &&
		    strcmp(service->name,
		           json_get_text(row, has_checks ? "ServiceName" : "Service")) == 0)
			service->is_shown = true;
	}
	cJSON_Delete(rows);
	return has_node;
}

/* A member refuses a service by omitting it.  But so does a filter, and a list of checks omits a
 * service that has none. */
static void
note_rows(const struct registry_request *request, const char *body)
{
	struct registry *registry = request->registry;
	enum registry_action action = request->route->action;
	bool has_node;

	ENTRIES_EACH (entry, &registry->accepted)
		entry->is_shown = false;
	has_node = mark_shown(request, body);
	ENTRIES_EACH (entry, &registry->accepted) {
		const struct entry *service =
			entry->kind == ENTRY_SERVICE
				? entry
				: entries_find(&registry->accepted, ENTRY_SERVICE,
		                               entry->service_id);
		bool is_shown = service != NULL ? service->is_shown : has_node;
		bool is_expected =
			action == ACTION_CHECKS
				? entry->kind == ENTRY_CHECK
				: service == entry && (action == ACTION_SERVICES ||
		                                       strcmp(entry->name, request->id) == 0);

		if (is_expected && (is_shown || !request->has_filter))
			access_note(registry, request->credentials, PERMISSION_READ, service,
			            is_shown);
	}
}

void
access_note_read(const struct registry_request *request, const struct call_response *response)
{
	struct registry *registry = request->registry;
	enum registry_action action = request->route->action;
	const struct entry *service = entries_find(&registry->accepted, ENTRY_SERVICE, request->id);
	bool is_found = response->status != 404;

	/* The header tells a warning or a failure from a member that is busy. */
	if (action == ACTION_SERVICE       ? response->status != 200 && is_found
	    : action < ACTION_HEALTH_BY_ID ? response->status != 200 || request->is_head
	                                   : head_count(response->head, "x-consul-reason") == 0)
		return;
	if (action == ACTION_HEALTH_BY_ID || action == ACTION_SERVICE) {
		if (service != NULL)
			access_note(registry, request->credentials, PERMISSION_READ, service,
			            is_found);
		return;
	}
	if (action == ACTION_HEALTH_BY_NAME && request->id[0] != '\0')
		set(registry, permission_for_summary(request), is_found);
	if (!is_found || !is_summary(request))
		note_rows(request, is_found ? (const char *)response->body.bytes : "");
}
