/* Sorts the items of each tree once, and stores each service and node once. */
#include "server/gateway/catalog/table_load.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/catalog/table_update.h"
#include "shared/base/array.h"

#define HEAP_STEP        (60u << 10)
#define ENTRIES_PER_STEP 48

static void
append(struct table_items *list, const void *item)
{
	ARRAY_RESERVE(list->items, list->capacity, list->count + 1);
	list->items[list->count++] = item;
}

/* The checks by state are collected later, in an order that is nearly theirs. */
static void
collect(void *context, enum table table, const void *item)
{
	struct table_load *load = context;

	if (table != TABLE_BY_STATE)
		append(&load->tables[table], item);
}

void
table_load_add(struct table_load *load, const struct catalog_instance *entry)
{
	if (entry->is_node || entry->is_dormant) {
		append(&load->others, entry);
		return;
	}
	/* glibc grows a thread's heap only by what is missing, with an mprotect() for each page. */
	if (load->tables[TABLE_INSTANCES].count % ENTRIES_PER_STEP == 0)
		free(check_malloc(HEAP_STEP));
	append(&load->tables[TABLE_INSTANCES], entry);
	table_each_secondary(entry, collect, load);
}

static void
build(struct table_load *load, struct catalog_view *view, enum table table)
{
	struct table_items *list = &load->tables[table];

	CHECK(view->tables[table] == NULL);
	if (!treap_build(&table_types[table], &view->tables[table], list->items, list->count))
		check_failed("out of memory", __FILE__, __LINE__, __func__);
}

static void
collect_nodes_and_checks(struct table_load *load)
{
	const struct table_items *by_node = &load->tables[TABLE_BY_NODE];
	struct table_items states[SYNOD_CRITICAL + 1] = {{0}};
	struct catalog_node *node = NULL;

	for (size_t i = 0; i < by_node->count; i++) {
		const struct catalog_instance *entry = by_node->items[i];

		if (node == NULL || strcasecmp(node->name, entry->node) != 0) {
			node = table_node_new(entry->node);
			append(&load->tables[TABLE_NODES], node);
			if (table_node_has_suffix(node))
				append(&load->tables[TABLE_BY_SUFFIX], node);
		}
		node->instances++;
		for (size_t k = 0; k < entry->check_count; k++)
			append(&states[catalog_check_status(&entry->checks[k])], &entry->checks[k]);
	}
	for (size_t state = 0; state <= SYNOD_CRITICAL; state++) {
		for (size_t i = 0; i < states[state].count; i++)
			append(&load->tables[TABLE_BY_STATE], states[state].items[i]);
		free((void *)states[state].items);
	}
}

void
table_load_finish(struct table_load *load, struct catalog_view *view)
{
	const struct table_items *instances = &load->tables[TABLE_INSTANCES];

	if (instances->count == 0 && load->others.count == 0)
		return;
	build(load, view, TABLE_BY_NODE);
	collect_nodes_and_checks(load);
	for (enum table table = 0; table < TABLE_COUNT; table++)
		if (table != TABLE_BY_NODE && table != TABLE_SERVICES)
			build(load, view, table);
	table_count_instances(view, instances->items, instances->count);
	for (size_t i = 0; i < load->others.count; i++) {
		const struct catalog_instance *entry = load->others.items[i];

		table_replace_instance(view, NULL, entry, entry->instance.modified);
	}
	for (size_t i = 0; i < TABLE_COUNT; i++)
		free((void *)load->tables[i].items);
	free((void *)load->others.items);
	*load = (struct table_load){0};
}
