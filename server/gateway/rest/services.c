/* /v1/services and /v1/sd: who offers a service, as programs with our library see it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/json/instance.h"
#include "server/gateway/http/annex.h"
#include "server/gateway/http/internal.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/naming.h"

/* RESOLVER is NULL where nobody has ever offered the service: that is no error. */
typedef void service_answer(struct exchange *exchange, const char *name,
                            struct synod_resolver *resolver);

/* What a request waits for. */
struct inquiry {
	struct exchange *exchange;
	struct asking *asking;
	void (*begin)(struct exchange *exchange);
	service_answer *answer;
};

static void
on_gone(struct exchange *exchange)
{
	struct inquiry *inquiry = exchange->work;

	offers_forget(inquiry->asking);
	free(inquiry);
	exchange_free(exchange);
}

static void
on_told(void *context, int error, const char *why, const char *name,
        struct synod_resolver *resolver)
{
	struct inquiry *inquiry = context;
	struct exchange *exchange = inquiry->exchange;

	exchange->on_gone = NULL; /* from here on this function owns the inquiry */
	if (error == SYNOD_OK || error == SYNOD_NOT_FOUND)
		inquiry->answer(exchange, name, resolver);
	else
		exchange_fail(exchange, error, why);
	free(inquiry);
}

static const char *
name_in(const struct exchange *exchange)
{
	return exchange->path[0] == '/' ? exchange->path + 1 : exchange->path;
}

static void
inquire(struct inquiry *inquiry)
{
	struct exchange *exchange = inquiry->exchange;
	struct door *door = exchange->door;
	struct asking *asking = offers_ask(door->offers, gate_synod(&door->gate), name_in(exchange),
	                                   gate_now_ms(&door->gate), on_told, inquiry);

	if (asking == NULL) /* it has been answered */
		return;
	inquiry->asking = asking;
	exchange->work = inquiry;
	exchange->on_gone = on_gone;
}

/* Services with many instances are kept at hand in the annex. */
static void
choose_place(struct inquiry *inquiry, uint64_t size)
{
	struct exchange *exchange = inquiry->exchange;

	if (!annex_is_for(exchange, size)) {
		inquire(inquiry);
		return;
	}
	annex_send(exchange, inquiry->begin);
	free(inquiry);
}

static void
on_size(void *context, const struct synod_result *result)
{
	struct inquiry *inquiry = context;

	/* The cache cannot tell a service that a rule hides from one without instances. */
	if (result->error == SYNOD_DENIED) {
		exchange_fail(inquiry->exchange, result->error, result->message);
		free(inquiry);
		return;
	}
	choose_place(inquiry, result->error == SYNOD_OK ? result->node.stat.children : 0);
}

/* This member knows how large the service is, also while the others are away. */
static int
ask_size(struct inquiry *inquiry)
{
	const struct synod_read_options options = {
		.call = {.done = on_size, .context = inquiry},
		.consistency = SYNOD_LOCAL,
	};
	struct synod *synod = gate_synod(&inquiry->exchange->door->gate);
	char path[300];

	snprintf(path, sizeof path, "/services/%s", name_in(inquiry->exchange));
	return synod != NULL ? synod_stat(synod, path, &options, NULL) : SYNOD_NO_MEMORY;
}

static void
ask(struct exchange *exchange, void (*begin)(struct exchange *exchange), service_answer *answer)
{
	struct inquiry *inquiry;
	size_t size;

	if (naming_check_name(name_in(exchange)) != NULL) {
		exchange_fail(exchange, SYNOD_BAD_PATH, "this is no name of a service");
		return;
	}
	inquiry = check_calloc(1, sizeof *inquiry);
	*inquiry = (struct inquiry){exchange, NULL, begin, answer};
	size = offers_size(exchange->door->offers, name_in(exchange));
	if (exchange->order != NULL)
		inquire(inquiry);
	else if (size != SIZE_MAX)
		choose_place(inquiry, size);
	else if (ask_size(inquiry) != SYNOD_OK)
		inquire(inquiry);
}

/* ---- answers ---- */

/* False: it was answered with an error. */
static bool
select_instances(struct exchange *exchange, struct synod_resolver *resolver,
                 struct synod_instances **instances, size_t *count)
{
	const char *tags[PARAMETERS_MAX];
	bool is_for_all = exchange_has(exchange, "all");
	struct synod_filter filter = {
		.health = is_for_all ? (1u << (SYNOD_DRAINING + 1)) - 1 : 0,
		.tags = tags,
		.tag_count = exchange_tags(exchange, tags),
		.zone = exchange_parameter(exchange, "zone"),
	};
	int error = SYNOD_OK;

	*instances = NULL;
	*count = 0;
	if (resolver != NULL)
		error = offers_usable(resolver, &filter, instances, count);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
	else if (is_for_all && *instances != NULL)
		*count = (*instances)->count;
	return error == SYNOD_OK;
}

static void
answer_service(struct exchange *exchange, const char *name, struct synod_resolver *resolver)
{
	int problem = synod_problem(exchange->door->gate.synod, NULL, 0);
	struct synod_resolver_status status = {0};
	struct synod_instances *instances;
	struct json_writer document = {0};
	size_t count;

	if (!select_instances(exchange, resolver, &instances, &count))
		return;
	if (resolver != NULL)
		synod_resolver_status(resolver, &status);
	json_open(&document, NULL, '{');
	json_string(&document, "service", name);
	json_number(&document, "revision", status.revision);
	json_bool(&document, "stale",
	          status.is_stale || (problem != SYNOD_OK && problem != SYNOD_BUSY));
	json_bool(&document, "brake_holds", status.brake_holds);
	json_number(&document, "malformed", status.malformed);
	json_open(&document, "instances", '[');
	for (size_t i = 0; i < count; i++)
		json_instance(&document, NULL, instances->instances[i]);
	json_close(&document, ']');
	json_close(&document, '}');
	synod_instances_free(instances);
	answer_document(exchange, 200, &document);
}

static void
add_label(struct json_writer *document, const char *name, const char *value)
{
	char label[200];

	snprintf(label, sizeof label, "__meta_synod_%s", name);
	for (char *c = label; *c != '\0'; c++)
		if (!((*c >= '0' && *c <= '9') || ((*c | 0x20) >= 'a' && (*c | 0x20) <= 'z')))
			*c = '_';
	json_string(document, label, value);
}

/* As Consul's: with a comma before and behind each, so that ".*,blue,.*" finds one. */
static void
add_tags(struct json_writer *document, const struct synod_instance *instance)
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
	add_label(document, "tags", (const char *)tags.bytes);
	buffer_fini(&tags);
}

static void
add_target(struct json_writer *document, const char *service, const struct synod_instance *instance)
{
	char address[400];

	snprintf(address, sizeof address, strchr(instance->address, ':') ? "[%s]:%u" : "%s:%u",
	         instance->address, instance->port);
	json_open(document, NULL, '{');
	json_open(document, "targets", '[');
	json_string(document, NULL, address);
	json_close(document, ']');
	json_open(document, "labels", '{');
	add_label(document, "service", service);
	add_label(document, "id", instance->id);
	add_label(document, "state", synod_health_name(instance->health));
	add_label(document, "zone", instance->zone);
	add_label(document, "version", instance->version);
	add_tags(document, instance);
	for (size_t i = 0; i < instance->metadata_count; i++) {
		char name[160];

		snprintf(name, sizeof name, "metadata_%s", instance->metadata[i].name);
		add_label(document, name, instance->metadata[i].value);
	}
	json_close(document, '}');
	json_close(document, '}');
}

static void
answer_targets(struct exchange *exchange, const char *name, struct synod_resolver *resolver)
{
	struct synod_instances *instances;
	struct json_writer document = {0};
	size_t count;

	if (!select_instances(exchange, resolver, &instances, &count))
		return;
	json_open(&document, NULL, '[');
	for (size_t i = 0; i < count; i++)
		add_target(&document, name, instances->instances[i]);
	json_close(&document, ']');
	synod_instances_free(instances);
	answer_document(exchange, 200, &document);
}

void
service_get(struct exchange *exchange)
{
	ask(exchange, service_get, answer_service);
}

void
sd_get(struct exchange *exchange)
{
	ask(exchange, sd_get, answer_targets);
}

static void
on_services(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer document = {0};

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	if (annex_is_for(exchange, result->child_count)) {
		annex_send(exchange, services_get);
		return;
	}
	json_open(&document, NULL, '{');
	json_number(&document, "revision", result->revision);
	json_open(&document, "services", '[');
	for (size_t i = 0; i < result->child_count; i++) {
		json_open(&document, NULL, '{');
		json_string(&document, "name", result->children[i].path);
		json_number(&document, "instances", result->children[i].stat.children);
		json_close(&document, '}');
	}
	json_close(&document, ']');
	json_close(&document, '}');
	answer_document(exchange, 200, &document);
}

void
services_get(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct synod_read_options options = {.call = {.done = on_services, .context = exchange},
	                                     .with_stat = true,
	                                     .limit = annex_limit(exchange, 0)};
	int error = SYNOD_NO_MEMORY;

	if (!tree_read_options(exchange, &options))
		return;
	if (synod != NULL)
		error = synod_list(synod, "/services", &options, NULL);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}
