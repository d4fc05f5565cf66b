/*
 * Feeds the table: records come from the catalog index, and check nodes from listings.
 *
 * The watch on /synod/checks only says which instances to list again, so its initial state, which
 * could be too large, is never needed.  Records and nodes can be of different revisions.  That is
 * safe because every write has conditions on both.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/catalog/hosts.h"
#include "server/gateway/catalog/index.h"
#include "server/health/checker_state.h"
#include "shared/base/check.h"
#include "shared/protocol/protocol.h"

#define READS_MAX 32

/* ---- records ---- */

static bool
put_record(void *context, const struct catalog_instance *instance)
{
	struct checker *checker = context;
	struct synod_instance record = instance->instance;

	successors_on_record(&checker->successors, instance);
	record.check_count = instance->stored_check_count;
	check_table_put(&checker->table, instance->service, &record);
	return true;
}

static bool
review_sharers(void *context, const struct catalog_instance *instance)
{
	struct checker *checker = context;

	successors_review_sharers(&checker->successors, &checker->table, checker->inputs.view,
	                          instance);
	return true;
}

static void
on_records(void *context, const struct catalog_update *update)
{
	struct checker *checker = context;
	struct check_table *table = &checker->table;

	catalog_view_release(checker->inputs.view);
	checker->inputs.view = update->view != NULL ? catalog_view_retain(update->view) : NULL;
	if (update->view == NULL)
		return;
	if (update->is_reset) {
		checker->successors.known_from = catalog_view_revision(update->view);
		check_table_unmark(table);
		catalog_each_instance(update->view, NULL, put_record, checker);
		check_table_sweep(table);
		catalog_each_instance(update->view, NULL, review_sharers, checker);
		return;
	}
	for (size_t i = 0; i < update->transition_count; i++) {
		const struct catalog_transition *transition = &update->transitions[i];

		if (transition->after != NULL) {
			put_record(checker, transition->after);
			review_sharers(checker, transition->after);
		} else {
			check_table_remove(table, transition->before->service,
			                   transition->before->instance.id);
		}
	}
}

/* ---- check nodes ---- */

/* The instance is looked up again, because it may be removed while its nodes are read. */
struct node_read {
	struct checker *checker;
	char path[]; /* of the instance's directory */
};

/* Return the instance that PATH, which is below CHECK_NODES_PATH, belongs to; or NULL. */
static struct tracked_instance *
instance_at(const struct checker *checker, const char *path)
{
	char copy[CHECKER_PATH_SIZE], *rest;
	const char *service, *name;

	snprintf(copy, sizeof copy, "%s", path + strlen(CHECK_NODES_PATH));
	service = strtok_r(copy, "/", &rest);
	name = service != NULL ? strtok_r(NULL, "/", &rest) : NULL;
	return name != NULL ? check_table_find(&checker->table, service, name) : NULL;
}

static void
retry_later(struct checker *checker, struct tracked_instance *instance)
{
	check_table_invalidate(&checker->table, instance, 0);
	checker->inputs.retry_ms = checker->loop.now_ms + CHECKER_RETRY_MS;
}

static void
on_nodes(void *context, const struct synod_result *result)
{
	struct node_read *read = context;
	struct checker *checker = read->checker;
	struct tracked_instance *instance = instance_at(checker, read->path);

	free(read);
	checker->inputs.reads--;
	if (instance == NULL)
		return;
	if (result->error == SYNOD_OK || result->error == SYNOD_NOT_FOUND)
		check_table_put_nodes(&checker->table, instance, result->revision, result->children,
		                      result->child_count);
	else
		retry_later(checker, instance);
}

static void
read_nodes(struct checker *checker, struct tracked_instance *instance)
{
	size_t size = sizeof CHECK_NODES_PATH "//" + strlen(instance->service->name) +
	              strlen(instance->name);
	struct node_read *read = check_malloc(sizeof *read + size);
	const struct synod_read_options options = {
		.call = {.done = on_nodes, .context = read},
		.consistency = SYNOD_AT_LEAST,
		.at_least = instance->nodes_revision,
		.with_stat = true,
		.with_data = true,
	};
	int error;

	read->checker = checker;
	snprintf(read->path, size, CHECK_NODES_PATH "/%s/%s", instance->service->name,
	         instance->name);
	error = synod_list(checker->reader.synod, read->path, &options, NULL);
	if (error == SYNOD_OK) {
		checker->inputs.reads++;
		return;
	}
	free(read);
	/* A record whose path leaves no room for the prefix has no nodes. */
	if (error == SYNOD_BAD_PATH)
		check_table_put_nodes(&checker->table, instance, instance->nodes_revision, NULL, 0);
	else
		retry_later(checker, instance);
}

static void
invalidate_all(struct checker *checker, uint64_t revision)
{
	HASH_MAP_EACH (entry, &checker->table.instances)
		check_table_invalidate(&checker->table,
		                       HASH_ITEM(entry, struct tracked_instance, by_name),
		                       revision);
}

static void
on_node_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct checker *checker = context;

	(void)watch;
	if (event->kind == SYNOD_EVENT_END) {
		checker->inputs.has_watch_ended = true;
		checker->inputs.retry_ms = checker->loop.now_ms + CHECKER_RETRY_MS;
	}
	if (event->kind == SYNOD_EVENT_STATE)
		invalidate_all(checker, event->revision);
	for (size_t i = 0; i < event->change_count; i++) {
		const struct synod_change *change = &event->changes[i];
		struct tracked_instance *instance = instance_at(checker, change->path);

		if (instance != NULL && change->revision > instance->nodes_revision)
			check_table_invalidate(&checker->table, instance, change->revision);
	}
}

static void
on_revision(void *context, const struct synod_result *result)
{
	struct checker *checker = context;
	struct inputs *inputs = &checker->inputs;
	const struct synod_watch_options options = {
		.scope = SYNOD_WATCH_SUBTREE,
		.from = result->revision + 1,
		.on_event = on_node_event,
		.context = checker,
	};

	inputs->reads--;
	if (result->error == SYNOD_OK && inputs->subscription != NULL &&
	    synod_watch_open(checker->reader.synod, CHECK_NODES_PATH, &options, &inputs->watch) ==
	            SYNOD_OK)
		invalidate_all(checker, result->revision);
	else
		inputs->retry_ms = checker->loop.now_ms + CHECKER_RETRY_MS;
}

/* The watch starts at a known revision, so that no change falls between it and the listings. */
static void
start_watch(struct checker *checker)
{
	const struct synod_read_options options = {
		.call = {.done = on_revision, .context = checker},
		.consistency = SYNOD_LOCAL,
	};

	if (checker->inputs.reads == 0 &&
	    synod_stat(checker->reader.synod, "/", &options, NULL) == SYNOD_OK)
		checker->inputs.reads++;
}

static void
stop_watch(struct inputs *inputs)
{
	synod_watch_close(inputs->watch);
	inputs->watch = NULL;
	inputs->has_watch_ended = false;
}

void
inputs_turn(struct checker *checker)
{
	struct inputs *inputs = &checker->inputs;
	const struct catalog_subscription_options options = {
		.loop = &checker->loop, .on_update = on_records, .context = checker};
	struct tracked_instance *instance;

	if (inputs->subscription == NULL)
		inputs->subscription = catalog_subscribe(checker->reader.options.catalog, &options);
	if (inputs->has_watch_ended)
		stop_watch(inputs);
	if (inputs->watch == NULL && checker->loop.now_ms >= inputs->retry_ms)
		start_watch(checker);
	while (inputs->watch != NULL && inputs->reads < READS_MAX &&
	       checker->loop.now_ms >= inputs->retry_ms &&
	       (instance = check_table_next_unread(&checker->table)) != NULL)
		read_nodes(checker, instance);
}

void
inputs_stop(struct checker *checker)
{
	catalog_unsubscribe(checker->inputs.subscription);
	checker->inputs.subscription = NULL;
	catalog_view_release(checker->inputs.view);
	checker->inputs.view = NULL;
	stop_watch(&checker->inputs);
	checker->table.shortest_period_ms = UINT64_MAX;
}

/* ---- queries of the table ---- */

static bool
count_untracked(void *context, const struct catalog_instance *entry)
{
	struct outage_census *census = context;

	if (entry->is_listed &&
	    !check_table_is_relevant(entry->instance.checks, entry->stored_check_count)) {
		census->healthy += entry->liveness == LIVENESS_HEALTHY;
		census->silent += entry->liveness == LIVENESS_KEPT;
	}
	return true;
}

static bool
count_withdrawn(void *context, const struct catalog_instance *entry)
{
	struct tracked_service *tracked = context;
	const struct checker *checker = CONTAINER_OF(tracked->table, struct checker, table);
	struct host_check wanted;

	tracked->withdrawn += entry->liveness == LIVENESS_HEALTHY &&
	                      catalog_host_check_is_due(checker->inputs.view, entry, &wanted) &&
	                      wanted.status == SYNOD_CRITICAL;
	return true;
}

void
inputs_describe_service(struct tracked_service *tracked)
{
	const struct checker *checker = CONTAINER_OF(tracked->table, struct checker, table);
	const struct catalog_view *view = checker->inputs.view;
	const struct catalog_service *service =
		view != NULL ? catalog_get_service(view, tracked->name) : NULL;

	tracked->untracked = (struct outage_census){0};
	tracked->withdrawn = 0;
	tracked->brake = brake_setting_of(NULL);
	if (service == NULL)
		return;
	catalog_each_instance(view, tracked->name, count_untracked, &tracked->untracked);
	catalog_each_instance(view, tracked->name, count_withdrawn, tracked);
	if (service->brake_percent != 0)
		tracked->brake =
			(struct brake_setting){service->brake_percent, service->is_brake_set};
}

bool
inputs_is_address_taken(const struct tracked_instance *tracked, uint64_t revision)
{
	const struct checker *checker =
		CONTAINER_OF(tracked->service->table, struct checker, table);

	return checker->inputs.view != NULL &&
	       successors_exist(&checker->successors, checker->inputs.view, tracked, revision);
}

bool
inputs_are_current(const struct checker *checker)
{
	return checker->inputs.view != NULL && checker->inputs.watch != NULL;
}

bool
inputs_are_loaded(const struct checker *checker)
{
	return TAILQ_EMPTY(&checker->table.unread);
}
