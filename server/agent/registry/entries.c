/* Splits registrations into entries, and puts them together again. */
#include "server/agent/registry/entries.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/consul/definition/fields.h"
#include "server/gateway/http/json.h"
#include "server/health/target.h"
#include "shared/base/check.h"
#include "shared/base/text.h"

const char *
entry_kind_name(enum agent_definition_kind kind)
{
	return kind == ENTRY_SERVICE ? "service" : "check";
}

const char *
entry_refuse_target(const struct entry *entry, const struct ip_networks *allowed)
{
	const struct address_rules rules = {
		.allowed = allowed, .is_origin_local = true, .is_for_agent = true};
	struct http_url url;

	if (entry->kind != ENTRY_CHECK || !check_kind_is_probe(entry_definition(entry)->kind))
		return NULL;
	const char *reason = target_parse(entry_definition(entry), &url);

	return reason != NULL ? reason : address_rules_refuse_host(&rules, url.address.host);
}

bool
entry_belongs_to(const struct entry *entry, const struct entry *owner)
{
	return owner->kind == ENTRY_SERVICE && strcmp(entry->service_id, owner->id) == 0;
}

const char *
credentials_token(const char *credentials)
{
	static const char *const prefixes[] = {"X-Consul-Token: ", "Authorization: Bearer "};

	for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
		if (strncasecmp(credentials, prefixes[i], strlen(prefixes[i])) == 0)
			return credentials + strlen(prefixes[i]);
	return credentials;
}

/* A guess costs nothing while no member answers, so the time must not show how close it is. */
bool
credentials_are_equal(const char *a, const char *b)
{
	if (a == NULL || b == NULL)
		return a == b;
	a = credentials_token(a);
	b = credentials_token(b);
	return strlen(a) == strlen(b) && sodium_memcmp(a, b, strlen(a)) == 0;
}

bool
entry_has_credentials(const struct entry *entry, const char *credentials)
{
	return credentials_are_equal(entry->credentials, credentials);
}

void
entry_set_maintenance(struct entry *entry, cJSON *value)
{
	cJSON_Delete(entry->maintenance);
	entry->maintenance = value;
}

void
entry_inherit(struct entry *entry, struct entry *old)
{
	if (entry->maintenance == NULL) {
		entry->maintenance = old->maintenance;
		old->maintenance = NULL;
	}
	if (entry->report.output == NULL && entry_status_source(entry, old) == old) {
		entry->report = old->report;
		old->report.output = old->report.credentials = NULL;
	}
	entry->replaces_checks |= old->replaces_checks;
}

static void
free_entry(struct entry *entry)
{
	monitor_stop(&entry->monitor);
	consul_checks_fini(&entry->parsed);
	cJSON_Delete(entry->body);
	cJSON_Delete(entry->maintenance);
	free(entry->report.output);
	text_erase(entry->report.credentials);
	cJSON_free(entry->text);
	text_erase(entry->credentials);
	free(entry->origin);
	free(entry);
}

static void
set_source(struct entry *entry, const char *credentials, const char *origin)
{
	text_erase(entry->credentials);
	free(entry->origin);
	entry->credentials = credentials != NULL ? check_strdup(credentials) : NULL;
	entry->origin = origin != NULL ? check_strdup(origin) : NULL;
}

/* ---- the table ---- */

void
entries_init(struct entries *table)
{
	*table = (struct entries){0};
	TAILQ_INIT(&table->list);
}

void
entries_clear(struct entries *table)
{
	ENTRIES_EACH (entry, table)
		free_entry(entry);
	hash_map_fini(&table->by_id);
	entries_init(table);
}

struct entry *
entries_find(const struct entries *table, enum agent_definition_kind kind, const char *id)
{
	if (table == NULL)
		return NULL;
	HASH_MAP_EACH_MATCH (match, &table->by_id, hash_bytes(slice_of(id))) {
		struct entry *entry = HASH_ITEM(match, struct entry, by_id);

		if (entry->kind == kind && strcmp(entry->id, id) == 0)
			return entry;
	}
	return NULL;
}

static void
detach(struct entries *table, struct entry *entry)
{
	TAILQ_REMOVE(&table->list, entry, link);
	hash_map_remove(&table->by_id, &entry->by_id);
	table->size_bytes -= strlen(entry->text);
}

void
entries_remove(struct entries *table, struct entry *entry)
{
	detach(table, entry);
	free_entry(entry);
}

void
entries_remove_checks(struct entries *table, const struct entry *service,
                      const struct entries *kept)
{
	if (table == NULL)
		return;
	ENTRIES_EACH (check, table)
		if (entry_belongs_to(check, service) &&
		    entries_find(kept, ENTRY_CHECK, check->id) == NULL)
			entries_remove(table, check);
}

static struct entry *
insert(struct entries *table, struct entry *entry)
{
	struct entry *old = entries_find(table, entry->kind, entry->id);

	if (old != NULL && strcmp(old->text, entry->text) == 0) {
		set_source(old, entry->credentials, entry->origin);
		entry_inherit(old, entry);
		free_entry(entry);
		return old;
	}
	if (old != NULL)
		entry_inherit(entry, old);
	entry->table = table;
	TAILQ_INSERT_TAIL(&table->list, entry, link);
	hash_map_insert(&table->by_id, &entry->by_id, hash_bytes(slice_of(entry->id)));
	table->size_bytes += strlen(entry->text);
	if (old != NULL)
		entries_remove(table, old);
	return entry;
}

struct entry *
entries_move(struct entry *entry, struct entries *to)
{
	detach(entry->table, entry);
	return insert(to, entry);
}

bool
entries_have_space(const struct entries *table, const struct entries *added,
                   struct definition_error *error)
{
	size_t count = table->by_id.count, size_bytes = table->size_bytes + added->size_bytes;

	ENTRIES_EACH (entry, added) {
		const struct entry *old = entries_find(table, entry->kind, entry->id);

		count += old == NULL;
		size_bytes -= old != NULL ? strlen(old->text) : 0;
	}
	return (count <= ENTRIES_MAX && size_bytes <= ENTRIES_MAX_MIB << 20) ||
	       definition_fail(error, 400,
	                       "an agent holds at most %d services and checks, with %d MiB of "
	                       "definitions: deregister some",
	                       ENTRIES_MAX, ENTRIES_MAX_MIB);
}

/* ---- registrations ---- */

/* Remove every spelling of the field NAME. */
static void
remove_field(cJSON *json, const char *name)
{
	for (cJSON *item = json->child, *next; item != NULL; item = next) {
		next = item->next;
		if (definition_name_matches(item->string, name))
			cJSON_Delete(cJSON_DetachItemViaPointer(json, item));
	}
}

/* Returns the copy of VALUE in JSON. */
static const char *
set_field(cJSON *json, const char *name, const char *value)
{
	remove_field(json, name);
	return cJSON_AddStringToObject(json, name, value)->valuestring;
}

static struct entry *
new_entry(enum agent_definition_kind kind, const cJSON *body)
{
	struct entry *entry = check_malloc(sizeof *entry);

	*entry = (struct entry){.kind = kind,
	                        .service_id = "",
	                        .body = cJSON_Duplicate(body, true),
	                        .parsed.is_for_agent = true,
	                        .critical_ms = DEADLINE_NEVER,
	                        .due_ms = DEADLINE_NEVER};
	CHECK(entry->body != NULL);
	return entry;
}

static struct entry *
add_service(struct entries *table, const cJSON *body, const char *id)
{
	struct entry *entry = new_entry(ENTRY_SERVICE, body);

	remove_field(entry->body, "Check");
	remove_field(entry->body, "Checks");
	entry->id = set_field(entry->body, "ID", id);
	entry->name = cJSON_GetStringValue(definition_field(entry->body, "Name"));
	entry->text = json_to_text(entry->body);
	return insert(table, entry);
}

/* The default ID and name depend on the check's position in its service, so they become fields. */
static struct entry *
add_check(struct entries *table, const struct consul_check *check, struct definition_error *error)
{
	struct entry *entry = new_entry(ENTRY_CHECK, check->json);

	if (check->definition.name != NULL)
		set_field(entry->body, "Name", check->definition.name);
	entry->id = set_field(entry->body, "CheckID", check->definition.id);
	entry->service_id = set_field(entry->body, "ServiceID", check->service_id);
	entry->text = json_to_text(entry->body);
	if (consul_parse_check(entry->body, &entry->parsed, error))
		return insert(table, entry);
	free_entry(entry);
	return NULL;
}

static bool
is_allowed(const struct entries *table, const struct consul_check *check, const char *origin,
           struct definition_error *error)
{
	const struct entry *other = entries_find(table, ENTRY_CHECK, check->definition.id);

	if (origin == NULL && !definition_is_zero(definition_field(check->json, "Args")))
		return definition_fail(error, 400,
		                       "Scripts are disabled on this agent from remote calls: "
		                       "define the check in a file of --config-dir");
	/* The other service would silently lose its check. */
	if (other != NULL && other->origin != NULL)
		return definition_fail(error, 400,
		                       "the check ID \"%.200s\" is already defined at %.300s",
		                       other->id, other->origin);
	return true;
}

struct entry *
entries_add(struct entries *table, enum agent_definition_kind kind, const cJSON *body,
            const char *credentials, const char *origin, struct definition_error *error)
{
	struct consul_checks checks = {.is_for_agent = true};
	struct entry *first = NULL, *entry;
	struct consul_service service;

	if (kind == ENTRY_CHECK) {
		consul_parse_check(body, &checks, error);
	} else if (consul_parse_service(body, &service, &checks, error)) {
		first = add_service(table, body, service.id);
		set_source(first, credentials, origin);
	}
	for (size_t i = 0; i < checks.count && error->status == 0; i++) {
		if (!is_allowed(table, checks.items[i], origin, error))
			break;
		entry = add_check(table, checks.items[i], error);
		if (entry != NULL)
			set_source(entry, credentials, origin);
		if (kind == ENTRY_CHECK)
			first = entry;
	}
	consul_checks_fini(&checks);
	return error->status == 0 ? first : NULL;
}

static cJSON *
copy_body(const struct entry *entry, const struct entries *accepted, uint64_t now_ms)
{
	const struct entry *old = entries_find(accepted, entry->kind, entry->id);
	cJSON *body = cJSON_Duplicate(entry->body, true);

	CHECK(body != NULL);
	if (entry->kind != ENTRY_CHECK)
		return body;
	const struct entry *source = entry_status_source(entry, old);

	/* This request's token must not vouch for the report of another. */
	if (entry_definition(entry)->kind != SYNOD_CHECK_EXTERNAL &&
	    (old != NULL || entry->report.output != NULL || monitor_is_current(&entry->monitor)))
		set_field(body, "Status",
		          synod_health_name(source->report.is_foreign
		                                    ? SYNOD_CRITICAL
		                                    : entry_status(source, now_ms).status));
	remove_field(body, "DeregisterCriticalServiceAfter");
	if (entry_has_ttl(entry)) {
		char ttl[32];

		snprintf(ttl, sizeof ttl, "%" PRIu64 "ms", entry_ttl_ms(entry) + TTL_MARGIN_MS);
		set_field(body, "TTL", ttl);
	}
	return body;
}

char *
entries_encode(const struct entry *entry, const struct entries *accepted, uint64_t now_ms)
{
	cJSON *body = copy_body(entry, accepted, now_ms);
	cJSON *checks =
		entry->kind == ENTRY_SERVICE ? cJSON_AddArrayToObject(body, "Checks") : NULL;
	char *text;

	ENTRIES_EACH (check, entry->table)
		if (entry_belongs_to(check, entry))
			cJSON_AddItemToArray(checks, copy_body(check, accepted, now_ms));
	text = json_to_text(body);
	cJSON_Delete(body);
	return text;
}
