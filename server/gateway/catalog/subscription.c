/* Queues the transitions for each subscription, and delivers them on its event loop. */
#include "server/gateway/catalog/subscription.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/event_loop.h"
#include "shared/base/array.h"
#include "shared/base/check.h"

#define BACKLOG_MAX 100000

/* What a subscription has not been told yet. */
struct backlog {
	struct catalog_transition *transitions; /* each holds references */
	size_t count, capacity;
	int error;
	bool is_reset, has_new_rules, has_indirect_change;
};

struct catalog_subscription {
	struct catalog_subscribers *subscribers;
	struct catalog_subscription_options options;
	LIST_ENTRY(catalog_subscription) link, unfiltered_link;
	struct hash_entry by_name;
	struct loop_task task;
	struct backlog backlog;
	struct hash_map *map; /* that it is in; NULL: it is unfiltered */
	char name[];          /* of its service or node */
};

static void
clear_transitions(struct backlog *backlog)
{
	for (size_t i = 0; i < backlog->count; i++) {
		catalog_instance_release(backlog->transitions[i].before);
		catalog_instance_release(backlog->transitions[i].after);
	}
	free(backlog->transitions);
	backlog->transitions = NULL;
	backlog->count = backlog->capacity = 0;
}

/* ---- on the subscriber's thread ---- */

/* The callback may free the subscription. */
static void
deliver(void *context)
{
	struct catalog_subscription *subscription = context;
	struct catalog_subscribers *subscribers = subscription->subscribers;
	struct catalog_update update;
	struct backlog backlog;

	pthread_mutex_lock(&subscribers->mutex);
	backlog = subscription->backlog;
	update = (struct catalog_update){
		.view = subscribers->view != NULL ? catalog_view_retain(subscribers->view) : NULL,
		.error = subscribers->view != NULL ? SYNOD_OK : backlog.error,
		.is_reset = backlog.is_reset,
		.has_new_rules = backlog.has_new_rules || backlog.is_reset,
		.has_indirect_change = backlog.has_indirect_change,
		.transitions = backlog.transitions,
		.transition_count = backlog.count,
	};
	subscription->backlog = (struct backlog){.is_reset = update.view == NULL};
	event_loop_unpost(subscription->options.loop, &subscription->task);
	pthread_mutex_unlock(&subscribers->mutex);
	if (update.view != NULL || update.error != SYNOD_OK)
		subscription->options.on_update(subscription->options.context, &update);
	catalog_view_release(update.view);
	clear_transitions(&backlog);
}

static void
notify(struct catalog_subscription *subscription)
{
	event_loop_post(subscription->options.loop, &subscription->task);
}

struct catalog_subscription *
catalog_subscribers_add(struct catalog_subscribers *subscribers,
                        const struct catalog_subscription_options *options)
{
	const char *name = options->service != NULL ? options->service : options->node;
	size_t size = name != NULL ? strlen(name) + 1 : 0;
	struct catalog_subscription *subscription = check_calloc(1, sizeof *subscription + size);

	subscription->subscribers = subscribers;
	subscription->options = *options;
	subscription->task = (struct loop_task){.run = deliver, .context = subscription};
	subscription->backlog.is_reset = true;
	pthread_mutex_lock(&subscribers->mutex);
	LIST_INSERT_HEAD(&subscribers->all, subscription, link);
	if (name != NULL) {
		memcpy(subscription->name, name, size);
		subscription->map =
			options->service != NULL ? &subscribers->by_service : &subscribers->by_node;
		hash_map_insert(subscription->map, &subscription->by_name, hash_without_case(name));
	} else {
		LIST_INSERT_HEAD(&subscribers->unfiltered, subscription, unfiltered_link);
	}
	if (subscribers->view != NULL)
		notify(subscription);
	pthread_mutex_unlock(&subscribers->mutex);
	return subscription;
}

void
catalog_unsubscribe(struct catalog_subscription *subscription)
{
	struct catalog_subscribers *subscribers;

	if (subscription == NULL)
		return;
	subscribers = subscription->subscribers;
	pthread_mutex_lock(&subscribers->mutex);
	LIST_REMOVE(subscription, link);
	if (subscription->map != NULL)
		hash_map_remove(subscription->map, &subscription->by_name);
	else
		LIST_REMOVE(subscription, unfiltered_link);
	event_loop_unpost(subscription->options.loop, &subscription->task);
	pthread_mutex_unlock(&subscribers->mutex);
	clear_transitions(&subscription->backlog);
	free(subscription);
}

/* ---- on the index's thread ---- */

static void
reset(struct catalog_subscription *subscription)
{
	clear_transitions(&subscription->backlog);
	subscription->backlog.is_reset = true;
}

static void
queue(struct catalog_subscription *subscription, const struct catalog_transition *transition)
{
	struct backlog *backlog = &subscription->backlog;

	if (backlog->count == BACKLOG_MAX)
		reset(subscription);
	if (backlog->count == 0)
		notify(subscription);
	if (backlog->is_reset)
		return;
	ARRAY_RESERVE(backlog->transitions, backlog->capacity, backlog->count + 1);
	backlog->transitions[backlog->count++] = *transition;
	if (transition->before != NULL)
		catalog_instance_retain(transition->before);
	if (transition->after != NULL)
		catalog_instance_retain(transition->after);
}

struct node_transition {
	struct catalog_subscribers *subscribers;
	const struct catalog_transition *transition;
};

static bool
is_last(const struct backlog *backlog, const struct catalog_transition *transition)
{
	return backlog->count > 0 && memcmp(&backlog->transitions[backlog->count - 1], transition,
	                                    sizeof *transition) == 0;
}

/* A transition can reach a subscription in several ways, and is queued once. */
static void
queue_for_name(struct hash_map *map, const char *name, const struct catalog_transition *transition,
               bool needs_nodes)
{
	HASH_MAP_EACH_MATCH (entry, map, hash_without_case(name)) {
		struct catalog_subscription *subscription =
			HASH_ITEM(entry, struct catalog_subscription, by_name);

		if (strcasecmp(subscription->name, name) == 0 &&
		    (!needs_nodes || subscription->options.with_nodes) &&
		    !is_last(&subscription->backlog, transition))
			queue(subscription, transition);
	}
}

static bool
queue_for_instance_on_node(void *context, const struct catalog_instance *instance)
{
	const struct node_transition *change = context;

	queue_for_name(&change->subscribers->by_service, instance->service, change->transition,
	               true);
	return true;
}

/* INSTANCE is one side of TRANSITION. */
static void
queue_for_names(struct catalog_subscribers *subscribers, const struct catalog_instance *instance,
                const struct catalog_transition *transition)
{
	if (instance == NULL)
		return;
	queue_for_name(&subscribers->by_node, instance->node, transition, false);
	if (!instance->is_node)
		queue_for_name(&subscribers->by_service, instance->service, transition, false);
	else if (subscribers->by_service.count > 0)
		catalog_each_on_node(subscribers->view, instance->node, NULL,
		                     queue_for_instance_on_node,
		                     &(struct node_transition){subscribers, transition});
}

static void
distribute(struct catalog_subscribers *subscribers, const struct catalog_transition *transition)
{
	struct catalog_subscription *subscription;

	LIST_FOREACH(subscription, &subscribers->unfiltered, unfiltered_link)
	{
		queue(subscription, transition);
	}
	queue_for_names(subscribers, transition->before, transition);
	queue_for_names(subscribers, transition->after, transition);
}

void
catalog_subscribers_publish(struct catalog_subscribers *subscribers,
                            const struct catalog_view *view, const struct catalog_batch *batch)
{
	const struct catalog_view *previous;
	struct catalog_subscription *subscription;

	pthread_mutex_lock(&subscribers->mutex);
	previous = subscribers->view;
	subscribers->view = view;
	for (size_t i = 0; i < batch->count; i++)
		distribute(subscribers, &batch->transitions[i]);
	if (previous == NULL || batch->has_new_rules || batch->has_indirect_change) {
		LIST_FOREACH(subscription, &subscribers->all, link)
		{
			subscription->backlog.has_new_rules |= batch->has_new_rules;
			subscription->backlog.has_indirect_change |= batch->has_indirect_change;
			notify(subscription);
		}
	}
	pthread_mutex_unlock(&subscribers->mutex);
	catalog_view_release(previous);
}

void
catalog_subscribers_invalidate(struct catalog_subscribers *subscribers, int error)
{
	const struct catalog_view *previous;
	struct catalog_subscription *subscription;

	pthread_mutex_lock(&subscribers->mutex);
	previous = subscribers->view;
	subscribers->view = NULL;
	LIST_FOREACH(subscription, &subscribers->all, link)
	{
		reset(subscription);
		subscription->backlog.error = error;
		notify(subscription);
	}
	pthread_mutex_unlock(&subscribers->mutex);
	catalog_view_release(previous);
}

/* ---- the set ---- */

void
catalog_subscribers_init(struct catalog_subscribers *subscribers)
{
	*subscribers = (struct catalog_subscribers){0};
	pthread_mutex_init(&subscribers->mutex, NULL);
}

void
catalog_subscribers_fini(struct catalog_subscribers *subscribers)
{
	CHECK(LIST_EMPTY(&subscribers->all));

	catalog_view_release(subscribers->view);
	hash_map_fini(&subscribers->by_service);
	hash_map_fini(&subscribers->by_node);
	pthread_mutex_destroy(&subscribers->mutex);
}

bool
catalog_subscribers_exist(struct catalog_subscribers *subscribers)
{
	bool exist;

	pthread_mutex_lock(&subscribers->mutex);
	exist = !LIST_EMPTY(&subscribers->all);
	pthread_mutex_unlock(&subscribers->mutex);
	return exist;
}

const struct catalog_view *
catalog_subscribers_view(struct catalog_subscribers *subscribers)
{
	const struct catalog_view *view;

	pthread_mutex_lock(&subscribers->mutex);
	view = subscribers->view != NULL ? catalog_view_retain(subscribers->view) : NULL;
	pthread_mutex_unlock(&subscribers->mutex);
	return view;
}
