/* Compares the changed instances of a resolver with those shown.  See instance_view.h. */
#include "client/cli/service/instance_view.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/service/instances.h"
#include "client/cli/util/memory.h"
#include "client/discovery/resolver.h"
#include "client/record/instance_status.h"

struct shown {
	struct hash_entry by_id;
	struct record *record;
	uint64_t update; /* the last one that has seen it */
};

struct instance_list {
	const struct synod_instance **each;
	size_t count, capacity;
};

struct update {
	struct instance_view *view;
	struct instance_list old, new; /* OLD has a reference to each record */
};

static void
append(struct instance_list *list, const struct record *record)
{
	MUST_RESERVE(list->each, list->capacity, list->count + 1);
	list->each[list->count++] = &record->instance;
}

static void
hide(struct update *update, struct shown *shown)
{
	append(&update->old, shown->record);
	hash_map_remove(&update->view->shown, &shown->by_id);
	free(shown);
}

static struct shown *
find(const struct instance_view *view, const char *id)
{
	HASH_MAP_EACH_MATCH (entry, &view->shown, hash_bytes(slice_of(id))) {
		struct shown *shown = HASH_ITEM(entry, struct shown, by_id);

		if (strcmp(shown->record->instance.id, id) == 0)
			return shown;
	}
	return NULL;
}

static void
on_changed(void *context, const char *id, struct record *record)
{
	struct update *update = context;
	struct instance_view *view = update->view;
	struct shown *shown = find(view, id);

	if (shown != NULL && shown->update == view->updates)
		return;
	if (shown != NULL)
		hide(update, shown);
	if (record == NULL || !status_matches(instance_status_of(&record->instance), view->healths))
		return;
	shown = must_calloc(1, sizeof *shown);
	*shown = (struct shown){.record = record, .update = view->updates};
	record_retain(record);
	hash_map_insert(&view->shown, &shown->by_id, hash_bytes(slice_of(id)));
	append(&update->new, record);
}

static void
hide_unseen(struct update *update)
{
	HASH_MAP_EACH (entry, &update->view->shown) {
		struct shown *shown = HASH_ITEM(entry, struct shown, by_id);

		if (shown->update != update->view->updates)
			hide(update, shown);
	}
}

static int
compare_ids(const void *a, const void *b)
{
	return strcmp((*(const struct synod_instance *const *)a)->id,
	              (*(const struct synod_instance *const *)b)->id);
}

static struct synod_instances
sorted(const struct instance_list *list)
{
	if (list->count > 0)
		qsort((void *)list->each, list->count, sizeof *list->each, compare_ids);
	return (struct synod_instances){list->each, list->count};
}

static void
update_fini(struct update *update)
{
	for (size_t i = 0; i < update->old.count; i++)
		record_release(record_of_instance(update->old.each[i]));
	free((void *)update->old.each);
	free((void *)update->new.each);
}

void
instance_view_update(struct instance_view *view,
                     void (*tell)(void *context, const char *kind,
                                  const struct synod_instance *instance),
                     void *context)
{
	struct update update = {.view = view};
	struct synod_instances old, new;

	view->updates++;
	if (resolver_each_changed(view->resolver, view->filter, on_changed, &update))
		hide_unseen(&update);
	old = sorted(&update.old);
	new = sorted(&update.new);
	instances_compare(&old, &new, tell, context);
	update_fini(&update);
}

void
instance_view_fini(struct instance_view *view)
{
	struct update update = {.view = view};

	view->updates++;
	hide_unseen(&update);
	update_fini(&update);
	hash_map_fini(&view->shown);
}
