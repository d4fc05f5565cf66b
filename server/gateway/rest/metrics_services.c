/*
 * /metrics/services: the instances of each service that the user may read, in OpenMetrics format.
 *
 * These series describe the ensemble, and are the same on every member.  They have their own path
 * because they need a quorum, whereas a member's own metrics matter most when it has none.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/service_tally.h"
#include "server/gateway/catalog/document.h"
#include "server/gateway/catalog/request.h"
#include "server/gateway/catalog/selection.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/protocol/lost_service.h"

struct service_metrics {
	const struct catalog_service *service;
	struct lookup_counts lookups;
	bool is_down;
};

enum family {
	FAMILY_DOWN,
	FAMILY_USABLE,
	FAMILY_INSTANCES,
	FAMILIES
};

static const struct {
	const char *name, *help;
} families[FAMILIES] = {
	[FAMILY_DOWN] = {"service_down", "1 if the service has no healthy instance, and was not "
                                         "shut down in order."},
	[FAMILY_USABLE] = {"service_usable_instances",
                           "Number of instances that a lookup returns."},
	[FAMILY_INSTANCES] = {"service_instances", "Number of instances, by whether lookups return "
                                                   "them and why not. Zero is omitted."},
};

/* The format wants the samples of a family together, so each service has a row in each. */
struct row {
	enum family family;
	const struct service_metrics *metrics; /* nullptr: the family's metadata */
};

struct scrape {
	struct catalog_document document;
	const struct catalog_grant *grant;
	struct service_metrics *services; /* at most SERVICES_MONITORED_MAX */
	size_t count, capacity;
	size_t total;       /* including the services beyond that limit */
	size_t replaceable; /* the services before this index are all down */
	struct row *rows;
};

/* ---- counting ---- */

struct census {
	const struct scrape *scrape;
	struct service_metrics metrics;
	struct service_counts counts;
};

static bool
count_instance(void *context, const struct catalog_instance *entry)
{
	struct census *census = context;
	const struct catalog_view *view = census->scrape->document.view;
	enum lookup_status status;

	if (!catalog_permits_instance(census->scrape->grant, ACCESS_READ, entry))
		return true;
	status = catalog_lookup_status(view, census->metrics.service, entry);
	census->metrics.lookups.by_status[status]++;
	census->counts.instances++;
	census->counts.healthy += status == LOOKUP_RETURNED || status == LOOKUP_UNRESOLVABLE;
	return true;
}

/* Beyond the limit, a service that is down takes the place of one that is not. */
static void
keep(struct scrape *scrape, const struct service_metrics *metrics)
{
	scrape->total++;
	if (scrape->count < SERVICES_MONITORED_MAX) {
		ARRAY_RESERVE(scrape->services, scrape->capacity, scrape->count + 1);
		scrape->services[scrape->count++] = *metrics;
		return;
	}
	while (scrape->replaceable < scrape->count && scrape->services[scrape->replaceable].is_down)
		scrape->replaceable++;
	if (metrics->is_down && scrape->replaceable < scrape->count)
		scrape->services[scrape->replaceable] = *metrics;
}

static bool
count_service(void *context, const struct catalog_service *service)
{
	struct scrape *scrape = context;
	struct census census = {.scrape = scrape, .metrics.service = service};
	/* The mark may be about an instance that the user could not read. */
	bool is_lost = service->is_lost && service->counts.instances == 0 &&
	               catalog_permits_all(scrape->grant, ACCESS_READ, service->name);

	if (!catalog_document_afford(&scrape->document, service->counts.instances + 1))
		return false;
	catalog_each_instance(scrape->document.view, service->name, count_instance, &census);
	census.metrics.is_down = service_is_down(census.counts, is_lost);
	keep(scrape, &census.metrics);
	return true;
}

static void
collect(struct catalog_document *document)
{
	struct scrape *scrape = (struct scrape *)document;
	struct row *row;

	scrape->count = scrape->total = scrape->replaceable = 0;
	catalog_each_permitted_service(document->view, scrape->grant, ACCESS_READ, count_service,
	                               scrape);
	free(scrape->rows);
	row = scrape->rows = check_calloc(FAMILIES * (scrape->count + 1), sizeof *row);
	for (enum family family = 0; family < FAMILIES; family++)
		for (size_t i = 0; i <= scrape->count; i++, row++) {
			*row = (struct row){family, i > 0 ? &scrape->services[i - 1] : nullptr};
			catalog_document_add(document, row);
		}
}

/* ---- writing ---- */

static void
begin(const struct catalog_document *document, struct json_writer *json)
{
	metrics_add(&json->text, "services", "gauge", "Number of services that the user may read.",
	            (double)((const struct scrape *)document)->total);
	metrics_add(&json->text, "services_max", "gauge",
	            "Number of services beyond which some are not monitored.",
	            SERVICES_MONITORED_MAX);
}

/* LOOKUP is the value of a second label, or nullptr. */
static void
add_sample(struct buffer *text, const struct row *row, const char *lookup, size_t value)
{
	char part[80];

	snprintf(part, sizeof part, "synod_%s{service=\"", families[row->family].name);
	buffer_append(text, part, strlen(part));
	metrics_add_escaped(text, row->metrics->service->name);
	snprintf(part, sizeof part, "%s%s\"} %zu\n", lookup != nullptr ? "\",lookup=\"" : "",
	         lookup != nullptr ? lookup : "", value);
	buffer_append(text, part, strlen(part));
}

static void
write_row(const struct catalog_document *, const void *item, struct json_writer *json)
{
	const struct row *row = item;
	const struct service_metrics *metrics = row->metrics;

	if (metrics == nullptr)
		metrics_add_metadata(&json->text, families[row->family].name, "gauge",
		                     families[row->family].help);
	else if (row->family == FAMILY_DOWN)
		add_sample(&json->text, row, nullptr, metrics->is_down);
	else if (row->family == FAMILY_USABLE)
		add_sample(&json->text, row, nullptr, lookup_counts_returned(&metrics->lookups));
	else
		for (enum lookup_status status = 0; status < LOOKUP_STATUSES; status++)
			if (metrics->lookups.by_status[status] > 0)
				add_sample(&json->text, row, lookup_status_name(status),
				           metrics->lookups.by_status[status]);
}

static void
end(const struct catalog_document *, struct json_writer *json)
{
	buffer_append(&json->text, "# EOF", strlen("# EOF"));
}

/* ---- requests ---- */

static void
free_scrape(struct catalog_document *document)
{
	struct scrape *scrape = (struct scrape *)document;

	free(scrape->rows);
	free(scrape->services);
	free(scrape);
}

/* A scraper without any permission gets an error, because an empty response would look healthy. */
static void
on_access(struct exchange *exchange, const struct catalog_access *access, void *)
{
	static const struct catalog_document_type type = {
		.content_type = METRICS_TYPE,
		.collect = collect,
		.begin = begin,
		.write = write_row,
		.end = end,
		.free = free_scrape,
	};
	struct scrape *scrape;
	char why[FAILURE_SIZE];

	if (access == nullptr)
		return;
	if (!catalog_permits_some(access->grant, ACCESS_READ)) {
		catalog_explain_denial(access->grant, ACCESS_READ, nullptr, why, sizeof why);
		exchange_fail(exchange, SYNOD_DENIED, why);
		return;
	}
	scrape = check_malloc(sizeof *scrape);
	*scrape = (struct scrape){.document = {.type = &type, .view = access->view},
	                          .grant = access->grant};
	catalog_document_send(exchange, &scrape->document);
}

void
metrics_services_get(struct exchange *exchange)
{
	catalog_request_start(exchange, SYNOD_LINEARIZABLE, on_access, nullptr);
}
