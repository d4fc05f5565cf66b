/*
 * Keeps the drains of this host through its removal from the catalog, and through a restore.
 *
 * Otherwise the members decide, because an operator can drain or undrain a host that is off.
 */
#include "client/record/json_access.h"
#include "server/agent/registry/state.h"

void
drains_note(struct registry *registry, const char *id, const cJSON *maintenance)
{
	cJSON_DeleteItemFromObjectCaseSensitive(registry->drains, id);
	if (cJSON_IsString(maintenance) || cJSON_IsFalse(maintenance))
		cJSON_AddItemToObject(registry->drains, id, cJSON_Duplicate(maintenance, false));
}

struct entry *
drains_host_entry(struct registry *registry)
{
	cJSON *body = cJSON_Parse("{\"Name\": \"host\"}");
	struct definition_error error = {0};
	struct entry *entry = entries_add(&registry->host, ENTRY_SERVICE, body,
	                                  registry->agent->credentials, NULL, &error);

	entry->state = ENTRY_REGISTERED;
	cJSON_Delete(body);
	return entry;
}

/* A request that a client has stored is newer than MAINTENANCE. */
static void
deliver(struct registry *registry, struct entry *entry, const cJSON *maintenance)
{
	if (entry->maintenance == NULL)
		entry_set_maintenance(entry, cJSON_Duplicate(maintenance, false));
	updates_schedule(registry, entry);
	if (cJSON_IsString(entry->maintenance))
		entry->due_ms = 0; /* before a client's registration, which has no drain */
}

/* Add the state of SERVICE, or with NULL of the node, to NEXT.  Unless IS_LOST, that is HELD. */
static void
follow(struct registry *registry, struct entry *service, const cJSON *held, bool is_lost,
       cJSON *next)
{
	const char *id = service != NULL ? service->id : "";
	const cJSON *known = json_get(registry->drains, id);
	const char *reason = json_get_string(held, id);

	if (known != NULL && is_lost && cJSON_IsString(known) != (reason != NULL))
		deliver(registry, service != NULL ? service : drains_host_entry(registry), known);
	if (reason != NULL)
		cJSON_AddStringToObject(next, id, reason);
	else if (known != NULL)
		cJSON_AddFalseToObject(next, id);
}

void
drains_follow(struct registry *registry, const cJSON *held, bool is_restored)
{
	const cJSON *node = json_get(registry->drains, "");
	cJSON *next = cJSON_CreateObject();

	/* A sync creates a missing node together with its drain. */
	if (registry->sync.is_joined)
		follow(registry, NULL, held, is_restored, next);
	else if (node != NULL)
		cJSON_AddItemToObject(next, "", cJSON_Duplicate(node, false));
	ENTRIES_EACH (entry, &registry->accepted)
		if (entry->kind == ENTRY_SERVICE)
			follow(registry, entry, held, is_restored || !entry->listed.exists, next);
	if (!cJSON_Compare(next, registry->drains, true))
		store_schedule(registry);
	cJSON_Delete(registry->drains);
	registry->drains = next;
}
