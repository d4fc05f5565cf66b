/*
 * Keeps the accepted entries in the file registrations.json of the data directory:
 *
 *   {"synced_ms": 1700000000000, "format": 1, "generation": "...", "boot": "...", "entries": [
 *    {"kind": "service", "body": "{...}", "credentials": "...", "origin": "...", "lost": false}]}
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

#include "server/agent/forward/data_file.h"
#include "server/agent/registry/state.h"
#include "server/base/log.h"
#include "server/gateway/consul/agent/fields.h"
#include "shared/base/check.h"
#include "shared/base/text.h"

#define FILE_NAME "registrations.json"
#define HOUR_MS   3600000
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

static void
load_entry(struct registry *registry, const cJSON *json, struct definition_error *error)
{
	bool is_check =
		strcmp(definition_string(json, "kind", error), entry_kind_name(ENTRY_CHECK)) == 0;
	cJSON *body = cJSON_Parse(definition_string(json, "body", error));
	struct entry *entry =
		entries_add(&registry->accepted, is_check ? ENTRY_CHECK : ENTRY_SERVICE, body,
	                    cJSON_GetStringValue(definition_field(json, "credentials")),
	                    cJSON_GetStringValue(definition_field(json, "origin")), error);

	cJSON_Delete(body);
	if (entry == NULL)
		return;
	entry->state = definition_bool(json, "lost", error) ? ENTRY_LOST : ENTRY_REGISTERED;
	if (entry->state == ENTRY_LOST)
		updates_schedule(registry, entry);
}

static void
decode(struct registry *registry, const char *text, struct definition_error *error)
{
	cJSON *json = cJSON_Parse(text);
	const cJSON *entries = definition_array(json, "entries", error), *item;

	if (definition_integer(json, "format", error) != FORMAT)
		definition_fail(error, 500, "the file is damaged, or from a later release");
	snprintf(registry->generation, REGISTRY_TEXT_SIZE, "%s",
	         definition_string(json, "generation", error));
	snprintf(registry->boot, REGISTRY_TEXT_SIZE, "%s", definition_string(json, "boot", error));
	registry->synced_ms = consul_stored_number(cJSON_GetObjectItem(json, "synced_ms"));
	cJSON_ArrayForEach(item, entries)
	{
		if (error->status == 0)
			load_entry(registry, item, error);
	}
	cJSON_Delete(json);
}

bool
store_load(struct registry *registry, char why[AGENT_WHY_SIZE])
{
	struct definition_error error = {0};
	char path[PATH_MAX], *text = NULL;
	size_t capacity = 0;
	FILE *file;

	snprintf(path, sizeof path, "%s/" FILE_NAME, registry->agent->data);
	file = fopen(path, "re");
	if (file == NULL && errno == ENOENT)
		return true;
	if (file == NULL) {
		snprintf(why, AGENT_WHY_SIZE, "cannot open %.500s: %s", path, strerror(errno));
		return false;
	}
	decode(registry, getdelim(&text, &capacity, '\0', file) > 0 ? text : "", &error);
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

static char *
encode(const struct registry *registry)
{
	cJSON *json = cJSON_CreateObject(), *entries;
	uint64_t synced_ms = registry->synced_ms;
	char *text;

	/* The exact time would cause a write with every sync. */
	if (registry->agent->state == AGENT_RUNNING)
		synced_ms -= synced_ms % HOUR_MS;
	cJSON_AddNumberToObject(json, "synced_ms", (double)synced_ms);
	cJSON_AddNumberToObject(json, "format", FORMAT);
	cJSON_AddStringToObject(json, "generation", registry->generation);
	cJSON_AddStringToObject(json, "boot", registry->boot);
	entries = cJSON_AddArrayToObject(json, "entries");
	ENTRIES_EACH (entry, &registry->accepted) {
		cJSON *item = cJSON_CreateObject();

		cJSON_AddStringToObject(item, "kind", entry_kind_name(entry->kind));
		cJSON_AddItemToObject(item, "body", cJSON_CreateStringReference(entry->text));
		if (entry->credentials != NULL)
			cJSON_AddItemToObject(item, "credentials",
			                      cJSON_CreateStringReference(entry->credentials));
		if (entry->origin != NULL)
			cJSON_AddStringToObject(item, "origin", entry->origin);
		cJSON_AddBoolToObject(item, "lost", entry->state == ENTRY_LOST);
		cJSON_AddItemToArray(entries, item);
	}
	text = cJSON_PrintUnformatted(json);
	CHECK(text != NULL);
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
}
