/*
 * Keeps the registry in the file registrations.json of the data directory:
 *
 *   {"format": 1, "generation2": "...", "boot": "...", "identity": "...", "directory": "2049:17",
 *    "networks": "any", "datacenter": "dc1", "drains": {"web": "..."}, "permissions": ["..."],
 *    "ensemble": "...", "token_expiries": {"DIGEST": 1800000000000},
 *    "entries": [ENTRY...], "pending": [ENTRY...], "host": [ENTRY]}
 *
 *   ENTRY: {"kind": "check", "body": "{...}", "credentials": "...", "origin": "...", "lost": false,
 *           "replaces": true, "maintenance": "...", "report": {"status": "passing", "output": "",
 *           "expires_ms": 1700000000000, "certain": true, "undelivered": true,
 *           "reporter": "..."}}
 *
 * A file without "generation2" is from a release that gave the members other definitions (see
 * entries_encode()), so the agent registers all of its "entries" again.
 *
 * A thread writes a new file and renames it, so a slow disk delays no heartbeat, report or
 * forwarded request.
 */
#include <errno.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "client/record/json_text.h"
#include "server/agent/forward/data_file.h"
#include "server/agent/forward/upstreams.h"
#include "server/agent/registry/state.h"
#include "server/base/log.h"
#include "server/gateway/consul/definition/fields.h"
#include "server/gateway/http/json.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/base/text.h"

#define FILE_NAME "registrations.json"
#define FORMAT    1
#define DELAY_MS  1000

struct store_write {
	struct agent *agent;
	struct loop_task task;
	pthread_t thread;
	char *text;
	int error; /* an errno */
};

/* ---- reading ---- */

/* A wall clock that was set back must not extend the TTL. */
static void
load_report(struct entry *check, const cJSON *json, uint64_t now_ms, struct definition_error *error)
{
	uint64_t expires_ms = consul_stored_number(definition_field(json, "expiresms"));
	uint64_t left_ms = expires_ms - MIN(expires_ms, clock_wall_ms(clock_real()));
	const cJSON *reporter = definition_field(json, "reporter");
	enum synod_health status;

	if (!entry_has_ttl(check) ||
	    !consul_parse_status(definition_string(json, "status", error), &status))
		return;
	entry_report(check, status, definition_string(json, "output", error), now_ms);
	check->report.expires_ms = MIN(check->report.expires_ms, now_ms + left_ms);
	entry_expect_report(check, now_ms); /* the program could not reach a stopped agent */
	entry_set_reporter(check, reporter != NULL, cJSON_GetStringValue(reporter));
	check->report.is_certain = reporter != NULL || definition_bool(json, "certain", error);
	check->report.is_undelivered =
		reporter != NULL || definition_bool(json, "undelivered", error);
}

/* Without a TABLE, the entry is pending. */
static void
load_entry(struct registry *registry, struct entries *table, const cJSON *json,
           struct definition_error *error)
{
	bool is_check =
		strcmp(definition_string(json, "kind", error), entry_kind_name(ENTRY_CHECK)) == 0;
	cJSON *body = json_text_salvage(slice_of(definition_string(json, "body", error)));
	struct entry *entry =
		entries_add(table != NULL ? table : &registry->requests.proposed,
	                    is_check ? ENTRY_CHECK : ENTRY_SERVICE, body,
	                    cJSON_GetStringValue(definition_field(json, "credentials")),
	                    cJSON_GetStringValue(definition_field(json, "origin")), error);

	cJSON_Delete(body);
	if (entry == NULL)
		return;
	load_report(entry, definition_object(json, "report", error), registry->agent->loop.now_ms,
	            error);
	entry_set_maintenance(entry, cJSON_Duplicate(definition_field(json, "maintenance"), true));
	entry->replaces_checks = definition_bool(json, "replaces", error);
	if (table == NULL) {
		pending_move(registry, entry);
		return;
	}
	entry->state = definition_bool(json, "lost", error) ? ENTRY_LOST : ENTRY_REGISTERED;
	if (entry->state == ENTRY_LOST || entry->maintenance != NULL ||
	    entry->report.is_undelivered)
		updates_schedule(registry, entry);
}

static void
load_table(struct registry *registry, struct entries *table, const cJSON *json, const char *name,
           struct definition_error *error)
{
	const cJSON *entries = definition_array(json, name, error), *item;

	cJSON_ArrayForEach(item, entries)
	{
		if (error->status == 0)
			load_entry(registry, table, item, error);
	}
}

static void
decode(struct registry *registry, const char *text, struct definition_error *error)
{
	cJSON *json = json_text_salvage(slice_of(text));
	const cJSON *drains = definition_object(json, "drains", error), *item;
	const char *networks = cJSON_GetStringValue(definition_field(json, "networks"));
	struct upstreams *members = registry->agent->upstreams;

	if (definition_integer(json, "format", error) != FORMAT)
		definition_fail(error, 500, "the file is damaged, or from a later release");
	snprintf(registry->generation, REGISTRY_TEXT_SIZE, "%s",
	         definition_string(json, "generation2", error));
	snprintf(registry->ensemble, REGISTRY_TEXT_SIZE, "%s",
	         definition_string(json, "ensemble", error));
	snprintf(registry->boot, REGISTRY_TEXT_SIZE, "%s", definition_string(json, "boot", error));
	snprintf(members->datacenter, sizeof members->datacenter, "%s",
	         definition_string(json, "datacenter", error));
	/* The lock on the directory shows that the writer has stopped, unless this is a copy. */
	if (strcmp(registry->boot, registry->current_boot) == 0 &&
	    strcmp(definition_string(json, "directory", error), registry->store.directory) == 0)
		snprintf(registry->identity, sizeof registry->identity, "%s",
		         definition_string(json, "identity", error));
	if (networks != NULL && ip_networks_parse(networks, &registry->monitors.networks) == NULL)
		registry->networks = check_strdup(networks);
	cJSON_ArrayForEach(item, drains)
	{
		if (cJSON_IsString(item))
			drains_note(registry, item->string, item);
	}
	permissions_decode(&registry->permissions, definition_array(json, "permissions", error));
	token_expiry_load(registry, cJSON_GetObjectItem(json, "token_expiries"));
	load_table(registry, &registry->accepted, json, "entries", error);
	load_table(registry, &registry->host, json, "host", error);
	load_table(registry, NULL, json, "pending", error);
	entries_clear(&registry->requests.proposed);
	cJSON_Delete(json);
}

bool
store_load(struct registry *registry, char why[AGENT_WHY_SIZE])
{
	struct definition_error error = {0};
	char path[PATH_MAX], *text = NULL;
	size_t capacity = 0;
	struct stat status = {0};
	FILE *file;

	stat(registry->agent->data, &status);
	snprintf(registry->store.directory, REGISTRY_TEXT_SIZE, "%llu:%llu",
	         (unsigned long long)status.st_dev, (unsigned long long)status.st_ino);
	snprintf(path, sizeof path, "%s/" FILE_NAME, registry->agent->data);
	file = fopen(path, "re");
	if (file == NULL && errno == ENOENT)
		return true;
	if (file == NULL) {
		snprintf(why, AGENT_WHY_SIZE, "cannot open %.500s: %s", path, strerror(errno));
		return false;
	}
	if (getdelim(&text, &capacity, '\0', file) > 0 && text[strspn(text, " \t\r\n")] != '\0')
		decode(registry, text, &error);
	else if (ferror(file))
		definition_fail(&error, 500, "%s", strerror(errno));
	else
		log_warning("%s is empty: starting without the registrations from the API", path);
	fclose(file);
	free(text);
	if (error.status != 0)
		snprintf(why, AGENT_WHY_SIZE,
		         "cannot load %.500s: %.400s; remove it to start without the registrations "
		         "from the API",
		         path, error.text);
	return error.status == 0;
}

/* ---- writing ---- */

/* Later reports are not written, so after a crash the members may know better. */
static void
encode_report(const struct registry *registry, const struct ttl_report *report, cJSON *json)
{
	uint64_t now_ms = registry->agent->loop.now_ms;
	bool is_last = report->is_undelivered || registry->agent->state == AGENT_STOPPING;

	cJSON_AddStringToObject(json, "status", synod_health_name(report->status));
	cJSON_AddStringToObject(json, "output", report->output);
	if (now_ms < report->expires_ms)
		cJSON_AddNumberToObject(
			json, "expires_ms",
			(double)(clock_wall_ms(clock_real()) + report->expires_ms - now_ms));
	/* The reporter implies the last two fields.  It is true if it is anonymous. */
	if (report->is_foreign) {
		cJSON_AddItemToObject(json, "reporter",
		                      report->credentials != NULL
		                              ? cJSON_CreateStringReference(report->credentials)
		                              : cJSON_CreateTrue());
		return;
	}
	cJSON_AddBoolToObject(json, "certain", report->is_certain && is_last);
	cJSON_AddBoolToObject(json, "undelivered", report->is_undelivered);
}

static void
encode_table(const struct registry *registry, const struct entries *table, cJSON *entries)
{
	ENTRIES_EACH (entry, table) {
		cJSON *item = cJSON_CreateObject();

		cJSON_AddStringToObject(item, "kind", entry_kind_name(entry->kind));
		cJSON_AddItemToObject(item, "body", cJSON_CreateStringReference(entry->text));
		if (entry->credentials != NULL)
			cJSON_AddItemToObject(item, "credentials",
			                      cJSON_CreateStringReference(entry->credentials));
		if (entry->origin != NULL)
			cJSON_AddStringToObject(item, "origin", entry->origin);
		cJSON_AddBoolToObject(item, "lost", entry->state == ENTRY_LOST);
		if (entry->replaces_checks)
			cJSON_AddTrueToObject(item, "replaces");
		if (entry->maintenance != NULL)
			cJSON_AddItemReferenceToObject(item, "maintenance", entry->maintenance);
		if (entry->report.output != NULL)
			encode_report(registry, &entry->report,
			              cJSON_AddObjectToObject(item, "report"));
		cJSON_AddItemToArray(entries, item);
	}
}

static char *
encode(const struct registry *registry)
{
	cJSON *json = cJSON_CreateObject(), *pending;
	char *text;

	cJSON_AddNumberToObject(json, "format", FORMAT);
	cJSON_AddStringToObject(json, "generation2", registry->generation);
	cJSON_AddStringToObject(json, "ensemble", registry->ensemble);
	cJSON_AddStringToObject(json, "boot", registry->boot);
	cJSON_AddStringToObject(json, "identity", registry->identity);
	cJSON_AddStringToObject(json, "directory", registry->store.directory);
	cJSON_AddStringToObject(json, "datacenter", registry->agent->upstreams->datacenter);
	if (registry->networks != NULL)
		cJSON_AddStringToObject(json, "networks", registry->networks);
	cJSON_AddItemReferenceToObject(json, "drains", registry->drains);
	cJSON_AddItemToObject(json, "permissions", permissions_encode(&registry->permissions));
	if (registry->token_expiries->child != NULL)
		cJSON_AddItemReferenceToObject(json, "token_expiries", registry->token_expiries);
	encode_table(registry, &registry->accepted, cJSON_AddArrayToObject(json, "entries"));
	encode_table(registry, &registry->host, cJSON_AddArrayToObject(json, "host"));
	pending = cJSON_AddArrayToObject(json, "pending");
	PENDING_EACH (table, registry)
		encode_table(registry, table, pending);
	text = json_to_text(json);
	cJSON_Delete(json);
	return text;
}

static void *
run_write(void *context)
{
	struct store_write *write = context;

	if (!data_file_write(write->agent->data, FILE_NAME, slice_of(write->text)))
		write->error = errno;
	event_loop_post(&write->agent->loop, &write->task);
	return NULL;
}

static void
end_write(struct registry *registry, int error)
{
	text_erase(registry->store.write->text);
	free(registry->store.write);
	registry->store.write = NULL;
	registry->review_ms = 0;
	registry->store.has_failed = error != 0;
	if (error == 0)
		return;
	snprintf(registry->requests.error, AGENT_WHY_SIZE,
	         "cannot write %s/" FILE_NAME
	         ": %s; a restart of the agent would lose the latest changes",
	         registry->agent->data, strerror(error));
	log_error("%s", registry->requests.error);
	memset(registry->store.digest, 0, sizeof registry->store.digest);
	registry->store.due_ms = registry->agent->loop.now_ms + REGISTRY_SYNC_MS;
}

void
store_wait(struct registry *registry)
{
	if (registry->store.write == NULL)
		return;
	pthread_join(registry->store.write->thread, NULL);
	event_loop_unpost(&registry->agent->loop, &registry->store.write->task);
	end_write(registry, registry->store.write->error);
}

static void
on_written(void *context)
{
	store_wait(context);
}

void
store_start(struct registry *registry)
{
	unsigned char digest[sizeof registry->store.digest];
	char *text = encode(registry);
	int error;

	registry->store.due_ms = DEADLINE_NEVER;
	crypto_generichash(digest, sizeof digest, (const uint8_t *)text, strlen(text), NULL, 0);
	if (memcmp(digest, registry->store.digest, sizeof digest) == 0) {
		text_erase(text);
		return;
	}
	memcpy(registry->store.digest, digest, sizeof digest);
	registry->store.started_ms = registry->agent->loop.now_ms;
	registry->store.write = check_malloc(sizeof *registry->store.write);
	*registry->store.write =
		(struct store_write){.agent = registry->agent,
	                             .task = {.run = on_written, .context = registry},
	                             .text = text};
	error = pthread_create(&registry->store.write->thread, NULL, run_write,
	                       registry->store.write);
	if (error != 0)
		end_write(registry, error);
}

void
store_schedule(struct registry *registry)
{
	registry->store.due_ms =
		MIN(registry->store.due_ms, registry->agent->loop.now_ms + DELAY_MS);
	registry->review_ms = MIN(registry->review_ms, registry->store.due_ms);
}
