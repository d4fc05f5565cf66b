/* Decides what the members and the agent must change to agree. */
#include "server/agent/registry/reconcile.h"

#include "shared/base/array.h"

/* A report may be on its way, so a sync leaves a TTL that has just ended alone. */
#define EXPIRY_LAG_MS (TTL_MARGIN_MS + 2000)

static void
add(struct reconcile_plan *plan, enum reconcile_action action, enum agent_definition_kind kind,
    const char *id, struct entry *entry)
{
	ARRAY_RESERVE(plan->steps, plan->capacity, plan->count + 1);
	plan->steps[plan->count++] = (struct reconcile_step){action, kind, id, entry};
}

static void
add_for(struct reconcile_plan *plan, enum reconcile_action action, struct entry *entry)
{
	add(plan, action, entry->kind, entry->id, entry);
}

static const char *
id_of(const cJSON *item, enum agent_definition_kind kind)
{
	return kind == ENTRY_CHECK ? item->string : cJSON_GetStringValue(item);
}

static void
mark_listed(const struct entries *stored, enum agent_definition_kind kind, const cJSON *items)
{
	for (const cJSON *item = items->child; item != NULL; item = item->next) {
		struct entry *entry =
			cJSON_IsString(item) ? entries_find(stored, kind, id_of(item, kind)) : NULL;

		if (entry == NULL)
			continue;
		entry->listed.exists = true;
		consul_parse_status(item->valuestring, &entry->listed.status);
	}
}

static void
remove_unknown(struct reconcile_plan *plan, const struct entries *stored,
               enum agent_definition_kind kind, const cJSON *items)
{
	for (const cJSON *item = items->child; item != NULL; item = item->next)
		if (cJSON_IsString(item) && entries_find(stored, kind, id_of(item, kind)) == NULL)
			add(plan, RECONCILE_REMOVE, kind, id_of(item, kind), NULL);
}

/* Without a report of its own, the agent follows the members. */
static bool
is_adopted(const struct entry *check, uint64_t now_ms)
{
	return entry_has_ttl(check) && !check->report.is_certain && check->listed.exists &&
	       check->listed.status != entry_status(check, now_ms).status;
}

static bool
is_failing(const struct entry *check, uint64_t now_ms)
{
	struct check_status current = entry_status(check, now_ms);

	return current.status == SYNOD_CRITICAL && (current.is_certain || entry_has_ttl(check)) &&
	       !is_adopted(check, now_ms);
}

static bool
has_failed_too_long(const struct entry *check, uint64_t now_ms)
{
	uint64_t period_ms = entry_definition(check)->deregister_after_ms;

	return period_ms > 0 && is_failing(check, now_ms) && now_ms >= check->critical_ms &&
	       now_ms - check->critical_ms >= period_ms;
}

static void
compare_status(struct reconcile_plan *plan, struct entry *check, uint64_t now_ms)
{
	struct check_status current = entry_status(check, now_ms);
	uint64_t expires_ms = check->report.expires_ms;
	bool has_just_expired =
		entry_has_ttl(check) && now_ms >= expires_ms && now_ms < expires_ms + EXPIRY_LAG_MS;

	if (is_adopted(check, now_ms))
		add_for(plan, RECONCILE_ADOPT, check);
	if (is_failing(check, now_ms) && check->critical_ms == DEADLINE_NEVER)
		add_for(plan, RECONCILE_MARK_CRITICAL, check);
	/* The members take an expiry for silence, and may keep the instance in lookups. */
	bool is_only_silent =
		check->listed.status == SYNOD_CRITICAL && entry_is_overdue(check, now_ms);
	bool differs =
		current.is_certain && current.status != check->listed.status && !has_just_expired;

	if (check->listed.exists && (differs || is_only_silent))
		add_for(plan, RECONCILE_REPORT, check);
}

static void
mark_deregistered(const struct entries *stored, uint64_t now_ms)
{
	ENTRIES_EACH (entry, stored) {
		struct entry *service = entries_find(stored, ENTRY_SERVICE, entry->service_id);

		entry->listed.is_deregistered |= entry->is_released && !entry->listed.exists;
		if (service != NULL && has_failed_too_long(entry, now_ms))
			service->listed.is_deregistered = service->listed.has_failed = true;
	}
	ENTRIES_EACH (entry, stored) {
		const struct entry *service =
			entries_find(stored, ENTRY_SERVICE, entry->service_id);

		if (entry->service_id[0] != '\0')
			entry->listed.is_deregistered |=
				service == NULL || service->listed.is_deregistered;
	}
}

struct reconcile_plan
reconcile(const struct entries *stored, const struct listing *listing, uint64_t now_ms)
{
	struct reconcile_plan plan = {0};
	bool lacks_check = false;

	ENTRIES_EACH (entry, stored)
		entry->listed = (struct entry_listing){.status = SYNOD_CRITICAL};
	mark_listed(stored, ENTRY_SERVICE, listing->services);
	mark_listed(stored, ENTRY_CHECK, listing->checks);
	mark_deregistered(stored, now_ms);
	ENTRIES_EACH (entry, stored) {
		struct entry *service = entries_find(stored, ENTRY_SERVICE, entry->service_id);

		if (entry->listed.is_deregistered) {
			add_for(&plan, RECONCILE_DEREGISTER, entry);
			continue;
		}
		if (entry->kind == ENTRY_CHECK)
			compare_status(&plan, entry, now_ms);
		if (entry->state == ENTRY_REGISTERED &&
		    (!entry->listed.exists || listing->is_new_generation))
			add_for(&plan, RECONCILE_REGISTER, entry);
		if (entry->listed.exists || service == NULL || !service->listed.exists)
			continue;
		/* The service must not pass for lack of a check: it keeps its outdated checks, and
		 * goes if the members refuse the current ones. */
		lacks_check = true;
		if (service->state == ENTRY_LOST && service->refusal != 0 &&
		    service->refusal != 500)
			add_for(&plan, RECONCILE_REMOVE, service);
	}
	remove_unknown(&plan, stored, ENTRY_SERVICE, listing->services);
	if (!lacks_check)
		remove_unknown(&plan, stored, ENTRY_CHECK, listing->checks);
	return plan;
}
