/*
 * The registrations that arrived while no member answered.
 *
 * The agent does not know which of them the members will accept.  So each token has a table of its
 * own, and can change only those accepted entries that it has registered.
 */
#include <stdlib.h>

#include "server/agent/registry/state.h"
#include "shared/base/check.h"

struct entries *
pending_table(const struct registry *registry, const char *credentials)
{
	PENDING_EACH (table, registry)
		if (!TAILQ_EMPTY(&table->list) &&
		    entry_has_credentials(TAILQ_FIRST(&table->list), credentials))
			return table;
	return NULL;
}

void
pending_trim(struct registry *registry)
{
	for (struct entries **link = &registry->pending, *table; (table = *link) != NULL;) {
		ENTRIES_EACH (entry, table)
			if (entry->service_id[0] != '\0' &&
			    entries_find(table, ENTRY_SERVICE, entry->service_id) == NULL &&
			    entries_find(&registry->accepted, ENTRY_SERVICE, entry->service_id) ==
			            NULL)
				entries_remove(table, entry);
		if (TAILQ_EMPTY(&table->list)) {
			*link = table->next;
			entries_clear(table);
			free(table);
		} else {
			link = &table->next;
		}
	}
}

struct entry *
pending_move(struct registry *registry, struct entry *entry)
{
	struct entries *table = pending_table(registry, entry->credentials);
	struct entries **end = &registry->pending;

	if (table == NULL) {
		while (*end != NULL)
			end = &(*end)->next;
		*end = table = check_malloc(sizeof *table);
		entries_init(table);
	}
	entry = entries_move(entry, table);
	updates_schedule(registry, entry);
	return entry;
}

struct entry *
pending_find(const struct registry *registry, const char *credentials,
             enum agent_definition_kind kind, const char *id)
{
	const struct entries *table = pending_table(registry, credentials);
	struct entry *entry = entries_find(table, kind, id), *service;

	if (entry != NULL)
		return entry;
	entry = entries_find(&registry->accepted, kind, id);
	service = entry != NULL ? entries_find(table, ENTRY_SERVICE, entry->service_id) : NULL;
	return service != NULL && service->replaces_checks ? NULL : entry;
}

struct entry *
pending_find_own(const struct registry *registry, const char *credentials,
                 enum agent_definition_kind kind, const char *id)
{
	struct entry *entry = pending_find(registry, credentials, kind, id);
	struct entry *old = entries_find(&registry->accepted, kind, id);

	if (entry == NULL || (old != NULL && !entry_has_credentials(old, credentials)))
		return NULL;
	return old != NULL && (kind == ENTRY_SERVICE || entry_status_source(entry, old) == old)
	               ? old
	               : entry;
}

struct entry *
pending_find_shared(const struct registry *registry, const char *credentials,
                    enum agent_definition_kind kind, const char *id)
{
	struct entry *entry = pending_find(registry, credentials, kind, id);

	if (entry != NULL || entries_find(&registry->accepted, kind, id) != NULL)
		return entry;
	PENDING_EACH (table, registry) {
		struct entry *found = entries_find(table, kind, id), *service = found;

		if (found != NULL && kind == ENTRY_CHECK)
			service = entries_find(table, ENTRY_SERVICE, found->service_id);
		if (service != NULL &&
		    access_allows(registry, service->credentials, PERMISSION_REGISTER, service))
			return found;
	}
	return NULL;
}

void
pending_review_probes(struct registry *registry)
{
	PENDING_EACH (table, registry) {
		const struct entry *first = TAILQ_FIRST(&table->list);
		bool may_probe =
			first != NULL && registry->networks != NULL &&
			access_allows(registry, first->credentials, PERMISSION_REGISTER, NULL);

		ENTRIES_EACH (entry, table) {
			const struct entry *old =
				entries_find(&registry->accepted, entry->kind, entry->id);

			if (may_probe && entry->kind == ENTRY_CHECK &&
			    entry_status_source(entry, old) == entry)
				monitor_start(&entry->monitor, &registry->monitors,
				              entry->parsed.items[0]);
			else
				monitor_stop(&entry->monitor);
		}
	}
}

static bool
may_change(const struct registry *registry, const struct entry *entry,
           enum agent_definition_kind kind, const char *id)
{
	const struct entry *old = entries_find(&registry->accepted, kind, id);

	return old == NULL || entry_has_credentials(old, entry->credentials);
}

bool
pending_add(struct registry *registry, struct entry *subject)
{
	struct entries *proposed = subject->table;
	size_t count = 0, size_bytes = 0;

	ENTRIES_EACH (entry, proposed)
		if (!may_change(registry, entry, entry->kind, entry->id) ||
		    !may_change(registry, entry, ENTRY_SERVICE, entry->service_id))
			return false;
	PENDING_EACH (table, registry) {
		count += table->by_id.count;
		size_bytes += table->size_bytes;
	}
	if (count + proposed->by_id.count > ENTRIES_MAX ||
	    size_bytes + proposed->size_bytes > ENTRIES_MAX_MIB << 20)
		return false;
	entries_restart_critical(&registry->accepted, subject, registry->agent->loop.now_ms);
	if (subject->replaces_checks)
		entries_remove_checks(pending_table(registry, subject->credentials), subject,
		                      proposed);
	ENTRIES_EACH (entry, proposed) {
		struct entry *moved = pending_move(registry, entry);
		struct entry *check =
			pending_find_own(registry, moved->credentials, moved->kind, moved->id);

		if (!entry_has_ttl(check))
			continue;
		/* The members would start the TTL of an initial status too late. */
		check->report.is_certain |= check == moved && entry_definition(check)->has_status;
		entry_restart_ttl(check, registry->agent->loop.now_ms);
	}
	pending_review_probes(registry);
	return true;
}

void
pending_supersede(struct registry *registry, const struct entry *subject)
{
	PENDING_EACH (table, registry) {
		if (subject->replaces_checks)
			entries_remove_checks(table, subject, subject->table);
		ENTRIES_EACH (entry, subject->table) {
			struct entry *old = entries_find(table, entry->kind, entry->id);

			if (old != NULL && entry_has_credentials(old, entry->credentials))
				entry_inherit(entry, old);
			if (old != NULL)
				entries_remove(table, old);
		}
	}
}
