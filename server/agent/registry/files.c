/* Applies the definitions of the configuration directory. */
#include <stdio.h>

#include "server/agent/registry/state.h"
#include "server/base/log.h"
#include "server/gateway/consul/definition/fields.h"
#include "shared/base/check.h"
#include "shared/base/text.h"

static bool
refuse(const char *origin, const char *reason, char why[AGENT_WHY_SIZE])
{
	snprintf(why, AGENT_WHY_SIZE, "%.400s: %s", origin, reason);
	log_defuse(why);
	return false;
}

static bool
add_definition(struct entries *table, const struct agent_definition *definition,
               char why[AGENT_WHY_SIZE])
{
	char *credentials = definition->token != NULL ? call_credentials(definition->token) : NULL;
	struct definition_error error;

	if (definition->token != NULL && credentials == NULL)
		return refuse(definition->origin, "the token has a control character", why);
	entries_add(table, definition->kind, definition->body, credentials, definition->origin,
	            &error);
	text_erase(credentials);
	return error.status == 0 || refuse(definition->origin, error.text, why);
}

static bool
parse(const struct registry *registry, const struct agent_config *config, struct entries *table,
      char why[AGENT_WHY_SIZE])
{
	struct definition_error error = {0};

	for (size_t i = 0; i < config->count; i++)
		if (!add_definition(table, &config->definitions[i], why))
			return false;
	ENTRIES_EACH (entry, table) {
		const char *reason = entry_refuse_target(entry, &registry->monitors.networks);

		if (reason != NULL)
			return refuse(entry->origin, reason, why);
	}
	return config->count == 0 || entries_have_space(&registry->accepted, table, &error) ||
	       refuse(registry->agent->config_dir, error.text, why);
}

/* A service keeps its old checks until the members accept its new ones: see updates_accept(). */
static void
withdraw_missing(struct registry *registry, const struct entries *table)
{
	ENTRIES_EACH (entry, &registry->accepted)
		if (entry->origin != NULL && entries_find(table, entry->kind, entry->id) == NULL &&
		    entries_find(table, ENTRY_SERVICE, entry->service_id) == NULL)
			sync_withdraw(registry, entry);
}

bool
files_apply(struct registry *registry, const struct agent_config *config, char why[AGENT_WHY_SIZE])
{
	struct entries table;
	bool is_valid;

	entries_init(&table);
	is_valid = parse(registry, config, &table, why);
	if (is_valid) {
		withdraw_missing(registry, &table);
		entries_clear(&registry->files.proposed);
		ENTRIES_EACH (entry, &table)
			updates_schedule(registry, entries_move(entry, &registry->files.proposed));
		cJSON_Delete(registry->files.node_meta);
		registry->files.node_meta = config->node_meta != NULL
		                                    ? cJSON_Duplicate(config->node_meta, true)
		                                    : cJSON_CreateObject();
		registry->sync.is_joined = false;
		registry->sync.due_ms = 0;
	}
	entries_clear(&table);
	return is_valid;
}

void
files_lend_token(struct registry *registry)
{
	ENTRIES_EACH (entry, &registry->files.proposed)
		if (entry->kind == ENTRY_CHECK && entry->service_id[0] == '\0' &&
		    entry->credentials == NULL && registry->agent->credentials != NULL)
			entry->credentials = check_strdup(registry->agent->credentials);
}

bool
registry_validate(struct agent *agent, const struct agent_config *config, char why[AGENT_WHY_SIZE])
{
	struct registry registry = {.agent = agent};
	struct entries table;

	entries_init(&registry.accepted);
	entries_init(&table);
	bool is_valid = parse(&registry, config, &table, why);
	entries_clear(&table);
	return is_valid;
}

bool
files_are_pending(const struct registry *registry)
{
	const struct entries *proposed = &registry->files.proposed;

	ENTRIES_EACH (entry, proposed)
		if (entry->failures == 0 &&
		    entries_find(proposed, ENTRY_SERVICE, entry->service_id) == NULL)
			return true;
	return false;
}
