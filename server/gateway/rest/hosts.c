/*
 * /v1/hosts: hosts and their instances for operators, searched and paged, the most urgent first.
 *
 * As in Consul's API, a user sees a host with any instance that the user may read, or with its
 * record.  Counts cover only those instances.
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/json/instance.h"
#include "server/gateway/catalog/hosts.h"
#include "server/gateway/consul_format/record_format.h"
#include "server/gateway/rest/inventory_query.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"

#define SERVICES_MAX 20 /* names in the summary of a host */

/* The values of urgency_of(), the most urgent first. */
static const char *const states[] = {"dead",     "critical", "unknown", "warning",
                                     "starting", "draining", "failing", "passing"};

#define STATE_COUNT (sizeof states / sizeof states[0])

struct host_page {
	struct inventory_page base;
	struct host_list list;
	const struct host *host; /* the requested one, or NULL */
	size_t total, matching;
};

/* ---- building the list ---- */

static bool
add_node(void *context, const struct catalog_node *node)
{
	struct host_page *page = context;

	if (node->record != NULL && !catalog_acl_hides(page->base.grant, node->record))
		host_list_add_node(&page->list, node->record->node, node->record->record);
	return catalog_document_afford(&page->base.document, 1);
}

static bool
add_instance(void *context, const struct catalog_instance *entry)
{
	struct host_page *page = context;

	if (!entry->is_node && entry->is_listed &&
	    catalog_permits_instance(page->base.grant, ACCESS_READ, entry))
		catalog_list_instance(page->base.document.view, entry, &page->list);
	return catalog_document_afford(&page->base.document, 1);
}

static bool
add_candidate(void *document, const struct catalog_instance *entry)
{
	catalog_document_add(document, entry);
	return true;
}

static int
compare_entries(const void *left, const void *right)
{
	const struct catalog_instance *a = *(const struct catalog_instance *const *)left;
	const struct catalog_instance *b = *(const struct catalog_instance *const *)right;
	int order = strcmp(a->service, b->service);

	return order != 0 ? order : strcmp(a->instance.id, b->instance.id);
}

/* Add the instances of the requested host, in the order that they have among all instances. */
static void
add_requested_host(struct host_page *page)
{
	struct catalog_document *document = &page->base.document;
	const struct catalog_node *node = catalog_get_node(document->view, page->base.name);

	if (node != NULL)
		add_node(page, node);
	catalog_each_on_host(document->view, page->base.name, add_candidate, document);
	if (document->count > 1)
		qsort((void *)document->rows, document->count, sizeof *document->rows,
		      compare_entries);
	for (size_t i = 0; i < document->count; i++)
		if (i == 0 || document->rows[i] != document->rows[i - 1])
			add_instance(page, document->rows[i]);
	document->count = 0;
}

/* With a requested host, only that one is complete.  Returns false if the work must be repeated on
 * the worker. */
static bool
build_list(struct host_page *page)
{
	host_list_fini(&page->list);
	page->host = NULL;
	page->total = page->matching = 0;
	catalog_list_members(page->base.document.view, &page->list);
	if (page->base.name != NULL) {
		add_requested_host(page);
	} else {
		catalog_each_node(page->base.document.view, add_node, page);
		catalog_each_instance(page->base.document.view, NULL, add_instance, page);
	}
	CHECK(!page->list.has_failed);
	if (page->base.document.is_over_budget)
		return false;
	host_list_sort(&page->list);
	return true;
}

static bool
may_read_node(const struct host_page *page, const struct host *host)
{
	char name[CONSUL_NAME_SIZE];

	consul_node_record_name(host->identity.name, name);
	return catalog_permits(page->base.grant, ACCESS_READ, CONSUL_NODES_DIRECTORY, name);
}

static bool
is_visible(const struct host_page *page, const struct host *host)
{
	return host->instance_count > 0 || may_read_node(page, host);
}

static const struct catalog_instance *
entry_of(const struct host_page *page, const struct host_instance *item)
{
	return catalog_get_instance(page->base.document.view, item->service,
	                            item->record->instance.id);
}

/* ---- writing ---- */

/* The instances of a service are adjacent. */
static void
write_services(struct json_writer *json, const struct host *host)
{
	json_open(json, "services", '[');
	for (size_t i = 0, count = 0; i < host->instance_count && count < SERVICES_MAX; i++) {
		if (i > 0 &&
		    strcmp(host->instances[i]->service, host->instances[i - 1]->service) == 0)
			continue;
		json_string(json, NULL, host->instances[i]->service);
		count++;
	}
	json_close(json, ']');
}

static void
write_summary(const struct host_page *page, const char *key, const struct host *host,
              struct json_writer *json)
{
	struct instance_counts counts = {0};
	char name[CONSUL_NAME_SIZE], path[SERVICE_PATH_SIZE];

	for (size_t i = 0; i < host->instance_count; i++)
		instance_counts_add(&counts, entry_status(entry_of(page, host->instances[i])));
	consul_node_record_name(host->identity.name, name);
	record_path(path, CONSUL_NODES_DIRECTORY, name);
	json_open(json, key, '{');
	json_string(json, "host", host->identity.name);
	json_string(json, "address", host->identity.address);
	json_bool(json, "member", host->identity.is_member);
	json_bool(json, "agent", host_has_agent(host));
	json_string(json, "state", host_state_name(host));
	json_bool(json, "dead", host_is_dead(host));
	json_string(json, "reason", host_reason(host));
	json_string(json, "path", path);
	instance_counts_write(json, &counts);
	write_services(json, host);
	json_close(json, '}');
}

static void
free_page(struct catalog_document *document)
{
	struct host_page *page = (struct host_page *)document;

	host_list_fini(&page->list);
	inventory_page_free(&page->base);
}

static void
add_match(struct host_page *page, const void *row)
{
	if (inventory_query_includes(&page->base.query, page->matching++))
		catalog_document_add(&page->base.document, row);
}

/* ---- all hosts ---- */

static bool
has_instance_in_state(const struct host_page *page, const struct host *host, const char *word)
{
	unsigned wanted = 1U << INSTANCE_SUSPECT;

	if (strcasecmp(word, "silent") != 0 && !instance_states_parse(word, &wanted))
		return false;
	for (size_t i = 0; i < host->instance_count; i++) {
		enum instance_state state =
			status_column(entry_status(entry_of(page, host->instances[i])));

		/* "draining" and "passing" select hosts by their own state. */
		if (state < INSTANCE_DRAINING && (wanted & 1U << state) != 0)
			return true;
	}
	return false;
}

static bool
host_contains(const struct host *host, const char *word)
{
	bool is_found = strcasestr(host->identity.name, word) != NULL ||
	                strcasestr(host->identity.address, word) != NULL ||
	                strcasestr(host_reason(host), word) != NULL ||
	                strcasecmp(host_state_name(host), word) == 0;

	for (size_t i = 0; i < host->instance_count && !is_found; i++)
		is_found = strcasestr(host->instances[i]->service, word) != NULL;
	return is_found;
}

static bool
host_matches(const struct host_page *page, const struct host *host)
{
	for (unsigned i = 0; i < page->base.query.word_count; i++)
		if (!host_contains(host, page->base.query.words[i]) &&
		    !has_instance_in_state(page, host, page->base.query.words[i]))
			return false;
	return true;
}

/* Return the state of HOST, or "failing" if it passes but one of its instances does not. */
static const char *
urgency_of(const struct host_page *page, const struct host *host)
{
	const char *state = host_state_name(host);

	for (size_t i = 0; i < host->instance_count && strcmp(state, "passing") == 0; i++)
		if (entry_is_failing(entry_of(page, host->instances[i])))
			return "failing";
	return state;
}

static void
collect_hosts(struct catalog_document *document)
{
	struct host_page *page = (struct host_page *)document;
	const char **urgencies;

	if (!build_list(page))
		return;
	urgencies = (const char **)check_calloc(page->list.count + 1, sizeof *urgencies);
	for (size_t i = 0; i < page->list.count; i++)
		urgencies[i] = urgency_of(page, page->list.hosts[i]);
	for (size_t state = 0; state < STATE_COUNT; state++) {
		for (size_t i = 0; i < page->list.count; i++) {
			const struct host *host = page->list.hosts[i];

			if (strcmp(urgencies[i], states[state]) != 0 || !is_visible(page, host))
				continue;
			page->total++;
			if (host_matches(page, host))
				add_match(page, host);
		}
	}
	free((void *)urgencies);
}

static void
begin_hosts(const struct catalog_document *document, struct json_writer *json)
{
	const struct host_page *page = (const struct host_page *)document;

	inventory_page_begin(&page->base, page->matching, json);
	json_number(json, "total", page->total);
	json_open(json, "hosts", '[');
}

static void
write_host(const struct catalog_document *document, const void *row, struct json_writer *json)
{
	write_summary((const struct host_page *)document, NULL, row, json);
}

static const struct catalog_document_type hosts_type = {
	.collect = collect_hosts,
	.begin = begin_hosts,
	.write = write_host,
	.end = catalog_document_end_list,
	.free = free_page,
};

/* ---- one host ---- */

static void
collect_instances(struct catalog_document *document)
{
	struct host_page *page = (struct host_page *)document;
	const struct host *host =
		build_list(page) ? host_list_find(&page->list, page->base.name) : NULL;

	if (host == NULL || !is_visible(page, host))
		return;
	page->host = host;
	for (unsigned state = 0; state < INSTANCE_STATES; state++) {
		for (size_t i = 0; i < host->instance_count; i++) {
			const struct catalog_instance *entry = entry_of(page, host->instances[i]);

			if (status_column(entry_status(entry)) == state &&
			    inventory_query_finds(&page->base.query, entry->service, entry))
				add_match(page, entry);
		}
	}
}

static void
begin_instances(const struct catalog_document *document, struct json_writer *json)
{
	const struct host_page *page = (const struct host_page *)document;

	inventory_page_begin(&page->base, page->matching, json);
	if (page->host != NULL)
		write_summary(page, "host", page->host, json);
	if (page->host != NULL && page->host->node != NULL && may_read_node(page, page->host))
		json_instance(json, "node", &page->host->node->instance);
	json_open(json, "records", '[');
}

static void
write_instance(const struct catalog_document *document, const void *row, struct json_writer *json)
{
	instance_state_write(json, NULL, document->view,
	                     ((const struct inventory_page *)document)->grant, row);
}

static const struct catalog_document_type instances_type = {
	.collect = collect_instances,
	.begin = begin_instances,
	.write = write_instance,
	.end = catalog_document_end_list,
	.free = free_page,
};

/* ---- requests ---- */

static bool
admit(struct exchange *exchange, struct inventory_page *page)
{
	char why[FAILURE_SIZE];

	if (!catalog_permits_some(page->grant, ACCESS_READ) &&
	    !catalog_permits(page->grant, ACCESS_READ, CONSUL_NODES_DIRECTORY, NULL)) {
		catalog_explain_denial(page->grant, ACCESS_READ, NULL, why, sizeof why);
		exchange_fail(exchange, SYNOD_DENIED, why);
		return false;
	}
	if (page->name != NULL) {
		char *name = check_strdup(host_meant_by(page->document.view, page->name));

		free(page->name);
		page->name = name;
	}
	return true;
}

static void
start(struct exchange *exchange, const char *name)
{
	struct host_page *page = check_calloc(1, sizeof *page);

	page->base.document.type = name != NULL ? &instances_type : &hosts_type;
	page->base.admit = admit;
	inventory_page_send(exchange, &page->base, name);
}

void
hosts_get(struct exchange *exchange)
{
	start(exchange, NULL);
}

void
host_get(struct exchange *exchange)
{
	const char *name = exchange->path + (exchange->path[0] == '/');
	struct host_node node;

	if (!member_hosts_find_member(name, false, &node))
		member_hosts_find_strictly(name, &node);
	start(exchange, strlen(name) < sizeof node.name ? node.name : name);
}

const char *
host_meant_by(const struct catalog_view *view, const char *name)
{
	const struct catalog_instance *alias = catalog_get_alias(view, name);

	return alias != NULL && catalog_get_node_record(view, name) == NULL ? alias->node : name;
}
