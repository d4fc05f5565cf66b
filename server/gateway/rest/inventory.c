/*
 * /v1/inventory: services and their records for operators, searched and paged, the most urgent
 * first.  Counts, tags and zones cover only the records that the user may read.
 */
#include <stdlib.h>
#include <string.h>

#include "client/json/instance.h"
#include "server/gateway/catalog/selection.h"
#include "server/gateway/rest/inventory_query.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/protocol/outage.h"

#define NAMES_MAX 50 /* distinct tags, zones or empty services */

/* A service or a record that passes the filters. */
struct match {
	const void *row;
	enum instance_state state;
};

/* Sorted and distinct. */
struct names {
	const char *items[NAMES_MAX];
	size_t count;
};

struct inventory {
	struct inventory_page base;
	struct match *matches; /* by name */
	size_t match_count, match_capacity;
	struct totals {
		struct instance_counts found; /* by the filters other than the state */
		/* The others cover all services, whatever the filters say. */
		struct instance_counts counts;
		size_t services, failing;
		struct names empty;
	} totals;
};

/* ---- the summary of a service ---- */

/* The first record in the most urgent state. */
struct most_urgent {
	const struct catalog_instance *entry;
	enum instance_state state;
};

struct summary {
	const struct inventory *inventory;
	struct instance_counts counts, found;
	struct most_urgent worst, match;
	size_t matching, failing;
	bool is_protected;
	/* Only write_summary() wants these.  Otherwise the pointers are NULL. */
	const struct catalog_service *service;
	struct names *tags, *zones;
	struct lookup_counts lookups;
};

static void
names_add(struct names *names, const char *name)
{
	size_t at = 0;

	if (name[0] == '\0' || names->count == NAMES_MAX)
		return;
	while (at < names->count && strcmp(names->items[at], name) < 0)
		at++;
	if (at < names->count && strcmp(names->items[at], name) == 0)
		return;
	for (size_t i = names->count++; i > at; i--)
		names->items[i] = names->items[i - 1];
	names->items[at] = name;
}

static void
names_write(struct json_writer *json, const char *key, const struct names *names)
{
	json_open(json, key, '[');
	for (size_t i = 0; i < names->count; i++)
		json_string(json, NULL, names->items[i]);
	json_close(json, ']');
}

static void
add_details(struct summary *summary, const struct synod_instance *instance,
            struct instance_status status)
{
	for (size_t i = 0; i < instance->tag_count; i++)
		names_add(summary->tags, instance->tags[i]);
	names_add(summary->zones, instance->zone);
	summary->is_protected |= status.is_kept;
}

static void
keep_most_urgent(struct most_urgent *kept, const struct catalog_instance *entry,
                 struct instance_status status)
{
	if (kept->entry == NULL || status_column(status) < kept->state)
		*kept = (struct most_urgent){entry, status_column(status)};
}

static bool
add_to_summary(void *context, const struct catalog_instance *entry)
{
	struct summary *summary = context;
	const struct inventory_page *page = &summary->inventory->base;
	struct instance_status status = entry_status(entry);

	if (!catalog_permits_instance(page->grant, ACCESS_READ, entry))
		return true;
	instance_counts_add(&summary->counts, status);
	summary->failing += entry_is_failing(entry);
	keep_most_urgent(&summary->worst, entry, status);
	if (summary->service != NULL)
		summary->lookups.by_status[catalog_lookup_status(page->document.view,
		                                                 summary->service, entry)]++;
	if (summary->tags != NULL && entry->is_well_formed)
		add_details(summary, &entry->instance, status);
	if (page->name != NULL || !inventory_query_finds(&page->query, entry->service, entry))
		return true;
	instance_counts_add(&summary->found, status);
	if (inventory_query_wants(&page->query, status)) {
		summary->matching++;
		keep_most_urgent(&summary->match, entry, status);
	}
	return true;
}

static bool
is_empty(const struct catalog_service *service)
{
	return service == NULL || service->counts.healthy + service->counts.kept == 0;
}

/* Write the fields that describe the service NAME as a whole.  It need not exist. */
static void
write_summary(const struct inventory *inventory, const char *name, struct json_writer *json)
{
	const struct catalog_service *service =
		catalog_get_service(inventory->base.document.view, name);
	struct names tags = {0}, zones = {0};
	struct summary summary = {
		.inventory = inventory, .service = service, .tags = &tags, .zones = &zones};

	if (service != NULL) {
		catalog_each_instance(inventory->base.document.view, name, add_to_summary,
		                      &summary);
		summary.is_protected |=
			service->is_brake_set
				? catalog_brake_holds(service)
				: outage_holds((struct outage_census){service->counts.healthy,
		                                                      service->counts.kept});
	}
	json_string(json, "name", name);
	instance_counts_write(json, &summary.counts);
	json_lookup_counts(json, &summary.lookups);
	json_bool(json, "protected", summary.is_protected);
	json_bool(json, "uses_silent",
	          service != NULL && service->counts.kept > 0 && service->uses_kept);
	names_write(json, "tags", &tags);
	names_write(json, "zones", &zones);
	json_bool(json, "empty", is_empty(service));
	if (summary.worst.entry != NULL && summary.worst.state != INSTANCE_PASSING)
		instance_state_write(json, "worst", inventory->base.document.view,
		                     inventory->base.grant, summary.worst.entry);
	if (summary.match.entry == NULL)
		return;
	json_number(json, "matching", summary.matching);
	instance_state_write(json, "match", inventory->base.document.view, inventory->base.grant,
	                     summary.match.entry);
}

/* ---- pages ---- */

static void
add_match(struct inventory *inventory, const void *row, enum instance_state state)
{
	ARRAY_RESERVE(inventory->matches, inventory->match_capacity, inventory->match_count + 1);
	inventory->matches[inventory->match_count++] = (struct match){row, state};
}

/* Add the requested page of the matches, ordered by state and then by name. */
static void
add_page(struct inventory *inventory)
{
	uint64_t index = 0;

	for (unsigned state = 0; state < INSTANCE_STATES; state++)
		for (size_t i = 0; i < inventory->match_count; i++)
			if (inventory->matches[i].state == state &&
			    inventory_query_includes(&inventory->base.query, index++))
				catalog_document_add(&inventory->base.document,
				                     inventory->matches[i].row);
}

static void
begin_page(const struct inventory *inventory, struct json_writer *json)
{
	inventory_page_begin(&inventory->base, inventory->match_count, json);
	json_open(json, "found", '{');
	instance_counts_write(json, &inventory->totals.found);
	json_close(json, '}');
}

static void
free_inventory(struct catalog_document *document)
{
	struct inventory *inventory = (struct inventory *)document;

	free(inventory->matches);
	inventory_page_free(&inventory->base);
}

/* ---- all services ---- */

static void
add_counts(struct instance_counts *sum, const struct instance_counts *counts)
{
	for (unsigned state = 0; state < INSTANCE_STATES; state++) {
		sum->all[state] += counts->all[state];
		sum->silent[state] += counts->silent[state];
	}
}

static bool
collect_service(void *context, const struct catalog_service *service)
{
	struct inventory *inventory = context;
	struct summary summary = {.inventory = inventory, .worst.state = INSTANCE_PASSING};

	if (!catalog_document_afford(&inventory->base.document, service->counts.instances + 1))
		return false;
	catalog_each_instance(inventory->base.document.view, service->name, add_to_summary,
	                      &summary);
	inventory->totals.services++;
	inventory->totals.failing += summary.failing;
	add_counts(&inventory->totals.counts, &summary.counts);
	add_counts(&inventory->totals.found, &summary.found);
	if (is_empty(service))
		names_add(&inventory->totals.empty, service->name);
	if (summary.worst.entry != NULL
	            ? summary.matching > 0
	            : inventory_query_matches_empty(&inventory->base.query, service->name))
		add_match(inventory, service, summary.worst.state);
	return true;
}

static void
collect_services(struct catalog_document *document)
{
	struct inventory *inventory = (struct inventory *)document;

	inventory->match_count = 0;
	inventory->totals = (struct totals){0};
	catalog_each_permitted_service(document->view, inventory->base.grant, ACCESS_READ,
	                               collect_service, inventory);
	add_page(inventory);
}

static void
begin_services(const struct catalog_document *document, struct json_writer *json)
{
	const struct inventory *inventory = (const struct inventory *)document;

	begin_page(inventory, json);
	json_number(json, "total", inventory->totals.services);
	instance_counts_write(json, &inventory->totals.counts);
	json_number(json, "failing", inventory->totals.failing);
	names_write(json, "empty_services", &inventory->totals.empty);
	json_open(json, "services", '[');
}

static void
write_service(const struct catalog_document *document, const void *row, struct json_writer *json)
{
	const struct catalog_service *service = row;

	json_open(json, NULL, '{');
	write_summary((const struct inventory *)document, service->name, json);
	json_close(json, '}');
}

static const struct catalog_document_type services_type = {
	.collect = collect_services,
	.begin = begin_services,
	.write = write_service,
	.end = catalog_document_end_list,
	.free = free_inventory,
};

/* ---- one service ---- */

static bool
collect_record(void *context, const struct catalog_instance *entry)
{
	struct inventory *inventory = context;
	struct instance_status status = entry_status(entry);

	if (!catalog_permits_instance(inventory->base.grant, ACCESS_READ, entry) ||
	    !inventory_query_finds(&inventory->base.query, "", entry))
		return true;
	instance_counts_add(&inventory->totals.found, status);
	if (inventory_query_wants(&inventory->base.query, status))
		add_match(inventory, entry, status_column(status));
	return true;
}

static void
collect_records(struct catalog_document *document)
{
	struct inventory *inventory = (struct inventory *)document;
	const struct catalog_service *service =
		catalog_get_service(document->view, inventory->base.name);

	inventory->match_count = 0;
	inventory->totals = (struct totals){0};
	if (service == NULL || !catalog_document_afford(document, service->counts.instances))
		return;
	catalog_each_instance(document->view, service->name, collect_record, inventory);
	add_page(inventory);
}

static void
begin_records(const struct catalog_document *document, struct json_writer *json)
{
	const struct inventory *inventory = (const struct inventory *)document;

	begin_page(inventory, json);
	json_open(json, "service", '{');
	write_summary(inventory, inventory->base.name, json);
	json_close(json, '}');
	json_open(json, "records", '[');
}

static void
write_record(const struct catalog_document *document, const void *row, struct json_writer *json)
{
	instance_state_write(json, NULL, document->view,
	                     ((const struct inventory_page *)document)->grant, row);
}

static const struct catalog_document_type records_type = {
	.collect = collect_records,
	.begin = begin_records,
	.write = write_record,
	.end = catalog_document_end_list,
	.free = free_inventory,
};

/* ---- requests ---- */

static bool
admit(struct exchange *exchange, struct inventory_page *page)
{
	char why[FAILURE_SIZE];

	if (page->name != NULL ? catalog_permits(page->grant, ACCESS_READ, page->name, NULL)
	                       : catalog_permits_some(page->grant, ACCESS_READ))
		return true;
	catalog_explain_denial(page->grant, ACCESS_READ, page->name, why, sizeof why);
	exchange_fail(exchange, SYNOD_DENIED, why);
	return false;
}

static void
start(struct exchange *exchange, const char *name)
{
	struct inventory *inventory = check_calloc(1, sizeof *inventory);

	inventory->base.document.type = name != NULL ? &records_type : &services_type;
	inventory->base.admit = admit;
	inventory_page_send(exchange, &inventory->base, name);
}

void
inventory_get(struct exchange *exchange)
{
	start(exchange, NULL);
}

void
inventory_service_get(struct exchange *exchange)
{
	const char *name = exchange->path + (exchange->path[0] == '/');

	if (strchr(name, '/') != NULL)
		exchange_fail(exchange, SYNOD_BAD_PATH, "the name of a service cannot contain '/'");
	else
		start(exchange, name);
}
