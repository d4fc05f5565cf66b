/* Selects instances for DNS and the REST API. */
#include "server/gateway/catalog/selection.h"

#include "client/record/record.h"
#include "shared/base/array.h"

struct search {
	const struct catalog_grant *grant;
	unsigned rights;
	const struct synod_filter *filter;
	struct catalog_selection *selection;
	const struct catalog_service *service;
};

static bool
select_instance(void *context, const struct catalog_instance *entry)
{
	const struct search *search = context;
	struct catalog_selection *selection = search->selection;

	if (entry->is_valid && record_matches(entry->record, search->filter) &&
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
	selection->count = 0;
	catalog_each_instance(view, service->name, select_instance,
	                      &(struct search){grant, rights, filter, selection, service});
}

static bool
find_permitted(void *context, const struct catalog_service *service)
{
	struct search *search = context;

	if (catalog_permits(search->grant, search->rights, service->name, NULL))
		search->service = service;
	return search->service == NULL;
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

void
catalog_keep_usable(const struct catalog_service *service, struct catalog_selection *selection)
{
	size_t kept = 0;

	if (service->suspects == 0 || catalog_brake_holds(service))
		return;
	for (size_t i = 0; i < selection->count; i++)
		if (!selection->rows[i]->is_suspect)
			selection->rows[kept++] = selection->rows[i];
	if (kept > 0)
		selection->count = kept;
}
