/* Sends the definitions and the check results that the members lack, until they accept them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "server/agent/registry/state.h"
#include "server/base/log.h"
#include "shared/base/check.h"
#include "shared/base/json_writer.h"

#define RETRY_MS        250
#define RETRY_DOUBLINGS 6
#define LOG_PERIOD      30 /* failures: five minutes */
#define REPORT_PATH     "/v1/agent/check/update/"

void
updates_schedule(struct registry *registry, struct entry *entry)
{
	entry->due_ms = MIN(entry->due_ms, registry->agent->loop.now_ms);
	registry->review_ms = 0;
}

/* A service is registered together with its checks, because it would pass without them. */
static struct entry *
earliest(const struct entries *table, struct entry *found)
{
	ENTRIES_EACH (entry, table)
		if (entry->due_ms < (found != NULL ? found->due_ms : DEADLINE_NEVER) &&
		    (entry->state == ENTRY_REGISTERED ||
		     entries_find(table, ENTRY_SERVICE, entry->service_id) == NULL))
			found = entry;
	return found;
}

struct entry *
updates_next(const struct registry *registry)
{
	return earliest(&registry->accepted, earliest(&registry->files.proposed, NULL));
}

void
updates_assume_loss(struct registry *registry, struct entry *entry)
{
	struct entry *service;

	if (entry == NULL)
		return;
	service = entries_find(&registry->accepted, ENTRY_SERVICE, entry->service_id);
	entry->state = ENTRY_LOST;
	if (service != NULL)
		service->state = ENTRY_LOST;
	updates_schedule(registry, service != NULL ? service : entry);
	store_schedule(registry);
}

static void
retry_later(struct registry *registry, struct entry *entry, const char *verb,
            const struct call_response *response)
{
	uint64_t now_ms = registry->agent->loop.now_ms;
	uint64_t wait_ms = MIN(RETRY_MS << MIN(entry->failures, RETRY_DOUBLINGS), REGISTRY_SYNC_MS);
	unsigned refusal = response->outcome == CALL_ANSWERED ? response->status : 0;
	char text[AGENT_WHY_SIZE];

	snprintf(text, sizeof text, "%s%scannot %s %s \"%s\", retrying: %s (status %u)",
	         entry->origin != NULL ? entry->origin : "", entry->origin != NULL ? ": " : "",
	         verb, entry_kind_name(entry->kind), entry->id, (const char *)response->body.bytes,
	         response->status);
	log_defuse(text);
	if (refusal != 0 && (refusal != entry->refusal || entry->failures % LOG_PERIOD == 0))
		log_error("%s", text);
	if (entry->state == ENTRY_PROPOSED && requests_is_reloading(registry))
		memcpy(registry->requests.error, text, sizeof text);
	/* A failed attempt can take long, so the clients' requests go first. */
	if (response->status >= 500)
		registry->resume_ms = now_ms + RETRY_MS;
	entry->refusal = refusal;
	entry->failures++;
	entry->due_ms = now_ms + wait_ms;
}

/* ---- registrations ---- */

static void
accept_one(struct registry *registry, struct entries *table, struct entry *entry)
{
	if (table != &registry->accepted)
		entry = entries_move(table, entry, &registry->accepted);
	entry->state = ENTRY_REGISTERED;
	entry->failures = entry->refusal = 0;
	if (entry->kind == ENTRY_CHECK)
		monitor_start(&entry->monitor, &registry->monitors, entry->parsed.items[0]);
	/* The record may be new, even if the entry is not. */
	updates_schedule(registry, entry);
}

void
updates_accept(struct registry *registry, struct entries *table, struct entry *entry)
{
	struct entry *lost = NULL;

	ENTRIES_EACH (old, &registry->accepted) {
		if (!entry_belongs_to(old, entry) ||
		    entries_find(table, ENTRY_CHECK, old->id) != NULL)
			continue;
		if (entry->origin != NULL && old->origin != NULL)
			sync_withdraw(registry, old);
		else if (old->state == ENTRY_LOST)
			lost = old;
	}
	ENTRIES_EACH (check, table)
		if (entry_belongs_to(check, entry))
			accept_one(registry, table, check);
	accept_one(registry, table, entry);
	updates_assume_loss(registry, lost);
	store_schedule(registry);
}

static struct entries *
table_of(struct registry *registry, const struct entry *entry)
{
	return entry->state == ENTRY_PROPOSED ? &registry->files.proposed : &registry->accepted;
}

static void
on_registered(void *context, const struct call_response *response)
{
	struct registry *registry = registry_end_call(context, response);
	struct entry *entry = registry->subject;

	if (response->status == 200)
		updates_accept(registry, table_of(registry, entry), entry);
	else
		retry_later(registry, entry, "register", response);
}

static void
start_registration(struct registry *registry, struct entry *entry)
{
	char *body = entries_encode(table_of(registry, entry), entry, &registry->accepted);
	const char *target = "/v1/agent/check/register";

	if (entry->kind == ENTRY_SERVICE)
		target = entry->state == ENTRY_LOST
		                 ? "/v1/agent/service/register?replace-existing-checks"
		                 : "/v1/agent/service/register";
	registry_call(registry, target, entry->credentials, false, slice_of(body), on_registered);
	free(body);
}

/* ---- reports ---- */

static void
on_reported(void *context, const struct call_response *response)
{
	struct registry *registry = registry_end_call(context, response);
	struct entry *entry = registry->subject;

	if (response->status == 200) {
		entry->failures = entry->refusal = 0;
		return;
	}
	/* A sync needs no token to store a failure, and finds out whether the check was removed. */
	if (response->outcome == CALL_ANSWERED && entry->failures == 0)
		registry->sync.due_ms =
			MIN(registry->sync.due_ms, registry->agent->loop.now_ms + RETRY_MS);
	retry_later(registry, entry, "report", response);
}

static void
start_report(struct registry *registry, const struct entry *entry)
{
	struct json_writer body = {0};
	struct buffer target = {0};

	buffer_append(&target, REPORT_PATH, strlen(REPORT_PATH));
	call_escape(&target, entry->id);
	buffer_append(&target, "", 1);
	CHECK(!target.failed);
	json_open(&body, NULL, '{');
	json_string(&body, "Status", synod_health_name(entry->monitor.status));
	json_string(&body, "Output", entry->monitor.output);
	json_number(&body, "Sequence", registry_next_sequence(registry));
	json_close(&body, '}');
	registry_call(registry, (const char *)target.bytes, entry->credentials, true,
	              json_slice(&body), on_reported);
	json_fini(&body);
	buffer_fini(&target);
}

void
updates_start(struct registry *registry, struct entry *entry)
{
	registry->subject = entry;
	entry->due_ms = DEADLINE_NEVER;
	if (entry->state != ENTRY_REGISTERED)
		start_registration(registry, entry);
	else if (monitor_is_current(&entry->monitor))
		start_report(registry, entry);
}
