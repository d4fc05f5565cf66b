/* The orders of a view's trees, and the lookups in them. */
#include "server/gateway/catalog/view.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/catalog/rules.h"
#include "server/gateway/catalog/selection.h"
#include "server/gateway/catalog/tables.h"
#include "server/gateway/consul_format/record_format.h"
#include "shared/protocol/protocol.h"

#define INSTANCE(item) ((const struct catalog_instance *)(item))
#define CHECK_OF(item) ((const struct catalog_check *)(item))

/* A key of one or two strings.  A NULL `second` matches any. */
struct key {
	const char *first, *second;
};

/* ---- keys ---- */

static int
then_by(int order, const char *key, const char *text)
{
	return order != 0 || key == NULL ? order : strcmp(key, text);
}

static int
at_path(const void *key, const void *item)
{
	const struct key *path = key;

	return then_by(strcmp(path->first, INSTANCE(item)->service), path->second,
	               INSTANCE(item)->instance.id);
}

static int
at_service(const void *key, const void *item)
{
	const struct key *name = key;
	const struct catalog_service *service = item;

	return then_by(strcasecmp(name->first, service->name), name->second, service->name);
}

static int
at_node(const void *name, const void *item)
{
	return strcasecmp(name, ((const struct catalog_node *)item)->name);
}

int
catalog_compare_reversed(const char *a, const char *b)
{
	size_t i = strlen(a), j = strlen(b);
	int order = 0;

	while (order == 0 && i > 0 && j > 0)
		order = tolower((unsigned char)a[--i]) - tolower((unsigned char)b[--j]);
	return order != 0 ? order : (i > 0) - (j > 0);
}

static int
at_suffix(const void *suffix, const void *item)
{
	const char *name = ((const struct catalog_node *)item)->name;
	size_t size = strlen(name), wanted = strlen(suffix);

	return catalog_compare_reversed(suffix, name + (size > wanted ? size - wanted : 0));
}

static int
at_tag(const void *name, const void *item)
{
	return strcmp(name, ((const struct catalog_tag *)item)->name);
}

static int
at_node_and_id(const void *key, const void *item)
{
	const struct key *pair = key;

	return then_by(strcasecmp(pair->first, INSTANCE(item)->node), pair->second,
	               INSTANCE(item)->consul_id);
}

static int
at_id(const void *id, const void *item)
{
	return strcmp(id, INSTANCE(item)->consul_id);
}

static int
at_host(const void *host, const void *item)
{
	return strcmp(host, INSTANCE(item)->host);
}

static int
at_address(const void *address, const void *item)
{
	return memcmp(address, &INSTANCE(item)->ip, sizeof(struct catalog_address));
}

/* Aliases are unlisted, and so are registrations with a wildcard address. */
static const char *
name_of(const struct catalog_instance *entry)
{
	return entry->is_consul && !entry->is_listed ? entry->node : entry->instance.address;
}

static int
at_name(const void *name, const void *item)
{
	return strcasecmp(name, name_of(item));
}

struct endpoint {
	const struct catalog_address *address;
	unsigned port;
};

static int
at_endpoint(const void *key, const void *item)
{
	const struct endpoint *endpoint = key;
	int order = at_address(endpoint->address, item);

	return order != 0 ? order : (int)endpoint->port - (int)INSTANCE(item)->instance.port;
}

static int
at_check(const void *key, const void *item)
{
	const struct key *pair = key;
	int order = strcmp(pair->first, CHECK_OF(item)->id);

	return order != 0 || pair->second == NULL
	               ? order
	               : strcasecmp(pair->second, CHECK_OF(item)->owner->node);
}

static int
at_state(const void *state, const void *item)
{
	return *(const int *)state - (int)catalog_check_status(item);
}

/* ---- orders ---- */

static int
by_path(const void *a, const void *b)
{
	return at_path(&(struct key){INSTANCE(a)->service, INSTANCE(a)->instance.id}, b);
}

static int
then_by_path(int order, const void *a, const void *b)
{
	return order != 0 ? order : by_path(a, b);
}

static int
by_service(const void *a, const void *b)
{
	const struct catalog_service *service = a;

	return at_service(&(struct key){service->name, service->name}, b);
}

static int
by_node_name(const void *a, const void *b)
{
	return at_node(((const struct catalog_node *)a)->name, b);
}

static int
by_suffix(const void *a, const void *b)
{
	return catalog_compare_reversed(((const struct catalog_node *)a)->name,
	                                ((const struct catalog_node *)b)->name);
}

static int
by_tag(const void *a, const void *b)
{
	return at_tag(((const struct catalog_tag *)a)->name, b);
}

static int
by_node(const void *a, const void *b)
{
	return then_by_path(
		at_node_and_id(&(struct key){INSTANCE(a)->node, INSTANCE(a)->consul_id}, b), a, b);
}

static int
by_id(const void *a, const void *b)
{
	return then_by_path(at_id(INSTANCE(a)->consul_id, b), a, b);
}

static int
by_host(const void *a, const void *b)
{
	int order = at_host(INSTANCE(a)->host, b);

	return order != 0 ? order : by_id(a, b);
}

static int
by_address(const void *a, const void *b)
{
	return then_by_path(
		at_endpoint(&(struct endpoint){&INSTANCE(a)->ip, INSTANCE(a)->instance.port}, b), a,
		b);
}

static int
by_name(const void *a, const void *b)
{
	return then_by_path(at_name(name_of(a), b), a, b);
}

static int
by_check(const void *a, const void *b)
{
	const struct catalog_check *check = a;

	return then_by_path(at_check(&(struct key){check->id, check->owner->node}, b), check->owner,
	                    CHECK_OF(b)->owner);
}

static int
by_state(const void *a, const void *b)
{
	int order = (int)catalog_check_status(a) - (int)catalog_check_status(b);

	if (order == 0)
		order = strcasecmp(CHECK_OF(a)->owner->node, CHECK_OF(b)->owner->node);
	return order != 0 ? order : by_check(a, b);
}

const struct treap_type table_types[TABLE_COUNT] = {
	[TABLE_INSTANCES] = CATALOG_OWNING_TREE(by_path),
	[TABLE_SERVICES] = CATALOG_OWNING_TREE(by_service),
	[TABLE_NODES] = CATALOG_OWNING_TREE(by_node_name),
	[TABLE_BY_SUFFIX] = {.compare = by_suffix},
	[TABLE_BY_NODE] = {.compare = by_node},
	[TABLE_BY_ID] = {.compare = by_id},
	[TABLE_BY_HOST] = {.compare = by_host},
	[TABLE_BY_ADDRESS] = {.compare = by_address},
	[TABLE_BY_NAME] = {.compare = by_name},
	[TABLE_CHECKS] = {.compare = by_check},
	[TABLE_BY_STATE] = {.compare = by_state},
};

const struct treap_type table_tag_type = CATALOG_OWNING_TREE(by_tag);

/* ---- views ---- */

const struct catalog_view *
catalog_view_retain(const struct catalog_view *view)
{
	atomic_fetch_add(&((struct catalog_view *)view)->references, 1);
	return view;
}

void
catalog_view_release(const struct catalog_view *view)
{
	struct catalog_view *owned = (struct catalog_view *)view;

	if (owned == NULL || atomic_fetch_sub(&owned->references, 1) > 1)
		return;
	for (size_t i = 0; i < TABLE_COUNT; i++)
		treap_release(&table_types[i], owned->tables[i]);
	catalog_rules_release(owned->rules);
	catalog_item_release(&owned->members->item);
	free(owned);
}

uint64_t
catalog_view_revision(const struct catalog_view *view)
{
	return view->revision;
}

uint64_t
catalog_view_names_revision(const struct catalog_view *view)
{
	return view->names_revision;
}

uint64_t
catalog_view_nodes_revision(const struct catalog_view *view)
{
	const struct catalog_service *nodes = table_get_directory(view, CONSUL_NODES_DIRECTORY);

	return nodes != NULL ? nodes->revision : view->names_revision;
}

const struct catalog_changes *
catalog_view_changes(const struct catalog_view *view)
{
	return &view->changes;
}

/* ---- visits ---- */

/* A typed visitor, called from a tree's untyped one. */
struct visit {
	union {
		catalog_service_visitor *service;
		catalog_instance_visitor *instance;
		catalog_node_visitor *node;
		catalog_check_visitor *check;
		catalog_tag_visitor *tag;
	};
	void *context;
};

static bool
is_service(const struct catalog_service *directory)
{
	return directory != NULL && strcmp(directory->name, CONSUL_NODES_DIRECTORY) != 0;
}

static bool
visit_service(void *context, const void *item)
{
	const struct visit *visit = context;

	return !is_service(item) || visit->service(visit->context, item);
}

static bool
visit_instance(void *context, const void *item)
{
	const struct visit *visit = context;

	return visit->instance(visit->context, item);
}

static bool
visit_unless_dormant(void *context, const void *item)
{
	return INSTANCE(item)->is_dormant || visit_instance(context, item);
}

static bool
visit_if_dormant(void *context, const void *item)
{
	return !INSTANCE(item)->is_dormant || visit_instance(context, item);
}

static bool
visit_node(void *context, const void *item)
{
	const struct visit *visit = context;

	return visit->node(visit->context, item);
}

static bool
visit_tag(void *context, const void *item)
{
	const struct visit *visit = context;

	return visit->tag(visit->context, ((const struct catalog_tag *)item)->name);
}

static bool
visit_check(void *context, const void *item)
{
	const struct visit *visit = context;

	return visit->check(visit->context, item);
}

static bool
visit_checks_of(void *context, const void *item)
{
	for (size_t i = 0; i < INSTANCE(item)->check_count && !INSTANCE(item)->is_dormant; i++)
		if (!visit_check(context, &INSTANCE(item)->checks[i]))
			return false;
	return true;
}

static void
each_instance(const struct treap *tree, treap_compare *compare, const void *key, bool with_dormant,
              catalog_instance_visitor *visit, void *context)
{
	treap_each(tree, compare, key, with_dormant ? visit_instance : visit_unless_dormant,
	           &(struct visit){.instance = visit, .context = context});
}

/* ---- services ---- */

const struct catalog_service *
table_get_directory(const struct catalog_view *view, const char *name)
{
	return treap_find(view->tables[TABLE_SERVICES], at_service, &(struct key){name, name});
}

const struct catalog_tag *
table_get_tag(const struct catalog_service *service, const char *name)
{
	return treap_find(service->tags, at_tag, name);
}

const struct catalog_service *
catalog_get_service(const struct catalog_view *view, const char *name)
{
	const struct catalog_service *directory = table_get_directory(view, name);

	return is_service(directory) ? directory : NULL;
}

void
catalog_each_service(const struct catalog_view *view, const char *name,
                     catalog_service_visitor *visit, void *context)
{
	treap_each(view->tables[TABLE_SERVICES], name != NULL ? at_service : NULL,
	           &(struct key){name, NULL}, visit_service,
	           &(struct visit){.service = visit, .context = context});
}

void
catalog_each_tag(const struct catalog_service *service, catalog_tag_visitor *visit, void *context)
{
	treap_each(service->tags, NULL, NULL, visit_tag,
	           &(struct visit){.tag = visit, .context = context});
}

bool
catalog_brake_holds(const struct catalog_service *service)
{
	return brake_holds(service->counts.suspects, service->counts.instances,
	                   service->brake_percent);
}

/* ---- instances ---- */

const struct catalog_instance *
catalog_get_instance(const struct catalog_view *view, const char *service, const char *name)
{
	return treap_find(view->tables[TABLE_INSTANCES], at_path, &(struct key){service, name});
}

void
catalog_each_instance(const struct catalog_view *view, const char *service,
                      catalog_instance_visitor *visit, void *context)
{
	each_instance(view->tables[TABLE_INSTANCES], service != NULL ? at_path : NULL,
	              &(struct key){service, NULL}, service == NULL, visit, context);
}

void
catalog_each_at_address(const struct catalog_view *view, const struct catalog_address *address,
                        catalog_instance_visitor *visit, void *context)
{
	each_instance(view->tables[TABLE_BY_ADDRESS], at_address, address, false, visit, context);
}

void
catalog_each_at_endpoint(const struct catalog_view *view, const struct catalog_address *address,
                         unsigned port, catalog_instance_visitor *visit, void *context)
{
	each_instance(view->tables[TABLE_BY_ADDRESS], at_endpoint,
	              &(struct endpoint){address, port}, false, visit, context);
}

void
catalog_each_with_name(const struct catalog_view *view, const char *name,
                       catalog_instance_visitor *visit, void *context)
{
	each_instance(view->tables[TABLE_BY_NAME], at_name, name, false, visit, context);
}

void
catalog_each_on_node(const struct catalog_view *view, const char *node, const char *id,
                     catalog_instance_visitor *visit, void *context)
{
	each_instance(view->tables[TABLE_BY_NODE], at_node_and_id, &(struct key){node, id},
	              id != NULL, visit, context);
}

void
catalog_each_dormant_on_node(const struct catalog_view *view, const char *node,
                             catalog_instance_visitor *visit, void *context)
{
	treap_each(view->tables[TABLE_BY_NODE], at_node_and_id, &(struct key){node, NULL},
	           visit_if_dormant, &(struct visit){.instance = visit, .context = context});
}

void
catalog_each_with_id(const struct catalog_view *view, const char *id,
                     catalog_instance_visitor *visit, void *context)
{
	each_instance(view->tables[TABLE_BY_ID], at_id, id, true, visit, context);
}

void
catalog_each_from_host(const struct catalog_view *view, const char *host,
                       catalog_instance_visitor *visit, void *context)
{
	each_instance(view->tables[TABLE_BY_HOST], at_host, host, false, visit, context);
}

/* ---- nodes and checks ---- */

const struct catalog_node *
catalog_get_node(const struct catalog_view *view, const char *name)
{
	return treap_find(view->tables[TABLE_NODES], at_node, name);
}

const struct catalog_instance *
catalog_get_node_record(const struct catalog_view *view, const char *name)
{
	const struct catalog_node *node = catalog_get_node(view, name);

	return node != NULL ? node->record : NULL;
}

uint64_t
catalog_node_changed(const struct catalog_view *view, const char *name)
{
	const struct catalog_node *node = catalog_get_node(view, name);
	uint64_t least =
		view->changes.verdict > view->loaded ? view->changes.verdict : view->loaded;

	if (node == NULL)
		return view->changes.node_removal;
	return node->changed > least ? node->changed : least;
}

void
catalog_each_node(const struct catalog_view *view, catalog_node_visitor *visit, void *context)
{
	treap_each(view->tables[TABLE_NODES], NULL, NULL, visit_node,
	           &(struct visit){.node = visit, .context = context});
}

void
catalog_each_node_with_suffix(const struct catalog_view *view, const char *suffix,
                              catalog_node_visitor *visit, void *context)
{
	treap_each(view->tables[TABLE_BY_SUFFIX], at_suffix, suffix, visit_node,
	           &(struct visit){.node = visit, .context = context});
}

void
catalog_each_check(const struct catalog_view *view, const char *node, const char *id,
                   catalog_check_visitor *visit, void *context)
{
	struct visit typed = {.check = visit, .context = context};
	const struct catalog_node *found;

	if (id != NULL) {
		treap_each(view->tables[TABLE_CHECKS], at_check, &(struct key){id, node},
		           visit_check, &typed);
		return;
	}
	if (node == NULL) {
		treap_each(view->tables[TABLE_BY_STATE], NULL, NULL, visit_check, &typed);
		return;
	}
	found = catalog_get_node(view, node);
	if (found != NULL && (found->record == NULL || visit_checks_of(&typed, found->record)))
		treap_each(view->tables[TABLE_BY_NODE], at_node_and_id, &(struct key){node, NULL},
		           visit_checks_of, &typed);
}

void
catalog_each_check_in_state(const struct catalog_view *view, enum synod_health status,
                            catalog_check_visitor *visit, void *context)
{
	treap_each(view->tables[TABLE_BY_STATE], at_state, &(int){(int)status}, visit_check,
	           &(struct visit){.check = visit, .context = context});
}

/* The lease of a record that 0.2.0 wrote for Consul's API is its TTL check, so there the resolver's
 * exception for a service with only suspects does not apply. */
bool
catalog_is_expired(const struct catalog_view *view, const struct catalog_instance *instance)
{
	const struct catalog_service *service;

	if (!instance->instance.is_suspect)
		return false;
	service = table_get_directory(view, instance->service);
	if (service == NULL)
		return true;
	return !catalog_is_usable(view, service, instance) ||
	       (instance->is_consul && !catalog_brake_holds(service));
}

enum synod_health
catalog_check_status(const struct catalog_check *check)
{
	return check->owner->instance.is_suspect ? SYNOD_CRITICAL : check->status;
}
