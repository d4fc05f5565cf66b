/* Sends the definitions, statuses and maintenance that the members lack, until they accept them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "server/agent/registry/state.h"
#include "server/base/log.h"
#include "server/gateway/http/percent.h"
#include "shared/base/json_writer.h"

#define RETRY_DOUBLINGS 6
#define LOG_PERIOD      30 /* failures: five minutes */
#define NO_TTL_TEXT     "does not have associated TTL"
#define REPORT_PATH     "/v1/agent/check/update/"

void
updates_schedule(struct registry *registry, struct entry *entry)
{
	/* The services must not return before a failing check of their node. */
	bool goes_first = entry->kind == ENTRY_CHECK && entry->service_id[0] == '\0' &&
	                  entry->state != ENTRY_REGISTERED;

	entry->due_ms = goes_first ? 0 : MIN(entry->due_ms, registry->agent->loop.now_ms);
	registry->review_ms = 0;
}

void
updates_await_report(struct registry *registry, struct entry *check)
{
	check->due_ms = check->report.overdue_ms != 0 ? check->report.overdue_ms : DEADLINE_NEVER;
	registry->review_ms = MIN(registry->review_ms, check->due_ms);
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
	struct entry *found = earliest(&registry->files.proposed, earliest(&registry->host, NULL));

	PENDING_EACH (table, registry)
		found = earliest(table, found);
	return earliest(&registry->accepted, found);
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
	uint64_t wait_ms =
		MIN(REGISTRY_RETRY_MS << MIN(entry->failures, RETRY_DOUBLINGS), REGISTRY_SYNC_MS);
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
		registry->resume_ms = now_ms + REGISTRY_RETRY_MS;
	entry->refusal = refusal;
	entry->failures++;
	entry->due_ms = now_ms + wait_ms;
}

/* Return true if the members will not accept the same request later.  A quota can be raised. */
static bool
is_final(const struct call_response *response)
{
	return response->status / 100 == 4 && response->status != 408 && response->status != 409 &&
	       response->status != 429;
}

static void
log_dropped(const char *what, const char *id, const char *reason)
{
	char text[AGENT_WHY_SIZE];

	snprintf(text, sizeof text, "dropping the stored %s of \"%.400s\": %.500s", what, id,
	         reason);
	log_defuse(text);
	log_error("%s", text);
}

/* ---- registrations ---- */

static void
accept_one(struct registry *registry, struct entry *entry, bool restarts_ttl)
{
	uint64_t now_ms = registry->agent->loop.now_ms;
	bool is_unchanged, awaits_report;

	if (entry->table != &registry->accepted)
		entry = entries_move(entry, &registry->accepted);
	is_unchanged = entry->state == ENTRY_REGISTERED && entry->failures == 0;
	entry->state = ENTRY_REGISTERED;
	entry->failures = entry->refusal = 0;
	entry->replaces_checks = false;
	access_note(registry, entry->credentials, PERMISSION_REGISTER, NULL, true);
	if (entry->kind == ENTRY_SERVICE)
		access_note(registry, entry->credentials, PERMISSION_REGISTER, entry, true);
	if (entry->kind == ENTRY_CHECK)
		monitor_start(&entry->monitor, &registry->monitors, entry->parsed.items[0]);
	awaits_report = entry->report.overdue_ms != 0 && entry->due_ms == entry->report.overdue_ms;
	if (restarts_ttl && entry_has_ttl(entry))
		entry_restart_ttl(entry, now_ms);
	if (awaits_report)
		updates_await_report(registry, entry);
	/* The record may be new, even if the entry is not.  But a report would rewrite it. */
	if (entry->kind == ENTRY_SERVICE || !is_unchanged || entry->report.is_undelivered)
		updates_schedule(registry, entry);
	else if (entry_status(entry, now_ms).is_certain)
		sync_soon(registry);
}

void
updates_accept(struct registry *registry, struct entry *entry)
{
	struct entries *table = entry->table;
	bool is_fresh = table == &registry->requests.proposed || table == &registry->files.proposed;
	struct entry *lost = NULL;

	if (entry->replaces_checks)
		entries_remove_checks(&registry->accepted, entry, table);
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
			accept_one(registry, check, is_fresh);
	accept_one(registry, entry, is_fresh);
	updates_assume_loss(registry, lost);
	pending_trim(registry);
	store_schedule(registry);
}

static bool
is_pending(const struct registry *registry, const struct entry *entry)
{
	return entry->state == ENTRY_PROPOSED && entry->table != &registry->files.proposed;
}

static void
drop_pending(struct registry *registry, struct entry *entry, const char *reason)
{
	log_dropped("registration", entry->id, reason);
	entries_remove_checks(entry->table, entry, NULL);
	entries_remove(entry->table, entry);
	pending_trim(registry);
	store_schedule(registry);
}

static void
on_registered(void *context, const struct call_response *response)
{
	struct registry *registry = registry_end_call(context);
	struct entry *entry = registry->subject;

	token_expiry_note(registry, entry->credentials, response);
	access_note_refusal(registry, entry->credentials, PERMISSION_REGISTER, response);
	if (response->status == 200)
		updates_accept(registry, entry);
	else if (is_pending(registry, entry) && is_final(response))
		drop_pending(registry, entry, (const char *)response->body.bytes);
	else
		retry_later(registry, entry, "register", response);
}

/* Return false with ERROR if the table of accepted entries cannot take ENTRY with its checks. */
static bool
has_space(const struct registry *registry, const struct entry *entry, const char *text,
          struct definition_error *error)
{
	cJSON *body = cJSON_Parse(text);
	struct entries added;
	bool fits;

	entries_init(&added);
	fits = entries_add(&added, entry->kind, body, NULL, NULL, error) != NULL &&
	       entries_have_space(&registry->accepted, &added, error);
	entries_clear(&added);
	cJSON_Delete(body);
	return fits;
}

static void
start_registration(struct registry *registry, struct entry *entry)
{
	char *body = entries_encode(entry, &registry->accepted, registry->agent->loop.now_ms);
	const struct entry *old = entries_find(&registry->accepted, entry->kind, entry->id);
	const char *reason = cJSON_GetStringValue(
		(entry->maintenance != NULL || old == NULL ? entry : old)->maintenance);
	bool replaces = entry->kind == ENTRY_SERVICE &&
	                (entry->state == ENTRY_LOST || entry->replaces_checks);
	struct buffer target = {0};
	struct definition_error error;

	text_format(&target, "/v1/agent/%s/register%s", entry_kind_name(entry->kind),
	            replaces ? "?replace-existing-checks" : "");
	/* Otherwise lookups would return the instance until its maintenance follows. */
	if (reason != NULL) {
		text_format(&target, "%cmaintenance=", replaces ? '&' : '?');
		percent_encode(&target, slice_of(reason), "");
	}
	if (is_pending(registry, entry) && !has_space(registry, entry, body, &error))
		drop_pending(registry, entry, error.text);
	else
		registry_call(registry, (const char *)target.bytes, entry->credentials, false,
		              slice_of(body), on_registered);
	buffer_fini(&target);
	free(body);
}

/* ---- maintenance ---- */

static void
on_maintained(void *context, const struct call_response *response)
{
	struct registry *registry = registry_end_call(context);
	struct entry *entry = registry->subject;

	access_note_refusal(registry, entry->credentials, 0, response);
	/* The service has just been removed, and will return. */
	if (response->status == 404)
		sync_soon(registry);
	if (response->status == 200) {
		drains_note(registry, entry->table == &registry->host ? "" : entry->id,
		            entry->maintenance);
	} else if (is_final(response) && response->status != 404) {
		log_dropped("maintenance", entry->id, (const char *)response->body.bytes);
	} else {
		retry_later(registry, entry, "change the maintenance of", response);
		return;
	}
	entry_set_maintenance(entry, NULL);
	entry->failures = entry->refusal = 0;
	registry->store.due_ms = 0;
}

static void
start_maintenance(struct registry *registry, const struct entry *entry)
{
	const char *reason = cJSON_GetStringValue(entry->maintenance);
	bool is_host = entry->table == &registry->host;
	struct buffer target = {0};

	text_format(&target, "/v1/agent/%s", is_host ? "maintenance" : "service/maintenance/");
	percent_encode(&target, slice_of(is_host ? "" : entry->id), "");
	text_format(&target, "?enable=%s", reason != NULL ? "true&reason=" : "false");
	percent_encode(&target, slice_of(reason != NULL ? reason : ""), "");
	registry_call(registry, (const char *)target.bytes, entry->credentials, false, slice_of(""),
	              on_maintained);
	buffer_fini(&target);
}

/* ---- reports ---- */

static const char *
reporter_of(const struct entry *check)
{
	return check->report.is_foreign ? check->report.credentials : check->credentials;
}

/* A member does not tell a check that the token may not read from one that is missing.  After the
 * first attempt, a sync has ruled out the latter. */
static bool
refuses_reporter(const struct entry *check, const struct call_response *response)
{
	return is_final(response) ||
	       (check->refusal == 500 &&
	        strstr((const char *)response->body.bytes, NO_TTL_TEXT) != NULL);
}

/* The members' status counts until the next report. */
static void
drop_report(struct registry *registry, struct entry *check, const char *reason)
{
	log_dropped("report", check->id, reason);
	access_note(registry, reporter_of(check), PERMISSION_REPORT, check, false);
	entry_set_reporter(check, false, NULL);
	check->report.expires_ms = check->report.overdue_ms = 0;
	check->report.is_certain = check->report.is_undelivered = false;
	check->failures = check->refusal = 0;
	registry->sync.due_ms = registry->store.due_ms = 0;
}

static void
on_reported(void *context, const struct call_response *response)
{
	struct registry *registry = registry_end_call(context);
	struct entry *entry = registry->subject;
	struct ttl_report *report = &entry->report;
	bool is_latest = entry->due_ms == DEADLINE_NEVER;

	if (is_latest)
		access_note_refusal(registry, reporter_of(entry),
		                    report->is_foreign ? PERMISSION_REPORT : PERMISSION_REGISTER,
		                    response);
	if (is_latest && report->is_foreign && refuses_reporter(entry, response)) {
		drop_report(registry, entry, (const char *)response->body.bytes);
		return;
	}
	if (response->status != 200) {
		/* A sync needs no token to store a failure, and finds a missing check. */
		if (response->outcome == CALL_ANSWERED && entry->failures == 0)
			sync_soon(registry);
		retry_later(registry, entry, "report", response);
		return;
	}
	entry->failures = entry->refusal = 0;
	if (!entry_has_ttl(entry) || !is_latest)
		return;
	report->is_undelivered = false;
	entry_set_reporter(entry, false, NULL);
	registry->store.due_ms = 0;
	/* The members have restarted the whole TTL, but the report ends earlier. */
	if (registry->reported_status != SYNOD_CRITICAL)
		entry->due_ms = report->expires_ms;
	else
		report->overdue_ms = 0;
}

static void
start_report(struct registry *registry, struct entry *entry, const struct check_status *current)
{
	struct json_writer body = {0};
	struct buffer target = {0};

	text_format(&target, REPORT_PATH);
	percent_encode(&target, slice_of(entry->id), "");
	json_open(&body, NULL, '{');
	json_string(&body, "Status", synod_health_name(current->status));
	json_string(&body, "Output", current->output);
	json_number(&body, "Sequence", registry_next_sequence(registry));
	json_close(&body, '}');
	registry->reported = entry;
	registry->reported_status = current->status;
	/* With the key, the members expect the result of a probe or a script. */
	registry_call(registry, (const char *)target.bytes, reporter_of(entry),
	              !entry_has_ttl(entry), json_slice(&body), on_reported);
	json_fini(&body);
	buffer_fini(&target);
}

void
updates_start(struct registry *registry, struct entry *entry)
{
	uint64_t now_ms = registry->agent->loop.now_ms;
	struct check_status current = {0};

	if (entry->kind == ENTRY_CHECK)
		current = entry_status(entry, requests_ttl_time_ms(registry, entry));
	current.is_certain |= current.status == SYNOD_CRITICAL && entry_is_overdue(entry, now_ms);
	registry->subject = entry;
	entry->due_ms = DEADLINE_NEVER;
	if (entry->state != ENTRY_REGISTERED)
		start_registration(registry, entry);
	else if (entry->maintenance != NULL)
		start_maintenance(registry, entry);
	else if (current.is_certain && entry_has_ttl(entry) &&
	         requests_is_reporting(registry, entry))
		entry->due_ms = now_ms + REGISTRY_RETRY_MS;
	else if (current.is_certain)
		start_report(registry, entry, &current);
}
