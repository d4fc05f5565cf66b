/* Lists the hosts that a name can mean, with only as many instances as the selection needs. */
#include "server/gateway/catalog/host_drain.h"

#include <stdlib.h>
#include <string.h>

#include "client/record/host_selection.h"
#include "server/gateway/catalog/hosts.h"
#include "shared/base/array.h"
#include "shared/base/check.h"

struct search {
	const struct catalog_view *view;
	const struct catalog_grant *grant;
	struct host_list list;
	struct host_selection selection;
	struct host_node member;
	const char *former_node, *moved_to;
	bool is_visible;
};

/* ---- other names ---- */

static const char *
member_at(void *context, const char *text)
{
	struct search *search = context;

	if (!member_hosts_find_member(text, false, &search->member))
		member_hosts_find_strictly(text, &search->member);
	return search->member.is_member ? search->member.name : NULL;
}

static const char *
agent_at(void *context, const char *address)
{
	const struct search *search = context;
	const struct catalog_instance *alias = catalog_get_alias(search->view, address);

	return alias != NULL ? alias->node : NULL;
}

static bool
find_moved_drain(void *context, const struct catalog_check *check)
{
	struct search *search = context;

	if (check->owner->is_node && strcmp(check->former_node, search->former_node) == 0)
		search->moved_to = check->owner->node;
	return search->moved_to == NULL;
}

static const char *
moved_drain_of(void *context, const char *name)
{
	struct search *search = context;

	search->former_node = name;
	catalog_each_check(search->view, NULL, NODE_MAINTENANCE_ID, find_moved_drain, search);
	return search->moved_to;
}

/* ---- the list ---- */

static bool
add_record(void *context, const struct catalog_node *node)
{
	struct search *search = context;

	if (node->record != NULL)
		host_list_add_node(&search->list, node->record->node, node->record->record);
	return true;
}

static bool
add_instance(void *context, const struct catalog_instance *entry)
{
	struct search *search = context;

	if (entry->is_listed)
		catalog_list_instance(search->view, entry, &search->list);
	return true;
}

static bool
add_if_node_has_address(void *context, const struct catalog_instance *entry)
{
	const struct search *search = context;

	if (host_selection_has_address(&search->selection, entry->node_address))
		add_instance(context, entry);
	return false;
}

/* A node without a record has the address that its instances give it. */
static bool
add_unrecorded_node(void *context, const struct catalog_node *node)
{
	const struct search *search = context;

	if (node->record == NULL)
		catalog_each_on_node(search->view, node->name, NULL, add_if_node_has_address,
		                     context);
	return true;
}

/* ---- the selection ---- */

static bool
find_readable(void *context, const struct catalog_instance *entry)
{
	struct search *search = context;

	search->is_visible =
		entry != NULL && catalog_permits_instance(search->grant, ACCESS_READ, entry);
	return !search->is_visible;
}

static bool
is_visible(struct search *search, const struct host *host)
{
	if (find_readable(search, catalog_get_node_record(search->view, host->identity.name)))
		catalog_each_on_node(search->view, host->identity.name, NULL, find_readable,
		                     search);
	return search->is_visible;
}

static void
add_host(struct drained_hosts *hosts, struct host_identity identity)
{
	identity.name = check_strdup(identity.name);
	identity.address = check_strdup(identity.address);
	ARRAY_RESERVE(hosts->items, hosts->capacity, hosts->count + 1);
	hosts->items[hosts->count++] = identity;
}

void
catalog_select_hosts(const struct catalog_view *view, const struct catalog_grant *grant,
                     const char *name, struct drained_hosts *hosts)
{
	struct search search = {.view = view, .grant = grant};
	const struct host_aliases aliases = {member_at, agent_at, moved_drain_of, &search};
	struct host_selection *selection = &search.selection;

	catalog_list_members(view, &search.list);
	catalog_each_node(view, add_record, &search);
	selection->subject = host_drain_subject(&search.list, &aliases, name);
	catalog_each_node(view, add_unrecorded_node, &search);
	catalog_each_on_host(view, selection->subject, add_instance, &search);
	*selection = host_list_select(&search.list, &aliases, selection->subject, false);
	CHECK(!search.list.has_failed);
	if (selection->named != NULL)
		add_host(hosts, selection->named->identity);
	for (size_t i = 0; i < search.list.count; i++) {
		const struct host *host = search.list.hosts[i];

		if (host != selection->named && host_is_selected(selection, host) &&
		    is_visible(&search, host))
			add_host(hosts, host->identity);
	}
	host_list_fini(&search.list);
}

void
drained_hosts_fini(struct drained_hosts *hosts)
{
	for (size_t i = 0; i < hosts->count; i++) {
		free((char *)hosts->items[i].name);
		free((char *)hosts->items[i].address);
	}
	free(hosts->items);
}
