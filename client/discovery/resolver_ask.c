/* Questions to a resolver: status, lists, picks, breakers. */
#include "client/discovery/resolver.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The marks of a watch come more often than this, but only while the revision advances. */
#define SILENCE_MS 15000

/* ---- the status ---- */

/*
 * A handle without a live session stays connected when its member
 * loses the quorum, and only reports a problem.  Other problems may not affect the watch, so they
 * count after a silence.  Silence alone does not count: an idle ensemble sends nothing.
 */
bool
resolver_is_stale(const struct synod_resolver *resolver)
{
	int problem;

	if (resolver->is_stale) /* also once the handle is closed */
		return true;
	problem = synod_problem(resolver->synod, NULL, 0);
	if (problem == SYNOD_OK)
		return false;
	return problem == SYNOD_NO_QUORUM ||
	       picker_now_ms(resolver->picker) > resolver->heard_ms + SILENCE_MS;
}

void
synod_resolver_status(struct synod_resolver *resolver, struct synod_resolver_status *status)
{
	const struct service_counts *counts;
	uint64_t since_ms;
	uint64_t now_ms;

	if (status == NULL)
		return;
	*status = (struct synod_resolver_status){0};
	if (resolver == NULL)
		return;
	if (picker_is_inherited(resolver->picker)) {
		status->is_stale = true;
		status->error = SYNOD_FORKED;
		return;
	}
	now_ms = picker_now_ms(resolver->picker);
	counts = &resolver->catalog.counts;
	monitor_lock(&resolver->monitor);
	status->revision = resolver->revision;
	status->is_stale = resolver_is_stale(resolver);
	since_ms = resolver->is_stale ? resolver->stale_ms : resolver->heard_ms;
	if (status->is_stale && now_ms > since_ms)
		status->age_ms = now_ms - since_ms;
	status->brake_holds = resolver->catalog.brake_holds;
	status->instances = counts->instances;
	status->usable = resolver->catalog.chosen_count;
	status->suspects = counts->suspects;
	status->malformed = resolver->catalog.malformed;
	status->open = picker_open_count(resolver->picker);
	status->error = resolver->error;
	monitor_unlock(&resolver->monitor);
}

bool
resolver_is_loaded(struct synod_resolver *resolver)
{
	bool is_loaded;

	monitor_lock(&resolver->monitor);
	is_loaded = resolver->has_heard;
	monitor_unlock(&resolver->monitor);
	return is_loaded;
}

int
synod_resolver_problem(struct synod_resolver *resolver, char *text, size_t size)
{
	int error;

	if (resolver == NULL || (text == NULL && size > 0))
		return SYNOD_BAD_ARGUMENT;
	if (size > 0)
		text[0] = '\0';
	if (picker_is_inherited(resolver->picker))
		return SYNOD_FORKED;
	monitor_lock(&resolver->monitor);
	error = resolver->error;
	if (size > 0 && error != SYNOD_OK)
		snprintf(text, size, "%s", resolver->why);
	monitor_unlock(&resolver->monitor);
	return error;
}

/* ---- lists ---- */

/* Records do not change, so the list is of those that there are, each with a reference. */
struct list {
	struct synod_instances list;
	const struct synod_instance *instances[];
};

struct listing {
	const struct synod_filter *filter;
	bool uses_silent;
	resolver_visitor *visit;
	void *context;
};

/* Return whether FILTER asks for the silent INSTANCE even while it is not in use. */
static bool
asks_for_unused(const struct synod_filter *filter, const struct synod_instance *instance)
{
	return filter == NULL ||
	       (!filter->usable_only &&
	        (instance->is_suspect || (filter->health & ANY_HEALTH) == ANY_HEALTH));
}

/* Return the record of INSTANCE, which may be NULL, if LISTING has it. */
static struct record *
listed_record(const struct listing *listing, const struct instance *instance)
{
	struct instance_query query = {.filter = listing->filter};
	const struct synod_instance *found;

	if (instance == NULL || instance->listed == NULL)
		return NULL;
	found = &instance->listed->instance;
	query.uses_kept = listing->uses_silent || asks_for_unused(listing->filter, found);
	return query_returns(&query, found, instance_liveness(found)) ? instance->listed : NULL;
}

static void
visit_if_listed(void *context, struct instance *instance)
{
	const struct listing *listing = context;
	struct record *record = listed_record(listing, instance);

	if (record != NULL)
		listing->visit(listing->context, instance->id, record);
}

bool
resolver_each_changed(struct synod_resolver *resolver, const struct synod_filter *filter,
                      resolver_visitor *visit, void *context)
{
	const struct catalog *catalog = &resolver->catalog;
	struct listing listing = {.filter = filter, .visit = visit, .context = context};
	struct buffer *ids = &resolver->changed_ids;
	bool is_whole;

	monitor_lock(&resolver->monitor);
	listing.uses_silent = catalog->update.with_suspects;
	is_whole = !resolver->has_changed_ids;
	if (is_whole)
		catalog_each(catalog, visit_if_listed, &listing);
	for (size_t at = 0; !is_whole && at < ids->size;) {
		const char *id = (const char *)ids->bytes + at;

		visit(context, id, listed_record(&listing, catalog_find_listed(catalog, id)));
		at += strlen(id) + 1;
	}
	buffer_clear(ids);
	resolver->has_changed_ids = true;
	monitor_unlock(&resolver->monitor);
	return is_whole;
}

static void
add_to_list(void *context, const char *id, struct record *record)
{
	struct list *list = context;

	(void)id;
	record_retain(record);
	list->instances[list->list.count++] = &record->instance;
}

int
synod_resolver_list(struct synod_resolver *resolver, const struct synod_filter *filter,
                    struct synod_instances **instances)
{
	struct catalog *catalog;
	struct list *list;

	if (instances == NULL)
		return SYNOD_BAD_ARGUMENT;
	*instances = NULL;
	if (resolver == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (picker_is_inherited(resolver->picker))
		return SYNOD_FORKED;
	catalog = &resolver->catalog;
	monitor_lock(&resolver->monitor);
	list = malloc(sizeof *list + catalog->known_count * sizeof list->instances[0]);
	if (list != NULL) {
		list->list = (struct synod_instances){list->instances, 0};
		catalog_each(catalog, visit_if_listed,
		             &(struct listing){filter, catalog->update.with_suspects, add_to_list,
		                               list});
	}
	monitor_unlock(&resolver->monitor);
	if (list == NULL)
		return SYNOD_NO_MEMORY;
	*instances = &list->list;
	return SYNOD_OK;
}

void
synod_instances_free(struct synod_instances *instances)
{
	if (instances == NULL)
		return;
	for (size_t i = 0; i < instances->count; i++)
		record_release(record_of_instance(instances->instances[i]));
	free(instances);
}

/* ---- picks ---- */

int
synod_resolver_pick(struct synod_resolver *resolver, const struct synod_pick_options *options,
                    struct synod_pick *pick)
{
	int error;

	if (resolver == NULL || pick == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (picker_is_inherited(resolver->picker)) {
		*pick = (struct synod_pick){0};
		return SYNOD_FORKED;
	}
	error = picker_pick(resolver->picker, options, pick);
	return error == SYNOD_NOT_FOUND && atomic_load(&resolver->is_denied) ? SYNOD_DENIED : error;
}

void
synod_pick_done(struct synod_pick *pick, enum synod_outcome outcome)
{
	if (pick != NULL && pick->slot != NULL)
		picker_done(pick, outcome);
}

int
synod_resolver_use_keys(struct synod_resolver *resolver)
{
	int error;

	if (resolver == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (picker_is_inherited(resolver->picker))
		return SYNOD_FORKED;
	if (atomic_load(&resolver->uses_keys))
		return SYNOD_OK;
	monitor_lock(&resolver->monitor);
	error = picker_use_keys(resolver->picker);
	monitor_unlock(&resolver->monitor);
	if (error == SYNOD_OK)
		atomic_store(&resolver->uses_keys, true);
	return error;
}

int
synod_resolver_breaker(struct synod_resolver *resolver, const char *id,
                       enum synod_breaker_state *state)
{
	const struct instance *instance;
	int error = SYNOD_NOT_FOUND;

	if (resolver == NULL || id == NULL || state == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (picker_is_inherited(resolver->picker))
		return SYNOD_FORKED;
	monitor_lock(&resolver->monitor);
	instance = catalog_find_listed(&resolver->catalog, id);
	if (instance != NULL) {
		*state = breaker_state(&instance->health->breaker, picker_now_ms(resolver->picker));
		error = SYNOD_OK;
	}
	monitor_unlock(&resolver->monitor);
	return error;
}
