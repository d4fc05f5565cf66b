/* Selects instances for the gateways. */
#include "server/gateway/catalog/selection.h"

#include "shared/base/array.h"

struct search {
	const struct catalog_grant *grant;
	unsigned rights;
	const struct catalog_view *view;
	struct instance_query query;
	bool wants_all;
	struct catalog_selection *selection;
	const struct catalog_service *service;
};

static bool
select_instance(void *context, const struct catalog_instance *entry)
{
	const struct search *search = context;
	struct catalog_selection *selection = search->selection;

	if (entry->is_valid &&
	    (search->wants_all
	             ? query_matches(&search->query, &entry->instance)
	             : catalog_returns(search->view, search->service, &search->query, entry)) &&
	    catalog_permits_instance(search->grant, search->rights, entry)) {
		ARRAY_RESERVE(selection->rows, selection->capacity, selection->count + 1);
		selection->rows[selection->count++] = &entry->instance;
	}
	return true;
}

void
catalog_select(const struct catalog_view *view, const struct catalog_service *service,
               const struct catalog_grant *grant, unsigned rights,
               const struct synod_filter *filter, struct catalog_selection *selection)
{
	struct search search = {
		.grant = grant,
		.rights = rights,
		.view = view,
		.query = catalog_valid_query(service, filter),
		.wants_all = filter->health == ANY_HEALTH,
		.selection = selection,
		.service = service,
	};

	selection->count = 0;
	catalog_each_instance(view, service->name, select_instance, &search);
}

/* A lost service is never collected, so it must not hide one whose name differs only in case. */
static bool
find_permitted(void *context, const struct catalog_service *service)
{
	struct search *search = context;
	bool is_lost = service->is_lost && service->counts.instances == 0;

	if (!catalog_permits(search->grant, search->rights, service->name, NULL))
		return true;
	if (search->service == NULL || !is_lost)
		search->service = service;
	return is_lost;
}

const struct catalog_service *
catalog_resolve_service(const struct catalog_view *view, const struct catalog_grant *grant,
                        unsigned rights, const char *name)
{
	const struct catalog_service *exact = catalog_get_service(view, name);
	struct search search = {.grant = grant, .rights = rights};

	if (exact == NULL || find_permitted(&search, exact))
		catalog_each_service(view, name, find_permitted, &search);
	return search.service;
}

enum liveness
catalog_liveness(const struct catalog_instance *entry, const struct catalog_instance *node)
{
	if (node == NULL || entry->host_check != NULL)
		return entry->liveness;
	return node->liveness > entry->liveness ? node->liveness : entry->liveness;
}

const struct catalog_instance *
catalog_node_record_of(const struct catalog_view *view, const struct catalog_instance *entry)
{
	return entry->is_consul && !entry->is_node ? catalog_get_node_record(view, entry->node)
	                                           : NULL;
}

bool
catalog_returns(const struct catalog_view *view, const struct catalog_service *service,
                const struct instance_query *query, const struct catalog_instance *entry)
{
	enum liveness liveness = entry->liveness;

	if (service != NULL && service->on_worse_node > 0)
		liveness = catalog_liveness(entry, catalog_node_record_of(view, entry));
	return query_returns(query, &entry->instance, liveness);
}

struct instance_query
catalog_listed_query(const struct catalog_service *service, const struct synod_filter *filter)
{
	return (struct instance_query){.filter = filter,
	                               .ignores_case = true,
	                               .uses_kept = service == NULL || service->uses_kept};
}

struct instance_query
catalog_valid_query(const struct catalog_service *service, const struct synod_filter *filter)
{
	return (struct instance_query){.filter = filter,
	                               .uses_kept = service == NULL || service->valid_uses_kept};
}

bool
catalog_is_usable(const struct catalog_view *view, const struct catalog_service *service,
                  const struct catalog_instance *entry)
{
	static const struct synod_filter usable;
	const struct instance_query query = catalog_listed_query(service, &usable);

	return catalog_returns(view, service, &query, entry);
}

enum lookup_status
catalog_lookup_status(const struct catalog_view *view, const struct catalog_service *service,
                      const struct catalog_instance *entry)
{
	const struct catalog_instance *node = service != NULL && service->on_worse_node > 0
	                                              ? catalog_node_record_of(view, entry)
	                                              : NULL;
	const struct lookup_record record = {
		.service = entry->service,
		.instance = &entry->instance,
		.is_valid = entry->is_valid,
		.is_well_formed = entry->is_well_formed,
		.is_consul = entry->is_consul,
		.liveness = catalog_liveness(entry, node),
		.has_drained_node = node != NULL && node->instance.health == SYNOD_DRAINING,
	};

	return lookup_status_of(&record, catalog_valid_query(service, NULL).uses_kept);
}
