/* Orders, filters and writes the rows of listings. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/consul/catalog/json.h"
#include "server/gateway/consul/catalog/listing.h"
#include "shared/base/array.h"

#define LISTING(document) ((const struct consul_listing *)(document))
#define ROW(pointer)      (*(const void *const *)(pointer))

/* ---- orders ---- */

static int
compare_names(const void *a, const void *b)
{
	return strcmp(ROW(a), ROW(b));
}

static int
compare_places(const struct catalog_instance *a, const char *a_id, const struct catalog_instance *b,
               const char *b_id)
{
	int order = strcasecmp(a->node, b->node);

	if (order == 0)
		order = strcasecmp(a_id, b_id);
	if (order == 0)
		order = strcmp(a_id, b_id);
	if (order == 0)
		order = strcmp(a->service, b->service);
	return order != 0 ? order : strcmp(a->instance.id, b->instance.id);
}

static int
compare_instances(const void *left, const void *right)
{
	const struct catalog_instance *a = ROW(left), *b = ROW(right);

	return compare_places(a, a->consul_id, b, b->consul_id);
}

static int
compare_checks(const void *left, const void *right)
{
	const struct catalog_check *a = ROW(left), *b = ROW(right);

	return compare_places(a->owner, a->id, b->owner, b->id);
}

/* ---- rows ---- */

static struct consul_row
row_of(const struct consul_listing *listing, const void *entry)
{
	enum filter_subject subject = consul_listing_subject(listing->kind);
	struct consul_row row = {
		.subject = subject,
		.is_agent_form = listing->kind == LISTING_AGENT_SERVICES ||
	                         listing->kind == LISTING_AGENT_CHECKS,
		.view = listing->document.view,
		.grant = listing->grant,
		.datacenter = listing->datacenter,
		.instance = subject != FILTER_CHECK ? entry : NULL,
		.check = subject == FILTER_CHECK ? entry : NULL,
	};

	if (listing->kind == LISTING_NODES)
		row.node = consul_node_of_witness(row.view, row.grant, entry);
	return row;
}

static bool
passes_filter(const struct catalog_document *document, const void *row)
{
	const struct consul_listing *listing = LISTING(document);

	return listing->filter == NULL || consul_row_matches(row_of(listing, row), listing->filter);
}

static void
write_row(const struct catalog_document *document, const void *row, struct json_writer *json)
{
	const struct consul_listing *listing = LISTING(document);
	const char *key = NULL;

	if (listing->kind == LISTING_NODE || listing->kind == LISTING_AGENT_SERVICES)
		key = ((const struct catalog_instance *)row)->consul_id;
	if (listing->kind == LISTING_AGENT_CHECKS)
		key = ((const struct catalog_check *)row)->id;
	consul_write_row(json, key, row_of(listing, row));
}

/* ---- /v1/catalog/services ---- */

/* The name and the tags of one service, from the instances that the listing selects. */
struct summary {
	const struct consul_listing *listing;
	const char *name; /* NULL: no instance is selected */
	const char **tags;
	size_t count, capacity;
};

static bool
add_tag(void *context, const char *tag)
{
	struct summary *summary = context;

	ARRAY_RESERVE(summary->tags, summary->capacity, summary->count + 1);
	summary->tags[summary->count++] = tag;
	return true;
}

static bool
take_name(void *context, const struct catalog_instance *instance)
{
	if (instance->is_listed)
		((struct summary *)context)->name = instance->consul_service;
	return !instance->is_listed;
}

static bool
summarize(void *context, const struct catalog_instance *instance)
{
	struct summary *summary = context;

	if (!consul_listing_selects(summary->listing, instance))
		return true;
	take_name(summary, instance);
	for (size_t i = 0; i < instance->consul_tag_count; i++)
		add_tag(summary, instance->consul_tags[i]);
	return true;
}

/* This frees the tags. */
static void
write_tags(struct summary *summary, struct json_writer *json)
{
	if (summary->name == NULL)
		return;
	if (summary->count > 1)
		qsort((void *)summary->tags, summary->count, sizeof *summary->tags, compare_names);
	json_open(json, summary->name, '[');
	for (size_t i = 0; i < summary->count; i++)
		if (i == 0 || strcmp(summary->tags[i - 1], summary->tags[i]) != 0)
			json_string(json, NULL, summary->tags[i]);
	json_close(json, ']');
	free((void *)summary->tags);
}

static void
write_summary(const struct catalog_document *document, const void *name, struct json_writer *json)
{
	const struct catalog_members *members = catalog_view_members(document->view);
	const struct catalog_service *service = catalog_get_service(document->view, name);
	struct summary summary = {.listing = LISTING(document)};

	if (consul_listing_needs_instances(summary.listing, name)) {
		catalog_each_instance(document->view, name, summarize, &summary);
	} else if (service != NULL) {
		catalog_each_instance(document->view, name, take_name, &summary);
		catalog_each_tag(service, add_tag, &summary);
	}
	for (size_t i = 0; strcmp(name, MEMBERS_SERVICE) == 0 && i < members->count; i++)
		summarize(&summary, members->rows[i].service);
	write_tags(&summary, json);
}

/* With a filter the rows are instances at first, sorted by service. */
static int
compare_services(const void *a, const void *b)
{
	return strcmp(((const struct catalog_instance *)ROW(a))->service,
	              ((const struct catalog_instance *)ROW(b))->service);
}

/* Move the instances to `given`, and make each row the position of a service's first one there. */
static void
group_by_service(struct catalog_document *document)
{
	struct consul_listing *listing = (struct consul_listing *)document;

	consul_listing_give(listing, document->rows, document->count);
	document->count = 0;
	for (size_t i = 0; i < listing->given_count; i++)
		if (i == 0 || compare_services(&listing->given[i - 1], &listing->given[i]) != 0)
			document->rows[document->count++] = (const void *)&listing->given[i];
}

static void
write_group(const struct catalog_document *document, const void *first, struct json_writer *json)
{
	struct summary summary = {.listing = LISTING(document)};

	for (const void *const *row = (const void *const *)first;
	     *row != NULL && compare_services(first, (const void *)row) == 0; row++)
		summarize(&summary, *row);
	write_tags(&summary, json);
}

/* ---- what surrounds the rows ---- */

static void
begin_array(const struct catalog_document *document, struct json_writer *json)
{
	(void)document;
	json_open(json, NULL, '[');
}

static void
end_array(const struct catalog_document *document, struct json_writer *json)
{
	(void)document;
	json_close(json, ']');
}

static void
begin_object(const struct catalog_document *document, struct json_writer *json)
{
	(void)document;
	json_open(json, NULL, '{');
}

static void
end_object(const struct catalog_document *document, struct json_writer *json)
{
	(void)document;
	json_close(json, '}');
}

static void
begin_node(const struct catalog_document *document, struct json_writer *json)
{
	const struct consul_listing *listing = LISTING(document);
	bool is_map = listing->kind == LISTING_NODE;
	struct consul_node node;

	if (listing->node == NULL) {
		json_raw(json, NULL,
		         slice_of(is_map ? "null" : "{\"Node\":null,\"Services\":null}"));
		return;
	}
	node = consul_node_of(document->view, listing->grant, listing->node);
	json_open(json, NULL, '{');
	consul_write_node(json, "Node", &node, listing->datacenter);
	if (is_map || document->count > 0)
		json_open(json, "Services", is_map ? '{' : '[');
	else
		json_string(json, "Services", NULL);
}

static void
end_node(const struct catalog_document *document, struct json_writer *json)
{
	bool is_map = LISTING(document)->kind == LISTING_NODE;

	if (LISTING(document)->node == NULL)
		return;
	if (is_map || document->count > 0)
		json_close(json, is_map ? '}' : ']');
	json_close(json, '}');
}

/* ---- listings ---- */

static void
collect_given(struct catalog_document *document)
{
	const struct consul_listing *listing = LISTING(document);

	for (size_t i = 0; i < listing->given_count; i++)
		if (!catalog_document_add(document, listing->given[i]))
			return;
}

static void
free_document(struct catalog_document *document)
{
	consul_listing_free((struct consul_listing *)document);
}

#define TYPE(collect, compare, shape, write, accepts, regroup)                                     \
	{                                                                                          \
		collect, compare, begin_##shape, write, end_##shape, free_document, accepts,       \
			regroup, NULL                                                              \
	}
#define KIND(subject, collect, compare, shape)                                                     \
	{                                                                                          \
		subject, TYPE(collect, compare, shape, write_row, passes_filter, NULL)             \
	}

static const struct catalog_document_type filtered_services =
	TYPE(consul_collect_all_instances, compare_services, object, write_group, passes_filter,
             group_by_service);

static const struct {
	enum filter_subject subject;
	struct catalog_document_type type;
} kinds[] = {
	[LISTING_SERVICES] = {FILTER_CATALOG_SERVICE, TYPE(consul_collect_services, compare_names,
                                                           object, write_summary, NULL, NULL)},
	[LISTING_SERVICE] =
		KIND(FILTER_CATALOG_SERVICE, consul_collect_instances, compare_instances, array),
	[LISTING_NODES] = KIND(FILTER_NODE, consul_collect_nodes, compare_instances, array),
	[LISTING_NODE] =
		KIND(FILTER_SERVICE, consul_collect_node_instances, compare_instances, node),
	[LISTING_NODE_SERVICES] =
		KIND(FILTER_SERVICE, consul_collect_node_instances, compare_instances, node),
	[LISTING_HEALTH] = KIND(FILTER_HEALTH, consul_collect_instances, compare_instances, array),
	[LISTING_SERVICE_CHECKS] =
		KIND(FILTER_CHECK, consul_collect_instances, compare_checks, array),
	[LISTING_NODE_CHECKS] =
		KIND(FILTER_CHECK, consul_collect_node_checks, compare_checks, array),
	[LISTING_STATE] = KIND(FILTER_CHECK, consul_collect_state, compare_checks, array),
	[LISTING_AGENT_SERVICES] = KIND(FILTER_SERVICE, collect_given, NULL, object),
	[LISTING_AGENT_CHECKS] = KIND(FILTER_CHECK, collect_given, NULL, object),
};

enum filter_subject
consul_listing_subject(enum listing_kind kind)
{
	return kinds[kind].subject;
}

const struct catalog_document_type *
consul_listing_type(enum listing_kind kind, bool has_filter)
{
	return kind == LISTING_SERVICES && has_filter ? &filtered_services : &kinds[kind].type;
}
