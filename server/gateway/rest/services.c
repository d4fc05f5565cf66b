/* /v1/services and /v1/sd: service instances, as the client library's resolver sees them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/json/instance.h"
#include "server/gateway/http/worker_pool.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/naming.h"

/* RESOLVER is NULL if the service has never been registered, which is not an error. */
typedef void service_responder(struct exchange *exchange, const char *name,
                               struct synod_resolver *resolver);

struct service_query {
	struct exchange *exchange;
	struct service_lookup *lookup;
	void (*handler)(struct exchange *exchange);
	service_responder *respond;
};

static void
on_gone(struct exchange *exchange)
{
	struct service_query *query = exchange->work;

	service_lookup_cancel(query->lookup);
	free(query);
	exchange_free(exchange);
}

static void
on_resolved(void *context, int error, const char *why, const char *name,
            struct synod_resolver *resolver)
{
	struct service_query *query = context;
	struct exchange *exchange = query->exchange;

	exchange->on_gone = NULL; /* from here on this function owns the query */
	if (error == SYNOD_OK || error == SYNOD_NOT_FOUND)
		query->respond(exchange, name, resolver);
	else
		exchange_fail(exchange, error, why);
	free(query);
}

static const char *
service_name(const struct exchange *exchange)
{
	return exchange->path[0] == '/' ? exchange->path + 1 : exchange->path;
}

static void
resolve(struct service_query *query)
{
	struct exchange *exchange = query->exchange;
	struct user_context *user = exchange->user;
	struct service_lookup *lookup = service_cache_lookup(
		user->service_cache, user_context_synod(user), service_name(exchange),
		user_context_now_ms(user), on_resolved, query);

	if (lookup == NULL) /* on_resolved() has already run */
		return;
	query->lookup = lookup;
	exchange->work = query;
	exchange->on_gone = on_gone;
}

/* Large services are cached by the worker instead of the event loop. */
static void
resolve_or_delegate(struct service_query *query, uint64_t size)
{
	struct exchange *exchange = query->exchange;

	if (!worker_is_needed(exchange, size)) {
		resolve(query);
		return;
	}
	worker_submit(exchange, query->handler);
	free(query);
}

static void
on_size(void *context, const struct synod_result *result)
{
	struct service_query *query = context;

	/* The cache cannot tell a service that a rule hides from one without instances. */
	if (result->error == SYNOD_DENIED) {
		exchange_fail(query->exchange, result->error, result->message);
		free(query);
		return;
	}
	resolve_or_delegate(query, result->error == SYNOD_OK ? result->node.stat.children : 0);
}

/* A local read finds the size of the service even without a quorum. */
static int
query_size(struct service_query *query)
{
	const struct synod_read_options options = {
		.call = {.done = on_size, .context = query},
		.consistency = SYNOD_LOCAL,
	};
	struct synod *synod = exchange_synod(query->exchange);
	char path[300];

	snprintf(path, sizeof path, "/services/%s", service_name(query->exchange));
	return synod != NULL ? synod_stat(synod, path, &options, NULL) : SYNOD_NO_MEMORY;
}

static void
start_query(struct exchange *exchange, void (*handler)(struct exchange *exchange),
            service_responder *respond)
{
	struct service_query *query;
	size_t size;

	if (naming_check_name(service_name(exchange)) != NULL) {
		exchange_fail(exchange, SYNOD_BAD_PATH, "invalid service name");
		return;
	}
	query = check_calloc(1, sizeof *query);
	*query = (struct service_query){exchange, NULL, handler, respond};
	size = service_cache_size(exchange->user->service_cache, service_name(exchange));
	if (exchange->job != NULL)
		resolve(query);
	else if (size != SIZE_MAX)
		resolve_or_delegate(query, size);
	else if (query_size(query) != SYNOD_OK)
		resolve(query);
}

/* ---- responses ---- */

/* Return false after responding with an error. */
static bool
select_instances(struct exchange *exchange, struct synod_resolver *resolver,
                 struct synod_instances **instances, size_t *count)
{
	const char *tags[PARAMETERS_MAX];
	bool wants_all = exchange_has(exchange, "all");
	struct synod_filter filter = {
		.health = wants_all ? (1u << (SYNOD_DRAINING + 1)) - 1 : 0,
		.tags = tags,
		.tag_count = exchange_tags(exchange, tags),
		.zone = exchange_parameter(exchange, "zone"),
	};
	int error = SYNOD_OK;

	*instances = NULL;
	*count = 0;
	if (resolver != NULL)
		error = instances_get_usable(resolver, &filter, instances, count);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
	else if (wants_all && *instances != NULL)
		*count = (*instances)->count;
	return error == SYNOD_OK;
}

static void
respond_with_instances(struct exchange *exchange, const char *name, struct synod_resolver *resolver)
{
	int problem = synod_problem(exchange->user->client.synod, NULL, 0);
	struct synod_resolver_status status = {0};
	struct synod_instances *instances;
	struct json_writer json = {0};
	size_t count;

	if (!select_instances(exchange, resolver, &instances, &count))
		return;
	if (resolver != NULL)
		synod_resolver_status(resolver, &status);
	json_open(&json, NULL, '{');
	json_string(&json, "service", name);
	json_number(&json, "revision", status.revision);
	json_bool(&json, "stale",
	          status.is_stale || (problem != SYNOD_OK && problem != SYNOD_BUSY));
	json_bool(&json, "brake_holds", status.brake_holds);
	json_number(&json, "malformed", status.malformed);
	json_open(&json, "instances", '[');
	for (size_t i = 0; i < count; i++)
		json_instance(&json, NULL, instances->instances[i]);
	json_close(&json, ']');
	json_close(&json, '}');
	synod_instances_free(instances);
	exchange_answer_json(exchange, 200, &json);
}

static void
add_label(struct json_writer *json, const char *name, const char *value)
{
	char label[200];

	snprintf(label, sizeof label, "__meta_synod_%s", name);
	for (char *c = label; *c != '\0'; c++)
		if (!((*c >= '0' && *c <= '9') || ((*c | 0x20) >= 'a' && (*c | 0x20) <= 'z')))
			*c = '_';
	json_string(json, label, value);
}

/* As in Consul, each tag is enclosed in commas, so that ".*,blue,.*" matches it. */
static void
add_tags(struct json_writer *json, const struct synod_instance *instance)
{
	struct buffer tags = BUFFER_EMPTY;

	if (instance->tag_count > 0)
		buffer_append(&tags, ",", 1);
	for (size_t i = 0; i < instance->tag_count; i++) {
		buffer_append(&tags, instance->tags[i], strlen(instance->tags[i]));
		buffer_append(&tags, ",", 1);
	}
	buffer_append(&tags, "", 1);
	CHECK(!tags.failed);
	add_label(json, "tags", (const char *)tags.bytes);
	buffer_fini(&tags);
}

static void
add_target(struct json_writer *json, const char *service, const struct synod_instance *instance)
{
	char address[400];

	snprintf(address, sizeof address, strchr(instance->address, ':') ? "[%s]:%u" : "%s:%u",
	         instance->address, instance->port);
	json_open(json, NULL, '{');
	json_open(json, "targets", '[');
	json_string(json, NULL, address);
	json_close(json, ']');
	json_open(json, "labels", '{');
	add_label(json, "service", service);
	add_label(json, "id", instance->id);
	add_label(json, "state", synod_health_name(instance->health));
	add_label(json, "zone", instance->zone);
	add_label(json, "version", instance->version);
	add_tags(json, instance);
	for (size_t i = 0; i < instance->metadata_count; i++) {
		char name[160];

		snprintf(name, sizeof name, "metadata_%s", instance->metadata[i].name);
		add_label(json, name, instance->metadata[i].value);
	}
	json_close(json, '}');
	json_close(json, '}');
}

static void
respond_with_targets(struct exchange *exchange, const char *name, struct synod_resolver *resolver)
{
	struct synod_instances *instances;
	struct json_writer json = {0};
	size_t count;

	if (!select_instances(exchange, resolver, &instances, &count))
		return;
	json_open(&json, NULL, '[');
	for (size_t i = 0; i < count; i++)
		add_target(&json, name, instances->instances[i]);
	json_close(&json, ']');
	synod_instances_free(instances);
	exchange_answer_json(exchange, 200, &json);
}

void
service_get(struct exchange *exchange)
{
	start_query(exchange, service_get, respond_with_instances);
}

void
sd_get(struct exchange *exchange)
{
	start_query(exchange, sd_get, respond_with_targets);
}

static void
on_services(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer json = {0};

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	if (worker_is_needed(exchange, result->child_count)) {
		worker_submit(exchange, services_get);
		return;
	}
	json_open(&json, NULL, '{');
	json_number(&json, "revision", result->revision);
	json_open(&json, "services", '[');
	for (size_t i = 0; i < result->child_count; i++) {
		json_open(&json, NULL, '{');
		json_string(&json, "name", result->children[i].path);
		json_number(&json, "instances", result->children[i].stat.children);
		json_close(&json, '}');
	}
	json_close(&json, ']');
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

void
services_get(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_read_options options = {.call = {.done = on_services, .context = exchange},
	                                     .with_stat = true,
	                                     .limit = worker_read_limit(exchange, 0)};
	int error = SYNOD_NO_MEMORY;

	if (!request_read_options(exchange, &options))
		return;
	if (synod != NULL)
		error = synod_list(synod, "/services", &options, NULL);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}
