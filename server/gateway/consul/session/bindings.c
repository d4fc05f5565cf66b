/* Finds the bindings that a change of the catalog breaks.  Only the last write of a record in a
 * revision counts, because a transaction may delete a record and create it again. */
#include "server/gateway/consul/session/bindings.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/session/session.h"
#include "server/gateway/consul_format/values.h"
#include "shared/base/check.h"
#include "shared/protocol/protocol.h"

static uint64_t
bound_at(const cJSON *session)
{
	return consul_stored_number(cJSON_GetObjectItem(session, SESSION_BOUND_AT));
}

/* cJSON may round a number to 15 digits when it prints it, and a revision can have 16. */
static void
set_bound_at(cJSON *session, uint64_t revision)
{
	char text[24];

	snprintf(text, sizeof text, "%" PRIu64, revision);
	cJSON_DeleteItemFromObject(session, SESSION_BOUND_AT);
	cJSON_AddRawToObject(session, SESSION_BOUND_AT, text);
}

/* Return 0 for a check that is not among the record's own, such as that of release 0.2.0. */
static uint64_t
status_since_ms(const struct catalog_instance *record, const char *check_id)
{
	for (size_t i = 0; check_id != NULL && i < record->instance.check_count; i++)
		if (strcmp(record->instance.checks[i].id, check_id) == 0)
			return record->instance.checks[i].since_ms;
	return 0;
}

void
session_bind(cJSON *session, const struct catalog_instance *instance, const char *check_id)
{
	const char *const path[] = {instance->service, instance->instance.id};
	cJSON *bindings = cJSON_GetObjectItem(session, SESSION_BINDINGS);
	cJSON *binding = cJSON_CreateStringArray(path, 2);

	if (bindings == NULL)
		bindings = cJSON_AddArrayToObject(session, SESSION_BINDINGS);
	cJSON_AddItemToArray(binding,
	                     check_id != NULL ? cJSON_CreateString(check_id) : cJSON_CreateNull());
	cJSON_AddItemToArray(binding,
	                     cJSON_CreateNumber((double)status_since_ms(instance, check_id)));
	cJSON_AddItemToArray(bindings, binding);
	if (instance->instance.modified > bound_at(session))
		set_bound_at(session, instance->instance.modified);
}

bool
session_binding_holds(const struct catalog_instance *instance, const char *check_id)
{
	if (instance == NULL || instance->instance.is_suspect)
		return false;
	for (size_t i = 0; check_id != NULL && i < instance->check_count; i++)
		if (strcmp(instance->checks[i].id, check_id) == 0)
			return instance->checks[i].status != SYNOD_CRITICAL;
	return check_id == NULL;
}

/* ---- the table ---- */

static uint64_t
hash_record(const char *service, const char *name)
{
	return hash_integer(hash_bytes(slice_of(service))) ^ hash_bytes(slice_of(name));
}

static char *
copy_element(const cJSON *array, int index)
{
	const char *text = cJSON_GetStringValue(cJSON_GetArrayItem(array, index));

	return text != NULL ? check_strdup(text) : NULL;
}

static bool
is_binding(const cJSON *json)
{
	return cJSON_IsString(cJSON_GetArrayItem(json, 0)) &&
	       cJSON_IsString(cJSON_GetArrayItem(json, 1));
}

struct session_binding *
session_bindings_add(struct hash_map *table, const cJSON *session, const struct synod_stat *stat,
                     size_t *count)
{
	const cJSON *list = cJSON_GetObjectItem(session, SESSION_BINDINGS), *json;
	size_t size = (size_t)cJSON_GetArraySize(list);
	struct session_binding *bindings;

	*count = 0;
	/* The gateway writes neither of these: there is one binding for each check and the node. */
	if (size == 0 || size > SESSION_CHECKS_MAX + 1 || bound_at(session) > stat->modified)
		return NULL;
	bindings = check_calloc(size, sizeof *bindings);
	cJSON_ArrayForEach(json, list)
	{
		struct session_binding *binding = &bindings[*count];

		if (!is_binding(json))
			continue;
		*binding = (struct session_binding){
			.service = copy_element(json, 0),
			.name = copy_element(json, 1),
			.check = copy_element(json, 2),
			.revision = bound_at(session),
			.since_ms = consul_stored_number(cJSON_GetArrayItem(json, 3)),
			.lease = stat->owner,
		};
		hash_map_insert(table, &binding->by_record,
		                hash_record(binding->service, binding->name));
		++*count;
	}
	return bindings;
}

void
session_bindings_remove(struct hash_map *table, struct session_binding *bindings, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		hash_map_remove(table, &bindings[i].by_record);
		free(bindings[i].service);
		free(bindings[i].name);
		free(bindings[i].check);
	}
	free(bindings);
}

/* ---- changes ---- */

static bool
is_about(const struct catalog_transition *transition, const char *service, const char *name)
{
	const struct catalog_instance *record =
		transition->after != NULL ? transition->after : transition->before;

	return strcmp(record->service, service) == 0 && strcmp(record->instance.id, name) == 0;
}

/* Return the record of BINDING at the end of the revision of FIRST.  A transaction is small; a
 * lease that ends may delete very many records, but writes none of them again. */
static const struct catalog_instance *
final_record(const struct session_binding *binding, const struct catalog_transition *first,
             size_t count)
{
	const struct catalog_instance *record = first->after;

	for (size_t i = 1;
	     i < count && i < TXN_OPERATIONS_LEGACY_MAX && first[i].revision == first->revision;
	     i++)
		if (is_about(&first[i], binding->service, binding->name))
			record = first[i].after;
	return record;
}

void
session_bindings_apply(const struct hash_map *table, const struct catalog_transition *transitions,
                       size_t count,
                       void (*on_broken)(void *context, const struct session_binding *binding),
                       void *context)
{
	for (size_t i = 0; i < count; i++) {
		const struct catalog_transition *transition = &transitions[i];
		const struct catalog_instance *record =
			transition->after != NULL ? transition->after : transition->before;

		HASH_MAP_EACH_MATCH (entry, table,
		                     hash_record(record->service, record->instance.id)) {
			const struct session_binding *binding =
				HASH_ITEM(entry, struct session_binding, by_record);

			if (transition->revision > binding->revision &&
			    is_about(transition, binding->service, binding->name) &&
			    !session_binding_holds(final_record(binding, transition, count - i),
			                           binding->check))
				on_broken(context, binding);
		}
	}
}

bool
session_binding_is_unchanged(const struct session_binding *binding,
                             const struct catalog_instance *record)
{
	if (record->instance.modified <= binding->revision)
		return true;
	/* A record with an owner may have been a suspect in between. */
	if (record->instance.created > binding->revision || record->instance.owner != 0)
		return false;
	return binding->check == NULL ||
	       (binding->since_ms != 0 &&
	        binding->since_ms == status_since_ms(record, binding->check));
}

static bool
holds_after(const struct session_binding *binding, const struct synod_change *change)
{
	const struct synod_node node = {.data = change->data, .size = change->size};
	const struct catalog_instance *record;
	bool holds;

	/* A record whose owner has expired is deleted, or becomes a suspect. */
	if (change->kind == SYNOD_DELETED || change->cause == SYNOD_CAUSE_EXPIRED)
		return false;
	record = catalog_instance_new(binding->service, binding->name, &node);
	holds = session_binding_holds(record, binding->check);
	catalog_instance_release(record);
	return holds;
}

bool
session_binding_survives(const struct session_binding *binding, const struct synod_change *changes,
                         size_t count)
{
	for (size_t i = 0; i < count; i++) {
		bool is_final = i + 1 == count || changes[i + 1].revision != changes[i].revision;

		if (is_final && changes[i].revision > binding->revision &&
		    !holds_after(binding, &changes[i]))
			return false;
	}
	return true;
}
