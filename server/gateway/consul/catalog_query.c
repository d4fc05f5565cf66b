/* Reads service records for catalog, health and agent requests. */
#include "server/gateway/consul/catalog_query.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/http/worker_pool.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/naming.h"

/* The most record data that one response may be built from. */
#define RECORDS_SIZE_MAX (16u << 20)
/* A suspect with at least this much time left is held by mass-expiry protection, and keeps its
 * last status. */
#define BRAKE_HOLD_MS 3600000

struct item {
	char service[SERVICE_NAME_MAX + 1], name[PATH_COMPONENT_MAX + 1];
	cJSON *record;
	struct service_instance instance;
	bool is_suspect;
	bool is_hidden; /* an agent entry whose record the user may not read */
};

struct catalog_query {
	struct exchange *exchange;
	struct user_context *user; /* outlives the exchange */
	exchange_handler *restart;
	catalog_responder *respond;
	struct item *items;
	size_t count, capacity;
	size_t size; /* bytes reserved with consul_reserve_memory() */
	unsigned pending;
	uint64_t revision; /* the lowest revision of all reads */
	struct failure failure;
	bool is_large; /* restart the request on a worker thread */
	/* The user may not read the agent entries.  The gateway reads them as itself, and
	 * returns those whose records the user may read. */
	bool is_delegated;
};

/* One of a query's concurrent reads. */
struct catalog_read {
	struct catalog_query *query;
	char service[SERVICE_NAME_MAX + 1];
	size_t item;
};

static void
query_free(struct catalog_query *query)
{
	for (size_t i = 0; i < query->count; i++)
		cJSON_Delete(query->items[i].record);
	consul_release_memory(query->user, query->size);
	free(query->items);
	free(query);
}

static int
compare_items(const void *left, const void *right)
{
	const struct item *a = left, *b = right;
	int order = strcmp(a->service, b->service);

	return order != 0 ? order : strcmp(a->name, b->name);
}

/* Decide which of the COUNT instances of one service are reported as critical.  An expired TTL
 * check always is.  Instances that libsynod registered follow the resolver's rule: a suspect
 * stays in use while mass-expiry protection holds it, or if the service has only suspects. */
static void
mark_expired(struct item *items, size_t count)
{
	bool has_others = false;

	for (size_t i = 0; i < count; i++)
		has_others = has_others || !items[i].is_suspect;
	for (size_t i = 0; i < count; i++)
		items[i].instance.is_expired =
			items[i].is_suspect &&
			(has_others || cJSON_HasObjectItem(items[i].record, "consul"));
}

static void
respond_with_items(struct catalog_query *query)
{
	const struct service_instance **rows = check_calloc(query->count + 1, sizeof(void *));
	size_t first = 0;

	if (query->count > 0)
		qsort(query->items, query->count, sizeof *query->items, compare_items);
	for (size_t i = 0; i < query->count; i++) {
		struct item *item = &query->items[i];

		item->instance.service = item->service;
		item->instance.name = item->name;
		item->instance.record = item->record;
		rows[i] = &item->instance;
		if (i + 1 < query->count && strcmp(item[1].service, item->service) == 0)
			continue;
		mark_expired(&query->items[first], i + 1 - first);
		first = i + 1;
	}
	query->respond(query->exchange, query->revision, rows, query->count);
	free(rows);
}

static void
drop_hidden(struct catalog_query *query)
{
	size_t kept = 0;

	for (size_t i = 0; i < query->count; i++)
		if (query->items[i].is_hidden)
			cJSON_Delete(query->items[i].record);
		else
			query->items[kept++] = query->items[i];
	query->count = kept;
}

static void
finish_read(struct catalog_query *query)
{
	if (--query->pending > 0)
		return;
	drop_hidden(query);
	if (query->is_large && query->failure.error == SYNOD_OK)
		worker_submit(query->exchange, query->restart);
	else if (query->failure.error != SYNOD_OK)
		exchange_fail(query->exchange, query->failure.error, query->failure.why);
	else
		respond_with_items(query);
	query_free(query);
}

static bool
accept_result(struct catalog_query *query, const struct synod_result *result)
{
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		failure_set(&query->failure, result->error, result->message);
	if (query->revision == 0 || result->revision < query->revision)
		query->revision = result->revision;
	return result->error == SYNOD_OK;
}

/* Return NULL if NODE is not a record, or if the query has failed. */
static struct item *
add_item(struct catalog_query *query, const char *service, const struct synod_node *node)
{
	cJSON *record = node->data != NULL ? cJSON_ParseWithLength(node->data, node->size) : NULL;
	struct item *item;

	if (!consul_reserve_memory(query->user, &query->size, node->size))
		failure_set(&query->failure, SYNOD_BUSY, NULL);
	if (query->size > RECORDS_SIZE_MAX)
		failure_set(&query->failure, SYNOD_TOO_LARGE,
		            "the service records exceed 16 MiB: query one service at a time");
	if (!cJSON_IsObject(record) || query->failure.error != SYNOD_OK) {
		cJSON_Delete(record);
		return NULL;
	}
	ARRAY_RESERVE(query->items, query->capacity, query->count + 1);
	item = &query->items[query->count++];
	*item = (struct item){.record = record};
	snprintf(item->service, sizeof item->service, "%s", service);
	snprintf(item->name, sizeof item->name, "%s", node->path);
	item->instance.created = node->stat.created;
	item->instance.modified = node->stat.modified;
	item->is_suspect = node->stat.kind == SYNOD_SUSPECT && node->stat.ttl_ms < BRAKE_HOLD_MS;
	return item;
}

/* Add the listed records, unless there are too many to parse on the event loop. */
static void
add_items(struct catalog_query *query, const char *service, const struct synod_result *result)
{
	if (worker_is_needed(query->exchange, query->count + result->child_count))
		query->is_large = true;
	for (size_t i = 0; i < result->child_count && !query->is_large; i++)
		add_item(query, service, &result->children[i]);
}

static void
on_instances(void *context, const struct synod_result *result)
{
	struct catalog_read *read = context;
	struct catalog_query *query = read->query;

	accept_result(query, result);
	add_items(query, read->service, result);
	free(read);
	finish_read(query);
}

static void
start_list(struct catalog_query *query, const char *path, const char *service, synod_done *done,
           bool with_data)
{
	struct catalog_read *read = check_calloc(1, sizeof *read);
	struct synod_read_options options = consul_read_options(query->exchange, done, read);
	struct synod *synod = query->is_delegated ? user_context_privileged_synod(query->user)
	                                          : user_context_synod(query->user);
	int error = SYNOD_NO_MEMORY;

	read->query = query;
	snprintf(read->service, sizeof read->service, "%s", service);
	options.with_stat = true;
	options.with_data = with_data;
	options.limit = worker_read_limit(query->exchange, 0);
	if (synod != NULL)
		error = synod_list(synod, path, &options, NULL);
	if (error == SYNOD_OK) {
		query->pending++;
		return;
	}
	free(read);
	failure_set(&query->failure, error, NULL);
}

static void
list_instances(struct catalog_query *query, const char *service)
{
	char path[CONSUL_PATH_SIZE];

	snprintf(path, sizeof path, "/services/%s", service);
	if (naming_check_name(service) == NULL && strlen(service) <= SERVICE_NAME_MAX)
		start_list(query, path, service, on_instances, true);
}

static void
on_services(void *context, const struct synod_result *result)
{
	struct catalog_read *read = context;
	struct catalog_query *query = read->query;

	free(read);
	accept_result(query, result);
	if (worker_is_needed(query->exchange, worker_count_nodes(result)))
		query->is_large = true;
	for (size_t i = 0; i < result->child_count && !query->is_large; i++)
		list_instances(query, result->children[i].path);
	finish_read(query);
}

static struct catalog_query *
query_new(struct exchange *exchange, exchange_handler *restart, catalog_responder *respond)
{
	struct catalog_query *query = check_calloc(1, sizeof *query);

	*query = (struct catalog_query){.exchange = exchange,
	                                .user = exchange->user,
	                                .restart = restart,
	                                .respond = respond,
	                                .pending = 1};
	return query;
}

void
catalog_query_service(struct exchange *exchange, exchange_handler *restart,
                      catalog_responder *respond)
{
	struct catalog_query *query = query_new(exchange, restart, respond);

	list_instances(query, consul_path_suffix(exchange));
	finish_read(query);
}

void
catalog_query_all(struct exchange *exchange, exchange_handler *restart, catalog_responder *respond)
{
	struct catalog_query *query = query_new(exchange, restart, respond);

	start_list(query, "/services", "", on_services, false);
	finish_read(query);
}

/* ---- agent entries ---- */

static void
on_record(void *context, const struct synod_result *result)
{
	struct catalog_read *read = context;
	struct catalog_query *query = read->query;
	struct item *item = &query->items[read->item];

	/* An agent entry without a record belongs to a service whose TTL has expired. */
	item->is_hidden = result->error == SYNOD_DENIED;
	item->is_suspect = item->is_hidden || !accept_result(query, result) ||
	                   result->node.stat.kind == SYNOD_SUSPECT;
	free(read);
	finish_read(query);
}

static void
stat_record(struct catalog_query *query, size_t index)
{
	const cJSON *fields = record_consul_fields(query->items[index].record);
	struct catalog_read *read = check_calloc(1, sizeof *read);
	struct synod_read_options options = consul_read_options(query->exchange, on_record, read);
	char path[CONSUL_PATH_SIZE];
	int error;

	*read = (struct catalog_read){.query = query, .item = index};
	snprintf(path, sizeof path, "/services/%s/%s", consul_json_string(fields, "service"),
	         consul_json_string(fields, "instance"));
	error = synod_stat(query->exchange->user->client.synod, path, &options, NULL);
	if (error == SYNOD_OK) {
		query->pending++;
		return;
	}
	free(read);
	failure_set(&query->failure, error, NULL);
}

static void list_agent_entries(struct catalog_query *query);

static void
on_agent_entries(void *context, const struct synod_result *result)
{
	struct catalog_read *read = context;
	struct catalog_query *query = read->query;

	free(read);
	if (result->error == SYNOD_DENIED && !query->is_delegated &&
	    !user_context_is_anonymous(query->user)) {
		query->is_delegated = true;
		list_agent_entries(query);
		finish_read(query);
		return;
	}
	accept_result(query, result);
	add_items(query, "", result);
	for (size_t i = 0; i < query->count && !query->is_large; i++) {
		struct item *item = &query->items[i];

		snprintf(
			item->service, sizeof item->service, "%s",
			consul_json_string(cJSON_GetObjectItem(item->record, "consul"), "service"));
		stat_record(query, i);
	}
	finish_read(query);
}

static void
list_agent_entries(struct catalog_query *query)
{
	char path[CONSUL_PATH_SIZE];

	snprintf(path, sizeof path, "%s/%s", AGENTS_PATH, query->user->client.options.name);
	start_list(query, path, "", on_agent_entries, true);
}

void
catalog_query_agent(struct exchange *exchange, exchange_handler *restart,
                    catalog_responder *respond)
{
	struct catalog_query *query = query_new(exchange, restart, respond);

	list_agent_entries(query);
	finish_read(query);
}
