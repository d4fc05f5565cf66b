/* Keeps the table of checks in step with the records of instances. */
#include "server/health/check_table.h"

#include <stdlib.h>
#include <string.h>

#include "client/record/host_check.h"
#include "server/health/assignment.h"
#include "server/health/decision.h"
#include "server/health/protection.h"
#include "shared/base/check.h"
#include "shared/protocol/protocol.h"

#define INSTANCES_PER_MS 500 /* limits how often a large service is evaluated */

static uint64_t
hash_after(uint64_t hash, const char *text)
{
	return hash_integer(hash) ^ hash_bytes(slice_of(text));
}

/* ---- checks ---- */

static bool
is_relevant(const struct synod_check_result *check)
{
	return check->kind != SYNOD_CHECK_EXTERNAL || check->deregister_after_ms > 0 ||
	       (check_is_host(check->id) && check_result_silence(check) != CHECK_NOT_SILENT);
}

bool
check_table_is_relevant(const struct synod_check_result *checks, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (is_relevant(&checks[i]))
			return true;
	return false;
}

static void
remove_check(struct check_table *table, struct tracked_check *check)
{
	check_table_drop_node(table, check);
	table->cancel(check, true);
	table->protected -= check->stored.is_protected;
	deadlines_remove(&table->reviews, &check->review);
	LIST_REMOVE(check, link);
	free(check);
}

static void
store(struct check_table *table, struct tracked_check *check,
      const struct synod_check_result *result)
{
	table->protected -= check->stored.is_protected;
	table->protected += result->is_protected;
	check->stored = *result;
	check->stored.id = check->id;
	check->stored.name = check->stored.notes = check->stored.output = "";
	if (result->ttl_ms > 0 && result->ttl_ms < table->shortest_period_ms)
		table->shortest_period_ms = result->ttl_ms;
}

static void
add_check(struct check_table *table, struct tracked_instance *instance,
          const struct synod_check_result *result)
{
	size_t size = strlen(result->id) + 1;
	struct tracked_check *check = check_calloc(1, sizeof *check + size);

	memcpy(check->id, result->id, size);
	check->instance = instance;
	check->hash = hash_after(instance->by_name.hash, check->id);
	check_node_name(check->id, check->node_name);
	LIST_INSERT_HEAD(&instance->checks, check, link);
	store(table, check, result);
	check->critical_ms = table->uptime_ms;
	check_table_invalidate(table, instance, instance->modified);
	assignment_update(table, check);
}

static void
update_check(struct check_table *table, struct tracked_check *check,
             const struct synod_check_result *result)
{
	struct synod_check_result before = check->stored;
	bool has_new_status =
		before.status != result->status ||
		(before.since_ms != result->since_ms && before.source != SYNOD_SOURCE_INITIAL);
	bool has_answered =
		tracked_check_is_silent(check) && check_result_silence(result) == CHECK_NOT_SILENT;

	store(table, check, result);
	if (before.lease != result->lease) {
		check_table_drop_node(table, check);
		check_table_invalidate(table, check->instance, check->instance->modified);
	}
	if (has_new_status || before.is_protected ||
	    (has_answered && check_result_silence(&before) == CHECK_DORMANT))
		check->critical_ms = table->uptime_ms;
	/* New silence of a critical check: the table has missed the time in which it was usable. */
	if (before.status == SYNOD_CRITICAL && tracked_check_is_silent(check) &&
	    (has_new_status || check_result_silence(&before) == CHECK_NOT_SILENT))
		check->instance->state = INSTANCE_IN_USE;
	if (before.status != result->status || before.source != result->source ||
	    before.since_ms != result->since_ms || has_answered) {
		decision_on_status_change(check);
		assignment_discard_probe(table, check);
	}
	check->retry_ms = 0;
	assignment_update(table, check);
}

bool
tracked_check_awaits_agent(const struct tracked_check *check)
{
	if (check->stored.kind != SYNOD_CHECK_EXTERNAL)
		return false;
	for (const struct tracked_check *other = LIST_FIRST(&check->instance->checks);
	     other != NULL; other = LIST_NEXT(other, link))
		if (strcmp(other->id, HEARTBEAT_CHECK_ID) == 0)
			return other->stored.status == SYNOD_CRITICAL;
	return false;
}

static void
put_checks(struct check_table *table, struct tracked_instance *instance,
           const struct synod_check_result *results, size_t count)
{
	bool is_known[INSTANCE_CHECKS_MAX] = {false};

	CHECK(count <= INSTANCE_CHECKS_MAX);
	/* An agent that returns gets the whole period to report a recovery. */
	for (struct tracked_check *check = LIST_FIRST(&instance->checks); check != NULL;
	     check = LIST_NEXT(check, link))
		if (tracked_check_awaits_agent(check))
			check->critical_ms = table->uptime_ms;
	for (struct tracked_check *check = LIST_FIRST(&instance->checks), *next; check != NULL;
	     check = next) {
		size_t i = 0;

		next = LIST_NEXT(check, link);
		while (i < count && (is_known[i] || results[i].kind != check->stored.kind ||
		                     strcmp(results[i].id, check->id) != 0))
			i++;
		if (i == count) {
			remove_check(table, check);
			continue;
		}
		is_known[i] = true;
		update_check(table, check, &results[i]);
	}
	for (size_t i = 0; i < count; i++)
		if (!is_known[i])
			add_check(table, instance, &results[i]);
}

/* ---- services and instances ---- */

static struct tracked_service *
find_service(const struct check_table *table, const char *name)
{
	HASH_MAP_EACH_MATCH (entry, &table->services, hash_after(0, name)) {
		struct tracked_service *service = HASH_ITEM(entry, struct tracked_service, by_name);

		if (strcmp(service->name, name) == 0)
			return service;
	}
	return NULL;
}

struct tracked_instance *
check_table_find(const struct check_table *table, const char *service, const char *name)
{
	HASH_MAP_EACH_MATCH (entry, &table->instances, hash_after(hash_after(0, service), name)) {
		struct tracked_instance *found = HASH_ITEM(entry, struct tracked_instance, by_name);

		if (strcmp(found->name, name) == 0 && strcmp(found->service->name, service) == 0)
			return found;
	}
	return NULL;
}

static struct tracked_instance *
add_instance(struct check_table *table, const char *service_name, const char *name)
{
	struct tracked_service *service = find_service(table, service_name);
	struct tracked_instance *instance = check_calloc(1, sizeof *instance + strlen(name) + 1);

	if (service == NULL) {
		service = check_calloc(1, sizeof *service + strlen(service_name) + 1);
		memcpy(service->name, service_name, strlen(service_name) + 1);
		service->table = table;
		hash_map_insert(&table->services, &service->by_name, hash_after(0, service_name));
	}
	memcpy(instance->name, name, strlen(name) + 1);
	instance->service = service;
	service->size++;
	LIST_INSERT_HEAD(&service->instances, instance, link);
	hash_map_insert(&table->instances, &instance->by_name,
	                hash_after(service->by_name.hash, name));
	return instance;
}

static void
remove_instance(struct check_table *table, struct tracked_instance *instance)
{
	struct tracked_service *service = instance->service;

	put_checks(table, instance, NULL, 0);
	if (instance->is_queued)
		TAILQ_REMOVE(&table->unread, instance, unread_link);
	hash_map_remove(&table->instances, &instance->by_name);
	LIST_REMOVE(instance, link);
	free(instance);
	if (--service->size > 0)
		return;
	deadlines_remove(&table->evaluations, &service->evaluation);
	hash_map_remove(&table->services, &service->by_name);
	free(service);
}

void
check_table_touch_service(struct check_table *table, struct tracked_service *service)
{
	size_t size = service->size + service->untracked.healthy + service->untracked.silent;

	deadlines_set(&table->evaluations, &service->evaluation,
	              service->evaluated_ms + (size / INSTANCES_PER_MS));
}

void
check_table_remove(struct check_table *table, const char *service, const char *name)
{
	struct tracked_instance *instance = check_table_find(table, service, name);
	struct tracked_service *tracked = find_service(table, service);

	if (tracked != NULL) /* instances without checks count for protection too */
		check_table_touch_service(table, tracked);
	if (instance != NULL)
		remove_instance(table, instance);
}

void
check_table_put(struct check_table *table, const char *service, const struct synod_instance *record)
{
	struct tracked_instance *instance = check_table_find(table, service, record->id);
	const struct synod_check_result *host = host_check_of(record);
	bool has_work = check_table_is_relevant(record->checks, record->check_count);
	bool is_new = instance == NULL || instance->created != record->created;

	if (is_new || !has_work)
		check_table_remove(table, service, record->id);
	if (!has_work)
		return;
	if (is_new)
		instance = add_instance(table, service, record->id);
	instance->created = record->created;
	instance->modified = record->modified;
	instance->is_draining = record->health == SYNOD_DRAINING ||
	                        (host != NULL && host->status == SYNOD_CRITICAL &&
	                         check_result_silence(host) == CHECK_NOT_SILENT);
	instance->is_dormant = instance_is_dormant(record);
	instance->is_suspect = record->is_suspect;
	instance->is_seen = true;
	put_checks(table, instance, record->checks, record->check_count);
	protection_on_record(table, instance, is_new);
	check_table_touch_service(table, instance->service);
}

void
check_table_unmark(struct check_table *table)
{
	HASH_MAP_EACH (entry, &table->instances)
		HASH_ITEM(entry, struct tracked_instance, by_name)->is_seen = false;
}

void
check_table_sweep(struct check_table *table)
{
	HASH_MAP_EACH (entry, &table->instances) {
		struct tracked_instance *instance =
			HASH_ITEM(entry, struct tracked_instance, by_name);

		if (!instance->is_seen)
			remove_instance(table, instance);
	}
}

void
check_table_setup(struct check_table *table)
{
	TAILQ_INIT(&table->unread);
	table->uptime_ms = BRAKE_MS; /* leaves room for failures from before the start */
	table->shortest_period_ms = table->limit_revision = UINT64_MAX;
}

void
check_table_fini(struct check_table *table)
{
	check_table_unmark(table);
	check_table_sweep(table);
	hash_map_fini(&table->services);
	hash_map_fini(&table->instances);
	hash_map_fini(&table->definitions);
	deadlines_fini(&table->probes);
	deadlines_fini(&table->reviews);
	deadlines_fini(&table->evaluations);
	roster_clear(&table->roster);
	free(table->abandoned_votes);
}
