/* /v1/services and /v1/sd: service instances, as the client library's resolver sees them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/json/instance.h"
#include "client/record/record.h"
#include "server/gateway/catalog/document.h"
#include "server/gateway/catalog/request.h"
#include "server/gateway/catalog/selection.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/naming.h"

#define RIGHTS (ACCESS_READ | ACCESS_WATCH)

/* The instances of one service.  The strings are copies, because it may outlive its request. */
struct service_listing {
	struct catalog_document document;
	const struct catalog_grant *grant;
	const struct catalog_service *service; /* NULL: it has never been registered */
	char name[64];
	uint64_t revision;
	bool is_stale, wants_all;
	char *tags[PARAMETERS_MAX];
	unsigned tag_count;
	char *zone;
};

static void
collect_instances(struct catalog_document *document)
{
	const struct service_listing *listing = (struct service_listing *)document;
	const struct synod_filter filter = {
		.health = listing->wants_all ? ANY_HEALTH : 0,
		.tags = (const char *const *)listing->tags,
		.tag_count = listing->tag_count,
		.zone = listing->zone,
	};
	struct catalog_selection selection = {0};

	if (listing->service == NULL ||
	    !catalog_document_afford(document, listing->service->counts.instances))
		return;
	catalog_select(document->view, listing->service, listing->grant, RIGHTS, &filter,
	               &selection);
	for (size_t i = 0; i < selection.count; i++)
		catalog_document_add(document, selection.rows[i]);
	free((void *)selection.rows);
}

static void
free_listing(struct catalog_document *document)
{
	struct service_listing *listing = (struct service_listing *)document;

	for (unsigned i = 0; i < listing->tag_count; i++)
		free(listing->tags[i]);
	free(listing->zone);
	free(listing);
}

/* ---- /v1/services/NAME ---- */

static void
begin_instances(const struct catalog_document *document, struct json_writer *json)
{
	const struct service_listing *listing = (const struct service_listing *)document;
	const struct catalog_service *service = listing->service;

	json_open(json, NULL, '{');
	json_string(json, "service", listing->name);
	json_number(json, "revision", listing->revision);
	json_bool(json, "stale", listing->is_stale);
	json_bool(json, "brake_holds", service != NULL && catalog_brake_holds(service));
	json_number(json, "malformed", service != NULL ? service->malformed : 0);
	json_open(json, "instances", '[');
}

static void
write_instance(const struct catalog_document *document, const void *row, struct json_writer *json)
{
	(void)document;
	json_instance(json, NULL, row);
}

/* ---- /v1/sd/NAME ---- */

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

/* With "all", the list also has the silent instances that lookups omit. */
static bool
is_kept(const struct service_listing *listing, const struct synod_instance *instance)
{
	return instance_liveness(instance) == LIVENESS_KEPT &&
	       catalog_valid_query(listing->service, NULL).uses_kept;
}

static void
write_target(const struct catalog_document *document, const void *row, struct json_writer *json)
{
	const struct synod_instance *instance = row;
	char address[ADDRESS_TEXT_SIZE];

	json_open(json, NULL, '{');
	json_open(json, "targets", '[');
	json_string(json, NULL, address_text(address, instance->address, instance->port));
	json_close(json, ']');
	json_open(json, "labels", '{');
	add_label(json, "service", ((const struct service_listing *)document)->name);
	add_label(json, "id", instance->id);
	add_label(json, "state", synod_health_name(instance->health));
	if (is_kept((const struct service_listing *)document, instance))
		add_label(json, "kept", "true");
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
begin_targets(const struct catalog_document *document, struct json_writer *json)
{
	(void)document;
	json_open(json, NULL, '[');
}

static void
end_targets(const struct catalog_document *document, struct json_writer *json)
{
	(void)document;
	json_close(json, ']');
}

/* ---- requests ---- */

static const char *
service_name(const struct exchange *exchange)
{
	return exchange->path[0] == '/' ? exchange->path + 1 : exchange->path;
}

static void
read_parameters(const struct exchange *exchange, struct service_listing *listing)
{
	const char *tags[PARAMETERS_MAX], *zone = exchange_parameter(exchange, "zone");

	listing->wants_all = exchange_has(exchange, "all");
	listing->zone = zone != NULL ? check_strdup(zone) : NULL;
	listing->tag_count = exchange_tags(exchange, tags);
	for (unsigned i = 0; i < listing->tag_count; i++)
		listing->tags[i] = check_strdup(tags[i]);
}

static void
on_access(struct exchange *exchange, const struct catalog_access *access, void *type)
{
	const char *name = service_name(exchange);
	const struct catalog_service *service;
	struct service_listing *listing;
	char why[FAILURE_SIZE];

	if (access == NULL)
		return;
	service = catalog_resolve_service(access->view, access->grant, RIGHTS, name);
	if (service == NULL && !catalog_permits(access->grant, RIGHTS, name, NULL)) {
		catalog_explain_denial(access->grant, RIGHTS, name, why, sizeof why);
		exchange_fail(exchange, SYNOD_DENIED, why);
		return;
	}
	listing = check_malloc(sizeof *listing);
	*listing = (struct service_listing){
		.document = {.type = type, .view = access->view},
		.grant = access->grant,
		.service = service,
		.is_stale = catalog_index_is_stale(exchange->user->client.options.catalog),
	};
	if (service != NULL)
		listing->revision =
			service->revision > access->revision ? service->revision : access->revision;
	snprintf(listing->name, sizeof listing->name, "%s", service != NULL ? service->name : name);
	read_parameters(exchange, listing);
	catalog_document_send(exchange, &listing->document);
}

/* These reads are local, so they work without a quorum. */
static void
list_instances(struct exchange *exchange, const struct catalog_document_type *type)
{
	if (naming_check_name(service_name(exchange)) != NULL)
		exchange_fail(exchange, SYNOD_BAD_PATH, "invalid service name");
	else
		catalog_lookup_start(exchange, SYNOD_LOCAL, on_access, (void *)type);
}

void
service_get(struct exchange *exchange)
{
	static const struct catalog_document_type type = {
		.collect = collect_instances,
		.begin = begin_instances,
		.write = write_instance,
		.end = catalog_document_end_list,
		.free = free_listing,
	};

	list_instances(exchange, &type);
}

void
sd_get(struct exchange *exchange)
{
	static const struct catalog_document_type type = {
		.collect = collect_instances,
		.begin = begin_targets,
		.write = write_target,
		.end = end_targets,
		.free = free_listing,
	};

	list_instances(exchange, &type);
}

/* ---- /v1/services ---- */

struct name_listing {
	struct catalog_document document;
	const struct catalog_grant *grant;
	uint64_t revision;
};

static bool
add_service(void *document, const struct catalog_service *service)
{
	return catalog_document_add(document, service);
}

static void
collect_names(struct catalog_document *document)
{
	catalog_each_permitted_service(document->view, ((struct name_listing *)document)->grant,
	                               ACCESS_READ, add_service, document);
}

static int
compare_names(const void *a, const void *b)
{
	return strcmp((*(const struct catalog_service *const *)a)->name,
	              (*(const struct catalog_service *const *)b)->name);
}

static void
begin_names(const struct catalog_document *document, struct json_writer *json)
{
	json_open(json, NULL, '{');
	json_number(json, "revision", ((const struct name_listing *)document)->revision);
	json_open(json, "services", '[');
}

static void
write_name(const struct catalog_document *document, const void *row, struct json_writer *json)
{
	const struct catalog_service *service = row;

	(void)document;
	json_open(json, NULL, '{');
	json_string(json, "name", service->name);
	json_number(json, "instances", service->counts.instances);
	json_close(json, '}');
}

static void
free_names(struct catalog_document *document)
{
	free(document);
}

static void
list_names(struct exchange *exchange, const struct catalog_access *access, void *unused)
{
	static const struct catalog_document_type type = {
		.collect = collect_names,
		.compare = compare_names,
		.begin = begin_names,
		.write = write_name,
		.end = catalog_document_end_list,
		.free = free_names,
	};
	struct name_listing *listing;

	(void)unused;
	if (access == NULL)
		return;
	listing = check_malloc(sizeof *listing);
	*listing = (struct name_listing){.document = {.type = &type, .view = access->view},
	                                 .grant = access->grant,
	                                 .revision = access->revision};
	catalog_document_send(exchange, &listing->document);
}

/* This read has checked the permission, and has waited for the revision that was asked for. */
static void
on_services(void *exchange, const struct synod_result *result)
{
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		exchange_fail(exchange, result->error, result->message);
	else
		catalog_lookup_start(exchange, SYNOD_LOCAL, list_names, NULL);
}

void
services_get(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_read_options options = {.call = {.done = on_services, .context = exchange},
	                                     .limit = 1};
	int error = SYNOD_NO_MEMORY;

	if (!request_read_options(exchange, &options))
		return;
	if (synod != NULL)
		error = synod_list(synod, SERVICES_PATH, &options, NULL);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}
