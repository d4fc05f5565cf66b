/* Relates instances to the node records of their hosts. */
#include "server/gateway/catalog/hosts.h"

#include <stdio.h>
#include <strings.h>

#include "server/gateway/catalog/tables.h"
#include "server/gateway/consul_format/record_format.h"
#include "shared/base/json_span.h"

/* ---- the addresses of agents ---- */

bool
catalog_is_alias(const struct catalog_instance *entry)
{
	return entry != NULL && entry->is_node && entry->is_consul && entry->instance.id[0] == '@';
}

const struct catalog_instance *
catalog_get_alias(const struct catalog_view *view, const char *address)
{
	char name[CONSUL_NAME_SIZE];
	const struct catalog_instance *entry =
		consul_alias_name(address, name)
			? catalog_get_instance(view, CONSUL_NODES_DIRECTORY, name)
			: NULL;

	return catalog_is_alias(entry) ? entry : NULL;
}

/* NODE may be NULL. */
static struct json_items
addresses_of(const struct catalog_instance *node)
{
	struct slice consul = json_span_member(slice_of(node != NULL ? node->text : ""), "consul");

	return json_items_of(json_span_member(consul, "addresses"), '[');
}

static bool
next_address(struct json_items *items, char address[HOST_IP_SIZE])
{
	if (!json_items_next(items) || items->value.size < 2)
		return false;
	snprintf(address, HOST_IP_SIZE, "%.*s", (int)items->value.size - 2,
	         (const char *)items->value.bytes + 1);
	return true;
}

const struct catalog_instance *
catalog_alias_holder(const struct catalog_view *view, const struct catalog_instance *alias)
{
	const struct catalog_instance *node = catalog_get_node_record(view, alias->node);
	struct json_items items = addresses_of(node);
	char address[HOST_IP_SIZE];

	while (next_address(&items, address))
		if (strcmp(address, alias->instance.address) == 0)
			return node;
	return NULL;
}

static const char *
agent_at(const struct catalog_view *view, const char *address)
{
	const struct catalog_instance *alias = catalog_get_alias(view, address);

	return alias != NULL ? alias->node : NULL;
}

/* ---- from an instance to its nodes ---- */

static const struct synod_instance *
find_node(const void *view, const char *name)
{
	const struct catalog_instance *record = catalog_get_node_record(view, name);

	return record != NULL ? &record->instance : NULL;
}

struct host_placement
catalog_placement_of(const struct catalog_view *view, const struct catalog_instance *entry,
                     struct host_node *home)
{
	member_hosts_find(entry->instance.address, home);
	return (struct host_placement){
		.address = entry->instance.address,
		.node = entry->is_consul ? entry->node : NULL,
		.member = strcasecmp(home->name, entry->instance.address) != 0 ? home->name : NULL,
		.address_agent = agent_at(view, entry->instance.address),
		.node_agent = entry->is_consul ? agent_at(view, entry->node) : NULL,
		.is_unlisted = !entry->is_listed,
	};
}

bool
catalog_host_check_is_due(const struct catalog_view *view, const struct catalog_instance *entry,
                          struct host_check *wanted)
{
	const struct catalog_service *nodes = table_get_directory(view, CONSUL_NODES_DIRECTORY);

	*wanted = (struct host_check){.status = SYNOD_PASSING};
	if (entry->is_node || entry->is_legacy ||
	    (!entry->is_listed && !entry->is_well_formed && entry->host_check == NULL))
		return false;
	if (nodes != NULL && nodes->counts.instances > 0) {
		struct host_node home;
		const struct host_placement placement = catalog_placement_of(view, entry, &home);

		*wanted = host_check_for(&placement, find_node, view);
	}
	return !host_check_is_current(&entry->instance, wanted);
}

/* ---- from a node to its instances ---- */

struct search {
	const struct catalog_view *view;
	const char *name;
	catalog_instance_visitor *visit;
	void *context;
};

static bool
visit_native(void *context, const struct catalog_instance *entry)
{
	const struct search *search = context;

	return entry->is_consul || search->visit(search->context, entry);
}

static bool
visit_other_name(void *context, const struct catalog_node *node)
{
	const struct search *search = context;
	struct host_node home;

	member_hosts_find(node->name, &home);
	if (strcasecmp(home.name, search->name) == 0 && strcasecmp(node->name, search->name) != 0)
		catalog_each_on_node(search->view, node->name, NULL, visit_native, context);
	return true;
}

static void
each_with_name(const struct catalog_view *view, const char *name, catalog_instance_visitor *visit,
               void *context)
{
	struct search search = {view, name, visit, context};
	struct catalog_address ip;
	struct host_node member;

	catalog_each_on_node(view, name, NULL, visit, context);
	if (member_hosts_find_member(name, false, &member)) {
		catalog_each_node(view, visit_other_name, &search);
		name = member.ip;
	}
	if (catalog_address_parse(name, &ip))
		catalog_each_at_address(view, &ip, visit, context);
}

void
catalog_each_on_host(const struct catalog_view *view, const char *name,
                     catalog_instance_visitor *visit, void *context)
{
	struct json_items items = addresses_of(catalog_get_node_record(view, name));
	char address[HOST_IP_SIZE];

	each_with_name(view, name, visit, context);
	while (next_address(&items, address))
		each_with_name(view, address, visit, context);
}
