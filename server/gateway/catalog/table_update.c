/* Maintains the secondary trees, and the counts of services and nodes.  Entries are never changed
 * in place, because published views share them. */
#include "server/gateway/catalog/table_update.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/record/service_tally.h"
#include "server/gateway/catalog/hosts.h"
#include "server/gateway/catalog/selection.h"
#include "shared/base/check.h"
#include "shared/protocol/protocol.h"

static void
raise_to(uint64_t *revision, uint64_t minimum)
{
	if (*revision < minimum)
		*revision = minimum;
}

static void
put(void *context, enum table table, const void *item)
{
	struct catalog_view *view = context;

	catalog_tree_put(&table_types[table], &view->tables[table], item);
}

static void
drop(void *context, enum table table, const void *item)
{
	struct catalog_view *view = context;

	catalog_tree_remove(&table_types[table], &view->tables[table], item);
}

void
table_item_free(struct catalog_item *item)
{
	free(item);
}

void
table_touch_checks(struct catalog_view *view, uint64_t revision)
{
	for (size_t status = 0; status <= SYNOD_CRITICAL; status++)
		raise_to(&view->changes.checks[status], revision);
}

static void
touch_checks_of(struct catalog_view *view, const struct catalog_instance *entry, uint64_t revision)
{
	bool is_silent = instance_is_fallback(&entry->instance);

	if (is_silent)
		table_touch_checks(view, revision);
	for (size_t i = 0; i < entry->check_count && !is_silent; i++)
		raise_to(&view->changes.checks[entry->checks[i].status], revision);
}

/* ---- services ---- */

static void
service_free(struct catalog_item *item)
{
	treap_release(&table_tag_type, ((struct catalog_service *)item)->tags);
	free(item);
}

/* Return a private copy of the service NAME, or a new one. */
static struct catalog_service *
copy_service(const struct catalog_view *view, const char *name)
{
	static const struct catalog_service empty = {.brake_percent = BRAKE_PERCENT};
	const struct catalog_service *known = table_get_directory(view, name);
	const struct catalog_service *from = known != NULL ? known : &empty;
	size_t size = strlen(name) + 1;
	struct catalog_service *service = check_malloc(sizeof *service + size);

	*service = (struct catalog_service){
		.item = {1, service_free},
		.counts = from->counts,
		.valid_counts = from->valid_counts,
		.listed = from->listed,
		.malformed = from->malformed,
		.restricted = from->restricted,
		.on_worse_node = from->on_worse_node,
		.brake_percent = from->brake_percent,
		.is_brake_set = from->is_brake_set,
		.is_lost = from->is_lost,
		.revision = from->revision,
		.tags = treap_retain(from->tags),
	};
	memcpy(service->name, name, size);
	return service;
}

/* Decide whether SERVICE, which is about to be stored, uses its kept instances.  That changes the
 * status of their checks without a write to their records. */
static void
decide_on_kept(struct catalog_view *view, struct catalog_service *service)
{
	const struct catalog_service *previous =
		service->counts.kept > 0 ? table_get_directory(view, service->name) : NULL;
	const struct brake_setting brake = {service->brake_percent, service->is_brake_set};

	service->uses_kept = service_uses_kept(service->counts, brake);
	service->valid_uses_kept = service_uses_kept(service->valid_counts, brake);
	if (previous == NULL || previous->counts.kept == 0 ||
	    (previous->uses_kept == service->uses_kept &&
	     catalog_brake_holds(previous) == catalog_brake_holds(service)))
		return;
	raise_to(&view->changes.verdict, service->revision);
	table_touch_checks(view, service->revision);
}

static void
store_service(struct catalog_view *view, struct catalog_service *service, uint64_t revision)
{
	raise_to(&service->revision, revision);
	raise_to(&view->revision, revision);
	decide_on_kept(view, service);
	put(view, TABLE_SERVICES, service);
}

void
table_put_service(struct catalog_view *view, const char *name, uint64_t revision,
                  const struct synod_stat *stat)
{
	struct catalog_service *service = copy_service(view, name);

	if (stat != NULL) {
		struct brake_setting brake = brake_setting_of(stat);

		service->brake_percent = brake.percent;
		service->is_brake_set = brake.is_explicit;
		service->is_lost = service_is_lost(stat);
	}
	store_service(view, service, revision);
}

static bool
take_service(void *first, const struct catalog_service *service)
{
	*(const struct catalog_service **)first = service;
	return false;
}

void
table_remove_service(struct catalog_view *view, const char *name, uint64_t revision)
{
	const struct catalog_service *service = table_get_directory(view, name), *namesake = NULL;

	if (service == NULL)
		return;
	CHECK(service->counts.instances == 0);
	drop(view, TABLE_SERVICES, service);
	/* Names that differ in case are one service to Consul's API, whose index must not fall. */
	catalog_each_service(view, name, take_service, (void *)&namesake);
	if (namesake != NULL)
		table_put_service(view, namesake->name, revision, NULL);
}

static void
count_tag(struct catalog_service *service, const char *name, size_t step)
{
	const struct catalog_tag *known = table_get_tag(service, name);
	size_t count = (known != NULL ? known->count : 0) + step, size = strlen(name) + 1;
	struct catalog_tag *tag;

	if (count == 0) {
		catalog_tree_remove(&table_tag_type, &service->tags, known);
		return;
	}
	tag = check_malloc(sizeof *tag + size);
	*tag = (struct catalog_tag){.item = {1, table_item_free}, .count = count};
	memcpy(tag->name, name, size);
	catalog_tree_put(&table_tag_type, &service->tags, tag);
}

/* STEP is 1, or SIZE_MAX to subtract. */
static void
count_instance(struct catalog_service *service, const struct catalog_instance *entry, size_t step,
               bool with_tags)
{
	service->listed += entry->is_listed ? step : 0;
	service->restricted += entry->is_restricted ? step : 0;
	service->malformed += entry->is_well_formed ? 0 : step;
	for (size_t i = 0; with_tags && entry->is_listed && i < entry->consul_tag_count; i++)
		count_tag(service, entry->consul_tags[i], step);
}

/* NODE is the record of ENTRY's node, or NULL. */
static void
count_liveness(struct catalog_service *service, const struct catalog_instance *entry,
               const struct catalog_instance *node, size_t step)
{
	enum liveness liveness = catalog_liveness(entry, node);
	bool is_suspect = entry->instance.is_suspect;

	service_counts_add(&service->counts, entry->is_listed ? liveness : LIVENESS_FAILED,
	                   is_suspect, step);
	service_counts_add(&service->valid_counts, entry->is_valid ? liveness : LIVENESS_FAILED,
	                   is_suspect, step);
	service->on_worse_node += entry->is_listed && liveness != entry->liveness ? step : 0;
}

/* No view shares the tags before the first is published. */
static void
count_tags_in_place(struct catalog_service *service, const struct catalog_instance *entry)
{
	for (size_t i = 0; entry->is_listed && i < entry->consul_tag_count; i++) {
		const struct catalog_tag *known = table_get_tag(service, entry->consul_tags[i]);

		if (known != NULL)
			((struct catalog_tag *)known)->count++;
		else
			count_tag(service, entry->consul_tags[i], 1);
	}
}

void
table_count_instances(struct catalog_view *view, const void *const *entries, size_t count)
{
	struct catalog_service *service = NULL;

	for (size_t i = 0; i < count; i++) {
		const struct catalog_instance *entry = entries[i];
		const struct catalog_instance *next = i + 1 < count ? entries[i + 1] : NULL;

		if (service == NULL)
			service = copy_service(view, entry->service);
		count_instance(service, entry, 1, false);
		count_tags_in_place(service, entry);
		count_liveness(service, entry, NULL, 1);
		raise_to(&service->revision, entry->instance.modified);
		if (next == NULL || strcmp(next->service, entry->service) != 0) {
			store_service(view, service, service->revision);
			service = NULL;
		}
	}
}

/* ---- nodes ---- */

struct catalog_node *
table_node_new(const char *name)
{
	size_t size = strlen(name) + 1;
	struct catalog_node *node = check_malloc(sizeof *node + size);

	*node = (struct catalog_node){.item = {1, table_item_free}};
	memcpy(node->name, name, size);
	return node;
}

bool
table_node_has_suffix(const struct catalog_node *node)
{
	struct catalog_address ip;

	return strchr(node->name, '.') != NULL && !catalog_address_parse(node->name, &ip);
}

/* Add ENTRY to its node, or remove it. */
static void
update_node(struct catalog_view *view, const struct catalog_instance *entry, bool is_added,
            uint64_t revision)
{
	const struct catalog_node *known = catalog_get_node(view, entry->node);
	const char *name =
		known == NULL || (entry->is_node && is_added) ? entry->node : known->name;
	struct catalog_node *node = table_node_new(name);
	bool is_kept;

	node->changed = revision;
	if (known != NULL) {
		node->record = known->record;
		node->instances = known->instances;
		node->revision = known->revision;
		raise_to(&node->changed, known->changed);
	}
	if (entry->is_node) {
		node->record = is_added ? entry : NULL;
		raise_to(&node->revision, revision);
	} else {
		node->instances += is_added ? 1 : SIZE_MAX;
	}
	is_kept = node->record != NULL || node->instances > 0;
	if (table_node_has_suffix(node)) /* first, while `known` still exists */
		(is_kept ? put : drop)(view, TABLE_BY_SUFFIX, node);
	if (is_kept) {
		put(view, TABLE_NODES, node);
		return;
	}
	drop(view, TABLE_NODES, node);
	free(node);
	raise_to(&view->changes.node_removal, revision);
}

struct node_change {
	struct catalog_view *view;
	uint64_t revision;
	const struct catalog_instance *before, *after; /* the node's record, or NULL */
};

/* Responses about a service include the nodes of its instances. */
static bool
touch_service(void *context, const struct catalog_instance *instance)
{
	const struct node_change *change = context;
	struct catalog_view *view = change->view;

	if (instance->is_consul && catalog_liveness(instance, change->before) !=
	                                   catalog_liveness(instance, change->after)) {
		struct catalog_service *service = copy_service(view, instance->service);

		count_liveness(service, instance, change->before, SIZE_MAX);
		count_liveness(service, instance, change->after, 1);
		store_service(view, service, change->revision);
		if (instance->liveness == LIVENESS_KEPT)
			table_touch_checks(view, change->revision);
	} else if (table_get_directory(view, instance->service)->revision < change->revision) {
		table_put_service(view, instance->service, change->revision, NULL);
	}
	return true;
}

static void
touch_services_of_node(struct catalog_view *view, const struct catalog_instance *before,
                       const struct catalog_instance *after, uint64_t revision)
{
	struct node_change change = {
		.view = view,
		.revision = revision,
		.before = before != NULL && before->is_listed ? before : NULL,
		.after = after != NULL && after->is_listed ? after : NULL,
	};
	const struct catalog_instance *record = change.after != NULL ? change.after : change.before;

	if (record != NULL)
		catalog_each_on_node(view, record->node, NULL, touch_service, &change);
}

void
table_touch_members(struct catalog_view *view, uint64_t revision)
{
	struct node_change change = {.view = view, .revision = revision};

	raise_to(&view->revision, revision);
	raise_to(&view->changes.members, revision);
	table_touch_checks(view, revision);
	for (size_t i = 0; i < view->members->count; i++)
		catalog_each_on_node(view, view->members->rows[i].name, NULL, touch_service,
		                     &change);
}

/* Do the attributes of ENTRY's node depend on ENTRY? */
static bool
defines_node(const struct catalog_view *view, const struct catalog_instance *entry)
{
	const struct catalog_node *node;

	if (entry == NULL || !entry->is_listed)
		return false;
	node = catalog_get_node(view, entry->node);
	return entry->is_node || node == NULL || node->record == NULL;
}

/* ---- instances ---- */

void
table_each_secondary(const struct catalog_instance *entry, table_operation *operation,
                     void *context)
{
	for (size_t i = 0; i < entry->check_count; i++) {
		operation(context, TABLE_CHECKS, &entry->checks[i]);
		if (!entry->is_dormant)
			operation(context, TABLE_BY_STATE, &entry->checks[i]);
	}
	if (entry->is_listed && entry->has_ip && !entry->is_dormant)
		operation(context, TABLE_BY_ADDRESS, entry);
	else if (entry->is_node ? catalog_is_alias(entry) : !entry->is_dormant)
		operation(context, TABLE_BY_NAME, entry);
	if (entry->is_node || !entry->is_listed)
		return;
	operation(context, TABLE_BY_NODE, entry);
	if (entry->is_consul)
		operation(context, TABLE_BY_ID, entry);
	if (entry->host[0] != '\0')
		operation(context, TABLE_BY_HOST, entry);
}

/* Neither entry is dormant. */
static void
update_service_and_node(struct catalog_view *view, const struct catalog_instance *before,
                        const struct catalog_instance *after, uint64_t revision)
{
	const struct catalog_instance *either = before != NULL ? before : after;
	bool is_redefined = before == NULL || after == NULL ||
	                    catalog_definition_hash(before) != catalog_definition_hash(after) ||
	                    before->is_restricted != after->is_restricted;
	struct catalog_service *service;

	CHECK(either != NULL);
	service = copy_service(view, either->service);
	if (is_redefined && !either->is_node)
		raise_to(&view->changes.definitions, revision);
	if (is_redefined && (defines_node(view, before) || defines_node(view, after)))
		raise_to(&view->changes.nodes, revision);
	if (before != NULL) {
		touch_checks_of(view, before, revision);
		count_instance(service, before, SIZE_MAX, is_redefined);
		count_liveness(service, before, catalog_node_record_of(view, before), SIZE_MAX);
	}
	if (after != NULL) {
		touch_checks_of(view, after, revision);
		count_instance(service, after, 1, is_redefined);
		count_liveness(service, after, catalog_node_record_of(view, after), 1);
	}
	/* Adding first keeps a node alive that has only this instance. */
	if (after != NULL && after->is_listed)
		update_node(view, after, true, revision);
	if (before != NULL && before->is_listed &&
	    !(before->is_node && after != NULL && after->is_listed &&
	      strcasecmp(before->node, after->node) == 0))
		update_node(view, before, false, revision);
	if (after != NULL && after->is_listed)
		raise_to(&service->revision, catalog_get_node(view, after->node)->revision);
	store_service(view, service, revision);
	if (either->is_node)
		touch_services_of_node(view, before, after, revision);
}

static const struct catalog_instance *
unless_dormant(const struct catalog_instance *entry)
{
	return entry != NULL && !entry->is_dormant ? entry : NULL;
}

void
table_replace_instance(struct catalog_view *view, const struct catalog_instance *before,
                       const struct catalog_instance *after, uint64_t revision)
{
	CHECK(before != NULL || after != NULL);
	if (before != NULL)
		table_each_secondary(before, drop, view);
	if (after != NULL)
		table_each_secondary(after, put, view);
	if (unless_dormant(before) != NULL || unless_dormant(after) != NULL)
		update_service_and_node(view, unless_dormant(before), unless_dormant(after),
		                        revision);
	else
		table_put_service(view, (after != NULL ? after : before)->service, revision, NULL);
	if (after != NULL)
		put(view, TABLE_INSTANCES, after);
	else
		drop(view, TABLE_INSTANCES, before);
}
